#include "lib/nodes/redis/connecting/kept_mark.h"

#include <chrono>
#include <utility>

#include "lib/nodes/redis/connecting/mark_commands.h"

namespace quorumlock::nodes {

namespace {

/// So the first lock of a program sends no command for the mark.
constexpr Nanos kMarkStaysFresh = std::chrono::seconds(10);
constexpr int kMaxPromptExchanges = 4;

}  // namespace

std::optional<ServerLoss> loss_in(const protocol::ServerMark& mark, Instant at) {
    if (!mark.shows_loss()) return std::nullopt;
    return ServerLoss{.at = at,
                      .in_failover = mark.state == protocol::ServerMark::State::failover,
                      .grants = mark.granted ? ServerLoss::Grants::some : ServerLoss::Grants::none,
                      .is_ruled_out = mark.ended.has_value()};
}

bool KeptMark::set_key(std::string key) {
    if (key == key_) return false;
    key_ = std::move(key);
    stored_.clear();
    has_new_key_ = true;
    is_forbidden_ = false;
    if (own_) own_->is_stored = false;
    return true;
}

void KeptMark::on_admitted(std::optional<protocol::ServerMark> mark, std::string stored,
                           Instant now) {
    own_.reset();
    if (mark) own_ = {*mark, protocol::ServerMark::parse(stored) == mark};
    stored_ = std::move(stored);
    admitted_at_ = asked_at_ = now;
    conflicts_ = 0;
    is_asking_ = is_forbidden_ = false;
}

void KeptMark::open(protocol::ServerData server, Nanos server_now) {
    own_ = protocol::OwnMark{{std::move(server), protocol::ServerMark::State::open,
                              std::chrono::floor<std::chrono::milliseconds>(server_now),
                              /*granted=*/true}};
}

bool KeptMark::note_lost_lock() {
    return own_ && own_->mark.shows_loss() && !std::exchange(own_->mark.lossy, true);
}

bool KeptMark::is_watched(bool is_quarantined, Instant now) const noexcept {
    if (!own_ || is_forbidden_) return false;
    // A program that has not waited for the probation must still learn how it ends.
    const bool went_ahead = own_->mark.state == protocol::ServerMark::State::probation &&
                            now < admitted_at_ + protocol::kProbation + kBetweenReads;
    return !own_->is_stored || went_ahead || (is_quarantined && own_->mark.shows_loss());
}

bool KeptMark::is_old(Instant now) const noexcept { return now - asked_at_ >= kMarkStaysFresh; }

std::string KeptMark::wanted() const {
    const auto stored = protocol::ServerMark::parse(stored_);
    if (stored && own_->mark.server.is_named_in(stored->server)) {
        const protocol::ServerMark both = protocol::merged(*stored, *own_);
        return both == *stored ? stored_ : both.text();
    }
    // A mark that has replaced ours is that of a successor, which the node has not noticed yet.
    return stored && own_->is_stored ? stored_ : own_->mark.text();
}

std::string KeptMark::exchange(bool is_quarantined, Instant now) {
    if (!own_ || key_.empty() || is_asking_ || is_forbidden_) return {};
    is_asking_ = true;
    has_new_key_ = false;
    asked_at_ = now;
    const protocol::Memo memo = protocol::memo_for(own_->mark, is_quarantined);
    return mark_swap_command(key_, stored_, wanted(), memo_text(memo, own_->mark.server));
}

KeptMark::News KeptMark::on_reply(std::string_view text) {
    is_asking_ = false;
    if (!own_ || has_new_key_) return {};
    stored_ = text;
    News news;
    const auto stored = protocol::ServerMark::parse(stored_);
    if (stored && own_->mark.server.is_named_in(stored->server)) {
        const protocol::ServerMark both = protocol::merged(*stored, *own_);
        news.has_changed = both.shows_loss() && both != own_->mark;
        own_ = {both, own_->is_stored || both == *stored};
    }
    conflicts_ = wanted() == stored_ ? 0 : conflicts_ + 1;
    news.repeats = conflicts_ > 0 && conflicts_ <= kMaxPromptExchanges;
    return news;
}

void KeptMark::on_error(bool is_forbidden) noexcept {
    is_asking_ = false;
    is_forbidden_ = is_forbidden;
}

}  // namespace quorumlock::nodes
