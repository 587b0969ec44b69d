#include "tools/cli/common/json_file.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <fstream>

#include <nlohmann/json.hpp>

#include "lib/base/encoding.h"
#include "lib/base/text.h"
#include "tools/cli/common/output.h"

namespace quorumlock::cli {
namespace {

/// Walks over text that need not be valid JSON. nlohmann::json decides what is valid; this only
/// finds depths, lines and causes.
class JsonTokens {
  public:
    struct Token {
        std::string_view text;  ///< Empty: there is none.
        std::size_t line = 1;
        bool is_key = false;

        bool begins_with_one_of(std::string_view marks) const {
            return !text.empty() && marks.find(text.front()) != marks.npos;
        }
    };

    explicit JsonTokens(std::string_view text) : text_(text) {}

    /// Returns false at the end of the text.
    bool next() {
        previous = current;
        if (previous.begins_with_one_of("{[")) open_ += previous.text;
        if (previous.begins_with_one_of("}]") && !open_.empty()) open_.pop_back();
        skip_space();
        const bool is_key = open_.ends_with('{') && previous.begins_with_one_of("{,");
        current = {text_.substr(at_, length()), line_, is_key};
        at_ += current.text.size();
        return !current.text.empty();
    }
    /// The objects and arrays that were open before the current token.
    std::size_t depth() const { return open_.size(); }
    /// The offset after the current token.
    std::size_t end() const { return at_; }

    Token previous, current;

  private:
    void skip_space() {
        for (;;) {
            const std::string_view rest = text_.substr(at_);
            std::size_t size = rest.find_first_not_of(" \t\r\n");
            if (rest.starts_with("//")) size = rest.find_first_of("\r\n");
            if (rest.starts_with("/*")) size = std::min(rest.find("*/", 2), rest.size()) + 2;
            size = std::min(size, rest.size());
            if (size == 0) return;
            for (std::size_t i = 0; i < size; ++i) {
                if (rest[i] == '\n' || (rest[i] == '\r' && !rest.substr(i).starts_with("\r\n"))) {
                    ++line_;
                }
            }
            at_ += size;
        }
    }

    std::size_t length() const {
        const std::string_view rest = text_.substr(at_);
        if (!rest.starts_with('"')) {
            return std::max<std::size_t>(rest.find_first_of("{}[],:\"/ \t\r\n"), 1);
        }
        std::size_t size = 1;
        while (size < rest.size() && rest[size] != '\r' && rest[size] != '\n') {
            if (rest[size] == '"') return size + 1;
            size += rest[size] == '\\' ? 2 : 1;
        }
        return size + 1;  // The parser gives up at the line end.
    }

