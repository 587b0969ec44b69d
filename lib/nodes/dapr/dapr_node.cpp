#include "lib/nodes/dapr/dapr_node.h"

#include <algorithm>
#include <format>
#include <utility>

#include "lib/base/cause_parts.h"
#include "lib/base/check.h"
#include "lib/base/line_end.h"
#include "lib/base/spelling.h"

namespace quorumlock::nodes {

namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr Nanos kLeastLimit = milliseconds(500);

/// Fills in a missing host, port and label from the variables that Dapr sets for an application.
/// Returns the error if one is invalid, otherwise a cause of class `none`.
Cause complete_dapr_uri(NodeUri& uri, env::Env& env) {
    if (uri.kind != NodeUri::Kind::dapr_tcp || uri.port != 0) return {};
    const bool named = !uri.label.empty() && uri.label != uri.address();
    std::string endpoint =
        uri.host.empty() ? without_line_end(env.variable("DAPR_HTTP_ENDPOINT").bytes) : "";
    const std::string port = without_line_end(env.variable("DAPR_HTTP_PORT").bytes);
    HostAndPort place{uri.host.empty() ? "127.0.0.1" : uri.host, 3500};
    std::string wrong;
    if (!endpoint.empty()) {
        if (endpoint.ends_with('/')) endpoint.pop_back();
        place.port = 80;
        if (!endpoint.starts_with("http://") ||
            !parse_host_and_port(endpoint.substr(7), place).empty()) {
            wrong = "DAPR_HTTP_ENDPOINT is not http://host:port";
        }
    } else if (!port.empty()) {
        place.port = parse_number<std::uint16_t>(port).value_or(0);
        if (place.port == 0) wrong = "DAPR_HTTP_PORT is not a port, 1..65535";
    }
    uri.host = place.host;
    uri.port = place.port;
    if (!named) uri.label = wrong.empty() ? uri.address() : uri.store;
    if (wrong.empty()) return {};
    return {CauseClass::rejected, wrong + "; correct it, or name host and port in the node URI"};
}

/// By then, the sidecar's Redis client has given up, and the sidecar reports the error. Rule D6.
constexpr Nanos kLimit = std::chrono::seconds(8);

constexpr Nanos kRetryPause = std::chrono::milliseconds(250);
/// Bounds the tokens of detached locks, which are never undone.
constexpr std::size_t kMostUnknown = 4096;

template <class T>
std::unique_ptr<T> take(std::vector<std::unique_ptr<T>>& all, const T& one) {
    const auto found = std::ranges::find(all, &one, &std::unique_ptr<T>::get);
    QL_CHECK(found != all.end());
    found->swap(all.back());
    auto taken = std::move(all.back());
    all.pop_back();
    return taken;
}

}  // namespace

DaprNode::DaprNode(NodeUri uri, const NodeOptions& options, env::Env& env)
    : uri_(std::move(uri)),
      options_(options),
      env_(env),
      wrong_environment_(complete_dapr_uri(uri_, env)),
      lock_target_(dapr::target("lock", uri_.store)),
      unlock_target_(dapr::target("unlock", uri_.store)),
      host_(uri_.kind == NodeUri::Kind::dapr_unix ? std::string() : uri_.place()),
      unreachable_backoff_(milliseconds(50), seconds(5)),
      rejected_backoff_(seconds(1), seconds(10)),
      store_backoff_(milliseconds(250), seconds(4)) {
    cause_ = {CauseClass::unreachable, "not reached yet (" + where() + ")"};
}

DaprNode::~DaprNode() { env_.unpost(later_); }

Abilities DaprNode::abilities() const noexcept {
    return {
        .extend = false, .inspect = false, .any_name = false, .patience = kLimit, .repeats = true};
}

std::string DaprNode::where() const {
    std::string text = uri_.place();
    if (address_ < addresses_.size() && addresses_[address_] != uri_.host) {
        text += " at " + addresses_[address_];
    }
    return text;
}

