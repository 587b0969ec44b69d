#include "lib/nodes/redis/redis_sender.h"

#include <chrono>
#include <utility>
#include <variant>

#include "lib/base/check.h"
#include "lib/base/holder_kind.h"
#include "lib/base/text.h"
#include "lib/nodes/redis/record_text.h"

namespace quorumlock::nodes {

namespace {

/// A busy connection sends INFO at most once in this time. No server becomes a replica, loads its
/// primary's data and is promoted in less: two empty servers on one machine need 3.7 ms.
constexpr Nanos kHistoryLasts = std::chrono::milliseconds(1);
/// After a longer pause, a replica may have connected and been promoted by a Sentinel in between.
/// Only the full INFO, which costs more, shows that it was there (rule N12).
constexpr Nanos kReplicaCountLasts = std::chrono::milliseconds(50);

}  // namespace

Outstanding& RedisSender::ask(const Ask& ask, bool alone) {
    const requests::Any request = choose(ask, alone);
    if ((traits_of(ask.step).votes && ask.step != Step::release) || ask.step == Step::read_mark)
        ask_history(key_for_info(ask.step, ask.resource));
    const bool subscribes = ask.wake && wakeups_.tracking();
    if (subscribes) subscribe(ask, request);
    if (!ask.note.empty() && traits_of(ask.step).sets_key &&
        detail::kind_of_note(ask.note) != detail::HolderKind::kept)
        writes_notes_ = true;
    ++commands_sent_;
    Outstanding& entry = push(ask.step, request);
    entry.resource.assign(ask.resource);
    entry.note.assign(ask.note);
    entry.token = ask.token != nullptr ? *ask.token : Token{};
    entry.ttl = ask.ttl;
    entry.alone = alone;
    entry.asked = env_.event_now();
    if (subscribes) entry.subscription = wakeups_.subscription();
    encode(entry);
    // An Identify that was appended invalidates `entry`, which is then the last but one.
    return identify_after(entry) ? pipeline_.at(pipeline_.size() - 2) : entry;
}

/// The switch has no default, so the compiler demands a request for each step.
requests::Any RedisSender::choose(const Ask& ask, bool alone) {
    // Optional keys need a fallback without them (rule N21). ASKING covers only one command, so
    // that fallback would be redirected. After ASKING, the keys are left out from the start.
    const bool all_keys = !asked_for_import_;
    switch (ask.step) {
        case Step::acquire:
            return choose_acquire(ask);
        case Step::raise:
            if (ask.restores) return requests::RestoreCounter{ask.counter};
            return requests::Raise{by_text(), ask.counter};
        case Step::extend:
            return requests::Extend{by_text()};
        case Step::repair:
            return requests::Repair{};
        case Step::release:
            return choose_release(ask, alone);
        case Step::swap:
            if (ask.former.shared() == ask.token->shared())
                return requests::Swap{.former = ask.former,
                                      .with_counter = all_keys && ask.former == *ask.token};
            if (!ask.fence) return requests::Downgrade{ask.former};
            return requests::Downgrade{
                .former = ask.former,
                .counts = true,
                .proposal = commands_.propose(ask, clock_, env_.event_now())};
        case Step::read_mark:
            return requests::ReadMark{env_.event_now()};
        case Step::write_mark:
            return requests::WriteMark{ask.mark};
        case Step::read_note:
            return requests::ReadNote{};
        case Step::write_note:
            return requests::WriteNote{};
        case Step::announce:
            return requests::Announce{};
        case Step::line:
            if (ask.line.action == LineAsk::Action::peek) return requests::PeekAtLine{};
            // The handshake does not load this script, so its text is sent once.
            return requests::MoveInLine{!std::exchange(sent_line_script_, true), ask.wake,
                                        ask.line};
        case Step::survey:
            if (ask.wake) return requests::WatchSlots{ask.slots, ask.want_remaining};
            return requests::SurveySlots{ask.slots, all_keys && !ask.note.empty()};
        case Step::inspect:
            break;
    }
    return requests::Inspect{all_keys};
}

requests::Any RedisSender::choose_acquire(const Ask& ask) {
    const bool shared = ask.token->shared();
    const bool subscribes = ask.wake && wakeups_.tracking();
    if (!shared && !ask.fence && !subscribes && !ask.want_remaining) return requests::SetAcquire{};
    const Instant now = env_.event_now();
    const Proposal proposal = ask.fence ? commands_.propose(ask, clock_, now) : Proposal{};
    // A name that is probably new needs no script (rule F9). That takes three commands, so it does
    // not work after ASKING, which covers only one. It also needs SET PXAT (Redis 6.2), and no
    // proxy, which may answer TIME with its own clock.
    if (ask.fence && !shared && !asked_for_import_ && connector_.ready() &&
        !connector_.server().before_6_2 && !known_server().behind_proxy()) {
        const bool is_new = names_.expects_new(ask.resource, clock_.trip());
        const std::int64_t start = commands_.plain_start(is_new, proposal, clock_, now);
        if (start > 0) return requests::PlainAcquire{.proposal = start, .asked = now};
    }
    using Count = requests::ScriptAcquire::Count;
    // The handshake does not load the readers' script, so its text is sent once.
    return requests::ScriptAcquire{
        .by_text = (shared && !std::exchange(sent_shared_script_, true)) || by_text(),
        .count = ask.fence ? Count::yes : Count::no,
        .proposal = proposal,
        .asked = now};
}

/// Uses DELEX or DELIFEQ where possible, because they cost less than a script (rule R5). They
/// compare the whole value, so they miss a key that has a note. After ASKING, the script that
/// follows a miss would be redirected.
requests::Any RedisSender::choose_release(const Ask& ask, bool alone) {
    // The handshake does not load the readers' script. After NOSCRIPT, the release would run after
    // the caller's next acquire, which the read lock would then refuse (rule N9).
    if (ask.token->shared() && !alone && !std::exchange(sent_shared_release_, true))
        return requests::Release{/*by_text=*/true};
    const requests::Release script{by_text()};
    if (writes_notes_ || ask.token->shared() || asked_for_import_ || wire_.database) return script;
    if (!deletion_ && connector_.ready() && connector_.server().deletes_if_equal) {
        deletion_ = Deletion::script;  // until the reply
        send_housekeeping(requests::FindDeletion{ask.resource});
    }
    const Deletion how = deletion_.value_or(Deletion::script);
    if (how == Deletion::script) return script;
    return requests::DeleteIfEqual{how};
}

/// A release always falls back. Any other step does so only if somebody waits for the answer and no
/// later command with its token was sent. Otherwise an ACQUIRE could run after its own RELEASE
/// (rule N9).
bool RedisSender::fall_back() {
    const Outstanding& front = pipeline_.front();
    const auto fallback_of = []<class Request>(const Request& its) -> std::optional<requests::Any> {
        if constexpr (requests::ForStep<Request>) return its.fallback();
        return std::nullopt;
    };
    const std::optional<requests::Any> fallback = std::visit(fallback_of, front.request);
    if (!fallback) return false;
    if (std::holds_alternative<requests::PlainAcquire>(front.request))
        names_.note_known(front.resource.view());
    if (!front.must_be_done()) {
        if (front.to == nullptr) return false;
        for (std::size_t i = 1; i < pipeline_.size(); ++i) {
            const Outstanding& later = pipeline_.at(i);
            if (later.has_token() && later.token == front.token) return false;
        }
    }
    // CLIENT CACHING covers only the next command, so the fallback needs its own.
    const bool subscribes =
        front.subscription != 0 && front.step == Step::acquire && !front.token.shared();
    if (subscribes) write_caching();
    Outstanding& entry = pipeline_.requeue();
    if (subscribes) entry.subscription = wakeups_.subscription();
    entry.request = *fallback;
    entry.heard = session().heard();
    ++commands_sent_;
    encode(entry);
    identify_after(entry);
    return true;
}

bool RedisSender::on_error(const ErrorMeaning& error) {
    if (error.what == ServerError::noscript) return fall_back();
    if (error.forbidden()) return false;  // The user may lack EVAL, but have EVALSHA.
    // A server that refuses a script, as with BUSY, has not cached it (rule N9).
    const Outstanding& front = pipeline_.front();
    const auto* const release = std::get_if<requests::Release>(&front.request);
    if (release != nullptr && release->by_text && front.with_readers())
        sent_shared_release_ = false;
    return false;
}

/// A server may refuse the script, or a proxy may pass it to another server than INFO. Then this
/// connection uses plain INFO from now on (rule G9). One pair of them follows all open votes, and
/// replaces all open scripts.
bool RedisSender::fall_back_to_info(requests::ScriptedInfo request, const resp::Value& reply) {
    const bool ran = reply.type == resp::Type::string;
    const bool same = ran && run_id_in(reply.text) == connector_.server().run_id;
    if (request.repeated && same) return false;
    if (request.repeated && ran) {
        const std::string run_id = one_line(run_id_in(reply.text));
        script_met_another_ = !run_id.empty() && run_id != connector_.server().run_id;
    }
    if (!info_script_failed_) {
        // A busy or missing server has not refused the script.
        if (same || (reply.type == resp::Type::error && is_unavailable(reply.text))) return false;
        info_script_failed_ = true;
        // Otherwise the INFO would vouch for another process, if the proxy has switched back since.
        info_key_ = pipeline_.front().resource.view();
        if (ran) send_info_script({.key = info_key_, .repeated = true});
        check_open_votes();
    }
    pipeline_.pop();
    return true;
}

void RedisSender::check_open_votes() {
    if (!connector_.server().replication_id.empty()) {
        asked_at_ = env_.event_now();
        send_housekeeping(requests::History{connector_.uri().locates_primary()});
    }
    identify();
}

// ---- housekeeping commands ----

void RedisSender::ping() {
    ask_history();                                     // If this sends INFO, no PING is needed.
    if (known_server().doubts_identity()) identify();  // A proxy answers a ping itself.
    if (!pipeline_.empty()) return;
    ++commands_sent_;
    send_housekeeping(requests::Ping{});
    asked_at_ = silence_.quiet_since();
}

/// Rule G1: a server may become a replica, replace its locks by its primary's data and be promoted,
/// while its connections stay open. So INFO is sent before commands that need its vote, and on an
/// idle connection instead of a ping. The quarantine begins when the change is noticed.
void RedisSender::ask_history(std::string_view key) {
    const Instant now = env_.event_now();
    const Nanos pause = now - last_asked();
    if (pause <= kHistoryLasts || connector_.server().replication_id.empty()) return;
    asked_at_ = now;
    const bool full = pause > kReplicaCountLasts && connector_.uri().locates_primary();
    if (key.empty()) {
        send_housekeeping(requests::History{full});
    } else {
        send_info_script({.key = key, .section = full ? "default" : "replication"});
    }
}

/// Behind a proxy, INFO goes in a script that names the vote's key, so that it reaches the vote's
/// server. Returns that key, or an empty text for a plain INFO.
std::string_view RedisSender::key_for_info(Step step, std::string_view resource) {
    const ServerInfo& server = connector_.server();
    if (!server.may_be_pooled || server.run_id.empty() || connector_.uri().in_cluster ||
        info_script_failed_)
        return {};
    if (step == Step::read_mark) return info_key_ = commands_.prefix() + mark_key(resource);
    return info_key_ = resource;
}

Outstanding& RedisSender::send_info_script(const requests::ScriptedInfo& request) {
    Outstanding& entry = send_housekeeping(request);
    entry.resource.assign(request.key);
    return entry;
}

/// Asks for the run_id after a vote, if the server process may have changed unnoticed (rule G9).
/// That goes out in the same write, so it costs no round trip. Returns true if it was sent, which
/// makes `entry` invalid.
bool RedisSender::identify_after(const Outstanding& entry) {
    if (!entry.needs_identity() || !known_server().doubts_identity()) return false;
    identify(key_for_info(*entry.step, entry.resource.view()));
    return true;
}

void RedisSender::identify(std::string_view key) {
    pipeline_.mark_identify(key.empty() ? send_housekeeping(requests::Identify{})
                                        : send_info_script({key}));
}

void RedisSender::update_record(std::span<const RecordEntry> entries) {
    const std::string command = record_command(connector_.admission().record_key(), entries,
                                               connector_.server(), clock_, env_.event_now());
    send_housekeeping(requests::UpdateRecord{command});
}

void RedisSender::asking() {
    ask_history();  // Now, so that INFO does not come between ASKING and the command.
    ++commands_sent_;
    send_housekeeping(requests::Asking{});
    asked_for_import_ = true;
}

void RedisSender::track(std::int64_t client_id) {
    send_housekeeping(requests::Tracking{client_id}).subscription = wakeups_.subscription();
}

void RedisSender::write_caching() {
    send_housekeeping(requests::Caching{}).subscription = wakeups_.subscription();
    wakeups_.expect();
}

/// Asks the server to notify us when the keys that a waiter depends on change (rule W1). That goes
/// out in the same write as the request, so it costs no round trip.
void RedisSender::subscribe(const Ask& ask, const requests::Any& request) {
    if (ask.step == Step::line && ask.line.action == LineAsk::Action::leave) return;
    if (std::holds_alternative<requests::PlainAcquire>(request))
        return;  // Its fallback subscribes.
    write_caching();
    if (ask.step == Step::line) {
        send_housekeeping(requests::TrackBell{ask.resource, ask.note});
    } else if (ask.step == Step::survey) {
        wakeups_.expect(static_cast<std::size_t>(ask.slots));
    } else if (ask.token->shared()) {
        // A reader subscribes with a separate PTTL. Up to Redis 7.0, its script would also
        // subscribe to two absent keys, which would then stay tracked.
        send_housekeeping(requests::TrackBell{ask.resource, /*member=*/{}});
    }
}

Outstanding& RedisSender::send_housekeeping(const requests::Any& request) {
    Outstanding& entry = push(std::nullopt, request);
    encode(entry);
    return entry;
}

// ---- bytes ----

Outstanding& RedisSender::push(std::optional<Step> step, const requests::Any& request) {
    if (pipeline_.empty()) silence_.expect_reply();
    asked_for_import_ = false;
    Outstanding& entry = pipeline_.push(step);
    entry.request = request;
    entry.heard = session().heard();
    return entry;
}

void RedisSender::encode(Outstanding& entry) {
    wire_.clear();
    const auto encode_one = [&]<class Request>(const Request& request) {
        if constexpr (requests::ForStep<Request>) {
            QL_CHECK(entry.step == Request::kStep);
            request.encode(entry, wire_);
        } else {
            request.encode(wire_);
        }
    };
    std::visit(encode_one, entry.request);
    wire_.finish();
    entry.end = written_ + wire_.first_size();
    write(wire_.bytes());
}

void RedisSender::write(std::string_view bytes) {
    if (connector_.ready()) {
        session().write(bytes);
    } else {
        waiting_ += bytes;
    }
    written_ += bytes.size();
}

/// Sends the commands that have waited for this connection, except those that nobody waits for any
/// more. None of them was sent before.
void RedisSender::on_ready() {
    sent_shared_script_ = sent_line_script_ = info_script_failed_ = script_met_another_ = false;
    wire_.database.reset();
    if (connector_.server().pins_database) wire_.database = connector_.uri().database;
    written_ = session().accepted();
    const std::string bytes = std::exchange(waiting_, {});
    std::size_t from = 0;
    for (std::size_t left = pipeline_.size(); left > 0; --left) {
        const Outstanding& asked = pipeline_.front();
        const std::size_t begin = std::exchange(from, asked.end);
        if (asked.to == nullptr && asked.has_token() && !asked.must_be_done()) {
            pipeline_.pop();
            continue;
        }
        Outstanding& entry = pipeline_.requeue();
        write(std::string_view(bytes).substr(begin, from - begin));
        entry.end = written_;
        entry.heard = session().heard();
    }
}

}  // namespace quorumlock::nodes
