// Warns once if a server forbids a waiting writer to announce itself. Rule C3.
#pragma once

#include <cstdint>
#include <utility>

#include <quorumlock/node.h>

#include "lib/service/loop/context.h"

namespace quorumlock::detail {

class AnnouncementReplies final : public nodes::AnswerEvents {
  public:
    explicit AnnouncementReplies(Context& context) : context_(context) {}

    /// `node` is the node's index.
    void on_answer(std::uint32_t node, const nodes::Answer& answer) override {
        refused_ = answer.cause != nullptr && answer.cause->kind == CauseClass::rejected;
        if (!refused_) return;
        if (std::exchange(warned_, true)) return;
        context_.notice(context_.labels()[node] +
                        " does not let a waiting writer announce itself, so new readers can keep "
                        "it out forever. Allow +eval and the keys quorumlock:writer:*. " +
                        answer.cause->text);
    }
    /// The last announcement was forbidden.
    bool refused() const noexcept { return refused_; }

  private:
    Context& context_;
    bool refused_ = false;
    bool warned_ = false;
};

}  // namespace quorumlock::detail