    const std::string_view text_;
    std::size_t at_ = 0, line_ = 1;
    std::string open_;  ///< Their brackets.
};

std::string on_line(const JsonTokens::Token& token, std::string_view cause) {
    return "line " + std::to_string(token.line) + ": " + std::string(cause);
}

const char* string_fault(std::string_view text) {
    if (text.size() < 2 || !text.ends_with('"')) return "a string has no closing quote";
    if (!is_utf8(text)) return "a string is not UTF-8; save the file as UTF-8";
    if (has_control(text)) return "a string contains a tab or another control character";
    if (text.find('\\') != text.npos) return "a backslash in a string must be written as \\\\";
    return "a string is not expected here";
}

/// `read`: the bytes that the parser had read when it gave up.
std::string syntax_fault(std::string_view text, std::size_t read) {
    JsonTokens tokens(text);
    while (tokens.next() && tokens.end() < read) {
    }
    const JsonTokens::Token &before = tokens.previous, &here = tokens.current;
    if (here.text.empty()) {
        if (before.text.empty()) return "is empty";
        return on_line(before, "the file ends before the JSON object or a comment is closed");
    }
    if (here.begins_with_one_of("#;")) return on_line(here, "begin a comment with //");
    if (here.begins_with_one_of("'")) return on_line(here, "use double quotes, not single ones");
    if (static_cast<unsigned char>(here.text.front()) >= 0x80) {
        return on_line(here, "a typographic quote, a no-break space or another such character");
    }
    if (tokens.depth() == 0) {
        return on_line(here, before.text.empty() ? "this is not JSON, which begins with {"
                                                 : "text follows the end of the JSON object");
    }
    if (before.text == "," && here.begins_with_one_of("}],")) {
        return on_line(before, "a comma too many, before " + std::string(here.text));
    }
    if (before.is_key) return on_line(before, "a colon is missing after the key");
    if (here.begins_with_one_of("}],:")) {
        return on_line(here, "a value or a bracket is missing before " + std::string(here.text));
    }
    const bool after_value = !before.begins_with_one_of("{[,:");
    const bool one_word = !before.begins_with_one_of("\"}]") && !here.begins_with_one_of("\"{[");
    if (after_value && !one_word) return on_line(before, "a comma is missing after the value");
    if (here.begins_with_one_of("\"")) return on_line(here, string_fault(here.text));
    return on_line(here, "keys, and values other than numbers, need double quotes");
}

Error bad_file(const std::string& path, const std::string& what) {
    return {Errc::invalid_argument, shown(path) + ": " + what};
}

}  // namespace

Result<std::string> read_file(const std::string& path, std::size_t max_mebibytes) {
    errno = 0;
    std::ifstream file(path, std::ios::binary);
    std::string bytes;
    std::array<char, 16'384> part{};
    while (file) {
        file.read(part.data(), part.size());
        bytes.append(part.data(), static_cast<std::size_t>(file.gcount()));
        if (bytes.size() > max_mebibytes << 20U) {
            return bad_file(path, "is larger than " + std::to_string(max_mebibytes) + " MiB");
        }
    }
    if (file.is_open() && !file.bad()) return bytes;
    return bad_file(path, std::string("cannot be read: ") + std::strerror(errno));
}

Result<nlohmann::ordered_json> parse_json(const std::string& path, std::string_view bytes) {
    std::string text = as_utf8(bytes);
    // NUL bytes at the very end do no harm.
    text.erase(text.find_last_not_of('\0') + 1);
    if (text.find('\0') != text.npos) {
        return bad_file(path, "has NUL bytes, as UTF-16 does; save it as UTF-8");
    }
    std::size_t keys = 0, values = 0;
    for (JsonTokens tokens(text); tokens.next();) {
        if (tokens.depth() > kMaxJsonDepth) {
            return bad_file(
                path, on_line(tokens.previous, "is nested deeper than " +
                                                   std::to_string(kMaxJsonDepth) + " levels"));
        }
        // An ordered object takes quadratic time to fill.
        if (tokens.current.is_key && ++keys > kMaxJsonKeys) {
            return bad_file(path, "has more than " + std::to_string(kMaxJsonKeys) + " keys");
        }
        // A value of three bytes takes about a hundred in memory.
        const bool is_value = !tokens.current.is_key && !tokens.current.begins_with_one_of("}],:");
        if (is_value && ++values > kMaxJsonValues) {
            return bad_file(path, "has more than " + std::to_string(kMaxJsonValues) + " values");
        }
    }
    try {
        return nlohmann::ordered_json::parse(text, nullptr, true, true);
    } catch (const nlohmann::ordered_json::parse_error& error) {
        return bad_file(path, syntax_fault(text, error.byte));
    } catch (const nlohmann::ordered_json::out_of_range&) {
        return bad_file(path, "has a number that is too large");
    }
}

std::vector<JsonKey> outer_keys(std::string_view bytes) {
    const std::string text = as_utf8(bytes);
    std::vector<JsonKey> keys;
    for (JsonTokens tokens(text); tokens.next();) {
        const JsonTokens::Token& token = tokens.current;
        if (!token.is_key || tokens.depth() != 1 || token.text.size() < 2) continue;
        keys.push_back({std::string(token.text.substr(1, token.text.size() - 2)), token.line});
    }
    return keys;
}

}  // namespace quorumlock::cli
