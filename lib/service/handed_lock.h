// One of the locks that a hand-over text describes, while it is adopted.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>

#include <quorumlock/lock.h>
#include <quorumlock/token.h>

namespace quorumlock::detail {

class OperationState;

struct HandedLock {
    std::string name;
    Token token;  ///< The sender's.
    std::int64_t fence = 0;
    Lock claim{};  ///< Keeps other receivers away (rule P3). The adopted Lock takes it over.
    std::span<HandedLock> all{};  ///< The locks of its text. They are adopted together.

    // ---- written by the loop ----
    enum class Stage : std::uint8_t { checking, swapping, decided };
    Stage stage = Stage::checking;
    OperationState* operation = nullptr;
    Instant expiry{};              ///< Of the sender's token.
    std::optional<Error> error{};  ///< Empty if only other locks of the text have failed.
};

}  // namespace quorumlock::detail
