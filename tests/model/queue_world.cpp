#include "tests/model/queue_world.h"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <utility>

namespace quorumlock::model {

namespace {

using WaitStep = protocol::Waiting::Step;

constexpr Nanos kShortPause = std::chrono::milliseconds(150);
constexpr NodeSet kServer = NodeSet::only(0);

bool has_bit(int bits, int index) { return (bits >> index & 1) != 0; }

template <class T>
T pop(std::vector<T>& queue) {
    const T first = queue.front();
    queue.erase(queue.begin());
    return first;
}

}  // namespace

QueueWorld::QueueWorld(const QueueRules& rules) : rules_(&rules), clients_(rules.wishes.size()) {}

bool QueueWorld::is_quiet() const {
    return std::ranges::all_of(clients_, [](const Client& each) {
        return each.requests.empty() && each.replies.empty() && each.notifications.empty();
    });
}

std::vector<QueueWorld> QueueWorld::successors() const {
    std::vector<QueueWorld> all;
    const auto add = [&](auto step) { step(all.emplace_back(*this)); };
    for (int who = 0; who < std::ssize(clients_); ++who) {
        const Client& its = client(who);
        // They call in their order, which the test varies.
        if (who == calls_) add([&](QueueWorld& next) { next.call(who); });
        if (its.phase == Phase::holds && !wish(who).stays)
            add([&](QueueWorld& next) { next.release(who); });
        if (!its.requests.empty())
            add([&](QueueWorld& next) { next.serve(who, pop(next.client(who).requests)); });
        if (!its.replies.empty())
            add([&](QueueWorld& next) { next.receive(who, pop(next.client(who).replies)); });
        if (!its.notifications.empty())
            add([&](QueueWorld& next) { next.receive(who, pop(next.client(who).notifications)); });
        if (!is_quiet() || its.until > its.now + kShortPause) continue;
        add([&](QueueWorld& next) {
            next.client(who).now = std::max(its.now, its.until);
            next.advance(who);
        });
    }
    return all;
}

/// The keys from `from` on that are free, or that the client's own attempt has.
int QueueWorld::usable(int who, int from) const {
    const auto is_usable = [who](int owner) { return owner == 0 || owner == who + 1; };
    return static_cast<int>(
        std::count_if(owners_.begin() + from, owners_.begin() + wish(who).slots, is_usable));
}

std::string QueueWorld::violation() const {
    if (passed_) return "a later caller takes what a waiter needs";
    const auto pauses = [](const Client& each) { return each.until <= each.now + kShortPause; };
    if (!is_quiet() || std::ranges::any_of(clients_, pauses)) return "";
    for (int who = 0; who < std::ssize(clients_); ++who) {
        if (client(who).phase != Phase::asks) continue;
        if (std::ranges::count(owners_, who + 1) > 0) return "a waiter keeps a slot";
        if (std::ranges::count(line_, who) == 0) return "a caller is neither served nor in line";
        const Message place = place_of(who);
        if (place.key == 0 && usable(who, place.value) >= wish(who).permits)
            return "a waiter idles beside free slots";
    }
    const bool first_is_gone = !line_.empty() && client(line_[0]).phase == Phase::over;
    return first_is_gone ? "the line outlives a waiter" : "";
}

std::size_t QueueWorld::hash() const {
    std::size_t sum = 0;
    const auto mix = [&sum](auto value) {
        sum = sum * 1'000'003 + static_cast<std::size_t>(value);
    };
    for (const Client& each : clients_) {
        for (const auto* queue : {&each.requests, &each.replies, &each.notifications}) {
            mix(queue->size());
            for (const Message& message : *queue)
                mix(static_cast<int>(message.kind) * 64 + message.key);
        }
        for (int key = 0; key < each.plan.keys().size(); ++key) mix(each.plan.keys()[key].state);
        mix(each.phase), mix(each.caller.attempt), mix(each.caller.needs_survey), mix(each.earlier);
        mix(each.place.waits), mix(each.caller.refusals), mix(each.granted);
    }
    for (const int owner : owners_) mix(owner);
    for (const int watchers : watchers_) mix(watchers);
    return sum;
}

// ---- the clients ----

void QueueWorld::call(int who) {
    Client& its = client(who);
    its.phase = Phase::asks;
    its.ticket = ++calls_;
    for (const int other : line_) its.earlier |= 1 << other;
    its.caller = {.deadline = Instant::max(),
                  .permits = wish(who).permits,
                  .waits = wish(who).waits,
                  .in_order = true};
    its.plan.begin({1, wish(who).slots, std::chrono::milliseconds(10), kShortPause});
    its.plan.on_joined(its.caller);
    advance(who);
}

void QueueWorld::release(int who) {
    Client& its = client(who);
    for (int key = 0; key < kMaxKeys; ++key) {
        if (has_bit(its.keys, key)) its.plan.on_given_up(key, {}, true, false, Nanos{0}, its.now);
    }
    undo(who);
    its.phase = Phase::over;
    advance(who);
}

void QueueWorld::undo(int who) {
    Client& its = client(who);
    its.requests.push_back({Kind::undo});
    its.keys = its.granted = 0;
}

void QueueWorld::advance(int who) {
    Client& its = client(who);
    for (;;) {
        protocol::Caller* const caller = its.phase == Phase::asks ? &its.caller : nullptr;
        protocol::Caller* const at_rest = caller != nullptr && !caller->asks() ? caller : nullptr;
        const bool waits = wish(who).waits;
        its.place.ordered = its.place.entered;
        its.place.would_enter = !its.place.entered;
        its.place.covers_first = its.place.covers_next = its.place.entered || !its.place.waits;
        const auto action = its.plan.next({.now = its.now,
                                           .first = waits ? caller : nullptr,
                                           .next = waits ? at_rest : nullptr,
                                           .next_try = waits ? nullptr : at_rest,
                                           .place = its.place,
                                           .notifies = true,
                                           .round = rules_->round});
        its.until = action.until;
        if (action.step == WaitStep::sleep) break;
        perform(who, action);
    }
    // What a client knows no longer matters when it has left, so equal futures are one state.
    if (its.phase != Phase::over || its.place.entered) return;
    its = {.plan = {},
           .caller = {},
           .place = {},
           .phase = Phase::over,
           .ticket = its.ticket,
           .requests = std::move(its.requests),
           .replies = {},
           .notifications = {}};
}

void QueueWorld::perform(int who, const protocol::Waiting::Action& action) {
    Client& its = client(who);
    const WaitStep step = action.step;
    const bool checks = step == WaitStep::check_place;
    if (checks && !its.place.entered && !its.place.waits) {
        if (!std::exchange(its.peeked, true)) its.requests.push_back({Kind::peek});
    } else if (step == WaitStep::enter || (checks && (its.rung || !its.place.entered))) {
        its.place.entered = true;
        its.rung = false;
        its.requests.push_back({Kind::enter});
    } else if (step == WaitStep::leave) {
        if (its.place.entered) its.requests.push_back({.kind = Kind::leave, .value = action.spare});
        its.place = {};
    } else if (step == WaitStep::survey || step == WaitStep::watch) {
        int keys = 0;
        for (int key = 0; key < wish(who).slots; ++key)
            keys |= its.plan.keys()[key].surveyed ? 1 << key : 0;
        its.requests.push_back({step == WaitStep::watch ? Kind::watch : Kind::survey, keys});
    } else if (step == WaitStep::ask) {
        if (its.caller.right == protocol::Caller::Right::no_line)
            its.requests.push_back({Kind::peek});
        for (int key = 0; key < wish(who).slots; ++key) {
            if (its.plan.keys()[key].attempt != its.caller.attempt) continue;
            its.keys |= 1 << key;
            its.requests.push_back({Kind::acquire, key, static_cast<int>(its.caller.attempt)});
        }
    } else if (step == WaitStep::give_up) {
        its.phase = Phase::over;
    }
}

void QueueWorld::receive(int who, const Message& message) {
    Client& its = client(who);
    if (its.phase == Phase::over) return;
    const protocol::Place before = its.place;
    if (message.kind == Kind::peek && message.yes) {
        its.saw_line = true;
        if (wish(who).waits && !its.place.entered && its.phase == Phase::asks)
            its.place.waits = true;
    } else if (message.kind == Kind::enter && its.place.entered) {
        // As in protocol::Line, a bell counts until the next request.
        its.place.waits = message.key > 0 && !its.rung;
        its.place.ahead = message.key;
        its.place.floor = message.value;
    } else if (message.kind == Kind::bell && its.place.entered) {
        its.place.waits = false;
        its.rung = before.waits;
        if (!before.waits) its.requests.push_back({Kind::enter});
    } else if (message.kind == Kind::survey || message.kind == Kind::watch) {
        std::array<NodeSet, kMaxKeys> taken{};
        for (int key = 0; key < kMaxKeys; ++key)
            taken[static_cast<std::size_t>(key)] = has_bit(message.key, key) ? kServer : NodeSet{};
        its.plan.on_surveyed(
            {.answered = kServer,
             .subscribed = message.kind == Kind::watch ? kServer : NodeSet{},
             .taken = std::span(taken).first(static_cast<std::size_t>(its.plan.keys().size())),
             .first_permits = message.value},
            its.now, 0);
    } else if (message.kind == Kind::change) {
        its.plan.on_notified(message.key, kServer, its.now, 0);
    } else if (message.kind == Kind::acquire) {
        on_vote(who, message);
    }
    if (!its.place.waits && (before.waits || before.floor != its.place.floor)) its.plan.on_called();
    advance(who);
}

void QueueWorld::on_vote(int who, const Message& vote) {
    using Right = protocol::Caller::Right;
    Client& its = client(who);
    if (vote.value != static_cast<int>(its.caller.attempt)) return;
    if (!vote.yes) {
        undo(who);
        return its.plan.on_refused(
            its.caller,
            {.key = vote.key, .refused = true, .subscribed = wish(who).waits ? kServer : NodeSet{}},
            its.now, 0);
    }
    if ((its.granted |= 1 << vote.key) != its.keys) return;
    const bool behind = its.place.waits || its.place.ahead > 0;
    if (its.caller.right == Right::turn ? behind
                                        : its.caller.right == Right::no_line && its.saw_line) {
        undo(who);
        return its.plan.on_abandoned(its.caller);
    }
    its.plan.on_won(its.caller, its.now);
    its.phase = Phase::holds;
    // Other attempts may still be undone, so only holders count against the waiter.
    for (int other = 0; other < who; ++other) {
        if (!has_bit(its.earlier, other) || client(other).phase != Phase::asks) continue;
        const auto is_held = [this](int owner) {
            return owner > 0 && client(owner - 1).phase == Phase::holds;
        };
        const int slots = wish(other).slots;
        const auto left = slots - std::count_if(owners_.begin(), owners_.begin() + slots, is_held);
        const bool protects = wish(who).waits || (wish(other).permits > 1 && line_[0] == other);
        if (protects && its.keys % (1 << slots) != 0 && left < wish(other).permits) passed_ = true;
    }
}

// ---- the server ----

void QueueWorld::serve(int who, const Message& request) {
    Message reply = request;
    if (request.kind == Kind::leave) return leave(who, request.value);
    if (request.kind == Kind::undo) {
        for (int key = 0; key < kMaxKeys; ++key) {
            if (owners_[static_cast<std::size_t>(key)] == who + 1) set_owner(key, 0);
        }
        return;
    }
    if (request.kind == Kind::peek) {
        reply.yes = !line_.empty();
    } else if (request.kind == Kind::enter) {
        const auto later = std::ranges::lower_bound(line_, who);
        if (later == line_.begin() && later != line_.end() && *later != who)
            client(*later).notifications.push_back({Kind::bell});
        if (later == line_.end() || *later != who) line_.insert(later, who);
        reply = place_of(who);
        if (!rules_->counts_ahead) reply.key = 0;
    } else if (request.kind == Kind::acquire) {
        reply.yes = owners_[static_cast<std::size_t>(request.key)] == 0;
        if (reply.yes) set_owner(request.key, who + 1);
        if (!reply.yes && wish(who).waits)
            watchers_[static_cast<std::size_t>(request.key)] |= 1 << who;
    } else {
        reply.key = 0;
        for (const int other : line_) {
            if (wish(other).slots >= wish(who).slots)
                reply.value = std::max(reply.value, wish(other).permits);
        }
        for (int key = 0; key < kMaxKeys; ++key) {
            const auto index = static_cast<std::size_t>(key);
            if (owners_[index] != 0) reply.key |= 1 << key;
            if (request.kind == Kind::watch && has_bit(request.key, key))
                watchers_[index] |= 1 << who;
        }
    }
    if (client(who).phase != Phase::over) client(who).replies.push_back(reply);
}

QueueWorld::Message QueueWorld::place_of(int who) const {
    Message place{Kind::enter};
    for (const int other : line_) {
        if (other == who) break;
        if (wish(other).slots >= wish(who).slots) place.key += wish(other).permits;
        if (wish(other).slots < wish(who).slots)
            place.value = std::max(place.value, wish(other).slots);
    }
    return place;
}

void QueueWorld::leave(int who, int calls) {
    std::vector<Message> before;
    std::ranges::transform(line_, std::back_inserter(before),
                           [this](int each) { return place_of(each); });
    int index = 0;
    for (const int each : std::exchange(line_, {})) {
        const Message former = before[static_cast<std::size_t>(index++)];
        if (each == who) continue;
        line_.push_back(each);
        const bool called = place_of(each).key == 0 && place_of(each) != former;
        if (rules_->rings && (called || (line_.size() > 1 && std::ssize(line_) <= calls)))
            client(each).notifications.push_back({Kind::bell});
    }
}

void QueueWorld::set_owner(int key, int owner) {
    owners_[static_cast<std::size_t>(key)] = owner;
    const int watchers = std::exchange(watchers_[static_cast<std::size_t>(key)], 0);
    for (int who = 0; who < std::ssize(clients_); ++who) {
        if (rules_->notifies && has_bit(watchers, who) && client(who).phase != Phase::over)
            client(who).notifications.push_back({Kind::change, key});
    }
}

}  // namespace quorumlock::model
