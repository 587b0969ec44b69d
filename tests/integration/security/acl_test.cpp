// A client needs only the permissions in the documentation. If one of them is missing, doctor names
// it, and the rest works as documented.
#include <algorithm>
#include <atomic>
#include <fstream>
#include <ostream>
#include <sstream>
#include <tuple>

#include <quorumlock/election.h>
#include <quorumlock/handover.h>
#include <quorumlock/jobs.h>

#include "tests/integration/support/cli_doctor.h"

namespace quorumlock::testing {

using namespace std::chrono_literals;

namespace {

using ::testing::HasSubstr;
using ::testing::IsEmpty;

constexpr const char* kPassword = "PASSWORD";  // the password on the page

/// The line "ACL SETUSER locks ..." on the page.
std::string documented_line() {
    std::ifstream page(QUORUMLOCK_PROJECT "/docs/operations/permissions.md");
    for (std::string line; std::getline(page, line);) {
        if (line.starts_with("ACL SETUSER")) return line;
    }
    return "";
}

std::vector<std::string> documented_acl() {
    std::string line = documented_line();
    line.erase(std::remove(line.begin(), line.end(), '\''), line.end());
    std::istringstream in(line);
    std::vector<std::string> words;
    for (std::string word; in >> word;) words.push_back(word);
    return words;
}

/// The key patterns that the page adds for names with braces.
std::vector<std::string> documented_patterns_for_braces() {
    std::ifstream page(QUORUMLOCK_PROJECT "/docs/operations/permissions.md");
    std::string item;
    while (std::getline(page, item) && !item.starts_with("- If your names have braces")) {
    }
    for (std::string line; std::getline(page, line) && line.starts_with(' ');) item += line;
    std::vector<std::string> patterns;
    std::istringstream in(item);
    for (std::string part; std::getline(in, part, '`');) {
        if (part.starts_with('~')) patterns.push_back(part);
    }
    return patterns;
}

class Acl : public CliDoctor {
  protected:
    static constexpr int kServers = 3;

