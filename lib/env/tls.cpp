#include "lib/env/tls.h"

#include <algorithm>
#include <chrono>
#include <ctime>
#include <string_view>

#include <openssl/bio.h>
#include <openssl/crypto.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <openssl/x509.h>

#include "lib/base/encoding.h"
#include "lib/env/conflicts.h"
#include "lib/env/openssl_use.h"
#include "lib/env/tls_files.h"
#include "lib/env/tls_filter.h"

namespace quorumlock::env {

namespace {

using Bio = std::unique_ptr<BIO, OpensslFree<BIO_free_all>>;
using Certificate = std::unique_ptr<X509, OpensslFree<X509_free>>;
using Key = std::unique_ptr<EVP_PKEY, OpensslFree<EVP_PKEY_free>>;

std::string digest(std::string_view bytes) {
    unsigned char hash[EVP_MAX_MD_SIZE];
    unsigned size = 0;
    if (EVP_Digest(bytes.data(), bytes.size(), hash, &size, EVP_sha256(), nullptr) != 1) return {};
    return {reinterpret_cast<const char*>(hash), size};
}

/// Limit for the server's certificate chain. Three certificates with 4096-bit RSA keys take 6 KiB.
/// Each certificate costs 0.2 ms, whether we trust it or not.
constexpr long kMostCertificateBytes = 16 * 1024;

/// Allows key exchange over elliptic curves only. With a finite field the server would choose how
/// long we compute: a second for 10,000 bits.
int allow(const SSL* ssl, const SSL_CTX* context, int what, int bits, int nid, void* other,
          void* usual) {
    if ((what & SSL_SECOP_OTHER_TYPE) == SSL_SECOP_OTHER_CIPHER) {
        const int exchange = SSL_CIPHER_get_kx_nid(static_cast<const SSL_CIPHER*>(other));
        // The ciphers of TLS 1.3 work with any key exchange.
        if (exchange != NID_kx_ecdhe && exchange != NID_kx_any) return 0;
    }
    // Groups 0x0100 to 0x01ff are finite fields (RFC 7919).
    if ((what & SSL_SECOP_OTHER_TYPE) == SSL_SECOP_OTHER_CURVE &&
        *static_cast<const unsigned char*>(other) == 1) {
        return 0;
    }
    return reinterpret_cast<decltype(&allow)>(usual)(ssl, context, what, bits, nid, other, nullptr);
}

Bio reader(const std::string& bytes) {
    return Bio(BIO_new_mem_buf(bytes.data(), static_cast<int>(bytes.size())));
}

/// Otherwise OpenSSL would ask for the passphrase at the terminal.
int refuse_passphrase(char*, int, int, void* asked) {
    *static_cast<bool*>(asked) = true;
    return -1;
}

/// As in OpenSSL's CA files, only a TRUSTED CERTIFICATE has trust settings after its DER. Any other
/// may have stray bytes there.
Certificate next_certificate(BIO* from) {
    bool asked = false;
    unsigned char* der = nullptr;
    long size = 0;
    char* label = nullptr;
    if (PEM_bytes_read_bio(&der, &size, &label, PEM_STRING_X509_TRUSTED, from, refuse_passphrase,
                           &asked) != 1)
        return nullptr;
    const auto decode =
        std::string_view(label) == PEM_STRING_X509_TRUSTED ? d2i_X509_AUX : d2i_X509;
    const unsigned char* rest = der;
    Certificate one(decode(nullptr, &rest, size));
    OPENSSL_free(label);
    OPENSSL_free(der);
    return one;
}

/// Returns how many it has added.
int add_certificates(X509_STORE* store, const std::string& pem) {
    const Bio from = reader(pem);
    int count = 0;
    while (const Certificate one = next_certificate(from.get())) {
        count += X509_STORE_add_cert(store, one.get()) == 1 ? 1 : 0;
    }
    return count;
}

/// OpenSSL does not search for a subject that it has. So it must search first, or the copy of a
/// lost directory would hide a newer CA in another directory.
void add_lost_directories(X509_STORE* store, const std::string& pem) {
    const std::unique_ptr<X509_STORE_CTX, OpensslFree<X509_STORE_CTX_free>> search(
        X509_STORE_CTX_new());
    if (!search || X509_STORE_CTX_init(search.get(), store, nullptr, nullptr) != 1) return;
    const Bio from = reader(pem);
    while (const Certificate one = next_certificate(from.get())) {
        X509_OBJECT_free(X509_STORE_CTX_get_obj_by_subject(search.get(), X509_LU_X509,
                                                           X509_get_subject_name(one.get())));
        X509_STORE_add_cert(store, one.get());
    }
}

std::string add_authorities(SSL_CTX* context, const TlsOptions& options, const TlsFiles& files) {
    X509_STORE* const store = SSL_CTX_get_cert_store(context);
    if (files.trust == TlsFiles::Trust::directory) {
        X509_LOOKUP* const lookup = X509_STORE_add_lookup(store, X509_LOOKUP_hash_dir());
        const bool added = lookup != nullptr &&
                           X509_LOOKUP_add_dir(lookup, options.ca.c_str(), X509_FILETYPE_PEM) == 1;
        return added ? "" : "ca: cannot use the directory " + options.ca;
    }
    const int count = add_certificates(store, files.ca);
    if (count == 0 && !options.ca_env.empty())
        return "ca_env: the variable has no certificate in PEM form; for a path, write ca=";
    return count > 0 ? "" : "ca: " + options.ca + " has no certificate in PEM form";
}

std::string use_certificate(SSL_CTX* context, const TlsOptions& options, const TlsFiles& files) {
    const Bio from = reader(files.cert);
    const Certificate own = next_certificate(from.get());
    if (!own) return "cert: " + options.cert + " has no certificate in PEM form";
    if (SSL_CTX_use_certificate(context, own.get()) != 1) {
        return "cert: OpenSSL refuses the certificate in " + options.cert +
               " (its key may be too short)";
    }
    while (const Certificate above = next_certificate(from.get())) {
        SSL_CTX_add1_chain_cert(context, above.get());
    }
    return {};
}

std::string use_key(SSL_CTX* context, const TlsOptions& options, const TlsFiles& files) {
    bool asked = false;
    const Bio from = reader(files.key);
    const Key key(PEM_read_bio_PrivateKey(from.get(), nullptr, refuse_passphrase, &asked));
    if (asked) {
        return "key: " + options.key + " is locked by a passphrase; name a file without one";
    }
    if (!key) return "key: " + options.key + " has no private key in PEM form";
    if (SSL_CTX_use_PrivateKey(context, key.get()) == 1 &&
        SSL_CTX_check_private_key(context) == 1) {
        return {};
    }
    return "key: " + options.key + " is not the key of the certificate in " + options.cert;
}

std::string fill(SSL_CTX* context, const TlsOptions& options, const TlsFiles& files,
                 bool with_system) {
    std::string why;
    if (!options.ca.empty() || !options.ca_env.empty()) {
        why = add_authorities(context, options, files);
    } else if (with_system && options.verify != TlsOptions::Verify::none) {
        X509_STORE* const store = SSL_CTX_get_cert_store(context);
        add_certificates(store, add_system_authorities(context, files));
        add_lost_directories(store, plain_pem(files.lost_directories));
    }
    if (why.empty() && !options.cert.empty()) why = use_certificate(context, options, files);
    if (why.empty() && !options.cert.empty()) why = use_key(context, options, files);
    return why;
}

/// Returns null if it fails. `why` is then one line that begins with the option. If `with_system`
/// is false, the system's authorities are left out: enough to check the user's files.
TlsServer::Context make_tls_context(const TlsOptions& options, const TlsFiles& files,
                                    bool with_system, std::string& why) {
    ERR_clear_error();
    TlsServer::Context context(SSL_CTX_new(TLS_client_method()), OpensslFree<SSL_CTX_free>());
    if (!context || SSL_CTX_set_min_proto_version(context.get(), TLS1_2_VERSION) != 1) {
        why = "OpenSSL cannot speak TLS 1.2 here";
        return nullptr;
    }
    SSL_CTX_set_options(context.get(), SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_COMPRESSION);
    SSL_CTX_set0_security_ex_data(
        context.get(), reinterpret_cast<void*>(SSL_CTX_get_security_callback(context.get())));
    SSL_CTX_set_security_callback(context.get(), allow);
    SSL_CTX_set_max_cert_list(context.get(), kMostCertificateBytes);
    TlsFilter::keep_sessions(context.get());
    why = fill(context.get(), options, files, with_system);
    ERR_clear_error();  // The host process may read the error queue of this thread.
    return why.empty() ? context : nullptr;
}

std::string paths_of_pair(const TlsOptions& options) {
    return '\n' + options.cert + '\n' + options.key;
}

/// Reads the client's certificate and key. They are remembered only as a pair that fits, because a
/// rotation replaces one file after the other. The server decides whether an earlier pair counts.
std::string read_identity(const TlsOptions& options, Secrets* secrets, TlsFiles& files) {
    std::string why = read_certificate_and_key(options, files);
    if (secrets == nullptr || options.cert.empty()) return why;
    const std::string paths = paths_of_pair(options);
    const std::string* const cert = secrets->last("cert" + paths);
    const std::string* const key = secrets->last("key" + paths);
    const bool has_pair = cert != nullptr && key != nullptr;
    const bool is_known = has_pair && *cert == files.cert && *key == files.key;
    if (why.empty() && !is_known)
        (void)make_tls_context({.cert = options.cert, .key = options.key}, files, false, why);
    if (why.empty()) {
        secrets->remember("cert" + paths, files.cert);
        secrets->remember("key" + paths, files.key);
    }
    if (why.empty() || !has_pair) return why;
    files.cert = *secrets->recall("cert" + paths, why);
    wipe(files.key);
    files.key = *key;
    return {};
}

/// Returns an empty string, or one line that begins with the option at fault.
std::string read_tls_files(const TlsOptions& options, Secrets* secrets, TlsFiles& files) {
    const std::string why = read_authorities(options, secrets, files);
    return why.empty() ? read_identity(options, secrets, files) : why;
}

/// Changes with the files, and with the options that say how they are used.
std::string fingerprint_of(const TlsOptions& options, const TlsFiles& files) {
    // With Verify::none the system's CAs are not read, so such a context is not shared with others.
    return options.ca + '\n' + options.cert + '\n' + options.key + '\n' +
           (options.verify == TlsOptions::Verify::none ? '-' : '+') +
           std::to_string(static_cast<int>(files.trust)) +
           digest(files.trust == TlsFiles::Trust::system ? files.system_state : files.ca) +
           digest(files.cert) + digest(files.key);
}

std::chrono::seconds since_1970(const std::tm& utc) {
    using namespace std::chrono;
    const sys_days date = year(utc.tm_year + 1900) / (utc.tm_mon + 1) / utc.tm_mday;
    return date.time_since_epoch() + hours(utc.tm_hour) + minutes(utc.tm_min) + seconds(utc.tm_sec);
}

}  // namespace

std::string check_tls(const TlsOptions& options, Secrets* secrets) {
    if (std::string conflict = openssl_conflict(); !conflict.empty()) return conflict;
    const OpensslUse use;
    if (!use) return kOpensslIsGone;
    TlsFiles files;
    std::string why = read_tls_files(options, secrets, files);
    if (why.empty()) (void)make_tls_context(options, files, false, why);
    return why;
}

std::string_view TlsServer::why_certificate_is_stale() const {
    return secrets_ ? secrets_->why_stale("cert" + paths_of_pair(options_)) : std::string_view();
}

std::string TlsContexts::renew(TlsServer& server) {
    const OpensslUse use;
    if (!use) return kOpensslIsGone;
    TlsFiles files;
    std::string why = read_tls_files(server.options(), server.secrets(), files);
    if (!why.empty()) return why;
    const std::string fingerprint = fingerprint_of(server.options(), files);
    std::erase_if(known_, [](const Known& known) { return known.context.expired(); });
    for (const Known& known : known_) {
        if (known.fingerprint != fingerprint) continue;
        server.use(known.context.lock());
        return {};
    }
    TlsServer::Context made = make_tls_context(server.options(), files, true, why);
    if (!made) return why;
    known_.push_back({fingerprint, made});
    server.use(std::move(made));
    return {};
}

TlsCertificate describe_certificate(const x509_st* certificate) {
    char subject[256] = "";
    X509_NAME_oneline(X509_get_subject_name(certificate), subject, sizeof subject);
    std::tm end{};
    const bool ends = ASN1_TIME_to_tm(X509_get0_notAfter(certificate), &end) == 1;
    return {subject[0] != '\0' ? subject : "no subject",
            ends ? since_1970(end) : std::chrono::seconds(0)};
}

TlsFileCertificates file_certificates(const TlsOptions& options) {
    const OpensslUse use;
    TlsFiles files;
    if (!use || !read_tls_files(options, nullptr, files).empty()) return {};
    const auto in_pem = [](const std::string& bytes) {
        std::vector<TlsCertificate> all;
        const Bio from = reader(bytes);
        while (const Certificate one = next_certificate(from.get()))
            all.push_back(describe_certificate(one.get()));
        ERR_clear_error();  // OpenSSL reports the end of the file as an error.
        return all;
    };
    return {in_pem(files.cert), in_pem(files.trust == TlsFiles::Trust::text ? files.ca : "")};
}

}  // namespace quorumlock::env
