// The interface to the outside world. Everything above lib/env gets time, timers, random bytes,
// names and sockets only through it, so the same code runs in a simulated world.
//
// Call everything except now() and wall_now() on the loop (see runner.h). Nothing here blocks,
// allocates per event in steady state, or throws.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <quorumlock/cause.h>
#include <quorumlock/time.h>

#include "lib/base/cause_parts.h"
#include "lib/base/check.h"

namespace quorumlock::env {

/// Longer response bodies are cut off here. Nothing that quorumlock requests is longer.
inline constexpr std::size_t kMaxHttpBody = 64 * 1024;

/// request() copies what it needs, so the views need to be valid only during that call.
struct HttpRequest {
    enum class Method : std::uint8_t { get, post };
    Method method = Method::get;
    /// The server: a numeric IPv4 or IPv6 address and a port, or the path of a unix socket.
    std::string_view address{};
    std::uint16_t port = 0;
    std::string_view socket_path{};
    /// The Host header: the name that the address was looked up from.
    std::string_view host{};
    std::string_view target{};             ///< "/v1.0/healthz"; already percent-encoded.
    std::span<const std::string> headers;  ///< Whole lines, "name: value".
    std::string_view body{};               ///< post only; sent as JSON.
    Nanos time_limit{0};                   ///< On BOOTTIME, from the call to the complete response.
};

/// A response (status is not 0), or why there is none. Valid only during the call.
struct HttpAnswer {
    int status = 0;
    std::string_view content_type{};
    std::string_view body{};
    bool cut = false;      ///< The body was longer than kMaxHttpBody.
    Nanos retry_after{0};  ///< From a Retry-After header in seconds; 0: there is none.

    std::string_view why{};  ///< One line: "connection refused", "no answer within 8000 ms".
    bool timed_out = false;
    /// False: certainly no byte of the request was sent.
    bool may_be_sent = false;
    FailureCode failure = FailureCode::none;  ///< The code for `why`, if it has one.
};

class HttpEvents {
  public:
    /// Called once. May destroy the HttpCall.
    virtual void on_answer(const HttpAnswer& answer) = 0;

  protected:
    ~HttpEvents() = default;
};

/// A request in progress. Destroying it closes its connection, and no callback follows. The server
/// may still execute what was sent.
class HttpCall {
  public:
    virtual ~HttpCall() = default;
};

class TlsServer;  // tls.h

/// An action to run at a given time. Intrusive: embed it in its owner. Destroying it disarms it.
class Timer {
  public:
    Timer() = default;
    Timer(const Timer&) = delete;
    Timer& operator=(const Timer&) = delete;
    virtual ~Timer();
    /// Called once on the loop, at or after the given time. May arm the timer again or destroy it.
    virtual void fire() = 0;
    bool armed() const noexcept { return armed_; }
    Instant when() const noexcept { return when_; }

  protected:
    /// `frequent` is for timers that are armed again and again: a disarmed one keeps its place in
    /// the queue. Destroy such a timer on the loop, or after the loop has ended.
    explicit Timer(bool frequent) noexcept : frequent_(frequent) {}

  private:
    friend class TimerQueue;
    class TimerQueue* queue_ = nullptr;  ///< The queue that it is in.
    std::uint64_t order_ = 0;
    Instant when_{};
    std::uint32_t slot_ = 0;
    bool armed_ = false;
    const bool frequent_ = false;
};

/// An action that the loop runs soon, after the current event. Intrusive. Posting it again before
/// it has run has no effect. Destroying a posted task is a bug (checked).
class Task {
  public:
    Task() = default;
    Task(const Task&) = delete;
    Task& operator=(const Task&) = delete;
    virtual ~Task() { QL_CHECK(!queued); }
    virtual void run() = 0;

    Task* next = nullptr;  ///< Used by the queue that holds it.
    bool queued = false;   ///< Likewise.
};

/// A timer that calls a member function of its owner: `env::TimerOf<&Node::on_alarm>
/// alarm_{*this}`.
template <auto Action>
class TimerOf;
template <class Owner, void (Owner::*Action)()>
class TimerOf<Action> final : public Timer {
  public:
    explicit TimerOf(Owner& owner, bool frequent = false) noexcept
        : Timer(frequent), owner_(owner) {}
    void fire() override { (owner_.*Action)(); }

  private:
    Owner& owner_;
};

/// The same for a task.
template <auto Action>
class TaskOf;
template <class Owner, void (Owner::*Action)()>
class TaskOf<Action> final : public Task {
  public:
    explicit TaskOf(Owner& owner) noexcept : owner_(owner) {}
    void run() override { (owner_.*Action)(); }

  private:
    Owner& owner_;
};

/// Returns a task that calls `f` once, and then deletes itself.
template <class F>
Task& new_task(F f) {
    struct Once final : Task {
        explicit Once(F&& action) : f(std::move(action)) {}
        void run() override { std::unique_ptr<Once>(this)->f(); }
        F f;
    };
    return *new Once(std::move(f));
}

/// What a stream connects to. Exactly one of address and path is set.
struct Endpoint {
    std::string address;  ///< A numeric IPv4 or IPv6 address, as returned by a look-up.
    std::uint16_t port = 0;
    std::string path;  ///< The path of a unix socket.
    /// If set, the stream uses TLS. Its user still reads and writes plain bytes, and on_open()
    /// comes after the TLS handshake.
    std::shared_ptr<TlsServer> tls{};
};

/// Callbacks from a stream to its user. Each call may destroy the stream.
class StreamEvents {
  public:
    /// TLS only: TCP is connected, so the server now has work to do for this stream.
    virtual void on_accepted() {}
    virtual void on_open() = 0;
    virtual void on_data(const char* bytes, std::size_t size) = 0;
    /// The connection was lost or could not be made. No more calls follow. The text of `why` is
    /// one line, e.g. "connection refused", "closed by the server".
    virtual void on_closed(const Cause& why) = 0;
    /// Like on_closed(), but a retry will not help until the configuration changes. TLS only.
    virtual void on_rejected(const Cause& why) { on_closed(why); }

