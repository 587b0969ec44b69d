// Every number that a caller can set, at the limits of its type and at its own limits. It is
// accepted, or refused with one line that names it and its limits. Nothing may overflow (checked by
// UBSan).
#include <quorumlock/named_locks.h>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <functional>
#include <limits>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <quorumlock/testing/scripted_node.h>
#include <quorumlock/testing/virtual_time.h>

#include "lib/telemetry/otlp_settings.h"
#include "tests/support/fake_env.h"

namespace quorumlock::testing {
namespace {

using namespace std::chrono_literals;
using ::testing::HasSubstr;
using ::testing::Not;

template <class T>
std::optional<Error> error_of(const Result<T>& result) {
    return result.has_value() ? std::nullopt : std::optional(result.error());
}

class Limits : public ::testing::Test {
  protected:
    struct Case {
        const char* name;
        Nanos least, most;
        const char* bounds;  ///< The limits as they appear in the error.
        std::function<std::optional<Error>(Nanos)> give;
        bool or_zero = false;
        bool or_forever = false;  ///< More than `most` is accepted.
    };
    static void check(const Case& c) {
        const std::set<Nanos> values{Nanos::min(),  Nanos{-1},    Nanos{0},
                                     Nanos{1},      Nanos::max(), c.least,
                                     c.least - 1ns, c.most,       c.most + 1ns};
        for (const Nanos value : values) {
            SCOPED_TRACE(std::string(c.name) + " = " + std::to_string(value.count()) + " ns");
            const bool good = (value >= c.least && (value <= c.most || c.or_forever)) ||
                              (c.or_zero && value == Nanos{0});
            check(c.give(value), good, c.name, c.bounds);
        }
    }
    static void check(const std::optional<Error>& error, bool good, const std::string& name,
                      const std::string& bounds) {
        ASSERT_EQ(!error, good) << (error ? error->to_string() : "was accepted");
        if (good) return;
        EXPECT_EQ(error->code(), Errc::invalid_argument);
        EXPECT_THAT(error->message(), HasSubstr(name));
        EXPECT_THAT(error->message(), HasSubstr(bounds));
        EXPECT_THAT(error->message(), Not(HasSubstr("\n")));
        EXPECT_LT(error->message().size(), 130U);
    }

    Result<LockService> open(ServiceOptions options = {}) {
        options.nodes = nodes.factories();
        return time.open(std::move(options));
    }
    Case option(Nanos ServiceOptions::*member, const char* name, Nanos least, Nanos most,
                const char* bounds, bool or_zero = false) {
        return {name,
                least,
                most,
                bounds,
                [this, member](Nanos value) {
                    ServiceOptions options;
                    options.retry_delay_max = 60s;
                    options.*member = value;
                    return error_of(open(std::move(options)));
                },
                or_zero};
    }

