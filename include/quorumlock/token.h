// The proof that a client holds a lock: 128 random bits as 32 lower-case hexadecimal digits. The
// servers store it as the value of the lock's key. The token of a reader (AcquireOptions::shared)
// has a letter from g to v in place of its first digit.
//
//   std::optional<Token> token = Token::parse(text_from_another_process);
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

namespace quorumlock {

/// A plain value. Treat it as a secret: anyone who has it can release the lock.
struct Token {
    static constexpr std::size_t kRandomBytes = 16;
    static constexpr std::size_t kLength = 32;

    std::array<char, kLength> hex{};

    constexpr std::string_view view() const noexcept { return {hex.data(), hex.size()}; }
    bool operator==(const Token&) const = default;
    /// Returns true if it is the token of a reader.
    bool shared() const noexcept { return hex[0] > 'f'; }
    /// Returns the same random bits as the token of a reader.
    Token for_reader() const noexcept {
        Token token = *this;
        token.hex[0] = static_cast<char>(hex[0] <= '9' ? hex[0] - '0' + 'g' : hex[0] - 'a' + 'q');
        return token;
    }

    static Token from_random(std::span<const std::uint8_t, kRandomBytes> random) noexcept {
        // Arithmetic instead of a table, so that the compiler does all digits at once.
        const auto digit = [](std::uint8_t n) {
            return static_cast<char>(n + (n < 10 ? '0' : 'a' - 10));
        };
        std::array<std::uint8_t, kLength> halves{};
        for (std::size_t i = 0; i < kRandomBytes; ++i) {
            halves[2 * i] = static_cast<std::uint8_t>(random[i] >> 4);
            halves[2 * i + 1] = static_cast<std::uint8_t>(random[i] & 0x0f);
        }
        Token token;
        for (std::size_t i = 0; i < kLength; ++i) token.hex[i] = digit(halves[i]);
        return token;
    }

    /// Returns nothing unless `text` could be a token: exactly 32 lower-case hexadecimal digits, of
    /// which the first may be a letter from g to v.
    static std::optional<Token> parse(std::string_view text) noexcept {
        if (text.size() != kLength) return std::nullopt;
        Token token;
        for (std::size_t i = 0; i < kLength; ++i) {
            const char c = text[i];
            const char last = i == 0 ? 'v' : 'f';
            if (!((c >= '0' && c <= '9') || (c >= 'a' && c <= last))) return std::nullopt;
            token.hex[i] = c;
        }
        return token;
    }
};

/// While several readers share a lock, its key has this token, which no client has. So has
/// Inspection::holder.
inline constexpr Token kReaders = [] {
    constexpr std::string_view kText = "the-readers-that-share-this-lock";
    Token token;
    for (std::size_t i = 0; i < Token::kLength; ++i) token.hex[i] = kText[i];
    return token;
}();

}  // namespace quorumlock
