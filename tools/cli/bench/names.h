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
    /// With `reuse`, every name is `stem`. Otherwise a colon and a new number follow it. With
    /// `mixed`, every tenth name is `stem`.
    BenchNames(std::string stem, bool reuse, bool mixed)
        : text_(std::move(stem)), reuse_(reuse), mixed_(mixed) {
        if (reuse_) return;
        text_ += ':';
        stem_size_ = text_.size();
        text_.resize(stem_size_ + kMaxDigits);
    }

    /// The name is valid until the next call. Does not allocate.
    std::string_view next() noexcept {
        if (reuse_) return text_;
        const std::uint64_t number = number_++;
        if (mixed_ && number % 10 == 9) return {text_.data(), stem_size_ - 1};
        char* const digits = text_.data() + stem_size_;
        return {text_.data(), std::to_chars(digits, digits + kMaxDigits, number).ptr};
    }

  private:
    static constexpr std::size_t kMaxDigits = 20;

    std::string text_;
    bool reuse_;
    bool mixed_;
    std::size_t stem_size_ = 0;
    std::uint64_t number_ = 0;
};

}  // namespace quorumlock::cli
