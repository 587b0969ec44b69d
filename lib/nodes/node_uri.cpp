#include "lib/nodes/node_uri.h"

#include <algorithm>
#include <format>
#include <set>
#include <utility>

#include "lib/base/line_end.h"
#include "lib/env/system.h"
#include "lib/nodes/uri_forms.h"

namespace quorumlock::nodes {

namespace {

using Kind = NodeUri::Kind;
using Verify = env::TlsOptions::Verify;

struct Scheme {
    std::string_view name;
    Kind kind;
    std::uint16_t port;
    const char* form;  ///< What follows "://", for messages.
    const char* keys;  ///< Of the query.
};
/// Those that begin with "redis" also exist as "rediss", with TLS.
constexpr Scheme kSchemes[] = {
    {"redis", Kind::redis_tcp, 6379, "host[:port][/db]", "name, password_file, password_env"},
    {"redis+cluster", Kind::redis_tcp, 6379, "host,host,host",
     "name, password_file, password_env, map"},
    {"redis+auto", Kind::redis_tcp, 6379, "host,host[/db]",
     "name, password_file, password_env, map"},
    {"redis+sentinel", Kind::redis_tcp, 26379, "host,host,host/NAME",
     "name, password_file, password_env, sentinel_user, sentinel_password, "
     "sentinel_password_file, sentinel_password_env, map"},
    {"unix", Kind::redis_unix, 6379,
     "/path; the user goes in ?user=, the password in ?password_file= or ?password_env=",
     "db, user, name, password_file, password_env"},
    {"dapr", Kind::dapr_tcp, 0, "host:port/store", "name, token_file, token_env, independent"},
    {"dapr+unix", Kind::dapr_unix, 0, "/path?store=NAME",
     "store, name, token_file, token_env, independent"},
    {"memory", Kind::memory, 6379, "", "name"},
};
constexpr const char* kTlsKeys = "ca, cert, key, verify, sni, ca_env";
constexpr const char* kKnownSchemes =
    "; write redis://host[:port][/db], rediss:// (TLS), unix:///path, redis+sentinel://, "
    "redis+cluster://, redis+auto://, dapr://host:port/store or memory:";

/// `which`: its place in a list, such as " 2 of 3".
Error invalid(const std::string& why, std::string_view which = "") {
    return {Errc::invalid_argument, std::format("node URI{}: {}", which, why)};
}

bool is_scheme(std::string_view text) {
    return text.size() <= 32 && is_name(text, "+-.") && text[0] >= 'a';
}

bool is_ipv4(std::string_view text) { return text.find_first_not_of("0123456789.") == text.npos; }

/// True for "redis://a redis://b" and "redis://a;redis://b".
bool holds_several(std::string_view text) {
    const auto first = std::min(text.find("://"), text.size());
    const auto second = text.find("://", first + 1);
    if (second == text.npos) return false;
    const auto gap = text.substr(0, second).find_last_of(" ,;|\t\r\n");
    return gap != text.npos && gap > first &&
           is_scheme(lower(text.substr(gap + 1, second - gap - 1)));
}

/// Names the cause if the text is a setting of another kind, or was left unfinished by a file or a
/// shell. Otherwise returns nothing.
std::string what_else(std::string_view text) {
    const std::string small = lower(text);
    const auto has = [&small](std::string_view part) { return small.find(part) != small.npos; };
    if (text.starts_with('$') || text.starts_with('%') || text.starts_with("{{")) {
        return std::string("it begins with '") + text[0] + "': a variable was not expanded";
    }
    if (has("{{ ") && has(" }}")) return "a variable was not expanded";
    if (text == "-") return "it is the dash of a YAML list; give only the URIs";
    if (text.starts_with('#') || has(" #") || has("\n#") || has("\t#")) {
        return "it contains a comment (#...); remove it";
    }
    if (text.starts_with('"') || text.starts_with('\'')) return "its quotes do not match";
    if (!text.empty() && static_cast<unsigned char>(text[0]) >= 0x80) {
        return "it begins with a character that is not ASCII, such as a typographic quote";
    }
    if (small.starts_with("redis-cli") || small.starts_with("valkey-cli")) {
        return "this is a command; give only its URI, and write rediss:// in place of --tls";
    }
    if (!has("://") && (has(",password=") || has(",ssl=") || has(",abortconnect="))) {
        return "this is a connection string of StackExchange.Redis; write "
               "redis://:PASSWORD@host:port, or rediss:// for ssl=True";
    }
    const std::string_view scheme = has("://") ? cut(text, ':').before : "";
    if (text == "export" || cut(scheme, '=').found) {
        return "it is an assignment to a variable; give only the value";
    }
    if (scheme.find_first_of("([{<`\\") == 0) {
        return std::string("it begins with '") + text[0] + "'; remove what stands around the URI";
    }
    return "";
}

/// Names what a file or a template has left in an address or a number. Otherwise returns nothing.
std::string leftover_in(std::string_view text) {
    if (text.find_first_of("${") != text.npos) return "a variable was not expanded";
    if (cut(text, '\\').found) {
        return "it contains a backslash; \\n and continued lines are not understood, so separate "
               "URIs by commas";
    }
    const auto is_ascii = [](char c) { return static_cast<unsigned char>(c) < 0x80; };
    if (std::ranges::all_of(text, is_ascii)) return "";
    return "it contains a character that is not ASCII, perhaps an invisible one; type it again";
}

/// True if the value of a query option goes on with other servers or options, as in "3,b:6379" or
/// "5;db=3". A `name` is free text, so a separator alone is not enough there.
bool swallows_more(std::string_view key, std::string_view value) {
    const auto gap = value.find_first_of(",;?|\\");
    if (key == "name") return value.find_first_of(":=", gap) != value.npos;
    return gap != value.npos || value.find("://") != value.npos;
}

/// Goes on after a mistake, and reports the first one. A message shows a part of the URI only if
/// that certainly does not belong to a password: `shown_` grows as parts are understood.
class UriParser {
  public:
    explicit UriParser(bool has_provider = false, std::string which = "")
        : has_provider_(has_provider), which_(std::move(which)) {}

