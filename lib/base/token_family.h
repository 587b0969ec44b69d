// A lock gets a new token in each hand-over, but the first half stays the same. These tokens form a
// family, so a break or an extension by the original token still finds the lock. Rule P5.
#pragma once

#include <algorithm>
#include <cstddef>
#include <string_view>

#include <quorumlock/token.h>

namespace quorumlock::detail {

/// These two constants must match scripts/parts/family.lua.
inline constexpr std::size_t kFamilyLength = Token::kLength / 2;
inline constexpr char kAnyDigit = '*';

/// Returns the token of a receiver: the first half of `sender`, and the second half of `fresh`.
inline Token successor_of(const Token& sender, Token fresh) noexcept {
    std::copy_n(sender.hex.begin(), kFamilyLength, fresh.hex.begin());
    return fresh;
}

/// Returns a pattern that matches `token` and its successors.
inline Token family_of(Token token) noexcept {
    std::fill(token.hex.begin() + kFamilyLength, token.hex.end(), kAnyDigit);
    return token;
}

/// `wanted` is a token or a family.
inline bool token_matches(std::string_view wanted, std::string_view token) noexcept {
    if (!wanted.ends_with(kAnyDigit)) return wanted == token;
    return token.starts_with(wanted.substr(0, kFamilyLength));
}

}  // namespace quorumlock::detail
