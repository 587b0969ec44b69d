// A connection uses the last TLS files that could be read. Rule N24.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <memory>
#include <string>
#include <vector>

#include "lib/env/secrets.h"
#include "lib/env/system.h"
#include "lib/env/tls.h"
#include "tests/support/certificates.h"
#include "tests/support/temp_dir.h"

namespace quorumlock::env {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

class TlsSecrets : public ::testing::Test {
  protected:
    TlsSecrets() {
        secrets->warn_through([this](std::string_view text) { warnings.emplace_back(text); });
        EXPECT_EQ(check_tls(options, secrets.get()), "");
    }
    /// Connections with the same files share a context, so its address shows which ones are used.
    TlsServer::Context connect() {
        TlsServer server(options, secrets);
        why = contexts.renew(server);
        return server.context();
    }
    void copy(const std::string& from, const std::string& to) {
        std::filesystem::copy_file(from, to, std::filesystem::copy_options::overwrite_existing);
    }

    testing::TempDir dir;
    testing::Authority authority{dir};
    testing::CertificateFiles own = authority.issue("client");
    TlsOptions options{.ca = authority.file(), .cert = own.cert, .key = own.key};
    std::shared_ptr<Secrets> secrets = std::make_shared<Secrets>();
    TlsContexts contexts;
    std::vector<std::string> warnings;
    std::string why;
};

TEST_F(TlsSecrets, the_files_of_the_start_serve_the_first_connection) {
    for (const std::string& file : {options.ca, own.cert, own.key}) std::filesystem::remove(file);
    EXPECT_NE(connect(), nullptr) << why;
    EXPECT_THAT(warnings,
                ElementsAre(HasSubstr("ca: cannot read"), HasSubstr("cert: cannot read")));
}

TEST_F(TlsSecrets, a_rotation_takes_effect_when_both_files_are_new) {
    const auto first = connect();
    const testing::CertificateFiles next = authority.issue("next");
    copy(next.cert, own.cert);
    EXPECT_EQ(connect(), first);
    EXPECT_THAT(warnings, ElementsAre(HasSubstr("is not the key of the certificate")));
    copy(next.key, own.key);
    const auto second = connect();
    EXPECT_NE(second, nullptr) << why;
    EXPECT_NE(second, first);
    std::filesystem::remove(own.key);
    EXPECT_EQ(connect(), second);
}

TEST_F(TlsSecrets, an_unreadable_key_does_not_keep_a_replaced_authority) {
    const auto first = connect();
    std::filesystem::remove(own.key);
    copy(testing::Authority(dir, "other").file(), options.ca);
    const auto second = connect();
    EXPECT_NE(second, nullptr) << why;
    EXPECT_NE(second, first);
}

TEST_F(TlsSecrets, an_empty_authority_withdraws_trust_even_if_it_is_deleted_later) {
    const std::string pem = read_small_file(options.ca).bytes;
    const auto first = connect();
    dir.write("ca.pem", "");
    EXPECT_EQ(connect(), nullptr);
    EXPECT_THAT(why, HasSubstr("has no certificate"));
    std::filesystem::remove(options.ca);
    EXPECT_EQ(connect(), nullptr);
    dir.write("ca.pem", pem);
    EXPECT_EQ(connect(), first);
}

TEST_F(TlsSecrets, an_emptied_directory_withdraws_trust_but_a_missing_one_does_not) {
    options.ca = dir.file("authorities");
    std::filesystem::create_directory(options.ca);
    copy(authority.file(), options.ca + "/0123abcd.0");
    EXPECT_NE(connect(), nullptr) << why;
    std::filesystem::remove_all(options.ca);
    EXPECT_NE(connect(), nullptr) << why;
    std::filesystem::create_directory(options.ca);
    EXPECT_EQ(connect(), nullptr);
    EXPECT_THAT(why, HasSubstr("no certificate under a hashed name"));
}

TEST_F(TlsSecrets, a_file_that_was_never_read_is_an_error) {
    options.key = dir.file("none");
    EXPECT_THAT(check_tls(options, secrets.get()), HasSubstr("key: cannot read"));
    EXPECT_THAT(warnings, ElementsAre());
}

}  // namespace
}  // namespace quorumlock::env
