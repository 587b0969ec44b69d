#include "benchmarks/floor_client.h"

#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <chrono>
#include <cstdio>
#include <cstring>
#include <ctime>
#include <thread>

#include "benchmarks/floor_socket.h"

namespace quorumlock::benchmarks {

namespace {

std::int64_t now_nanos() {
    timespec t{};
    clock_gettime(CLOCK_MONOTONIC, &t);
    return t.tv_sec * std::int64_t{1'000'000'000} + t.tv_nsec;
}

std::uint64_t next_random(std::uint64_t& state) {
    state += 0x9e3779b97f4a7c15U;
    std::uint64_t z = state;
    z = (z ^ (z >> 30)) * 0xbf58476d1ce4e5b9U;
    z = (z ^ (z >> 27)) * 0x94d049bb133111ebU;
    return z ^ (z >> 31);
}

void write_hex(char* out, std::uint64_t value) {
    constexpr char kDigits[] = "0123456789abcdef";
    for (int i = 0; i < 16; ++i, value >>= 4) out[i] = kDigits[value & 15];
}

/// Replies with the fencing token, or 0. A counter that exists goes before the proposal, so tokens
/// grow as long as the clients' clocks differ by less than its lifetime.
constexpr std::string_view kTakeAndPropose = R"(
local lock, counter, owner, proposal = KEYS[1], KEYS[2], ARGV[1], ARGV[2]
if redis.call('SET', lock, owner, 'NX', 'PX', '30000') then
    local is_new = redis.call('SET', counter, proposal, 'NX', 'PX', '120000')
    return is_new and tonumber(proposal) or redis.call('INCR', counter)
end
return 0)";
constexpr std::string_view kDeleteIfOwned =
    "return redis.call('GET', KEYS[1]) == ARGV[1] and redis.call('DEL', KEYS[1]) or 0";
constexpr std::string_view kAccepts =
    "return type(redis.pcall(unpack(ARGV))) == 'number' and 1 or 0";

}  // namespace

FloorClient::FloorClient(FloorOptions options) : options_(std::move(options)) {
    quorum_ = static_cast<int>(options_.nodes.size()) / 2 + 1;
    random_ =
        static_cast<std::uint64_t>(now_nanos()) ^ (static_cast<std::uint64_t>(getpid()) << 32);
    // Names as long as those of `quorumlock bench`, and like them unique to this run.
    char run[9];
    std::snprintf(run, sizeof run, "%08x", static_cast<unsigned>(next_random(random_)));
    for (int i = 0; i < options_.workers; ++i) {
        const std::string stem = "bench:" + std::string(run) + ":" + std::to_string(i);
        Worker& worker = workers_.emplace_back(
            cli::BenchNames(stem, options_.reuse_names, options_.pause_ms > 0));
        worker.started.resize(static_cast<std::size_t>(options_.in_a_row));
    }
}

FloorClient::~FloorClient() {
    for (auto& connection : connections_) close(connection.fd);
    if (epoll_ >= 0) close(epoll_);
}

void FloorClient::connect() {
    epoll_ = epoll_create1(EPOLL_CLOEXEC);
    connections_.resize(options_.nodes.size());
    for (std::size_t i = 0; i < connections_.size(); ++i) {
        auto& connection = connections_[i];
        connection.fd = connect_node(options_.nodes[i]);
        const int fd = connection.fd;
        acquire_sha_ = ask_blocking(fd, {"SCRIPT", "LOAD", kTakeAndPropose});
        release_sha_ = ask_blocking(fd, {"SCRIPT", "LOAD", kDeleteIfOwned});
        if (ask_blocking(fd, {"EVAL", kAccepts, "0", "DELEX", "bench:", "IFEQ", "-"}) == "1") {
            connection.release = Release::delex;
        } else if (ask_blocking(fd, {"EVAL", kAccepts, "0", "DELIFEQ", "bench:", "-"}) == "1") {
            connection.release = Release::delifeq;
        }
        make_non_blocking(connection.fd);
        // A node may fall far behind, so the queue grows if necessary.
        connection.ring.resize(1024);
        epoll_event event{};
        event.events = EPOLLIN;
        event.data.u64 = i;
        epoll_ctl(epoll_, EPOLL_CTL_ADD, connection.fd, &event);
    }
}

void FloorClient::encode_acquire(const Worker& worker) {
    const std::string_view owner(worker.token.data(), worker.token.size());
    request_.clear();
    if (!options_.fence) {
        return append_command(request_, {"SET", worker.name, owner, "NX", "PX", "30000"});
    }
    counter_.assign("floor:fence:{").append(worker.name).append("}");
    const auto wall_clock = std::chrono::system_clock::now().time_since_epoch();
    char digits[20];
    const std::string_view proposal(digits, std::to_chars(digits, digits + sizeof digits,
                                                          wall_clock / std::chrono::microseconds(1))
                                                .ptr);
    append_command(request_,
                   {"EVALSHA", acquire_sha_, "2", worker.name, counter_, owner, proposal});
}

void FloorClient::encode_release(const Worker& worker, Release release) {
    const std::string_view owner(worker.token.data(), worker.token.size());
    request_.clear();
    switch (release) {
        case Release::script:
            return append_command(request_, {"EVALSHA", release_sha_, "1", worker.name, owner});
        case Release::delex:
            return append_command(request_, {"DELEX", worker.name, "IFEQ", owner});
        case Release::delifeq:
            return append_command(request_, {"DELIFEQ", worker.name, owner});
    }
}

void FloorClient::start_cycle(std::uint32_t index, std::int64_t now) {
    auto& worker = workers_[index];
    if (!worker.active) ++active_;
    worker.active = true;
    worker.releasing = false;
    worker.started[worker.begun++ % worker.started.size()] = now;
    ++begun_;
    pause(worker);
    worker.name = worker.names.next();
    write_hex(worker.token.data(), next_random(random_));
    write_hex(worker.token.data() + 16, next_random(random_));
    ask_all(index);
}

void FloorClient::pause(Worker& worker) {
    if (options_.pause_ms == 0) return;
    const std::int64_t before = now_nanos();
    std::this_thread::sleep_for(std::chrono::milliseconds(options_.pause_ms));
    const std::int64_t slept = now_nanos() - before;
    for (std::int64_t& started : worker.started) started += slept;
}

void FloorClient::ask_all(std::uint32_t index) {
    auto& worker = workers_[index];
    ++worker.turn;
    worker.yes = worker.answered = 0;
    if (!worker.releasing) encode_acquire(worker);
    const Connection* previous = nullptr;
    for (auto& connection : connections_) {
        if (worker.releasing && (previous == nullptr || previous->release != connection.release)) {
            encode_release(worker, connection.release);
        }
        previous = &connection;
        connection.out += request_;
        if (connection.tail - connection.head == connection.ring.size()) {
            std::vector<Expected> larger(connection.ring.size() * 2);
            const std::size_t count = connection.ring.size();
            for (std::size_t i = 0; i < count; ++i) {
                larger[i] = connection.ring[(connection.head + i) & (count - 1)];
            }
            connection.head = 0;
            connection.tail = count;
            connection.ring.swap(larger);
        }
        connection.ring[connection.tail++ & (connection.ring.size() - 1)] = {index, worker.turn};
    }
}

void FloorClient::on_reply(Connection& connection, bool yes) {
    if (connection.head == connection.tail) fail("a node answers what was not asked");
    const Expected expected = connection.ring[connection.head++ & (connection.ring.size() - 1)];
    auto& worker = workers_[expected.worker];
    if (expected.turn != worker.turn) return;
    ++worker.answered;
    if (yes) ++worker.yes;
    const int left = static_cast<int>(connections_.size()) - worker.answered;
    if (worker.yes >= quorum_) {
        step_done(expected.worker, true);
    } else if (worker.yes + left < quorum_) {
        step_done(expected.worker, false);
    }
}

void FloorClient::step_done(std::uint32_t index, bool won) {
    auto& worker = workers_[index];
    if (worker.releasing || !won) {
        cycle_done(index, won);
        return;
    }
    worker.releasing = true;
    pause(worker);
    ask_all(index);
}

void FloorClient::cycle_done(std::uint32_t index, bool won) {
    auto& worker = workers_[index];
    const std::int64_t now = now_nanos();
    ++finished_;
    if (counting_) {
        if (won) {
            ++report_.cycles;
            // The oldest start time in the ring. The next cycle overwrites it.
            const std::int64_t from = worker.started[worker.begun % worker.started.size()];
            if (from >= counted_from_) report_.latency.add(now - from);
        } else {
            ++report_.errors;
        }
    } else if (finished_ >= options_.warmup) {
        begin_counting(now);
    }
    const bool more = options_.cycles > 0 ? begun_ < options_.warmup + options_.cycles
                                          : !counting_ || now < deadline_;
    if (more) {
        start_cycle(index, now);
    } else {
        worker.active = false;
        --active_;
    }
}

void FloorClient::begin_counting(std::int64_t now) {
    counting_ = true;
    counted_from_ = now;
    deadline_ = now + static_cast<std::int64_t>(options_.seconds * 1e9);
    cpu_from_ = cli::process_cpu_us();
}

void FloorClient::receive(Connection& connection) {
    char buffer[65536];
    const ssize_t got = recv(connection.fd, buffer, sizeof(buffer), 0);
    if (got <= 0) {
        if (got < 0 && (errno == EAGAIN || errno == EINTR)) return;
        fail("a node closed the connection");
    }
    std::string_view bytes(buffer, static_cast<std::size_t>(got));
    if (!connection.in.empty()) {
        connection.in.append(bytes);
        bytes = connection.in;
    }
    std::size_t at = 0;
    while (at < bytes.size()) {
        const auto* end =
            static_cast<const char*>(std::memchr(bytes.data() + at, '\n', bytes.size() - at));
        if (end == nullptr) break;
        // Every reply is one line. +OK and a number above 0 mean yes.
        on_reply(connection, bytes[at] == '+' || (bytes[at] == ':' && bytes[at + 1] != '0'));
        at = static_cast<std::size_t>(end - bytes.data()) + 1;
    }
    const std::string rest(bytes.substr(at));
    connection.in = rest;
}

void FloorClient::flush(Connection& connection) {
    if (connection.out.empty()) return;
    const ssize_t sent =
        send(connection.fd, connection.out.data(), connection.out.size(), MSG_NOSIGNAL);
    if (sent < 0) {
        if (errno != EAGAIN && errno != EINTR) fail("a node closed the connection");
        return;
    }
    connection.out.erase(0, static_cast<std::size_t>(sent));
}

bool FloorClient::turn(int most_ms) {
    epoll_event events[64];
    for (auto& connection : connections_) flush(connection);
    const int count = epoll_wait(epoll_, events, 64, most_ms);
    for (int i = 0; i < count; ++i) receive(connections_[events[i].data.u64]);
    return count != 0;
}

cli::BenchReport FloorClient::run() {
    const std::int64_t start = now_nanos();
    if (options_.warmup == 0) begin_counting(start);
    for (std::uint32_t i = 0; i < workers_.size(); ++i) start_cycle(i, start);
    while (active_ > 0) turn(-1);
    report_.seconds = static_cast<double>(now_nanos() - counted_from_) / 1e9;
    report_.cpu_us = cli::process_cpu_us() - cpu_from_;
    report_.rss_kib = cli::resident_kib();
    report_.mode = "floor";
    // A slow server still has to read its releases, otherwise its keys would stay.
    const auto expects_replies = [](const Connection& connection) {
        return connection.head != connection.tail;
    };
    while (std::any_of(connections_.begin(), connections_.end(), expects_replies) && turn(1000)) {
    }
    return report_;
}

}  // namespace quorumlock::benchmarks
