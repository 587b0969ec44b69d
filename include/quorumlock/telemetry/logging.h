// Writes what a service does to your log.
//
//   ServiceOptions options;
//   options.observer = std::make_shared<LoggingObserver>(
//       [](LogLevel level, std::string_view line) { my_log(log_level_name(level), line); });
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include <quorumlock/observer.h>

namespace quorumlock {

enum class LogLevel : std::uint8_t {
    debug,    ///< Calls that succeeded or were contended, and each reply of a server.
    info,     ///< A server that votes again.
    warning,  ///< A server that cannot vote, too few servers, or a lost or broken lock.
    error,    ///< What does not pass by itself, such as servers that refuse this client.
};
const char* log_level_name(LogLevel level) noexcept;

struct LogOptions {
    LogLevel least = LogLevel::info;  ///< Lines below this level are not written.
    /// How many lines of each level are written in one second: 1 .. 1,000,000. Others are counted,
    /// and the next line of the level says how many there were. A lost lock, and the loss and
    /// return of a server, are always written.
    std::size_t lines_per_second = 10;
};

/// `write` gets one printable line without its line end. It is called on the service's callback
/// thread, must not throw, and delays your callbacks while it blocks. Make one observer for each
/// service.
class LoggingObserver final : public Observer {
  public:
    using Write = std::function<void(LogLevel level, std::string_view line)>;
    explicit LoggingObserver(Write write, LogOptions options = {});

    void on_acquire(const AcquireEvent& event) override;
    void on_extend(const ExtendEvent& event) override;
    void on_release(const ReleaseEvent& event) override;
    void on_break(const BreakEvent& event) override;
    void on_hold_end(const HoldEvent& event) override;
    void on_node_answer(const NodeAnswerEvent& event) override;
    void on_execute(const ExecuteEvent& event) override;
    void on_notice(const NoticeEvent& event) override;
    void on_dropped(std::size_t count) override;
    void on_node_state(const NodeStateEvent& event) override;

  private:
    struct Rate {
        Instant second{};
        std::size_t lines = 0;
        std::size_t held_back = 0;
    };
    /// True if a line of this level may be written at this time.
    bool admits(LogLevel level, Instant at);
    void write(LogLevel level, std::string line);
    void log_end(std::string_view verb, const ObservedEvent& event, const std::string& cause = {});

    Write write_;
    LogOptions options_;
    std::array<Rate, 4> rates_{};
};

}  // namespace quorumlock