dapr::Context DaprNode::context(const Token* token) const {
    return {where(), {token_, token != nullptr ? std::string(token->view()) : ""}};
}

void DaprNode::open(int index, NodeEvents& events) {
    QL_CHECK(phase_ == Phase::fresh);
    index_ = index;
    events_ = &events;
    start_attempt();
}

void DaprNode::start_attempt() {
    Cause why = wrong_environment_;
    if (why.kind != CauseClass::none || !read_secret(uri_, env_, token_, why)) {
        return attempt_failed(std::move(why));
    }
    if (has_control(token_)) {  // A line break would end the header and begin another one.
        return attempt_failed({CauseClass::rejected, "the API token contains a control character"});
    }
    headers_.clear();
    if (!token_.empty()) headers_.push_back("dapr-api-token: " + token_);
    addresses_.clear();
    address_ = 0;
    if (uri_.kind == NodeUri::Kind::dapr_unix) return probe(false);
    phase_ = Phase::looking_up;
    env_.arm(alarm_, env_.event_now() + options_.connect_timeout);
    lookup_ = env_.look_up(uri_.host, *this);
}

void DaprNode::on_addresses(std::span<const std::string> addresses, const Cause& why) {
    const auto done = std::move(lookup_);
    env_.disarm(alarm_);
    addresses_.assign(addresses.begin(), addresses.end());
    if (addresses_.empty()) {
        attempt_failed(
            connection_failure(failure_of(why), std::format("{} ({})", why.text, where())));
    } else {
        probe(false);
    }
}

void DaprNode::probe(bool metadata) {
    phase_ = Phase::asking;
    probes_metadata_ = metadata;
    asked_at_ = env_.event_now();
    // Not /v1.0/healthz: that fails until the application listens, which may need a lock first.
    probe_ = request(metadata ? "/v1.0/metadata" : "/v1.0/healthz/outbound", "", *this);
}

void DaprNode::on_answer(const env::HttpAnswer& answer) {
    const auto done = std::move(probe_);
    if (probes_metadata_) {
        metadata_ = dapr::read_metadata(answer, uri_.store, context(nullptr));
        if (metadata_.refused.kind != CauseClass::none) return attempt_failed(metadata_.refused);
        return become_ready();
    }
    Cause trouble = dapr::read_health(answer, context(nullptr));
    if (trouble.kind == CauseClass::none) {
        round_trip_ = env_.event_now() - asked_at_;
        probe(true);
    } else if (answer.status == 0 && address_ + 1 < addresses_.size()) {
        ++address_;
        probe(false);
    } else {
        attempt_failed(std::move(trouble));
    }
}

void DaprNode::become_ready() {
    phase_ = Phase::ready;
    settled_ = true;
    cause_ = {};
    unreachable_backoff_.reset();
    rejected_backoff_.reset();
    // Rule D5: waiting undos are sent first. They show whether the store answers.
    next_probe_ = env_.event_now();
    send_undos();
    notify();
}

void DaprNode::attempt_failed(Cause cause) {
    cause_ = std::move(cause);
    settled_ = true;
    phase_ = Phase::waiting;
    auto& backoff = needs_a_person(cause_.kind) ? rejected_backoff_ : unreachable_backoff_;
    env_.arm(alarm_, env_.event_now() + backoff.take(env_.random_u64()));
    notify();
}

void DaprNode::reconnect() {
    if (phase_ == Phase::waiting && !needs_a_person(cause_.kind))
        env_.arm(alarm_, env_.event_now());
}

void DaprNode::on_alarm() {
    if (phase_ == Phase::waiting) {
        start_attempt();
    } else if (phase_ == Phase::looking_up) {
        lookup_.reset();
        attempt_failed(
            {CauseClass::unreachable, "the name look-up took too long (" + where() + ")"});
    }
}

/// The sidecar does not answer: reconnects until it does.
void DaprNode::lose(const Cause& cause) {
    if (phase_ == Phase::ready) attempt_failed(cause);
}

