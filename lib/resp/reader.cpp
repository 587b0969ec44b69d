// The hiredis that runs may be the program's, and of another version than our header. So this uses
// only the fields that 0.14 and 1.x share: `type` of a task, and those of a reader up to `len`.
#include "lib/resp/reader.h"

#include <hiredis/read.h>

#include <array>
#include <new>
#include <optional>
#include <utility>

#include "lib/base/cause_parts.h"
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
    return "not a Redis reply: it began with 0x" +
           to_hex(static_cast<unsigned char>(bytes.front()), 2);
}

std::string_view advice_about_start(char first) {
    // The first byte of a TLS alert (a TLS port's answer to plain text) or of a TLS handshake.
    const bool is_tls = first == 0x15 || first == 0x16;
    return is_tls ? "that is TLS, but redis:// asks for plain text; use rediss://" : "";
}

std::string_view unparsed(const redisReader& parser) {
    return {parser.buf + parser.pos, parser.len - parser.pos};
}

/// hiredis leaves a complete line unparsed only if it is the length of a string that is on its way.
std::optional<std::uint64_t> announced_length(std::string_view bytes) {
    constexpr std::size_t kLongestLength = 22;
    const std::size_t end = bytes.substr(0, kLongestLength).find("\r\n");
    if (end == std::string_view::npos) return std::nullopt;
    return parse_number<std::uint64_t>(bytes.substr(0, end));
}

template <class... Arguments>
using Create = void* (*)(const redisReadTask*, Arguments...);

/// redisReplyObjectFunctions in hiredis 0.14.
struct Functions0 {
    Create<char*, std::size_t> text = nullptr;
    Create<int> array = nullptr;
    Create<long long> integer = nullptr;
    Create<> nil = nullptr;
    std::array<void*, 3> unused{};  ///< As long as in 1.x.
};

/// The same in 1.x.
struct Functions1 {
    Create<char*, std::size_t> text = nullptr;
    Create<std::size_t> array = nullptr;
    Create<long long> integer = nullptr;
    Create<double, char*, std::size_t> real = nullptr;
    Create<> nil = nullptr;
    Create<int> boolean = nullptr;
    void* unused = nullptr;
};

redisReader* new_parser(void* functions) {
    redisReader* const parser =
        redisReaderCreateWithFunctions(static_cast<redisReplyObjectFunctions*>(functions));
    if (parser == nullptr) throw std::bad_alloc();
    return parser;
}

/// hiredis has no function that returns its version. Only 0.14 finds `nil` in this table.
bool runs_hiredis_0() {
    static char found = 0;
    Functions0 functions{.nil = [](const redisReadTask*) -> void* { return &found; }};
    redisReader* const parser = new_parser(&functions);
    void* reply = nullptr;
    redisReaderFeed(parser, "$-1\r\n", 5);
    redisReaderGetReply(parser, &reply);
    redisReaderFree(parser);
    if (reply == nullptr) throw std::bad_alloc();
    return reply == &found;
}

/// The reader for which hiredis is parsing.
thread_local Reader* parsing_reader = nullptr;

}  // namespace

/// hiredis calls these for each part of a reply. A null result stops it.
struct Reader::Callbacks {
    static void* refuse(const char* why) noexcept {
        parsing_reader->refusal_ = why;
        return nullptr;
    }

    static void* add(Type type, std::int64_t integer = 0, std::string_view text = {},
                     std::size_t elements = 0) noexcept {
        Reader& reader = *parsing_reader;
        try {
            if (!text.empty()) reader.texts_.append(text);
            if (reader.depth_ > 0) {
                reader.parts_.emplace_back(type, integer, text.size() + elements);
                --reader.missing_[reader.depth_ - 1];
            } else {
                reader.value_ = {type, integer, {reader.texts_.data(), text.size()}, {}, elements};
            }
        } catch (const std::bad_alloc&) {
            return refuse("out of memory");
        }
        if (elements > 0) reader.missing_[reader.depth_++] = elements;
        while (reader.depth_ > 0 && reader.missing_[reader.depth_ - 1] == 0) --reader.depth_;
        return &reader;
    }

    static void* on_text(const redisReadTask* task, char* text, std::size_t size) noexcept {
        const std::string_view view(text, size);
        if (task->type == REDIS_REPLY_STATUS) return add(Type::status, 0, view);
        if (task->type == REDIS_REPLY_ERROR) return add(Type::error, 0, view);
        if (task->type != REDIS_REPLY_STRING) return refuse(kNotResp2);
        // hiredis has waited for two more bytes, but does not look at them.
        if (std::string_view(text + size, 2) != "\r\n") {
            return refuse("not a Redis reply: a string ends without its line end");
        }
        return add(Type::string, 0, view);
    }

