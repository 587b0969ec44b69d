// Holds votes back until the server has confirmed its run_id. Behind a proxy, the server may have
// restarted although the connection stayed open. Rule G9.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include <quorumlock/node.h>

#include "lib/nodes/redis/redis_pipeline.h"

namespace quorumlock::nodes {

/// It reuses its memory. A listener may call any method but add().
class HeldVotes {
  public:
    bool empty() const noexcept { return next_ == count_; }

    /// The answer's cause must be null or last forever.
    void add(const Outstanding& entry, const Answer& answer) {
        if (empty()) next_ = count_ = 0;
        if (count_ == votes_.size()) votes_.emplace_back();
        Vote& vote = votes_[count_++];
        vote.to = entry.to;
        vote.tag = entry.tag;
        vote.ticket = entry.ticket;
        vote.answer = answer;
        vote.text.assign(answer.text);
        vote.note.assign(answer.note);
    }
    void give_up(Ticket ticket) noexcept {
        for (std::size_t i = next_; i < count_; ++i) {
            if (votes_[i].ticket == ticket) votes_[i].to = nullptr;
        }
    }
    /// Passes the votes on: they came from the process that the handshake has identified.
    void deliver() {
        while (!empty()) {
            Vote& vote = votes_[next_++];
            vote.answer.text = vote.text;
            vote.answer.note = vote.note;
            if (vote.to != nullptr) vote.to->on_answer(vote.tag, vote.answer);
        }
    }
    /// Reports the votes as `unknown`: their commands were executed, but perhaps by another
    /// process.
    void discard(const Cause& why) {
        while (!empty()) {
            const Vote& vote = votes_[next_++];
            if (vote.to != nullptr)
                vote.to->on_answer(vote.tag, {.vote = NodeVote::unknown, .cause = &why});
        }
    }

  private:
    struct Vote {
        AnswerEvents* to = nullptr;  ///< Null if the request was given up.
        std::uint32_t tag = 0;
        Ticket ticket = 0;
        Answer answer{};
        std::string text{}, note{};
    };

    std::vector<Vote> votes_;
    std::size_t next_ = 0, count_ = 0;
};

}  // namespace quorumlock::nodes
