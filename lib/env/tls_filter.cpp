#include "lib/env/tls_filter.h"

#include <uv.h>

#include <algorithm>
#include <cstring>
#include <format>
#include <utility>

#include <openssl/bio.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509_vfy.h>
#include <openssl/x509v3.h>

#include "lib/base/cause_parts.h"
#include "lib/base/check.h"
#include "lib/base/text.h"
#include "lib/env/tls_files.h"

namespace quorumlock::env {

namespace {

constexpr std::size_t kMostNames = 5;

std::string address_text(const ASN1_OCTET_STRING* address) {
    char text[INET6_ADDRSTRLEN] = "?";
    if (const int size = ASN1_STRING_length(address); size == 4 || size == 16) {
        uv_inet_ntop(size == 4 ? AF_INET : AF_INET6, ASN1_STRING_get0_data(address), text,
                     sizeof text);
    }
    return text;
}

/// The first few of its alternative names. Empty if it has none.
std::string names_of(const X509* certificate) {
    const std::unique_ptr<GENERAL_NAMES, void (*)(GENERAL_NAMES*)> names(
        static_cast<GENERAL_NAMES*>(
            X509_get_ext_d2i(certificate, NID_subject_alt_name, nullptr, nullptr)),
        GENERAL_NAMES_free);
    std::string text;
    std::size_t count = 0;
    for (int i = 0; names && i < sk_GENERAL_NAME_num(names.get()) && count < kMostNames; ++i) {
        const GENERAL_NAME* const name = sk_GENERAL_NAME_value(names.get(), i);
        if (name->type != GEN_DNS && name->type != GEN_IPADD) continue;
        if (count++ > 0) text += ", ";
        if (name->type == GEN_IPADD) {
            text += address_text(name->d.iPAddress);
        } else {
            text.append(reinterpret_cast<const char*>(ASN1_STRING_get0_data(name->d.dNSName)),
                        static_cast<std::size_t>(ASN1_STRING_length(name->d.dNSName)));
        }
    }
    return text;
}

struct AlertText {
    std::string_view meaning = "the server ended TLS";
    std::string_view advice{};
};

AlertText text_of_alert(int alert) {
    switch (alert) {
        case SSL_AD_CERTIFICATE_REQUIRED:
            return {"the server wants a client certificate (cert= and key=)",
                    "give the URI cert=FILE and key=FILE"};
        case SSL_AD_HANDSHAKE_FAILURE:
            return {
                "the server wants a client certificate (cert= and key=), or has no ECDHE "
                "cipher, which quorumlock needs",
                "give the URI cert=FILE and key=FILE, or check the server's tls-ciphers"};
        case SSL_AD_BAD_CERTIFICATE:
        case SSL_AD_UNSUPPORTED_CERTIFICATE:
        case SSL_AD_CERTIFICATE_REVOKED:
        case SSL_AD_CERTIFICATE_UNKNOWN:
            return {"the server does not accept our certificate (cert=)",
                    "use a certificate that is valid now, is meant for clients and is not revoked"};
        case SSL_AD_CERTIFICATE_EXPIRED:
            return {"the server says that our certificate (cert=) has expired",
                    "renew it, or correct the server's clock"};
        case SSL_AD_UNKNOWN_CA:
            return {"the server does not know the CA of our certificate (cert=)",
                    "use a certificate from a CA in the server's tls-ca-cert-file, followed by its "
                    "intermediate certificates"};
        case SSL_AD_PROTOCOL_VERSION:
            return {"the server supports no TLS version that quorumlock does (1.2 or newer)",
                    "check the server's tls-protocols"};
        case SSL_AD_UNRECOGNIZED_NAME:
            return {"the server does not know the name that it was asked for (sni=)",
                    "check the host and sni= in the URI"};
        default:
            return {};
    }
}

/// These alerts concern only one connection. The others concern the configuration.
bool passes_by_itself(int alert) {
    return alert == SSL_AD_INTERNAL_ERROR || alert == SSL_AD_USER_CANCELLED ||
           alert == SSL_AD_BAD_RECORD_MAC || alert == SSL_AD_DECRYPT_ERROR;
}

/// For an X509_V_ERR_* code.
std::string_view certificate_advice(int error) {
    switch (error) {
        case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT:  // A trusted certificate has an unknown issuer.
            return "the trusted certificates have an intermediate CA, but not its root: add the "
                   "root certificate to those in ca= or ca_env=";
        case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY:
        case X509_V_ERR_UNABLE_TO_VERIFY_LEAF_SIGNATURE:
            return "give the URI its root CA with ca=FILE or ca_env=VARIABLE. If it has that "
                   "already, add the intermediate certificates to the server's tls-cert-file. If "
                   "the provider publishes no CA, verify=none connects, but to anybody";
        case X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT:
        case X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN:
            return "give the URI this root certificate with ca=FILE or ca_env=VARIABLE. If the "
                   "provider publishes none, verify=none connects, but to anybody";
        case X509_V_ERR_CERT_HAS_EXPIRED:
            return "renew that certificate, or correct this machine's clock";
        case X509_V_ERR_CERT_NOT_YET_VALID:
            return "correct this machine's clock, or use a certificate that is valid now";
        case X509_V_ERR_INVALID_PURPOSE:
            return "give the server a certificate that is meant for servers";
        default:
            return {};
    }
}

/// Returns true for the X509_V_ERR_* codes that any server causes if we trust no CA.
bool lacks_trusted_issuer(int error) {
    return error == X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY ||
           error == X509_V_ERR_UNABLE_TO_VERIFY_LEAF_SIGNATURE ||
           error == X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT ||
           error == X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN;
}

std::string advice_about(int error, const TlsOptions& options, SSL_CTX* context) {
    if (lacks_trusted_issuer(error) && options.ca.empty() && options.ca_env.empty()) {
        std::string advice = advice_without_authorities(context);
        if (!advice.empty()) return advice;
    }
    return std::string(certificate_advice(error));
}

/// Describes an X509_V_ERR_* code: "certificate has expired (CN=node1)".
Cause certificate_error(int error, const x509_st* certificate, const TlsOptions& options,
                        SSL_CTX* context) {
    constexpr CauseClass kKind = CauseClass::rejected;
    const std::string refusal = std::format("the server's certificate is not accepted: {}",
                                            X509_verify_cert_error_string(error));
    if (certificate == nullptr) return {kKind, refusal};
    if (error == X509_V_ERR_HOSTNAME_MISMATCH || error == X509_V_ERR_IP_ADDRESS_MISMATCH) {
        const std::string lead = "the server's certificate is not for " + options.name;
        const std::string names = names_of(certificate);
        if (names.empty()) {
            return advised(kKind, lead + ": it has no alternative names (SAN)",
                           "give the server a certificate with this host as a subjectAltName, or "
                           "give the URI verify=ca to accept any name");
        }
        return advised(
            kKind, std::format("{}: it is for {}", lead, names),
            "give the URI sni= with one of its host names, or verify=ca to accept any name");
    }
    return advised(kKind,
                   std::format("{} ({})", refusal, describe_certificate(certificate).subject),
                   advice_about(error, options, context));
}

/// Returns an error if the answer to a ClientHello cannot be TLS, otherwise an empty string.
std::string no_tls(std::string_view answer) {
    const auto first = static_cast<unsigned char>(answer.front());
    // The types of TLS records: change of cipher, alert, handshake, data, heartbeat.
    if (first >= 0x14 && first <= 0x18) return {};
    if (first >= 0x20 && first < 0x7f) return kAnsweredInPlainText;
    return "the server's data is not TLS: it began with 0x" + to_hex(first, 2);
}

/// When the first certificate of the client's own chain expires. Rule N23.
std::chrono::seconds end_of_own_chain(SSL* ssl, std::chrono::seconds now) {
    auto end = std::chrono::seconds::max();
    X509* const own = SSL_get_certificate(ssl);
    if (own == nullptr) return end;
    STACK_OF(X509)* sent = nullptr;
    SSL_get0_chain_certs(ssl, &sent);
    // The server may verify by another path than ours, but not by one that has expired already.
    const auto shorten_by = [&end, now](const STACK_OF(X509) * chain) {
        for (int i = 0; i < sk_X509_num(chain); ++i) {
            const auto its_end = describe_certificate(sk_X509_value(chain, i)).end;
            if (its_end >= now) end = std::min(end, its_end);
        }
    };
    shorten_by(sent);
    // The trusted CAs complete the chain. OpenSSL also sends those if cert= has no issuer.
    const std::unique_ptr<X509_STORE_CTX, OpensslFree<X509_STORE_CTX_free>> path(
        X509_STORE_CTX_new());
    X509_STORE* const trusted = SSL_CTX_get_cert_store(SSL_get_SSL_CTX(ssl));
    if (path && X509_STORE_CTX_init(path.get(), trusted, own, sent) == 1) {
        (void)X509_verify_cert(path.get());  // If it fails, the chain has the part that we know.
        shorten_by(X509_STORE_CTX_get0_chain(path.get()));
    }
    ERR_clear_error();
    return std::min(end, describe_certificate(own).end);
}

}  // namespace

// ---- wire input and output ----

/// Never freed: a process can have only about a hundred BIO types.
const bio_method_st* TlsFilter::method() {
    static const BIO_METHOD* const made = [] {
        BIO_METHOD* const method =
            BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "quorumlock stream");
        QL_CHECK(method != nullptr);
        BIO_meth_set_write(method, on_write);
        BIO_meth_set_read(method, on_read);
        BIO_meth_set_ctrl(method,
                          [](BIO*, int what, long, void*) { return long{what == BIO_CTRL_FLUSH}; });
        return method;
    }();
    return made;
}

