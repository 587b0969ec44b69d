#include "lib/resp/reader.h"

#include <hiredis/read.h>

#include <array>
#include <new>
#include <utility>

#include "lib/base/text.h"

namespace quorumlock::resp {

namespace {

/// hiredis moves the rest of its buffer after each KiB that it has parsed. Small slices keep the
/// cost of a large batch linear.
constexpr std::size_t kSlice = 4096;
/// Buffers that are larger than this after a reply are freed.
constexpr std::size_t kKeptBytes = 64 * kSlice;
constexpr std::size_t kKeptParts = 1024;
constexpr std::size_t kShown = 60;

constexpr const char* kTooLarge = "the reply is larger than 1 MiB";
constexpr const char* kNotResp2 = "not a Redis reply: it has a part that RESP2 does not have";

bool begins_reply(char c) { return c == '+' || c == '-' || c == ':' || c == '$' || c == '*'; }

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

std::string_view unparsed(const redisReader& parser) {
    return {parser.buf + parser.pos, parser.len - parser.pos};
}

/// hiredis leaves a complete line unparsed only if it is the length of a string that is on its way.
bool announces_too_much(std::string_view bytes) {
    constexpr std::size_t kLongestLength = 22;
    const std::size_t end = bytes.substr(0, kLongestLength).find("\r\n");
    return end != std::string_view::npos &&
           parse_number<std::uint64_t>(bytes.substr(0, end)).value_or(0) > kMaxReplyBytes;
}

}  // namespace

/// hiredis calls these for each part of a reply. A null result stops it.
struct Reader::Callbacks {
    static void* refuse(const redisReadTask* task, const char* why) noexcept {
        static_cast<Reader*>(task->privdata)->refusal_ = why;
        return nullptr;
    }

    static void* add(const redisReadTask* task, Type type, std::int64_t integer = 0,
                     std::string_view text = {}, std::size_t elements = 0) noexcept {
        auto* const reader = static_cast<Reader*>(task->privdata);
        try {
            if (!text.empty()) reader->texts_.append(text);
            if (task->parent != nullptr) {
                reader->parts_.emplace_back(type, integer, text.size() + elements);
            } else {
                reader->value_ = {
                    type, integer, {reader->texts_.data(), text.size()}, {}, elements};
            }
        } catch (const std::bad_alloc&) {
            return refuse(task, "out of memory");
        }
        return reader;
    }

    static void* on_text(const redisReadTask* task, char* text, std::size_t size) noexcept {
        const std::string_view view(text, size);
        if (task->type == REDIS_REPLY_STATUS) return add(task, Type::status, 0, view);
        if (task->type == REDIS_REPLY_ERROR) return add(task, Type::error, 0, view);
        if (task->type != REDIS_REPLY_STRING) return refuse(task, kNotResp2);
        // hiredis has waited for two more bytes, but does not look at them.
        if (std::string_view(text + size, 2) != "\r\n") {
            return refuse(task, "not a Redis reply: a string ends without its line end");
        }
        return add(task, Type::string, 0, view);
    }

    /// `Count` is int in hiredis 0.14, and size_t since 1.0.
    template <class Count>
    static void* on_array(const redisReadTask* task, Count count) noexcept {
        if (task->type != REDIS_REPLY_ARRAY) return refuse(task, kNotResp2);
        const auto size = static_cast<std::size_t>(count);
        if (size > kMaxReplyBytes) return refuse(task, kTooLarge);
        int depth = 0;
        for (const redisReadTask* at = task; at != nullptr; at = at->parent) ++depth;
        if (depth > kMaxDepth) return refuse(task, "the reply nests arrays more than 7 deep");
        return add(task, Type::array, 0, {}, size);
    }

    static void* on_integer(const redisReadTask* task, long long number) noexcept {
        return add(task, Type::integer, number);
    }

    static void* on_nil(const redisReadTask* task) noexcept {
        const bool resp2 = task->type == REDIS_REPLY_STRING || task->type == REDIS_REPLY_ARRAY;
        return resp2 ? add(task, Type::nil) : refuse(task, kNotResp2);
    }

