#include "lib/resp/reader.h"

#include <algorithm>
#include <charconv>
#include <optional>
#include <utility>

#include "lib/base/text.h"

namespace quorumlock::resp {

namespace {

constexpr std::size_t kMaxLineBytes = 64 * 1024;
/// No element is shorter than 3 bytes.
constexpr std::size_t kMaxElements = kMaxReplyBytes / 3;
/// Buffers that are larger than this after a reply are freed.
constexpr std::size_t kKeptBytes = 256 * 1024;
constexpr std::size_t kKeptParts = 1024;
constexpr std::size_t kShown = 60;

std::string not_a_reply(std::string_view bytes) {
    const auto visible = [](char c) { return c >= 0x20 && c < 0x7f; };
    const auto end = std::find_if_not(bytes.begin(), bytes.end(), visible);
    const std::string words(bytes.substr(
        0, std::min(kShown, static_cast<std::size_t>(std::distance(bytes.begin(), end)))));
    if (words.starts_with("HTTP/")) {
        return "not a Redis reply but a web server's: \"" + words + "\"";
    }
    if (!words.empty()) return "not a Redis reply: it began with \"" + words + "\"";
    const auto byte = static_cast<unsigned char>(bytes.front());
    std::string why = "not a Redis reply: it began with 0x" + to_hex(byte, 2);
    // The first byte of a TLS alert (a TLS port's answer to plain text) or of a TLS handshake.
    if (byte == 0x15 || byte == 0x16) {
        why += " (that is TLS, but redis:// asks for plain text; use rediss://)";
    }
    return why;
}

/// Accepts no leading zeros, because Redis writes none.
std::optional<std::int64_t> number_in(std::string_view line) {
    const std::string_view digits = line.substr(line.starts_with('-') ? 1 : 0);
    if (digits.empty() || (digits.front() == '0' && line.size() > 1)) return std::nullopt;
    return parse_number<std::int64_t>(line);
}

std::string too_many(std::int64_t count, const char* what) {
    return "the reply announces " + std::to_string(count) + " " + what;
}

}  // namespace

void Reader::feed(const char* bytes, std::size_t size) {
    if (!error_.empty()) return;
    if (at_ == end_) {
        at_ = bytes;
        end_ = bytes + size;
        return;
    }
    keep_rest();
    kept_.append(bytes, size);
    at_ = kept_.data();
    end_ = at_ + kept_.size();
}

/// Moves the remaining bytes to the beginning of kept_.
void Reader::keep_rest() {
    const auto rest = static_cast<std::size_t>(end_ - at_);
    const bool is_kept = !kept_.empty() && end_ == kept_.data() + kept_.size();
    if (is_kept) {
        kept_.erase(0, kept_.size() - rest);
    } else {
        kept_.assign(at_, rest);
    }
    at_ = kept_.data();
    end_ = at_ + rest;
}

/// A shortcut for fencing numbers. 18 digits cannot overflow.
Reader::Next Reader::next_number() {
    const char* const first = at_ + 1;
    const char* const last = first + std::min<std::ptrdiff_t>(18, end_ - first - 2);
    const char* at = first;
    std::int64_t number = 0;
    for (; at < last && *at >= '0' && *at <= '9'; ++at) number = 10 * number + (*at - '0');
    const bool plain = at - first == 1 || (at > first && *first != '0');
    if (!plain || at[0] != '\r' || at[1] != '\n') return next_of_any_kind();
    return take({.type = Type::integer, .integer = number}, at + 2 - at_);
}

Reader::Next Reader::next_of_any_kind() {
    if (!error_.empty()) return Next::broken;
    if (large_ && parsed_ == 0) give_back();
    do {
        if (take_part()) continue;
        const auto size = static_cast<std::size_t>(end_ - at_);
        if (error_.empty() && size > kMaxReplyBytes) fail("the reply is larger than 1 MiB");
        if (!error_.empty()) return Next::broken;
        keep_rest();
        return Next::need_more;
    } while (depth_ > 0);
    if (parsed_ > kMaxReplyBytes) {
        fail("the reply is larger than 1 MiB");
        return Next::broken;
    }
    finish();
    at_ += std::exchange(parsed_, 0);
    return Next::value;
}

/// Returns false if the part is incomplete or invalid.
bool Reader::take_part() {
    const std::string_view rest(at_ + parsed_, static_cast<std::size_t>(end_ - at_) - parsed_);
    if (rest.empty()) return false;
    constexpr std::string_view kTypes = "+-:$*";
    if (kTypes.find(rest.front()) == kTypes.npos) return fail(not_a_reply(rest));
    const std::size_t line_end = rest.substr(0, kMaxLineBytes + 2).find("\r\n");
    if (line_end == rest.npos) {
        if (rest.size() <= kMaxLineBytes) return false;
        return fail("the reply has a line of more than " + std::to_string(kMaxLineBytes) +
                    " bytes");
    }
    const std::string_view line = rest.substr(1, line_end - 1);
    Part part{.text_at = parsed_ + 1, .size = line.size()};
    if (rest.front() == '+' || rest.front() == '-') {
        part.type = rest.front() == '+' ? Type::status : Type::error;
        parsed_ += line_end + 2;
        return add(part);
    }
    const std::optional<std::int64_t> number = number_in(line);
    if (!number || (rest.front() != ':' && *number < -1)) {
        return fail("not a Redis reply: a number in it is wrong");
    }
    part.integer = *number;
    if (rest.front() == '$' && *number >= 0) return take_string(part, rest.substr(line_end + 2));
    if (rest.front() == ':') part.type = Type::integer;
    if (rest.front() == '*' && *number >= 0) {
        part.type = Type::array;
        part.size = static_cast<std::size_t>(*number);
        if (part.size > kMaxElements) {
            return fail(too_many(*number, "elements, more than fit into 1 MiB"));
        }
        if (depth_ == kMaxDepth) {
            return fail("the reply nests arrays more than " + std::to_string(kMaxDepth) + " deep");
        }
    }
    parsed_ += line_end + 2;
    return add(part);
}

/// `rest`: the bytes after the line with the length.
bool Reader::take_string(Part part, std::string_view rest) {
    if (part.integer > static_cast<std::int64_t>(kMaxReplyBytes)) {
        return fail(too_many(part.integer, "bytes, more than 1 MiB"));
    }
    part.type = Type::string;
    part.text_at = static_cast<std::size_t>(rest.data() - at_);
    part.size = static_cast<std::size_t>(part.integer);
    if (rest.size() < part.size + 2) return false;
    if (rest.substr(part.size, 2) != "\r\n") {
        return fail("not a Redis reply: a string ends without its line end");
    }
    parsed_ = part.text_at + part.size + 2;
    return add(part);
}

/// Always returns true.
bool Reader::add(const Part& part) {
    parts_.push_back(part);
    if (depth_ > 0) --missing_[depth_ - 1];
    if (part.type == Type::array) missing_[depth_++] = part.size;
    while (depth_ > 0 && missing_[depth_ - 1] == 0) --depth_;
    return true;
}

/// Puts the elements of each array next to each other.
void Reader::finish() {
    struct Block {
        std::size_t next, end;
    };
    std::array<Block, kMaxDepth + 1> open;  // The innermost array last.
    std::size_t depth = 0;
    open[0] = {0, 1};
    std::size_t used = 1;
    elements_.resize(parts_.size());
    for (const Part& part : parts_) {
        while (open[depth].next == open[depth].end) --depth;
        Value& value = elements_[open[depth].next++];
        value = {.type = part.type};
        if (part.type == Type::array) {
            value.elements = elements_.data() + used;
            value.size = part.size;
            open[++depth] = {used, used + part.size};
            used += part.size;
        } else if (part.type == Type::integer) {
            value.integer = part.integer;
        } else if (part.type != Type::nil) {
            value.text = {at_ + part.text_at, part.size};
        }
    }
    value_ = elements_.front();
    parts_.clear();
    large_ = elements_.size() > kKeptParts || kept_.capacity() > kKeptBytes;
}

void Reader::give_back() {
    elements_ = std::vector<Value>();
    parts_ = std::vector<Part>();
    if (at_ == end_) kept_ = std::string();
    large_ = kept_.capacity() > kKeptBytes;
}

/// Always returns false.
bool Reader::fail(std::string why) {
    error_ = std::move(why);
    at_ = end_ = nullptr;
    parsed_ = 0;
    kept_ = std::string();
    parts_ = std::vector<Part>();
    return false;
}

}  // namespace quorumlock::resp