void DaprNode::store_fell_unresponsive(const Cause& cause) {
    store_cause_ = cause;
    // Requests that were sent together fail together. That is one failure.
    if (store_down_ && env_.event_now() < next_probe_) return;
    next_probe_ = env_.event_now() + store_backoff_.take(env_.random_u64());
    if (std::exchange(store_down_, true)) return;
    notify();
}

void DaprNode::store_answers() {
    store_backoff_.reset();
    if (!std::exchange(store_down_, false)) return;
    store_cause_ = {};
    notify();
}

/// Updates the state of the sidecar and of its store.
void DaprNode::judge(const dapr::Reply& reply) {
    if (reply.store_spoke) {
        store_answers();
    } else if (reply.vote == NodeVote::unknown &&
               (reply.answered || reply.cause.kind != CauseClass::broken)) {
        // An answer that cannot be understood says as little about the store as no answer. Without
        // this, each further acquire would leave an undo that is repeated for ever.
        store_fell_unresponsive(reply.cause);
    }
    if (!reply.answered) lose(reply.cause);
}

void DaprNode::notify() {
    notify_ = true;
    env_.post(later_);
}

void DaprNode::close() {
    if (phase_ == Phase::closed) return;
    phase_ = Phase::closed;
    settled_ = true;
    env_.disarm(alarm_);
    env_.disarm(undo_alarm_);
    lookup_.reset();
    probe_.reset();
    cause_ = {CauseClass::closed, "the service is closed"};
    const Cause why = cause_;
    const auto acquires = std::exchange(acquires_, {});
    const auto undos = std::exchange(undos_, {});
    for (const auto& one : acquires) {
        const bool sent = std::exchange(one->call, nullptr) != nullptr;
        one->asker.answer(sent ? NodeVote::unknown : NodeVote::failed, why);
        one->releaser.answer(sent ? NodeVote::unknown : NodeVote::failed, why);
    }
    for (const auto& one : undos) {
        one->call.reset();
        one->asker.answer(one->tried ? NodeVote::unknown : NodeVote::failed, why);
    }
    answer_local(local_.size());
}

NodeStatus DaprNode::status() const {
    NodeStatus status;
    status.label = uri_.label;
    status.kind = "dapr";
    status.ready = ready();
    status.cause = ready() ? Cause{CauseClass::none, metadata_.note} : why_not_ready();
    status.version = metadata_.version;
    status.app_id = metadata_.app_id;
    if (round_trip_ > Nanos{0}) status.round_trip = round_trip_;
    status.backlog = acquires_.size();
    status.pending_undos = pending_undos();
    return status;
}

// ---- questions and answers ----

Ticket DaprNode::ask(const Ask& ask, AnswerEvents& to, std::uint32_t tag) {
    const Asker asker{++last_ticket_, &to, tag};
    if (ask.step == Step::release) {
        release(ask, asker);
    } else if (ask.step != Step::acquire) {
        answer_later(asker, {CauseClass::unsupported,
                             std::string("Dapr's lock API cannot ") +
                                 (ask.step == Step::extend ? "extend a lock" : "look at a lock")});
    } else if (!ready()) {
        answer_later(asker, why_not_ready());
    } else if (acquires_.size() >= options_.max_backlog) {
        answer_later(asker,
                     {CauseClass::unresponsive,
                      std::format("too far behind: {} locks are asked for ({} is {})",
                                  acquires_.size(), spelled("max_backlog"), options_.max_backlog)});
    } else {
        auto acquire = std::make_unique<Acquire>(*this);
        acquire->asker = asker;
        acquire->resource.assign(ask.resource);
        acquire->token = *ask.token;
        acquire->ttl = ask.ttl;
        acquires_.push_back(std::move(acquire));
        Acquire& made = *acquires_.back();
        if (!waits_for_undo(made)) send(made);
    }
    return asker.ticket;
}

