// Exports spans and metrics over real sockets to a receiver in another process. Some receivers
// work, and others are dead, frozen, busy or send garbage.
#include <gtest/gtest.h>
#include <quorumlock/telemetry/otlp.h>
#include <sys/wait.h>
#include <unistd.h>

#include <chrono>
#include <map>
#include <mutex>
#include <nlohmann/json.hpp>
#include <set>
#include <string>
#include <vector>

#include <quorumlock/lock_service.h>

#include "tests/support/free_port.h"
#include "tests/support/otlp_receiver.h"

namespace quorumlock {
namespace {

using namespace std::chrono_literals;
using nlohmann::json;
using testing::OtlpReceiver;

class OtlpTest : public ::testing::Test {
  protected:
    /// Options for an exporter whose messages are kept in lines_.
    OtlpOptions to(const std::string& endpoint) {
        OtlpOptions options;
        options.endpoint = endpoint;
        options.service_name = "shop";
        options.headers = {{"authorization", "Bearer s3cr3t"}};
        options.metrics = false;
        options.log = [this](std::string_view line) {
            const std::lock_guard lock(mutex_);
            lines_.emplace_back(line);
        };
        return options;
    }
    static std::shared_ptr<OtlpExporter> open(const OtlpOptions& options) {
        auto exporter = OtlpExporter::open(options);
        if (!exporter) ADD_FAILURE() << exporter.error().to_string();
        return exporter ? *exporter : nullptr;
    }
    static void end_spans(OtlpExporter& exporter, int count) {
        for (int i = 0; i < count; ++i) exporter.on_release({});
    }
    static std::vector<json> requests_to(const OtlpReceiver& receiver, const std::string& path) {
        std::vector<json> requests;
        for (const std::string& request : receiver.requests()) {
            json got = json::parse(request);
            if (got["path"] == path) requests.push_back(std::move(got));
        }
        return requests;
    }
    static std::vector<json> spans_of(const OtlpReceiver& receiver) {
        std::vector<json> spans;
        for (const json& got : requests_to(receiver, "/v1/traces")) {
            for (const json& span : got["body"]["resourceSpans"][0]["scopeSpans"][0]["spans"]) {
                spans.push_back(span);
            }
        }
        return spans;
    }
    /// The data points of a sum by the value of their first attribute.
    static std::map<std::string, std::string> sum_in(const json& request, const char* name) {
        std::map<std::string, std::string> values;
        const json& scope = request["body"]["resourceMetrics"][0]["scopeMetrics"][0];
        for (const json& metric : scope["metrics"]) {
            if (metric["name"] != name) continue;
            for (const json& point : metric["sum"]["dataPoints"]) {
                values[point["attributes"][0]["value"]["stringValue"]] = point["asInt"];
            }
        }
        return values;
    }
    /// The messages. Call this when there will be no more.
    std::vector<std::string> reported() {
        const std::lock_guard lock(mutex_);
        for (const std::string& line : lines_) EXPECT_EQ(line.find("s3cr3t"), line.npos) << line;
        return lines_;
    }

