#include "lib/env/http_client.h"

#include <gtest/gtest.h>

#include <string>

namespace quorumlock::env {
namespace {

/// The answer to these bytes. It must be the same, however they are split.
std::string read(std::string_view bytes, bool ended = false) {
    std::string answers[2];
    for (const std::size_t piece : {bytes.size(), std::size_t{1}}) {
        HttpResponse response;
        bool done = false;
        std::size_t at = 0;
        for (; at < bytes.size() && !done; at += piece) {
            done = response.take(bytes.substr(at, piece));
        }
        if (!done && ended) response.end();
        const HttpAnswer answer = response.answer();
        answers[piece == 1] = !done && !ended ? "not complete"
                              : answer.status == 0
                                  ? "failed: " + std::string(answer.why)
                                  : std::to_string(answer.status) + " " + std::string(answer.body) +
                                        (response.keeps_connection() ? ", keeps" : "");
    }
    EXPECT_EQ(answers[0], answers[1]);
    return answers[0];
}

TEST(HttpResponse, ends_where_its_headers_say) {
    EXPECT_EQ(read("HTTP/1.1 200 OK\r\nContent-Length: 3\r\n\r\nabc"), "200 abc, keeps");
    EXPECT_EQ(read("HTTP/1.1 200 OK\r\ncontent-length:3\r\n\r\nab"), "not complete");
    EXPECT_EQ(read("HTTP/1.1 204 No Content\r\n\r\n"), "204 , keeps");
    EXPECT_EQ(read("HTTP/1.1 200 OK\r\n\r\nabc", true), "200 abc");
    EXPECT_EQ(read("HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: 1\r\n\r\na"), "200 a");
    EXPECT_EQ(read("HTTP/1.0 200\nContent-Length: 1\n\na"), "200 a");
    EXPECT_EQ(read("HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 500 No\r\nContent-Length: 0\r\n\r\n"),
              "500 , keeps");
}

TEST(HttpResponse, may_come_in_chunks) {
    const std::string head = "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n";
    EXPECT_EQ(read(head + "3\r\nabc\r\nA;x=y\r\n0123456789\r\n0\r\nTrailer: x\r\n\r\n"),
              "200 abc0123456789, keeps");
    EXPECT_EQ(read(head + "3\r\nabc\r\n", true),
              "failed: the connection was closed in the middle of the answer");
    EXPECT_EQ(read(head + "xyz\r\n"), "failed: a chunk of the answer has no size: xyz");
    EXPECT_EQ(read(head + "1\r\nabc\r\n"), "failed: a chunk of the answer is longer than it says");
}

TEST(HttpResponse, that_makes_no_sense_is_a_failure) {
    EXPECT_EQ(read("SSH-2.0-x\r\n"), "failed: this is not an HTTP/1.1 answer: SSH-2.0-x");
    EXPECT_EQ(read("HTTP/1.1 2x0 OK\r\n"),
              "failed: this is not an HTTP/1.1 answer: HTTP/1.1 2x0 OK");
    EXPECT_EQ(read("HTTP/1.1 200 OK\r\nContent-Length: -1\r\n"),
              "failed: its Content-Length is not a number: -1");
    EXPECT_EQ(read("HTTP/1.1 200 OK\r\nContent-Length: 1\r\nContent-Length: 2\r\n"),
              "failed: its Content-Length is not a number: 2");
    EXPECT_EQ(read("", true), "failed: the connection was closed before an answer came");
}

}  // namespace
}  // namespace quorumlock::env
