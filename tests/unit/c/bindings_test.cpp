// What a binding relies on, beyond bindings/scenarios.json.
#include <gmock/gmock.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmath>
#include <cstdlib>
#include <fstream>
#include <iterator>
#include <limits>
#include <memory>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include <quorumlock/c.h>
#include <quorumlock/options.h>

#include "tests/support/own_memory.h"

namespace quorumlock::testing {
namespace {

TEST(CSpelling, messages_spell_options_as_the_language_does_and_leave_names_alone) {
    const auto messages = [](ql_spelling spelling) {
        ql_spell_options(spelling);
        ql_service_options options{};
        options.size = sizeof options;
        options.retry_delay_max = -1;
        ql_error error;
        EXPECT_EQ(ql_open("memory:", &options, &error), nullptr);
        EXPECT_STREQ(ql_argument_in(&error), "retry_delay_max");
        ql_service* const service = ql_open("memory:", nullptr, nullptr);
        ql_acquire_options acquire{};
        acquire.size = sizeof acquire;
        acquire.renew_every = 3'600'000;
        ql_ticket* const ticket = ql_acquire(service, "max_ttl", &acquire);
        ql_wait(ticket, -1);
        const std::string both = std::string(error.message) + "\n" + ql_message(ticket);
        ql_ticket_free(ticket);
        ql_service_free(service);
        ql_spell_options(QL_SPELL_C);
        return both;
    };
    using ::testing::ContainsRegex;
    EXPECT_THAT(messages(QL_SPELL_C),
                ContainsRegex("^retry_delay_max is .*\nmax_ttl: renew.every is"));
    EXPECT_THAT(messages(QL_SPELL_JAVASCRIPT),
                ContainsRegex("^retryDelayMax is .*\nmax_ttl: renew.every is"));
    EXPECT_THAT(messages(QL_SPELL_JAVA),
                ContainsRegex("^retryDelayMax is .*\nmax_ttl: renewEvery is"));
    EXPECT_THAT(messages(QL_SPELL_DOTNET),
                ContainsRegex("^RetryDelayMax is .*\nmax_ttl: RenewEvery is"));
}

class CBinding : public ::testing::Test {
  protected:
    CBinding() { open(QL_GUARD_AUTOMATIC); }
    ~CBinding() override {
        for (ql_lock* const each : taken_) ql_lock_free(each);
        ql_table_free(table);
        ql_service_free(service);
    }

    void open(ql_restart_guard guard) {
        ql_service_options options{};
        options.size = sizeof options;
        options.node_timeout = 60'000;
        options.restart_guard = guard;
        options.events = QL_EVENTS_QUEUE;
        ql_table_free(table);
        ql_service_free(service);
        service = ql_open("memory:", &options, nullptr);
        table = ql_table_new(service);
    }
    static ql_code end(ql_ticket* ticket) {
        ql_wait(ticket, -1);
        const ql_code code = ql_result(ticket);
        ql_ticket_free(ticket);
        return code;
    }
    static ql_lock* own(ql_ticket* ticket) {
        ql_wait(ticket, -1);
        ql_lock* const lock = ql_take_lock(ticket);
        ql_ticket_free(ticket);
        return lock;
    }
    ql_lock* take(ql_ticket* ticket) { return taken_.emplace_back(own(ticket)); }
    static ql_acquire_options with_ttl(std::int64_t ttl) {
        ql_acquire_options options{};
        options.size = sizeof options;
        options.ttl = ttl;
        options.wait = 60'000;
        return options;
    }
    bool is_taken(const char* name) {
        ql_ticket* const ticket = ql_inspect(service, name);
        ql_wait(ticket, -1);
        const bool taken = *ql_inspection_of(ticket)->holder != '\0';
        ql_ticket_free(ticket);
        return taken;
    }
    /// Its holder notices at once.
    void break_lock(ql_lock* lock) {
        EXPECT_EQ(end(ql_release_token(service, ql_resource(lock), ql_token(lock))), QL_OK);
        EXPECT_EQ(end(ql_extend(lock, 1000)), QL_LOST);
    }

    ql_service* service = nullptr;
    ql_table* table = nullptr;

