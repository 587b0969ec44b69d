// Parses RESP2 replies from a byte stream. A reply is parsed in the caller's buffer, and copied
// only if it arrives in several parts. Its size is checked while it arrives: rule N11.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <span>
#include <string>
#include <string_view>
#include <vector>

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

class Reader {
  public:
    enum class Next : std::uint8_t { value, need_more, broken };

    Reader() = default;
    Reader(const Reader&) = delete;
    Reader& operator=(const Reader&) = delete;

    /// `bytes` must stay valid until next() has returned `need_more` or `broken`.
    void feed(const char* bytes, std::size_t size);
    /// Reads the next complete reply into value(), which is valid until the next call of next() or
    /// feed(). After `broken`, there are no more replies, and error() is the reason, in one line.
    Next next() {
        // Nearly every reply is a number, "+OK" or "$-1".
        if (parsed_ == 0 && end_ - at_ >= 4 && !large_) {
            if (std::memcmp(at_, ":1\r\n", 4) == 0)
                return take({.type = Type::integer, .integer = 1}, 4);
            if (at_[0] == ':') return next_number();
            if (end_ - at_ == 4) return next_of_any_kind();
            if (std::memcmp(at_, "+OK\r\n", 5) == 0) {
                return take({.type = Type::status, .text = {at_ + 1, 2}}, 5);
            }
            if (std::memcmp(at_, "$-1\r\n", 5) == 0) return take({}, 5);
        }
        return next_of_any_kind();
    }
    const Value& value() const noexcept { return value_; }
    const std::string& error() const noexcept { return error_; }

  private:
    /// A scalar, or the header of an array.
    struct Part {
        Type type = Type::nil;
        std::int64_t integer = 0;
        std::size_t text_at = 0;  ///< Offset from the beginning of the reply.
        std::size_t size = 0;     ///< Of the text, or of the array.
    };

    Next take(const Value& value, std::ptrdiff_t size) noexcept {
        value_ = value;
        at_ += size;
        return Next::value;
    }
    Next next_number();
    Next next_of_any_kind();
    bool take_part();
    bool take_string(Part part, std::string_view line);
    bool add(const Part& part);
    void finish();
    void keep_rest();
    void give_back();
    bool fail(std::string why);

    // The bytes that follow the last reply: in the caller's buffer, or in kept_.
    const char* at_ = nullptr;
    const char* end_ = nullptr;
    std::string kept_;

    // The reply that begins at at_, as far as it has arrived.
    std::size_t parsed_ = 0;  ///< Bytes of it that are parsed into parts_.
    std::vector<Part> parts_;
    std::array<std::size_t, kMaxDepth> missing_{};  ///< Missing elements of each open array.
    std::size_t depth_ = 0;                         ///< Number of open arrays.

    Value value_;
    std::vector<Value> elements_;
    bool large_ = false;  ///< The last reply used much memory, which is to be freed.
    std::string error_;
};

}  // namespace quorumlock::resp
