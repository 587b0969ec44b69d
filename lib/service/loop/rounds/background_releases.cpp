#include "lib/service/loop/rounds/background_releases.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "lib/protocol/call_limits.h"
#include "lib/service/loop/context.h"

namespace quorumlock::detail {

// ---- a release that was called ----

void BackgroundReleases::prepare_for_exit() { context_.front().on_background_release(); }

void BackgroundReleases::on_unfinished(SharedVerdict verdict, Instant call_end, bool has_failed,
                                       bool ends_block) {
    // Waiting does not cure any other failure, such as a missing permission.
    if (has_failed && !outage_.has_begun()) return;
    const Instant grace_end = outage_.has_begun() ? outage_.grace_end() : Instant::max();
    if (std::min(call_end, grace_end) <= context_.env().event_now()) return;
    Entry release{std::move(verdict), protocol::background_release_end(call_end, grace_end)};
    // Nobody may be waiting for another call, so it gets no exit handler, like a dropped lock.
    if (ends_block) prepare_for_exit();
    if (ends_block || !outage_.has_quorum()) return add(std::move(release));
    last_unfinished_ = std::move(release);
}

// ---- a dropped lock ----

void BackgroundReleases::on_dropped(const Lease& lease) {
    if (lease.stays || lease.kept_until != Instant{}) return;  // Its keys are meant to stay.
    const protocol::Call call{protocol::CallKind::release, context_.env().event_now(), lease.ttl};
    DroppedLock lock{lease.token(), {}, context_.call_limits().of(call)};
    if (lock.call_end <= call.started) return;
    lock.verdict.begin(context_.node_count(), lease.holders(), lease.keys.may_hold(),
                       lease.validity_end());
    if (!outage_.has_quorum()) return add_dropped(lock);
    if (context_.settings().reporters == context_.all_nodes()) last_dropped_ = lock;
}

void BackgroundReleases::on_reply(int node, const Token& token, NodeVote vote) {
    if (!last_dropped_ || last_dropped_->token != token) return;
    late_.count(last_dropped_->verdict, node, vote);
    if (last_dropped_->verdict.is_free()) last_dropped_.reset();
}

/// This adds no exit handler: ~Lock does not wait for the loop, so that would race with the exit.
void BackgroundReleases::add_dropped(const DroppedLock& lock) {
    const auto verdict = std::make_shared<protocol::ReleaseVerdict>(lock.verdict);
    late_.expect_releases(lock.token, verdict);
    add({verdict, protocol::background_release_end(lock.call_end, outage_.grace_end())});
}

/// A server that has only stalled has got the undo, and executes it when it resumes.
bool BackgroundReleases::is_disconnected() const {
    const auto is_connected = [](const auto& node) {
        return node->ready() || node->status().cause.kind == CauseClass::unresponsive;
    };
    return std::ranges::count_if(context_.nodes(), is_connected) <
           protocol::quorum(context_.node_count());
}

// ---- all of them ----

void BackgroundReleases::add(Entry release) {
    forget_finished();
    releases_.push_back(std::move(release));
}

void BackgroundReleases::update() {
    if (has_given_up_) return;  // Memory may have run out, and this allocates.
    // A node reports its disconnect a moment later, and only then does the grace period begin.
    if ((last_dropped_ || last_unfinished_) && !outage_.has_quorum() && is_disconnected()) {
        if (const auto lock = std::exchange(last_dropped_, {})) add_dropped(*lock);
        if (auto release = std::exchange(last_unfinished_, {})) {
            release->end = std::min(release->end, outage_.grace_end());
            add(*std::move(release));
        }
    }
    forget_finished();
}

bool BackgroundReleases::is_pending() const {
    return !has_given_up_ &&
           !std::ranges::all_of(releases_, [this](const Entry& each) { return is_over(each); });
}

void BackgroundReleases::forget_finished() {
    while (!releases_.empty() && is_over(releases_.front())) releases_.pop_front();
}

bool BackgroundReleases::is_over(const Entry& release) const {
    // If the time ran out while the process was paused, the servers may be back (rule A13).
    return context_.env().event_now() >= std::max(release.end, outage_.recheck_end()) ||
           release.verdict->decide() != protocol::ReleaseDecision::unknown;
}

}  // namespace quorumlock::detail