/// A release must be done even if the sidecar cannot be asked now.
void DaprNode::release(const Ask& ask, const Asker& asker) {
    for (const auto& acquire : acquires_) {
        if (acquire->token != *ask.token) continue;
        // Rule D4: a release that is sent now could overtake the acquire, and the lock would stay.
        const Asker earlier = std::exchange(acquire->releaser, asker);
        if (earlier.to != nullptr) {
            answer_later(earlier, {CauseClass::busy, "was released again in the meantime"},
                         NodeVote::unknown);
        }
        acquire->undo_wanted = true;
        return;
    }
    add_undo(ask.resource, *ask.token, ask.ttl, origin_of(*ask.token)).asker = asker;
    send_undos();
}

/// Without a body, it is a probe.
std::unique_ptr<env::HttpCall> DaprNode::request(const std::string& target, const std::string& body,
                                                 env::HttpEvents& events) {
    env::HttpRequest request;
    if (!body.empty()) request.method = env::HttpRequest::Method::post;
    if (!addresses_.empty()) request.address = addresses_[address_];
    request.port = uri_.port;
    request.socket_path = uri_.path;
    request.host = host_;
    request.target = target;
    request.headers = headers_;
    request.body = body;
    request.time_limit = body.empty() ? std::max(options_.connect_timeout, kLeastLimit) : kLimit;
    return env_.request(request, events);
}

void DaprNode::send(Acquire& acquire) {
    acquire.asker.sent = env_.event_now();
    acquire.call =
        request(lock_target_, dapr::lock_body(acquire.resource.view(), acquire.token, acquire.ttl),
                acquire);
}

/// Rule D4: requests use several connections and may overtake each other. So an acquire waits for
/// an undo of its resource, even if that undo itself still waits for the answer to its acquire.
bool DaprNode::waits_for_undo(const Acquire& acquire) const noexcept {
    const std::string_view resource = acquire.resource.view();
    return std::any_of(undos_.begin(), undos_.end(),
                       [&](const auto& undo) {
                           return undo->call != nullptr && undo->origin != Origin::refused &&
                                  undo->plan.times == 0 && undo->resource.view() == resource;
                       }) ||
           std::any_of(acquires_.begin(), acquires_.end(), [&](const auto& other) {
               return other->call != nullptr && other->undo_wanted &&
                      other->resource.view() == resource;
           });
}

void DaprNode::send_waiting() {
    for (std::size_t i = 0; i < acquires_.size();) {
        Acquire& acquire = *acquires_[i];
        if (acquire.call != nullptr || waits_for_undo(acquire)) {
            ++i;
        } else if (acquire.undo_wanted || acquire.asker.to == nullptr) {
            const auto done = take(acquires_, acquire);  // never sent
            settle(*done, NodeVote::failed);
            if (done->asker.to == nullptr) continue;
            answer_later(done->asker, {CauseClass::busy, "was undone before the request was sent"});
        } else if (!ready()) {
            answer_later(take(acquires_, acquire)->asker, why_not_ready());
        } else {
            send(acquire);
            ++i;
        }
    }
}

void DaprNode::on_lock(Acquire& acquire, const env::HttpAnswer& answer) {
    const auto done = take(acquires_, acquire);
    const dapr::Reply reply = dapr::read_lock_answer(answer, context(&acquire.token));
    judge(reply);
    settle(acquire, reply.vote);
    send_undos();
    send_waiting();
    if (acquire.asker.to == nullptr && reply.vote < NodeVote::failed)
        events_->on_late_reply(index_, env_.event_now() - acquire.asker.sent);
    acquire.asker.answer(reply.vote, reply.cause);
}

