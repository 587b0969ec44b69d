#include "tests/sim/redis/cluster_view.h"

namespace quorumlock::sim {

int hash_slot(std::string_view key) noexcept {
    if (const std::size_t open = key.find('{'); open != std::string_view::npos) {
        const std::size_t close = key.find('}', open);
        if (close != std::string_view::npos && close > open + 1)
            key = key.substr(open + 1, close - open - 1);
    }
    unsigned crc = 0;  // CRC-16/XMODEM, a byte at a time.
    for (const char c : key) {
        unsigned top = (crc >> 8 ^ static_cast<unsigned char>(c)) & 0xffU;
        top ^= top >> 4;
        crc = (crc << 8 ^ top << 12 ^ top << 5 ^ top) & 0xffffU;
    }
    return static_cast<int>(crc % kHashSlots);
}

void SlotOwners::assign(int first, int last, int member) {
    if (last + 1 < kHashSlots) by_first_slot_.emplace(last + 1, of(last + 1));
    by_first_slot_.erase(by_first_slot_.lower_bound(first), by_first_slot_.upper_bound(last));
    by_first_slot_[first] = member;
}

void SlotOwners::replace(int member, int successor) {
    for (auto& [first, owner] : by_first_slot_) {
        if (owner == member) owner = successor;
    }
}

}  // namespace quorumlock::sim
