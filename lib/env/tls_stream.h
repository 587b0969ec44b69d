// A Stream that uses TLS: a TlsFilter over a UvStream. It opens when the TLS handshake is done.
// Plain streams don't depend on it.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "lib/env/env.h"
#include "lib/env/task_queue.h"
#include "lib/env/tls.h"
#include "lib/env/tls_filter.h"
#include "lib/env/uv_stream.h"

namespace quorumlock::env {

class UvTls;

class TlsStream final : public Stream, private StreamEvents, private Task, private TlsFilter::Wire {
  public:
    /// `to.tls` must be set.
    TlsStream(UvCore& core, const Endpoint& to, StreamEvents& events);
    ~TlsStream() override;

    void write(std::string_view bytes) override;
    std::uint64_t accepted() const noexcept override { return accepted_; }
    std::uint64_t sent() const noexcept override;

    /// Encrypts the buffered bytes. They are sent at the end of the loop's turn. Never calls back.
    void encrypt();
    /// The loop is going away.
    void shut() noexcept;

  private:
    enum class State : std::uint8_t { connecting, handshaking, open, failed, closed };
    /// Once `wire` bytes have been sent, `plain` plain bytes count as sent. The server cannot read
    /// a record before all of it has arrived.
    struct Mark {
        std::uint64_t wire, plain;
    };

    void on_open() override;
    void on_data(const char* bytes, std::size_t size) override;
    void on_closed(std::string_view why) override;
    void put(const char* bytes, std::size_t size) override;
    void run() override;
    bool prepare();
    void step();
    void decrypt(std::string_view wire);
    void close(std::string_view why, bool rejected);
    void say_goodbye() noexcept;

    UvTls* tls_;
    StreamEvents& events_;
    const std::shared_ptr<TlsServer> server_;
    UvStream lower_;
    std::optional<TlsFilter> filter_;
    State state_ = State::connecting;
    bool dirty_ = false;
    bool cut_off_ = false;  ///< The lower stream has ended.
    /// Detects that a callback has destroyed the stream, even if the callback throws.
    struct Alive {
        explicit Alive(TlsStream& s) : stream(s), outer(std::exchange(s.gone_, &gone)) {}
        ~Alive() {
            if (!gone) {
                stream.gone_ = outer;
            } else if (outer != nullptr) {
                *outer = true;
            }
        }
        TlsStream& stream;
        bool gone = false;
        bool* outer;
    };
    bool* gone_ = nullptr;  ///< Set to true by the destructor; see Alive.
    std::string arrived_;   ///< Wire bytes for the next handshake step.
    std::string plain_;     ///< Not encrypted yet.
    std::vector<Mark> marks_;
    std::uint64_t accepted_ = 0;
    std::uint64_t sent_ = 0;  ///< As of the last encrypt().
    std::string why_;
};

/// What the TLS streams of one loop share. Made with the first of them: most services have none.
class UvTls {
  public:
    /// Runs a few handshake steps, in order. Each takes 0.3 ms of arithmetic or more. Returns true
    /// if more are waiting.
    bool run_steps() {
        steps_.run(2);
        return !steps_.empty();
    }

    /// Encrypts what the streams have buffered. Called before the lower streams are flushed.
    void encrypt() {
        while (!dirty_.empty()) {
            TlsStream* const stream = dirty_.back();
            dirty_.pop_back();  // first, so that it does not stay in the list if memory runs out
            stream->encrypt();
        }
    }

    void shut() {
        while (!streams_.empty()) streams_.back()->shut();
    }

    void add(TlsStream& stream) { streams_.push_back(&stream); }
    void remove(TlsStream& stream) noexcept { std::erase(streams_, &stream); }
    void add_dirty(TlsStream& stream) { dirty_.push_back(&stream); }
    void remove_dirty(TlsStream& stream) noexcept { std::erase(dirty_, &stream); }
    void queue(Task& step) noexcept { steps_.push(step); }
    void unqueue(Task& step) noexcept { steps_.remove(step); }

    TlsContexts& contexts() noexcept { return contexts_; }
    /// For one on_data() call at a time.
    static constexpr std::size_t kBufferBytes = 64 * 1024;
    char* buffer() noexcept { return buffer_; }

  private:
    TlsContexts contexts_;
    TaskQueue steps_;
    std::vector<TlsStream*> streams_;
    std::vector<TlsStream*> dirty_;
    char buffer_[kBufferBytes];
};

}  // namespace quorumlock::env