/// The result of an acquire is known: plans the undo, if one is needed now.
void DaprNode::settle(const Acquire& acquire, NodeVote vote) {
    const bool wanted = acquire.undo_wanted;
    const Asker& releaser = acquire.releaser;
    Undo* undo = nullptr;
    const auto add_it = [&](Origin origin) {
        undo = &add_undo(acquire.resource.view(), acquire.token, acquire.ttl, origin);
    };
    if (vote == NodeVote::refused) {
        // Rule D4: the refusal may be wrong. Bounded, because a caller may poll for a lock that is
        // held.
        if (wanted || undos_.size() < 10 * options_.max_backlog) add_it(Origin::refused);
    } else if (vote == NodeVote::unknown && wanted) {
        add_it(Origin::unknown);
    } else if (vote == NodeVote::unknown) {
        if (unknown_.size() >= kMostUnknown) unknown_.erase(unknown_.begin());
        unknown_.push_back(acquire.token);
    } else if (vote == NodeVote::granted && wanted) {
        add_it(Origin::granted);
    }
    if (undo != nullptr) {
        undo->asker = releaser;
    } else if (releaser.to != nullptr) {
        answer_later(releaser, {}, NodeVote::absent);  // the key was certainly never set
    }
}

void DaprNode::give_up(Ticket ticket, bool unresponsive) {
    for (LocalAnswer& one : local_) {
        if (one.asker.ticket == ticket) one.asker.to = nullptr;
    }
    for (const auto& undo : undos_) {
        if (undo->asker.ticket == ticket) undo->asker.to = nullptr;
    }
    for (const auto& one : acquires_) {
        if (one->releaser.ticket == ticket) one->releaser.to = nullptr;
    }
    const auto found = std::find_if(acquires_.begin(), acquires_.end(),
                                    [&](const auto& one) { return one->asker.ticket == ticket; });
    if (found == acquires_.end()) return;
    Acquire& acquire = **found;
    acquire.asker.to = nullptr;
    if (!unresponsive || acquire.call == nullptr) return;
    // No answer is expected any more, so the undo need not wait for it.
    const auto done = take(acquires_, acquire);
    settle(*done, NodeVote::unknown);
    const Cause why = connection_failure(
        FailureCode::no_answer, std::format("no answer within the time limit ({})", where()),
        CauseClass::unresponsive);
    store_fell_unresponsive(why);
    lose(why);
    send_undos();
    send_waiting();
}

Cause DaprNode::why_not_ready() const {
    if (phase_ != Phase::ready) return cause_;
    CauseParts parts = CauseParts::of(store_cause_);
    parts.advise("");  // The sentence goes on, so the advice cannot stand alone.
    parts.append("; it is retried from time to time");
    return parts.cause();
}

void DaprNode::answer_later(const Asker& asker, Cause cause, NodeVote vote) {
    local_.push_back({asker, std::move(cause), vote});
    env_.post(later_);
}

void DaprNode::run_later() {
    const std::size_t count = local_.size();
    if (std::exchange(notify_, false) && events_ != nullptr && phase_ != Phase::closed) {
        events_->on_node_changed(index_);
    }
    answer_local(std::min(count, local_.size()));
}

void DaprNode::answer_local(std::size_t count) {
    // Listeners may ask again, give up or close the node.
    for (std::size_t i = 0; i < count && !local_.empty(); ++i) {
        const LocalAnswer answer = std::move(local_.front());
        local_.erase(local_.begin());
        answer.asker.answer(answer.vote, answer.cause);
    }
}

// ---- undos: rules D4 and D5 ----

void DaprNode::undo(std::string_view resource, const Token& token, Nanos ttl) {
    for (const auto& acquire : acquires_) {
        if (acquire->token != token) continue;
        acquire->undo_wanted = true;  // settle() plans it when the result is known.
        return;
    }
    add_undo(resource, token, ttl, origin_of(token));
    send_undos();
}

DaprNode::Origin DaprNode::origin_of(const Token& token) {
    const auto found = std::find(unknown_.begin(), unknown_.end(), token);
    if (found == unknown_.end()) return Origin::granted;
    unknown_.erase(found);
    return Origin::unknown;
}

DaprNode::Undo& DaprNode::add_undo(std::string_view resource, const Token& token, Nanos ttl,
                                   Origin origin) {
    auto made = std::make_unique<Undo>(*this);
    made->resource.assign(resource);
    made->token = token;
    made->ttl = std::chrono::seconds(dapr::whole_seconds(ttl));
    made->origin = origin;
    made->due = env_.event_now();
    if (origin == Origin::granted) {
        made->plan.until = lease_end(made->due, made->ttl);  // applied by now
    } else {
        made->plan.unsure = true;
    }
    undos_.push_back(std::move(made));
    return *undos_.back();
}

