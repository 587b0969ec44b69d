#include "lib/env/uv_stream.h"

#include <cstring>
#include <memory>
#include <utility>

#include "lib/base/check.h"
#include "lib/env/os/sockets.h"
#include "lib/env/socket.h"

namespace quorumlock::env {

namespace {

/// From this size on, sent bytes are removed from the buffer before all of it has been sent.
constexpr std::size_t kCutBytes = 64 * 1024;

}  // namespace

UvStream::UvStream(UvEnv& env, StreamEvents& events) : env_(&env), events_(events) {
    env_->streams.push_back(this);
}

UvStream::UvStream(UvEnv& env, const Endpoint& to, StreamEvents& events) : UvStream(env, events) {
    start(to);
}

UvStream::~UvStream() { shut(); }

void UvStream::start(const Endpoint& to) {
    if (env_->closing()) return shut();
    Connecting connecting = start_connect(to);
    fd_ = connecting.fd;
    if (fd_ < 0) return fail_later(std::move(connecting.why));
    std::unique_ptr<Watch> made(new Watch{{}, env_, this});
    const int error = uv_poll_init_socket(env_->loop(), &made->poll, fd_);
    if (error != 0) return fail_later(socket_error(-error));
    watch_ = made.release();
    watch_->poll.data = watch_;
    env_->opened(reinterpret_cast<uv_handle_t*>(&watch_->poll));
    if (connecting.open) {
        state_ = State::connected;
        env_->post(*this);
    } else {
        watch();
    }
}

void UvStream::watch() {
    const int events = state_ == State::connecting ? UV_WRITABLE
                       : full_                     ? UV_READABLE | UV_WRITABLE
                                                   : UV_READABLE;
    QL_CHECK(uv_poll_start(&watch_->poll, events, on_poll) == 0);
    env_->watch_changed();
}

void UvStream::on_poll(uv_poll_t* poll, int status, int events) {
    auto* const watch = static_cast<Watch*>(poll->data);
    watch->env->event();
    if (watch->stream == nullptr) return;
    watch->env->guarded([&] {
        try {
            watch->stream->on_ready(status, events);
        } catch (const std::bad_alloc&) {
            // The user has handled only some of the bytes, so nothing may follow them.
            if (watch->stream != nullptr)
                watch->stream->close_now({CauseClass::unreachable, "memory ran out"});
            throw;
        }
    });
}

void UvStream::on_ready(int status, int events) {
    if (state_ == State::connecting) return finish_connect();
    // The socket has an error pending; libuv has stopped watching it.
    if (status < 0) return read_after_error();
    if ((events & UV_WRITABLE) != 0) flush();
    if (state_ == State::open && (events & UV_READABLE) != 0) read_ready();
}

void UvStream::finish_connect() {
    const int error = os::take_socket_error(fd_);
    if (error != 0) return close_now(socket_error(-error));
    if (connected_to_itself(fd_)) return close_now(socket_error(-UV_ECONNREFUSED));
    state_ = State::open;
    watch();
    events_.on_open();
}

void UvStream::run() {
    if (state_ == State::connected) return finish_connect();
    // Data that the server sent before the connection broke may say why.
    if (watch_ == nullptr || read_rest()) close_now(std::move(why_));
}

void UvStream::write(std::string_view bytes) {
    accepted_ += bytes.size();
    // Most writes follow another one in the same turn.
    if (!dirty_ || bytes.size() > buffer_.size() - buffered_) return write_first(bytes);
    char* const to = buffer_.data() + std::exchange(buffered_, buffered_ + bytes.size());
    if (!bytes.empty()) std::memcpy(to, bytes.data(), bytes.size());
}

void UvStream::write_first(std::string_view bytes) {
    QL_CHECK(state_ != State::connecting && state_ != State::connected);
    if (state_ != State::open || bytes.empty()) return;
    if (buffer_sent_ >= kCutBytes && buffer_sent_ >= buffered_ / 2) {
        buffered_ -= buffer_sent_;
        std::memmove(buffer_.data(), buffer_.data() + std::exchange(buffer_sent_, 0), buffered_);
    }
    if (bytes.size() > buffer_.size() - buffered_) buffer_.resize(buffered_ + bytes.size());
    buffered_ += bytes.copy(buffer_.data() + buffered_, bytes.size());
    if (dirty_ || full_) return;
    dirty_ = true;
    env_->dirty.push_back(this);
}

void UvStream::flush() {
    dirty_ = false;
    if (state_ != State::open || buffered_ == 0) return;
    const ssize_t left =
        os::send_bytes(fd_, buffer_.data() + buffer_sent_, buffered_ - buffer_sent_);
    if (left < 0 && left != UV_EAGAIN && left != UV_EINTR)
        return fail_later(socket_error(static_cast<int>(-left)));
    if (left > 0) {
        sent_ += static_cast<std::uint64_t>(left);
        buffer_sent_ += static_cast<std::size_t>(left);
    }
    const bool was_full = full_;
    full_ = buffer_sent_ != buffered_;
    if (!full_) buffered_ = buffer_sent_ = 0;
    if (full_ != was_full) watch();
}

bool UvStream::ended() const noexcept {
    char byte = 0;
    return state_ != State::open || os::receive_bytes(fd_, &byte, 1, MSG_PEEK) != UV_EAGAIN;
}

void UvStream::reset_at_close() noexcept {
    if (fd_ < 0) return;
    const linger none{.l_onoff = 1, .l_linger = 0};
    (void)setsockopt(fd_, SOL_SOCKET, SO_LINGER, reinterpret_cast<const char*>(&none), sizeof none);
}

void UvStream::flush_now() {
    if (dirty_ && env_ != nullptr) std::erase(env_->dirty, this);
    flush();
}

long UvStream::receive() noexcept {
    const ssize_t got = os::receive_bytes(fd_, env_->read_buffer(), UvEnv::kReadBytes);
    env_->new_event();  // read the clock again: these bytes may be newer than the event
    return static_cast<long>(got);
}

/// Reads once per turn, so that one busy stream does not keep the others waiting.
void UvStream::read_ready() {
    const long got = receive();
    if (got == UV_EAGAIN || got == UV_EINTR) return;
    if (got == 0) return close_now(closed_by_server());
    if (got < 0) return close_now(socket_error(static_cast<int>(-got)));
    events_.on_data(env_->read_buffer(), static_cast<std::size_t>(got));
}

/// Reads everything that has arrived. Returns false if the stream was closed meanwhile. Sets why_
/// if it is empty and the end of the stream gives a reason.
bool UvStream::read_rest() {
    const Watch* const watched = watch_;
    for (;;) {
        const long got = receive();
        if (got == UV_EINTR) continue;
        if (got <= 0) {
            if (why_.text.empty() && got == 0) why_ = closed_by_server();
            if (why_.text.empty() && got != UV_EAGAIN) why_ = socket_error(static_cast<int>(-got));
            return true;
        }
        events_.on_data(env_->read_buffer(), static_cast<std::size_t>(got));
        if (watched->stream == nullptr) return false;
    }
}

void UvStream::read_after_error() {
    if (!read_rest()) return;
    if (why_.text.empty()) {
        const int error = os::take_socket_error(fd_);
        if (error == 0) return watch();
        why_ = socket_error(-error);
    }
    close_now(std::move(why_));
}

void UvStream::fail_later(Cause why) {
    state_ = State::failed;
    why_ = std::move(why);
    if (watch_ != nullptr) uv_poll_stop(&watch_->poll);
    env_->post(*this);
}

void UvStream::close_now(Cause why) {
    let_go();
    state_ = State::closed;
    events_.on_closed(why);  // May destroy this.
}

void UvStream::let_go() noexcept {
    env_->unpost(*this);
    if (std::exchange(dirty_, false)) std::erase(env_->dirty, this);
    if (watch_ != nullptr) {
        watch_->stream = nullptr;
        uv_close(reinterpret_cast<uv_handle_t*>(&watch_->poll), [](uv_handle_t* handle) {
            auto* const watch = static_cast<Watch*>(handle->data);
            UvEnv* const env = watch->env;
            delete watch;
            env->gone();
        });
        watch_ = nullptr;
    }
    if (fd_ >= 0) os::close_socket(std::exchange(fd_, -1));
}

void UvStream::shut() noexcept {
    if (env_ == nullptr) return;
    let_go();
    state_ = State::closed;
    std::erase(env_->streams, this);
    env_ = nullptr;
}

}  // namespace quorumlock::env
