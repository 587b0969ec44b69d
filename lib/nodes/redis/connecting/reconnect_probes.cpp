#include "lib/nodes/redis/connecting/reconnect_probes.h"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <string_view>
#include <utility>
#include <vector>

#include "lib/nodes/redis/redis_errors.h"
#include "lib/resp/writer.h"

namespace quorumlock::nodes {

namespace {

constexpr std::size_t kMaxPingReply = 4096;
/// Less than the pause between the probes of a long outage, which therefore keeps only one.
constexpr Nanos kSlowAnswer = std::chrono::seconds(10);

}  // namespace

class ReconnectProbes::ReconnectProbe final : private DialerEvents {
  public:
    ReconnectProbe(ReconnectProbes& all, const std::shared_ptr<env::TlsServer>& tls,
                   const std::vector<std::string>& spared, bool knocks_first)
        : all_(all) {
        DialerEvents& self = *this;
        dialer_ = std::make_unique<Dialer>(all.uri_, all.limit_, all.env_, self);
        dialer_->keep_accepted();
        dialer_->set_knocks_first(knocks_first);
        dialer_->dial_except(tls, spared);
    }
    ~ReconnectProbe() {
        if (dialer_ && dialer_->stream() != nullptr) dialer_->stream()->reset_at_close();
    }
    bool is_unanswered() const { return !dialer_->accepted(); }
    bool awaits_knock() const { return dialer_->awaits_knock(); }
    /// Giving it up wastes neither a TLS handshake nor an answer.
    bool is_cheap() const {
        return !all_.uri_.tls || (awaits_knock() && !dialer_->has_answered_knock());
    }
    bool uses(const Dialer& dialer) const { return dialer_.get() == &dialer; }
    bool is_overdue() const { return all_.env_.event_now() - started_at_ >= kSlowAnswer; }

  private:
    void on_dialing() override {}
    void on_knock_answered() override { all_.note_knock_answered(); }
    void on_accepted_by(const std::string& address) override {
        all_.note_accepted(address, *dialer_);
        if (!all_.events_.silent_dialer().accepted()) overtake();
    }
    /// No password is needed, because an error is a reply too.
    void on_open() override {
        if (all_.events_.silent_dialer().stream() == nullptr) return overtake();
        had_handshake_ = all_.uri_.tls.has_value();
        dialer_->stream()->write(resp::command({"PING"}));
    }
    void on_data(const char* bytes, std::size_t size) override {
        had_handshake_ = true;
        reply_.append(bytes, size);
        const std::size_t end = reply_.find('\n');
        if (end == std::string::npos && reply_.size() < kMaxPingReply) return;
        // Further bytes would be taken for replies to later commands. A full server hangs up next.
        const bool is_usable = end + 1 == reply_.size() && (reply_[0] == '+' || reply_[0] == '-') &&
                               classify(reply_.substr(1)).what != ServerError::max_clients;
        if (is_usable) return overtake();
        all_.remove(*this);
    }
    void on_closed(const Cause& /*why*/) override {
        // A proxy without a server hangs up like this. Holders must notice its return at once (G5).
        if (dialer_->accepted() && !had_handshake_)
            all_.pacer_.stop_sparing(dialer_->endpoint().address);
        if (had_handshake_ || !dialer_->try_next()) all_.remove(*this);
    }
    void on_rejected(const Cause& /*why*/) override { all_.remove(*this); }

    void overtake() {
        ReconnectProbes& all = all_;
        std::unique_ptr<Dialer> dialer = std::move(dialer_);
        all.stop();  // destroys this
        all.events_.on_overtaken(std::move(dialer));
    }

    ReconnectProbes& all_;
    const Instant started_at_ = all_.env_.event_now();
    std::unique_ptr<Dialer> dialer_;
    std::string reply_;
    bool had_handshake_ = false;
};

ReconnectProbes::ReconnectProbes(const NodeUri& uri, Nanos limit, env::Env& env,
                                 ReconnectPacer& pacer, Events& events)
    : uri_(uri), limit_(limit), env_(env), pacer_(pacer), events_(events) {}

ReconnectProbes::~ReconnectProbes() = default;

void ReconnectProbes::stop() { probes_.clear(); }

void ReconnectProbes::remove(const ReconnectProbe& probe) {
    probes_.remove_if([&probe](const ReconnectProbe& each) { return &each == &probe; });
}

void ReconnectProbes::note_accepted(const std::string& address, const Dialer& by) {
    // The kernel would send their connects again, and the server would pay for each of them.
    probes_.remove_if([](const ReconnectProbe& each) { return each.is_unanswered(); });
    // Each fills a place in a proxy, so only a service that needs this server keeps them all.
    // Others keep the previous one, because a slow server may not answer within one pause.
    if (!pacer_.is_urged(env_.event_now())) {
        const auto may_go = [&](const ReconnectProbe& it) { return it.is_cheap() && !it.uses(by); };
        for (auto left = std::ranges::count_if(probes_, may_go); left > 1; --left)
            probes_.erase(std::ranges::find_if(probes_, may_go));
        probes_.remove_if([&](const ReconnectProbe& it) { return may_go(it) && it.is_overdue(); });
    }
    if (by.awaits_knock()) return pacer_.spare_after_knock(address, env_.event_now());
    pacer_.spare(address, env_.event_now());
}

void ReconnectProbes::note_knock_answered() {
    // The server needs only one handshake, however many knocks it answers.
    probes_.remove_if([](const ReconnectProbe& each) { return each.awaits_knock(); });
    pacer_.on_knock_answered(env_.event_now());
}

void ReconnectProbes::note_progress() {
    stop();
    pacer_.postpone_probe(env_.event_now());
}

void ReconnectProbes::start(const std::shared_ptr<env::TlsServer>& tls, bool knocks_first) {
    const std::vector<std::string>& spared =
        pacer_.begin_probe(events_.silent_dialer().accepted(), env_.event_now());
    // A numeric host has no other address, and neither has a unix socket.
    const auto is_only = [this](const std::string& it) { return it.empty() || it == uri_.host; };
    if (std::ranges::any_of(spared, is_only)) return;
    // The oldest unanswered probe keeps its time limit, because the name service may just be slow.
    if (std::ranges::count_if(probes_, &ReconnectProbe::is_unanswered) > 1) probes_.pop_back();
    probes_.emplace_back(*this, tls, spared, knocks_first);
}

}  // namespace quorumlock::nodes