  protected:
    ~StreamEvents() = default;
};

/// A full-duplex byte stream (TCP with TCP_NODELAY, TCP_USER_TIMEOUT and keep-alive, or a unix
/// socket; CLOEXEC; never raises SIGPIPE). Destroying it closes the connection at once, and no more
/// callbacks follow.
class Stream {
  public:
    virtual ~Stream() = default;
    /// Appends to the stream's buffer, which is sent in one write per loop turn. Allowed only after
    /// on_open(). Never calls back.
    virtual void write(std::string_view bytes) = 0;
    /// Bytes handed to write() so far.
    virtual std::uint64_t accepted() const noexcept = 0;
    /// How many of these bytes the kernel has taken. A command that ends after this point when the
    /// stream closes was certainly never executed.
    virtual std::uint64_t sent() const noexcept = 0;
    /// Checks an idle connection without TLS. True if the server has closed it or has sent
    /// something.
    virtual bool ended() const noexcept { return false; }
    /// Without TLS, makes the close a TCP reset, which may discard what was written. After an
    /// ordinary close, a proxy keeps the connection until its server closes too.
    virtual void reset_at_close() noexcept {}
};

/// The result of a name look-up: numeric addresses in the resolver's order, or why there are none.
class LookupEvents {
  public:
    virtual void on_addresses(std::span<const std::string> addresses, const Cause& why) = 0;

  protected:
    ~LookupEvents() = default;
};

/// A look-up in progress. After it is destroyed, no callback follows.
class Lookup {
  public:
    virtual ~Lookup() = default;
};

/// The content of a small file, such as a password file, or why it could not be read.
struct FileContent {
    bool ok = false;
    std::string bytes;
    std::string why;
    std::string reason{};  ///< For a file: `why` without the path.
};

class Env {
  public:
    virtual ~Env() = default;

    /// Nanoseconds on CLOCK_BOOTTIME: includes suspend, never goes back. Any thread.
    virtual Instant now() const noexcept = 0;
    /// The time of the event that the loop is handling. It is read once per event and is never
    /// later than now(). Data from this event has arrived by then, and whatever is sent now is sent
    /// after it. On the loop only.
    Instant event_now() noexcept {
        if (event_now_known_) [[likely]]
            return event_now_;
        return read_event_now();
    }
    /// Returns true if event_now() has returned this time for the current event.
    bool is_event_of(Instant time) const noexcept { return event_now_known_ && event_now_ == time; }
    /// Begins an event: event_now() reads the clock again. An Env that never calls this reads it
    /// each time.
    void new_event() noexcept {
        has_events_ = true;
        event_now_known_ = false;
    }
    /// Nanoseconds since 1970, for display and for fencing counters. No lease depends on it. Any
    /// thread.
    virtual Nanos wall_now() const noexcept = 0;

    /// Arms the timer, or moves it. It runs on BOOTTIME, so it fires right after a suspend if it is
    /// due.
    virtual void arm(Timer& timer, Instant when) = 0;
    virtual void disarm(Timer& timer) noexcept = 0;
    /// Runs the task on the loop before it next waits for events.
    virtual void post(Task& task) = 0;
    /// Takes a posted task back, so that it can be destroyed.
    virtual void unpost(Task& task) noexcept = 0;

    /// Fills `out` from a cryptographic generator. If it returns false, no token may be made.
    virtual bool random_bytes(std::span<std::uint8_t> out) noexcept = 0;
    /// Random numbers that need no secrecy (jitter); uniform over 64 bits.
    virtual std::uint64_t random_u64() noexcept = 0;

    /// Looks a name up without blocking the loop. Calls back exactly once, never from within this
    /// call.
    virtual std::unique_ptr<Lookup> look_up(const std::string& host, LookupEvents& events) = 0;
    /// Starts connecting. Calls on_open() or on_closed() later, never from within this call.
    virtual std::unique_ptr<Stream> connect(const Endpoint& to, StreamEvents& events) = 0;

    /// Sends the request once, over an idle connection if there is one. Never repeats a request
    /// that may have been sent, follows no redirect and uses no proxy. Calls back later, never from
    /// within this call.
    virtual std::unique_ptr<HttpCall> request(const HttpRequest& request, HttpEvents& events) = 0;

    /// Reads an environment variable or a small file, for passwords. Called at each (re)connect.
    virtual FileContent variable(const std::string& name) = 0;
    virtual FileContent file(const std::string& path) = 0;

    /// Shows a warning that no observer or logger takes. Never blocks.
    virtual void warn(std::string_view) {}

  private:
    Instant read_event_now() noexcept {
        event_now_known_ = has_events_;
        return event_now_ = now();
    }

    Instant event_now_{};
    bool event_now_known_ = false;
    bool has_events_ = false;
};

}  // namespace quorumlock::env
