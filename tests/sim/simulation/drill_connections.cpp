// A holder's connections break again and again, while look-ups are lost, the first address is
// silent, and the password changes. It must keep its lock. In the end a stranger gets the address.
#include <chrono>
#include <cstdint>
#include <string>

#include "tests/sim/simulation/drill.h"

namespace quorumlock::sim {

namespace {

class ConnectionDrill {
  public:
    ConnectionDrill(std::uint64_t seed, bool telling) : plan_(draw(seed)), drill_(plan_, telling) {}

    Outcome run() {
        auto& addresses = drill_.stage.names.addresses["locks.example"];
        for (int silent = drill_.luck.number(0, 2); silent > 0; --silent) {
            addresses.push_back("2001:db8::" + std::to_string(silent));
            drill_.stage.network.add_address(addresses.back(), 6379, nullptr, true);
        }
        addresses.push_back(Stage::address_of(0));
        password_of(0) = "first";
        drill_.hold(0, Drill::kContested, {.ttl = std::chrono::seconds(10), .renew = true});
        drill_.pass(kSecond, 5 * kSecond);
        for (int i = 0; i < 6 && !drill_.verdict.broken(); ++i) strike("token" + std::to_string(i));
        meet_stranger();
        return drill_.finish();
    }

  private:
    static Plan draw(std::uint64_t seed) {
        Plan plan = Drill::draw_plan(seed, 2, 1);
        plan.uri = "redis://:first@locks.example";
        return plan;
    }

    std::string& password_of(int server) { return drill_.server(server).redis().state.password; }
    LockService& locks() { return drill_.stage.services[0]->locks(); }

    void break_connections() {
        drill_.announce("the connections break");
        for (const auto& link : drill_.stage.network.links()) {
            if (link->server() != nullptr && link->has_client()) link->break_now();
        }
    }

    void give(const std::string& password) {
        drill_.announce("the program gets the password " + password);
        locks().set_password(password).then(
            [this, right = password == password_of(0)](const Result<void>& result) {
                if (result.has_value() != right)
                    drill_.verdict.report("answers", "set_password() has the wrong result");
            });
    }

    void strike(const std::string& token) {
        Random& luck = drill_.luck;
        if (luck.chance(1, 2)) {
            password_of(0) = token;
            if (luck.chance(1, 2)) break_connections();
            drill_.pass(0, kSecond);
            give(token);
        }
        if (luck.chance(1, 3)) give("wrong");
        drill_.pass(kSecond, 2 * kSecond);
        int& outage = luck.chance(1, 2) ? drill_.stage.names.hanging : drill_.stage.names.failing;
        drill_.announce("look-ups are lost");
        ++outage;
        break_connections();
        drill_.pass(kSecond, 20 * kSecond);
        --outage;
        if (!drill_.holds(0)) drill_.verdict.report("progress", "the holder has lost its lock");
    }

    void meet_stranger() {
        drill_.announce("look-ups are lost, and node 1 gets the address");
        password_of(1) = password_of(0);
        ++drill_.stage.names.hanging;
        drill_.stage.network.add_address(Stage::address_of(0), 6379, &drill_.server(1), false);
        break_connections();
        locks()
            .acquire("probe", {.wait = std::chrono::seconds(90)})
            .then([this](const Result<Lock>& lock) {
                if (lock) drill_.verdict.report("addresses", "a stranger has granted a lock");
            });
        drill_.pass(91 * kSecond, 91 * kSecond);
    }

    const Plan plan_;
    Drill drill_;
};

}  // namespace

Outcome run_connection_drill(std::uint64_t seed, bool telling) {
    return ConnectionDrill(seed, telling).run();
}

}  // namespace quorumlock::sim
