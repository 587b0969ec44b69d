#include "lib/nodes/redis/cluster/cluster_node.h"

#include <gtest/gtest.h>

namespace quorumlock::nodes {
namespace {

// The numbers are those of CLUSTER KEYSLOT.
TEST(ClusterSlot, is_that_of_the_key_or_of_its_hash_tag) {
    EXPECT_EQ(cluster_slot("123456789"), 12739);
    EXPECT_EQ(cluster_slot("somekey"), 11058);
    EXPECT_EQ(cluster_slot("foo{hash_tag}"), 2515);
    EXPECT_EQ(cluster_slot("foo{hash_tag}bar{x}"), cluster_slot("hash_tag"));
    EXPECT_NE(cluster_slot("foo{}{bar}"), cluster_slot("bar"));
    EXPECT_EQ(cluster_slot("quorumlock:fence:{orders:7}"), cluster_slot("orders:7"));
}

TEST(ClusterSlot, a_range_outside_the_slots_is_refused) {
    const auto ranges = [](int first, int last) {
        const std::string reply = "*1\r\n*3\r\n:" + std::to_string(first) +
                                  "\r\n:" + std::to_string(last) + "\r\n*2\r\n$1\r\na\r\n:1\r\n";
        resp::Reader reader;
        reader.feed(reply.data(), reply.size());
        EXPECT_EQ(reader.next(), resp::Reader::Next::value);
        return slot_ranges(reader.value(), {}).size();
    };
    EXPECT_EQ(ranges(0, 16383), 1U);
    EXPECT_EQ(ranges(7, 7), 1U);
    EXPECT_EQ(ranges(0, -1), 0U);
    EXPECT_EQ(ranges(-1, 0), 0U);
    EXPECT_EQ(ranges(0, 16384), 0U);
}

TEST(ClusterSlot, a_map_with_more_ranges_or_members_than_slots_is_refused) {
    const auto fits = [](int ranges, int members) {
        std::string reply = "*" + std::to_string(ranges) + "\r\n";
        for (int range = 0; range < ranges; ++range) {
            reply += "*" + std::to_string(2 + members) + "\r\n:0\r\n:0\r\n";
            for (int port = 1; port <= members; ++port)
                reply += "*2\r\n$1\r\na\r\n:" + std::to_string(port) + "\r\n";
        }
        resp::Reader reader;
        reader.feed(reply.data(), reply.size());
        EXPECT_EQ(reader.next(resp::Size::large), resp::Reader::Next::value);
        return !slot_ranges(reader.value(), {}).empty();
    };
    EXPECT_TRUE(fits(16384, 3));
    EXPECT_FALSE(fits(16385, 1));
    EXPECT_TRUE(fits(1, 16384));
    EXPECT_FALSE(fits(1, 16385));
}

}  // namespace
}  // namespace quorumlock::nodes
