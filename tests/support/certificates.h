// A certificate authority for a test, and the certificates that it signs: PEM files in a directory.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "tests/support/temp_dir.h"

struct evp_pkey_st;
struct x509_st;

namespace quorumlock::testing {

struct CertificateOptions {
    /// Alternative names in OpenSSL's syntax.
    std::string names = "DNS:localhost,IP:127.0.0.1";
    std::string common_name = "a test's server";
    /// The validity, in days from now.
    int from = -1, to = 90;
};

struct CertificateFiles {
    std::string cert, key;
};

/// Makes ECDSA keys (P-256). Ends the test program if that fails.
class Authority {
  public:
    /// Writes `name`.pem to `dir`, which must outlive the authority. `to`: as in
    /// CertificateOptions. With a `parent`, it is an intermediate CA.
    explicit Authority(const TempDir& dir, const std::string& name = "ca", int to = 90,
                       const Authority* parent = nullptr);

    const std::string& file() const noexcept { return file_; }
    /// Writes `name`-cert.pem and `name`-key.pem, and replaces existing files.
    CertificateFiles issue(const std::string& name, const CertificateOptions& options = {}) const;

  private:
    const TempDir& dir_;
    std::shared_ptr<evp_pkey_st> key_;
    std::shared_ptr<x509_st> certificate_;
    std::string file_;
};

}  // namespace quorumlock::testing