    Result<NodeUri> parse(std::string_view text) {
        text = unwrapped(text);
        need(!text.empty(), std::string("it is empty") + kKnownSchemes);
        const std::string other = what_else(text);
        need(other.empty(), other);
        need(!holds_several(text),
             "several URIs in one; separate URIs by commas (in code and in a configuration file, "
             "write each as a string of its own)");
        need_at_most(4096, "it", text);
        need(!has_control(text) && !cut(text, ' ').found,
             "it contains a space or a control character; remove it, or write it as %20, %0A, ...");
        need(!cut(text, '#').found,
             "a fragment (#...) has no meaning; a '#' in a password is written %23");
        const auto [body, query, has_query] = cut(take_scheme(text), '?');
        if (error_) return *error_;
        if (uri_.is_dapr() && !QUORUMLOCK_DAPR) {
            return Error(Errc::unsupported, scheme_ +
                                                ": this build of quorumlock has no support for "
                                                "Dapr; build it with -DQUORUMLOCK_DAPR=ON");
        }
        const bool local = uri_.kind == Kind::redis_unix || uri_.kind == Kind::dapr_unix;
        if (local && !env::os::kHasUnixSockets) {
            return Error(Errc::unsupported,
                         scheme_ + ": unix sockets are not supported on Windows; use TCP, as in " +
                             (uri_.is_dapr() ? "dapr://host:port/store" : "redis://host:port"));
        }
        // An '@' here may mean that the '?' is part of a password that was not encoded.
        query_may_be_secret_ = cut(query, '@').found;
        if (uri_.kind == Kind::memory) need(body.empty(), "nothing but ?name= may follow");
        if (uri_.kind == Kind::redis_tcp) take_redis(body);
        if (uri_.kind == Kind::dapr_tcp) take_dapr(body);
        if (local) take_path(body);
        if (has_query) take_query(query);
        check_combinations();
        if (error_ && query_may_be_secret_ && uri_.kind == Kind::redis_tcp) {
            return Error(error_->code(),
                         error_->message() + "; if a password has a '?', write it as %3F");
        }
        if (error_) return *error_;
        if (uri_.tls) uri_.tls = tls_options_for(uri_);
        uri_.label = printable(uri_.label.empty() ? uri_.address() : std::move(uri_.label));
        return std::move(uri_);
    }

