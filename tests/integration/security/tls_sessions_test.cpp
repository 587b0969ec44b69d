// A connection that resumes the TLS session of another one skips no check. Rule N23.
#include <filesystem>
#include <optional>
#include <string>
#include <vector>

#include "tests/integration/support/tls_fixture.h"
#include "tests/support/free_port.h"

namespace quorumlock::testing {
namespace {

using namespace std::chrono_literals;

/// A cluster of one member, which wants a client certificate. The parameter is its TLS version.
class TlsSessions : public TlsServers, public ::testing::WithParamInterface<const char*> {
  protected:
    void start_member(const CertificateFiles& files, const std::string& more = "") {
        RedisTls set_up = tls(files);
        set_up.auth_clients = true;
        member_.emplace(RedisOptions{
            .config = {"cluster-enabled yes", "tls-cluster yes", "cluster-announce-ip 127.0.0.1",
                       "cluster-port " + std::to_string(free_port()),
                       std::string("tls-protocols ") + GetParam(), more},
            .tls = set_up});
        ASSERT_EQ(member_->command({"CLUSTER", "ADDSLOTSRANGE", "0", "16383"}), "OK");
        ASSERT_TRUE(eventually(
            [&] {
                return member_->command({"CLUSTER", "INFO"}).starts_with("cluster_state:ok");
            },
            60s));
        trust(authority_);
    }
    void trust(const Authority& authority) const {
        std::filesystem::copy_file(authority.file(), dir_.file("trusted.pem"),
                                   std::filesystem::copy_options::overwrite_existing);
    }
    LockService connect(const std::string& host = "127.0.0.1") const {
        return service_on(
            {"rediss+cluster://" + host + ":" + std::to_string(member_->tls_port()) +
             "?ca=" + dir_.file("trusted.pem") + "&cert=" + own_.cert + "&key=" + own_.key},
            unguarded());
    }
    /// The first waiter opens the connection for notifications, which has a session to resume.
    template <class Spoil, class Mend>
    void expect_notifications_to_depend_on(Spoil spoil, Mend mend) {
        const auto is_subscribed = [this] {
            return !member_->command({"CLIENT", "LIST", "TYPE", "pubsub"}).empty();
        };
        start_member(files_);
        LockService service = connect();
        const auto lock = service.acquire("r", {.wait = 60s, .renew = true}).get();
        ASSERT_TRUE(is_ok(lock));
        spoil();
        EXPECT_FALSE(service.acquire("r", {.wait = 500ms}).get());
        EXPECT_FALSE(is_subscribed());
        mend();
        EXPECT_TRUE(eventually(is_subscribed, 60s));
    }

    const CertificateFiles own_ = authority_.issue("client");
    const Authority other_{dir_, "other"};
    std::optional<RedisServer> member_;
};

TEST_P(TlsSessions, a_member_needs_a_certificate_for_its_own_host) {
    start_member(authority_.issue("named", {.names = "DNS:localhost"}));
    const auto lock = connect("localhost").try_acquire("r").get();
    ASSERT_TRUE(fails_with(Errc::rejected_by_server, lock));
    EXPECT_TRUE(says(lock.error(), {"certificate is not for 127.0.0.1"}));
}

TEST_P(TlsSessions, the_client_has_replaced_its_ca) {
    expect_notifications_to_depend_on([&] { trust(other_); }, [&] { trust(authority_); });
}

TEST_P(TlsSessions, the_client_has_replaced_its_certificate) {
    expect_notifications_to_depend_on([&] { other_.issue("client"); },
                                      [&] { authority_.issue("client"); });
}

TEST_P(TlsSessions, the_server_has_replaced_its_ca) {
    const auto accept = [this](const Authority& clients) {
        EXPECT_EQ(member_->command({"CONFIG", "SET", "tls-ca-cert-file", clients.file()}), "OK");
    };
    expect_notifications_to_depend_on([&] { accept(other_); }, [&] { accept(authority_); });
}

TEST_P(TlsSessions, a_server_that_refuses_its_own_sessions_fails_no_call) {
    start_member(files_, "tls-session-caching no");
    EXPECT_TRUE(is_ok(connect().try_acquire("r").get()));
}

INSTANTIATE_TEST_SUITE_P(Versions, TlsSessions, ::testing::Values("TLSv1.2", "TLSv1.3"),
                         [](const auto& each) { return std::to_string(12 + each.index); });

}  // namespace
}  // namespace quorumlock::testing