std::size_t DaprNode::pending_undos() const noexcept {
    const auto undos = std::count_if(undos_.begin(), undos_.end(), [](const auto& undo) {
        return undo->origin != Origin::refused || undo->plan.times == 0;
    });
    const auto acquires = std::count_if(acquires_.begin(), acquires_.end(),
                                        [](const auto& one) { return one->undo_wanted; });
    return static_cast<std::size_t>(undos + acquires);
}

void DaprNode::on_unlock(Undo& undo, const env::HttpAnswer& answer) {
    const auto done = std::move(undo.call);
    const dapr::Reply reply = dapr::read_unlock_answer(answer, context(&undo.token));
    judge(reply);
    const Asker asker = std::exchange(undo.asker, Asker{});
    if (!plan_next(undo, reply)) take(undos_, undo);
    send_waiting();
    send_undos();
    asker.answer(reply.vote, reply.cause);
}

bool DaprNode::plan_next(Undo& undo, const dapr::Reply& reply) {
    const Instant now = env_.event_now();
    const bool answered = reply.vote < NodeVote::failed || reply.pointless;
    if (answered) {
        if (!undo.plan.unsure) return false;
        if (undo.plan.times == 0) undo.plan.answers_since = now;
        const auto again = undo.plan.next_repetition(undo.ttl);
        if (!again) return false;
        undo.plan.until = Instant::max();
        undo.due = *again;
        return true;
    }
    // The store has replied, so the acquire is not applied any more, and its lease has an end. The
    // undo's repetitions cover the exceptions.
    if (reply.store_spoke || reply.cause.kind == CauseClass::rejected) {
        undo.plan.until = std::min(undo.plan.until, lease_end(now, undo.ttl));
    }
    undo.due = reply.answered ? now + kRetryPause : now;
    return true;
}

void DaprNode::send_undos() {
    const Instant now = env_.event_now();
    std::erase_if(
        undos_, [&](const auto& undo) { return undo->call == nullptr && undo->plan.until <= now; });
    // Without an undo, the next acquire has to find out whether the store is back.
    if (store_down_ && undos_.empty() && now >= next_probe_) store_answers();
    if (phase_ == Phase::ready) {
        for (const auto& undo : undos_) {
            if (undo->call != nullptr || undo->due > now) continue;
            // While the store is unresponsive, one undo at a time probes it. A new undo is sent at
            // once.
            if (store_down_ && undo->tried && (now < next_probe_ || any_undo_asked())) continue;
            undo->tried = true;
            undo->call = request(unlock_target_,
                                 dapr::unlock_body(undo->resource.view(), undo->token), *undo);
        }
    } else if (phase_ != Phase::closed) {
        for (const auto& undo : undos_) {
            if (undo->asker.to != nullptr) answer_later(std::exchange(undo->asker, {}), cause_);
        }
    }
    arm_undos();
}

bool DaprNode::any_undo_asked() const noexcept {
    return std::any_of(undos_.begin(), undos_.end(),
                       [](const auto& undo) { return undo->call != nullptr; });
}

void DaprNode::arm_undos() {
    Instant next = Instant::max();
    if (store_down_ && undos_.empty()) next = next_probe_;
    const bool answer_comes = store_down_ && any_undo_asked();  // and then send_undos() is called
    for (const auto& undo : undos_) {
        if (undo->call != nullptr) continue;
        next = std::min(next, undo->plan.until);
        if (phase_ != Phase::ready || answer_comes) continue;
        next = std::min(next, store_down_ ? std::max(undo->due, next_probe_) : undo->due);
    }
    if (next == Instant::max() || phase_ == Phase::closed) {
        env_.disarm(undo_alarm_);
    } else {
        env_.arm(undo_alarm_, next);
    }
}

}  // namespace quorumlock::nodes
