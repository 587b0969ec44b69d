#include "lib/env/conflicts.h"

#include <uv.h>

#include <utility>

#include <openssl/bio.h>
#include <openssl/crypto.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/ssl.h>
#include <openssl/x509.h>

#include "lib/env/openssl_use.h"
#include "lib/env/system.h"

#if defined(OPENSSL_IS_BORINGSSL) || defined(OPENSSL_IS_AWSLC) || defined(LIBRESSL_VERSION_NUMBER)
#error "quorumlock needs OpenSSL. Beside another TLS library, use -DQUORUMLOCK_SELF_CONTAINED=ON"
#endif

namespace quorumlock::env {

namespace {

constexpr const char* kSelfContained =
    ", or build quorumlock with -DQUORUMLOCK_SELF_CONTAINED=ON, which hides its own copy";

template <class Function>
std::string file_of(Function* function) {
    return file_with_code(reinterpret_cast<const void*>(function));
}

template <class Function>
std::string shown_file_of(Function* function) {
    const std::string file = file_of(function);
    return file.empty() ? "an unknown file" : file;
}

/// Returns false if either file is unknown.
bool files_differ(const std::string& one, const std::string& other) {
    return !one.empty() && !other.empty() && one != other;
}

/// A linker takes from a static library only what the program has asked for so far, and a shared
/// one may lack some functions. We would then call two libraries with the same objects.
std::string second_tls_library() {
#if OPENSSL_VERSION_MAJOR >= 3
    // All TLS libraries have the first function. Only OpenSSL 3 and newer has the second, and in
    // the same source file, so one OpenSSL always provides both.
    for (const auto& [common, recent] : {
             std::pair(file_of(SSL_get_SSL_CTX), file_of(SSL_CTX_new_ex)),
             std::pair(file_of(ERR_peek_error), file_of(ERR_peek_error_func)),
             std::pair(file_of(BIO_int_ctrl), file_of(BIO_new_ex)),
             std::pair(file_of(EVP_DigestInit), file_of(EVP_Q_digest)),
             std::pair(file_of(i2d_X509_AUX), file_of(X509_new_ex)),
         }) {
        if (files_differ(common, recent)) return "one in " + common + ", and OpenSSL in " + recent;
    }
#endif
    return {};
}

/// libssl cannot report its version. So this provokes an error in libssl, and checks that the error
/// arrives in the queue of the libcrypto that we call.
bool libssl_uses_our_libcrypto() {
    const OpensslUse use;
    if (!use) return true;
    ERR_clear_error();
    SSL_CTX_free(SSL_CTX_new(nullptr));
    const bool got_error = ERR_peek_error() != 0;
    ERR_clear_error();
    return got_error;
}

}  // namespace

std::string openssl_conflict() {
    constexpr int kMajorShift = 28;
    if (OpenSSL_version_num() >> kMajorShift != OPENSSL_VERSION_NUMBER >> kMajorShift) {
        return std::string("quorumlock was built with " OPENSSL_VERSION_TEXT ", but gets ") +
               OpenSSL_version(OPENSSL_VERSION) + " from " + shown_file_of(OpenSSL_version_num) +
               "; use one major version of OpenSSL for both" + kSelfContained;
    }
    std::string both = second_tls_library();
    if (both.empty() && !libssl_uses_our_libcrypto()) {
        both = "libssl in " + shown_file_of(SSL_get_SSL_CTX) +
               ", and the libcrypto of another OpenSSL in " + shown_file_of(ERR_peek_error);
    }
    if (both.empty()) return {};
    return "the program mixes two TLS libraries: " + both + "; link only one OpenSSL" +
           kSelfContained;
}

std::string libuv_conflict(const uv_loop_s* callers_loop) {
    // All versions 1.x have the same structs. Forks may not.
    if (uv_loop_size() != sizeof(uv_loop_t) || uv_handle_size(UV_POLL) != sizeof(uv_poll_t)) {
        return "the libuv in " + shown_file_of(uv_loop_size) +
               " has other structs than the one that quorumlock was built with; use one for both" +
               kSelfContained;
    }
    if (callers_loop == nullptr) return {};
    // uv_loop_init() stores one of its own functions in the loop, and that address shows which copy
    // of libuv has created it.
    const std::string theirs = file_of(callers_loop->wq_async.async_cb);
    const std::string ours = file_of(uv_loop_size);
    if (!files_differ(theirs, ours)) return {};
    return "loop belongs to the libuv in " + theirs + ", but quorumlock uses the one in " + ours +
           "; leave loop unset, or link one libuv, without QUORUMLOCK_SELF_CONTAINED";
}

}  // namespace quorumlock::env
