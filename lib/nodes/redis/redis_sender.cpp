#include "lib/nodes/redis/redis_sender.h"

#include <chrono>
#include <utility>

#include "lib/base/check.h"
#include "lib/nodes/redis/record_text.h"
#include "lib/resp/writer.h"

namespace quorumlock::nodes {

namespace {

/// A busy connection sends INFO at most once in this time. No server becomes a replica, loads its
/// primary's data and is promoted in less. The fastest cycle measured took 3.7 ms, with two empty
/// servers on one machine.
constexpr Nanos kHistoryLasts = std::chrono::milliseconds(1);
/// Rule N12. In a longer pause, a replica can connect and be promoted by a Sentinel. Only the full
/// INFO, which costs more, counts such a visit.
constexpr Nanos kReplicaCountLasts = std::chrono::milliseconds(50);

}  // namespace

Outstanding& RedisSender::ask_for_vote(const Ask& ask, bool alone) {
    const Step step = ask.step;
    QL_CHECK(step != Step::raise || ask.counter > 0);
    const bool shared = ask.token->shared();
    const Proposal proposal =
        ask.fence ? commands_.propose(ask, clock_, env_.event_now()) : Proposal{};
    // The script that may follow would lack the note, and the ASKING.
    const bool plain = proposal.number > 0 && !shared && ask.note.empty() && !asked_for_import_ &&
                       connector_.ready() && commands_.expects_new_name(plain_);
    ask_history();
    const bool subscribes = ask.wake && wakeups_.tracking();
    if (subscribes && !plain) write_caching();    // In the same write, so it costs no round trip.
    if (subscribes && shared) wakeups_.expect();  // A reader's acquire has two more keys.
    Outstanding& entry = push(step);
    entry.ttl = ask.ttl;
    entry.token = *ask.token;
    entry.counter = ask.counter;
    entry.is.alone = alone;
    entry.is.restarts = step == Step::raise && ask.restores;  // Rule G7
    entry.is.reports_more =
        shared || (step == Step::acquire && (ask.fence || subscribes || ask.want_remaining));
    if (subscribes) entry.subscription = wakeups_.subscription();
    if (!ask.note.empty()) writes_notes_ = true;
    if (ask.fence) {
        entry.is.fence = true;
        entry.counter = env_.event_now().time_since_epoch().count();
        entry.proposal = proposal.number;
    }
    if (step == Step::swap) {
        write_swap(entry, ask);
        return entry;
    }
    if (plain) {
        write_plain_acquire(entry, ask);
        return entry;
    }
    // The handshake does not load the readers' script, so its text is sent once. After
    // NOSCRIPT, the command would be repeated without the note.
    const bool by_text = shared && (step == Step::repair ||
                                    (step == Step::acquire && !std::exchange(shares_, true)));
    write_vote(entry, ask.resource, ask.note, by_text, proposal, ask.number);
    return entry;
}

/// Always by text, so no NOSCRIPT can change the order of two swaps.
void RedisSender::write_swap(Outstanding& entry, const Ask& ask) {
    QL_CHECK(ask.token->shared() || !ask.former.shared());
    std::string value(ask.token->view());
    if (ask.token->shared()) value += " readers";
    if (!ask.note.empty()) value.append(" ").append(ask.note);
    const resp::Decimal ttl(whole_ms(ask.ttl));
    const std::string counter = commands_.prefix() + counter_key(ask.resource);
    const std::string_view former = ask.former.view();
    if (!ask.former.shared() || entry.is.alone)
        return write(entry,
                     {"EVAL", kSwapScript, "1", ask.resource, former, value, ttl.view(), counter});
    write(entry,
          {"EVAL", kSwapScript, "2", ask.resource, commands_.prefix() + readers_key(ask.resource),
           former, value, ttl.view(), counter});
}

/// Rule F9. The counter follows the lock, so that no other holder comes between them.
void RedisSender::write_plain_acquire(Outstanding& entry, const Ask& ask) {
    entry.is.scriptless = true;
    entry.resource.assign(ask.resource);
    write(entry, commands_.compose({.step = Step::acquire,
                                    .resource = ask.resource,
                                    .token = &entry.token,
                                    .ttl = entry.ttl,
                                    .question = ask.number}));
    const std::uint64_t locks_at = entry.end;
    write(entry, commands_.compose_start(ask, entry.proposal));
    write(entry, "*1\r\n$4\r\nTIME\r\n");
    entry.end = locks_at;  // Rule N3: from here on, the lock may have been taken.
}

Outstanding& RedisSender::ask_without_vote(const Ask& ask) {
    Outstanding& entry = push(ask.step);
    switch (ask.step) {
        case Step::inspect:
            write(entry, {"EVAL", kInspectScript, "1", ask.resource,
                          commands_.prefix() + counter_key(ask.resource)});
            break;
        case Step::read_mark:
            entry.counter =
                env_.event_now().time_since_epoch().count();  // For ServerClock::correct().
            write(entry,
                  {"EVAL", kReadMarkScript, "1", commands_.prefix() + mark_key(ask.resource)});
            break;
        case Step::announce:
            write(entry, {"EVAL", kAnnounceScript, "2", ask.resource,
                          commands_.prefix() + writer_key(ask.resource),
                          resp::Decimal(whole_ms(ask.ttl)).view()});
            break;
        case Step::write_mark: {
            const Nanos end = clock_.to_server(ask.mark->until);
            write(entry, {"EVAL", kMarkScript, "1", commands_.prefix() + mark_key(ask.resource),
                          resp::Decimal(whole_ms(end)).view(), ask.mark->text});
            break;
        }
        case Step::acquire:
        case Step::raise:
        case Step::extend:
        case Step::repair:
        case Step::release:
        case Step::swap:
            QL_CHECK(!entry.has_token());
    }
    return entry;
}

Outstanding& RedisSender::release(std::string_view resource, const Token& token, Nanos ttl,
                                  bool alone, std::uint64_t question) {
    const Deletion deletion = choose_deletion(resource, token);
    Outstanding& entry = push(Step::release);
    entry.is.scriptless = deletion != Deletion::script;
    entry.token = token;
    entry.ttl = ttl;
    entry.counter = 0;
    entry.is.alone = alone;
    entry.resource.assign(resource);
    write(entry, commands_.compose({.by_text = !connector_.server().loads_scripts,
                                    .resource = resource,
                                    .token = &token,
                                    .alone = alone,
                                    .deletion = deletion,
                                    .question = question}));
    return entry;
}

/// Rule R5. DELEX and DELIFEQ compare the whole value, so they miss a key that has a note. After
/// ASKING, the script that follows a miss would be redirected.
Deletion RedisSender::choose_deletion(std::string_view resource, const Token& token) {
    if (writes_notes_ || token.shared() || asked_for_import_) return Deletion::script;
    if (!deletion_ && connector_.ready() && connector_.server().deletes_if_equal) {
        deletion_ = Deletion::script;  // until the reply
        write(push(Chore::deletion), {"EVAL", kFindDeleteScript, "0", resource});
    }
    return deletion_.value_or(Deletion::script);
}

/// Rule N9: after NOSCRIPT, nothing has run. A release is always repeated. Any other script is
/// repeated only if somebody waits for the answer and no later command with its token was sent.
bool RedisSender::repeat_by_script() {
    Outstanding& front = pipeline_.front();
    if ((front.is.moved && !front.is.repeats_by_sha) || !front.has_token()) return false;
    if (front.step == Step::swap) return false;  // It was sent by text.
    if (!front.must_be_done()) {
        if (front.to == nullptr) return false;
        for (std::size_t i = 1; i < pipeline_.size(); ++i) {
            const Outstanding& later = pipeline_.at(i);
            if (later.has_token() && later.token == front.token) return false;
        }
    }
    const Outstanding earlier = front;
    pipeline_.pop();
    if (earlier.subscription != 0) write_caching();  // NOSCRIPT has used up the subscription.
    Outstanding& entry = pipeline_.push_again(earlier);
    if (earlier.subscription != 0) entry.subscription = wakeups_.subscription();
    entry.heard = session().heard();
    entry.is.repeats_by_sha = earlier.is.scriptless && earlier.step == Step::acquire;  // Rule F9
    entry.is.scriptless = false;
    entry.proposal = 0;
    ++commands_sent_;
    write_vote(entry, earlier.resource.view(), {},
               !entry.is.repeats_by_sha);  // the note was not kept
    return true;
}

// ---- housekeeping commands ----

void RedisSender::ping() {
    ask_history();  // as good as a ping
    if (!pipeline_.empty()) return;
    Outstanding& entry = push(Chore::ping);
    asked_at_ = silence_.quiet_since();
    write(entry, "*1\r\n$4\r\nPING\r\n");
}

/// Rule G1: a server may become a replica, replace its locks by its primary's data and be promoted,
/// while its connections stay open. So INFO is sent before commands that need its vote, and on an
/// idle connection instead of a ping. The quarantine begins when the change is noticed.
void RedisSender::ask_history() {
    const Instant now = env_.event_now();
    const Nanos pause = now - last_asked();
    if (pause <= kHistoryLasts || connector_.server().replication_id.empty()) return;
    asked_at_ = now;
    const bool full = pause > kReplicaCountLasts && connector_.uri().by_sentinel();
    write(push(Chore::history),
          full ? "*1\r\n$4\r\nINFO\r\n" : "*2\r\n$4\r\nINFO\r\n$11\r\nreplication\r\n");
}

void RedisSender::update_record(std::span<const RecordEntry> entries) {
    write(push(Chore::record), record_command(connector_.record_key(), entries, connector_.server(),
                                              clock_, env_.event_now()));
}

void RedisSender::asking() {
    ask_history();  // Now, so that INFO does not come between ASKING and the command.
    write(push(Chore::ping), "*1\r\n$6\r\nASKING\r\n");
    asked_for_import_ = true;
}

void RedisSender::track(std::int64_t client_id) {
    Outstanding& entry = push(Chore::tracking);
    entry.subscription = wakeups_.subscription();
    write(entry,
          {"CLIENT", "TRACKING", "ON", "REDIRECT", resp::Decimal(client_id).view(), "OPTIN"});
}

void RedisSender::write_caching() {
    Outstanding& entry = push(Chore::caching);
    entry.subscription = wakeups_.subscription();
    write(entry, "*3\r\n$6\r\nCLIENT\r\n$7\r\nCACHING\r\n$3\r\nYES\r\n");
    wakeups_.expect();
}

// ---- bytes ----

Outstanding& RedisSender::push(Step step) {
    if (pipeline_.empty()) {
        silence_.expect_reply();
    }
    ++commands_sent_;
    asked_for_import_ = false;
    Outstanding& entry = pipeline_.push(step);
    entry.heard = session().heard();
    return entry;
}

Outstanding& RedisSender::push(Chore chore) {
    Outstanding& entry = push(Step::inspect);
    entry.chore = chore;
    if (chore != Chore::ping) --commands_sent_;  // See NodeStatus::commands.
    return entry;
}

void RedisSender::write(Outstanding& entry, std::string_view bytes) {
    if (connector_.ready()) {
        session().write(bytes);
    } else {
        waiting_ += bytes;
    }
    entry.end = written_ += bytes.size();
}

void RedisSender::write(Outstanding& entry, std::initializer_list<std::string_view> words) {
    write(entry, resp::command(words));
}

void RedisSender::write_vote(Outstanding& entry, std::string_view resource, std::string_view note,
                             bool by_text, const Proposal& proposal, std::uint64_t question) {
    // Kept to repeat the command by text, or to undo it on another connection.
    const bool by_script = entry.is.reports_more || !entry.sets_key();
    if (by_script) entry.resource.assign(resource);
    write(entry,
          commands_.compose({.step = entry.step,
                             .by_text = by_text || !connector_.server().loads_scripts,
                             .fence = entry.is.fence,
                             .reports_more = entry.is.reports_more,
                             .judges = !clock_.trusted(),
                             .resource = resource,
                             .token = &entry.token,
                             .ttl = entry.ttl,
                             .counter = entry.is.fence ? clock_.own_seconds() : entry.counter,
                             .note = note,
                             .alone = entry.is.alone,
                             .proposal = proposal,
                             .restarts = entry.is.restarts,
                             .question = question}));
}

/// Sends the commands that have waited for this connection, except those that nobody waits for any
/// more. None of them was sent before.
void RedisSender::on_ready() {
    shares_ = false;
    written_ = session().accepted();
    const std::string bytes = std::exchange(waiting_, {});
    std::size_t from = 0;
    for (std::size_t left = pipeline_.size(); left > 0; --left) {
        const Outstanding asked = pipeline_.front();
        pipeline_.pop();
        const std::size_t begin = std::exchange(from, asked.end);
        if (asked.to == nullptr && asked.has_token() && !asked.must_be_done()) continue;
        Outstanding& entry = pipeline_.push_again(asked);
        write(entry, std::string_view(bytes).substr(begin, from - begin));
        entry.heard = session().heard();
    }
}

}  // namespace quorumlock::nodes
