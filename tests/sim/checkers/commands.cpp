#include "tests/sim/checkers/commands.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "lib/nodes/redis/redis_commands.h"
#include "tests/sim/checkers/exclusion.h"

namespace quorumlock::sim {

namespace {

Nanos milliseconds(std::string_view digits) {
    std::int64_t ms = 0;
    std::from_chars(digits.data(), digits.data() + digits.size(), ms);
    return std::chrono::milliseconds(ms);
}

Vote& vote_at(Attempt& attempt, const SimServer& server) {
    return attempt.votes[static_cast<std::size_t>(server.index())];
}

}  // namespace

std::int64_t Commands::promise_of(std::int64_t written, Nanos ttl) const noexcept {
    constexpr std::int64_t kMillion = 1'000'000;
    ttl = ledger_.plan().trusted(ttl);  // Rule E8
    const std::int64_t ppm = ledger_.plan().drift_ppm;
    const std::int64_t drift = (ttl.count() * ppm + kMillion - 1) / kMillion + 2 * kMilli;
    return written + ttl.count() - drift;
}

void Commands::read(SimServer& server, Link* link, std::int64_t written,
                    const std::vector<std::string_view>& words) {
    if (!sidecar_) changing_ = {};
    acquiring_ = false;
    if (link == nullptr) return;
    if (words[0] == "SET") {
        read_set(server, *link, written, words);
    } else if (words[0] == "EVALSHA" || words[0] == "EVAL") {
        read_script(server, *link, written, words);
    } else if (words.size() == 4 && words[0] == "CLIENT" && words[1] == "KILL") {
        read_kill(server, *link, words[3]);
    }
}

void Commands::read_kill(SimServer& server, Link& link, std::string_view id) {
    ClientId number = 0;
    std::from_chars(id.data(), id.data() + id.size(), number);
    Link* const other = server.link_of(number);
    if (other == nullptr) return;
    if (&other->process() == &link.process() && other->service == link.service) return;
    verdict_.report("commands", link.process().name() + " kills a connection of " +
                                    other->process().name() + " at " + server.name());
}

/// Whether the order of commands is guaranteed across connections too.
bool Commands::is_ordered(const Attempt& attempt, const SimServer& server) const noexcept {
    const NodePlan& node = ledger_.plan().nodes[static_cast<std::size_t>(server.index())];
    return !node.no_kill && !node.no_info && !attempt.token_shared;
}

void Commands::read_set(SimServer& server, Link& link, std::int64_t written,
                        const std::vector<std::string_view>& words) {
    if (words[1].starts_with(nodes::kCounterPrefix)) return;  // Fences checks it.
    if (words[1].starts_with(nodes::kWriterPrefix)) {         // Rule C7
        if (words.size() == 5 && words[3] == "PX") return;
        return verdict_.report("commands", "a holder's note never expires");
    }
    if (words.size() != 6 || words[3] != "NX" || words[4] != "PX") {
        return verdict_.report("commands", "a SET is not SET resource token NX PX ttl");
    }
    Attempt* const attempt = ledger_.find(words[2]);
    if (attempt != nullptr && vote_at(*attempt, server).extend_read) {
        return read_repair(link, written, *attempt, words[5]);
    }
    read_acquire(server, link, written, words[1], words[2], words[5]);
    vote_at(*ledger_.find(words[2]), server).plain_set_read = true;
}

void Commands::read_acquire(SimServer& server, Link& link, std::int64_t written,
                            std::string_view resource, std::string_view token,
                            std::string_view ttl) {
    ++sets_;
    Attempt* attempt = ledger_.find(token);
    if (attempt == nullptr) {
        attempt = &ledger_.open(token, ledger_.resource(resource));
        attempt->process = link.process().index();
        attempt->service = link.service;
        attempt->written = written;
        attempt->first_read = world_.now();
        attempt->ttl = milliseconds(ttl);
        retries_.on_attempt(link.process(), *attempt, written);
        queues_.on_attempt(link.process(), *attempt, written);
    }
    if (attempt->resource < 0 ||
        ledger_.plan().resources[static_cast<std::size_t>(attempt->resource)] != resource) {
        verdict_.report("commands", "token " + attempt->name() + " is used for another resource");
    }
    if (attempt->process != link.process().index() || attempt->service != link.service) {
        verdict_.report("commands", "two services use the token " + attempt->name());
    }
    Vote& vote = vote_at(*attempt, server);
    if (vote.set_read) {
        verdict_.report("commands", server.name() + " was sent the ACQUIRE of token " +
                                        attempt->name() + " twice");
    }
    vote.set_read = true;
    acquiring_ = true;
    attempt->written = std::min(attempt->written, written);
    changing_ = attempt->token;
    promise_ = promise_of(written, milliseconds(ttl));
}

/// Rules H1 and H2: a REPAIR follows an EXTEND. Its lock belongs to the same service, and was still
/// held when the REPAIR was written. A REPAIR that an earlier connection delivers late may come
/// after a newer one.
void Commands::read_repair(Link& link, std::int64_t written, Attempt& attempt,
                           std::string_view ttl) {
    changing_ = attempt.token;
    promise_ = promise_of(written, milliseconds(ttl));
    if (attempt.process != link.process().index() || attempt.service != link.service) {
        verdict_.report("commands", "token " + attempt.name() + " is repaired by another service");
    }
    const Belief* const belief = attempt.belief;
    if (belief != nullptr && belief->over && written > belief->ended) {
        verdict_.report("commands", "token " + attempt.name() + " is repaired, and its lock is " +
                                        (belief->let_go ? "let go" : "lost"));
    }
}

void Commands::read_script(SimServer& server, Link& link, std::int64_t written,
                           const std::vector<std::string_view>& words) {
    if (words.size() < 5 || words[1] == nodes::kRecordScript || words[1] == nodes::kInspectScript)
        return;
    if (words[3].starts_with(nodes::kWriterPrefix) || words[1] == nodes::kSurveyScript ||
        words[1] == nodes::kWatchScript || words[3].contains(kMarkKey))
        return;
    const std::size_t token = words[2] == "2" ? 5 : 4;
    if (words[1] == nodes::kAcquireSha || words[1] == nodes::kAcquireScript) {
        // The server does not run a script that it does not know. The text may follow (rule N9).
        if (words[0] == "EVALSHA" && !server.redis().has_script(words[1])) return;
        if (Attempt* const known = ledger_.find(words[token]);
            known != nullptr && words[2] == "2") {
            Vote& vote =
                vote_at(*known, server);  // Rule F9: the script may follow a plain SET once.
            if (std::exchange(vote.plain_set_read, false)) vote.set_read = false;
        }
        return read_acquire(server, link, written, words[3], words[token], words[token + 1]);
    }
    if (words[2] == "2") {
        Attempt* const raising = ledger_.find(words[token]);
        if (words.size() == 8 && raising != nullptr) {
            changing_ = raising->token;
            return;
        }
        return verdict_.report("commands", "a RAISE is not one of a token that has been seen");
    }
    Attempt* const attempt = ledger_.find(words[4]);
    if (attempt == nullptr) return;
    Vote& vote = vote_at(*attempt, server);
    changing_ = attempt->token;
    const int process = link.process().index();
    const bool own = attempt->process == process && attempt->service == link.service;
    if (words.size() == 5) {
        if (!own && (attempt->released_by >> process & 1U) == 0) {
            verdict_.report("commands", link.process().name() + " releases token " +
                                            attempt->name() +
                                            ", which is not its own, and which "
                                            "nobody asked it to release");
        }
        vote.release_read = true;
        vote.release_link = link.number();
        return;
    }
    // An EXTEND that an earlier connection delivers late finds nothing to extend.
    const bool on_its_way = link.number() < vote.release_link;
    if (vote.release_read && !on_its_way && is_ordered(*attempt, server)) {
        verdict_.report("commands", "an EXTEND of token " + attempt->name() +
                                        " came behind its RELEASE at " + server.name());
    }
    const Nanos ttl = milliseconds(words[5]);
    // Rule G5: a holder looks for its key with the validity that is left. That is not a renewal.
    // Right after the grant that is the whole ttl, because it is rounded up. No renewal is that
    // early.
    const bool renews = ttl >= attempt->ttl && written - attempt->written >= kMilli &&
                        (attempt->renewed || vote.there);
    attempt->ttl = std::max(attempt->ttl, ttl);
    promise_ = 0;  // The holder knows nothing of what others do with its token.
    if (own) {
        vote.extend_read = true;
        // After NOSCRIPT the script's text is sent. That is the same extension, begun earlier (rule
        // N9). A proxy gets only the text (rule G9).
        const bool is_first = words[0] == "EVALSHA" || server.redis().state.proxy >= Proxy::envoy;
        if (is_first && renews) renewals_.on_extend(link.process(), *attempt, written);
        promise_ = promise_of(written, ttl);
    }
    votes_.extend_read(*attempt, server.index(), link, written, promise_);
    note_unwritten(server, *attempt, ttl);
}

/// If the lease is already long enough, to the millisecond in which servers count, an EXTEND writes
/// nothing but promises the same. This includes a lease that had ended before the clock was set
/// back.
void Commands::note_unwritten(SimServer& server, Attempt& attempt, Nanos ttl) {
    Vote& vote = vote_at(attempt, server);
    (void)ledger_.live(attempt, server.index(), world_.now());
    if (!ledger_.there(attempt, server.index())) return;
    const std::int64_t left = vote.expires / 1000 - 1 - server.wall() / 1000;
    if (left < ttl.count() / kMilli) return;
    vote.promise = std::max(vote.promise, promise_);
    if (vote.state != Vote::State::lapsed) return;
    vote.state = Vote::State::present;
    vote.crashed = false;
    vote.applied = world_.now();
    vote.honest_end = server.clock().when(server.wall() * kMicro + ttl.count());
}

Attempt* Commands::key_set(SimServer& server, Link* link, std::string_view, std::string_view value,
                           WallMicros expires) {
    Attempt* const attempt = ledger_.find(value);
    if (attempt == nullptr) return nullptr;
    Vote& vote = vote_at(*attempt, server);
    if ((link != nullptr || sidecar_) && changing_ != attempt->token) {
        verdict_.report("commands", "a command of another token changed the key of token " +
                                        attempt->name() + " at " + server.name());
    }
    if (vote.state == Vote::State::none && vote.release_read && is_ordered(*attempt, server)) {
        verdict_.report("commands", "the undo of token " + attempt->name() +
                                        " was overtaken by its SET at " + server.name());
    }
    if (vote.state == Vote::State::present && expires < vote.last_expiry) {
        verdict_.report("commands", "the lease of token " + attempt->name() + " at " +
                                        server.name() + " was shortened");
    }
    vote.last_expiry = expires;
    const Time end = server.clock().when(expires * kMicro);
    if (!vote.there) {  // The key was set for the first time, or put back by a REPAIR.
        if (link != nullptr) votes_.key_comes(*attempt, server.index(), *link, acquiring_);
        // Rule H4: the script of rule F9 is part of the ACQUIRE, so that deletion broke nothing.
        if (acquiring_ && vote.state == Vote::State::excused && attempt->belief != nullptr)
            attempt->belief->latest_end = INT64_MAX;
        vote.set_at = world_.now();
        vote.set_link = link != nullptr ? link->number() : 0;
        vote.set_for = end - world_.now();
    }
    // Lost or deleted, and back with older data: it took nothing from those who held the lock
    // meanwhile.
    if (vote.there && (vote.crashed || vote.gone_at > vote.set_at)) vote.set_at = world_.now();
    // A clock may have cut a long lease short. A short extension does not make up for that.
    vote.cut_short = vote.state == Vote::State::present && end < vote.honest_end &&
                     ledger_.tainted(server.index(), vote);
    vote.honest_end = std::max(vote.honest_end, end);
    vote.state = Vote::State::present;
    vote.crashed = false;
    vote.applied = world_.now();
    // A key that was put back (rule H1) has only the lease of the REPAIR.
    vote.expires = vote.there ? std::max(vote.expires, expires) : expires;
    vote.there = true;
    if (link != nullptr) vote.promise = std::max(vote.promise, promise_);
    return attempt;
}

/// Until its lease ended, the key counted as present anyway: see key_gone(). A key that was
/// released before, and comes back with older data, is nobody's fault. It ends with its lease.
void Commands::key_loaded(SimServer& server, std::string_view value) {
    Attempt* const attempt = ledger_.find(value);
    if (attempt == nullptr) return;
    Vote& vote = vote_at(*attempt, server);
    vote.there = true;
    vote.returned = vote.release_read;
    attempt->reloaded = true;
}

Attempt* Commands::key_gone(SimServer& server, Link* link, std::string_view, std::string_view value,
                            Gone why) {
    Attempt* const attempt = ledger_.find(value);
    if (attempt == nullptr) return nullptr;
    const bool ours = link != nullptr || sidecar_;
    Vote& vote = vote_at(*attempt, server);
    vote.there = false;
    vote.gone_at = world_.now();
    // An ACQUIRE that cannot count deletes the key that it has set. Nobody held that lock (rule
    // N10).
    if (ours && why == Gone::deleted && !vote.release_read && vote.set_at == world_.now()) {
        vote.state = Vote::State::none;
        return nullptr;
    }
    if (ours && why == Gone::deleted && changing_ != attempt->token) {
        verdict_.report("commands", "a command of another token deleted the key of token " +
                                        attempt->name() + " at " + server.name());
    }
    if (ours && why == Gone::overwritten) {
        verdict_.report("commands", "a command of another token took the key of token " +
                                        attempt->name() + " at " + server.name());
    }
    if (ours && why == Gone::deleted && attempt->detached && attempt->released_by == 0) {
        verdict_.report("commands", "the detached lock of token " + attempt->name() +
                                        " was released at " + server.name());
    }
    if (vote.state != Vote::State::present) return nullptr;
    switch (why) {
        case Gone::expired:
            ledger_.expire(vote, server.index());
            break;
        case Gone::deleted:
        case Gone::overwritten:
            vote.end(!ours ? excuse::kDeleted : attempt->broken ? excuse::kBroken : "");
            break;
        case Gone::crashed:
            // During the quarantine, the key counts as present until its lease would have ended:
            // rule G1.
            vote.crashed = true;
            vote.end(ledger_.plan().why_unguarded(server.index()));
            break;
        case Gone::flushed:
            vote.end(excuse::kDeleted);
            break;
    }
    return attempt;
}

void Commands::excuse_ended_keys(int node, std::string_view why) {
    for (Attempt& attempt : ledger_.attempts()) {
        Vote& vote = attempt.votes[static_cast<std::size_t>(node)];
        if (vote.state == Vote::State::ghost) vote.end(why);
    }
}

}  // namespace quorumlock::sim