    static redisReplyObjectFunctions* table() {
        static redisReplyObjectFunctions functions = [] {
            redisReplyObjectFunctions all{};
            all.createString = on_text;
            all.createArray = on_array;
            all.createInteger = on_integer;
            all.createNil = on_nil;
#ifdef REDIS_REPLY_DOUBLE  // Since 1.0. Without a function, hiredis would skip such a part.
            all.createDouble = [](const redisReadTask* task, double, char*, std::size_t) {
                return refuse(task, kNotResp2);
            };
            all.createBool = [](const redisReadTask* task, int) { return refuse(task, kNotResp2); };
#endif
            return all;
        }();
        return &functions;
    }
};

Reader::Reader() : parser_(redisReaderCreateWithFunctions(Callbacks::table()), redisReaderFree) {
    if (!parser_) throw std::bad_alloc();
    parser_->privdata = this;
    // hiredis would grow its buffer during the first hundreds of replies. This line grows it now.
    const std::string line = "+" + std::string(kSlice / 2, ' ') + "\r\n";
    feed(line.data(), line.size());
    if (next() != Next::value) throw std::bad_alloc();
}

void Reader::feed(const char* bytes, std::size_t size) {
    if (!error_.empty()) return;
    pass_on(input_.size());
    input_ = {bytes, size};
}

/// If hiredis runs out of memory here, next() reports it.
void Reader::pass_on(std::size_t size) {
    const std::string_view slice = input_.substr(0, size);
    if (slice.empty()) return;
    redisReaderFeed(parser_.get(), slice.data(), slice.size());
    fed_ += slice.size();
    input_.remove_prefix(slice.size());
}

Reader::Next Reader::next() {
    if (!error_.empty()) return Next::broken;
    if (fed_ == 0) pass_on(kSlice);
    if (fed_ == 0) return Next::need_more;
    if (const std::string_view bytes = unparsed(*parser_); bytes.size() == fed_) {
        // hiredis discards the bytes of a wrong reply, and they tell what is listening there.
        if (!begins_reply(bytes.front())) return fail(not_a_reply(bytes));
        begin_reply();
    }
    for (;; pass_on(kSlice)) {
        void* reply = nullptr;
        if (redisReaderGetReply(parser_.get(), &reply) != REDIS_OK) {
            if (refusal_ != nullptr) return fail(refusal_);
            if (parser_->err == REDIS_ERR_OOM) return fail("out of memory");
            return fail("not a Redis reply: " + printable(parser_->errstr, kShown));
        }
        const std::size_t rest = reply != nullptr ? unparsed(*parser_).size() : 0;
        if (fed_ - rest > kMaxReplyBytes) return fail(kTooLarge);
        if (reply != nullptr) {
            fed_ = rest;
            if (value_.type == Type::array) place_elements();
            return Next::value;
        }
        if (announces_too_much(unparsed(*parser_))) return fail(kTooLarge);
        if (input_.empty()) return Next::need_more;
    }
}

void Reader::begin_reply() {
    if (texts_.capacity() > kKeptBytes) std::string().swap(texts_);
    if (parts_.size() > kKeptParts) {
        parts_ = std::vector<Part>();
        values_ = std::vector<Value>();
    }
    parts_.clear();
    texts_.clear();
}

/// Puts the elements of each array next to each other.
void Reader::place_elements() {
    struct Block {
        std::uint32_t next, end;  // A reply has fewer parts than bytes.
    };
    std::array<Block, kMaxDepth + 1> open{};  // The innermost array last.
    std::size_t depth = 0;
    auto used = open[0].end = static_cast<std::uint32_t>(value_.size);
    std::string_view texts = texts_;
    values_.resize(parts_.size());
    value_.text = {};
    value_.elements = values_.data();
    for (const Part& part : parts_) {
        while (open[depth].next == open[depth].end) --depth;
        Value& value = values_[open[depth].next++];
        value = {.type = part.type, .integer = part.integer};
        if (part.type == Type::array) {
            value.elements = values_.data() + used;
            value.size = part.size;
            const std::uint32_t first = used;
            used += static_cast<std::uint32_t>(part.size);
            open[++depth] = {first, used};
        } else {
            value.text = texts.substr(0, part.size);
            texts.remove_prefix(part.size);
        }
    }
}

Reader::Next Reader::fail(std::string why) {
    error_ = std::move(why);
    input_ = {};
    parser_.reset();
    return Next::broken;
}

}  // namespace quorumlock::resp
