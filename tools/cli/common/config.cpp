#include "tools/cli/common/config.h"

#include <algorithm>
#include <set>
#include <utility>

#include <nlohmann/json.hpp>

#include <quorumlock/lock_service.h>

#include "tools/cli/common/json_file.h"
#include "tools/cli/common/output.h"
#include "tools/cli/common/service_options.h"
#include "tools/cli/common/spelling.h"

namespace quorumlock::cli {
namespace {

using nlohmann::ordered_json;

/// Returns false if the value is neither an array of strings nor a list in one string.
bool read_nodes(const ordered_json& value, std::vector<std::string>& nodes) {
    if (value.is_string()) nodes = detail::split_uris(value.get<std::string>());
    if (!value.is_array()) return value.is_string();
    for (const ordered_json& node : value) {
        if (!node.is_string()) return false;
        nodes.push_back(node.get<std::string>());
    }
    return true;
}

std::string with_underscores(std::string name) {
    std::replace(name.begin(), name.end(), '-', '_');
    return name;
}

std::string advice_about_key(const std::string& key) {
    const auto is_among = [own = " " + with_underscores(key) + " "](std::string_view keys) {
        return keys.find(own) != keys.npos;
    };
    if (is_among(
            " ttl wait no_fence fence shared slots permits once_per max_hold kill_after quiet ")) {
        return "give it as a flag of the subcommand";
    }
    if (is_among(" host port db user username password password_file tls ssl url uri servers ")) {
        return R"(write URIs, as in "nodes": ["redis://user@host:6379/0?password_file=PATH"])";
    }
    std::vector<std::string> known{"nodes"};
    for (const ServiceOption& option : service_options()) {
        known.push_back(with_underscores(std::string(option.flag)));
    }
    return did_you_mean(key, known);
}

}  // namespace

Result<ConfigFile> read_config(const std::string& path) {
    auto bytes = read_file(path, 1);
    if (!bytes) return std::move(bytes).error();
    return parse_config(path, *bytes);
}

Result<ConfigFile> parse_config(const std::string& path, std::string_view text) {
    auto root = parse_json(path, text);
    if (!root) return std::move(root).error();
    if (!root->is_object()) {
        return Error(
            Errc::invalid_argument,
            shown(path) + R"(: is not one JSON object, as in {"nodes": ["redis://host"]})");
    }
    ConfigFile config;
    std::map<std::string, std::string> places;
    std::set<std::string> seen;
    for (const JsonKey& key : outer_keys(text)) {
        const std::string& place = places[key.written] = "line " + std::to_string(key.line) + ": ";
        if (seen.insert(with_underscores(key.written)).second) continue;
        config.warnings.push_back(shown(path) + ": " + place + shown(key.written) +
                                  " is given twice; only one of them counts");
    }
    for (const auto& item : root->items()) {
        const std::string& key = item.key();
        const ordered_json& value = item.value();
        const auto refuse = [&](const std::string& what) {
            return Error(Errc::invalid_argument,
                         shown(path) + ": " + places[key] + shown(key) + ": " + what);
        };
        if (key == "nodes") {
            if (!read_nodes(value, config.nodes))
                return refuse("write a list of URIs, each a string");
        } else if (find_service_option(key) == nullptr) {
            return refuse("there is no such option; " + advice_about_key(key));
        } else if (value.is_string()) {
            config.service[key] = value.get<std::string>();
        } else if (value.is_number()) {
            config.service[key] = value.dump();
        } else {
            return refuse("write a string or a number");
        }
    }
    return config;
}

}  // namespace quorumlock::cli
