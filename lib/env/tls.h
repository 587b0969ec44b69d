// TLS to one server: the user's options, and what is kept from one connection to the next.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

struct ssl_ctx_st;
struct ssl_session_st;
struct x509_st;

namespace quorumlock::env {

class Secrets;

struct TlsOptions {
    enum class Verify : std::uint8_t {
        full,   ///< The certificate's chain and name.
        chain,  ///< Only the chain: accepts any server with a certificate from a known CA.
        none,   ///< Nothing: an attacker on the network can read and change everything.
    };
    Verify verify = Verify::full;
    std::string ca{};           ///< A PEM file or a directory of hashed names; empty: the system's.
    std::string cert{}, key{};  ///< The client's own PEM files; both or none.
    std::string name{};         ///< The host name or numeric address in the certificate.
    std::string sni{};          ///< The host name to ask the server for; empty: none.
    std::string ca_env{};  ///< In place of `ca`: the environment variable that has the PEM text.
};

/// The message never suggests plain text, because an attacker may have sent the answer.
inline constexpr const char* kAnsweredInPlainText =
    "the server answers in plain text, but rediss:// asks for TLS: check that this is its TLS "
    "port; if it is, the connection may be intercepted";

/// Reads and parses the files, as each connection will. Returns an empty string if all is well,
/// otherwise one line that begins with the option. Blocks on file I/O; any thread. `secrets`
/// remembers the files, unless it is null.
std::string check_tls(const TlsOptions& options, Secrets* secrets = nullptr);

struct TlsCertificate {
    std::string subject;          ///< One line, as OpenSSL writes names.
    std::chrono::seconds end{0};  ///< The last second in which it is valid, since 1970.

    bool operator==(const TlsCertificate&) const = default;
};
TlsCertificate describe_certificate(const x509_st* certificate);

struct TlsFileCertificates {
    std::vector<TlsCertificate> own;  ///< From `cert`: the client's own, then its issuers.
    std::vector<TlsCertificate> ca;   ///< From `ca`, if that is a file.
};
/// Reads the certificates from the files. Skips files that cannot be read: check_tls() reports
/// those. Blocks on file I/O; any thread.
TlsFileCertificates file_certificates(const TlsOptions& options);

/// One server, shared by successive connections to it. On the loop only.
class TlsServer {
  public:
    /// Seconds since 1970, like the dates in certificates.
    using Clock = std::chrono::seconds (*)();
    explicit TlsServer(TlsOptions options, Clock clock = wall_clock)
        : options_(std::move(options)), clock_(clock) {}
    /// `secrets` supplies the files that cannot be read any more. It may be null.
    TlsServer(TlsOptions options, std::shared_ptr<Secrets> secrets)
        : options_(std::move(options)), clock_(wall_clock), secrets_(std::move(secrets)) {}

    const TlsOptions& options() const noexcept { return options_; }
    Secrets* secrets() const noexcept { return secrets_.get(); }
    struct Counters {
        std::uint64_t handshakes = 0;
        std::uint64_t resumed = 0;  ///< How many of these resumed an earlier session.
    };
    const Counters& counters() const noexcept { return counters_; }

    /// From the last full handshake: the server's own certificate, then its issuers up to the
    /// trusted authority, as far as they were verified.
    const std::vector<TlsCertificate>& certificates() const noexcept { return certificates_; }

    // ---- for the filter and the stream ----
    using Context = std::shared_ptr<ssl_ctx_st>;
    struct Session {
        std::shared_ptr<ssl_session_st> data{};
        std::chrono::seconds until{0};  ///< The last second in which it may be resumed.
    };
    /// How long a session may be resumed after a full handshake. Only a full one checks
    /// certificates.
    static constexpr std::chrono::seconds kResumable{300};
    std::chrono::seconds now() const { return clock_(); }
    void on_handshake(bool resumed) noexcept {
        ++counters_.handshakes;
        if (resumed) ++counters_.resumed;
    }
    /// Why the client's certificate is a remembered one. Empty if it is not.
    std::string_view why_certificate_is_stale() const;
    void on_certificates(std::vector<TlsCertificate> shown) { certificates_ = std::move(shown); }
    const Context& context() const noexcept { return context_; }
    /// Sets the context for the current files. A session from another context is dropped, because
    /// resuming it would skip the check of the certificate.
    void use(Context context) {
        if (context != context_) session_ = {};
        context_ = std::move(context);
    }
    /// Returns the session to resume, or an empty one. Each is used only once, as RFC 8446 asks.
    Session take_session() {
        Session taken = std::exchange(session_, {});
        // If a session would last longer, the clock has been set back since it was stored.
        const bool lasts = taken.until >= now() && taken.until <= now() + kResumable;
        return lasts ? taken : Session();
    }
    void keep(Session session, const ssl_ctx_st* of) noexcept {
        if (of == context_.get()) session_ = std::move(session);
    }

  private:
    static std::chrono::seconds wall_clock() {
        const auto now = std::chrono::system_clock::now().time_since_epoch();
        return std::chrono::duration_cast<std::chrono::seconds>(now);
    }

    const TlsOptions options_;
    const Clock clock_;
    const std::shared_ptr<Secrets> secrets_;
    Counters counters_;
    std::vector<TlsCertificate> certificates_;
    Context context_;
    Session session_;
};

/// OpenSSL's contexts, shared by servers whose files are the same. One is made again only when its
/// files have changed, because reading all public authorities takes about 20 ms.
class TlsContexts {
  public:
    /// Reads the files and gives the server the context for them. Returns an error, or nothing.
    std::string renew(TlsServer& server);

  private:
    struct Known {
        std::string fingerprint;
        std::weak_ptr<ssl_ctx_st> context;
    };
    std::vector<Known> known_;
};

}  // namespace quorumlock::env
