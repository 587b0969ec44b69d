// The virtual Env, with names, sockets, HTTP and files that the test controls too. Nothing happens
// unless the test calls run() or advance(), or acts for a server.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "lib/testing/virtual_env.h"

namespace quorumlock::testing {

class FakeHttpCall;
class FakeStream;
class FakeLookup;

/// The server's side of an HTTP request. Outlives the client's HttpCall.
struct FakeHttp {
    env::HttpRequest::Method method = env::HttpRequest::Method::get;
    std::string address, socket_path, host, target, body;
    std::uint16_t port = 0;
    std::vector<std::string> headers;
    Nanos time_limit{0};
    Nanos retry_after{0};  ///< The Retry-After header of answer().

    /// Does nothing if the client already has its answer or has given up.
    void answer(int status, std::string_view said, std::string_view type = "application/json");
    void answer_cut(int status, std::string_view said);
    void fail(std::string_view why, bool may_be_sent);
    /// Whether the client still waits for the answer.
    bool open() const noexcept { return call != nullptr; }

    FakeHttpCall* call = nullptr;
    bool given_up = false;  ///< The client has given up, but not because of the time limit.

  private:
    void deliver(const env::HttpAnswer& answer);
};

/// The server's side of a connection attempt. Outlives the client's Stream.
class FakeConnection {
  public:
    static constexpr std::uint64_t kNoLimit = UINT64_MAX;

    FakeConnection(env::Endpoint endpoint, FakeStream* stream)
        : to(std::move(endpoint)), stream_(stream) {}

    const env::Endpoint to;

    /// Accepts the connection. The client gets on_open().
    void open();
    /// The client gets on_closed(why), before or after open(). Bytes that were not sent are lost.
    void close(std::string_view why = "closed by the server");
    /// Sends these bytes to the client, in one piece.
    void feed(std::string_view bytes);
    /// What the client has sent since the last call.
    std::string take();
    /// Everything that the client has sent.
    const std::string& received() const noexcept { return received_; }
    /// From now on, only the first `bytes` bytes of the connection are sent.
    void limit_sends_to(std::uint64_t bytes);
    /// Sends no more bytes until limit_sends_to() allows more.
    void hold_sends() { limit_sends_to(received_.size()); }
    bool opened() const noexcept { return opened_; }
    /// Whether the client still has its Stream, and close() was not called.
    bool alive() const noexcept { return stream_ != nullptr; }
    /// Whether the client has destroyed its Stream while the connection was open.
    bool dropped_by_client() const noexcept { return dropped_; }
    bool reset_by_client() const noexcept { return dropped_ && resets_; }

  private:
    friend class FakeStream;
    friend class FakeEnv;
    bool flush();

    FakeStream* stream_;
    std::string received_;
    std::size_t taken_ = 0;
    std::uint64_t limit_ = kNoLimit;
    bool opened_ = false;
    bool dropped_ = false;
    bool resets_ = false;
};

/// run() also answers look-ups, calls on_connect, and flushes streams.
class FakeEnv final : public VirtualEnv {
  public:
    using VirtualEnv::VirtualEnv;
    ~FakeEnv() override;

    std::unique_ptr<env::Lookup> look_up(const std::string& host,
                                         env::LookupEvents& events) override;
    std::unique_ptr<env::Stream> connect(const env::Endpoint& to,
                                         env::StreamEvents& events) override;
    std::unique_ptr<env::HttpCall> request(const env::HttpRequest& request,
                                           env::HttpEvents& events) override;
    env::FileContent variable(const std::string& name) override;
    env::FileContent file(const std::string& path) override;

    /// Every connection attempt, oldest first.
    std::vector<std::shared_ptr<FakeConnection>> connections;
    /// The newest connection attempt. There must be one.
    FakeConnection& last() const;
    /// run() calls this once for every new attempt. If empty, attempts stay pending.
    std::function<void(FakeConnection&)> on_connect;
    /// run() calls this after the client has sent bytes on a connection. Scripted servers reply
    /// here.
    std::function<void(FakeConnection&)> on_sent;
    /// Every HTTP request, oldest first.
    std::vector<std::shared_ptr<FakeHttp>> requests;
    /// run() calls this once for every new request. Scripted servers reply here. If empty, requests
    /// stay open until the test answers them or their time limit passes.
    std::function<void(FakeHttp&)> on_request;
    /// The results of look-ups. A host that is in neither map is its own address.
    std::map<std::string, std::vector<std::string>> names;
    std::map<std::string, std::string> name_errors;
    std::vector<std::string> looked_up;  ///< All look-ups, in order.
    bool hold_lookups = false;           ///< True: look-ups stay unanswered.
    std::map<std::string, std::string> variables, files;

  private:
    friend class FakeLookup;
    bool work() override;
    bool answer_lookups();
    bool report_connects();
    bool report_requests();
    bool flush();

    std::vector<FakeLookup*> lookups_;
    std::size_t reported_ = 0;
    std::size_t reported_requests_ = 0;
};

}  // namespace quorumlock::testing