  private:
    void need(bool holds, const std::string& otherwise) {
        if (!holds && !error_) error_ = invalid(shown_ + otherwise, which_);
    }
    void need_at_most(std::size_t most, const std::string& what, std::string_view text,
                      const char* than = ", more than ") {
        need(text.size() <= most,
             what + " has " + std::to_string(text.size()) + " bytes" + than + std::to_string(most));
    }
    std::string decoded(const std::string& what, std::string_view text, const char* advice = "") {
        const auto plain = percent_decoded(text);
        need(plain.has_value(), what + " has a '%' without two hex digits after it" + advice);
        return plain.value_or("");
    }

    /// Returns the rest.
    std::string_view take_scheme(std::string_view text) {
        const bool bare = is_bare_address(text);
        const auto [written, rest, has_colon] = bare ? Cut{"redis", "//", true} : cut(text, ':');
        std::string name = lower(written);
        const bool memory = name == "memory" && has_colon;
        need(memory || (is_scheme(name) && rest.starts_with('/')),
             std::string("it has no scheme") + kKnownSchemes);
        need(memory || rest.starts_with("//"),
             "a slash is missing after \"" + name + ":\"" + kKnownSchemes);
        scheme_ = memory ? name : name + "://";
        name = own_scheme(std::move(name));
        if (name.starts_with("rediss")) uri_.tls.emplace();
        if (uri_.tls) name.erase(5, 1);
        known_ = std::ranges::find(kSchemes, name, &Scheme::name);
        need(known_ != std::end(kSchemes), "the scheme " + scheme_ + " is unknown" + kKnownSchemes);
        if (error_) return {};
        uri_.kind = known_->kind;
        uri_.port = known_->port;
        if (name.starts_with("redis+")) uri_.scheme_suffix = known_->name.substr(5);
        shown_ = scheme_ + ": ";
        return bare ? text : rest.substr(memory ? 0 : 2);
    }

    /// [user[:password]@]host[:port][/db], or several hosts. For Sentinels, /NAME[/db] follows.
    void take_redis(std::string_view body) {
        const bool one = known_->name == "redis";
        auto [hosts, path, has_path] = cut(body, '/');
        need(!cut(path, '@').found, std::string("an '@' after the host") + (one ? "" : "s") +
                                        "; write a '/' or '?' in a password as %2F or %3F");
        hosts = take_login(hosts);
        if (one) {
            take_host(hosts);
            return take_database("the database (after the '/')", decoded("the database", path));
        }
        for (const std::string_view host : split(hosts, ',')) {
            if (known_->name == "redis+auto" && lower(host).starts_with("%2f")) {
                uri_.seeds.push_back({socket_in_list(host), 0});
                continue;
            }
            take_host(host);
            uri_.seeds.push_back({std::exchange(uri_.host, {}), uri_.port});
        }
        uri_.automatic = known_->name == "redis+auto";
        if (uri_.automatic) {
            need(uri_.seeds.size() != 1 || uri_.seeds[0].port != 0,
                 "for one unix socket, write unix:///path");
            if (uri_.seeds.size() == 1) uri_.host = uri_.seeds[0].host;
        }
        if (known_->name != "redis+sentinel")
            return take_database("the database (after the '/')", decoded("the database", path));
        uri_.primary = percent_decoded(cut(path, '/').before).value_or("");
        need(uri_.by_sentinel() && !has_control(uri_.primary) && uri_.primary.size() <= 253,
             "the name of the primary is missing; write " + scheme_ + known_->form +
                 ", with the name from the Sentinels' configuration");
        take_database("the database (after the name)", cut(path, '/').after);
    }

