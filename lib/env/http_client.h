// HTTP/1.1 over the streams of an Env. On the loop only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "lib/env/env.h"

namespace quorumlock::env {

/// Parses one HTTP/1.1 response as its bytes arrive. Does no I/O.
class HttpResponse {
  public:
    /// Parses the next bytes. Returns true when no more are needed: the response is complete, or it
    /// is invalid.
    bool take(std::string_view bytes);
    /// The connection has ended.
    void end();

    /// Valid after take() has returned true, or after end(). Points into this object.
    HttpAnswer answer() const;
    /// Whether the connection can carry another request.
    bool keeps_connection() const noexcept { return keep_ && at_ == At::done && !extra_; }

  private:
    enum class At : std::uint8_t {
        status_line,
        header,
        sized_body,
        body_until_end,
        chunk_size,
        chunk,
        chunk_end,
        trailer,
        done,
        failed,
    };

    void take_line(std::string_view line);
    void take_status(std::string_view line);
    void take_header(std::string_view line);
    void take_chunk_size(std::string_view line);
    void end_of_headers();
    std::size_t take_body(std::string_view bytes);
    void fail(std::string why);

    At at_ = At::status_line;
    std::string line_;                     ///< A line that is not complete yet.
    std::size_t head_bytes_ = 0;           ///< All header lines so far.
    std::uint64_t left_ = 0;               ///< Still to come of the body or the chunk.
    std::optional<std::uint64_t> length_;  ///< From Content-Length.
    bool chunked_ = false;
    bool keep_ = true, extra_ = false, cut_ = false;
    int status_ = 0;
    Nanos retry_after_{0};
    std::string type_, body_, why_;
};

/// Each request has a connection to itself, which is kept open for the next request to the same
/// server. A request is sent only once. If its connection fails, the answer says whether the
/// request may have been sent.
class HttpClient {
  public:
    explicit HttpClient(Env& env) noexcept;
    /// Requests in progress get no answer.
    ~HttpClient();
    HttpClient(const HttpClient&) = delete;
    HttpClient& operator=(const HttpClient&) = delete;

    /// See Env::request.
    std::unique_ptr<HttpCall> request(const HttpRequest& request, HttpEvents& events);

  private:
    class Call;
    class Connection;

    void start(Call& call);
    /// A connection to this server is free or gone, so the next call that waits for one can start.
    void start_next(const Endpoint& to);
    void close(Connection& connection) noexcept;

    Env& env_;
    std::vector<Call*> calls_;  ///< Unanswered, oldest first.
    std::vector<std::unique_ptr<Connection>> connections_;
};

}  // namespace quorumlock::env
