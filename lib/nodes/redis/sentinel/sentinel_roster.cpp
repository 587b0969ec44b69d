#include "lib/nodes/redis/sentinel/sentinel_roster.h"

#include <algorithm>
#include <chrono>
#include <cstddef>

#include "lib/nodes/redis/connecting/seed_question.h"

namespace quorumlock::nodes {

namespace {

constexpr std::size_t kMaxSentinels = 16;
/// A Sentinel does not announce that it has dropped another one, so the seeds are asked this often.
constexpr Nanos kRosterLasts = std::chrono::seconds(30);
/// After SENTINEL RESET, a Sentinel finds the others again within this time.
constexpr Nanos kSentinelsMeet = std::chrono::seconds(3);

bool is_forgotten(const SentinelLink& link) { return link.place().port == 0; }
bool has_report(const SentinelLink& link) { return link.report().has_value(); }

}  // namespace

SentinelRoster::SentinelRoster(const NodeUri& uri, Nanos limit, env::Env& env,
                               SentinelLink::Events& events)
    : uri_(uri),
      limit_(limit),
      env_(env),
      events_(events),
      backoff_(std::chrono::milliseconds(250), std::chrono::seconds(10)) {
    for (const HostAndPort& place : uri.seeds) {
        links_.emplace_back(uri, limit, env, events).point_to(place);
    }
}

void SentinelRoster::stop() {
    env_.disarm(seeds_are_late_);
    env_.disarm(refresh_);
    for (SentinelLink& link : links_) link.stop();
}

void SentinelRoster::ask_all() {
    for (SentinelLink& link : links_) link.awaited = link.due = !is_forgotten(link);
    for (auto seed = links_.begin(); seed != first_learned(); ++seed) seed->ask();
    env_.arm(seeds_are_late_, env_.event_now() + kSeedMoment);
}

void SentinelRoster::on_reply(const SentinelLink& link) {
    const auto& report = link.report();
    if (std::ranges::count(uri_.seeds, link.place()) == 0) {
        if (!report) refresh_within(backoff_.take(env_.random_u64()));
        return;
    }
    if (std::none_of(links_.begin(), first_learned(), has_report)) return ask_without_seeds();
    const auto unused = std::ranges::count_if(links_, is_forgotten);
    forget_unnamed();
    if (report) learn(*report);
    const bool shrank = std::ranges::count_if(links_, is_forgotten) > unused;
    refresh_within(shrank ? kSentinelsMeet : kRosterLasts);
}

/// Sentinels list a dead one until SENTINEL RESET. But a seed that is cut off reports all others
/// as down, so those that reply are kept.
bool SentinelRoster::is_named(const SentinelLink& link) {
    const auto is_it = [&](const SentinelPeer& peer) {
        return link.expects(peer) && (!peer.down || has_report(link));
    };
    return std::any_of(links_.begin(), first_learned(), [&](const SentinelLink& seed) {
        const auto& report = seed.report();
        return report && std::ranges::any_of(report->others, is_it);
    });
}

void SentinelRoster::forget_unnamed() {
    for (auto link = first_learned(); link != links_.end(); ++link) {
        if (!is_named(*link)) link->point_to({"", 0});
    }
}

/// Rule N12: any Sentinel may run a failover, so those that the URI leaves out are asked too.
void SentinelRoster::learn(const SentinelReport& source) {
    // The URI may have names for the Sentinels that `source` knows by their addresses.
    const bool uri_has_all = source.others.size() < uri_.seeds.size();
    for (const SentinelPeer& peer : source.others) {
        auto link = std::ranges::find_if(links_, [&](auto& each) { return each.expects(peer); });
        if (link == links_.end()) {
            if (uri_has_all || peer.down || std::ranges::count(uri_.seeds, peer.place) > 0)
                continue;
            if (std::ranges::none_of(links_, is_forgotten)) {
                if (links_.size() >= kMaxSentinels) continue;
                links_.emplace_back(uri_, limit_, env_, events_).point_to({"", 0});
            }
            link = std::ranges::find_if(links_, is_forgotten);
            link->point_to(peer.place);
            link->awaited = link->due = true;
        }
        link->expect(peer, source);
        if (link->due) link->ask();
    }
}

/// While no seed replies, the Sentinels that they named last are still used.
void SentinelRoster::ask_without_seeds() {
    for (auto link = first_learned(); link != links_.end(); ++link) {
        if (link->met_stranger()) link->point_to({"", 0});
        if (link->due) link->ask();
    }
}

/// The seeds are slow, and must not delay the others (rule N13). A learned Sentinel whose
/// connection still works has kept its address, so it is asked without them.
void SentinelRoster::ask_connected() {
    for (SentinelLink& link : links_) {
        if (link.due && has_report(link)) link.ask();
    }
}

void SentinelRoster::refresh_within(Nanos time) {
    const Instant at = env_.event_now() + time;
    if (!refresh_.armed() || refresh_.when() > at) env_.arm(refresh_, at);
}

void SentinelRoster::refresh() {
    bool all_reply = true;
    for (auto link = first_learned(); link != links_.end(); ++link) {
        if (is_forgotten(*link) || has_report(*link)) continue;
        link->due = true;
        all_reply = false;
    }
    if (all_reply) backoff_.reset();
    if (first_learned() == links_.end()) return;
    for (auto seed = links_.begin(); seed != first_learned(); ++seed) seed->ask();
}

}  // namespace quorumlock::nodes
