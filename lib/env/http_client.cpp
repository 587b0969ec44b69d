#include "lib/env/http_client.h"

#include <algorithm>
#include <charconv>
#include <format>
#include <utility>

#include "lib/base/text.h"

namespace quorumlock::env {

namespace {

constexpr std::size_t kMaxHeadBytes = 64 * 1024;
constexpr std::size_t kMostWords = 200;
/// No server means a longer pause, and this one can be added to any instant.
constexpr std::uint64_t kMostRetryAfterSeconds = 24 * 60 * 60;

}  // namespace

bool HttpResponse::take(std::string_view bytes) {
    while (!bytes.empty() && at_ != At::done && at_ != At::failed) {
        if (at_ == At::sized_body || at_ == At::body_until_end || at_ == At::chunk) {
            bytes.remove_prefix(take_body(bytes));
            continue;
        }
        const std::size_t size = std::min(bytes.find('\n'), bytes.size() - 1) + 1;
        line_ += bytes.substr(0, size);
        bytes.remove_prefix(size);
        head_bytes_ += size;
        if (head_bytes_ > kMaxHeadBytes) {
            fail("its headers have more than 64 KiB");
        } else if (line_.back() == '\n') {
            line_.pop_back();
            if (line_.ends_with('\r')) line_.pop_back();
            take_line(std::exchange(line_, {}));
        }
    }
    extra_ = !bytes.empty();
    return at_ == At::done || at_ == At::failed;
}

void HttpResponse::end() {
    keep_ = false;
    if (at_ == At::done || at_ == At::failed) return;
    if (at_ == At::body_until_end) {
        at_ = At::done;
    } else if (head_bytes_ == 0) {
        fail("the connection was closed before an answer came");
    } else {
        fail("the connection was closed in the middle of the answer");
    }
}

HttpAnswer HttpResponse::answer() const {
    if (at_ != At::done) return {.why = why_, .may_be_sent = true};
    return {.status = status_,
            .content_type = type_,
            .body = body_,
            .cut = cut_,
            .retry_after = retry_after_,
            .may_be_sent = true};
}

void HttpResponse::take_line(std::string_view line) {
    switch (at_) {
        case At::status_line:
            return take_status(line);
        case At::header:
            return line.empty() ? end_of_headers() : take_header(line);
        case At::chunk_size:
            return take_chunk_size(line);
        case At::chunk_end:
            if (!line.empty()) return fail("a chunk of the answer is longer than it says");
            at_ = At::chunk_size;
            return;
        default:  // trailer: its fields are ignored
            if (line.empty()) at_ = At::done;
            return;
    }
}

/// "HTTP/1.1 200 OK"
void HttpResponse::take_status(std::string_view line) {
    const std::string_view digits = cut(cut(line, ' ').after, ' ').before;
    status_ = digits.size() == 3 ? parse_number<int>(digits).value_or(0) : 0;
    const bool understood = line.starts_with("HTTP/1.") && line.find(' ') == 8 && status_ >= 100;
    if (!understood) return fail("this is not an HTTP/1.1 answer: " + std::string(line));
    keep_ = line[7] != '0';
    at_ = At::header;
}

void HttpResponse::take_header(std::string_view line) {
    const auto colon = line.find(':');
    if (colon == line.npos) return;
    const std::string name = lower(line.substr(0, colon));
    const std::string_view value = trimmed(line.substr(colon + 1));
    if (name == "content-type") {
        type_ = value;
    } else if (name == "content-length") {
        const auto length = parse_number<std::uint64_t>(value);
        if (!length || (length_ && length != length_)) {
            return fail("its Content-Length is not a number: " + std::string(value));
        }
        length_ = length;
    } else if (name == "transfer-encoding") {
        chunked_ = lower(value).ends_with("chunked");
    } else if (name == "connection") {
        if (lower(value).find("close") != std::string::npos) keep_ = false;
    } else if (name == "retry-after") {
        const auto seconds = parse_number<std::uint64_t>(value).value_or(0);  // or a date
        retry_after_ = std::chrono::seconds(std::min(seconds, kMostRetryAfterSeconds));
    }
}

void HttpResponse::end_of_headers() {
    if (status_ < 200) {  // "100 Continue": the real response follows
        const std::size_t head_bytes = head_bytes_;
        *this = HttpResponse();
        head_bytes_ = head_bytes;
    } else if (status_ == 204 || status_ == 304) {
        at_ = At::done;
    } else if (chunked_) {
        at_ = At::chunk_size;
    } else if (length_) {
        left_ = *length_;
        at_ = left_ == 0 ? At::done : At::sized_body;
    } else {
        keep_ = false;
        at_ = At::body_until_end;
    }
}

/// The size is hexadecimal. Extensions may follow it.
void HttpResponse::take_chunk_size(std::string_view line) {
    const auto size = parse_number<std::uint64_t>(trimmed(cut(line, ';').before), 16);
    if (!size) return fail("a chunk of the answer has no size: " + std::string(line));
    left_ = *size;
    at_ = left_ == 0 ? At::trailer : At::chunk;
}

std::size_t HttpResponse::take_body(std::string_view bytes) {
    const std::size_t size = at_ == At::body_until_end || left_ > bytes.size()
                                 ? bytes.size()
                                 : static_cast<std::size_t>(left_);
    const std::size_t room = kMaxHttpBody - body_.size();
    body_.append(bytes.substr(0, std::min(size, room)));
    if (size > room) {
        cut_ = true;
        keep_ = false;
        at_ = At::done;
    } else if (at_ != At::body_until_end && (left_ -= size) == 0) {
        at_ = at_ == At::chunk ? At::chunk_end : At::done;
    }
    return size;
}

void HttpResponse::fail(std::string why) {
    at_ = At::failed;
    keep_ = false;
    // The message may repeat bytes from the server, so it is cut and made printable.
    why_ = printable(std::move(why), kMostWords);
}

namespace {

/// With this many connections to one server, further requests wait for a free one.
constexpr int kMostConnections = 64;
/// A connection that was idle for longer is not reused: the server may be about to close it.
constexpr Nanos kMaxIdle = std::chrono::seconds(15);

bool same_place(const Endpoint& a, const Endpoint& b) {
    return a.port == b.port && a.address == b.address && a.path == b.path;
}

std::string text_of(const HttpRequest& request) {
    const bool posts = request.method == HttpRequest::Method::post;
    std::string text = posts ? "POST " : "GET ";
    text += request.target;
    text += " HTTP/1.1\r\nHost: ";
    text += request.host.empty() ? "localhost" : request.host;
    text += "\r\nUser-Agent: quorumlock\r\nAccept: */*\r\n";
    for (const std::string& line : request.headers) text += line + "\r\n";
    if (posts) {
        text += "Content-Type: application/json\r\nContent-Length: " +
                std::to_string(request.body.size()) + "\r\n";
    }
    text += "\r\n";
    if (posts) text += request.body;
    return text;
}

}  // namespace

class HttpClient::Call final : public HttpCall, public Timer {
  public:
    Call(HttpClient& h, const HttpRequest& request, HttpEvents& e)
        : http(&h), events(e), text(text_of(request)), limit(request.time_limit) {
        to.address = request.address;
        to.port = request.port;
        to.path = request.socket_path;
        http->env_.arm(*this, http->env_.event_now() + limit);
    }
    ~Call() override {
        if (http != nullptr) end();
    }

