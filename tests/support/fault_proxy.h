// A TCP proxy between a client and a server on loopback. The test can switch its faults at run
// time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>

namespace quorumlock::testing {

enum class Fault : std::uint8_t {
    none,           ///< Forwards everything.
    unresponsive,   ///< Accepts connections and discards requests, so nothing is ever answered.
    reset,          ///< Resets every connection, old and new, at once.
    garbage,        ///< Answers each request with bytes that are not RESP.
    huge_reply,     ///< Answers each request with the header of a 1 GiB string.
    deep_reply,     ///< Answers each request with 10,000 nested arrays.
    cut_reply,      ///< Forwards `amount` bytes of the next reply, then closes.
    drop_replies,   ///< Forwards requests, and resets the client when the reply arrives.
    hold_requests,  ///< Keeps requests until release_held(), even if the client is gone.
    delay,          ///< Delays replies by `amount` ms.
    trickle,        ///< Forwards replies one byte at a time.
};
const char* fault_name(Fault fault);

/// Has a thread, which ends with the destructor. Its functions may be called from any thread.
class FaultProxy {
  public:
    /// Where clients connect: a listening socket, which the proxy closes, and its host.
    struct Listener {
        int fd;
        std::string host;
    };
    explicit FaultProxy(std::uint16_t server_port);
    FaultProxy(std::uint16_t server_port, Listener listener);
    ~FaultProxy();
    FaultProxy(const FaultProxy&) = delete;
    FaultProxy& operator=(const FaultProxy&) = delete;

    const std::string& host() const noexcept { return host_; }
    std::uint16_t port() const noexcept { return port_; }
    std::string uri() const { return "redis://" + label(); }
    std::string label() const { return host_ + ":" + std::to_string(port_); }

    /// Sets the fault for existing and new connections.
    void set(Fault fault, unsigned amount = 0);
    /// Forwards new connections to another server. Existing ones stay.
    void forward_to(std::uint16_t server_port);
    /// Forwards every second new connection to another server, as a load balancer does.
    void alternate_with(std::uint16_t other_port);
    /// Resets the existing clients. Requests kept by hold_requests stay, and so do the server's
    /// ends of these connections.
    void reset_clients();
    /// Forwards the kept requests to the server, then closes connections without a client.
    void release_held();

    /// The number of bytes of requests that it keeps now.
    std::size_t held() const;
    /// The number of connections accepted so far, and of those open now.
    std::size_t accepted() const;
    std::size_t open() const;
    /// How often the fault has occurred since the last set().
    std::size_t struck() const;

  private:
    struct Impl;
    std::unique_ptr<Impl> impl_;
    std::string host_;
    std::uint16_t port_ = 0;
};

}  // namespace quorumlock::testing