TlsFilter& TlsFilter::of(bio_st* bio) noexcept {
    return *static_cast<TlsFilter*>(BIO_get_data(bio));
}

int TlsFilter::on_write(bio_st* bio, const char* bytes, int size) {
    TlsFilter& self = of(bio);
    if (!self.flooded()) self.wire_.put(bytes, static_cast<std::size_t>(size));
    return size;
}

int TlsFilter::on_read(bio_st* bio, char* to, int size) {
    BIO_clear_retry_flags(bio);
    if (of(bio).flooded()) return -1;
    std::string_view& input = of(bio).input_;
    if (input.empty()) {
        BIO_set_retry_read(bio);
        return -1;
    }
    const std::size_t got = std::min(input.size(), static_cast<std::size_t>(size));
    std::memcpy(to, input.data(), got);
    input.remove_prefix(got);
    return static_cast<int>(got);
}

// ---- callbacks from OpenSSL ----

void TlsFilter::keep_sessions(ssl_ctx_st* context) {
    SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_CLIENT | SSL_SESS_CACHE_NO_INTERNAL);
    SSL_CTX_sess_set_new_cb(context, on_session);
}

void TlsFilter::on_message(int sent, int, int type, const void*, std::size_t, ssl_st*, void* self) {
    if (sent != 0 || type != SSL3_RT_HANDSHAKE) return;
    static_cast<TlsFilter*>(self)->missing_data_ += kDataForMessage;
}

