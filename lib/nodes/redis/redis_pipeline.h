// The commands that have no reply yet, oldest first. The server replies in this order. The ring
// buffer doubles when it is full and never shrinks, so nothing is allocated in steady state.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>
#include <utility>
#include <variant>
#include <vector>

#include <quorumlock/node.h>
#include <quorumlock/time.h>
#include <quorumlock/token.h>

#include "lib/base/check.h"
#include "lib/nodes/redis/requests/request.h"
#include "lib/nodes/steps.h"
#include "lib/nodes/undo_list.h"

namespace quorumlock::nodes {

/// A request that has no reply yet.
struct Outstanding : requests::Subject {
    requests::Any request{};
    std::optional<Step> step{};  ///< None for housekeeping, which has no subject either.
    AnswerEvents* to = nullptr;  ///< Null: nobody wants the answer.
    Ticket ticket = 0;           ///< A fallback keeps it.
    std::uint64_t end = 0;  ///< Where its first command ends in the connection's bytes. Rule N3.
    std::uint32_t tag = 0;
    std::uint32_t heard = 0;         ///< RedisSession::heard() when it was written.
    std::uint32_t subscription = 0;  ///< The subscription that it uses. 0: none.
    bool moved = false;              ///< Sent again, so its place does not follow from its ticket.
    bool needless = false;           ///< An undo whose acquire was certainly not applied.
    bool identifies = false;         ///< See RedisPipeline::mark_identify().
    UndoPlan plan{};
    Instant asked{};  ///< Only for a step.

    /// An earlier request for this step may have been applied, whatever becomes of this one.
    bool partly_applied() const noexcept {
        const auto* const script = std::get_if<requests::ScriptAcquire>(&request);
        return script != nullptr && script->may_be_locked;
    }
    /// A release must be executed in the end, whether or not somebody waits for it.
    bool must_be_done() const noexcept { return step == Step::release; }
    bool sets_key() const noexcept { return step && traits_of(*step).sets_key; }
    bool has_token() const noexcept { return step && traits_of(*step).votes; }
    /// Its answer is only good from a process that the service has admitted. Rule G9.
    bool needs_identity() const noexcept {
        return (has_token() && !must_be_done()) || step == Step::read_mark;
    }
    bool only_reads() const noexcept { return !step || traits_of(*step).reads; }
};

class RedisPipeline {
  public:
    RedisPipeline() : slots_(64) {}

    bool empty() const noexcept { return count_ == 0; }
    std::size_t size() const noexcept { return count_; }
    /// How many of them are releases or undos.
    std::size_t undos() const noexcept { return undos_; }
    /// How many count for rule N7. An Identify belongs to the vote before it.
    std::size_t backlog() const noexcept { return count_ - identifies_; }
    bool has_identify() const noexcept { return identifies_ > 0; }
    /// The request of this entry is an Identify.
    void mark_identify(Outstanding& entry) noexcept {
        entry.identifies = true;
        ++identifies_;
    }
    Outstanding& front() noexcept { return at(0); }
    /// From the oldest (0) to the newest.
    Outstanding& at(std::size_t i) noexcept { return slots_[(first_ + i) & mask_]; }

    /// Appends an entry with a new ticket. References to other entries become invalid.
    Outstanding& push(std::optional<Step> step) {
        Outstanding& entry = make_room();
        entry.to = nullptr;
        // Tickets are even here. UnsentQuestions uses the odd ones.
        entry.ticket = (first_ + count_ - 1) << 1;
        entry.step = step;
        entry.moved = entry.needless = entry.identifies = false;
        entry.subscription = 0;
        if (entry.must_be_done()) {
            ++undos_;
            entry.plan = {};
        }
        return entry;
    }
    /// Moves the oldest entry to the end. It keeps its ticket and its listener.
    Outstanding& requeue() {
        Outstanding& entry = make_room();
        entry = front();
        entry.moved = true;
        ++moved_;
        if (entry.identifies) ++identifies_;
        if (entry.must_be_done()) ++undos_;
        pop();
        return entry;
    }
    void pop() noexcept {
        QL_CHECK(count_ > 0);
        const Outstanding& entry = front();
        if (entry.must_be_done()) --undos_;
        if (entry.moved) --moved_;
        if (entry.identifies) --identifies_;
        ++first_;
        --count_;
    }
    /// Returns the entry with this ticket, or null. O(1), except for repetitions.
    Outstanding* find(Ticket ticket) noexcept {
        const std::uint64_t place = (ticket >> 1) - first_;
        if (place < count_ && at(place).ticket == ticket && !at(place).moved) return &at(place);
        for (std::size_t i = 0; moved_ > 0 && i < count_; ++i) {
            if (at(i).moved && at(i).ticket == ticket) return &at(i);
        }
        return nullptr;
    }

