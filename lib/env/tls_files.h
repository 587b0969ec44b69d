// Reads the CA certificates, the client's certificate and its key. Each connection reads them
// again, because they may have been replaced. Rule N24.
#pragma once

#include <cstdint>
#include <string>

#include "lib/base/wipe.h"
#include "lib/env/secrets.h"
#include "lib/env/tls.h"

namespace quorumlock::env {

struct TlsFiles {
    /// Where OpenSSL gets the CA certificates from.
    enum class Trust : std::uint8_t {
        text,       ///< `ca`
        directory,  ///< It looks them up in TlsOptions::ca as it needs them.
        system,     ///< Its default places.
    };
    /// A copy of one of OpenSSL's places. It is never trusted while OpenSSL can read that place.
    struct Copy {
        std::string pem;
        bool is_needed = false;  ///< The place was readable once, and is not now.
    };

    ~TlsFiles() { wipe(key); }
    Trust trust = Trust::text;
    std::string ca, cert, key;     ///< PEM text
    std::string system_state;      ///< Changes with the system's CAs.
    Copy file;                     ///< Of the system's CAs.
    std::string lost_directories;  ///< PEM text of those that OpenSSL cannot read any more.
    bool searches_directories = true;
};

// These return an empty string, or one line that begins with the option at fault.

/// `secrets` may be null. Otherwise it remembers the CAs, and supplies them if they cannot be read.
/// CAs that can be read always apply, even if there are none: that is how trust is withdrawn.
std::string read_authorities(const TlsOptions& options, Secrets* secrets, TlsFiles& files);
std::string read_certificate_and_key(const TlsOptions& options, TlsFiles& files);

/// Makes the context trust the system's CAs, from wherever this system keeps them. Returns the PEM
/// text that must stand in for their file, if that cannot be read any more.
std::string add_system_authorities(ssl_ctx_st* context, const TlsFiles& files);
/// For such a context. Empty unless it is certain that the system has no CA certificate at all.
std::string advice_without_authorities(ssl_ctx_st* context);

}  // namespace quorumlock::env