    void SetUp() override {
        servers_ = start_servers(kServers);
        ASSERT_GT(documented_acl().size(), 15U);
        for (int i = 0; i < kServers; ++i) ASSERT_EQ(server(i).command(documented_acl()), "OK");
    }
    /// An acquire of orders:1 then has to count, and to raise a counter.
    void set_counters_apart() {
        const auto soon = std::chrono::system_clock::now().time_since_epoch() + 5s;
        for (int i = 0; i < kServers; ++i) {
            const std::string number = std::to_string(soon / 1us + i);
            ASSERT_EQ(server(i).command({"SET", "quorumlock:fence:{orders:1}", number}), "OK");
        }
    }
    void take_away(const std::string& permission) {
        for (int i = 0; i < kServers; ++i) {
            ASSERT_EQ(server(i).command({"ACL", "SETUSER", "locks", "-" + permission.substr(1)}),
                      "OK");
        }
    }
    std::vector<std::string> nodes() const {
        std::vector<std::string> all;
        for (const auto& one : servers_) {
            all.push_back(std::string("redis://locks:") + kPassword + "@" + one->label());
        }
        return all;
    }
    CliEnd with_nodes(std::vector<std::string> args) const {
        args.insert(args.begin(), {"--nodes", joined(nodes())});
        return cli(args);
    }
    Result<LockService> open() const { return LockService::open(nodes(), unguarded()); }
    void wait_until_ready(LockService& service) {
        EXPECT_TRUE(eventually([&] {
            const auto all = service.nodes().get();
            return all && std::all_of(all->begin(), all->end(),
                                      [](const NodeInfo& node) { return node.ready; });
        }));
    }
};

TEST_F(Acl, the_whole_client_needs_no_more_than_is_documented) {
    auto service = open();
    ASSERT_TRUE(service) << text_of(service);
    wait_until_ready(*service);
    const auto infos = service->nodes().get();
    ASSERT_TRUE(infos) << text_of(infos);
    for (const NodeInfo& node : *infos) EXPECT_EQ(node.cause, "");

    set_counters_apart();
    auto lock = service->acquire("orders:1", {.ttl = 20s}).get();
    ASSERT_TRUE(lock) << text_of(lock);
    EXPECT_GT(lock->fence(), 9U);
    auto other = open();
    ASSERT_TRUE(other);
    EXPECT_EQ(other->try_acquire("orders:1").get().error().code(), Errc::contended);
    EXPECT_EQ(other->try_acquire("orders:1", {.fence = false}).get().error().code(),
              Errc::contended);
    // A lost key is restored.
    ASSERT_EQ(server(2).command({"DEL", "orders:1"}), "1");
    EXPECT_TRUE(lock->extend(25s).get());
    EXPECT_TRUE(eventually([&] { return server(2).command({"EXISTS", "orders:1"}) == "1"; }));
    EXPECT_EQ(service->inspect("orders:1").get()->holder, lock->token());
    // Scripts are sent as text.
    for (int i = 0; i < kServers; ++i) ASSERT_EQ(server(i).command({"SCRIPT", "FLUSH"}), "OK");
    // Waiters are woken.
    auto waiting = other->acquire("orders:1", {.ttl = 20s, .wait = 10s});
    EXPECT_TRUE(lock->release().get());
    auto woken = waiting.get();
    ASSERT_TRUE(woken) << text_of(woken);
    EXPECT_TRUE(woken->release().get());
    EXPECT_TRUE(clean("orders:1"));
    // Readers share the lock, and a writer waits for them.
    auto one = service->acquire("orders:1", {.ttl = 20s, .shared = true}).get();
    auto two = other->acquire("orders:1", {.ttl = 20s, .shared = true}).get();
    ASSERT_TRUE(one && two) << text_of(one) << text_of(two);
    auto writer = service->acquire("orders:1", {.ttl = 20s, .wait = 10s});
    EXPECT_TRUE(eventually([&] { return holding("quorumlock:writer:{orders:1}") == kServers; }));
    EXPECT_TRUE(one->extend(25s).get());
    EXPECT_TRUE(one->release().get());
    EXPECT_TRUE(two->release().get());
    EXPECT_TRUE(writer.get());
    EXPECT_TRUE(clean("orders:1"));
    // The connections break, and the old ones are killed.
    for (int i = 0; i < kServers; ++i) {
        (void)server(i).command({"CLIENT", "KILL", "USER", "locks"});
    }
    wait_until_ready(*service);
    // An unresponsive server is probed.
    server(0).freeze();
    // The service may not have noticed yet that its connections broke, so it must be able to ask
    // again.
    auto second = service->acquire("orders:2", {.ttl = 20s, .wait = 5s, .fence = false}).get();
    EXPECT_TRUE(second) << text_of(second);
    server(0).resume();
    wait_until_ready(*service);
    EXPECT_TRUE(service->close().get());
    EXPECT_TRUE(other->close().get());
    for (const char* verb : {"inspect", "nodes"}) {
        std::vector<std::string> args{verb};
        if (args[0] == "inspect") args.emplace_back("orders:3");
        EXPECT_EQ(with_nodes(args).how, "exit code 0");
    }
    EXPECT_EQ(with_nodes({"run", "orders:1", "--slots", "2", "--", "true"}).how, "exit code 0");
    for (int i = 0; i < kServers; ++i) EXPECT_EQ(server(i).command({"ACL", "LOG"}), "");
}

TEST_F(Acl, names_with_braces_need_the_documented_patterns_and_no_more) {
    const std::string name = "orders:{7}";
    EXPECT_NE(with_nodes({"run", name, "--", "true"}).how, "exit code 0");
    std::vector<std::string> command = documented_patterns_for_braces();
    command.insert(command.begin(), {"ACL", "SETUSER", "locks"});
    for (int i = 0; i < kServers; ++i) {
        ASSERT_EQ(server(i).command(command), "OK");
        ASSERT_EQ(server(i).command({"ACL", "LOG", "RESET"}), "OK");
    }
    auto service = open();
    ASSERT_TRUE(service) << text_of(service);
    auto reader = service->acquire(name, {.ttl = 20s, .shared = true}).get();
    ASSERT_TRUE(reader) << text_of(reader);
    auto writer = service->acquire(name, {.ttl = 20s, .wait = 20s});
    EXPECT_TRUE(eventually([&] { return holding("quorumlock:writer::" + name) == kServers; }));
    EXPECT_TRUE(reader->release().get());
    EXPECT_TRUE(writer.get());
    const CliEnd job = with_nodes({"run", name, "--wait", "20s", "--once-per", "1h", "--", "true"});
    EXPECT_EQ(job.how, "exit code 0") << job.err;
    const CliEnd slot = with_nodes({"run", name, "--slots", "2", "--", "true"});
    EXPECT_EQ(slot.how, "exit code 0") << slot.err;
    for (int i = 0; i < kServers; ++i) EXPECT_EQ(server(i).command({"ACL", "LOG"}), "");
}

/// The number of servers, and whether the names have braces.
class AclKinds : public Acl, public ::testing::WithParamInterface<std::tuple<int, bool>> {
  protected:
    void SetUp() override {
        servers_ = start_servers(std::get<0>(GetParam()));
        std::vector<std::string> acl = documented_acl();
        if (std::get<1>(GetParam())) {
            for (const std::string& each : documented_patterns_for_braces()) acl.push_back(each);
        }
        for (const auto& each : servers_) ASSERT_EQ(each->command(acl), "OK");
    }
    static std::string name(const std::string& kind) {
        return std::get<1>(GetParam()) ? "orders:{" + kind + "}" : "orders:" + kind;
    }
    LockService connect(const std::string& label = "") const {
        ServiceOptions options;
        options.label = label;
        options.node_timeout = options.connect_timeout = 10s;
        return LockService::open(nodes(), options).value();
    }
    std::string refusals() {
        std::string all;
        for (const auto& each : servers_) all += each->command({"ACL", "LOG"});
        return all;
    }
    /// Waits until a server has this many keys that match, or has refused something.
    void await_keys(const std::string& pattern, int wanted) {
        const auto has_them = [&] {
            for (int i = 0; i < std::ssize(servers_); ++i) {
                if (count(i, pattern) >= wanted) return true;
            }
            return !refusals().empty();
        };
        EXPECT_TRUE(eventually(has_them, 30s)) << pattern;
    }
    /// A holder without a label writes its note only after 2 s.
    void await_notes(const std::string& kind, int wanted) {
        await_keys("*" + name(kind) + "*#quorumlock:holder:*", wanted);
    }
};

TEST_P(AclKinds, are_never_refused_anything) {
    const AcquireOptions hold{.ttl = 60s, .wait = 60s, .renew = true};
    AcquireOptions read = hold;
    read.shared = true;
    std::atomic<std::size_t> served = 0;
    LockService one = connect(), two = connect(), labelled = connect("worker");
    std::vector<Lock> held;
    const auto keep = [&](Operation<Lock> asked) { held.push_back(asked.get().value()); };
    const auto keep_all = [&](Operation<std::vector<Lock>> asked) {
        std::vector<Lock> locks = asked.get().value();
        for (Lock& lock : locks) held.push_back(std::move(lock));
    };

    keep(one.acquire(name("plain"), hold));
    keep(labelled.acquire(name("labelled"), hold));
    keep(one.acquire(name("lone"), read));
    for (LockService* each : {&one, &two, &labelled}) keep(each->acquire(name("read"), read));
    keep(one.acquire(name("downgraded"), hold));
    ASSERT_TRUE(held.back().downgrade().get());
    keep_all(one.acquire_slots(name("pool"), 4, 2, hold));
    keep(two.acquire_slot(name("pool"), 4, hold));
    keep(labelled.acquire_slot(name("pool"), 4, hold));
    keep_all(one.acquire_all({name("first"), name("second")}, hold));

    std::vector<Lock> sent = one.acquire_all({name("sent1"), name("sent2")}, hold).get().value();
    sent.push_back(one.acquire(name("sent3"), read).get().value());
    sent.push_back(one.acquire_slot(name("sent4"), 2, hold).get().value());
    keep_all(adopt_all(two, hand_over(std::span(sent).first(2)).value()));
    for (Lock& lock : std::span(sent).last(2)) keep(adopt(two, hand_over(lock).value()));

    // A service with a label, or with several calls, has a note in the queue.
    std::vector<Operation<Lock>> waiters;
    for (LockService* each : {&two, &two, &labelled}) {
        waiters.push_back(each->acquire(name("plain"), hold));
        waiters.push_back(each->acquire_slot(name("pool"), 4, hold));
    }
    waiters.push_back(two.acquire(name("read"), hold));
    {
        const Election election(one, name("leader"), {.ttl = 60s, .on_elected = [](auto) {}});
        const auto job = [&](Lock&) { await_notes("job", 1); };
        EXPECT_TRUE(one.once(name("job"), 1h, job).value().ran);
        await_notes("leader", 1);
        EXPECT_TRUE(observe_leader(two, name("leader")).get());
    }
    for (const char* kind :
         {"plain", "lone", "downgraded", "first", "second", "sent1", "sent2", "sent3", "sent4"})
        await_notes(kind, 1);
    await_notes("pool", 3);
    await_keys("*#quorumlock:line:*#note", 2);
    await_keys("*#quorumlock:slots:*#note", 2);

    const auto keyed = [&](Lock&) { await_keys("*keyed*#quorumlock:holder:*", 1); };
    EXPECT_TRUE(one.once(name("keyed"), 1h, keyed, {.key = "a", .parallel = true}).value().ran);
    EXPECT_TRUE(one.once(name("keyed"), 1h, [](Lock&) {}, {.key = "b"}).value().ran);
    EXPECT_TRUE(one.once(name("job"), 1h, [](Lock&) {}, {.again = true}).value().ran);
    EXPECT_FALSE(two.once(name("job"), 1h, [](Lock&) {}).value().ran);
    (void)two.once(name("failing"), 1h, [](Lock&) { return false; });
    EXPECT_TRUE(job_history(two, name("job")).get());
    for (const char* kind : {"plain", "read", "pool"}) {
        EXPECT_EQ(with_nodes({"inspect", name(kind)}).how, "exit code 0");
    }
    EXPECT_TRUE(two.inspect_slots(name("pool"), 4).get());
    for (Lock& lock : held) {
        EXPECT_TRUE(two.inspect(lock.resource()).get());
        EXPECT_TRUE(lock.extend(60s).get());
    }

    const Lock broken = one.acquire_slot(name("broken"), 2, hold).get().value();
    EXPECT_TRUE(two.break_lock(broken.resource(), broken.token(), "a test").get());
    for (Lock& lock : held) EXPECT_TRUE(lock.release_after(100ms).get()) << lock.resource();
    for (Operation<Lock>& waiter : waiters) {
        waiter.then([&served](Result<Lock> lock) { served += lock ? 1 : 0; });
    }
    EXPECT_TRUE(eventually([&] { return served == waiters.size(); }, 60s));
    for (LockService* each : {&one, &two, &labelled}) EXPECT_TRUE(each->close().get());
    EXPECT_EQ(refusals(), "");
}

INSTANTIATE_TEST_SUITE_P(, AclKinds,
                         ::testing::Values(std::tuple(1, false), std::tuple(3, false),
                                           std::tuple(3, true)));

TEST_F(Acl, doctor_names_the_notes_of_a_semaphores_holders) {
    std::vector<std::string> older = documented_acl();
    ASSERT_EQ(std::erase(older, "~quorumlock:writer::{orders:*"), 1U);
    ASSERT_EQ(server(0).command(older), "OK");
    const CliEnd end = doctor(nodes(), {"--resource", "orders:10"});
    EXPECT_EQ(end.how, "exit code 0") << end.out;
    const std::string rule = "~quorumlock:writer::{orders:10}:*";
    EXPECT_THAT(said(end, "rights", "note", server(0).label()), HasSubstr("lacks " + rule + ":"));
    ASSERT_EQ(server(0).command({"ACL", "SETUSER", "locks", rule}), "OK");
    said(doctor(nodes(), {"--resource", "orders:10"}), "rights", "ok", server(0).label());
}

TEST_F(Acl, a_writer_that_may_not_announce_itself_says_so_once) {
    auto service = open();
    ASSERT_TRUE(service) << text_of(service);
    const auto reader = service->acquire("orders:1", {.shared = true}).get();
    ASSERT_TRUE(reader) << text_of(reader);
    for (int i = 0; i < kServers; ++i) {
        ASSERT_EQ(server(i).command(
                      {"ACL", "SETUSER", "locks", "resetkeys", "~orders:*", "~quorumlock:fence:*"}),
                  "OK");
    }
    const std::string said = with_nodes({"run", "orders:1", "--wait", "500ms", "--", "true"}).err;
    const std::string hint = "does not let a waiting writer announce itself";
    EXPECT_THAT(said, HasSubstr(hint));
    EXPECT_EQ(said.find(hint), said.rfind(hint));

    std::atomic<int> hints = 0;
    ServiceOptions options = unguarded();
    options.on_warning = [&](std::string_view text) {
        hints += text.find(hint) != text.npos ? 1 : 0;
    };
    LockService writer = LockService::open(nodes(), options).value();
    EXPECT_TRUE(eventually(
        [&] { return !writer.acquire("orders:1", {.wait = 300ms}).get() && hints > 0; }));
    EXPECT_EQ(hints, 1);
}

TEST_F(Acl, doctor_notices_a_full_server_without_the_right_to_any_key) {
    ASSERT_EQ(server(0).command({"CONFIG", "SET", "maxmemory", "1"}), "OK");
    EXPECT_THAT(said(doctor(nodes()), "writes", "error", server(0).label()), HasSubstr("OOM"));
}

TEST_F(Acl, the_places_of_a_semaphore) {
    ASSERT_EQ(
        server(0).command({"ACL", "SETUSER", "locks", "resetkeys", "~orders:*", "~quorumlock:*"}),
        "OK");
    EXPECT_THAT(
        said(doctor(nodes(), {"--resource", "orders:1"}), "rights", "note", server(0).label()),
        HasSubstr("lacks ~{orders:1}:*: no semaphores"));
}

TEST_F(Acl, doctor_says_when_waiters_have_no_order) {
    ASSERT_EQ(server(0).command({"ACL", "SETUSER", "locks", "resetkeys", "~orders:*", "~{orders:*",
                                 "~quorumlock:fence:*"}),
              "OK");
    ASSERT_EQ(server(1).command({"ACL", "SETUSER", "locks", "-zrange"}), "OK");
    const auto found = doctor(nodes(), {"--resource", "orders:1"});
    for (const int i : {0, 1}) {
        EXPECT_THAT(said(found, "rights", "note", server(i).label()),
                    HasSubstr("waiters are not served in order"));
    }
    EXPECT_THAT(said(doctor(nodes()), "rights", "note", server(0).label()),
                HasSubstr("lacks ~quorumlock:writer:*"));
    EXPECT_FALSE(LockService::open(nodes())->inspect("orders:1").get().value().waiting);
}

TEST_F(Acl, inspect_shows_what_the_user_may_read_and_never_takes_an_error_for_a_free_lock) {
    const auto allow = [&](int i, std::vector<std::string> keys) {
        keys.insert(keys.begin(), {"ACL", "SETUSER", "locks", "resetkeys"});
        ASSERT_EQ(server(i).command(keys), "OK");
    };
    for (int i = 0; i < kServers; ++i) allow(i, {"~orders:*", "~{orders:*"});
    for (const int i : {0, 1}) {
        for (const char* key : {"orders:1", "{orders:2}:0"})
            ASSERT_EQ(server(i).command({"SET", key, std::string(32, 'a'), "PX", "600000"}), "OK");
    }
    EXPECT_THAT(with_nodes({"inspect", "orders:1"}).out, HasSubstr("orders:1 is held"));
    EXPECT_THAT(with_nodes({"inspect", "orders:2"}).out, HasSubstr("has 1 slot in use"));

    for (int i = 0; i < kServers; ++i) allow(i, {"~orders:*"});
    const CliEnd slots = with_nodes({"inspect", "orders:2"});
    EXPECT_EQ(slots.how, "exit code 0");
    EXPECT_THAT(slots.out, HasSubstr("the semaphore of this name could not be read: NOPERM"));

    allow(0, {});
    EXPECT_THAT(with_nodes({"inspect", "orders:1"}).out, HasSubstr("orders:1 may be held"));
    EXPECT_EQ(with_nodes({"inspect", "orders:1", "--json"}).json()["may_be_held"], true);
    EXPECT_THAT(with_nodes({"leader", "orders:1"}).out, HasSubstr("may have a leader"));
}

TEST_F(Acl, the_channel_of_the_wake_ups) {
    for (int i = 0; i < kServers; ++i) {
        ASSERT_EQ(server(i).command({"ACL", "SETUSER", "locks", "resetchannels"}), "OK");
    }
    const CliEnd end = doctor(nodes(), {"--resource", "orders:1"});
    EXPECT_EQ(end.how, "exit code 0") << end.out;
    EXPECT_THAT(said(end, "rights", "note", server(0).label()),
                HasSubstr("lacks &__redis__:invalidate: waiting acquires get no notifications"));
}

TEST_F(Acl, doctor_finds_the_documented_user_in_order) {
    const CliEnd end = doctor(nodes(), {"--resource", "orders:1"});
    EXPECT_EQ(end.how, "exit code 0") << end.out;
    EXPECT_THAT(complaints(end), IsEmpty());
}

TEST_F(Acl, the_line_of_the_page_can_be_pasted_into_a_shell_and_into_redis_cli) {
    const std::string client = "redis-cli -p " + std::to_string(server(0).port());
    const std::string before = server(0).command({"ACL", "LIST"});
    for (const std::string& script :
         {client + " " + documented_line(), client + " <<'END'\n" + documented_line() + "\nEND"}) {
        ASSERT_EQ(server(0).command({"ACL", "DELUSER", "locks"}), "1");
        Process shell({"sh", "-c", script});
        EXPECT_EQ(end_of(shell).out, "OK\n") << script;
        EXPECT_EQ(server(0).command({"ACL", "LIST"}), before);
    }
}

/// A user of one application cannot access the locks and counters of the other.
TEST_F(Acl, applications_with_patterns_of_their_own_cannot_reach_each_other) {
    std::vector<std::string> shop = documented_acl();
    for (std::string& word : shop) {
        if (word == "locks") word = "shop";
        const auto at = word.find("orders:");
        if (at != word.npos) word.replace(at, 7, "shop:");
    }
    ASSERT_EQ(server(0).command(shop), "OK");
    const std::string as_shop = "redis-cli --no-auth-warning --user shop --pass PASSWORD -p " +
                                std::to_string(server(0).port()) + " SET ";
    const auto set = [&](const std::string& key) {
        Process shell({"sh", "-c", as_shop + "'" + key + "' 9007199254740990"});
        return end_of(shell).out.substr(0, 2);
    };
    EXPECT_EQ(set("shop:1"), "OK");
    EXPECT_EQ(set("quorumlock:fence:{shop:1}"), "OK");
    EXPECT_EQ(set("orders:1"), "NO");
    EXPECT_EQ(set("quorumlock:fence:{orders:1}"), "NO");
}

TEST_F(Acl, doctor_names_client_list_for_a_server_with_replicas) {
    take_away("+client|list");
    const RedisServer replica({.replica_of = server(0).port()});
    ASSERT_TRUE(eventually([&] {
        return server(0).command({"INFO", "replication"}).contains("state=online");
    }));
    EXPECT_THAT(doctor(nodes(), {"--resource", "orders:1"}).out, HasSubstr("lacks +client|list"));
    EXPECT_EQ(with_nodes({"run", "orders:1", "--", "true"}).how, "exit code 0");
}

struct Lack {
    std::string permission;
    std::string severity;
    int doctor;          ///< the exit codes
    int acquire, plain;  ///< `plain`: acquire without a fencing number
    int extend, release;
};

void PrintTo(const Lack& lack, std::ostream* out) { *out << lack.permission; }

class AclLack : public Acl, public ::testing::WithParamInterface<Lack> {};

TEST_P(AclLack, is_named_and_leaves_the_documented_lesser_mode) {
    const Lack& lack = GetParam();
    take_away(lack.permission);
    const CliEnd end = doctor(nodes(), {"--resource", "orders:1"});
    EXPECT_EQ(end.how, "exit code " + std::to_string(lack.doctor));
    EXPECT_THAT(said(end, "rights", lack.severity, server(0).label()),
                HasSubstr("lacks " + lack.permission + ":"));

    set_counters_apart();
    const CliEnd taken = with_nodes({"acquire", "orders:1", "--ttl", "20s"});
    EXPECT_EQ(taken.how, "exit code " + std::to_string(lack.acquire)) << taken.err;
    if (lack.acquire != 0) {
        EXPECT_THAT(taken.err, HasSubstr(lack.permission));
        EXPECT_THAT(taken.err, HasSubstr("quorumlock doctor names what is missing"));
    }
    const CliEnd plain = with_nodes({"acquire", "orders:2", "--ttl", "20s", "--no-fence"});
    EXPECT_EQ(plain.how, "exit code " + std::to_string(lack.plain)) << plain.err;
    if (lack.plain != 0) return;
    const std::string token = plain.json()["token"];
    EXPECT_EQ(with_nodes({"extend", "orders:2", token, "--ttl", "30s"}).how,
              "exit code " + std::to_string(lack.extend));
    EXPECT_EQ(with_nodes({"release", "orders:2", token}).how,
              "exit code " + std::to_string(lack.release));
}

/// One row for each permission on the page. A test below checks that none is missing.
const std::vector<Lack> kLacks{
    {"+ping", "note", 0, 0, 0, 0, 0},
    {"+set", "error", 2, 69, 69, 0, 0},
    {"+get", "error", 2, 69, 0, 69, 69},
    {"+incr", "error", 2, 69, 0, 0, 0},
    {"+del", "error", 2, 0, 0, 0, 69},
    {"+pttl", "error", 2, 0, 0, 69, 0},
    {"+pexpire", "error", 2, 0, 0, 69, 0},
    {"+time", "error", 2, 69, 0, 0, 0},
    {"+evalsha", "error", 2, 69, 0, 69, 69},
    {"+eval", "warning", 1, 0, 0, 0, 0},
    {"+script|load", "note", 0, 0, 0, 0, 0},
    {"+client|id", "warning", 1, 0, 0, 0, 0},
    {"+client|kill", "warning", 1, 0, 0, 0, 0},
    {"+client|setname", "note", 0, 0, 0, 0, 0},
    {"+info", "warning", 1, 0, 0, 0, 0},
    {"+client|tracking", "note", 0, 0, 0, 0, 0},
    {"+client|caching", "note", 0, 0, 0, 0, 0},
    {"+subscribe", "note", 0, 0, 0, 0, 0},
    {"+getex", "note", 0, 0, 0, 0, 0},
    {"+zadd", "note", 0, 0, 0, 0, 0},
    {"+zrem", "note", 0, 0, 0, 0, 0},
    {"+zrange", "note", 0, 0, 0, 0, 0},
    {"+zremrangebyscore", "note", 0, 0, 0, 0, 0},
};

std::string name_of(const ::testing::TestParamInfo<Lack>& lack) {
    std::string name = lack.param.permission.substr(1);
    std::replace(name.begin(), name.end(), '|', '_');
    return name;
}

INSTANTIATE_TEST_SUITE_P(, AclLack, ::testing::ValuesIn(kLacks), name_of);

TEST(AclPage, each_permission_of_it_is_tried) {
    std::vector<std::string> tried{"+client|list"}, listed;  // That one has a test of its own.
    for (const Lack& lack : kLacks) tried.push_back(lack.permission);
    for (const std::string& word : documented_acl()) {
        if (word.starts_with('+')) listed.push_back(word);
    }
    EXPECT_THAT(tried, ::testing::UnorderedElementsAreArray(listed));
}

}  // namespace
}  // namespace quorumlock::testing
