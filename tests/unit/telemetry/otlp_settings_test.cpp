// Where spans and metrics are sent: options, environment variables, and the errors for wrong ones.
#include "lib/telemetry/otlp_settings.h"

#include <gtest/gtest.h>

#include <chrono>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "tests/support/fake_env.h"

namespace quorumlock::telemetry {
namespace {

using namespace std::chrono_literals;

class OtlpSettingsTest : public ::testing::Test {
  protected:
    OtlpSettings read() {
        auto settings = read_otlp_settings(options, env);
        if (!settings) {
            ADD_FAILURE() << settings.error().to_string();
            return {};
        }
        return *settings;
    }
    std::string error() {
        const auto settings = read_otlp_settings(options, env);
        if (settings) return "it is right";
        EXPECT_EQ(settings.error().code(), Errc::invalid_argument);
        return settings.error().to_string();
    }
    static std::string text_of(const OtlpEndpoint& to) {
        return to.host + " " + std::to_string(to.port) + " " + to.authority + " " + to.target;
    }
    std::string where() { return text_of(read().spans.to); }
    std::string where_metrics() { return text_of(read().metrics.to); }

    testing::FakeEnv env;
    OtlpOptions options;
};

TEST_F(OtlpSettingsTest, without_anything_it_is_this_machine) {
    EXPECT_EQ(where(), "localhost 4318 localhost:4318 /v1/traces");
    EXPECT_EQ(where_metrics(), "localhost 4318 localhost:4318 /v1/metrics");
    EXPECT_EQ(read().resource.at("service.name"), "unknown_service");
    EXPECT_FALSE(read().resource.at("service.instance.id").empty());
    EXPECT_TRUE(read().spans.headers.empty());
    EXPECT_EQ(read().metric_interval, 1min);
}

TEST_F(OtlpSettingsTest, the_common_endpoint_gets_the_path_and_that_of_a_signal_does_not) {
    env.variables["OTEL_EXPORTER_OTLP_ENDPOINT"] = "http://collector:4318/base/";
    EXPECT_EQ(where(), "collector 4318 collector:4318 /base/v1/traces");
    env.variables["OTEL_EXPORTER_OTLP_TRACES_ENDPOINT"] = "http://[::1]:5";
    EXPECT_EQ(where(), "::1 5 [::1]:5 /");
    EXPECT_EQ(where_metrics(), "collector 4318 collector:4318 /base/v1/metrics");
    env.variables["OTEL_EXPORTER_OTLP_METRICS_ENDPOINT"] = "http://prometheus:9090/x?y=1";
    EXPECT_EQ(where_metrics(), "prometheus 9090 prometheus:9090 /x?y=1");
    options.endpoint = "http://10.0.0.1";
    EXPECT_EQ(where(), "10.0.0.1 80 10.0.0.1 /v1/traces");
    EXPECT_EQ(where_metrics(), "10.0.0.1 80 10.0.0.1 /v1/metrics");
}

TEST_F(OtlpSettingsTest, each_signal_can_be_left_out) {
    env.variables["OTEL_TRACES_EXPORTER"] = "otlp";
    env.variables["OTEL_METRICS_EXPORTER"] = "none";
    env.variables["OTEL_EXPORTER_OTLP_METRICS_ENDPOINT"] = "not looked at";
    EXPECT_TRUE(read().spans.on);
    EXPECT_FALSE(read().metrics.on);
    env.variables["OTEL_METRICS_EXPORTER"] = "prometheus";
    EXPECT_FALSE(read().metrics.on);
    env.variables.clear();
    EXPECT_TRUE(read().metrics.on);
    options.spans = options.metrics = false;
    EXPECT_FALSE(read().spans.on);
    EXPECT_FALSE(read().metrics.on);
}

TEST_F(OtlpSettingsTest, the_interval_is_an_option_or_a_number_of_milliseconds) {
    env.variables["OTEL_METRIC_EXPORT_INTERVAL"] = "15000";
    EXPECT_EQ(read().metric_interval, 15s);
    options.metric_interval = 2s;
    EXPECT_EQ(read().metric_interval, 2s);
    options.metric_interval.reset();
    for (const auto& [text, used] : {std::pair<const char*, Nanos>{"99", 100ms},
                                     {"15s", 1min},
                                     {"-1", 1min},
                                     {"99999999999", 1h}}) {
        env.variables["OTEL_METRIC_EXPORT_INTERVAL"] = text;
        EXPECT_EQ(read().metric_interval, used) << text;
        EXPECT_EQ(read().warnings.size(), 1U) << text;
    }
}

TEST_F(OtlpSettingsTest, a_disabled_sdk_sends_nothing) {
    env.variables["OTEL_SDK_DISABLED"] = "1";
    EXPECT_TRUE(read().spans.on);
    EXPECT_EQ(read().warnings.size(), 1U);
    env.variables["OTEL_SDK_DISABLED"] = "True";
    env.variables["OTEL_EXPORTER_OTLP_ENDPOINT"] = "https://not-looked-at";
    EXPECT_FALSE(read().spans.on);
    EXPECT_FALSE(read().metrics.on);
}

TEST_F(OtlpSettingsTest, exporters_are_a_list_of_words_in_any_case) {
    for (const auto& [list, on] : {std::pair{"OTLP", true},
                                   {"console, otlp", true},
                                   {"None", false},
                                   {"otlp/stdout", false},
                                   {"otpl", true},
                                   {"", true}}) {
        env.variables["OTEL_TRACES_EXPORTER"] = list;
        EXPECT_EQ(read().spans.on, on) << list;
    }
}

TEST_F(OtlpSettingsTest, what_is_not_supported_gets_one_warning) {
    EXPECT_TRUE(read().warnings.empty());
    env.variables["OTEL_EXPORTER_OTLP_PROTOCOL"] = "grpc";
    EXPECT_EQ(read().warnings,
              std::vector<std::string>{
                  "OTEL_EXPORTER_OTLP_PROTOCOL is ignored: quorumlock supports only http/json"});
    env.variables["OTEL_EXPORTER_OTLP_COMPRESSION"] = "gzip";
    env.variables["OTEL_EXPORTER_OTLP_ENDPOINT"] = "http://a/v1/traces";
    EXPECT_EQ(read().warnings.size(), 3U);
    EXPECT_EQ(where(), "a 80 a /v1/traces/v1/traces");
}

TEST_F(OtlpSettingsTest, time_limits_and_batches_follow_the_variables_unless_an_option_is_set) {
    env.variables["OTEL_EXPORTER_OTLP_TIMEOUT"] = "0";
    env.variables["OTEL_EXPORTER_OTLP_TRACES_TIMEOUT"] = "250";
    env.variables["OTEL_BSP_SCHEDULE_DELAY"] = "20";
    env.variables["OTEL_BSP_MAX_QUEUE_SIZE"] = "100";
    EXPECT_EQ(read().spans.timeout, 250ms);
    EXPECT_EQ(read().metrics.timeout, 10min);
    EXPECT_EQ(read().options.schedule_delay, 20ms);
    EXPECT_EQ(read().options.max_batch, 100U);
    options.timeout = options.schedule_delay = 1s;
    EXPECT_EQ(read().spans.timeout, 1s);
    EXPECT_EQ(read().options.schedule_delay, 1s);
}

TEST_F(OtlpSettingsTest, the_sampler_decides_the_share_of_spans) {
    env.variables["OTEL_TRACES_SAMPLER"] = "parentbased_traceidratio";
    for (const auto& [text, share] :
         {std::pair{"0.25", 0.25}, {"", 1.0}, {"2", 1.0}, {"0,5", 1.0}}) {
        env.variables["OTEL_TRACES_SAMPLER_ARG"] = text;
        EXPECT_EQ(read().sampled_share, share) << text;
    }
    env.variables["OTEL_TRACES_SAMPLER"] = "ALWAYS_OFF";
    EXPECT_FALSE(read().spans.on);
}

TEST_F(OtlpSettingsTest, headers_are_decoded_and_kept_secret) {
    env.variables["OTEL_EXPORTER_OTLP_HEADERS"] = "x-key=abc%2Cd , authorization=Bearer%20s3cr3t,";
    EXPECT_EQ(read().spans.headers,
              (std::vector<std::string>{"x-key: abc,d", "authorization: Bearer s3cr3t"}));
    EXPECT_EQ(read().spans.secrets,
              (std::vector<std::string>{"abc,d", "Bearer s3cr3t", "Bearer", "s3cr3t"}));
    env.variables["OTEL_EXPORTER_OTLP_TRACES_HEADERS"] = "only=this";
    EXPECT_EQ(read().spans.headers, (std::vector<std::string>{"only: this"}));
    EXPECT_EQ(read().metrics.headers.size(), 2U);
    options.headers = {{"mine", ""}};
    EXPECT_EQ(read().spans.headers, (std::vector<std::string>{"mine: "}));
    EXPECT_EQ(read().metrics.headers, (std::vector<std::string>{"mine: "}));
}

TEST_F(OtlpSettingsTest, the_service_is_named_by_option_then_by_variable) {
    env.variables["OTEL_RESOURCE_ATTRIBUTES"] = "service.name=any,service.instance.id=pod%207";
    EXPECT_EQ(read().resource,
              (OtlpResource{{"service.instance.id", "pod 7"}, {"service.name", "any"}}));
    env.variables["OTEL_SERVICE_NAME"] = "shop";
    EXPECT_EQ(read().resource.at("service.name"), "shop");
    options.service_name = "till";
    EXPECT_EQ(read().resource.at("service.name"), "till");
    env.variables["OTEL_RESOURCE_ATTRIBUTES"] = "a=1,pod 7";
    EXPECT_FALSE(read().resource.contains("a"));
    EXPECT_EQ(read().warnings.size(), 1U);
}

TEST_F(OtlpSettingsTest, a_wrong_endpoint_is_one_line_with_its_name_and_never_its_value) {
    for (const char* wrong : {"collector:4318", "http://", "http://user:s3cr3t@host", "http://a:0",
                              "http://a:65536", "http://a:1x", "http://a b/", "http://a/\n",
                              "http://[zz]:1", "ftp://s3cr3t", "http://a/#s3cr3t"}) {
        options.endpoint = wrong;
        EXPECT_EQ(error(), "endpoint must be http://host[:port][/path], with a port of 1 .. 65535")
            << wrong;
    }
    options.endpoint = "https://a";
    EXPECT_EQ(error(),
              "endpoint begins with https://, which is not supported; it must be "
              "http://host[:port][/path]");
    options.endpoint = "http://a/v1/metrics/";
    EXPECT_EQ(error(), "endpoint must not end with /v1/metrics, which is added to it");
    options.endpoint.clear();
    env.variables["OTEL_EXPORTER_OTLP_ENDPOINT"] = "grpc://a";
    EXPECT_EQ(error(),
              "OTEL_EXPORTER_OTLP_ENDPOINT must be http://host[:port][/path], with a port of "
              "1 .. 65535");
    env.variables["OTEL_EXPORTER_OTLP_TRACES_ENDPOINT"] = "a";
    EXPECT_EQ(error().rfind("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT must", 0), 0U) << error();
}

TEST_F(OtlpSettingsTest, a_wrong_header_is_one_line_with_its_name_and_never_its_value) {
    for (const char* wrong : {"s3cr3t", "a=%zs3cr3t", "a=%4"}) {
        env.variables["OTEL_EXPORTER_OTLP_HEADERS"] = wrong;
        EXPECT_EQ(error(),
                  "OTEL_EXPORTER_OTLP_HEADERS must be name=value[,name=value]..., with values "
                  "percent-encoded");
    }
    for (const char* wrong : {"a b=s3cr3t", "=s3cr3t", "Content-Type=s3cr3t", "host=s3cr3t"}) {
        env.variables["OTEL_EXPORTER_OTLP_HEADERS"] = wrong;
        EXPECT_EQ(error(),
                  "OTEL_EXPORTER_OTLP_HEADERS has a name that is not valid, or that the exporter "
                  "sets itself")
            << wrong;
    }
    env.variables["OTEL_EXPORTER_OTLP_HEADERS"] = "a=s3cr3t%0d%0aevil: 1";
    EXPECT_EQ(error(), "OTEL_EXPORTER_OTLP_HEADERS has a value with a control character");
}

TEST_F(OtlpSettingsTest, every_number_has_its_bounds) {
    const std::vector<std::pair<std::function<void()>, const char*>> cases{
        {[&] { options.max_queue = 0; }, "max_queue must be within 1 .. 1000000"},
        {[&] { options.max_queue = 1'000'001; }, "max_queue must be within 1 .. 1000000"},
        {[&] { options.max_batch = 0; }, "max_batch must be within 1 .. 10000 and max_queue"},
        {[&] { options.max_batch = 2049; }, "max_batch must be within 1 .. 10000 and max_queue"},
        {[&] { options.schedule_delay = 0ms; }, "schedule_delay must be within 1 ms .. 1 h"},
        {[&] { options.timeout = 9ms; }, "timeout must be within 10 ms .. 10 min"},
        {[&] { options.retry_for = -1ns; }, "retry_for must be within 0 .. 1 h"},
        {[&] { options.drain_timeout = 61s; }, "drain_timeout must be within 0 .. 1 min"},
        {[&] { options.service_name = "\xff"; }, "service_name must be UTF-8"},
        {[&] { options.metric_interval = 0s; }, "metric_interval must be within 100 ms .. 1 h"},
    };
    for (const auto& [break_it, what] : cases) {
        options = {};
        break_it();
        EXPECT_EQ(error(), what);
    }
}

}  // namespace
}  // namespace quorumlock::telemetry