/// Only for TLS 1.3. Sessions of older versions are kept at the end of the handshake.
int TlsFilter::on_session(ssl_st* ssl, ssl_session_st* session) {
    auto* const self = static_cast<TlsFilter*>(SSL_get_app_data(ssl));
    if (self->state_ != State::open) return 0;
    self->keep(session);
    return 1;  // We own the session now.
}

int TlsFilter::on_certificate(int accepted, x509_store_ctx_st* store) {
    if (accepted != 0) return 1;
    const auto* const ssl = static_cast<const SSL*>(
        X509_STORE_CTX_get_ex_data(store, SSL_get_ex_data_X509_STORE_CTX_idx()));
    auto* const self = static_cast<TlsFilter*>(SSL_get_app_data(ssl));
    self->certificate_fault_ =
        certificate_error(X509_STORE_CTX_get_error(store), X509_STORE_CTX_get_current_cert(store),
                          self->server_.options(), SSL_get_SSL_CTX(ssl));
    return 0;
}

// ---- one connection ----

void TlsFilter::free(ssl_st* ssl) noexcept {
    // Otherwise OpenSSL takes the connection for a broken one and discards its session.
    SSL_set_shutdown(ssl, SSL_SENT_SHUTDOWN | SSL_RECEIVED_SHUTDOWN);
    SSL_free(ssl);
}