  private:
    std::mutex mutex_;
    std::vector<std::string> lines_;
};

TEST_F(OtlpTest, spans_of_a_service_arrive_with_all_they_say) {
    OtlpReceiver receiver;
    const auto exporter = open(to(receiver.endpoint()));
    ServiceOptions options;
    options.observer = exporter;
    {
        auto locks = LockService::open({"memory:"}, options);
        ASSERT_TRUE(locks);
        auto lock = locks->try_acquire("orders:42", {.ttl = 2s}).get();
        ASSERT_TRUE(lock);
        auto other = locks->try_acquire("orders:42", {.ttl = 2s}).get();
        ASSERT_EQ(other.error().code(), Errc::contended);
        ASSERT_TRUE(lock->release().get());
    }
    ASSERT_TRUE(exporter->flush(1min));
    EXPECT_EQ(exporter->counts().exported, 3U);

    const json request = json::parse(receiver.requests().at(0));
    EXPECT_EQ(request["path"], "/v1/traces");
    EXPECT_EQ(request["headers"]["content-type"], "application/json");
    EXPECT_EQ(request["headers"]["authorization"], "Bearer s3cr3t");
    const json& resource = request["body"]["resourceSpans"][0]["resource"]["attributes"];
    EXPECT_EQ(resource[0]["key"], "service.instance.id");
    EXPECT_EQ(resource[1],
              json::parse(R"({"key": "service.name", "value": {"stringValue": "shop"}})"));
    const std::vector<json> spans = spans_of(receiver);
    ASSERT_EQ(spans.size(), 3U);
    EXPECT_EQ(spans[0]["name"], "DistributedLock.Acquire");
    EXPECT_EQ(spans[1]["name"], "DistributedLock.Acquire");
    EXPECT_EQ(spans[2]["name"], "DistributedLock.Release");
    const auto attributes = [](const char* acquired) {
        return json::parse(R"([{"key": "lock.provider", "value": {"stringValue": "memory"}},
            {"key": "lock.resource_id", "value": {"stringValue": "orders:42"}},
            {"key": "lock.expiry_seconds", "value": {"doubleValue": 2.0}},
            {"key": "lock.acquired", "value": {"boolValue": )" +
                           std::string(acquired) + "}}]");
    };
    EXPECT_EQ(spans[0]["attributes"], attributes("true"));
    EXPECT_EQ(spans[1]["attributes"], attributes("false"));
    std::set<std::string> ids;
    for (const json& span : spans) {
        EXPECT_EQ(span["status"], json::object());
        const auto start = std::stoull(span["startTimeUnixNano"].get<std::string>());
        EXPECT_GT(start, 1'600'000'000'000'000'000U);
        EXPECT_LE(start, std::stoull(span["endTimeUnixNano"].get<std::string>()));
        ids.insert(span["traceId"].get<std::string>());
        ids.insert(span["spanId"].get<std::string>());
        EXPECT_EQ(span["traceId"].get<std::string>().size(), 32U);
        EXPECT_EQ(span["spanId"].get<std::string>().size(), 16U);
    }
    EXPECT_EQ(ids.size(), 6U);
    EXPECT_EQ(ids.count(std::string(32, '0')) + ids.count(std::string(16, '0')), 0U);
    EXPECT_TRUE(reported().empty());
}

TEST_F(OtlpTest, metrics_go_beside_the_spans_and_grow) {
    OtlpReceiver receiver;
    OtlpOptions options = to(receiver.endpoint());
    options.metrics = true;
    const auto exporter = open(options);
    {
        auto locks = LockService::open({"memory:"}, {.observer = exporter});
        ASSERT_TRUE(locks);
        auto lock = locks->try_acquire("orders:42", {.ttl = 20s}).get();
        ASSERT_TRUE(lock);
        auto other = locks->try_acquire("orders:42", {.ttl = 2s}).get();
        ASSERT_EQ(other.error().code(), Errc::contended);
    }
    ASSERT_TRUE(exporter->flush(1min));
    end_spans(*exporter, 2);
    ASSERT_TRUE(exporter->flush(1min));

    const std::vector<json> requests = requests_to(receiver, "/v1/metrics");
    ASSERT_EQ(requests.size(), 2U);
    EXPECT_EQ(requests[0]["headers"]["authorization"], "Bearer s3cr3t");
    EXPECT_EQ(requests[0]["body"]["resourceMetrics"][0]["resource"],
              requests_to(receiver, "/v1/traces")[0]["body"]["resourceSpans"][0]["resource"]);
    using Values = std::map<std::string, std::string>;
    for (const json& request : requests) {
        EXPECT_EQ(sum_in(request, "quorumlock.acquires"),
                  (Values{{"ok", "1"}, {"contended", "1"}}));
    }
    EXPECT_EQ(sum_in(requests[0], "quorumlock.releases"), Values{});
    EXPECT_EQ(sum_in(requests[1], "quorumlock.releases"), (Values{{"ok", "2"}}));
}

TEST_F(OtlpTest, metrics_go_at_their_interval_and_once_more_at_the_end) {
    OtlpReceiver receiver;
    OtlpOptions options = to(receiver.endpoint());
    options.spans = false;
    options.metrics = true;
    options.drain_timeout = 1min;
    auto exporter = open(options);
    end_spans(*exporter, 1);
    exporter.reset();
    ASSERT_EQ(receiver.requests().size(), 1U);
    EXPECT_EQ(sum_in(requests_to(receiver, "/v1/metrics").at(0), "quorumlock.releases").at("ok"),
              "1");

    options.metric_interval = 100ms;
    exporter = open(options);
    const auto patience = std::chrono::steady_clock::now() + 1min;
    while (receiver.requests().size() < 4 && std::chrono::steady_clock::now() < patience) {
        usleep(1000);
    }
    EXPECT_GE(receiver.requests().size(), 4U);
    EXPECT_TRUE(reported().empty());
}

TEST_F(OtlpTest, metrics_that_nobody_takes_are_reported) {
    OtlpOptions options = to("http://127.0.0.1:" + std::to_string(testing::free_port()));
    options.metrics = true;
    options.drain_timeout = 50ms;
    auto exporter = open(options);
    Result<void> flushed = exporter->flush(0s);
    ASSERT_FALSE(flushed);
    while (flushed.error().message() != "the metrics are not sent yet: connection refused") {
        ASSERT_EQ(flushed.error().message(), "the metrics are not sent yet");
        flushed = exporter->flush(20ms);
        ASSERT_FALSE(flushed);
    }
    exporter.reset();
    ASSERT_EQ(reported().size(), 1U);
    EXPECT_EQ(reported()[0].rfind("metrics were lost: connection refused (127.0.0.1:", 0), 0U)
        << reported()[0];
}

TEST_F(OtlpTest, many_spans_go_in_batches_and_none_is_lost) {
    OtlpReceiver receiver;
    OtlpOptions options = to(receiver.endpoint());
    options.max_queue = 1000;
    options.max_batch = 100;
    const auto exporter = open(options);
    end_spans(*exporter, 950);
    ASSERT_TRUE(exporter->flush(1min));
    EXPECT_EQ(exporter->counts().exported, 950U);
    EXPECT_EQ(spans_of(receiver).size(), 950U);
    EXPECT_GE(receiver.requests().size(), 10U);
}

TEST_F(OtlpTest, the_destructor_sends_what_waits) {
    OtlpReceiver receiver;
    OtlpOptions options = to(receiver.endpoint());
    options.drain_timeout = 1min;
    auto exporter = open(options);
    end_spans(*exporter, 2);
    exporter.reset();
    EXPECT_EQ(spans_of(receiver).size(), 2U);
    EXPECT_TRUE(reported().empty());
}

TEST_F(OtlpTest, a_busy_receiver_gets_the_same_spans_again_when_it_says) {
    OtlpReceiver receiver({"503:2", "200"});  // without the header it would wait 1.25 s at most
    const auto exporter = open(to(receiver.endpoint()));
    end_spans(*exporter, 2);
    const auto before = std::chrono::steady_clock::now();
    ASSERT_TRUE(exporter->flush(1min));
    EXPECT_GE(std::chrono::steady_clock::now() - before, 2s);
    const auto requests = receiver.requests();
    ASSERT_EQ(requests.size(), 2U);
    EXPECT_EQ(json::parse(requests[1])["body"], json::parse(requests[0])["body"]);
    EXPECT_EQ(exporter->counts().exported, 2U);
}

TEST_F(OtlpTest, a_dead_receiver_costs_the_spans_and_one_line) {
    OtlpOptions options = to("http://127.0.0.1:" + std::to_string(testing::free_port()) + "/x");
    options.retry_for = 0s;
    auto exporter = open(options);
    end_spans(*exporter, 2);
    ASSERT_TRUE(exporter->flush(1min));
    EXPECT_EQ(exporter->counts().lost, 2U);
    EXPECT_EQ(exporter->counts().waiting, 0U);
    exporter.reset();
    ASSERT_EQ(reported().size(), 1U);
    EXPECT_EQ(reported()[0].rfind("2 spans were lost: connection refused (127.0.0.1:", 0), 0U)
        << reported()[0];
}

TEST_F(OtlpTest, a_flush_ends_when_it_has_to_and_says_what_is_wrong) {
    OtlpReceiver receiver({"503:30"});
    auto exporter = open(to(receiver.endpoint()));
    end_spans(*exporter, 2);
    Result<void> flushed = exporter->flush(0s);
    ASSERT_FALSE(flushed);
    EXPECT_EQ(flushed.error().code(), Errc::timed_out);
    // It may take a while until the receiver has replied.
    while (flushed.error().message() != "2 spans are not sent yet: 503 later") {
        ASSERT_EQ(flushed.error().message(), "2 spans are not sent yet");
        flushed = exporter->flush(20ms);
        ASSERT_FALSE(flushed);
    }
    exporter.reset();
    ASSERT_EQ(reported().size(), 1U);
    EXPECT_EQ(reported()[0].rfind("2 spans were lost: 503 later (", 0), 0U) << reported()[0];
}

TEST_F(OtlpTest, a_frozen_receiver_holds_nobody_up) {
    OtlpReceiver receiver;
    receiver.freeze();
    OtlpOptions options = to(receiver.endpoint());
    options.max_queue = 10;
    options.max_batch = 5;
    options.timeout = 50ms;
    auto exporter = open(options);
    end_spans(*exporter, 10'000);
    ASSERT_TRUE(exporter->flush(1min));
    const OtlpCounts counts = exporter->counts();
    EXPECT_EQ(counts.exported + counts.waiting, 0U);
    EXPECT_EQ(counts.dropped + counts.lost, 10'000U);
    EXPECT_GE(counts.lost, 10U);
    EXPECT_GE(counts.dropped, 1U);
    exporter.reset();
    // The remaining losses are reported together, later.
    ASSERT_GE(reported().size(), 1U);
    const std::string last = reported().back();
    EXPECT_NE(last.find(" spans were lost: no answer within 50 ms ("), last.npos) << last;

    receiver.resume();
    exporter = open(to(receiver.endpoint()));
    end_spans(*exporter, 1);
    EXPECT_TRUE(exporter->flush(1min));
    EXPECT_EQ(exporter->counts().exported, 1U);
}

TEST_F(OtlpTest, a_mad_receiver_is_reported) {
    struct Case {
        const char* answer;
        const char* line;
    };
    for (const Case& c : std::vector<Case>{
             {"garbage", "2 spans were lost: this is not an HTTP/1.1 answer"},
             {"close", "2 spans were lost: the connection was closed before an answer came"},
             {"html", "2 spans were lost: unexpected answer 200: <html>welcome</html>"},
             {"400", "2 spans were lost: 400 no such thing"},
             {"500", "2 spans were lost: 500 later"},
             {"partial", "1 spans were lost: too old"},
         }) {
        OtlpReceiver receiver({c.answer});
        OtlpOptions options = to(receiver.endpoint());
        options.retry_for = 0s;
        auto exporter = open(options);
        end_spans(*exporter, 2);
        EXPECT_TRUE(exporter->flush(1min));
        exporter.reset();
        EXPECT_EQ(receiver.requests().size(), 1U);
        EXPECT_EQ(reported().back().rfind(c.line, 0), 0U) << reported().back();
    }
}

TEST_F(OtlpTest, the_environment_says_where) {
    OtlpReceiver receiver;
    const std::string base = "http://127.0.0.1:" + std::to_string(receiver.port()) + "/base";
    ASSERT_EQ(setenv("OTEL_EXPORTER_OTLP_ENDPOINT", base.c_str(), 1), 0);
    ASSERT_EQ(setenv("OTEL_EXPORTER_OTLP_HEADERS", "key=a%20b", 1), 0);
    ASSERT_EQ(setenv("OTEL_SERVICE_NAME", "till", 1), 0);
    const auto exporter = open({});
    for (const char* name :
         {"OTEL_EXPORTER_OTLP_ENDPOINT", "OTEL_EXPORTER_OTLP_HEADERS", "OTEL_SERVICE_NAME"}) {
        unsetenv(name);
    }
    end_spans(*exporter, 1);
    ASSERT_TRUE(exporter->flush(1min));
    EXPECT_EQ(requests_to(receiver, "/base/v1/metrics").size(), 1U);
    const json request = requests_to(receiver, "/base/v1/traces").at(0);
    EXPECT_EQ(request["headers"]["key"], "a b");
    EXPECT_EQ(
        request["body"]["resourceSpans"][0]["resource"]["attributes"][1]["value"]["stringValue"],
        "till");
}

TEST_F(OtlpTest, a_wrong_endpoint_is_reported_at_once) {
    const auto exporter = OtlpExporter::open({.endpoint = "collector:4318"});
    ASSERT_FALSE(exporter);
    EXPECT_EQ(exporter.error().code(), Errc::invalid_argument);
    EXPECT_EQ(exporter.error().to_string(),
              "endpoint must be http://host[:port][/path], with a port of 1 .. 65535");
}

TEST_F(OtlpTest, the_error_callback_cannot_flush_but_may_drop_the_exporter) {
    OtlpOptions options = to("http://127.0.0.1:" + std::to_string(testing::free_port()) + "/x");
    options.retry_for = 0s;
    options.schedule_delay = 1ms;
    std::shared_ptr<OtlpExporter> exporter;
    std::mutex held;
    Result<void> flushed;
    options.log = [&](std::string_view) {
        const std::lock_guard lock(held);
        if (exporter == nullptr) return;
        flushed = exporter->flush(1min);
        exporter.reset();
    };
    std::weak_ptr<OtlpExporter> watched;
    {
        const std::lock_guard lock(held);
        exporter = open(options);
        watched = exporter;
        end_spans(*exporter, 1);
    }
    // Don't flush here: this thread would then own the loop while `log` runs.
    const auto patience = std::chrono::steady_clock::now() + 1min;
    while (!watched.expired() && std::chrono::steady_clock::now() < patience) usleep(1000);
    ASSERT_TRUE(watched.expired());
    const std::lock_guard lock(held);
    ASSERT_FALSE(flushed);
    EXPECT_EQ(flushed.error().code(), Errc::would_deadlock);
}

TEST_F(OtlpTest, a_forked_child_leaves_it_to_its_parent) {
    OtlpReceiver receiver;
    auto exporter = open(to(receiver.endpoint()));
    end_spans(*exporter, 1);
    const pid_t child = fork();
    if (child == 0) {
        end_spans(*exporter, 1);
        const bool closed = exporter->flush(1min).error().code() == Errc::closed;
        exporter.reset();
        _exit(closed ? 0 : 1);
    }
    int status = -1;
    ASSERT_EQ(waitpid(child, &status, 0), child);
    EXPECT_EQ(status, 0);
    ASSERT_TRUE(exporter->flush(1min));
    EXPECT_EQ(spans_of(receiver).size(), 1U);
}

TEST(OtlpWarnings, stay_on_stderr) {
    const OtlpReceiver collector;
    const auto exporter = OtlpExporter::open({.endpoint = collector.endpoint()}).value();
    EXPECT_FALSE(detail::takes_warnings(*exporter));
}

}  // namespace
}  // namespace quorumlock
