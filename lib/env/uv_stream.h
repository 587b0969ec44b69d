// A Stream on a socket of our own, watched by uv_poll. uv_write would raise SIGPIPE in a host
// process that has not ignored it, and it takes more instructions.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include <uv.h>

#include "lib/env/uv_env.h"

namespace quorumlock::env {

class UvStream final : public LoopStream {
  public:
    UvStream(UvEnv& env, const Endpoint& to, StreamEvents& events);
    ~UvStream() override;

    void write(std::string_view bytes) override;
    std::uint64_t accepted() const noexcept override { return accepted_; }
    std::uint64_t sent() const noexcept override { return sent_; }
    bool ended() const noexcept override;
    void reset_at_close() noexcept override;

    /// Sends as much of the buffer as the kernel takes, in one call.
    void flush() override;
    /// The same, without waiting for the end of the loop's turn.
    void flush_now();
    void shut() noexcept override;

  private:
    UvStream(UvEnv& env, StreamEvents& events);
    /// The part that libuv uses. It outlives the stream until libuv has closed the handle.
    struct Watch {
        uv_poll_t poll{};
        UvEnv* env = nullptr;
        UvStream* stream = nullptr;  ///< Null once the stream is closed.
    };
    enum class State : std::uint8_t {
        connecting,
        connected,  ///< on_open() follows.
        open,
        failed,  ///< on_closed() follows.
        closed,
    };

    static void on_poll(uv_poll_t* poll, int status, int events);
    void start(const Endpoint& to);
    void write_first(std::string_view bytes);
    void run() override;
    void on_ready(int status, int events);
    void finish_connect();
    void watch();
    long receive() noexcept;
    void read_ready();
    void read_after_error();
    bool read_rest();
    void fail_later(Cause why);
    void close_now(Cause why);
    void let_go() noexcept;

    UvEnv* env_;
    StreamEvents& events_;
    Watch* watch_ = nullptr;
    int fd_ = -1;
    State state_ = State::connecting;
    bool dirty_ = false;
    bool full_ = false;  ///< The kernel's buffer is full: the rest waits for WRITABLE.
    std::string buffer_;
    std::size_t buffered_ = 0;     ///< How much of buffer_ is in use.
    std::size_t buffer_sent_ = 0;  ///< How much of that has been sent.
    std::uint64_t accepted_ = 0;
    std::uint64_t sent_ = 0;
    Cause why_;
};

}  // namespace quorumlock::env
