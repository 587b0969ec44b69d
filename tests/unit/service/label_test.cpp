// The label of one lock, in its note and on `memory:`. Rule C7.
#include "lib/base/label.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <array>
#include <cstddef>
#include <random>
#include <string>
#include <string_view>

#include <quorumlock/c.h>
#include <quorumlock/election.h>
#include <quorumlock/handover.h>
#include <quorumlock/lock_service.h>
#include <quorumlock/telemetry/prometheus.h>

#include "lib/service/errors.h"

namespace quorumlock::detail {
namespace {

using namespace std::chrono_literals;

/// Mostly what could confuse the reader of a note.
std::string random_label(std::mt19937& random) {
    static constexpr auto kParts = std::to_array<std::string_view>({"(",
                                                                    ")",
                                                                    " ",
                                                                    ",",
                                                                    ", ",
                                                                    " (",
                                                                    ", pid 7",
                                                                    ", a script",
                                                                    "readers",
                                                                    "readers, among them ",
                                                                    "none), pid 1 (",
                                                                    "writer",
                                                                    "anonymous",
                                                                    "0",
                                                                    "1766120000",
                                                                    "\\x0a",
                                                                    "\"",
                                                                    "%s",
                                                                    "ü",
                                                                    "名",
                                                                    "🔒",
                                                                    "a"});
    const std::size_t longest = 1 + random() % limits::kMaxLabelBytes;
    std::string label;
    for (;;) {
        const std::string_view part = kParts[random() % kParts.size()];
        if (label.size() + part.size() > longest) return label.empty() ? " " : label;
        label += part;
    }
}

std::string label_of_note(const std::string& note) {
    return std::string(label_in(read_holder_note(note, 0s).value().who));
}

LockService in_memory(const std::string& label = "") {
    ServiceOptions options;
    options.label = label;
    options.on_warning = [](std::string_view) {};
    return LockService::open("memory:", options).value();
}

std::string label_on(LockService& locks, std::string_view name) {
    return locks.inspect(name).get().value().label();
}

TEST(LockLabels, come_back_from_the_note_of_any_process) {
    std::mt19937 random(1);  // NOLINT(cert-msc51-cpp): a failure must be repeatable.
    for (int i = 0; i < 5'000; ++i) {
        const std::string label = random_label(random);
        ASSERT_FALSE(check_label("label", label)) << label;
        for (const char* process :
             {"", "host7, pid 4711", "host7, a script", "(none), pid 1", "(none), a script",
              "(x), pid 2", "Mac (2), pid 5", ", pid 9"}) {
            std::string who;
            append_labelled(who, process, label);
            const std::string note = holder_note(1'766'120'000s, who);
            ASSERT_EQ(label_of_note(note), label) << note;
            ASSERT_EQ(label_of_note("00" + note), label) << note;
            ASSERT_EQ(label_of_note("readers " + note), "") << note;
        }
    }
}

TEST(LockLabels, come_back_from_a_service) {
    std::mt19937 random(2);  // NOLINT(cert-msc51-cpp): likewise.
    for (const char* service : {"", "billing (eu), 2", "anonymous"}) {
        LockService locks = in_memory(service);
        for (int i = 0; i < 300; ++i) {
            const std::string label = random_label(random);
            Lock lock = locks.acquire("a", {.label = label}).get().value();
            ASSERT_EQ(label_on(locks, "a"), label);
            ASSERT_TRUE(lock.release().get());
        }
    }
}

TEST(LockLabels, are_not_found_in_other_texts) {
    for (const char* who : {"", ")", "host7, pid 4711", "(none), pid 1", "Mac (2), pid 5", "me)"})
        EXPECT_EQ(label_in(who), "") << who;
    EXPECT_EQ(label_in("(" + std::string(129, 'x') + ")"), "");
}

TEST(LockLabels, that_are_invalid_set_no_key) {
    LockService locks = in_memory();
    Lock sent = locks.acquire("sent").get().value();
    const std::string text = hand_over(sent).value();
    for (const std::string& label :
         {std::string(129, 'x'), std::string(127, 'x') + "ü", std::string(5'000, 'x'),
          std::string("a\n"), std::string("a\0b", 3), std::string("\x7f"), std::string("\xc3"),
          std::string("\xc2\x85"), std::string("\xed\xa0\x80")}) {
        const AcquireOptions options{.label = label};
        ASSERT_FALSE(locks.acquire("a", options).get());
        for (const Error& error :
             {locks.acquire("a", options).get().error(),
              locks.acquire_all({"a", "b"}, options).get().error(),
              locks.acquire_slots("a", 3, 2, options).get().error(),
              locks.once("a", 1h, [] {}, {.label = label}).error(),
              locks.once("a", 1h, [] {}, {.key = "k", .parallel = true, .label = label}).error(),
              adopt(locks, text, {.label = label}).get().error()}) {
            EXPECT_EQ(error.code(), Errc::invalid_argument);
            EXPECT_THAT(error.message(), ::testing::HasSubstr("label must be up to 128 bytes"));
        }
    }
    EXPECT_EQ(locks.inspect("a").get().value().nodes[0].fence, 0U);
    EXPECT_TRUE(adopt(locks, text).get());
}

TEST(LockLabels, do_not_pass_to_the_next_lock) {
    for (const std::string service : {"", "billing"}) {
        LockService locks = in_memory(service);
        for (int i = 0; i < 20; ++i) {  // The pools hand out the same leases and operations again.
            ASSERT_TRUE(locks.acquire("a", {.label = "Ann"}).get().value().release().get());
            Lock next = locks.acquire("a").get().value();
            ASSERT_EQ(label_on(locks, "a"), service);
            ASSERT_TRUE(next.release().get());
        }
        EXPECT_EQ(label_on(locks, "a"), "");
    }
}

TEST(LockLabels, are_copied_from_any_string) {
    std::string name = "Ann";
    const AcquireOptions options{.label = name};
    name = "Bob";
    EXPECT_EQ(options.label.view(), "Ann");
    EXPECT_EQ(LockLabel(std::string_view("Anna", 3)).view(), "Ann");
    EXPECT_EQ(LockLabel(static_cast<const char*>(nullptr)).view(), "");
}

TEST(LockLabels, of_an_anonymous_service_name_no_process) {
    LockService locks = in_memory("anonymous");
    const Lock lock = locks.acquire("a", {.label = "Ann"}).get().value();
    EXPECT_EQ(locks.inspect("a").get().value().held_by, "(Ann)");
}

TEST(LockLabels, show_a_follower_the_leaders_address) {
    const std::string address = "https://" + std::string(120, 'a');
    LockService locks = in_memory(address);
    const Election election(locks, "scheduler", {});
    EXPECT_EQ(observe_leader(locks, "scheduler", "").get().value().label(), address);
}

TEST(LockLabels, are_in_no_metric) {
    const auto metrics = std::make_shared<PrometheusMetrics>();
    LockService locks = LockService::open("memory:", {.observer = metrics}).value();
    const Lock lock = locks.acquire("a", {.label = "Ann"}).get().value();
    EXPECT_FALSE(locks.acquire("a", {.label = "Ann"}).get());
    ASSERT_TRUE(locks.close().get());
    EXPECT_THAT(metrics->text(), ::testing::HasSubstr("contended"));
    EXPECT_THAT(metrics->text(), ::testing::Not(::testing::HasSubstr("Ann")));
}

TEST(LockLabels, are_copied_in_c_only_if_they_fit) {
    std::array<char, 4> room{};
    EXPECT_STREQ(ql_label_in("host7, pid 4711 (Ann)", room.data(), room.size()), "Ann");
    EXPECT_STREQ(ql_label_in(nullptr, room.data(), room.size()), "");
    EXPECT_EQ(ql_label_in("host7, pid 4711 (Anna)", room.data(), room.size()), nullptr);
    EXPECT_EQ(ql_label_in("", nullptr, 0), nullptr);
}

// Programs take an Inspection apart like this.
TEST(LockLabels, add_no_field_to_an_inspection) {
    const Inspection seen{{}, "token", "host7, pid 4711 (Ann)", 1s, 3, 2s, 0, std::nullopt};
    const auto& [nodes, holder, held_by, held_for, votes, remaining, waiting, slots] = seen;
    EXPECT_EQ(votes, 3);
    EXPECT_EQ(seen.label(), "Ann");
}

}  // namespace
}  // namespace quorumlock::detail
