#include "lib/env/tls_stream.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "lib/base/cause_parts.h"
#include "lib/base/check.h"
#include "lib/env/socket.h"

namespace quorumlock::env {

namespace {

/// Limit for handshake data. A real server's whole part of a handshake is smaller.
constexpr std::size_t kMostArrived = 256 * 1024;

}  // namespace

TlsStream::TlsStream(UvEnv& env, const Endpoint& to, StreamEvents& events)
    : env_(&env), events_(events), server_(to.tls), lower_(env, to, *this) {
    env.streams.push_back(this);
}

TlsStream::~TlsStream() {
    say_goodbye();
    shut();
}

/// Sends close_notify, but only if nothing else is waiting to be sent. Bytes that had not been sent
/// when the user destroyed the stream were reported as unsent, so they must not be sent now.
void TlsStream::say_goodbye() noexcept try {
    if (state_ != State::open || lower_.sent() != lower_.accepted()) return;
    filter_->end();
    lower_.flush_now();
} catch (const std::bad_alloc&) {  // Only the text of a failed write allocates.
}

void TlsStream::shut() noexcept {
    if (env_ == nullptr) return;
    std::erase(env_->streams, this);
    env_->handshakes.remove(*this);
    if (std::exchange(dirty_, false)) std::erase(env_->dirty, this);
    state_ = State::closed;
    lower_.shut();
    filter_.reset();
    env_ = nullptr;
}

// ---- handshake: each step is a task, so that many at once do not hold up the loop ----

void TlsStream::on_open() {
    state_ = State::handshaking;
    env_->handshakes.push(*this);
    events_.on_accepted();
}

void TlsStream::on_data(const char* bytes, std::size_t size) {
    if (state_ == State::open) return decrypt({bytes, size});
    if (state_ != State::handshaking) return;
    const std::size_t room = kMostArrived - std::min(arrived_.size(), kMostArrived);
    arrived_.append(bytes, std::min(size, room));
    env_->handshakes.push(*this);
}

void TlsStream::on_closed(const Cause& why) {
    // Data that arrived before may say why.
    cut_off_ = true;
    why_ = why;
    switch (state_) {
        case State::connecting:
            return close(why);
        case State::handshaking:
        case State::failed:
            return env_->handshakes.push(*this);
        case State::open:
            return close(with_lead("broken off without TLS's close_notify: ", why_));
        case State::closed:
            break;
    }
}

void TlsStream::run() {
    if (state_ == State::handshaking) {
        step();
    } else if (state_ == State::failed) {
        close(filter_->cause());
    }
}

bool TlsStream::prepare() {
    if (filter_) return true;
    if (std::string why = env_->tls_contexts.renew(*server_); !why.empty()) {
        close({CauseClass::rejected, std::move(why)});
        return false;
    }
    TlsFilter::Wire& wire = *this;
    filter_.emplace(*server_, wire);
    return true;
}

void TlsStream::step() {
    if (!prepare()) return;
    filter_->feed(arrived_);
    const TlsFilter::State now = filter_->handshake();
    if (now == TlsFilter::State::failed) {
        lower_.flush_now();  // sends the alert that says why
        return close(filter_->cause());
    }
    if (now == TlsFilter::State::open) {
        const std::string after(filter_->rest());
        arrived_ = {};
        state_ = State::open;
        const std::weak_ptr alive = alive_;
        events_.on_open();
        if (alive.expired()) return;
        try {
            if (state_ == State::open && !after.empty()) decrypt(after);
        } catch (const std::bad_alloc&) {
            // The user has handled only some of the bytes, so nothing may follow them.
            if (!alive.expired() && state_ == State::open)
                close({CauseClass::unreachable, "memory ran out"});
            throw;
        }
        return;
    }
    if (cut_off_ || now == TlsFilter::State::ended) {
        if (why_.text.empty()) why_ = {CauseClass::unreachable, "by the server"};
        return close(with_lead("closed during the TLS handshake: ", why_,
                               FailureCode::closed_in_tls_handshake));
    }
    if (arrived_.size() >= kMostArrived) {
        return close(
            {CauseClass::unreachable, "the server sends too much data during the TLS handshake"});
    }
    arrived_.clear();
}

// ---- open ----

void TlsStream::put(const char* bytes, std::size_t size) { lower_.write({bytes, size}); }

void TlsStream::write(std::string_view bytes) {
    QL_CHECK(state_ != State::connecting && state_ != State::handshaking);
    accepted_ += bytes.size();
    if (state_ != State::open || bytes.empty()) return;
    plain_.append(bytes);
    if (!std::exchange(dirty_, true)) env_->dirty.push_back(this);
}

void TlsStream::flush() {
    dirty_ = false;
    if (state_ != State::open) return;
    sent_ = sent();
    std::erase_if(marks_, [&](const Mark& mark) { return mark.plain <= sent_; });
    std::uint64_t end = accepted_ - plain_.size();
    std::string_view rest = plain_;
    while (!rest.empty()) {
        const auto record = rest.substr(0, TlsFilter::kRecordBytes);
        if (!filter_->write(record)) {
            state_ = State::failed;
            return env_->handshakes.push(*this);
        }
        end += record.size();
        marks_.push_back({lower_.accepted(), end});
        rest.remove_prefix(record.size());
    }
    plain_.clear();
}

std::uint64_t TlsStream::sent() const noexcept {
    std::uint64_t plain = sent_;
    for (const Mark& mark : marks_) {
        if (mark.wire > lower_.sent()) break;
        plain = mark.plain;
    }
    return plain;
}

void TlsStream::decrypt(std::string_view wire) {
    const std::weak_ptr alive = alive_;
    filter_->feed(wire);
    char plain[TlsFilter::kRecordBytes];
    while (const std::size_t got = filter_->read(plain, sizeof plain)) {
        events_.on_data(plain, got);
        if (alive.expired()) return;
        if (state_ != State::open) break;
    }
    if (state_ != State::open) return;
    if (filter_->state() == TlsFilter::State::failed) {
        close(filter_->cause());
    } else if (filter_->state() == TlsFilter::State::ended) {
        close(closed_by_server());
    }
}

/// `why` is a copy, because it may belong to the filter.
void TlsStream::close(Cause why) {
    shut();
    if (why.kind == CauseClass::rejected) {
        events_.on_rejected(why);  // May destroy this.
    } else {
        events_.on_closed(why);
    }
}

}  // namespace quorumlock::env
