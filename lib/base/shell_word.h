// Quotes a name or a path for a command that a message suggests.
#pragma once

#include <string>
#include <string_view>

#include "lib/base/text.h"

namespace quorumlock {

/// Returns printable text that a shell reads as one word with these bytes. Returns `placeholder` if
/// the text contains a NUL, or if the word exceeds `most` bytes: a truncated word would name
/// something else.
inline std::string shell_word(std::string_view text, const char* placeholder,
                              std::size_t most = 300) {
    const bool escapes = printable(std::string(text)) != text;
    std::string word = escapes ? "$'" : "'";
    for (const char c : text) {
        if (escapes && !is_name({&c, 1}, "-_.:/ ")) {
            word.append("\\x").append(to_hex(static_cast<unsigned char>(c), 2));
        } else {
            word += c == '\'' || c == '\\' ? std::string{'\'', '\\', c, '\''} : std::string(1, c);
        }
    }
    word = is_name(text, "-_.:/@+,") ? std::string(text) : word + "'";
    return word.size() > most || cut(text, '\0').found ? placeholder : word;
}

}  // namespace quorumlock
