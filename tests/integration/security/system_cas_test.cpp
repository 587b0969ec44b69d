// What a running service trusts after SSL_CERT_FILE or SSL_CERT_DIR has changed. Rule N24.
#include <cstdlib>
#include <filesystem>
#include <map>
#include <optional>
#include <string>

#include "lib/env/secrets.h"
#include "lib/env/system.h"
#include "lib/env/tls_files.h"
#include "tests/integration/support/tls_fixture.h"
#include "tests/support/process.h"

namespace quorumlock::testing {
namespace {

class SystemCas : public TlsServers {
  protected:
    SystemCas() {
        for (const char* name : {"SSL_CERT_FILE", "SSL_CERT_DIR"}) {
            former_[name] = env::read_variable(name);
            ::setenv(name, dir_.file(name).c_str(), 1);
        }
        std::filesystem::create_directory(dir_.file("SSL_CERT_DIR"));
    }
    ~SystemCas() override {
        service_.reset();
        for (const auto& [name, value] : former_) {
            ::unsetenv(name.c_str());
            if (value.ok) ::setenv(name.c_str(), value.bytes.c_str(), 1);
        }
    }
    void write(const std::string& name, const Authority& authority) {
        dir_.write(name, env::read_small_file(authority.file()).bytes);
    }
    void add_to_directory(const Authority& authority) {
        write("SSL_CERT_DIR/ca.pem", authority);
        ASSERT_EQ(Process({"openssl", "rehash", dir_.file("SSL_CERT_DIR")}).wait().value().code, 0);
    }
    void connect() {
        service_ = service_on({"rediss://" + server_.label()});
        ASSERT_TRUE(locks());
    }
    void disconnect() { ASSERT_NE(server_.command({"CLIENT", "KILL", "TYPE", "normal"}), "0"); }
    bool locks() {
        return eventually([&] { return service_->try_acquire("r").get().has_value(); });
    }
    bool refuses_the_server() {
        return eventually([&] {
            return text_of(service_->try_acquire("r").get()).find("certificate is not accepted") !=
                   std::string::npos;
        });
    }

    RedisServer& server_ = add(tls(files_));
    std::optional<LockService> service_;
    std::map<std::string, env::FileContent> former_;
};

TEST_F(SystemCas, a_ca_that_is_overwritten_in_its_directory_is_withdrawn) {
    add_to_directory(authority_);
    connect();
    write("SSL_CERT_DIR/ca.pem", Authority(dir_));  // It has the same subject.
    disconnect();
    EXPECT_TRUE(refuses_the_server());
}

TEST_F(SystemCas, a_lost_directory_does_not_keep_a_replaced_file) {
    add_to_directory(Authority(dir_, "other"));
    write("SSL_CERT_FILE", authority_);
    connect();
    std::filesystem::remove_all(dir_.file("SSL_CERT_DIR"));
    dir_.write("SSL_CERT_FILE", "");
    disconnect();
    EXPECT_TRUE(refuses_the_server());
}

TEST_F(SystemCas, a_lost_file_does_not_keep_a_replaced_directory) {
    add_to_directory(authority_);
    write("SSL_CERT_FILE", Authority(dir_, "other"));
    connect();
    std::filesystem::remove(dir_.file("SSL_CERT_FILE"));
    disconnect();
    EXPECT_TRUE(locks());
    write("SSL_CERT_DIR/ca.pem", Authority(dir_));
    disconnect();
    EXPECT_TRUE(refuses_the_server());
}

TEST_F(SystemCas, one_lost_directory_of_a_list_is_remembered) {
    add_to_directory(authority_);
    ::setenv("SSL_CERT_DIR", (dir_.file(".") + ':' + dir_.file("SSL_CERT_DIR")).c_str(), 1);
    connect();
    std::filesystem::remove_all(dir_.file("SSL_CERT_DIR"));
    disconnect();
    EXPECT_TRUE(locks());
}

TEST_F(SystemCas, a_lost_directory_does_not_hide_a_ca_with_the_same_subject) {
    const TempDir lost;
    const Authority former(lost);
    ASSERT_EQ(Process({"openssl", "rehash", lost.file("")}).wait().value().code, 0);
    add_to_directory(authority_);
    ::setenv("SSL_CERT_DIR", (dir_.file("SSL_CERT_DIR") + ':' + lost.file("")).c_str(), 1);
    connect();
    std::filesystem::remove_all(lost.file(""));
    disconnect();
    EXPECT_TRUE(locks());
}

TEST_F(SystemCas, a_file_of_a_directory_is_remembered_until_it_is_deleted) {
    write("SSL_CERT_DIR/other.pem", Authority(dir_, "other"));
    add_to_directory(authority_);
    connect();
    const std::string file = dir_.file("SSL_CERT_DIR/ca.pem");
    std::filesystem::remove(file);
    std::filesystem::create_symlink(file, file);  // Not even root can read that.
    disconnect();
    EXPECT_TRUE(locks());
    std::filesystem::remove(file);
    disconnect();
    EXPECT_TRUE(refuses_the_server());
}

TEST_F(SystemCas, clearing_the_variables_does_not_admit_the_default_places) {
    for (const char* const nothing : {"", "/dev/null"}) {
        env::Secrets secrets;
        env::TlsFiles before, after;
        for (const auto& each : former_) ::setenv(each.first.c_str(), nothing, 1);
        ASSERT_EQ(env::read_authorities({}, &secrets, before), "");
        for (const auto& each : former_) ::unsetenv(each.first.c_str());
        ASSERT_EQ(env::read_authorities({}, &secrets, after), "");
        EXPECT_TRUE(after.file.is_needed);
        EXPECT_FALSE(after.searches_directories);
        EXPECT_EQ(after.file.pem + after.lost_directories, "");
    }
}

TEST_F(SystemCas, a_lost_file_is_remembered_with_its_trust_settings) {
    const std::string file = dir_.file("SSL_CERT_FILE");
    Process marking(
        {"openssl", "x509", "-in", authority_.file(), "-addtrust", "serverAuth", "-out", file});
    ASSERT_EQ(marking.wait().value().code, 0);
    connect();
    std::filesystem::remove(file);
    disconnect();
    EXPECT_TRUE(locks());
}

}  // namespace
}  // namespace quorumlock::testing
