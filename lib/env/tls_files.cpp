#include "lib/env/tls_files.h"

#include <algorithm>
#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string_view>
#include <utility>
#include <vector>

#include <openssl/crypto.h>
#include <openssl/err.h>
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

/// OpenSSL ignores its variables in a set-user-ID program, whose caller controls them.
std::optional<std::string> chosen_place(const char* variable) {
    const FileContent set = read_variable(variable);
    return set.ok && OPENSSL_issetugid() == 0 ? std::optional(set.bytes) : std::nullopt;
}

std::string place(const char* variable, const char* standard) {
    return chosen_place(variable).value_or(standard);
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
    // For OpenSSL, an empty variable means that there is no file.
    const std::string file = place(X509_get_default_cert_file_env(), X509_get_default_cert_file());
    if (variables_name_authorities() || file.empty() || os::file_status(file)) return {};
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

using AfterRead = std::function<void(const std::string& file, FileContent& read)>;

/// Joins the files that have hashed names. It fails if there are some, and it can read none.
FileContent read_directory(const std::string& path, const AfterRead& after_read = {}) {
    const auto names = os::names_in_directory(path);
    if (!names) return {.ok = false, .bytes = {}, .why = "cannot read the directory " + path};
    FileContent all;
    for (const std::string& name : std::set(names->begin(), names->end())) {
        if (!is_hashed_name(name)) continue;
        const std::string file = std::string(path).append("/").append(name);
        FileContent one = read_small_file(file, kMaxPemBytes);
        if (after_read) after_read(file, one);
        if (one.ok) all.bytes.append(one.bytes).append("\n");
        all.why = std::move(one.why);
    }
    all.ok = !all.bytes.empty() || all.why.empty();
    return all;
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
    const FileContent all = read_directory(options.ca);
    const bool is_searched = openssl_can_search(options.ca);
    if (is_searched) files.trust = TlsFiles::Trust::directory;
    files.ca = is_searched ? all.bytes : plain_pem(all.bytes);
    return all.ok ? "" : "ca: " + all.why;
}

TlsFiles::Copy copy_of(const std::string& source, const FileContent& read, Secrets* secrets) {
    if (secrets != nullptr && read.ok) secrets->remember(source, read.bytes);
    if (secrets == nullptr || read.ok) return {read.bytes, false};
    const std::string* const last = secrets->recall(source, source + ": " + read.why);
    return {last != nullptr ? *last : "", last != nullptr};
}

/// If the program has cleared this variable, returns the CAs that it named. Even if there were
/// none, OpenSSL's default must not take their place, because the user has excluded it.
std::optional<TlsFiles::Copy> copy_if_cleared(const char* variable, Secrets* secrets) {
    if (secrets == nullptr) return std::nullopt;
    const std::string source = std::string("variable\n") + variable;
    const std::optional<std::string> now = chosen_place(variable);
    const std::string* const before = secrets->last(source);
    if (before != nullptr && now != *before && now.value_or("").empty()) {
        const FileContent unset{.ok = false, .bytes = {}, .why = "it is not set any more"};
        return TlsFiles::Copy{copy_of(variable, unset, secrets).pem, true};
    }
    if (now) secrets->remember(source, *now);
    return std::nullopt;
}

TlsFiles::Copy copy_system_file(Secrets* secrets, bool directories_were_cleared) {
    const char* const variable = X509_get_default_cert_file_env();
    if (auto cleared = copy_if_cleared(variable, secrets)) return *std::move(cleared);
    std::string path = distribution_bundle();
    const char* const source = chosen_place(variable) ? variable : "the system's CAs";
    // SSL_CERT_DIR had excluded the distribution's bundle too.
    if (directories_were_cleared && !path.empty() && secrets->last(source) == nullptr)
        return {"", true};
    if (path.empty()) path = place(variable, X509_get_default_cert_file());
    return copy_of(source, read_small_file(path, kMaxPemBytes), secrets);
}

/// The copy is also needed if only some of the files are lost.
TlsFiles::Copy copy_directory(const std::string& path, Secrets* secrets) {
    std::optional<FileContent> failed;
    const auto mend = [&](const std::string& file, FileContent& read) {
        if (secrets == nullptr) return;
        if (read.ok) return secrets->remember(file, read.bytes);
        const std::string* const last = secrets->last(file);
        if (last == nullptr || os::is_missing(file)) return;  // Deleting it withdraws its CA.
        failed = std::exchange(read, {.ok = true, .bytes = *last, .why = {}});
    };
    const std::string source = X509_get_default_cert_dir_env() + ('=' + path);
    const TlsFiles::Copy copy = copy_of(source, read_directory(path, mend), secrets);
    return failed ? copy_of(source, *failed, secrets) : copy;
}

/// It never fails, because OpenSSL also has a default directory, which is not copied.
void read_system_authorities(Secrets* secrets, TlsFiles& files) {
    files.system_state = system_state();
    if (stored_authorities()) return;
    const char* const variable = X509_get_default_cert_dir_env();
    const auto cleared = copy_if_cleared(variable, secrets);
    files.file = copy_system_file(secrets, cleared.has_value());
    files.searches_directories = !cleared;
    if (cleared) files.lost_directories = cleared->pem;
    const std::string list = place(variable, "");
    std::string all;
    for (const std::string_view each : split(list, os::kPathListSeparator)) {
        if (each.empty()) continue;
        const TlsFiles::Copy copy = copy_directory(std::string(each), secrets);
        all += copy.pem;
        if (copy.is_needed) files.lost_directories += copy.pem;
    }
    if (secrets != nullptr && !list.empty()) secrets->remember(variable, all);
    // A context keeps each CA that it has loaded, so it must not outlast a change of one. Writing
    // to a file does not change the state of its directory.
    const std::hash<std::string> hash;
    files.system_state += std::to_string(hash(files.file.pem)) + ';' + std::to_string(hash(all));
    files.system_state += (cleared ? '-' : '+') + files.lost_directories;
}

/// Returns false if OpenSSL cannot open the file, which its usual functions would hide.
bool load_system_file(X509_STORE* store) {
    const std::string bundle = distribution_bundle();
    X509_LOOKUP* const lookup = X509_STORE_add_lookup(store, X509_LOOKUP_file());
    const long type = bundle.empty() ? X509_FILETYPE_DEFAULT : X509_FILETYPE_PEM;
    ERR_clear_error();
    return lookup != nullptr && (X509_LOOKUP_load_file(lookup, bundle.c_str(), type) == 1 ||
                                 ERR_GET_LIB(ERR_peek_error()) != ERR_LIB_SYS);
}

bool has_loaded_certificates(X509_STORE* store) {
#if OPENSSL_VERSION_NUMBER >= 0x30000000L
    STACK_OF(X509)* const all = X509_STORE_get1_all_certs(store);
    const bool has_some = all == nullptr || sk_X509_num(all) > 0;
    sk_X509_pop_free(all, X509_free);
    return has_some;
#else
    return sk_X509_OBJECT_num(X509_STORE_get0_objects(store)) > 0;
#endif
}

/// OpenSSL 3 also takes a file in place of a directory, and can search one that we cannot list.
bool may_have_certificates(std::string_view directory) {
    const std::string path(directory);
    const auto names = os::names_in_directory(path);
    if (!names) return os::file_status(path).has_value();
    return std::ranges::any_of(*names, [&path](const std::string& name) {
        return is_hashed_name(name) &&
               !read_small_file(path + '/' + name, kMaxPemBytes).bytes.empty();
    });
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
    files.ca = plain_pem(*last);
    return {};
}

std::string read_certificate_and_key(const TlsOptions& options, TlsFiles& files) {
    if (options.cert.empty()) return {};
    const std::string why = read_pem("cert", options.cert, files.cert);
    return why.empty() ? read_pem("key", options.key, files.key) : why;
}

std::string add_system_authorities(SSL_CTX* context, const TlsFiles& files) {
    if (const auto stored = stored_authorities()) {
        for (const std::string& der : *stored) {
            const auto* bytes = reinterpret_cast<const unsigned char*>(der.data());
            const std::unique_ptr<X509, OpensslFree<X509_free>> one(
                d2i_X509(nullptr, &bytes, static_cast<long>(der.size())));
            if (one) X509_STORE_add_cert(SSL_CTX_get_cert_store(context), one.get());
        }
        return {};
    }
    const bool loaded = !files.file.is_needed && load_system_file(SSL_CTX_get_cert_store(context));
    std::string copy = loaded ? "" : files.file.pem;
    if (!files.searches_directories) return copy;
    SSL_CTX_set_default_verify_dir(context);
#if OPENSSL_VERSION_NUMBER >= 0x30000000L
    SSL_CTX_set_default_verify_store(context);
#endif
    return copy;
}

std::string advice_without_authorities(SSL_CTX* context) {
    // OpenSSL loads a file at once, but searches a directory only when it needs a certificate.
    const std::string directories =
        place(X509_get_default_cert_dir_env(), X509_get_default_cert_dir());
    if (has_loaded_certificates(SSL_CTX_get_cert_store(context)) ||
        std::ranges::any_of(split(directories, os::kPathListSeparator), may_have_certificates))
        return {};
    std::string set;
    for (const char* variable :
         {X509_get_default_cert_file_env(), X509_get_default_cert_dir_env()}) {
        if (chosen_place(variable)) set.append(set.empty() ? "" : " and ").append(variable);
    }
    const char* const hint = chosen_place(X509_get_default_cert_dir_env())
                                 ? " (files in a directory count only after openssl rehash)"
                                 : "";
    return "this system has no CA certificates" +
           (set.empty() ? ": " : " in " + set + hint + ": correct that, or ") +
           "install the package ca-certificates; for a private CA, give the URI ca=FILE or "
           "ca_env=VARIABLE";
}

}  // namespace quorumlock::env
