// How `bench` stores latencies, and what it prints about them.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

#include "tools/cli/bench/compare.h"
#include "tools/cli/bench/page.h"
#include "tools/cli/bench/ramp.h"
#include "tools/cli/bench/timeline.h"
#include "tools/cli/common/output.h"

namespace quorumlock::cli {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;

constexpr std::int64_t kMs = 1'000'000;

/// The latencies 1 us to `count` us, and `slow`.
LatencyHistogram up_to(int count, std::vector<std::int64_t> slow = {}) {
    LatencyHistogram all;
    for (int i = 1; i <= count; ++i) all.add(i * 1000);
    for (const std::int64_t nanos : slow) all.add(nanos);
    return all;
}

void expect_same(const LatencyHistogram& a, const LatencyHistogram& b) {
    EXPECT_EQ(a.count(), b.count());
    for (const double share : {0.0, 0.5, 0.99, 0.999})
        EXPECT_EQ(a.quantile(share), b.quantile(share));
}

TEST(LatencyHistogram, reports_quantiles_to_one_percent) {
    const LatencyHistogram all = up_to(10'000);
    EXPECT_EQ(all.min(), 1000);
    EXPECT_EQ(all.max(), 10'000'000);
    EXPECT_NEAR(static_cast<double>(all.quantile(0)), 1e3, 10);
    EXPECT_NEAR(static_cast<double>(all.quantile(1)), 1e7, 1e5);
    EXPECT_NEAR(static_cast<double>(all.quantile(0.5)), 5e6, 5e4);
    EXPECT_NEAR(static_cast<double>(all.quantile(0.999)), 9.99e6, 1e5);
    EXPECT_EQ(LatencyHistogram().quantile(0.5), 0);
}

TEST(LatencyHistogram, holds_what_is_out_of_its_range) {
    LatencyHistogram all;
    all.add(-5);
    all.add(std::int64_t{1} << 60);
    EXPECT_EQ(all.min(), 0);
    EXPECT_EQ(all.max(), std::uint64_t{1} << 60);
    EXPECT_EQ(all.count(), 2);
    all.clear();
    EXPECT_EQ(all.count() + all.max() + all.quantile(1), 0);
}

TEST(LatencyHistogram, is_the_same_when_packed) {
    LatencyHistogram again = up_to(3, {7, 80 * kMs});
    const LatencyHistogram all = up_to(5000, {12, 700 * kMs});
    EXPECT_TRUE(again.merge(all.pack()));
    LatencyHistogram both = up_to(3, {7, 80 * kMs});
    both.merge(all);
    expect_same(again, both);
    EXPECT_EQ(again.max(), 700 * kMs);
}

TEST(LatencyHistogram, reads_its_own_text_and_nothing_else) {
    const LatencyHistogram all = up_to(5000, {12, 700 * kMs});
    const std::string text = all.hdr_text();
    EXPECT_TRUE(text.starts_with("HISTF")) << "as every V2 histogram does";
    const auto again = LatencyHistogram::from_hdr_text(text);
    ASSERT_TRUE(again.has_value());
    EXPECT_EQ(again->count(), all.count());
    EXPECT_NEAR(static_cast<double>(again->quantile(0.99)), static_cast<double>(all.quantile(0.99)),
                5e4);
    EXPECT_EQ(LatencyHistogram::from_hdr_text(LatencyHistogram().hdr_text())->count(), 0);
    for (const std::string& wrong : {std::string(), std::string("HISTF"), std::string(400, 'A'),
                                     text.substr(0, 40), "x" + text, text + "=="}) {
        EXPECT_FALSE(LatencyHistogram::from_hdr_text(wrong).has_value()) << wrong;
    }
}

TEST(Timeline, has_longer_slices_in_a_long_run) {
    constexpr std::int64_t kSecond = 1000 * kMs;
    EXPECT_EQ(Timeline::length_at(0), 100 * kMs);
    EXPECT_EQ(Timeline::length_at(60 * kSecond - 1), 100 * kMs);
    EXPECT_EQ(Timeline::length_at(60 * kSecond), 200 * kMs);
    EXPECT_EQ(Timeline::length_at(120 * kSecond), 400 * kMs);

    Timeline day;
    for (std::int64_t at = 0; at < 86'400 * kSecond; at += 90 * kMs) day.add(at, kMs);
    EXPECT_LT(day.slices().size(), 5000);
    EXPECT_LE(day.even_slices(86'400 * kSecond).size(), 600);
    EXPECT_EQ(day.total().count(), 960'000);
}

TEST(Timeline, adds_up_with_that_of_another_thread) {
    Timeline one, other;
    one.add(50 * kMs, 1 * kMs);
    one.add(150 * kMs, 2 * kMs);
    other.add(180 * kMs, 30 * kMs);
    other.add(950 * kMs, 4 * kMs);
    one.merge(other.slices());
    std::vector<std::pair<std::int64_t, std::uint64_t>> largest;
    for (const auto& [begin, latencies] : one.slices()) {
        largest.emplace_back(begin / kMs, latencies.max / kMs);
    }
    using Slice = std::pair<std::int64_t, std::uint64_t>;
    EXPECT_THAT(largest, ElementsAre(Slice{0, 1}, Slice{100, 30}, Slice{900, 4}));
}

TEST(Outages, an_acquire_that_fails_at_once_counts_until_the_next_grant) {
    BenchRecord record;
    for (const std::int64_t at : {100 * kMs, 1100 * kMs})
        record.add({at, at, at, at, false}, false);
    record.add({2099 * kMs, 2100 * kMs, 2100 * kMs, 2101 * kMs}, true);
    EXPECT_EQ(record.failed.total().min(), 1000 * kMs);
    EXPECT_EQ(record.acquire.total().max(), 2000 * kMs);
    EXPECT_EQ(record.all_cycles().count(), 3);
    EXPECT_EQ(record.release.total().count(), 1);
}

TEST(Verdict, writes_latencies_with_two_digits) {
    EXPECT_EQ(latency_text(840), "0.8 us");
    EXPECT_EQ(latency_text(85'400), "85 us");
    EXPECT_EQ(latency_text(1'240'000), "1.2 ms");
    EXPECT_EQ(latency_text(999'600), "1.0 ms");
    EXPECT_EQ(latency_text(2'100'000'000), "2.1 s");
}

TEST(Ramp, says_where_latency_breaks) {
    const RampStep good{.rate = 500, .reached = 500, .p99 = 4 * kMs};
    const RampStep slow{.rate = 700, .reached = 699, .p99 = 90 * kMs, .slow = true};
    const RampStep behind{.rate = 700, .reached = 510, .p99 = 90 * kMs, .behind = true};
    const RampStep failed{.rate = 700, .behind = true, .error = "no quorum"};
    const std::string breaks = "latency breaks between 500 and 700 cycles a second: ";
    EXPECT_EQ(ramp_verdict({good}), "latency holds up to 500 cycles a second: p99 was 4.0 ms");
    EXPECT_EQ(ramp_verdict({good, slow}), breaks + "p99 was 90 ms, at first 4.0 ms");
    EXPECT_EQ(ramp_verdict({good, behind}), breaks + "only 510 were reached");
    EXPECT_EQ(ramp_verdict({good, failed}), breaks + "no quorum");
    EXPECT_THAT(ramp_verdict({slow}), HasSubstr("breaks at 700 cycles a second"));
}

/// Three seconds with 1000 cycles each. A cycle takes 1 to 2 ms times `factor`, and times `busy` in
/// one of the 30 slices.
SavedRun saved(double factor, int busy = 1) {
    SavedRun run{0.1, {}, {}};
    for (int slice = 0; slice < 30; ++slice) {
        LatencyHistogram latency;
        for (int i = 0; i < 100; ++i) {
            latency.add(static_cast<std::int64_t>((1 + i / 100.0) * 1e6 * factor) *
                        (slice == 10 ? busy : 1));
        }
        run.acquire.push_back(latency);
        run.release.push_back(latency);
    }
    return run;
}

TEST(Compare, tells_slower_from_noise) {
    for (const Difference& same : compare_runs(saved(1), saved(1))) {
        EXPECT_TRUE(same.is_noise()) << same.what;
        EXPECT_EQ(same.change, 0) << same.what;
    }
    const auto slower = compare_runs(saved(1), saved(1.3));
    EXPECT_TRUE(slower[0].is_noise()) << "the rate is the same";
    EXPECT_NEAR(slower[1].change, 0.3, 0.02) << slower[1].what;
    EXPECT_GT(slower[1].slower_by_at_least(), 0.2);
    EXPECT_LT(compare_runs(saved(1.3), saved(1))[1].slower_by_at_least(), -0.2);
    // A single slice determines its p99, and another run might not have such a slice.
    for (const Difference& busy : compare_runs(saved(1), saved(1, 20))) {
        EXPECT_LE(busy.slower_by_at_least(), 0.05) << busy.what;
    }
}

TEST(Compare, refuses_what_is_not_a_run) {
    for (const char* text : {"[]", "{}", "1", R"({"slice_seconds":0,"seconds":3})",
                             R"({"slice_seconds":0.1,"seconds":1e300,"acquire":{}})",
                             R"({"slice_seconds":0.1,"seconds":3,"acquire":{"slices":[[0]]}})"}) {
        const auto run = SavedRun::from("old.json", nlohmann::ordered_json::parse(text));
        ASSERT_FALSE(run.has_value()) << text;
        EXPECT_THAT(run.error().message(), HasSubstr("old.json: this is not the output of"));
    }
}

TEST(Compare, accepts_a_paced_second_that_ended_with_its_last_cycle) {
    auto run = nlohmann::ordered_json::parse(R"({"slice_seconds":0.1,"seconds":0.5,
        "options":{"seconds":1,"rate":2},"acquire":{"slices":[]},"release":{"slices":[]}})");
    EXPECT_TRUE(SavedRun::from("old.json", run).has_value());
    run["options"]["rate"] = 100;  // This run was interrupted.
    EXPECT_FALSE(SavedRun::from("old.json", run).has_value());
}

TEST(Page, no_name_ends_the_script) {
    BenchRecord record;
    nlohmann::ordered_json document{{"acquire", {{"slices", nlohmann::ordered_json::array()}}},
                                    {"release", {{"slices", nlohmann::ordered_json::array()}}},
                                    {"name", "</script><script>alert(1)</script><!-- {{data}}"}};
    const std::string page = bench_page(document, record);
    EXPECT_THAT(page, Not(HasSubstr("alert(1)</script>")));
    EXPECT_THAT(page, HasSubstr(R"(\u003c/script>\u003cscript>alert(1))"));
    EXPECT_THAT(page, HasSubstr("Copyright (c)")) << "the licence of what it contains";
    EXPECT_THAT(page, Not(HasSubstr("{{uPlot"))) << "everything is in its place";
}

TEST(Output, reads_its_own_base64_and_nothing_else) {
    for (const std::string& bytes : {std::string(), std::string("a"), std::string("ab"),
                                     std::string("abc"), std::string("\xff\x00\x80z", 4)}) {
        EXPECT_EQ(from_base64(base64(bytes)), bytes);
    }
    for (const char* wrong : {"A", "AA", "AAA", "A===", "AA=A", "AA==AAAA", "AAA*", "AAAA="}) {
        EXPECT_FALSE(from_base64(wrong).has_value()) << wrong;
    }
}

}  // namespace
}  // namespace quorumlock::cli
