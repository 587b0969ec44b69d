// A Stream that uses TLS: a TlsFilter over a UvStream. It opens when the TLS handshake is done.
// Plain streams don't depend on it.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "lib/env/tls_filter.h"
#include "lib/env/uv_stream.h"

namespace quorumlock::env {

class TlsStream final : public LoopStream, private StreamEvents, private TlsFilter::Wire {
  public:
    /// `to.tls` must be set.
    TlsStream(UvEnv& env, const Endpoint& to, StreamEvents& events);
    ~TlsStream() override;

    void write(std::string_view bytes) override;
    std::uint64_t accepted() const noexcept override { return accepted_; }
    std::uint64_t sent() const noexcept override;

    /// Encrypts the buffered bytes, and writes them to the stream below.
    void flush() override;
    void shut() noexcept override;

  private:
    enum class State : std::uint8_t { connecting, handshaking, open, failed, closed };
    /// Once `wire` bytes have been sent, `plain` plain bytes count as sent. The server cannot read
    /// a record before all of it has arrived.
    struct Mark {
        std::uint64_t wire, plain;
    };

    void on_open() override;
    void on_data(const char* bytes, std::size_t size) override;
    void on_closed(const Cause& why) override;
    void put(const char* bytes, std::size_t size) override;
    void run() override;
    bool prepare();
    void step();
    void decrypt(std::string_view wire);
    void close(Cause why);
    void say_goodbye() noexcept;

    UvEnv* env_;  ///< Null after shut().
    StreamEvents& events_;
    const std::shared_ptr<TlsServer> server_;
    UvStream lower_;
    std::optional<TlsFilter> filter_;
    State state_ = State::connecting;
    bool dirty_ = false;
    bool cut_off_ = false;  ///< The lower stream has ended.
    /// A weak copy shows whether a callback has destroyed the stream.
    const std::shared_ptr<bool> alive_ = std::make_shared<bool>();
    std::string arrived_;  ///< Wire bytes for the next handshake step.
    std::string plain_;    ///< Not encrypted yet.
    std::vector<Mark> marks_;
    std::uint64_t accepted_ = 0;
    std::uint64_t sent_ = 0;  ///< As of the last flush().
    Cause why_;
};

}  // namespace quorumlock::env
