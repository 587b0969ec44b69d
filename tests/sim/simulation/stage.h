// The servers, the network and the processes of a schedule or a drill.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "tests/sim/checkers/cover.h"
#include "tests/sim/checkers/labels.h"
#include "tests/sim/checkers/verdict.h"
#include "tests/sim/clients/sim_service.h"
#include "tests/sim/world/sim_names.h"

namespace quorumlock::sim {

class Stage final : private ServerEvents {
  public:
    Stage(const Plan& plan, bool telling);

    static std::string address_of(int server) { return "10.0.0." + std::to_string(server); }

    void at(Time when, std::function<void()> action);
    /// Stops early if `verdict`, which may be null, reports a violation.
    void run_until(Time end, const Verdict* verdict);
    /// Closes all services. Dead processes run again for that, without a network.
    void close();

    Trace trace;
    World world{trace};
    Names names;
    Network network;
    std::vector<std::unique_ptr<SimServer>> servers;
    Tally tally;
    std::vector<std::unique_ptr<SimProcess>> processes;
    std::vector<std::unique_ptr<SimService>> services;
    /// Called when a process sets a key on a server. May be empty.
    std::function<void(int server, int process, std::string_view key)> on_set;
    std::function<void(std::string_view key)> on_gone;  ///< Likewise.
    Cover* cover = nullptr;           ///< If set, it follows all keys by their names.
    Labels* labels = nullptr;         ///< If set, it sees all values.
    ServerEvents* watcher = nullptr;  ///< If set, it sees all commands and changes of keys.
    /// Called before a server executes or refuses a command of a process. May be empty.
    std::function<void(SimServer& server, const std::vector<std::string_view>& words)> on_request;

  private:
    struct Action final : Event {
        explicit Action(std::function<void()> what) : action(std::move(what)) {}
        void fire() override { action(); }
        std::function<void()> action;
    };

    void on_command(SimServer& server, Link* link, std::int64_t written,
                    const std::vector<std::string_view>& words) override;
    void on_key_set(SimServer& server, Link* link, std::string_view key, std::string_view value,
                    WallMicros expires) override;
    void on_key_loaded(SimServer& server, std::string_view key, std::string_view) override {
        if (cover != nullptr) cover->key_loaded(server, key);
    }
    void on_key_gone(SimServer& server, Link* link, std::string_view key, std::string_view value,
                     Gone why) override {
        if (watcher != nullptr) watcher->on_key_gone(server, link, key, value, why);
        if (cover != nullptr && why != Gone::overwritten)
            cover->key_gone(server, key, why == Gone::deleted);
        if (on_gone) on_gone(key);
    }
    void on_handshake(Link&) override {}
    void on_clock_changed(SimServer&, bool) override {}

    std::deque<Action> actions_;
};

}  // namespace quorumlock::sim
