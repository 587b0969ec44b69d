// A Sentinel behind FakeEnv that monitors the primary "main". The test decides what it knows.
#pragma once

#include <algorithm>
#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "lib/resp/writer.h"
#include "tests/support/fake_env.h"
#include "tests/support/resp_commands.h"

namespace quorumlock::testing {

class FakeSentinel {
  public:
    static constexpr int kPort = 26379;

    std::string primary = "10.0.0.1";
    int epoch = 0;
    std::vector<std::string>
        others;      ///< The other Sentinels: their addresses, which are their ids too.
    std::string id;  ///< The reply to SENTINEL MYID. Empty: it is forbidden.
    std::string flags_of_others = "sentinel";
    bool silent = false;
    bool allows_subscribe = true;
    bool allows_state = true;  ///< SENTINEL MASTER

    // The stages of a failover at the Sentinel that runs it. The others see only the last one.
    void begin_failover() {
        failing_over_ = true;
        publish("+try-failover", "master main " + primary + " 6379");
    }
    void abort_failover() { failing_over_ = false; }
    void see_promotion(const std::string& of) {
        promoted_ = of;
        ++epoch;
    }
    void switch_to(const std::string& to, int new_epoch) {
        const std::string text = "main " + primary + " 6379 " + to + " 6379";
        primary = to;
        epoch = new_epoch;
        failing_over_ = false;
        promoted_.clear();
        publish("+switch-master", text);
    }

    /// Replies to what the client has sent on this connection of `env`.
    void serve(FakeEnv& env, FakeConnection& connection) {
        const std::string bytes = connection.take();
        std::string replies;
        for (std::string_view rest = bytes; !rest.empty() && !silent;) {
            const std::string_view command = rest.substr(0, command_size(rest));
            rest.remove_prefix(command.size());
            const bool is_probe = connection.received() == resp::command({"PING"});
            replies += is_probe ? "+PONG\r\n" : reply_to(command);
            if (allows_subscribe && has(command, "SUBSCRIBE")) {
                subscribers_.push_back(*std::ranges::find_if(
                    env.connections, [&](const auto& each) { return each.get() == &connection; }));
            }
        }
        if (!replies.empty()) connection.feed(replies);
    }

  private:
    static bool has(std::string_view command, const std::string& word) {
        return command.find("\n" + word + "\r") != std::string_view::npos;
    }

    /// An array of strings has the same bytes as a command.
    std::string reply_to(std::string_view command) const {
        if (has(command, "GET-MASTER-ADDR-BY-NAME")) {
            return resp::command({promoted_.empty() ? primary : promoted_, "6379"});
        }
        if (has(command, "MASTER") && allows_state) {
            return resp::command({"ip", primary, "port", "6379", "flags",
                                  failing_over_ ? "master,failover_in_progress" : "master",
                                  "config-epoch", std::to_string(epoch), "num-slaves", "1"});
        }
        if (has(command, "SENTINELS")) {
            std::string all = "*" + std::to_string(others.size()) + "\r\n";
            for (const auto& other : others) {
                all += resp::command(
                    {"ip", other, "port", "26379", "runid", other, "flags", flags_of_others});
            }
            return all;
        }
        if (has(command, "SUBSCRIBE") && allows_subscribe) {
            return "*3\r\n$9\r\nsubscribe\r\n$13\r\n+try-failover\r\n:1\r\n"
                   "*3\r\n$9\r\nsubscribe\r\n$14\r\n+switch-master\r\n:2\r\n";
        }
        if (has(command, "MYID") && !id.empty()) return "+" + id + "\r\n";
        if (has(command, "PING")) return resp::command({"pong", ""});
        return "-NOPERM this user has no permissions to run this command\r\n";
    }

    void publish(std::string_view channel, std::string_view text) {
        std::erase_if(subscribers_, [](const auto& each) { return !each->alive(); });
        for (const auto& each : std::vector(subscribers_)) {
            if (each->alive() && !silent) each->feed(resp::command({"message", channel, text}));
        }
    }

    bool failing_over_ = false;
    std::string promoted_;
    std::vector<std::shared_ptr<FakeConnection>> subscribers_;
};

}  // namespace quorumlock::testing
