#include "lib/nodes/uri_forms.h"

#include <algorithm>
#include <utility>

#include "lib/base/encoding.h"
#include "lib/base/text.h"

namespace quorumlock::nodes {
namespace {

constexpr std::string_view kWhiteSpace = " \t\r\n";
constexpr std::string_view kSeparators = ",; \t\r\n";

using Alias = std::pair<std::string_view, std::string_view>;

constexpr Alias kSchemeAliases[] = {{"tcp", "redis"},        {"tls", "rediss"},
                                    {"redis+tls", "rediss"}, {"redis+ssl", "rediss"},
                                    {"redis+unix", "unix"},  {"redis+socket", "unix"},
                                    {"redis-socket", "unix"}};

/// The option names of redis-py, go-redis, ioredis and Lettuce, each with our name for it.
constexpr Alias kKeyAliases[] = {{"database", "db"},
                                 {"username", "user"},
                                 {"ssl", "tls"},
                                 {"ssl_ca_certs", "ca"},
                                 {"ssl_ca_path", "ca"},
                                 {"ssl_certfile", "cert"},
                                 {"ssl_keyfile", "key"},
                                 {"ssl_cert_reqs", "verify"},
                                 {"verifyPeer", "verify"},
                                 {"skip_verify", "verify"},
                                 {"ssl_check_hostname", "check_name"}};

/// Other clients' options that we ignore. That is safe, because none of them changes which server
/// or keys are meant, or how well they are protected.
constexpr std::string_view kTuningKeys =
    " client_name clientName commandTimeout conn_max_idle_time conn_max_lifetime connectionName "
    "connectTimeout decode_responses dial_timeout enableOfflineQueue enableReadyCheck encoding "
    "encoding_errors family health_check_interval keepAlive lazyConnect lib_name lib_version "
    "libraryName libraryVersion max_active_conns max_connections max_idle_conns max_retries "
    "max_retry_backoff maxRetriesPerRequest min_idle_conns min_retry_backoff noDelay pool_fifo "
    "pool_size pool_timeout protocol read_timeout retry_on_error retry_on_timeout "
    "socket_connect_timeout socket_keepalive socket_read_size socket_timeout timeout "
    "write_timeout "
    // redis-plus-plus
    "connect_timeout keep_alive pool_connection_idle_time pool_connection_lifetime "
    "pool_wait_timeout resp ";

template <class Aliases>
std::string_view translated(const Aliases& aliases, std::string_view name) {
    const auto found = std::ranges::find(aliases, name, &Alias::first);
    return found != std::end(aliases) ? found->second : name;
}

/// "yes" or "no". Empty if the text means neither.
std::string yes_or_no(const std::string& text) {
    if (text == "true" || text == "yes" || text == "1") return "yes";
    return text == "false" || text == "no" || text == "0" ? "no" : "";
}

std::string_view without_white_space(std::string_view text) {
    text.remove_prefix(std::min(text.find_first_not_of(kWhiteSpace), text.size()));
    return text.substr(0, text.find_last_not_of(kWhiteSpace) + 1);
}

bool has_scheme(std::string_view word) {
    return word.find("://") != word.npos || unwrapped(word).starts_with("memory:");
}

/// The name in $NAME. A password can begin with '$' too, so only the usual styles count: capitals,
/// or small letters without digits.
bool is_bare_variable(std::string_view name) {
    const auto has_only = [name](std::string_view some) {
        return name.find_first_not_of(some) == name.npos;
    };
    if (name.empty() || (name[0] >= '0' && name[0] <= '9')) return false;
    return has_only("ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_") ||
           has_only("abcdefghijklmnopqrstuvwxyz_");
}

/// Returns true if `open`, a name and `close` follow each other in the text.
bool encloses_name(std::string_view text, std::string_view open, std::string_view close) {
    const auto start = text.find(open);
    if (start == text.npos) return false;
    text.remove_prefix(start + open.size());
    const auto end = text.find(close);
    return end != text.npos && is_name(text.substr(0, end), "_. ");
}

/// ${NAME}, $(NAME) or {{ name }} anywhere; $NAME, $env:NAME, %NAME% or {name} as the whole text.
bool has_variable(std::string_view text) {
    for (const auto& [open, close] : {Alias{"${", "}"}, Alias{"$(", ")"}, Alias{"{{", "}}"}}) {
        if (text.starts_with(open) && text.ends_with(close)) return true;
        if (encloses_name(text, open, close)) return true;
    }
    if (text.starts_with("$env:")) return is_name(text.substr(5), "_");
    if (text.starts_with('$')) return is_bare_variable(text.substr(1));
    const bool is_enclosed = text.size() > 2 && ((text.front() == '%' && text.back() == '%') ||
                                                 (text.front() == '{' && text.back() == '}'));
    return is_enclosed && is_name(text.substr(1, text.size() - 2), "_.");
}

}  // namespace

std::string_view unwrapped(std::string_view text) {
    if (text.starts_with(kByteOrderMark)) text.remove_prefix(kByteOrderMark.size());
    text = without_white_space(text);
    const bool quoted = text.starts_with('"') || text.starts_with('\'');
    if (!quoted || text.find(text.front(), 1) != text.size() - 1) return text;
    return without_white_space(text.substr(1, text.size() - 2));
}

std::string remark_about_variables(std::string_view user, std::string_view password) {
    // A colon ends the user, also within ${NAME:-default}.
    const bool in_user = user.find("${") != user.npos || has_variable(user);
    const bool in_password = has_variable(unwrapped(password));
    if (in_user && in_password)
        return "the user and the password look like variables that were not expanded";
    if (!in_user && !in_password) return {};
    return std::string(in_user ? "the user" : "the password") +
           " looks like a variable that was not expanded";
}

bool is_bare_address(std::string_view text) {
    HostAndPort place;
    return parse_host_and_port(text, place).empty() && place.port != 0 && place.host != "memory";
}

std::vector<std::string> split_uri_list(std::string_view list) {
    list = unwrapped(list);
    if (list.starts_with('[') && list.ends_with(']')) {
        list = without_white_space(list.substr(1, list.size() - 2));
    }
    std::vector<std::string> uris;
    while (!list.empty()) {
        const std::string_view gap = list.substr(0, list.find_first_not_of(kSeparators));
        list.remove_prefix(gap.size());
        const std::string_view word = list.substr(0, list.find_first_of(kSeparators));
        list.remove_prefix(word.size());
        const auto commas = static_cast<std::size_t>(std::ranges::count(gap, ','));
        const bool begins =
            uris.empty() || word.empty() || has_scheme(word) ||
            (is_bare_address(unwrapped(word)) && is_bare_address(unwrapped(uris.back())));
        if (!begins) {
            for (const char c : gap) {
                if (commas == 0 || kWhiteSpace.find(c) == kWhiteSpace.npos) uris.back() += c;
            }
            uris.back() += word;
            continue;
        }
        if (commas > (uris.empty() || word.empty() ? 0U : 1U)) uris.emplace_back();
        if (!word.empty()) uris.emplace_back(word);
    }
    for (std::string& uri : uris) uri = std::string(unwrapped(uri));
    return uris;
}

std::string own_scheme(std::string name) {
    constexpr std::string_view kValkey = "valkey";
    if (name.starts_with(kValkey)) name.replace(0, kValkey.size(), "redis");
    return std::string(translated(kSchemeAliases, name));
}

QueryOption own_option(std::string_view key, std::string value) {
    if (is_name(key, "_") && kTuningKeys.find(" " + std::string(key) + " ") != kTuningKeys.npos) {
        return {};
    }
    QueryOption own{std::string(translated(kKeyAliases, key)), std::move(value)};
    const std::string word = lower(own.value);
    if (own.key == "tls" || own.key == "check_name" || key == "skip_verify") {
        own.value = yes_or_no(word);
    }
    if (key == "skip_verify" && !own.value.empty())
        own.value = own.value == "yes" ? "none" : "full";
    if (key == "verifyPeer") own.value = word;
    if (key == "ssl_cert_reqs") {
        const std::string level = word.substr(word.starts_with("cert_") ? 5 : 0);
        // A server always sends its certificate, so "optional" checks it too.
        own.value = level == "required" || level == "optional" ? "full" : level;
    }
    return own;
}

}  // namespace quorumlock::nodes
