#include "lib/env/tls.h"

#include <algorithm>
#include <chrono>
#include <ctime>
#include <set>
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
#include "lib/env/os/files.h"
#include "lib/env/system.h"
#include "lib/env/tls_filter.h"

namespace quorumlock::env {

namespace {

/// The certificates of all public authorities take about 220 KiB.
constexpr std::size_t kMostBytes = 4 * 1024 * 1024;

/// The TLS files. Each connection reads them again, because they may have been replaced.
struct TlsFiles {
    ~TlsFiles() { OPENSSL_cleanse(key.data(), key.size()); }
    std::string ca, cert, key;  ///< Contents; ca is empty for a directory or the system's.
    bool ca_directory = false;
    /// Changes with the files: their contents, or the list of certificates in a directory.
    std::string fingerprint;
};

using Bio = std::unique_ptr<BIO, OpensslFree<BIO_free_all>>;
using Certificate = std::unique_ptr<X509, OpensslFree<X509_free>>;
using Key = std::unique_ptr<EVP_PKEY, OpensslFree<EVP_PKEY_free>>;

std::string digest(std::string_view bytes) {
    unsigned char hash[EVP_MAX_MD_SIZE];
    unsigned size = 0;
    if (EVP_Digest(bytes.data(), bytes.size(), hash, &size, EVP_sha256(), nullptr) != 1) return {};
    return {reinterpret_cast<const char*>(hash), size};
}

/// What changes when a file is written or replaced.
std::string state_of(const std::string& path) {
    const auto status = os::file_status(path);
    return status ? status->version : "none";
}

/// The names under which OpenSSL finds certificates: eight hex digits, a dot, a number.
bool is_hashed_name(std::string_view name) {
    return name.size() > 9 && name[8] == '.' &&
           name.substr(0, 8).find_first_not_of("0123456789abcdef") == name.npos &&
           name.substr(9).find_first_not_of("0123456789") == name.npos;
}

std::string place(const char* variable, const char* standard) {
    const FileContent set = read_variable(variable);
    return set.ok ? set.bytes : standard;
}

bool variables_name_authorities() {
    return !place(X509_get_default_cert_file_env(), "").empty() ||
           !place(X509_get_default_cert_dir_env(), "").empty();
}

/// Empty if the CAs are in files, or if the user has chosen them.
std::optional<std::vector<std::string>> stored_authorities() {
    return variables_name_authorities() ? std::nullopt : os::certificate_store();
}

/// The distribution's file of CA certificates, if OpenSSL's default file is missing: a package has
/// its own OpenSSL, which was built for another system. Empty if the user has chosen the CAs.
std::string distribution_bundle() {
    if (variables_name_authorities() || os::file_status(X509_get_default_cert_file())) return {};
    for (const char* const path : {
             "/etc/ssl/certs/ca-certificates.crt",                 // Debian, Ubuntu, Arch
             "/etc/pki/tls/certs/ca-bundle.crt",                   // RHEL, Amazon Linux
             "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",  // Fedora
             "/etc/ssl/ca-bundle.pem",                             // SUSE
             "/etc/ssl/cert.pem",                                  // Alpine, macOS
         }) {
        if (os::file_status(path)) return path;
    }
    return {};
}

void add_system_authorities(SSL_CTX* context) {
    if (const auto stored = stored_authorities()) {
        for (const std::string& der : *stored) {
            const auto* bytes = reinterpret_cast<const unsigned char*>(der.data());
            const Certificate one(d2i_X509(nullptr, &bytes, static_cast<long>(der.size())));
            if (one) X509_STORE_add_cert(SSL_CTX_get_cert_store(context), one.get());
        }
        return;
    }
    SSL_CTX_set_default_verify_paths(context);
    const std::string bundle = distribution_bundle();
    if (!bundle.empty()) SSL_CTX_load_verify_locations(context, bundle.c_str(), nullptr);
}

std::string system_state() {
    if (const auto stored = stored_authorities()) {
        std::string all;
        for (const std::string& der : *stored) all += der;
        return digest(all);
    }
    return state_of(place(X509_get_default_cert_file_env(), X509_get_default_cert_file())) + ";" +
           state_of(place(X509_get_default_cert_dir_env(), X509_get_default_cert_dir())) + ";" +
           state_of(distribution_bundle());
}

std::string read(const char* option, const std::string& path, std::string& bytes) {
    FileContent content = read_small_file(path, kMostBytes);
    if (!content.ok) return std::string(option) + ": " + content.why;
    bytes = plain_pem(content.bytes);
    OPENSSL_cleanse(content.bytes.data(), content.bytes.size());
    return {};
}

/// OpenSSL splits the path of a directory at ':' or ';'. On Windows it also fails beyond ASCII.
bool openssl_can_search(std::string_view directory) {
    return std::ranges::none_of(directory,
                                [](unsigned char c) { return c == ':' || c == ';' || c >= 0x80; });
}

std::string read_directory(const std::string& path, TlsFiles& files, std::string& state) {
    const auto names = os::names_in_directory(path);
    if (!names) return "ca: cannot read the directory " + path;
    files.ca_directory = openssl_can_search(path);
    for (const std::string& name : std::set(names->begin(), names->end())) {
        if (!is_hashed_name(name)) continue;
        state += name + "=" + state_of(path + "/" + name) + ";";
        std::string one;
        if (!files.ca_directory && read("ca", path + "/" + name, one).empty())
            files.ca += one + "\n";
    }
    if (!state.empty()) return {};
    return "ca: the directory " + path +
           " has no certificate under a hashed name; run: openssl rehash " + path;
}

std::string read_authorities(const TlsOptions& options, TlsFiles& files, std::string& state) {
    if (!options.ca_env.empty()) {
        const FileContent variable = read_variable(options.ca_env);
        files.ca = certificates_in_variable(variable.bytes);
        return variable.ok ? "" : "ca_env: the variable that it names is not set";
    }
    if (options.ca.empty()) {
        state = system_state();
        return {};
    }
    const auto status = os::file_status(options.ca);
    if (status && status->is_directory) return read_directory(options.ca, files, state);
    return read("ca", options.ca, files.ca);
}

/// Returns an empty string, or one line that begins with the option at fault.
std::string read_tls_files(const TlsOptions& options, TlsFiles& files) {
    std::string state;
    if (std::string why = read_authorities(options, files, state); !why.empty()) return why;
    if (!options.cert.empty()) {
        if (std::string why = read("cert", options.cert, files.cert); !why.empty()) return why;
        if (std::string why = read("key", options.key, files.key); !why.empty()) return why;
    }
    files.fingerprint = options.ca + '\n' + options.cert + '\n' + options.key + '\n' + state +
                        digest(files.ca) + digest(files.cert) + digest(files.key);
    return {};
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

Certificate next_certificate(BIO* from) {
    bool asked = false;
    return Certificate(PEM_read_bio_X509(from, nullptr, refuse_passphrase, &asked));
}

std::string add_authorities(SSL_CTX* context, const TlsOptions& options, const TlsFiles& files) {
    X509_STORE* const store = SSL_CTX_get_cert_store(context);
    if (files.ca_directory) {
        X509_LOOKUP* const lookup = X509_STORE_add_lookup(store, X509_LOOKUP_hash_dir());
        const bool added = lookup != nullptr &&
                           X509_LOOKUP_add_dir(lookup, options.ca.c_str(), X509_FILETYPE_PEM) == 1;
        return added ? "" : "ca: cannot use the directory " + options.ca;
    }
    const Bio from = reader(files.ca);
    int count = 0;
    while (const Certificate one = next_certificate(from.get())) {
        count += X509_STORE_add_cert(store, one.get()) == 1 ? 1 : 0;
    }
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
        add_system_authorities(context);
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

std::chrono::seconds since_1970(const std::tm& utc) {
    using namespace std::chrono;
    const sys_days date = year(utc.tm_year + 1900) / (utc.tm_mon + 1) / utc.tm_mday;
    return date.time_since_epoch() + hours(utc.tm_hour) + minutes(utc.tm_min) + seconds(utc.tm_sec);
}

}  // namespace

std::string check_tls(const TlsOptions& options) {
    if (std::string conflict = openssl_conflict(); !conflict.empty()) return conflict;
    const OpensslUse use;
    if (!use) return kOpensslIsGone;
    TlsFiles files;
    std::string why = read_tls_files(options, files);
    if (why.empty()) (void)make_tls_context(options, files, false, why);
    return why;
}

std::string TlsContexts::renew(TlsServer& server) {
    const OpensslUse use;
    if (!use) return kOpensslIsGone;
    TlsFiles files;
    std::string why = read_tls_files(server.options(), files);
    if (!why.empty()) return why;
    // With Verify::none the authorities are not read, so such a context is not shared with others.
    files.fingerprint += server.options().verify == TlsOptions::Verify::none ? "-" : "+";
    std::erase_if(known_, [](const Known& known) { return known.context.expired(); });
    for (const Known& known : known_) {
        if (known.fingerprint != files.fingerprint) continue;
        server.use(known.context.lock());
        return {};
    }
    TlsServer::Context made = make_tls_context(server.options(), files, true, why);
    if (!made) return why;
    known_.push_back({files.fingerprint, made});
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
    if (!use || !read_tls_files(options, files).empty()) return {};
    const auto in_pem = [](const std::string& bytes) {
        std::vector<TlsCertificate> all;
        const Bio from = reader(bytes);
        while (const Certificate one = next_certificate(from.get()))
            all.push_back(describe_certificate(one.get()));
        ERR_clear_error();  // OpenSSL reports the end of the file as an error.
        return all;
    };
    return {in_pem(files.cert), in_pem(files.ca)};
}

}  // namespace quorumlock::env