    /// Takes "user:password@" if it is there, and returns the rest. The last '@' counts, so a bare
    /// '@' in a password does no harm.
    std::string_view take_login(std::string_view text) {
        const auto sign = text.rfind('@');
        if (sign == text.npos) return text;
        user_ = "***@";
        shown_ = scheme_ + user_ + ": ";
        const Cut login = cut(text.substr(0, sign), ':');
        // Other variables pass as a login, and are reported if the server refuses it.
        const std::string variables = remark_about_variables(login.before, login.after);
        need(variables.empty() || percent_decoded(text.substr(0, sign)),
             variables + "; if it is not one, write % as %25");
        uri_.user = decoded("the user", login.before, " (write % as %25)");
        uri_.password = decoded("the password", login.after, " (write % as %25)");
        return text.substr(sign + 1);
    }

    void take_dapr(std::string_view body) {
        need(!cut(body, '@').found,
             "an '@' is not allowed here; give a token by ?token_file= or ?token_env=");
        const Cut parts = cut(body, '/');
        if (!parts.before.empty()) take_host(parts.before);  // Else the environment has it.
        take_store(decoded("the store", parts.after));
        need(!uri_.store.empty(), "the store is missing; write dapr://host:port/store");
    }

    void take_path(std::string_view body) {
        const std::string_view login = cut(body, '/').before;
        if (!uri_.is_dapr() && login.ends_with('@')) {
            (void)take_login(login);
            body.remove_prefix(login.size());
        }
        need(body.starts_with('/'),
             "write the path right after " + scheme_ + ", as in " + scheme_ + known_->form);
        uri_.path = decoded("the path", body);
        need(uri_.path.size() > 1, "the path is missing; write " + scheme_ + "/path/of/the.sock");
        check_socket(uri_.path);
    }

    std::string socket_in_list(std::string_view text) {
        need(env::os::kHasUnixSockets && !uri_.tls, "a unix socket has no TLS, and needs Unix");
        std::string path = decoded("the path", text);
        check_socket(path);
        return path;
    }

    void check_socket(const std::string& path) {
        need(!has_control(path), "the path contains a control character");
        need_at_most(107, "the path", path, "; a unix socket takes ");
    }

    void take_host(std::string_view text) {
        need(!cut(text, ':').before.empty(),
             "the host is missing; write " + scheme_ + known_->form);
        const std::string leftover = leftover_in(text);
        need(leftover.empty(), leftover);
        HostAndPort place{"", known_->port};
        const std::string wrong = parse_host_and_port(text, place);
        if (!place.host.empty() && !query_may_be_secret_) {
            shown_ = scheme_ + user_ + HostAndPort{place.host}.text() + ": ";
        }
        need(wrong.empty(), wrong);
        uri_.host = place.host;
        uri_.port = place.port;
    }

    void take_database(const std::string& what, std::string_view digits) {
        const std::string leftover = leftover_in(digits);
        need(leftover.empty(), leftover);
        const auto number = digits.empty() ? 0 : parse_number<unsigned>(digits).value_or(~0U);
        need(number <= 1'000'000, what + " is not within 0..1000000");
        if (digits.empty()) return;
        need(!has_database_ || uri_.database == static_cast<int>(number),
             "db names another database than the path");
        has_database_ = true;
        uri_.database = static_cast<int>(number);
    }

    void take_store(const std::string& name) {
        need(!cut(name, '/').found && !has_control(name) && name.size() <= 253,
             "the store must be one name of up to 253 bytes, without '/' and control characters");
        uri_.store = name;
    }

