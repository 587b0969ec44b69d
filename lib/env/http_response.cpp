#include "lib/env/http_response.h"

#include <algorithm>
#include <charconv>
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
    HttpAnswer answer;
    answer.may_be_sent = true;
    answer.why = why_;
    if (at_ != At::done) return answer;
    answer.status = status_;
    answer.content_type = type_;
    answer.body = body_;
    answer.cut = cut_;
    answer.retry_after = retry_after_;
    return answer;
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

}  // namespace quorumlock::env
