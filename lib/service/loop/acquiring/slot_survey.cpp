#include "lib/service/loop/acquiring/slot_survey.h"

#include <cstddef>
#include <utility>

#include "lib/protocol/quorum.h"

namespace quorumlock::detail {

void SlotSurvey::start(std::string_view stem, std::string_view line, int slots, Nanos time_limit) {
    taken_.assign(static_cast<std::size_t>(slots), 0);
    answered_ = failed_ = reserved_ = 0;
    const nodes::Ask ask{
        .step = nodes::Step::survey, .resource = stem, .note = line, .slots = slots};
    for (std::uint32_t i = 0; i < tickets_.size(); ++i) {
        nodes::Node& node = *context_.nodes()[i];
        if (node.abilities().survey) {
            tickets_[i] = node.ask(ask, *this, i);
        } else {
            ++failed_;
        }
    }
    context_.env().arm(timer_, context_.env().event_now() + time_limit);
    if (hopeless()) context_.env().post(task_);
}

void SlotSurvey::stop() {
    context_.env().disarm(timer_);
    context_.env().unpost(task_);
    for (std::size_t i = 0; i < tickets_.size(); ++i) {
        if (tickets_[i] != 0) context_.nodes()[i]->give_up(std::exchange(tickets_[i], 0), false);
    }
}

bool SlotSurvey::saw() const noexcept {
    return answered_ >= protocol::quorum(context_.node_count());
}

bool SlotSurvey::hopeless() const noexcept {
    return context_.node_count() - failed_ < protocol::quorum(context_.node_count());
}

SlotSet SlotSurvey::free() const noexcept {
    const int most = context_.node_count() - protocol::quorum(context_.node_count());
    SlotSet found;
    for (std::size_t slot = 0; slot < taken_.size(); ++slot) found[slot] = taken_[slot] <= most;
    return found;
}

void SlotSurvey::on_answer(std::uint32_t node, const nodes::Answer& answer) {
    tickets_[node] = 0;
    if (answer.vote == NodeVote::granted && answer.text.size() == taken_.size()) {
        ++answered_;
        if (answer.line.ahead > 1) ++reserved_;
        for (std::size_t slot = 0; slot < taken_.size(); ++slot) {
            if (answer.text[slot] != '0') ++taken_[slot];
        }
    } else {
        ++failed_;
    }
    if (saw() || hopeless()) finish();
}

void SlotSurvey::finish() {
    stop();
    events_.on_surveyed();
}

}  // namespace quorumlock::detail