    template <class Count>
    static void* on_array(const redisReadTask* task, Count count) noexcept {
        if (task->type != REDIS_REPLY_ARRAY) return refuse(kNotResp2);
        const auto size = static_cast<std::size_t>(count);
        Reader& reader = *parsing_reader;
        if (size > reader.max_bytes()) return refuse(reader.too_large());
        // A stored element takes many times the memory of its shortest form.
        reader.announced_ += size;
        if (reader.size_ == Size::large && reader.announced_ > kMaxLargeReplyElements) {
            reader.met_size_limit_ = true;
            return refuse("the reply has more than 2,097,152 elements");
        }
        if (reader.depth_ == kMaxDepth) {
            return refuse("the reply nests arrays more than 7 deep");
        }
        return add(Type::array, 0, {}, size);
    }

    static void* on_integer(const redisReadTask*, long long number) noexcept {
        return add(Type::integer, number);
    }

    static void* on_nil(const redisReadTask* task) noexcept {
        const bool resp2 = task->type == REDIS_REPLY_STRING || task->type == REDIS_REPLY_ARRAY;
        return resp2 ? add(Type::nil) : refuse(kNotResp2);
    }

    /// Without a function, hiredis would skip such a part.
    template <class... Arguments>
    static void* on_resp3(const redisReadTask*, Arguments...) noexcept {
        return refuse(kNotResp2);
    }

    static void* table() {
        static Functions0 for_0{on_text, on_array, on_integer, on_nil};
        static Functions1 for_1{on_text, on_array, on_integer, on_resp3, on_nil, on_resp3};
        static const bool runs_0 = runs_hiredis_0();
        return runs_0 ? static_cast<void*>(&for_0) : &for_1;
    }
};

Reader::Reader() : parser_(new_parser(Callbacks::table()), redisReaderFree) {
    // hiredis would grow its buffer during the first hundreds of replies. This line grows it now.
    const std::string line = "+" + std::string(kSlice / 2, ' ') + "\r\n";
    feed(line.data(), line.size());
    if (next() != Next::value) throw std::bad_alloc();
}

void Reader::feed(const char* bytes, std::size_t size) {
    if (!cause_.text.empty()) return;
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

Reader::Next Reader::next(Size size) {
    if (!cause_.text.empty()) return Next::broken;
    size_ = size;
    if (fed_ == 0) pass_on(kSlice);
    if (fed_ == 0) {
        begin_reply();  // An idle connection keeps no large reply.
        return Next::need_more;
    }
    if (const std::string_view bytes = unparsed(*parser_); bytes.size() == fed_) {
        // hiredis discards the bytes of a wrong reply, and they tell what is listening there.
        if (!begins_reply(bytes.front()))
            return fail(not_a_reply(bytes), advice_about_start(bytes.front()));
        begin_reply();
    }
    for (;; pass_on(kSlice)) {
        void* reply = nullptr;
        parsing_reader = this;
        if (redisReaderGetReply(parser_.get(), &reply) != REDIS_OK) {
            if (refusal_ != nullptr) return fail(refusal_);
            if (parser_->err == REDIS_ERR_OOM) return fail("out of memory");
            return fail("not a Redis reply: " + printable(parser_->errstr, kShown));
        }
        const std::size_t rest = reply != nullptr ? unparsed(*parser_).size() : 0;
        if (fed_ - rest > max_bytes()) return fail(too_large());
        if (reply != nullptr) {
            fed_ = rest;
            if (value_.type == Type::array) place_elements();
            return Next::value;
        }
        const std::optional<std::uint64_t> length = announced_length(unparsed(*parser_));
        if (length > max_bytes()) return fail(too_large());
        // hiredis searches an unfinished line from its start after each slice.
        if (!length && unparsed(*parser_).size() > kMaxReplyBytes)
            return fail("a line of the reply is longer than 1 MiB");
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
    announced_ = 0;
}

const char* Reader::too_large() noexcept {
    met_size_limit_ = true;
    return size_ == Size::large ? "the reply is larger than 64 MiB"
                                : "the reply is larger than 1 MiB";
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

Reader::Next Reader::fail(std::string why, std::string_view advice) {
    cause_ = advice.empty() ? Cause{CauseClass::broken, std::move(why)}
                            : advised(CauseClass::broken, std::move(why), std::string(advice));
    input_ = {};
    parser_.reset();
    return Next::broken;
}

}  // namespace quorumlock::resp
