// quorumlock_delay MICROSECONDS URI...: a TCP proxy that adds this time to every round trip, half
// in each direction. It prints one loopback port for each server, and exits when its input ends.
//
// For each line of input, it prints the number of successive round trips so far. A request counts
// as the successor of every reply that was delivered before it, so parallel requests count once.
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <chrono>
#include <cstdint>
#include <cstdio>
#include <deque>
#include <memory>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "benchmarks/floor_socket.h"

namespace quorumlock::benchmarks {
namespace {

using Clock = std::chrono::steady_clock;

/// A client's connection and ours to its server. It lives until its last bytes are delivered.
struct Link {
    Link(int client_fd, int server_fd) : client(client_fd), server(server_fd) {}
    Link(const Link&) = delete;
    Link& operator=(const Link&) = delete;
    ~Link() {
        close(client);
        close(server);
    }

    const int client, server;
    std::uint64_t round_trip = 0;  ///< Of the last request that the server has received.
};

struct Delayed {
    Clock::time_point due;
    std::shared_ptr<Link> link;
    bool is_request = false;
    std::uint64_t round_trip = 0;
    std::string bytes;
};

class DelayProxy {
  public:
    explicit DelayProxy(Clock::duration one_way) : one_way_(one_way) {
        watch(STDIN_FILENO);
        watch(timer_);
    }

    /// Returns the port that leads to this server.
    int listen_for(std::string uri) {
        sockaddr_in address{};
        address.sin_family = AF_INET;
        address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
        auto* const generic = reinterpret_cast<sockaddr*>(&address);
        socklen_t size = sizeof address;
        const int fd = socket(AF_INET, SOCK_STREAM, 0);
        if (fd < 0 || bind(fd, generic, size) != 0 || listen(fd, SOMAXCONN) != 0 ||
            getsockname(fd, generic, &size) != 0) {
            fail("cannot listen on a loopback port");
        }
        listeners_[fd] = std::move(uri);
        watch(fd);
        return ntohs(address.sin_port);
    }

    void run() {
        for (std::array<epoll_event, 64> events{};;) {
            const int count = epoll_wait(epoll_, events.data(), events.size(), -1);
            for (int i = 0; i < count; ++i) {
                const int fd = events[static_cast<std::size_t>(i)].data.fd;
                if (fd == STDIN_FILENO && !report()) return;
                if (listeners_.contains(fd)) accept_on(fd);
                if (links_.contains(fd)) receive(fd);
            }
            deliver();
        }
    }

  private:
    void watch(int fd) const {
        epoll_event event{.events = EPOLLIN, .data = {.fd = fd}};
        if (epoll_ctl(epoll_, EPOLL_CTL_ADD, fd, &event) == 0) return;
        fail(fd == STDIN_FILENO ? "the input must be a pipe or a terminal" : "epoll_ctl failed");
    }

    /// Returns false at the end of the input.
    bool report() const {
        char byte = 0;
        if (read(STDIN_FILENO, &byte, 1) != 1) return false;
        if (byte == '\n') std::puts(std::to_string(round_trips_).c_str());
        return std::fflush(stdout) == 0;
    }

    void accept_on(int listener) {
        const int client = accept(listener, nullptr, nullptr);
        if (client < 0) fail("cannot accept a connection");
        const int one = 1;
        setsockopt(client, IPPROTO_TCP, TCP_NODELAY, &one, sizeof one);
        const auto link = std::make_shared<Link>(client, connect_node(listeners_[listener]));
        for (const int fd : {link->client, link->server}) {
            links_[fd] = link;
            watch(fd);
        }
    }

    void receive(int fd) {
        const std::shared_ptr<Link> link = links_[fd];
        const ssize_t size = recv(fd, buffer_.data(), buffer_.size(), 0);
        if (size <= 0) {
            for (const int each : {link->client, link->server}) {
                epoll_ctl(epoll_, EPOLL_CTL_DEL, each, nullptr);
                links_.erase(each);
            }
            return;
        }
        const bool is_request = fd == link->client;
        queue_.push_back({Clock::now() + one_way_, link, is_request,
                          is_request ? round_trips_ + 1 : link->round_trip,
                          std::string(buffer_.data(), static_cast<std::size_t>(size))});
    }

    /// Sends what is due, and sets the timer for the rest.
    void deliver() {
        for (; !queue_.empty() && queue_.front().due <= Clock::now(); queue_.pop_front()) {
            const Delayed& next = queue_.front();
            std::uint64_t& reached = next.is_request ? next.link->round_trip : round_trips_;
            reached = std::max(reached, next.round_trip);
            // receive() notices a connection that has failed.
            (void)send(next.is_request ? next.link->server : next.link->client, next.bytes.data(),
                       next.bytes.size(), MSG_NOSIGNAL);
        }
        const Clock::time_point due = queue_.empty() ? Clock::time_point() : queue_.front().due;
        if (std::exchange(armed_for_, due) == due) return;
        const std::int64_t nanos = due.time_since_epoch() / std::chrono::nanoseconds(1);
        const itimerspec when{{}, {nanos / 1'000'000'000, nanos % 1'000'000'000}};
        timerfd_settime(timer_, TFD_TIMER_ABSTIME, &when, nullptr);
    }

    const Clock::duration one_way_;
    const int epoll_ = epoll_create1(0);
    const int timer_ = timerfd_create(CLOCK_MONOTONIC, 0);
    Clock::time_point armed_for_;
    std::unordered_map<int, std::string> listeners_;
    std::unordered_map<int, std::shared_ptr<Link>> links_;
    std::deque<Delayed> queue_;  ///< In the order of `due`, because all delays are equal.
    std::uint64_t round_trips_ = 0;
    std::array<char, 65536> buffer_{};
};

}  // namespace
}  // namespace quorumlock::benchmarks

int main(int argc, char** argv) {
    const std::vector<std::string_view> words(argv + 1, argv + argc);
    const std::string_view number = words.size() < 2 ? "" : words[0];
    std::uint32_t microseconds = 0;
    const char* const end = number.data() + number.size();
    const auto parsed = std::from_chars(number.data(), end, microseconds);
    if (parsed.ec != std::errc() || parsed.ptr != end) {
        std::fputs("usage: quorumlock_delay MICROSECONDS URI...\n", stderr);
        return 64;
    }
    quorumlock::benchmarks::DelayProxy proxy(std::chrono::microseconds(microseconds / 2));
    for (std::size_t i = 1; i < words.size(); ++i) {
        std::printf("%d ", proxy.listen_for(std::string(words[i])));
    }
    std::puts("");
    std::fflush(stdout);
    proxy.run();
}
