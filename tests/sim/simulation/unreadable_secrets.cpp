#include "tests/sim/simulation/unreadable_secrets.h"

#include <algorithm>
#include <array>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "tests/sim/simulation/hiccup_servers.h"

namespace quorumlock::sim {

namespace {

class UnreadableSecrets {
  public:
    UnreadableSecrets(std::uint64_t seed, bool telling)
        : route_(kRoutes.at(seed / 64 % kRoutes.size())),
          in_file_(seed / 32 % 2 == 0),
          plan_(draw(seed)),
          drill_(plan_, telling),
          servers_(drill_, route_) {}

    Outcome run() {
        rotate();
        drill_.hold(0, "held", {.renew = true});
        if (drill_.luck.chance(1, 2)) spoil();  // perhaps before the first connect
        drill_.pass(2 * kSecond, 2 * kSecond);
        reconnect();
        for (int i = 0; i < 6 && !drill_.verdict.broken(); ++i) {
            if (drill_.luck.chance(1, 3)) {
                rotate();
            } else if (drill_.luck.chance(1, 4)) {
                rotate_source_first();
            } else if (drill_.luck.chance(1, 4)) {
                sources()[kSource] = password();
            } else {
                spoil();
            }
            reconnect();
        }
        if (warnings_.size() != causes_.size())
            report(std::to_string(warnings_.size()) + " warnings for " +
                   std::to_string(causes_.size()) + " causes");
        return drill_.finish();
    }

  private:
    using Route = HiccupServers::Route;
    static constexpr std::array kRoutes{Route::name, Route::list, Route::sentinel, Route::cluster};
    static constexpr const char* kSource = "LOGIN";

    Plan draw(std::uint64_t seed) {
        Plan plan = HiccupServers::draw_plan(seed, route_, 1);
        plan.uri.append(in_file_ ? "?password_file=" : "?password_env=").append(kSource);
        plan.processes[0].options.on_warning = [this](std::string_view text) {
            if (text.find("hush") != std::string_view::npos) report("a warning has the password");
            if (text.find("last read") != std::string_view::npos) warnings_.emplace_back(text);
        };
        return plan;
    }

    void report(const std::string& what) { drill_.verdict.report("secrets", what); }
    std::string password() const { return "hush" + std::to_string(rotations_); }
    std::map<std::string, std::string>& sources() {
        SimProcess& process = *drill_.stage.processes[0];
        return in_file_ ? process.files : process.variables;
    }

    void rotate() {
        drill_.announce("the password changes");
        ++rotations_;
        sources()[kSource] = password();
        for (int server = 0; server < 3; ++server)
            drill_.server(server).redis().state.password = password();
    }

    void rotate_source_first() {
        drill_.announce("the password changes, but not on the servers");
        ++rotations_;
        sources()[kSource] = password();
        const int first = drill_.luck.number(0, 2);
        for (int i = 0; i < 3; ++i) {
            reconnect();
            drill_.server((first + i) % 3).redis().state.password = password();
        }
    }

    void spoil() {
        const bool deletes = drill_.luck.chance(1, 2);
        drill_.announce(deletes ? "the password is deleted" : "the password is emptied");
        causes_.insert(deletes);
        sources()[kSource].clear();
        if (deletes) sources().erase(kSource);
    }

    void reconnect() {
        for (const auto& link : drill_.stage.network.links()) {
            if (link->server() != nullptr && link->has_client()) link->break_now();
        }
        drill_.pass(kSecond, 20 * kSecond);
        drill_.stage.services[0]
            ->locks()
            .acquire("free", {.fence = false})
            .then([this](const Result<Lock>& lock) {
                if (!lock) report(lock.error().to_string());
            });
        drill_.pass(6 * kSecond, 6 * kSecond);
        if (!drill_.holds(0)) report("the holder has lost its lock");
    }

    const Route route_;
    const bool in_file_;
    std::vector<std::string> warnings_;
    const Plan plan_;
    Drill drill_;
    HiccupServers servers_;
    std::set<bool> causes_;  ///< true: deleted, false: emptied
    int rotations_ = 0;
};

}  // namespace

Outcome run_unreadable_secrets(std::uint64_t seed, bool telling) {
    return UnreadableSecrets(seed, telling).run();
}

}  // namespace quorumlock::sim
