// A set of nodes of one service: bit i is node i. Small enough to copy, no allocation.
#pragma once

#include <array>
#include <bit>
#include <cstdint>

namespace quorumlock {

class NodeSet {
  public:
    constexpr NodeSet() = default;
    static constexpr NodeSet first(int count) {
        return NodeSet(count >= 32 ? ~std::uint32_t{0} : (std::uint32_t{1} << count) - 1);
    }

    static constexpr NodeSet only(int node) { return NodeSet(std::uint32_t{1} << node); }

    constexpr bool has(int node) const { return ((bits_ >> node) & 1U) != 0; }
    constexpr void add(int node) { bits_ |= std::uint32_t{1} << node; }
    constexpr void remove(int node) { bits_ &= ~(std::uint32_t{1} << node); }
    constexpr std::uint32_t bits() const { return bits_; }
    static constexpr NodeSet from_bits(std::uint32_t bits) { return NodeSet(bits); }
    /// std::popcount is a library call in builds for a generic processor, so few nodes use a table.
    constexpr int size() const {
        return bits_ < kSizes.size() ? kSizes[bits_] : std::popcount(bits_);
    }
    constexpr bool empty() const { return bits_ == 0; }
    constexpr void clear() { bits_ = 0; }
    constexpr bool operator==(const NodeSet&) const = default;
    constexpr NodeSet operator|(NodeSet other) const { return NodeSet(bits_ | other.bits_); }
    constexpr NodeSet operator&(NodeSet other) const { return NodeSet(bits_ & other.bits_); }
    constexpr NodeSet minus(NodeSet other) const { return NodeSet(bits_ & ~other.bits_); }

    /// Calls f(node) for every member, lowest first; f may change this set.
    template <class F>
    constexpr void each(F&& f) const {
        for (std::uint32_t rest = bits_; rest != 0; rest &= rest - 1) f(std::countr_zero(rest));
    }

  private:
    static constexpr std::array<std::uint8_t, 128> kSizes = [] {
        std::array<std::uint8_t, 128> sizes{};
        for (unsigned i = 0; i < sizes.size(); ++i)
            sizes[i] = static_cast<std::uint8_t>(std::popcount(i));
        return sizes;
    }();

    constexpr explicit NodeSet(std::uint32_t bits) : bits_(bits) {}
    std::uint32_t bits_ = 0;
};

}  // namespace quorumlock