    void take_query(std::string_view query) {
        const bool redis = uri_.kind == Kind::redis_tcp || uri_.kind == Kind::redis_unix;
        const auto own = [&](std::string_view key, std::string value) {
            return redis ? own_option(key, std::move(value))
                         : QueryOption{std::string(key), std::move(value)};
        };
        const std::vector<std::string_view> parts = split(query, '&');
        for (const std::string_view part : parts) {  // It decides which other keys are known.
            const QueryOption option =
                own(cut(part, '=').before, std::string(cut(part, '=').after));
            const bool wants_tls = option.key == "tls" && option.value == "yes";
            if (wants_tls && uri_.kind == Kind::redis_tcp && !uri_.tls) uri_.tls.emplace();
        }
        std::set<std::string> seen;
        for (const std::string_view part : parts) {
            const Cut pair = cut(part, '=');
            const std::string key(pair.before);
            need(pair.found && !key.empty(),
                 "the query must be key=value parts joined by '&'; known keys: " + known_keys());
            const std::string own_key = own(key, "").key;
            // Nothing else would notice: these values are ignored, or may be any text.
            need((!own_key.empty() && own_key != "name") || !swallows_more(key, pair.after),
                 "more follows the value of " + key +
                     "; join options by '&', and begin each URI with a comma and its scheme");
            if (own_key.empty()) continue;
            check_key(key, own_key);
            need(seen.insert(own_key).second || own_key == "map",
                 "the query key " + key + " is given twice");
            if (own_key.ends_with("password") || own_key.ends_with("user")) {
                need(percent_decoded(pair.after) || remark_about_variables("", pair.after).empty(),
                     key +
                         " looks like a variable that was not expanded; if it is not one, write % "
                         "as %25");
            }
            const std::string value = decoded(key, pair.after);
            need(!value.empty(), key + " is empty");
            need(!has_control(value) || key.ends_with("password"),
                 key + " contains a control character");
            need(!key.ends_with("_env") || !cut(value, '=').found,
                 key + " is not the name of an environment variable");
            check_expanded(own_key, value);
            const QueryOption option = own(key, value);
            need(!option.value.empty(), key + " must be true or false");
            if (error_) return;
            take_option(option.key, option.value);
        }
    }

    void check_expanded(const std::string& key, std::string_view value) {
        const bool is_path = key.ends_with("_file") || key == "ca" || key == "cert" || key == "key";
        need(!is_path || !(value.starts_with("~/") || value.starts_with('$')),
             key + " begins with '~' or '$', which only a shell expands; write the full path");
        need(!key.ends_with("_env") || !value.starts_with('$'),
             key + " takes the name of a variable, without '$'");
    }

    std::string known_keys() const {
        return known_->keys + std::string(uri_.tls ? ", " + std::string(kTlsKeys) : "");
    }

    /// `key`: as it was written.
    void check_key(const std::string& key, const std::string& own_key) {
        const auto among = [&own_key](const std::string& keys) {
            return (" " + keys + ",").find(" " + own_key + ",") != keys.npos;
        };
        const bool is_key = key.size() <= 32 && is_name(key, "_");
        const bool tcp = uri_.kind == Kind::redis_tcp;
        const bool of_tls = is_key && tcp && (among(kTlsKeys) || own_key == "check_name");
        need(!of_tls || uri_.tls, "the query key " + key + " needs TLS; write rediss://");
        const bool of_redis =
            (tcp || uri_.kind == Kind::redis_unix) && among("db, user, password, tls");
        const bool may_show = is_key && key == lower(key) && !query_may_be_secret_;
        need(is_key && (of_tls || of_redis || among(known_keys())),
             "the query key " + (may_show ? key + " " : "") +
                 "is unknown; known keys: " + known_keys());
    }

