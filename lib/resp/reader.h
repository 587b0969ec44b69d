// Reads RESP2 replies from a byte stream. hiredis parses them. This class bounds their size and
// depth (rule N11), and stores each reply in memory that the next one reuses.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <quorumlock/cause.h>

struct redisReader;

namespace quorumlock::resp {

enum class Type : std::uint8_t { nil, status, error, string, integer, array };

/// One reply.
struct Value {
    Type type = Type::nil;
    std::int64_t integer = 0;         ///< integer
    std::string_view text{};          ///< status, error, string
    const Value* elements = nullptr;  ///< array
    std::size_t size = 0;             ///< array

    bool is_array_of(std::initializer_list<Type> types) const noexcept {
        return type == Type::array &&
               std::ranges::equal(std::span(elements, size), types, {}, &Value::type);
    }
};

inline constexpr int kMaxDepth = 7;
inline constexpr std::size_t kMaxReplyBytes = 1 << 20;
/// The bounds of a large reply. They fit a slot map of 16,384 ranges, each with ten members that
/// have the longest host names.
inline constexpr std::size_t kMaxLargeReplyBytes = 64 << 20;
inline constexpr std::size_t kMaxLargeReplyElements = 1 << 21;

/// A reply is `large` if it grows with the server's data: a slot map, or a page of keys.
enum class Size : std::uint8_t { ordinary, large };

class Reader {
  public:
    enum class Next : std::uint8_t { value, need_more, broken };

    Reader();
    Reader(const Reader&) = delete;
    Reader& operator=(const Reader&) = delete;

    /// `bytes` must stay valid until next() has returned `need_more` or `broken`.
    void feed(const char* bytes, std::size_t size);
    /// Reads the next complete reply into value(), which is valid until the next call of next() or
    /// feed(). After `broken`, there are no more replies, and error() is the reason, in one line.
    /// `size`: what the caller expects of this reply.
    Next next(Size size = Size::ordinary);
    const Value& value() const noexcept { return value_; }
    const std::string& error() const noexcept { return cause_.text; }
    const Cause& cause() const noexcept { return cause_; }
    /// The reason for `broken` is the size of the reply.
    bool met_size_limit() const noexcept { return met_size_limit_; }

  private:
    struct Callbacks;
    /// An element of an array: a scalar, or the header of another array.
    struct Part {
        Part(Type its_type, std::int64_t number, std::size_t its_size)
            : type(its_type), integer(number), size(its_size) {}

        Type type;
        std::int64_t integer;
        std::size_t size;  ///< Of the text, or of the array.
    };

    void pass_on(std::size_t size);
    void begin_reply();
    void place_elements();
    std::size_t max_bytes() const noexcept {
        return size_ == Size::large ? kMaxLargeReplyBytes : kMaxReplyBytes;
    }
    const char* too_large() noexcept;
    Next fail(std::string why, std::string_view advice = {});

    std::unique_ptr<redisReader, void (*)(redisReader*)> parser_;
    std::string_view input_;  ///< The caller's bytes that hiredis has not got yet.
    std::size_t fed_ = 0;     ///< Bytes that hiredis has got since the last complete reply.

    Size size_ = Size::ordinary;
    std::size_t announced_ = 0;  ///< The elements of all arrays of this reply so far.
    bool met_size_limit_ = false;

    Value value_;
    std::vector<Part> parts_;  ///< Its elements at all depths, in the order of their arrival.
    std::string texts_;        ///< Its text, or those of the parts, one after the other.
    std::vector<Value> values_;
    std::array<std::size_t, kMaxDepth> missing_{};  ///< Elements of each array that is still open.
    std::size_t depth_ = 0;                         ///< How many arrays are open.
    const char* refusal_ = nullptr;                 ///< Why a callback has stopped hiredis.
    Cause cause_;
};

}  // namespace quorumlock::resp
