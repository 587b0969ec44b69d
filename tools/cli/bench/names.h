// The names that one worker of a benchmark locks. The floor uses them too.
#pragma once

#include <charconv>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

namespace quorumlock::cli {

class BenchNames {
  public:
    /// With `reuse`, every name is `stem`. Otherwise a colon and a new number follow it.
    BenchNames(std::string stem, bool reuse) : text_(std::move(stem)), reuse_(reuse) {
        if (reuse_) return;
        text_ += ':';
        stem_size_ = text_.size();
        text_.resize(stem_size_ + kMaxDigits);
    }

    /// The name is valid until the next call. Does not allocate.
    std::string_view next() noexcept {
        if (reuse_) return text_;
        char* const digits = text_.data() + stem_size_;
        return {text_.data(), std::to_chars(digits, digits + kMaxDigits, number_++).ptr};
    }

  private:
    static constexpr std::size_t kMaxDigits = 20;

    std::string text_;
    bool reuse_;
    std::size_t stem_size_ = 0;
    std::uint64_t number_ = 0;
};

}  // namespace quorumlock::cli