    void take_option(const std::string& key, const std::string& value) {
        if (key == "db") take_database(key, value);
        if (key == "store") take_store(value);
        if (key == "user" || key == "password") {
            std::string& part = key == "user" ? uri_.user : uri_.password;
            need(part.empty(), "the " + key + " is given twice");
            part = value;
        }
        if (key == "tls") {
            need((value == "yes") == uri_.tls.has_value(),
                 "the query and the scheme differ on TLS");
        }
        if (key == "check_name") checks_name_ = value == "yes";
        if (key == "password_file" || key == "token_file") uri_.password_file = value;
        if (key == "password_env" || key == "token_env") uri_.password_env = value;
        if (key == "sentinel_user") uri_.sentinel_user = value;
        if (key == "sentinel_password") uri_.sentinel_password = value;
        if (key == "sentinel_password_file") uri_.sentinel_password_file = value;
        if (key == "sentinel_password_env") uri_.sentinel_password_env = value;
        if (key == "ca") uri_.tls->ca = value;
        if (key == "ca_env") uri_.tls->ca_env = value;
        if (key == "map") take_map(value);
        if (key == "cert") uri_.tls->cert = value;
        if (key == "key") uri_.tls->key = value;
        if (key == "name") {
            need_at_most(128, key, value);
            uri_.label = value;
        } else if (key == "independent") {
            need(value == "yes" || value == "no", "independent must be yes or no");
            uri_.independent = value == "yes";
        } else if (key == "verify") {
            need(value == "full" || value == "ca" || value == "none",
                 "verify must be full, ca or none");
            if (value == "ca") uri_.tls->verify = Verify::chain;
            if (value == "none") uri_.tls->verify = Verify::none;
        } else if (key == "sni") {
            need_at_most(253, key, value);
            need(is_name(value) && !is_ipv4(value), "sni is not a host name");
            uri_.tls->sni = lower(value);
        }
    }

    /// ANNOUNCED=REACHABLE, or several with commas between them.
    void take_map(std::string_view all) {
        for (const std::string_view text : split(all, ',')) {
            const Cut sides = cut(text, '=');
            need(!sides.before.empty() && !sides.after.empty(),
                 "write map=ANNOUNCED=REACHABLE, as in map=172.18.0.2:6379=localhost:7001");
            AddressMapping mapping;
            std::string wrong = parse_host_and_port(sides.before, mapping.from);
            if (wrong.empty()) wrong = parse_host_and_port(sides.after, mapping.to);
            need(wrong.empty(), "map: " + wrong);
            need((mapping.from.port == 0) == (mapping.to.port == 0),
                 "map: give a port on both sides of the '=', or on neither");
            for (const AddressMapping& earlier : uri_.map) {
                need(earlier.from != mapping.from, "map has an announced address twice");
                // After a failover, the former primary would be taken for the new one.
                need(earlier.to != mapping.to || mapping.to.port == 0,
                     "map leads two addresses to the same one; each server needs its own");
            }
            uri_.map.push_back(std::move(mapping));
        }
    }

    void check_combinations() {
        need(!uri_.is_dapr() || !uri_.store.empty(), "the store is missing; write ?store=NAME");
        const int secrets =
            !uri_.password.empty() + !uri_.password_file.empty() + !uri_.password_env.empty();
        std::string lacks_password = remark_about_variables(uri_.user, "");
        add_remark(
            lacks_password,
            "a user without a password; write user:password@, :password@, ?password_file= or "
            "?password_env=");
        need(secrets > 0 || uri_.user.empty() || has_provider_, lacks_password);
        need(secrets <= 1, uri_.is_dapr() ? "both token_file and token_env; give one of them"
                                          : "more than one of a password in the URI, password_file "
                                            "and password_env; give one of them");
        need(uri_.sentinel_password.empty() ||
                 (uri_.sentinel_password_file.empty() && uri_.sentinel_password_env.empty()),
             "sentinel_password beside its file or variable; give one of them");
        if (!uri_.tls) return;
        if (!checks_name_ && uri_.tls->verify == Verify::full) uri_.tls->verify = Verify::chain;
        need(uri_.tls->ca.empty() || uri_.tls->ca_env.empty(),
             "both ca and ca_env; give one of them");
        need(uri_.tls->cert.empty() || !uri_.tls->key.empty(), "cert without key; give both");
        need(uri_.tls->key.empty() || !uri_.tls->cert.empty(), "key without cert; give both");
    }

