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
        copy,       ///< `ca`, which is a copy of the system's CAs.
    };

    ~TlsFiles() { wipe(key); }
    Trust trust = Trust::text;
    std::string ca, cert, key;  ///< PEM text
    std::string system_state;   ///< Changes with the system's CAs.
};

// These return an empty string, or one line that begins with the option at fault.

/// `secrets` may be null. Otherwise it remembers the CAs, and supplies them if they cannot be read.
/// CAs that can be read always apply, even if there are none: that is how trust is withdrawn.
std::string read_authorities(const TlsOptions& options, Secrets* secrets, TlsFiles& files);
std::string read_certificate_and_key(const TlsOptions& options, TlsFiles& files);

/// Makes the context trust the system's CAs, from wherever this system keeps them.
void add_system_authorities(ssl_ctx_st* context);

}  // namespace quorumlock::env