TlsFilter::TlsFilter(TlsServer& server, Wire& wire) : server_(server), wire_(wire) {
    const OpensslUse use;
    if (refused(use)) return;
    ssl_.reset(SSL_new(server.context().get()));
    prepare();
}

void TlsFilter::prepare() {
    BIO* const bio = ssl_ ? BIO_new(method()) : nullptr;
    if (bio == nullptr) return fail("out of memory", false);
    BIO_set_data(bio, this);
    BIO_set_init(bio, 1);
    SSL_set_bio(ssl_.get(), bio, bio);
    SSL_set_app_data(ssl_.get(), this);
    SSL_set_msg_callback(ssl_.get(), on_message);
    SSL_set_msg_callback_arg(ssl_.get(), this);
    SSL_set_connect_state(ssl_.get());
    const TlsOptions& options = server_.options();
    if (!options.sni.empty()) SSL_set_tlsext_host_name(ssl_.get(), options.sni.c_str());
    if (options.verify == TlsOptions::Verify::none) {
        SSL_set_verify(ssl_.get(), SSL_VERIFY_NONE, nullptr);
    } else {
        SSL_set_verify(ssl_.get(), SSL_VERIFY_PEER, on_certificate);
    }
    if (options.verify == TlsOptions::Verify::full) set_name();
    if (const TlsServer::Session session = server_.take_session();
        session.data && SSL_SESSION_is_resumable(session.data.get())) {
        resumable_until_ = session.until;
        SSL_set_session(ssl_.get(), session.data.get());
    }
}

void TlsFilter::set_name() {
    const std::string& name = server_.options().name;
    X509_VERIFY_PARAM* const wanted = SSL_get0_param(ssl_.get());
    // The subject's common name does not count (RFC 9525).
    X509_VERIFY_PARAM_set_hostflags(
        wanted, X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS | X509_CHECK_FLAG_NEVER_CHECK_SUBJECT);
    if (X509_VERIFY_PARAM_set1_ip_asc(wanted, name.c_str()) == 1) return;
    // Without a name OpenSSL would accept any.
    QL_CHECK(!name.empty());
    if (X509_VERIFY_PARAM_set1_host(wanted, name.c_str(), name.size()) != 1) {
        fail("the name " + name + " cannot be looked for in a certificate", true);
    }
}

bool TlsFilter::refused(const OpensslUse& use) {
    if (!use) fail(kOpensslIsGone, false);
    return !use;
}

void TlsFilter::fail(std::string why, bool rejected) {
    fail({rejected ? CauseClass::rejected : CauseClass::unreachable, std::move(why)});
}

void TlsFilter::fail(Cause cause) {
    state_ = State::failed;
    cause_ = std::move(cause);
}

TlsFilter::State TlsFilter::handshake() {
    const OpensslUse use;
    if (state_ != State::handshaking || refused(use)) return state_;
    if (!input_.empty() && !std::exchange(heard_, true) && !no_tls(input_).empty()) {
        fail(no_tls(input_), true);
        return state_;
    }
    ERR_clear_error();
    const int result = SSL_do_handshake(ssl_.get());
    if (result == 1) {
        finish_handshake();
    } else {
        take_error(result);
    }
    return state_;
}

void TlsFilter::finish_handshake() {
    state_ = State::open;
    const bool resumed = SSL_session_reused(ssl_.get()) == 1;
    server_.on_handshake(resumed);
    if (!resumed) take_certificates();
    if (SSL_version(ssl_.get()) < TLS1_3_VERSION) keep(SSL_get1_session(ssl_.get()));
}

void TlsFilter::take_certificates() {
    const STACK_OF(X509)* chain = SSL_get0_verified_chain(ssl_.get());
    if (chain == nullptr) chain = SSL_get_peer_cert_chain(ssl_.get());
    std::vector<TlsCertificate> shown;
    resumable_until_ = server_.now() + TlsServer::kResumable;
    for (int i = 0; chain != nullptr && i < sk_X509_num(chain); ++i) {
        shown.push_back(describe_certificate(sk_X509_value(chain, i)));
        resumable_until_ = std::min(resumable_until_, shown.back().end);
    }
    resumable_until_ = std::min(resumable_until_, end_of_own_chain(ssl_.get(), server_.now()));
    server_.on_certificates(std::move(shown));
}