  private:
    std::vector<ql_lock*> taken_;
};

TEST_F(CBinding, a_time_never_becomes_the_default) {
    EXPECT_EQ(ql_time(0), QL_ZERO);
    EXPECT_EQ(ql_time(0.001), 1);
    EXPECT_EQ(ql_time(-0.001), -1);
    EXPECT_LT(ql_time(std::nan("")), 0);
    ql_acquire_options forever = with_ttl(0);
    forever.wait = forever.max_hold = ql_time(std::numeric_limits<double>::infinity());
    EXPECT_NE(take(ql_acquire(service, "a", &forever)), nullptr);
    for (const auto& [field, name] : {std::pair{&ql_acquire_options::max_hold, "max_hold"},
                                      std::pair{&ql_acquire_options::renew_every, "renew_every"}}) {
        ql_acquire_options zero = with_ttl(0);
        zero.*field = QL_ZERO;
        ql_ticket* const ticket = ql_acquire(service, "ttl is: b", &zero);
        ql_wait(ticket, -1);
        EXPECT_STREQ(ql_argument_of(ticket), name);
        EXPECT_EQ(end(ticket), QL_INVALID_ARGUMENT);
    }
    ql_acquire_options no_slots = with_ttl(0);
    no_slots.slots = QL_ZERO_INT;
    EXPECT_EQ(end(ql_acquire(service, "b", &no_slots)), QL_INVALID_ARGUMENT);
}

TEST_F(CBinding, a_text_has_its_length_and_no_null_byte) {
    EXPECT_STREQ(ql_resource(take(ql_acquire_n(service, "abc", 2, nullptr))), "ab");
    ql_error error{};
    EXPECT_EQ(ql_check_text("job", "a\0b", 1, &error), QL_OK);
    EXPECT_EQ(ql_check_text("job", "a\0b", 3, &error), QL_INVALID_ARGUMENT);
    EXPECT_STREQ(error.message, "job contains a null character");
    EXPECT_EQ(end(ql_table_enter(table, "a\0b", 3, 1, nullptr)), QL_INVALID_ARGUMENT);
    ql_election* const election = ql_elect(service, "a\0b", 3, 0);
    EXPECT_EQ(end(ql_await_election(election)), QL_INVALID_ARGUMENT);
    EXPECT_FALSE(is_taken("a"));
    ql_election_free(election);
}

TEST(CArguments, are_not_blamed_for_a_variable_of_the_environment) {
    const auto blamed = [](const char* variable, const char* value, const char* uris) {
        ::setenv(variable, value, 1);
        ql_error error{};
        EXPECT_EQ(ql_open(uris, nullptr, &error), nullptr);
        ::unsetenv(variable);
        const std::string argument = ql_argument_in(&error);
        EXPECT_EQ(std::string(error.message).starts_with(variable), argument.empty());
        return argument;
    };
    EXPECT_EQ(blamed("QUORUMLOCK_LABEL", "a\tb", "memory:"), "");
    EXPECT_EQ(blamed("QUORUMLOCK_NODES", "ftp://a", nullptr), "");
    EXPECT_EQ(blamed("QUORUMLOCK_NODES", "redis://127.0.0.1:1,redis://127.0.0.1:1", ""), "");
    EXPECT_EQ(blamed("QUORUMLOCK_NODES", "memory:", "ftp://a"), "uris");
    EXPECT_EQ(blamed("QUORUMLOCK_NODES", "", nullptr), "uris");
}

TEST(CArguments, each_option_of_a_service_is_named) {
    using Options = ql_service_options;
    const auto blamed = [](auto field, auto value, const std::string& uris = "memory:") {
        Options options{};
        options.size = sizeof options;
        options.*field = value;
        ql_error error{};
        EXPECT_EQ(ql_open(uris.c_str(), &options, &error), nullptr);
        return std::string(ql_argument_in(&error));
    };
    EXPECT_EQ(blamed(&Options::max_ttl, -5), "max_ttl");
    EXPECT_EQ(blamed(&Options::retry_delay_max, -5), "retry_delay_max");
    EXPECT_EQ(blamed(&Options::outage_grace, -5), "outage_grace");
    EXPECT_EQ(blamed(&Options::fence_retention, 1), "fence_retention");
    EXPECT_EQ(blamed(&Options::drift_factor, 2), "drift_factor");
    EXPECT_EQ(blamed(&Options::max_backlog, 1), "max_backlog");
    EXPECT_EQ(blamed(&Options::client_name, "max_ttl is"), "client_name");
    EXPECT_EQ(blamed(&Options::label, "prefix \t"), "label");
    EXPECT_EQ(blamed(&Options::prefix, "label is"), "prefix");
    EXPECT_EQ(blamed(&Options::label, "a", "max_ttl is"), "uris");
}

TEST_F(CBinding, each_argument_of_a_call_is_named) {
    const auto blamed = [](ql_ticket* ticket) {
        ql_wait(ticket, -1);
        const std::string argument = ql_argument_of(ticket);
        EXPECT_EQ(end(ticket), QL_INVALID_ARGUMENT);
        return argument;
    };
    const char* const token = "0123456789abcdef0123456789abcdef";
    EXPECT_EQ(blamed(ql_acquire(service, "", nullptr)), "name");
    EXPECT_EQ(blamed(ql_extend_token(service, "wait is: a", token, 1)), "ttl");
    EXPECT_EQ(blamed(ql_release_token(service, "ttl is: a", "x")), "token");
    EXPECT_EQ(blamed(ql_break_lock(service, "a", token, "")), "by");
    EXPECT_EQ(blamed(ql_inspect_slots(service, "a", 0)), "slots");
    EXPECT_EQ(blamed(ql_once(service, "a", 1, nullptr)), "period");
    EXPECT_EQ(blamed(ql_adopt(service, "x", nullptr)), "handover");
    EXPECT_EQ(blamed(ql_set_password(service, "", "")), "password");
    EXPECT_EQ(blamed(ql_set_password(service, "a", "nobody")), "node");
    EXPECT_EQ(blamed(ql_shutdown(service, -5)), "timeout");
}

TEST(CArguments, a_message_that_fills_its_array_still_ends) {
    const std::string uri = "rediss://a?ca=/" + std::string(2000, 'x');
    ql_error error{};
    EXPECT_EQ(ql_open(uri.c_str(), nullptr, &error), nullptr);
    EXPECT_EQ(std::string(error.message).size(), sizeof error.message - 1);
    EXPECT_STREQ(ql_argument_in(&error), "uris");
    ::setenv("QUORUMLOCK_NODES", uri.c_str(), 1);
    EXPECT_EQ(ql_open(nullptr, nullptr, &error), nullptr);
    ::unsetenv("QUORUMLOCK_NODES");
    EXPECT_LT(std::string(error.message).size(), sizeof error.message - 1);
    EXPECT_STREQ(ql_argument_in(&error), "");
}

TEST_F(CBinding, a_name_that_begins_like_an_option_is_blamed_as_a_name) {
    const std::string too_long = "ttl " + std::string(5000, 'x');
    const char* const names[] = {too_long.c_str(), "b"};
    ql_ticket* const ticket = ql_acquire_all(service, names, 2, nullptr);
    ql_wait(ticket, -1);
    EXPECT_STREQ(ql_argument_of(ticket), "name");
    EXPECT_EQ(end(ticket), QL_INVALID_ARGUMENT);
}

TEST_F(CBinding, a_message_has_the_name_even_if_it_begins_with_the_same_words) {
    ql_acquire_options options = with_ttl(0);
    options.shared = 1;
    options.slots = 2;
    ql_ticket* const ticket = ql_acquire(service, "shared is on", &options);
    ql_wait(ticket, -1);
    EXPECT_STREQ(ql_message(ticket),
                 "shared is on: shared is on: a slot is for one client at a time");
    EXPECT_STREQ(ql_argument_of(ticket), "shared");
    EXPECT_EQ(end(ticket), QL_INVALID_ARGUMENT);
}

TEST_F(CBinding, a_number_is_checked_before_it_is_converted) {
    for (const char* const what : {"slots", "permits", "max_backlog", "names", "ttl"}) {
        EXPECT_EQ(ql_check_number(what, 100, nullptr), QL_OK) << what;
        for (const double wrong : {0.0, 0.5, -1.0, std::nan("")})
            EXPECT_EQ(ql_check_number(what, wrong, nullptr), QL_INVALID_ARGUMENT) << what << wrong;
    }
    ql_error error{};
    EXPECT_EQ(ql_check_number("slots", 4294967297.0, &error), QL_INVALID_ARGUMENT);
    EXPECT_STREQ(error.message, "slots must be a whole number within 1 .. 1000, not 4294967297");
    EXPECT_EQ(ql_check_number("names", 101, &error), QL_INVALID_ARGUMENT);
    EXPECT_STREQ(error.message, "101 names; 1 .. 100 are possible");
    EXPECT_EQ(ql_check_number(nullptr, 1, &error), QL_INVALID_ARGUMENT);
}

TEST_F(CBinding, the_header_states_the_defaults_of_the_library) {
    std::ifstream file(QUORUMLOCK_PROJECT "/include/quorumlock/c.h");
    const std::string header(std::istreambuf_iterator<char>(file), {});
    const auto stated = [&](const std::string& field) {
        const std::size_t begin = header.rfind("/* [", header.find(" " + field + ";\n")) + 4;
        return header.substr(begin, header.find(']', begin) - begin);
    };
    const auto in_ms = [](Nanos time) {
        return std::to_string(time / std::chrono::milliseconds(1));
    };
    const ServiceOptions defaults;
    EXPECT_EQ(stated("max_ttl"), in_ms(defaults.max_ttl));
    EXPECT_EQ(stated("connect_timeout"), in_ms(defaults.connect_timeout));
    EXPECT_EQ(stated("min_validity"), in_ms(defaults.min_validity));
    EXPECT_EQ(stated("retry_delay"), in_ms(defaults.retry_delay));
    EXPECT_EQ(stated("retry_delay_max"), in_ms(defaults.retry_delay_max));
    EXPECT_EQ(std::stod(stated("drift_factor")), defaults.drift_factor);
    EXPECT_EQ(stated("max_backlog"), std::to_string(defaults.max_backlog));
    EXPECT_EQ(stated("*client_name"), '"' + defaults.client_name + '"');
    EXPECT_EQ(stated("ttl"), in_ms(AcquireOptions{}.ttl));
    EXPECT_EQ(stated("wait"), in_ms(AcquireOptions{}.wait));
}

TEST_F(CBinding, the_pump_can_be_woken_and_ends_after_the_last_ticket) {
    void* tag = nullptr;
    EXPECT_EQ(ql_next_wait(service, 0, &tag), QL_TIMED_OUT);
    ql_wake(service);
    EXPECT_EQ(ql_next_wait(service, -1, &tag), QL_CANCELLED);
    ql_lock* const lock = take(ql_acquire(service, "a", nullptr));
    ql_ticket* const lost = ql_lost(lock);
    ql_ticket* const freed = ql_lost(lock);
    EXPECT_EQ(ql_submit(lost, lost), 0);
    EXPECT_EQ(ql_submit(freed, freed), 0);
    ql_ticket_free(freed);
    std::vector<void*> tags;
    std::thread pump([&] {
        while (ql_next_wait(service, -1, &tag) == QL_OK) tags.push_back(tag);
    });
    ql_close_all();
    pump.join();
    EXPECT_THAT(tags, ::testing::ElementsAre(lost));
    EXPECT_EQ(end(lost), QL_LOST);
    ql_ticket* const late = ql_end_block(lock);
    EXPECT_EQ(ql_submit(late, late), 1);
    EXPECT_EQ(end(late), QL_CLOSED);
}

TEST_F(CBinding, objects_outlive_their_service) {
    ql_lock* const lock = take(ql_table_enter(table, "a", 1, 1, nullptr));
    ql_election* const election = ql_elect(service, "e", 1, 0);
    EXPECT_EQ(end(ql_await_election(election)), QL_OK);
    EXPECT_EQ(ql_next_election_event(election, nullptr), QL_ELECTED);
    ql_service_free(std::exchange(service, nullptr));
    EXPECT_EQ(ql_held(lock), 1);
    EXPECT_EQ(end(ql_table_acquire(table, "b", 1, 1, nullptr)), QL_CLOSED);
    EXPECT_EQ(end(ql_table_leave(table, "a", 1, 1, 0)), QL_OK);
    EXPECT_EQ(ql_leads(election), 0);
    EXPECT_EQ(ql_next_election_event(election, nullptr), QL_TERM_LOST);
    EXPECT_EQ(end(ql_await_election(election)), QL_CLOSED);
    EXPECT_EQ(end(ql_resign(election)), QL_OK);
    ql_election_free(election);
}

TEST_F(CBinding, a_host_leaves_handles_and_the_pump_runs_until_they_have_ended) {
    ql_lock* const lock = take(ql_acquire(service, "a", nullptr));
    ql_ticket* const closed = ql_await_closed(service);
    EXPECT_EQ(end(ql_close_for_host(service)), QL_OK);
    EXPECT_EQ(end(ql_close(service)), QL_OK);
    EXPECT_EQ(end(ql_acquire(service, "b", nullptr)), QL_CLOSED);
    EXPECT_EQ(end(ql_extend(lock, 60'000)), QL_OK);
    void* tag = nullptr;
    EXPECT_EQ(ql_next_wait(service, 0, &tag), QL_TIMED_OUT);
    EXPECT_EQ(ql_result(closed), QL_PENDING);
    EXPECT_EQ(end(ql_release_after(lock, 1000)), QL_OK);
    EXPECT_EQ(end(closed), QL_OK);
    EXPECT_EQ(ql_next_wait(service, -1, &tag), QL_CLOSED);
}

TEST_F(CBinding, a_pump_that_does_not_await_the_work_ends_with_the_close) {
    ql_lock* const lock = take(ql_table_enter(table, "a", 1, 1, nullptr));
    EXPECT_EQ(end(ql_close(service)), QL_OK);
    void* tag = nullptr;
    EXPECT_EQ(ql_next_wait(service, -1, &tag), QL_CLOSED);
    EXPECT_EQ(end(ql_await_password_request(service)), QL_CLOSED);
    EXPECT_EQ(ql_held(lock), 1);
    ql_service_free(std::exchange(service, nullptr));
    ql_close_all();
    EXPECT_EQ(ql_held(lock), 0);
}

TEST_F(CBinding, no_block_begins_under_a_lock_that_a_close_has_released) {
    ql_lock* const lock = take(ql_acquire(service, "a", nullptr));
    ql_ticket* const closed = ql_await_closed(service);
    EXPECT_EQ(end(ql_close_now(service)), QL_OK);
    EXPECT_EQ(ql_result(closed), QL_OK) << "without work, it is done first";
    ql_ticket_free(closed);
    EXPECT_EQ(ql_begin_block(lock), QL_CLOSED);
}

TEST_F(CBinding, one_forgotten_release_costs_one_miss) {
    const ql_acquire_options brief = with_ttl(300), lasting = with_ttl(60'000);
    EXPECT_EQ(end(ql_lost(take(ql_table_acquire(table, "a", 1, 1, &brief)))), QL_LOST);
    ql_lock* const missed = take(ql_table_acquire(table, "a", 1, 2, &brief));
    EXPECT_EQ(end(ql_table_release(table, "a", 1, QL_ANY_OWNER)), QL_NOT_HELD);
    EXPECT_EQ(end(ql_lost(missed)), QL_LOST);
    for (std::uint64_t owner = 3; owner < 6; ++owner) {
        EXPECT_NE(take(ql_table_acquire(table, "a", 1, owner, &lasting)), nullptr);
        EXPECT_EQ(end(ql_table_release(table, "a", 1, QL_ANY_OWNER)), QL_OK);
    }
}

TEST_F(CBinding, a_candidate_stands_again_only_after_it_has_handled_the_loss) {
    ql_election* const election = ql_elect(service, "e", 1, 1500);
    std::uint64_t first = 0;
    while (ql_next_election_event(election, &first) != QL_ELECTED)
        ASSERT_EQ(end(ql_await_election(election)), QL_OK);
    ql_ticket* const watcher = ql_await_election(election);
    ql_ticket* const seen = ql_inspect(service, "e");
    ql_wait(seen, -1);
    (void)end(ql_release_token(service, "e", ql_inspection_of(seen)->holder));
    ql_ticket_free(seen);
    EXPECT_EQ(end(watcher), QL_OK);
    EXPECT_EQ(ql_next_election_event(election, nullptr), QL_TERM_LOST);
    EXPECT_FALSE(is_taken("e"));
    std::uint64_t second = 0;
    while (ql_next_election_event(election, &second) != QL_ELECTED)
        ASSERT_EQ(end(ql_await_election(election)), QL_OK);
    EXPECT_GT(second, first);
    ql_ticket* const waiting = ql_await_election(election);
    ql_election_free(election);
    EXPECT_NE(end(waiting), QL_PENDING);
    EXPECT_FALSE(is_taken("e"));
}

TEST_F(CBinding, a_forked_child_is_warned_that_it_never_leads) {
    if (!kMemoryIsOurs) GTEST_SKIP() << "the thread sanitizer lets no child start a thread";
    ql_election* const election = ql_elect(service, "e", 1, 0);
    EXPECT_EQ(end(ql_await_election(election)), QL_OK);
    ::testing::internal::CaptureStderr();
    const pid_t child = ::fork();
    if (child == 0) {
        const bool idle = ql_leads(election) == 0 && ql_term(election) == 0 &&
                          end(ql_await_election(election)) == QL_CLOSED;
        ql_close_all();
        ql_election_free(election);
        ::_exit(idle ? 0 : 1);
    }
    int status = -1;
    EXPECT_EQ(::waitpid(child, &status, 0), child);
    EXPECT_THAT(::testing::internal::GetCapturedStderr(),
                ::testing::MatchesRegex("[^\n]*forked child, so it never leads e;[^\n]*\n"));
    EXPECT_EQ(status, 0);
    EXPECT_EQ(ql_leads(election), 1);
    ql_election_free(election);
}

TEST_F(CBinding, only_its_owner_extends_a_lock_by_name) {
    break_lock(take(ql_table_acquire(table, "a", 1, 1, nullptr)));
    ql_lock* const next = take(ql_table_acquire(table, "a", 1, 2, nullptr));
    EXPECT_EQ(end(ql_table_extend(table, "a", 1, 1, 60'000)), QL_NOT_HELD);
    EXPECT_EQ(end(ql_table_extend(table, "a", 1, QL_ANY_OWNER, 60'000)), QL_NOT_HELD);
    EXPECT_EQ(end(ql_table_extend(table, "a", 1, 3, 0)), QL_INVALID_ARGUMENT);
    EXPECT_LE(ql_remaining(next), 30'000);
    EXPECT_EQ(end(ql_table_extend(table, "a", 1, 2, 60'000)), QL_OK);
    EXPECT_GT(ql_remaining(next), 30'000);
}

TEST_F(CBinding, a_late_release_by_name_leaves_the_next_owner_alone) {
    break_lock(take(ql_table_acquire(table, "a", 1, 9, nullptr)));
    for (std::uint64_t i = 0; i < 200; ++i) {  // The table is swept meanwhile.
        const std::string name = std::to_string(i);
        ql_lock_free(own(ql_table_acquire(table, name.data(), name.size(), i, nullptr)));
    }
    ql_lock* const next = take(ql_table_acquire(table, "a", 1, 2, nullptr));
    EXPECT_EQ(end(ql_table_release(table, "a", 1, 3)), QL_NOT_HELD);
    EXPECT_EQ(end(ql_table_release(table, "a", 1, QL_ANY_OWNER)), QL_NOT_HELD);
    EXPECT_EQ(ql_held(next), 1);
    ql_ticket* const lost = ql_lost(next);
    EXPECT_EQ(end(ql_table_release(table, "a", 1, QL_ANY_OWNER)), QL_OK);
    EXPECT_EQ(end(lost), QL_OK);
}

TEST_F(CBinding, entering_does_not_replace_a_held_lock) {
    ql_acquire_options reader = with_ttl(30'000);
    reader.shared = 1;  // So the servers grant both.
    ql_lock* const first = take(ql_table_acquire(table, "a", 1, 1, &reader));
    ql_ticket* const second = ql_table_enter(table, "a", 1, 1, &reader);
    ql_wait(second, -1);
    EXPECT_EQ(ql_take_lock(second), nullptr);
    EXPECT_EQ(end(second), QL_CONTENDED);
    EXPECT_EQ(ql_table_count(table, "a", 1, 1, 1), 0U);
    EXPECT_EQ(end(ql_table_release(table, "a", 1, 1)), QL_OK);
    EXPECT_EQ(ql_held(first), 0);
}

TEST_F(CBinding, a_hold_counts_only_when_it_is_taken) {
    ql_ticket* const dropped = ql_table_enter(table, "a", 1, 1, nullptr);
    ql_wait(dropped, -1);
    ql_ticket_free(dropped);
    EXPECT_FALSE(is_taken("a"));
    take(ql_table_enter(table, "a", 1, 1, nullptr));
    ql_ticket_free(ql_table_enter(table, "a", 1, 1, nullptr));
    EXPECT_EQ(ql_table_count(table, "a", 1, 1, 0), 1U);
    EXPECT_EQ(end(ql_table_leave(table, "a", 1, 1, 1)), QL_NOT_HELD);
    ql_table_free(std::exchange(table, nullptr));
    EXPECT_FALSE(is_taken("a"));
}

TEST_F(CBinding, an_owner_can_start_again_after_a_loss) {
    take(ql_table_enter(table, "a", 1, 1, nullptr));
    break_lock(take(ql_table_enter(table, "a", 1, 1, nullptr)));
    EXPECT_EQ(end(ql_table_enter(table, "a", 1, 1, nullptr)), QL_LOST);
    EXPECT_EQ(end(ql_table_release(table, "a", 1, 1)), QL_NOT_HELD);
    EXPECT_EQ(ql_table_lock(table, "a", 1, 1), nullptr);
    EXPECT_EQ(ql_held(take(ql_table_enter(table, "a", 1, 1, nullptr))), 1);
    for (const ql_code expected : {QL_OK, QL_LOST, QL_LOST, QL_NOT_HELD})
        EXPECT_EQ(end(ql_table_leave(table, "a", 1, 1, 0)), expected);
}

TEST_F(CBinding, a_handle_of_a_table_can_downgrade_and_release) {
    ql_lock* const lock = take(ql_table_enter(table, "a", 1, 1, nullptr));
    EXPECT_EQ(end(ql_downgrade(lock)), QL_OK);
    EXPECT_EQ(end(ql_table_enter(table, "a", 1, 1, nullptr)), QL_WOULD_DEADLOCK);
    EXPECT_EQ(end(ql_release(lock)), QL_OK);
    EXPECT_EQ(end(ql_table_leave(table, "a", 1, 1, 0)), QL_OK);
}

TEST_F(CBinding, a_garbage_collector_releases_nothing) {
    for (const ql_restart_guard guard : {QL_GUARD_AUTOMATIC, QL_GUARD_STRICT}) {
        open(guard);
        const ql_acquire_options long_one = with_ttl(600'000);
        ql_lock_abandon(own(ql_acquire(service, "a", &long_one)));
        ql_lock_free(own(ql_table_acquire(table, "b", 1, 0, &long_one)));
        ql_table_abandon(std::exchange(table, nullptr));
        EXPECT_TRUE(is_taken("a"));
        EXPECT_TRUE(is_taken("b"));
    }
}

TEST_F(CBinding, a_histogram_has_cumulative_buckets) {
    ql_lock_free(own(ql_acquire(service, "a", nullptr)));
    const ql_series* series = nullptr;
    ql_ticket* ticket = nullptr;
    while (series == nullptr) {  // The observer runs after the call.
        ql_ticket_free(std::exchange(ticket, ql_read_metrics(service)));
        std::size_t i = 0;
        while (std::string(ql_metric_at(ticket, i)->name) != "quorumlock.node.round_trip") ++i;
        EXPECT_EQ(ql_metric_at(ticket, i)->kind, QL_METRIC_HISTOGRAM);
        series = ql_series_at(ticket, i, 0);
        std::this_thread::yield();
    }
    ASSERT_EQ(series->label_count, 1U);
    EXPECT_STREQ(series->labels[0].name, "node");
    EXPECT_GT(series->count, 0U);
    EXPECT_EQ(series->buckets[series->bucket_count - 1].count, series->count);
    EXPECT_TRUE(std::isinf(series->buckets[series->bucket_count - 1].limit));
    ql_ticket_free(ticket);
}

}  // namespace
}  // namespace quorumlock::testing