    /// Forgets pings and the like if nothing else is open: the server was closing an idle
    /// connection.
    void drop_housekeeping() noexcept {
        for (std::size_t i = 0; i < size(); ++i) {
            if (at(i).step) return;
        }
        while (!empty()) pop();
    }

    /// The oldest entry is an acquire that was certainly not applied. If its undo was already sent,
    /// it need not be repeated. Otherwise, each attempt on a server that is loading its data would
    /// add an undo that is repeated in vain.
    void spare_undo(const Token& token) noexcept {
        for (std::size_t i = 1; i < size(); ++i) {
            Outstanding& later = at(i);
            if (later.must_be_done() && later.token == token) later.needless = true;
        }
    }

  private:
    Outstanding& make_room() {
        if (count_ > mask_) grow();
        return at(count_++);
    }
    void grow() {
        std::vector<Outstanding> larger(2 * slots_.size());
        for (std::size_t i = 0; i < count_; ++i) {
            larger[(first_ + i) & (larger.size() - 1)] = std::move(at(i));
        }
        slots_ = std::move(larger);
        mask_ = slots_.size() - 1;
    }

    std::vector<Outstanding> slots_;  ///< The size is a power of two.
    std::size_t mask_ = slots_.size() - 1;
    std::uint64_t first_ = 1;  ///< Serial number of the oldest entry.
    std::size_t count_ = 0;
    std::size_t undos_ = 0;
    std::size_t moved_ = 0;
    std::size_t identifies_ = 0;
};

/// Why the server was not asked.
enum class Unasked : std::uint8_t { down, unresponsive, backlog, quarantined };

/// Questions that a node did not send, because the server was down or too slow. They are answered
/// in a later event of the loop.
class UnsentQuestions {
  public:
    /// Their tickets are odd, and those of questions that were sent are even.
    static bool owns(Ticket ticket) noexcept { return (ticket & 1) != 0; }

    std::size_t size() const noexcept { return questions_.size(); }
    Ticket add(const Ask& ask, AnswerEvents& to, std::uint32_t tag, Unasked why) {
        questions_.push_back({&to, tag, why, ask.step == Step::acquire ? *ask.token : Token{}});
        return ((first_ + questions_.size() - 1) << 1) | 1;
    }
    void give_up(Ticket ticket) noexcept {
        const std::uint64_t place = (ticket >> 1) - first_;
        if (place < questions_.size()) questions_[place].to = nullptr;
    }
    /// Returns true if one of them is the acquire with this token: it will be answered `failed`.
    bool has_acquire(const Token& token) const noexcept {
        return std::any_of(questions_.begin(), questions_.end(),
                           [&](const Question& question) { return question.acquire == token; });
    }
    /// Answers the first `count` questions. Calls describe(why, cause) once for each reason. It
    /// should assign to the cause, to reuse its memory. A listener may call this method again.
    template <class F>
    void answer(std::size_t count, F&& describe) {
        described_ = {};
        const std::uint64_t end = first_ + count;
        for (std::uint64_t number = first_; number < end; ++number) {
            if (number < first_) continue;  // A listener has closed the node meanwhile.
            const Question question = questions_[number - first_];
            if (question.to == nullptr) continue;
            questions_[number - first_].to = nullptr;
            const auto why = static_cast<std::size_t>(question.why);
            if (!std::exchange(described_[why], true)) describe(question.why, causes_[why]);
            question.to->on_answer(question.tag, {.vote = NodeVote::failed,
                                                  .cause = &causes_[why],
                                                  .backlogged = question.why == Unasked::backlog});
        }
        if (end <= first_) return;
        questions_.erase(questions_.begin(),
                         questions_.begin() + static_cast<std::ptrdiff_t>(end - first_));
        first_ = end;
    }

  private:
    struct Question {
        AnswerEvents* to = nullptr;  ///< Null: answered, or given up.
        std::uint32_t tag = 0;
        Unasked why = Unasked::down;
        Token acquire{};  ///< Of an acquire; otherwise zeroes.
    };

    std::vector<Question> questions_;
    std::uint64_t first_ = 0;      ///< Serial number of questions_[0].
    std::array<Cause, 4> causes_;  ///< By Unasked.
    std::array<bool, 4> described_{};
};

}  // namespace quorumlock::nodes
