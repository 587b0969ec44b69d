// Sends one signal: spans or metrics. Posts the batches of its source one at a time, and retries
// each until it is taken or lost. On a loop.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "lib/base/backoff.h"
#include "lib/env/env.h"
#include "lib/telemetry/otlp_settings.h"
#include "lib/telemetry/otlp_text.h"

namespace quorumlock::telemetry {

class OtlpSender final : private env::HttpEvents, private env::LookupEvents {
  public:
    /// The body of one request.
    struct Batch {
        std::string body;
        std::size_t size = 0;  ///< The number of spans, or 1 for metrics.
    };
    /// The result of a batch.
    struct Outcome {
        std::size_t exported = 0, lost = 0;
        std::string why;  ///< Empty if there is nothing to report.
    };
    class Source {
      public:
        /// How much longer the next batch may wait for more data; nullopt if there is no batch.
        virtual std::optional<Nanos> patience() = 0;
        /// Makes the next batch. Called only if there is one.
        virtual Batch take() = 0;
        virtual void on_batch(const Outcome& outcome) = 0;

      protected:
        ~Source() = default;
    };

    /// All arguments must outlive it. `route` belongs to the settings.
    OtlpSender(const OtlpSettings& settings, const OtlpRoute& route, env::Env& env, Source& source)
        : settings_(settings), route_(route), env_(env), source_(source) {}

    /// Call this when the source has new data or its patience has become shorter.
    void consider();
    /// Why the current batch has not been taken yet. Empty if there is no batch or no reply yet.
    const std::string& trouble() const noexcept { return trouble_; }

  private:
    enum class Phase : std::uint8_t { idle, looking_up, asking, pausing };

    void start_batch();
    void attempt();
    void ask();
    void on_addresses(std::span<const std::string> addresses, const Cause& why) override;
    void on_answer(const env::HttpAnswer& answer) override;
    void again(std::string why, Nanos asked_pause);
    void settle(const Outcome& outcome);
    void on_alarm();

    const OtlpSettings& settings_;
    const OtlpRoute& route_;
    env::Env& env_;
    Source& source_;
    Phase phase_ = Phase::idle;
    Batch batch_;
    std::string trouble_;
    Instant give_up_at_{};
    Instant not_before_{};  ///< No request is sent earlier.
    Backoff backoff_{std::chrono::seconds(1), std::chrono::seconds(10)};
    std::vector<std::string> addresses_;
    std::size_t address_ = 0;
    std::unique_ptr<env::Lookup> lookup_;
    std::unique_ptr<env::HttpCall> call_;
    env::TimerOf<&OtlpSender::on_alarm> alarm_{*this};
};

}  // namespace quorumlock::telemetry
