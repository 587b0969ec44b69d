#include "tools/cli/servers/uris.h"

#include <algorithm>
#include <cctype>
#include <list>
#include <set>
#include <utility>

#include "lib/base/phrases.h"
#include "lib/nodes/node_uri.h"
#include "lib/nodes/redis/endpoints/endpoint_watch.h"
#include "lib/nodes/uri_forms.h"
#include "tools/cli/common/own_loop.h"

namespace quorumlock::cli {
namespace {

/// Why the locks of this node cannot be listed. Empty if they can.
std::string why_not(const nodes::NodeUri& uri) {
    if (uri.is_dapr()) return "a Dapr sidecar does not say which locks it has";
    if (uri.kind == nodes::NodeUri::Kind::memory)
        return "locks in memory exist in one process only";
    return "";
}

/// Asks the endpoints of one redis+auto:// URI, and notes there if they are a cluster.
struct ClusterQuestion final : nodes::PrimaryWatch::Events {
    ClusterQuestion(nodes::NodeUri& its, Nanos limit, OwnLoop& on, int& count)
        : uri(its), loop(on), open(count), watch(uri, limit, loop.env(), *this) {
        ++open;
        watch.locate();
    }
    void on_cluster() override {
        uri.automatic = false;
        end();
    }
    void on_primary(const HostAndPort& /*place*/) override { end(); }
    void on_no_primary(const Cause& /*cause*/) override { end(); }
    void end() {
        watch.stop();
        if (--open == 0) loop.end();
    }

    nodes::NodeUri& uri;
    OwnLoop& loop;
    int& open;
    nodes::EndpointWatch watch;
};

}  // namespace

void find_clusters(std::vector<nodes::NodeUri>& uris, Nanos limit) {
    OwnLoop loop;
    if (std::ranges::none_of(uris, &nodes::NodeUri::automatic) || !loop.open()) return;
    int open = 0;
    std::list<ClusterQuestion> questions;
    for (nodes::NodeUri& uri : uris) {
        if (uri.automatic) questions.emplace_back(uri, limit, loop, open);
    }
    loop.run();
}

Result<std::vector<nodes::NodeUri>> parse_nodes(const std::vector<std::string>& texts) {
    if (texts.size() > limits::kMaxNodes) {
        return Error(Errc::invalid_argument,
                     std::to_string(texts.size()) + " nodes were given; at most 32 are possible");
    }
    std::vector<nodes::NodeUri> uris;
    for (std::size_t i = 0; i < texts.size(); ++i) {
        auto uri = nodes::parse_node_uri(texts, i);
        if (!uri) return std::move(uri).error();
        uris.push_back(std::move(*uri));
    }
    return uris;
}

Result<std::vector<nodes::NodeUri>> searchable_servers(const std::vector<std::string>& texts) {
    auto uris = parse_nodes(texts);
    if (!uris) return uris;
    std::set<std::string> seen;
    for (const nodes::NodeUri& uri : *uris) {
        if (const std::string why = why_not(uri); !why.empty()) {
            return Error(Errc::unsupported, uri.label + ": " + why);
        }
        if (const std::string id = uri.identity(); !id.empty() && !seen.insert(id).second) {
            std::string why = " was given twice";
            if (!uri.seeds.empty()) add_remark(why, phrase::kOneUri);
            if (uri.by_sentinel()) add_remark(why, phrase::kNeverJoin);
            return Error(Errc::duplicate_node, "the node " + uri.label + why);
        }
    }
    return uris;
}

Result<void> check_files_of(const std::vector<std::string>& texts) {
    for (const std::string& text : texts) {
        const auto uri = nodes::parse_node_uri(text);
        if (!uri) continue;
        if (auto error = nodes::check_secrets(*uri)) return *std::move(error);
        if (auto error = nodes::check_files(*uri)) return *std::move(error);
    }
    return {};
}

std::vector<std::string> warnings_about(const std::vector<std::string>& texts) {
    std::vector<std::string> warnings;
    for (const std::string& text : texts) {
        const auto uri = nodes::parse_node_uri(text);
        std::string warning = uri ? nodes::warning_about(*uri) : "";
        if (!warning.empty()) warnings.push_back(std::move(warning));
    }
    return warnings;
}

std::string socket_path_of(const std::string& text) {
    const auto uri = nodes::parse_node_uri(text);
    return uri ? uri->path : "";
}

void UriWithHosts::add(const std::vector<HostAndPort>& more) {
    constexpr std::size_t kMaxLength = 750;  // one_line() cuts a message at 1000 bytes.
    for (const HostAndPort& host : more) {
        if (std::ranges::count(hosts, host) == 0 && text().size() + host.text().size() < kMaxLength)
            hosts.push_back(host);
    }
}

std::string UriWithHosts::text() const {
    std::string list;
    for (const HostAndPort& host : hosts) list.append(list.empty() ? "" : ",").append(host.text());
    return before + list + after;
}

UriWithHosts uri_with_hosts(std::string_view text, const nodes::NodeUri& uri) {
    const Cut parts = cut(nodes::unwrapped(text), '?');
    const std::string_view body = parts.before, query = parts.after;
    const std::size_t start = body.find("://") + 3;
    const Cut rest = cut(body.substr(start), '/');
    UriWithHosts result{std::string(body.substr(0, start)),
                        (rest.found ? "/" : "") + std::string(rest.after), uri.seeds};
    if (const std::size_t sign = rest.before.rfind('@'); sign != text.npos) {
        const Cut login = cut(rest.before.substr(0, sign), ':');
        result.before.append(login.before).append(login.after.empty() ? "@" : ":PASSWORD@");
    }
    const char* separator = "?";
    for (const std::string_view option : split(query, '&')) {
        const Cut pair = cut(option, '=');
        const std::string key = nodes::own_option(pair.before, "").key;
        if (key.empty()) continue;  // It is for another client, and may have a secret.
        result.after.append(std::exchange(separator, "&")).append(pair.before).append("=");
        result.after.append(key.ends_with("password") ? "PASSWORD" : pair.after);
    }
    return result;
}

bool uses_tls(std::string_view uri) {
    std::string scheme(uri.substr(0, uri.find("://")));
    for (char& c : scheme) c = static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
    if (scheme.size() < uri.size() && nodes::own_scheme(scheme).starts_with("rediss")) return true;
    for (std::size_t at = uri.find('?'); at != uri.npos;) {
        const std::size_t end = uri.find('&', ++at);
        const std::string_view part = uri.substr(at, end - at);
        const std::size_t sign = part.find('=');
        at = end;
        if (sign == part.npos) continue;
        const nodes::QueryOption option =
            nodes::own_option(part.substr(0, sign), std::string(part.substr(sign + 1)));
        if (option.key == "tls" && option.value == "yes") return true;
    }
    return false;
}

}  // namespace quorumlock::cli
