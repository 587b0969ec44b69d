#include "lib/service/loop/acquiring/slot_survey.h"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <utility>

#include "lib/protocol/quorum.h"

namespace quorumlock::detail {

namespace {

constexpr char kMixed = '\0';

}  // namespace

void SlotSurvey::start(const nodes::Ask& ask, Nanos time_limit, bool for_tries) {
    taken_.assign(static_cast<std::size_t>(ask.slots), {});
    marks_.assign(taken_.size(), '0');
    result_ = {.taken = taken_};
    watches_ = ask.wake;
    for_tries_ = for_tries;
    line_ = false;
    reserving_ = 0;
    for (std::uint32_t i = 0; i < questions_.size(); ++i) {
        nodes::Node& node = *context_.nodes()[i];
        if (node.abilities().survey) {
            questions_[i] = node.ask(ask, *this, i);
        } else {
            ++unable_;
        }
    }
    context_.env().arm(timer_, context_.env().event_now() + time_limit);
    if (is_over()) context_.env().post(task_);
}

void SlotSurvey::stop() {
    context_.env().disarm(timer_);
    context_.env().unpost(task_);
    unable_ = 0;
    doubtful_ = -1;
    for (std::size_t i = 0; i < questions_.size(); ++i) {
        if (questions_[i] != 0)
            context_.nodes()[i]->give_up(std::exchange(questions_[i], 0), /*unresponsive=*/false);
    }
}

bool SlotSurvey::is_over() const noexcept {
    const int needed = protocol::quorum(context_.node_count());
    const int able = context_.node_count() - unable_ - result_.failed.size();
    const int answers = result_.answered.size();
    // Rule S4: a node that was away may lack a waiter, or have one that has left.
    const int agreeing = for_tries_ ? std::max(reserving_, answers - reserving_) : answers;
    return agreeing >= needed || answers == able || able < needed;
}

void SlotSurvey::on_answer(std::uint32_t node, const nodes::Answer& answer) {
    questions_[node] = 0;
    const int index = static_cast<int>(node);
    if (answer.vote != NodeVote::granted || answer.text.size() != taken_.size()) {
        result_.failed.add(index);
        if (is_over()) finish();
        return;
    }
    result_.answered.add(index);
    for (std::size_t slot = 0; slot < taken_.size(); ++slot) {
        const char mark = answer.text[slot];
        if (mark == '0') continue;
        marks_[slot] = taken_[slot].empty() || marks_[slot] == mark ? mark : kMixed;
        taken_[slot].add(index);
    }
    if (answer.subscribed) result_.subscribed.add(index);
    if (watches_ && answer.subscribed && answer.value >= 0) {
        const Nanos left =
            std::chrono::milliseconds(std::min<std::int64_t>(answer.value, INT32_MAX));
        result_.remaining = std::min(result_.remaining.value_or(left), left);
    }
    line_ = line_ || (!watches_ && answer.value > 0);
    if (answer.line.ahead > 1) ++reserving_;
    result_.first_permits = std::max(result_.first_permits, answer.line.ahead);
    if (is_over()) finish();
}

int SlotSurvey::find_doubtful() const noexcept {
    const int needed = protocol::quorum(context_.node_count());
    for (std::size_t slot = 0; slot < taken_.size() && result_.answered.size() >= needed; ++slot) {
        const bool is_free = result_.answered.minus(taken_[slot]).size() >= needed;
        const bool is_held = taken_[slot].size() >= needed && marks_[slot] != kMixed;
        if (!is_free && !is_held) return static_cast<int>(slot);
    }
    return -1;
}

void SlotSurvey::finish() {
    const int slot = watches_ ? doubtful_ : find_doubtful();
    stop();
    doubtful_ = slot;
    // Believe in a waiter only if most replies show it: a minority may have missed that it left.
    if (reserving_ <= result_.answered.size() / 2) result_.first_permits = 0;
    events_.on_surveyed(result_, line_);
}

}  // namespace quorumlock::detail