void TlsFilter::keep(ssl_session_st* session) {
    server_.keep({{session, OpensslFree<SSL_SESSION_free>()}, resumable_until_},
                 SSL_get_SSL_CTX(ssl_.get()));
}

void TlsFilter::take_error(int result) {
    const int kind = SSL_get_error(ssl_.get(), result);
    if (kind == SSL_ERROR_ZERO_RETURN) state_ = State::ended;
    if (kind == SSL_ERROR_ZERO_RETURN || kind == SSL_ERROR_WANT_READ) return;
    const unsigned long error = ERR_get_error();
    ERR_clear_error();
    if (flooded()) return fail("the server sends TLS messages without data", false);
    if (certificate_fault_.kind != CauseClass::none) return fail(certificate_fault_);
    const char* const text = error == 0 ? nullptr : ERR_reason_error_string(error);
    const std::string said = text != nullptr ? text : "no reason given";
    const int reason = ERR_GET_LIB(error) == ERR_LIB_SSL ? ERR_GET_REASON(error) : 0;
    // OpenSSL adds this offset to the alerts that it receives.
    if (const int alert = reason - SSL_AD_REASON_OFFSET; alert >= 0 && alert < 256) {
        const AlertText alerted = text_of_alert(alert);
        std::string advice(alerted.advice);
        const std::string stale(server_.why_certificate_is_stale());
        // Servers refuse a certificate with many different alerts, but never with these two.
        if (!stale.empty() && alert != SSL_AD_PROTOCOL_VERSION && alert != SSL_AD_UNRECOGNIZED_NAME)
            advice = "our certificate is the one that was last read, because of " + stale;
        return fail(
            advised(passes_by_itself(alert) ? CauseClass::unreachable : CauseClass::rejected,
                    std::format("{}: {}", alerted.meaning, said), advice));
    }
    if (reason == SSL_R_UNSUPPORTED_PROTOCOL || reason == SSL_R_WRONG_SSL_VERSION) {
        return fail("the server supports no TLS version that quorumlock does (1.2 or newer)", true);
    }
    if (reason == SSL_R_EXCESSIVE_MESSAGE_SIZE) {
        return fail("the server's certificates are larger than 16 KiB", true);
    }
    return fail("the server's data is not valid TLS: " + said, false);
}

std::size_t TlsFilter::read(char* to, std::size_t size) {
    const OpensslUse use;
    if (state_ != State::open || refused(use)) return 0;
    std::size_t filled = 0;
    // Checking first is cheaper than asking OpenSSL for nothing.
    const auto more = [this] { return !input_.empty() || SSL_pending(ssl_.get()) > 0; };
    while (state_ == State::open && filled < size && more()) {
        ERR_clear_error();
        const int got = SSL_read(ssl_.get(), to + filled, static_cast<int>(size - filled));
        if (got <= 0) {
            take_error(got);
            break;
        }
        filled += static_cast<std::size_t>(got);
    }
    if (!flooded()) missing_data_ -= std::min(missing_data_, filled);
    return filled;
}

bool TlsFilter::write(std::string_view plain) {
    QL_CHECK(plain.size() <= kRecordBytes);
    const OpensslUse use;
    if (state_ != State::open || refused(use)) return false;
    if (plain.empty()) return true;
    ERR_clear_error();
    const int put = SSL_write(ssl_.get(), plain.data(), static_cast<int>(plain.size()));
    if (put == static_cast<int>(plain.size())) return true;
    // The wire takes every write, so this happens only on a broken connection.
    take_error(put);
    if (state_ == State::open) fail("OpenSSL cannot write", false);
    return false;
}

void TlsFilter::end() noexcept {
    const OpensslUse use;
    if (state_ != State::open || !use) return;
    ERR_clear_error();
    SSL_shutdown(ssl_.get());
    ERR_clear_error();
    state_ = State::ended;
}

}  // namespace quorumlock::env
