#include "tests/sim/checkers/judge.h"

#include <algorithm>

#include "lib/nodes/redis/redis_scripts.h"

namespace quorumlock::sim {

namespace {

/// Whether the lock is the one that readers share. Only Sharing checks it.
bool is_shared(const std::vector<std::string_view>& words) {
    return std::any_of(words.begin(), words.end(),
                       [](std::string_view word) { return word == kSharedName; });
}

/// The command without the prefix, and with the script in place of DELEX or DELIFEQ (rule R5).
std::vector<std::string_view> in_plain_form(std::vector<std::string_view> words,
                                            std::string_view prefix) {
    for (std::string_view& word : words) {
        if (word.starts_with(prefix)) word.remove_prefix(prefix.size());
    }
    if (words[0] != "DELEX" && words[0] != "DELIFEQ") return words;
    return {"EVALSHA", nodes::kReleaseSha, "1", words[1], words.back()};
}

/// Why a server may end locks early, or forget that it has lost some. Empty: it may not.
std::string_view excuse_for(FaultKind kind) {
    if (kind == FaultKind::flushed) return excuse::kDeleted;
    const bool hastens = kind == FaultKind::wall_forward || kind == FaultKind::drift_beyond;
    return hastens ? excuse::kFastClock : std::string_view();
}

}  // namespace

void Judge::extended_by_token(const Attempt& attempt, Time called, Nanos ttl) {
    votes.extended_by_token(attempt, called);
    if (std::ranges::any_of(attempt.votes, &Vote::release_read)) return;
    const Time drift = ttl.count() / kMilli * ledger.plan().drift_ppm + 2 * kMilli;
    cover.demand(verdict, attempt.token, called + ttl.count() - drift,
                 /*any_key=*/ledger.plan().trusts_holders());
}

void Judge::on_fault(const Fault& fault, bool begins) {
    const Plan& plan = ledger.plan();
    // What was under way when the fault ended arrives even later.
    Time until = world_.now() + 2 * plan.network.longest_retransmit;
    if (fault.kind == FaultKind::delay || fault.kind == FaultKind::slow ||
        fault.kind == FaultKind::sidecar_late) {
        until += fault.amount;
    }
    // Any server that came back may have been promoted.
    if (is_guarded_against(fault.kind))
        until += plan.quarantine_span() + kCutOffPrimaryGrants.count();
    // A suspended machine stays suspended when the faults end.
    if (begins && fault.kind == FaultKind::suspend) until += fault.length;
    // Rule N6 covers the commands that a connection still carries after it has ended for the client
    // only. A client does not notice the lies of a sidecar, so nothing takes longer.
    const bool harmless = fault.kind == FaultKind::reset_client ||
                          fault.kind == FaultKind::sidecar_lies ||
                          (fault.kind >= FaultKind::push_cut && fault.kind < FaultKind::backup);
    for (int process = 0; process < static_cast<int>(plan.processes.size()); ++process) {
        if (harmless || (fault.processes >> process & 1U) == 0) continue;
        for (int node = 0; node < ledger.nodes(); ++node) {
            if ((fault.nodes >> node & 1U) == 0) continue;
            ways.trouble(process, node, begins ? 1 : -1, until);
        }
    }
    for (int node = 0; node < ledger.nodes(); ++node) {
        if ((fault.nodes >> node & 1U) == 0) continue;
        if (fault.kind == FaultKind::drift_beyond) {
            ledger.taint_all(node, begins, world_.now());
            cover.excuse_clock(node, world_.now() + (begins ? fault.length : 0));
        }
        const bool loses = fault.kind == FaultKind::restart_storm ||
                           fault.kind == FaultKind::crash_lose ||
                           (fault.kind == FaultKind::readonly && fault.flag);
        const std::string_view why = loses ? plan.why_unguarded(node) : excuse_for(fault.kind);
        if (!why.empty()) commands.excuse_ended_keys(node, why);
        if (fault.kind == FaultKind::flushed) votes.evidence_lost(node);
        if (fault.kind == FaultKind::readonly && !begins) {
            marks.restarted_or_promoted(node);
            votes.evidence_lost(node);
        }
    }
}

void Judge::on_command(SimServer& server, Link* link, std::int64_t written,
                       const std::vector<std::string_view>& words) {
    world_.trace().note(
        world_.now(), Mark::sent, static_cast<std::uint64_t>(server.index()), words[0], [&] {
            std::string text = server.name() + " reads ";
            text += link == nullptr ? "(vendor)" : "#" + std::to_string(link->number());
            for (const auto word : words) text += " " + in_words(word);
            return text;
        });
    if (link != nullptr && link->asks == 1) marks.asked(*link);
    fences.read(words);
    const std::vector<std::string_view> plain = in_plain_form(words, ledger.plan().prefix);
    if (!is_shared(plain)) commands.read(server, link, written, plain);
}

/// What Cover calls the lock in this key. Empty if the key is not a lock.
std::string_view Judge::lock_of(std::string_view key, std::string_view value) {
    const std::string& prefix = ledger.plan().prefix;
    if (key.starts_with(prefix) && key.substr(prefix.size()) == kSharedName) return kSharedName;
    const Attempt* const attempt = ledger.find(value);
    return attempt == nullptr ? std::string_view() : attempt->token;
}

void Judge::on_key_set(SimServer& server, Link* link, std::string_view key, std::string_view value,
                       WallMicros expires) {
    if (!key.starts_with(ledger.plan().prefix)) {
        verdict.report("commands", "the key " + in_words(key) + " lacks the prefix");
    }
    if (marks.is_mark(key)) return on_mark_written(server, *link, value);
    fences.key_set(server, key, value, expires);
    if (!lock_of(key, value).empty()) labels.key_set(value);
    cover.key_set(server, lock_of(key, value), expires);
    if (Attempt* const changed = commands.key_set(server, link, key, value, expires)) {
        leftovers.on_set(server, *changed);
        exclusion.votes_changed(*changed);
    }
}

void Judge::on_key_loaded(SimServer& server, std::string_view key, std::string_view value) {
    if (marks.is_mark(key)) return marks.replaced(server.index(), value);
    fences.key_loaded(server, key, value);
    cover.key_loaded(server, lock_of(key, value));
    commands.key_loaded(server, value);
}

void Judge::on_key_gone(SimServer& server, Link* link, std::string_view key, std::string_view value,
                        Gone why) {
    if (why != Gone::overwritten) {
        if (marks.is_mark(key)) return marks.replaced(server.index(), {});
        fences.key_gone(server, key, why == Gone::expired);
        const Attempt* const attempt = ledger.find(value);
        const bool by_stranger = link == nullptr || (attempt != nullptr && attempt->broken);
        cover.key_gone(server, lock_of(key, value), why == Gone::deleted && !by_stranger);
        if (lock_of(key, value) == kSharedName) sharing.check_cover();
    }
    if (Attempt* const changed = commands.key_gone(server, link, key, value, why)) {
        exclusion.votes_changed(*changed);
    }
}

void Judge::on_restart(SimServer& server) {
    cover.restarted(server);
    marks.restarted_or_promoted(server.index());
    votes.evidence_lost(server.index());
}

void Judge::on_handshake(Link& link) {
    ways.on_handshake(link);
    excuse_new_servers();
}

void Judge::on_mark_written(SimServer& server, Link& link, std::string_view text) {
    marks.written(server, link, text);
    if (marks.is_on_probation(server.index())) ways.on_probation(server.index());
    excuse_new_servers();
}

void Judge::excuse_new_servers() {
    if (!marks.all_seem_new()) return;
    for (int node = 0; node < ledger.nodes(); ++node)
        commands.excuse_ended_keys(node, excuse::kUnnoticed);
    cover.waive_quarantines();
}

void Judge::on_clock_changed(SimServer& server, bool forward) {
    if (!forward) return;
    ledger.taint(server.index(), world_.now());
    cover.excuse_clock(server.index(), world_.now());
}

}  // namespace quorumlock::sim