    NodeUri uri_;
    std::optional<Error> error_;
    const Scheme* known_ = nullptr;
    std::string scheme_, user_;  ///< As messages show them.
    std::string shown_;          ///< What messages may show of the URI, followed by ": ".
    bool query_may_be_secret_ = false;
    const bool has_provider_;
    const std::string which_;
    bool has_database_ = false, checks_name_ = true;
};

}  // namespace

Result<NodeUri> parse_node_uri(std::string_view text) { return UriParser().parse(text); }

Result<NodeUri> parse_node_uri(const std::vector<std::string>& uris, std::size_t index,
                               bool has_provider) {
    const std::string which =
        uris.size() == 1 ? "" : std::format(" {} of {}", index + 1, uris.size());
    return UriParser(has_provider, which).parse(uris[index]);
}

std::string NodeUri::address() const {
    if (kind == Kind::memory) return "memory";
    if (by_sentinel()) return primary;
    if (is_cluster()) return "cluster " + seeds[0].text();
    if (locates_primary())
        return seeds[0].text() + " and " + std::to_string(seeds.size() - 1) + " more";
    return is_dapr() ? place() + "/" + store : place();
}

void NodeUri::set_password(std::string_view text) const {
    given->in_use = without_line_end(text);
    given->other_form.assign(text == given->in_use ? "" : text);
}

HostAndPort NodeUri::reachable(HostAndPort announced) const {
    for (const std::uint16_t its_port : {announced.port, std::uint16_t{0}}) {
        const auto found = std::ranges::find(map, HostAndPort{lower(announced.host), its_port},
                                             &AddressMapping::from);
        if (found != map.end())
            return {found->to.host, its_port == 0 ? announced.port : found->to.port};
    }
    return announced;
}

std::string NodeUri::identity() const {
    if (kind == Kind::memory) return label == address() ? "" : "memory:" + label;
    if (is_dapr()) return "dapr:" + address();
    if (automatic) return "tcp:" + seeds[0].host + ":" + std::to_string(seeds[0].port);
    if (!seeds.empty()) return address() + " of " + seeds[0].host;
    // Without the database, because all databases of a server fail together.
    return kind == Kind::redis_unix ? "unix:" + path : "tcp:" + host + ":" + std::to_string(port);
}

env::TlsOptions tls_options_for(const NodeUri& uri) {
    env::TlsOptions tls = *uri.tls;
    if (!tls.name.empty()) return tls;
    std::string host = uri.host;
    const bool address = host.find(':') != host.npos || is_ipv4(host);
    // A certificate contains neither the dot at the end of a name nor the zone of an address.
    if (address) host.erase(std::min(host.find('%', 1), host.size()));
    if (!address && host.size() > 1 && host.back() == '.') host.pop_back();
    if (tls.sni.empty() && !address) tls.sni = host;
    tls.name = tls.sni.empty() ? host : tls.sni;
    return tls;
}

std::optional<Error> check_files(const NodeUri& uri) {
    if (!uri.tls) return std::nullopt;
    const std::string why = env::check_tls(*uri.tls, uri.secrets.get());
    if (why.empty()) return std::nullopt;
    return invalid("the node " + uri.label + ": " + why);
}

std::string warning_about(const NodeUri& uri) {
    if (!uri.tls || uri.tls->verify != env::TlsOptions::Verify::none) return {};
    return "the node " + uri.label +
           ": its certificate is not checked (verify=none), so anybody on the network path can "
           "read and change the traffic";
}

}  // namespace quorumlock::nodes
