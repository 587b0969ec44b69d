// Plays the steps of bindings/scenarios.json through one interface.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>

namespace quorumlock::testing {

class ScenarioPlayer {
  public:
    using Json = nlohmann::json;
    virtual ~ScenarioPlayer() = default;

    /// Returns the outcome of a step: a value, "ok", or the name of an error. `open` gets its
    /// `uris`. The runner judges the values of these steps itself:
    ///   fences: the lock's fencing tokens    token_of: its owner token
    ///   inspect: {holder, remaining}         metric: the sum of its series
    Json play(const Json& step) { return steps.at(step["do"])(step); }
    virtual bool has(const std::string& feature) const = 0;

    std::string argument;    ///< That of the last error, if the interface reports it.
    std::uint64_t term = 0;  ///< That of the last event `elected`.

  protected:
    std::map<std::string, std::function<Json(const Json&)>> steps;
};

std::unique_ptr<ScenarioPlayer> make_c_player();
std::unique_ptr<ScenarioPlayer> make_cpp_player();

}  // namespace quorumlock::testing
