#include "lib/env/tls_files.h"

#include <algorithm>
#include <cstddef>
#include <memory>
#include <optional>
#include <set>
#include <string_view>
#include <utility>
#include <vector>

#include <openssl/crypto.h>
#include <openssl/ssl.h>
#include <openssl/x509.h>

#include "lib/base/encoding.h"
#include "lib/base/text.h"
#include "lib/env/openssl_use.h"
#include "lib/env/os/files.h"
#include "lib/env/system.h"

namespace quorumlock::env {

namespace {

/// The certificates of all public authorities take about 220 KiB.
constexpr std::size_t kMaxPemBytes = std::size_t{4} * 1024 * 1024;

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

std::string system_state() {
    if (const auto stored = stored_authorities()) {
        std::string all;
        for (const std::string& der : *stored) all += der;
        return all;
    }
    return state_of(place(X509_get_default_cert_file_env(), X509_get_default_cert_file())) + ";" +
           state_of(place(X509_get_default_cert_dir_env(), X509_get_default_cert_dir())) + ";" +
           state_of(distribution_bundle());
}

std::string read_pem(const char* option, const std::string& path, std::string& bytes) {
    FileContent content = read_small_file(path, kMaxPemBytes);
    if (!content.ok) return std::string(option) + ": " + content.why;
    bytes = plain_pem(content.bytes);
    wipe(content.bytes);
    return {};
}

/// OpenSSL splits the path of a directory at ':' or ';'. On Windows it also fails beyond ASCII.
bool openssl_can_search(std::string_view directory) {
    return std::ranges::none_of(directory,
                                [](unsigned char c) { return c == ':' || c == ';' || c >= 0x80; });
}

/// Appends the certificates that have hashed names. It fails if it can read none of those names.
std::string read_directory(const std::string& path, std::string& all) {
    const auto names = os::names_in_directory(path);
    if (!names) return "ca: cannot read the directory " + path;
    std::string why;
    bool has_read = false;
    for (const std::string& name : std::set(names->begin(), names->end())) {
        if (!is_hashed_name(name)) continue;
        std::string one;
        why = read_pem("ca", std::string(path).append("/").append(name), one);
        if (why.empty()) all.append(one).append("\n");
        has_read = has_read || why.empty();
    }
    return has_read ? "" : why;
}

/// The option `ca` or `ca_env`.
std::string read_named_authorities(const TlsOptions& options, TlsFiles& files) {
    if (!options.ca_env.empty()) {
        const FileContent variable = read_variable(options.ca_env);
        files.ca = certificates_in_variable(variable.bytes);
        return variable.ok ? "" : "ca_env: the variable that it names is not set";
    }
    const auto status = os::file_status(options.ca);
    if (!status || !status->is_directory) return read_pem("ca", options.ca, files.ca);
    if (openssl_can_search(options.ca)) files.trust = TlsFiles::Trust::directory;
    return read_directory(options.ca, files.ca);
}

/// Copies the certificates that OpenSSL would find by itself.
std::string copy_system_authorities(const std::string& file, const std::string& directories,
                                    std::string& all) {
    const std::string bundle = file.empty() ? distribution_bundle() : file;
    FileContent content =
        read_small_file(bundle.empty() ? X509_get_default_cert_file() : bundle, kMaxPemBytes);
    all = std::move(content.bytes);
    if (!file.empty() || directories.empty()) return content.why;
    bool has_read = false;
    for (const std::string_view path : split(directories, ':'))
        has_read = read_directory(std::string(path), all.append("\n")).empty() || has_read;
    return has_read ? "" : "cannot read the directory " + directories;
}

/// It never fails, because OpenSSL may find CAs in a place that is not copied.
void read_system_authorities(Secrets* secrets, TlsFiles& files) {
    files.trust = TlsFiles::Trust::system;
    files.system_state = system_state();
    if (stored_authorities()) return;
    // OpenSSL ignores these variables in a set-user-ID program, whose caller controls them.
    const auto variable = [](const char* name) {
        return OPENSSL_issetugid() != 0 ? "" : place(name, "");
    };
    const std::string file = variable(X509_get_default_cert_file_env());
    const std::string directories = variable(X509_get_default_cert_dir_env());
    std::string why = copy_system_authorities(file, directories, files.ca);
    if (!why.empty()) files.system_state += ";unreadable";
    if (secrets == nullptr) return;
    const bool is_chosen = !file.empty() || !directories.empty();
    const bool was_chosen = secrets->last("chosen system CAs") != nullptr;
    if (was_chosen && !is_chosen) why = "neither SSL_CERT_FILE nor SSL_CERT_DIR is set any more";
    const std::string source = is_chosen || was_chosen ? "chosen system CAs" : "system CAs";
    if (why.empty()) return secrets->remember(source, files.ca);
    if (const std::string* const last = secrets->recall(source, "the system's CAs: " + why)) {
        files.trust = TlsFiles::Trust::copy;
        files.ca = plain_pem(*last);
    }
}

}  // namespace

std::string read_authorities(const TlsOptions& options, Secrets* secrets, TlsFiles& files) {
    if (options.ca.empty() && options.ca_env.empty()) {
        files.trust = TlsFiles::Trust::system;
        if (options.verify != TlsOptions::Verify::none) read_system_authorities(secrets, files);
        return {};
    }
    const std::string source = "ca\n" + options.ca + '\n' + options.ca_env;
    std::string why = read_named_authorities(options, files);
    if (why.empty()) {
        if (secrets != nullptr) secrets->remember(source, files.ca);
        if (!files.ca.empty() || options.ca.empty()) return {};
        const auto status = os::file_status(options.ca);
        if (!status || !status->is_directory) return {};
        return "ca: the directory " + options.ca +
               " has no certificate under a hashed name; run: openssl rehash " + options.ca;
    }
    const std::string* const last = secrets != nullptr ? secrets->recall(source, why) : nullptr;
    if (last == nullptr) return why;
    files.trust = TlsFiles::Trust::text;
    files.ca = *last;
    return {};
}

std::string read_certificate_and_key(const TlsOptions& options, TlsFiles& files) {
    if (options.cert.empty()) return {};
    const std::string why = read_pem("cert", options.cert, files.cert);
    return why.empty() ? read_pem("key", options.key, files.key) : why;
}

void add_system_authorities(SSL_CTX* context) {
    if (const auto stored = stored_authorities()) {
        for (const std::string& der : *stored) {
            const auto* bytes = reinterpret_cast<const unsigned char*>(der.data());
            const std::unique_ptr<X509, OpensslFree<X509_free>> one(
                d2i_X509(nullptr, &bytes, static_cast<long>(der.size())));
            if (one) X509_STORE_add_cert(SSL_CTX_get_cert_store(context), one.get());
        }
        return;
    }
    SSL_CTX_set_default_verify_paths(context);
    const std::string bundle = distribution_bundle();
    if (!bundle.empty()) SSL_CTX_load_verify_locations(context, bundle.c_str(), nullptr);
}

}  // namespace quorumlock::env