    VirtualTime time;
    ScriptedNodes nodes{1};
};

TEST_F(Limits, of_service_options) {
    using O = ServiceOptions;
    check(option(&O::max_ttl, "max_ttl", 10ms, 24h, "10 ms .. 86400 s"));
    check(option(&O::node_timeout, "node_timeout", 1ms, 60s, "1 ms .. 60 s", true));
    check(option(&O::connect_timeout, "connect_timeout", 1ms, 60s, "1 ms .. 60 s"));
    check(option(&O::min_validity, "min_validity", 0s, 60s, "0 s .. 60 s"));
    check(option(&O::retry_delay, "retry_delay", 0s, 60s, "0 s .. 60 s"));
    check(option(&O::retry_delay_max, "retry_delay_max", 10ms, 60s, "10 ms .. 60 s"));
    check(option(&O::drain_timeout, "drain_timeout", 0s, 60s, "0 s .. 60 s"));
    check(option(&O::fence_retention, "fence_retention", 120s, limits::kMaxWait,
                 "120 s .. 31536000 s", true));
    using Real = std::numeric_limits<double>;
    for (const double factor :
         {Real::lowest(), -Real::infinity(), -1.0, -Real::denorm_min(), 0.0, Real::denorm_min(),
          0.5, 0.500001, 1.0, Real::max(), Real::infinity(), Real::quiet_NaN()}) {
        check(error_of(open({.drift_factor = factor})), factor >= 0 && factor <= 0.5,
              "drift_factor", "0 .. 0.5");
    }
    for (const std::size_t size : {0UL, 1UL, 15UL, 16UL, 1'000'000UL, 1'000'001UL, SIZE_MAX}) {
        check(error_of(open({.max_backlog = size})), size >= 16 && size <= 1'000'000, "max_backlog",
              "16 .. 1000000");
    }
}

TEST_F(Limits, of_calls) {
    auto locks = open();
    ASSERT_TRUE(locks);
    const auto acquiring = [&](auto set) {
        return [&locks, set](Nanos value) {
            AcquireOptions options;
            set(options, value);
            return error_of(locks->acquire("r", options).get());
        };
    };
    const char* const ttls = "10 ms .. 24 h";
    check({"ttl", 10ms, 24h, ttls, acquiring([](auto& o, Nanos value) { o.ttl = value; })});
    check({"wait", 0s, limits::kMaxWait, "0 s .. 31536000 s",
           acquiring([](auto& o, Nanos value) { o.wait = value; }), false, true});
    check({"renew.every", 1ms, 15s, "1 ms .. 15 s",
           acquiring([](auto& o, Nanos value) { o.renew = Renewal(value); }), true});
    check({"renew.max_hold", 0s, limits::kMaxWait, "0 s .. 31536000 s",
           acquiring([](auto& o, Nanos value) { o.renew = Renewal(Nanos{0}, value); }), false,
           true});

    auto lock = locks->acquire("r", {.ttl = 60s}).get();
    ASSERT_TRUE(lock);
    const std::string token(lock->token());
    check(
        {"ttl", 10ms, 24h, ttls, [&](Nanos value) { return error_of(lock->extend(value).get()); }});
    check({"ttl", 10ms, 24h, ttls,
           [&](Nanos value) { return error_of(locks->extend("r", token, value).get()); }});
}

TEST_F(Limits, of_named_locks) {
    auto service = open();
    ASSERT_TRUE(service);
    NamedLocks locks = NamedLocks::over(*service);
    const char* const ttls = "10 ms .. 24 h";
    check({"ttl", 10ms, 24h, ttls, [&](Nanos value) {
               auto error = error_of(locks.try_acquire("r", value).get());
               (void)locks.release("r").get();
               return error;
           }});
    ASSERT_TRUE(locks.try_acquire("r").get().value());
    check({"ttl", 10ms, 24h, ttls,
           [&](Nanos value) { return error_of(locks.extend("r", value).get()); }});
    check({"ttl", 10ms, 24h, ttls, [&](Nanos value) {
               return error_of(locks.execute(
                   "x", [] {}, value));
           }});
}

TEST_F(Limits, of_the_exporter) {
    FakeEnv env;
    const auto given = [&](Nanos OtlpOptions::*member) {
        return [&env, member](Nanos value) {
            OtlpOptions options;
            options.*member = value;
            return error_of(telemetry::read_otlp_settings(options, env));
        };
    };
    using O = OtlpOptions;
    check({"schedule_delay", 1ms, 1h, "1 ms .. 1 h", given(&O::schedule_delay)});
    check({"timeout", 10ms, 10min, "10 ms .. 10 min", given(&O::timeout)});
    check({"retry_for", 0s, 1h, "0 .. 1 h", given(&O::retry_for)});
    check({"drain_timeout", 0s, 1min, "0 .. 1 min", given(&O::drain_timeout)});
    check({"metric_interval", 100ms, 1h, "100 ms .. 1 h", [&](Nanos value) {
               return error_of(telemetry::read_otlp_settings({.metric_interval = value}, env));
           }});
    for (const std::size_t size : {0UL, 1UL, 1'000'000UL, 1'000'001UL, SIZE_MAX}) {
        check(error_of(telemetry::read_otlp_settings({.max_queue = size, .max_batch = 1}, env)),
              size >= 1 && size <= 1'000'000, "max_queue", "1 .. 1000000");
    }
    for (const std::size_t size : {0UL, 1UL, 2048UL, 2049UL, SIZE_MAX}) {
        check(error_of(telemetry::read_otlp_settings({.max_batch = size}, env)),
              size >= 1 && size <= 2048, "max_batch", "1 .. 10000 and max_queue");
    }
}

/// A user's own node may ask its loop for any pause.
TEST_F(Limits, of_a_nodes_pause) {
    std::shared_ptr<nodes::Loop> loop;
    auto factories = nodes.factories();
    const auto service = time.open({.nodes = {[&](std::shared_ptr<nodes::Loop> its) {
                                        loop = its;
                                        return factories[0](std::move(its));
                                    }}});
    ASSERT_TRUE(service);
    int ran = 0;
    loop->after(Nanos::max(), [&] { ran += 100; });
    loop->after(Nanos::min(), [&] { ++ran; });
    time.advance(1h);
    EXPECT_EQ(ran, 1);
}

}  // namespace
}  // namespace quorumlock::testing
