// Locks over TLS, and the errors if there is no TLS connection.
#include <filesystem>
#include <fstream>
#include <iterator>
#include <memory>
#include <ostream>
#include <string>
#include <utility>
#include <vector>

#include "tests/integration/support/cli_program.h"
#include "tests/integration/support/notices.h"
#include "tests/integration/support/tls_fixture.h"
#include "tests/support/fault_proxy.h"
#include "tests/support/free_port.h"
#include "tests/support/resp_client.h"
#include "tests/support/tls_flood.h"

namespace quorumlock::testing {

using namespace std::chrono_literals;

namespace {

class TlsTest : public TlsServers {};

}  // namespace

TEST_F(TlsTest, five_servers_hold_a_lock) {
    start(5);
    LockService service = service_on(uris());
    LockService other = service_on(uris());
    auto lock = service.acquire("r", {.ttl = 30s}).get();
    ASSERT_TRUE(is_ok(lock));
    EXPECT_GT(lock->fence(), 0U);
    EXPECT_TRUE(fails_with(Errc::contended, other.try_acquire("r").get()));
    EXPECT_TRUE(is_ok(lock->extend(30s).get()));
    EXPECT_TRUE(is_ok(lock->release().get()));
    EXPECT_TRUE(is_ok(other.try_acquire("r").get()));
    EXPECT_TRUE(empty());
    for (const auto& server : servers_)
        EXPECT_TRUE(eventually([&] { return info_of(service, server->label()).ready; }));
}

TEST_F(TlsTest, a_cluster_is_reached_over_tls) {
    const RedisServer member({.config = {"cluster-enabled yes", "tls-cluster yes",
                                         "cluster-port " + std::to_string(free_port())},
                              .tls = tls(files_)});
    ASSERT_EQ(member.command({"CLUSTER", "ADDSLOTSRANGE", "0", "16383"}), "OK");
    LockService service = service_on({"rediss+cluster://" + member.label() + "?" + ca()});
    EXPECT_TRUE(is_ok(service.acquire("r", {.wait = 60s}).get()));
}

TEST_F(TlsTest, a_primary_needs_a_certificate_for_the_host_that_its_sentinel_names) {
    RedisServer& right = add(tls(files_));
    RedisServer& wrong = add(tls(authority_.issue("other", {.names = "DNS:redis.example"})));
    const auto monitor = [](const std::string& name, const RedisServer& primary) {
        return "sentinel monitor " + name + " 127.0.0.1 " + std::to_string(primary.tls_port()) +
               " 1";
    };
    const RedisServer sentinel(
        {.config = {"tls-replication yes", monitor("right", right), monitor("wrong", wrong)},
         .tls = tls(files_),
         .sentinel = true});
    const std::string base = "rediss+sentinel://" + sentinel.label();
    LockService service = service_on({base + "/right?" + ca()});
    EXPECT_TRUE(is_ok(service.try_acquire("r").get()));
    LockService misled = service_on({base + "/wrong?" + ca()});
    const std::string said = text_of(misled.try_acquire("r").get());
    EXPECT_NE(said.find("certificate is not for 127.0.0.1"), std::string::npos) << said;
}

TEST_F(TlsTest, a_password_goes_over_tls_and_is_never_shown) {
    RedisOptions options;
    options.password = "hush-hush";
    options.tls = tls(files_);
    const RedisServer server(options);
    LockService service = service_on({server.uri()});
    EXPECT_TRUE(is_ok(service.try_acquire("r").get()));
    std::string wrong = server.uri();
    wrong.replace(wrong.find("hush-hush"), 9, "hush-more");
    LockService mistaken = service_on({wrong});
    const auto lock = mistaken.try_acquire("r").get();
    ASSERT_TRUE(fails_with(Errc::rejected_by_server, lock));
    EXPECT_EQ(text_of(lock).find("hush"), std::string::npos) << text_of(lock);
}

TEST_F(TlsTest, a_wrong_name_passes_by_verify_ca_and_by_sni) {
    const auto other = authority_.issue("other", {.names = "DNS:redis.example"});
    RedisServer& server = add(tls(other));
    const std::string base = "rediss://" + server.label() + "?" + ca();
    {
        LockService service = service_on({base});
        const auto lock = service.try_acquire("r").get();
        ASSERT_TRUE(fails_with(Errc::rejected_by_server, lock));
        EXPECT_TRUE(says(lock.error(), {"certificate is not for 127.0.0.1: it is for "
                                        "redis.example"}));
    }
    for (const char* by : {"&verify=ca", "&sni=redis.example", "&verify=none"}) {
        LockService service = service_on({base + by}, unguarded());
        EXPECT_TRUE(is_ok(service.try_acquire("r").get())) << by;
    }
}

TEST_F(TlsTest, the_time_of_a_certificate_counts) {
    const auto expired = authority_.issue("expired", {.from = -10, .to = -1});
    const auto early = authority_.issue("early", {.from = 1, .to = 10});
    for (const auto& [files, word] :
         {std::pair(expired, "certificate has expired"), std::pair(early, "not yet valid")}) {
        RedisServer& server = add(tls(files));
        for (const char* verify : {"", "&verify=ca"}) {
            LockService service = service_on({server.uri() + verify});
            const auto lock = service.try_acquire("r").get();
            ASSERT_TRUE(fails_with(Errc::rejected_by_server, lock));
            EXPECT_TRUE(says(lock.error(), {word}));
        }
    }
}

TEST_F(TlsTest, one_bad_certificate_of_five_costs_one_vote) {
    start(4);
    record_first_start(uris());
    add(tls(authority_.issue("expired", {.from = -10, .to = -1})));
    LockService service = service_on(uris());
    const auto lock = service.try_acquire("r").get();
    ASSERT_TRUE(is_ok(lock));
    EXPECT_TRUE(eventually([&] { return lock->votes() == 4; }));
    const NodeInfo info = info_of(service, servers_[4]->label());
    EXPECT_NE(info.cause.find("certificate has expired"), std::string::npos) << info.cause;
}

TEST_F(TlsTest, verify_none_is_reported_once) {
    RedisServer& server = add(tls(files_));
    const std::string uri = "rediss://" + server.label() + "?verify=none";
    const auto notices = std::make_shared<Notices>();
    ServiceOptions options;
    options.observer = notices;
    LockService service = service_on({uri}, options);
    EXPECT_TRUE(is_ok(service.try_acquire("r").get()));
    EXPECT_TRUE(is_ok(service.try_acquire("r2").get()));
    EXPECT_TRUE(is_ok(service.close().get()));
    int reported = 0;
    for (const std::string& notice : notices->with()) {
        reported += notice.find("verify=none") != std::string::npos ? 1 : 0;
    }
    EXPECT_EQ(reported, 1);
}

TEST_F(TlsTest, a_plain_port_is_reported) {
    const auto plain = start_servers(1);
    ServiceOptions options;
    options.connect_timeout = 2s;
    LockService service = service_on({"rediss://" + plain[0]->label() + "?" + ca()}, options);
    const auto lock = service.try_acquire("r").get();
    ASSERT_TRUE(fails_with(Errc::rejected_by_server, lock));
    EXPECT_TRUE(
        says(lock.error(), {"the server answers in plain text, but rediss:// asks for TLS"}));
}

TEST_F(TlsTest, a_missing_client_certificate_is_reported) {
    RedisTls set_up = tls(files_);
    set_up.auth_clients = true;
    RedisServer& server = add(set_up);
    {
        LockService service = service_on({server.uri()});
        const auto lock = service.try_acquire("r").get();
        ASSERT_TRUE(fails_with(Errc::rejected_by_server, lock));
        EXPECT_TRUE(says(lock.error(), {"the server wants a client certificate (cert= and key=)"}));
    }
    const auto own = authority_.issue("client");
    LockService service = service_on({server.uri() + "&cert=" + own.cert + "&key=" + own.key});
    EXPECT_TRUE(is_ok(service.try_acquire("r").get()));
}

TEST_F(TlsTest, the_system_s_authorities_do_not_know_ours) {
    RedisServer& server = add(tls(files_));
    // On a busy machine, reading the system's CAs can take longer than the default time limit.
    LockService service = service_on({"rediss://" + server.label()}, patient());
    const auto lock = service.try_acquire("r").get();
    ASSERT_TRUE(fails_with(Errc::rejected_by_server, lock));
    EXPECT_TRUE(
        says(lock.error(), {"certificate is not accepted: self-signed certificate in certificate "
                            "chain (/CN=ca)"}));
}

TEST_F(TlsTest, what_is_wrong_with_files_is_known_at_open) {
    const std::string at = "rediss://127.0.0.1:7001?";
    const auto own = authority_.issue("client");
    const std::vector<std::pair<std::string, std::string>> cases = {
        {"ca=" + dir_.file("none"), "ca: cannot read " + dir_.file("none")},
        {ca() + "&cert=" + own.key + "&key=" + own.key, "cert: " + own.key},
        {ca() + "&cert=" + own.cert + "&key=" + files_.key, "key: " + files_.key},
    };
    for (const auto& [query, why] : cases) {
        const auto service = LockService::open({at + query});
        ASSERT_TRUE(fails_with(Errc::invalid_argument, service));
        EXPECT_TRUE(says(service.error(), {"the node 127.0.0.1:7001: " + why}));
    }
}

TEST_F(TlsTest, certificates_are_exchanged_while_users_run) {
    RedisServer& server = add(tls(files_));
    LockService service = service_on(uris(), unguarded());
    ASSERT_TRUE(is_ok(service.try_acquire("r").get()));
    // The whole authority is replaced, but the files keep their names.
    const Authority renewed(dir_, "ca");
    const CertificateFiles fresh = renewed.issue("fresh");
    EXPECT_EQ(server.command({"CONFIG", "SET", "tls-cert-file", fresh.cert, "tls-key-file",
                              fresh.key, "tls-ca-cert-file", renewed.file()}),
              "OK");
    server.command({"CLIENT", "KILL", "TYPE", "normal", "SKIPME", "yes"});
    EXPECT_TRUE(eventually([&] { return service.try_acquire("r").get().has_value(); }));
    EXPECT_TRUE(is_ok(service.try_acquire("r").get()));
}

TEST_F(TlsTest, client_certificates_and_passwords_are_exchanged_too) {
    const auto own = authority_.issue("client");
    RedisOptions options;
    options.password = "first";
    options.tls = tls(files_);
    options.tls->auth_clients = true;
    servers_.push_back(std::make_unique<RedisServer>(options));
    RedisServer& server = *servers_.back();
    const std::string file = dir_.write("password", "first");
    LockService service =
        service_on({"rediss://" + server.label() + "?" + ca() + "&cert=" + own.cert +
                    "&key=" + own.key + "&password_file=" + file},
                   unguarded());
    ASSERT_TRUE(is_ok(service.try_acquire("r").get()));
    // From now on, the server accepts only clients of another authority, and another password.
    const Authority others(dir_, "clients");
    EXPECT_EQ(server.command({"CONFIG", "SET", "tls-ca-cert-file", others.file()}), "OK");
    EXPECT_EQ(server.command({"CONFIG", "SET", "requirepass", "second"}), "OK");
    RespClient admin(server.port());
    EXPECT_EQ(admin.command({"AUTH", "second"}), "OK");
    admin.command({"CLIENT", "KILL", "TYPE", "normal", "SKIPME", "yes"});
    EXPECT_TRUE(eventually([&] {
        return info_of(service, server.label()).cause.find("CA of our certificate") !=
               std::string::npos;
    }));
    others.issue("client");
    dir_.write("password", "second");
    EXPECT_TRUE(eventually([&] { return service.try_acquire("r").get().has_value(); }, 30s));
}

TEST_F(TlsTest, a_refusal_after_a_rotation_to_an_unusable_key_names_that_key) {
    // The server's alert depends on whether its new CA has the subject of the former one.
    for (const char* const subject : {"clients", "other"}) {
        const Authority former(dir_, "clients");
        const auto own = former.issue("client");
        RedisTls set_up = tls(files_, ca() + "&cert=" + own.cert + "&key=" + own.key);
        set_up.ca = former.file();
        set_up.auth_clients = true;
        RedisServer& server = add(set_up);
        LockService service = service_on({server.uri()}, unguarded());
        ASSERT_TRUE(is_ok(service.try_acquire("r").get()));
        const TempDir next_dir;
        const Authority next(next_dir, subject);
        dir_.write("client-key.pem", "not a key");
        ASSERT_EQ(server.command({"CONFIG", "SET", "tls-ca-cert-file", next.file()}), "OK");
        server.command({"CLIENT", "KILL", "TYPE", "normal"});
        std::string said;
        EXPECT_TRUE(eventually([&] {
            said = text_of(service.try_acquire("r").get());
            return said.find(own.key + " has no private key") != std::string::npos;
        })) << said;
    }
}

TEST_F(TlsTest, an_authority_that_comes_late_is_found) {
    const Authority renewed(dir_, "next");
    const CertificateFiles fresh = renewed.issue("fresh");
    RedisServer& server = add(tls(fresh));
    LockService service = service_on({server.uri()}, unguarded());
    const auto lock = service.try_acquire("r").get();
    ASSERT_TRUE(fails_with(Errc::rejected_by_server, lock));
    std::ifstream from(renewed.file());
    dir_.write("ca.pem", std::string(std::istreambuf_iterator<char>(from), {}));
    EXPECT_TRUE(eventually([&] { return service.try_acquire("r").get().has_value(); }, 30s));
}

TEST_F(TlsTest, a_flood_without_data_costs_one_vote) {
    start(2);
    for (const bool tls13 : {false, true}) {
        const TlsFlood flood(files_, tls13);
        auto nodes = uris();
        nodes.push_back("rediss://" + flood.label() + "?" + ca());
        LockService service = service_on(nodes, unguarded());
        for (int i = 0; i < 100; ++i) ASSERT_TRUE(is_ok(service.try_acquire("r").get()));
        const std::string why = "the server sends TLS messages without data";
        EXPECT_TRUE(eventually(
            [&] { return info_of(service, flood.label()).cause.find(why) != std::string::npos; }));
        for (int i = 0; i < 100; ++i) ASSERT_TRUE(is_ok(service.try_acquire("r").get()));
    }
}

TEST_F(TlsTest, an_unresponsive_partner_costs_its_vote_and_no_more_than_the_connect_timeout) {
    start(5);
    FaultProxy proxy(servers_[2]->tls_port());
    proxy.set(Fault::unresponsive);
    auto with_proxy = uris();
    with_proxy[2] = "rediss://" + proxy.label() + "?" + ca();
    ServiceOptions options = unguarded();
    options.connect_timeout = 300ms;
    // It is new when the service connects, so it would be quarantined.
    options.restart_guard = RestartGuard::off;
    LockService service = service_on(with_proxy, options);
    EXPECT_TRUE(is_ok(service.acquire("r", {.wait = 30s}).get()));
    const std::string why = "no answer to the connect or the TLS handshake within 300 ms";
    EXPECT_TRUE(eventually(
        [&] { return info_of(service, proxy.label()).cause.find(why) != std::string::npos; }));
    proxy.set(Fault::none);
    EXPECT_TRUE(eventually([&] { return info_of(service, proxy.label()).ready; }));
}

struct Broken {
    Fault fault;
    unsigned amount;
};
void PrintTo(const Broken& broken, std::ostream* out) {
    *out << fault_name(broken.fault) << broken.amount;
}

class BrokenTlsTest : public TlsServers, public ::testing::WithParamInterface<Broken> {};

/// The connection breaks in the handshake or after it. Only the vote is lost, and the connection
/// comes back.
TEST_P(BrokenTlsTest, comes_back) {
    start(1);
    FaultProxy proxy(servers_[0]->tls_port());
    proxy.set(GetParam().fault, GetParam().amount);
    ServiceOptions options = unguarded();
    LockService service = service_on({"rediss://" + proxy.label() + "?" + ca()}, options);
    const auto lock = service.try_acquire("r").get();
    EXPECT_FALSE(lock.has_value());
    EXPECT_FALSE(info_of(service, proxy.label()).cause.empty());
    proxy.set(Fault::none);
    EXPECT_TRUE(eventually([&] { return service.try_acquire("r").get().has_value(); }, 30s));
    EXPECT_TRUE(empty());
}

INSTANTIATE_TEST_SUITE_P(
    Faults, BrokenTlsTest,
    ::testing::Values(Broken{Fault::garbage, 0}, Broken{Fault::reset, 0},
                      Broken{Fault::cut_reply, 1}, Broken{Fault::cut_reply, 90},
                      Broken{Fault::cut_reply, 700}, Broken{Fault::huge_reply, 0}),
    [](const auto& one) {
        return std::string(fault_name(one.param.fault)) + std::to_string(one.param.amount);
    });

TEST_F(TlsTest, bytes_that_come_one_by_one_are_enough) {
    start(1);
    FaultProxy proxy(servers_[0]->tls_port());
    proxy.set(Fault::trickle);
    LockService service = service_on({"rediss://" + proxy.label() + "?" + ca()});
    EXPECT_TRUE(is_ok(service.try_acquire("r").get()));
}

TEST_F(TlsTest, a_large_backlog_of_undos_is_worked_off) {
    start(3);
    LockService service = service_on(uris());
    ASSERT_TRUE(is_ok(service.try_acquire("r").get()));
    ASSERT_TRUE(eventually([&] { return info_of(service, servers_[2]->label()).ready; }));
    servers_[2]->freeze();
    for (int i = 0; i < 1000; ++i) {
        const std::string name = std::to_string(i) + std::string(4000, 'n');
        auto lock = service.try_acquire(name, {.ttl = 60s, .fence = false}).get();
        ASSERT_TRUE(is_ok(lock));
        ASSERT_TRUE(is_ok(lock->release().get()));
    }
    servers_[2]->resume();
    EXPECT_TRUE(eventually([&] { return info_of(service, servers_[2]->label()).backlog == 0; }));
    for (const auto& server : servers_) {
        EXPECT_TRUE(eventually([&] {
            return server->command({"EVAL", "return #redis.call('KEYS', '[0-9]*')", "0"}) == "0";
        }));
    }
    EXPECT_TRUE(eventually([&] { return info_of(service, servers_[2]->label()).ready; }));
}

TEST_F(TlsTest, the_command_takes_rediss) {
    start(3);
    const std::string nodes = uris()[0] + "," + uris()[1] + "," + uris()[2];
    const CliEnd run = cli({"--nodes", nodes, "--restart-guard", "off", "run", "r", "--", "true"});
    EXPECT_EQ(run.how, "exit code 0") << run.err;
    EXPECT_EQ(run.err, "");
    const CliEnd loose =
        cli({"--nodes", "rediss://" + servers_[0]->label() + "?verify=none", "nodes"});
    EXPECT_EQ(loose.how, "exit code 0") << loose.err;
    const std::string said = "its certificate is not checked (verify=none)";
    EXPECT_NE(loose.err.find(said), std::string::npos) << loose.err;
    EXPECT_EQ(loose.err.find(said), loose.err.rfind(said)) << "once";
    EXPECT_EQ(loose.lines_of_err(), 1U) << loose.err;
    const CliEnd bad = cli({"--nodes", "rediss://h?ca=/none/at/all", "nodes"});
    EXPECT_EQ(bad.how, "exit code 64");
    EXPECT_NE(bad.err.find("ca: cannot read /none/at/all"), std::string::npos) << bad.err;
}

}  // namespace quorumlock::testing