    /// Removes the call from the client, and leaves the connection alone.
    void leave() noexcept {
        http->env_.disarm(*this);
        std::erase(http->calls_, this);
        http = nullptr;
    }
    /// Cancels the call and closes its connection.
    void end() noexcept;

    HttpClient* http;  ///< Null: answered, or the client is gone.
    HttpEvents& events;
    Endpoint to;
    const std::string text;
    const Nanos limit;
    Connection* connection = nullptr;  ///< Null: still waiting for one.

  private:
    void fire() override;
};

class HttpClient::Connection final : private StreamEvents {
  public:
    Connection(HttpClient& http, const Endpoint& to)
        : http_(http), to_(to), stream_(http.env_.connect(to, *this)) {}

    bool leads_to(const Endpoint& to) const { return same_place(to_, to); }
    bool busy() const noexcept { return call_ != nullptr; }
    bool can_serve() const {
        return http_.env_.event_now() - idle_since_ < kMaxIdle && !stream_->ended();
    }
    bool has_sent() const noexcept { return stream_->sent() > sent_before_; }

    void serve(Call& call) {
        call_ = &call;
        call.connection = this;
        response_ = HttpResponse();
        sent_before_ = stream_->accepted();
        if (open_) stream_->write(call.text);
    }

  private:
    void on_open() override {
        open_ = true;
        if (call_ != nullptr) stream_->write(call_->text);
    }
    void on_data(const char* bytes, std::size_t size) override {
        if (call_ == nullptr) return http_.close(*this);  // data without a request
        if (response_.take({bytes, size})) finish();
    }
    void on_closed(const Cause& why) override {
        if (call_ == nullptr) return http_.close(*this);
        if (open_) {
            response_.end();
            return finish();
        }
        const Cause kept = why;
        report({.why = kept.text, .failure = failure_of(kept)}, false);
    }

