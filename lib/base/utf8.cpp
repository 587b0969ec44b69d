#include "lib/base/utf8.h"

#include <algorithm>
#include <cstddef>
#include <utility>

namespace quorumlock {

namespace {

unsigned char byte_at(std::string_view bytes, std::size_t i) noexcept {
    return i < bytes.size() ? static_cast<unsigned char>(bytes[i]) : 0;
}

/// Returns the size of the first character in bytes, or 0 if it is not UTF-8.
std::size_t character(std::string_view bytes) noexcept {
    const unsigned char first = byte_at(bytes, 0);
    if (first < 0x80) return 1;
    if (first < 0xc2 || first > 0xf4) return 0;
    const std::size_t size = first < 0xe0 ? 2 : first < 0xf0 ? 3 : 4;
    // Only the second byte has special bounds.
    unsigned char least = 0x80, most = 0xbf;
    if (first == 0xe0) least = 0xa0;
    if (first == 0xed) most = 0x9f;
    if (first == 0xf0) least = 0x90;
    if (first == 0xf4) most = 0x8f;
    for (std::size_t i = 1; i < size; ++i) {
        const unsigned char byte = byte_at(bytes, i);
        if (byte < least || byte > most) return 0;
        least = 0x80;
        most = 0xbf;
    }
    return size;
}

/// `character`: one whole character.
bool is_control(std::string_view character) noexcept {
    const unsigned char first = byte_at(character, 0);
    const unsigned char second = byte_at(character, 1);
    const unsigned char third = byte_at(character, 2);
    if (first < 0x80) return first < 0x20 || first == 0x7f;
    if (first == 0xc2) return second < 0xa0;  // U+0080..U+009F
    if (first != 0xe2) return false;
    return (second == 0x80 && third >= 0xa8 && third <= 0xae) ||  // U+2028..U+202E
           (second == 0x81 && third >= 0xa6 && third <= 0xa9);    // U+2066..U+2069
}

}  // namespace

bool is_utf8(std::string_view bytes) noexcept {
    while (!bytes.empty()) {
        const std::size_t size = character(bytes);
        if (size == 0) return false;
        bytes.remove_prefix(size);
    }
    return true;
}

std::string printable(std::string text, std::size_t most) {
    constexpr char kDigits[] = "0123456789abcdef";
    const auto plain = [](char c) { return c >= ' ' && c <= '~'; };
    if (text.size() <= most && std::all_of(text.begin(), text.end(), plain)) return text;
    std::string clean;  // Stays empty, and nothing is copied, as long as `text` is fine.
    bool changed = false;
    for (std::size_t at = 0; at < text.size();) {
        const std::size_t size = character(std::string_view(text).substr(at));
        const std::string_view bytes = std::string_view(text).substr(at, size > 0 ? size : 1);
        const bool fine = size > 0 && !is_control(bytes);
        const std::size_t before = changed ? clean.size() : at;
        if (before + (fine ? 1 : 4) * bytes.size() > most) {
            if (!changed) text.resize(at);
            break;
        }
        if (!fine && !std::exchange(changed, true)) clean = text.substr(0, at);
        if (fine && changed) clean += bytes;
        for (const char c : fine ? std::string_view() : bytes) {
            const auto byte = static_cast<unsigned char>(c);
            clean += {'\\', 'x', kDigits[byte >> 4], kDigits[byte & 0x0f]};
        }
        at += bytes.size();
    }
    if (changed) return clean;
    return text;
}

}  // namespace quorumlock
