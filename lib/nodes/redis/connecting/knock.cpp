#include "lib/nodes/redis/connecting/knock.h"

#include <algorithm>
#include <chrono>
#include <initializer_list>
#include <string>

#include "lib/env/tls.h"

namespace quorumlock::nodes {

namespace {

constexpr Nanos kMinKnockGrace = std::chrono::milliseconds(20);
constexpr Nanos kMaxKnockGrace = std::chrono::seconds(1);

/// TLS writes these as two bytes each, with the high byte first.
std::string tls_numbers(std::initializer_list<std::size_t> numbers) {
    std::string bytes;
    for (const std::size_t number : numbers) {
        bytes += static_cast<char>(number >> 8);
        bytes += static_cast<char>(number & 0xff);
    }
    return bytes;
}

std::string with_length(const std::string& body) { return tls_numbers({body.size()}) + body; }

std::string tls_extension(std::size_t type, const std::string& body) {
    return tls_numbers({type}) + with_length(body);
}

/// A ClientHello of TLS 1.3 without a key share (RFC 8446, 4.2.8). A server must ask for one before
/// it computes anything, and an older server refuses the version. It is valid TLS and names the
/// host, so a firewall or a router that passes our handshakes has no reason to drop it.
std::string hello_without_key(const std::string& host, env::Env& env) {
    constexpr std::size_t kServerName = 0, kGroups = 10, kSignatures = 13, kVersions = 43,
                          kKeyShares = 51;
    constexpr std::size_t kTls10 = 0x0301, kTls12 = 0x0303, kTls13 = 0x0304;
    constexpr char kHandshakeRecord = 22, kClientHello = 1;
    constexpr int kRandomBytes = 32;
    const std::string zero(1, '\0');

    std::string extensions;
    if (!host.empty())
        extensions = tls_extension(kServerName, with_length(zero + with_length(host)));
    // X25519, P-256 and P-384
    extensions += tls_extension(kGroups, with_length(tls_numbers({29, 23, 24})));
    // ECDSA, Ed25519 and RSA
    extensions += tls_extension(
        kSignatures, with_length(tls_numbers({0x0403, 0x0503, 0x0807, 0x0804, 0x0805, 0x0401})));
    extensions += tls_extension(kVersions, '\2' + tls_numbers({kTls13}));
    extensions += tls_extension(kKeyShares, with_length(""));

    std::string hello = tls_numbers({kTls12});
    for (int i = 0; i < kRandomBytes; ++i) hello += static_cast<char>(env.random_u64() & 0xff);
    hello += zero;                                                // no session
    hello += with_length(tls_numbers({0x1301, 0x1302, 0x1303}));  // the ciphers of TLS 1.3
    hello += '\1' + zero;                                         // no compression
    hello += with_length(extensions);
    // A message's length has three bytes.
    return kHandshakeRecord + tls_numbers({kTls10}) +
           with_length(kClientHello + zero + with_length(hello));
}

}  // namespace

Knock::Knock(const env::Endpoint& to, env::Env& env, Events& events)
    : tls_(to.tls), env_(env), events_(events) {
    stream_ = env.connect({to.address, to.port, to.path}, *this);
}

void Knock::on_open() {
    sent_at_ = env_.event_now();
    stream_->reset_at_close();
    stream_->write(hello_without_key(tls_->options().sni, env_));
    events_.on_knock_accepted();
}

void Knock::on_data(const char* /*bytes*/, std::size_t /*size*/) { on_answer(); }

void Knock::on_closed(const Cause& why) {
    if (sent_at_) return on_answer();
    events_.on_knock_failed(why);
}

/// A server that resumes may answer all knocks before its older connections. The longer this knock
/// has waited, the more work has piled up, so they get as long to follow.
void Knock::on_answer() {
    stream_.reset();
    const Instant now = env_.event_now();
    env_.arm(grace_timer_,
             now + std::clamp(now - sent_at_.value_or(now), kMinKnockGrace, kMaxKnockGrace));
}

}  // namespace quorumlock::nodes