    void finish() {
        const HttpResponse response = std::move(response_);
        HttpAnswer answer = response.answer();
        answer.may_be_sent = answer.status != 0 || has_sent();
        report(answer, response.keeps_connection());
    }
    /// Frees or closes the connection before it reports the answer, because the callback may send
    /// another request.
    void report(const HttpAnswer& answer, bool keep) {
        HttpClient& http = http_;
        const Endpoint to = to_;
        Call& call = *std::exchange(call_, nullptr);
        call.connection = nullptr;
        call.leave();
        idle_since_ = http.env_.event_now();
        if (!keep) http.close(*this);  // Destroys this.
        http.start_next(to);
        call.events.on_answer(answer);  // May destroy everything.
    }

    HttpClient& http_;
    const Endpoint to_;
    Call* call_ = nullptr;
    bool open_ = false;
    HttpResponse response_;
    std::uint64_t sent_before_ = 0;  ///< Bytes of earlier requests.
    Instant idle_since_{};
    std::unique_ptr<Stream> stream_;
};

void HttpClient::Call::end() noexcept {
    HttpClient& client = *http;
    leave();
    if (connection == nullptr) return;
    client.close(*std::exchange(connection, nullptr));
    client.start_next(to);
}

void HttpClient::Call::fire() {
    const auto ms = std::chrono::duration_cast<std::chrono::milliseconds>(limit);
    const std::string why = std::format("no answer within {} ms", ms.count());
    const bool sent = connection != nullptr && connection->has_sent();
    end();
    // This may destroy the call.
    events.on_answer(
        {.why = why, .timed_out = true, .may_be_sent = sent, .failure = FailureCode::no_answer});
}

HttpClient::HttpClient(Env& env) noexcept : env_(env) {}

HttpClient::~HttpClient() {
    for (Call* const call : calls_) {
        env_.disarm(*call);
        call->http = nullptr;
    }
}

std::unique_ptr<HttpCall> HttpClient::request(const HttpRequest& request, HttpEvents& events) {
    auto call = std::make_unique<Call>(*this, request, events);
    calls_.push_back(call.get());
    start(*call);
    return call;
}

void HttpClient::start(Call& call) {
    int busy = 0;
    for (std::size_t i = connections_.size(); i-- > 0;) {
        Connection& connection = *connections_[i];
        if (!connection.leads_to(call.to)) continue;
        if (connection.busy()) {
            ++busy;
        } else if (connection.can_serve()) {
            return connection.serve(call);
        } else {
            close(connection);
        }
    }
    if (busy >= kMostConnections) return;  // start_next() will start it
    connections_.push_back(std::make_unique<Connection>(*this, call.to));
    connections_.back()->serve(call);
}

void HttpClient::start_next(const Endpoint& to) {
    for (Call* const call : calls_) {
        if (call->connection == nullptr && same_place(call->to, to)) return start(*call);
    }
}

void HttpClient::close(Connection& connection) noexcept {
    std::erase_if(connections_, [&](const auto& one) { return one.get() == &connection; });
}

}  // namespace quorumlock::env
