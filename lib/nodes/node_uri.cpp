#include "lib/nodes/node_uri.h"

#include <set>
#include <utility>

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
    {"redis+cluster", Kind::redis_tcp, 6379, "host,host,host", "name, password_file, password_env"},
    {"redis+sentinel", Kind::redis_tcp, 26379, "host,host,host/NAME",
     "name, password_file, password_env, sentinel_user, sentinel_password_file, "
     "sentinel_password_env"},
    {"unix", Kind::redis_unix, 6379,
     "/path; the user goes in ?user=, the password in ?password_file= or ?password_env=",
     "db, user, name, password_file, password_env"},
    {"dapr", Kind::dapr_tcp, 0, "host:port/store", "name, token_file, token_env, independent"},
    {"dapr+unix", Kind::dapr_unix, 0, "/path?store=NAME",
     "store, name, token_file, token_env, independent"},
    {"memory", Kind::memory, 6379, "", "name"},
};
constexpr const char* kKnownSchemes =
    "; write redis://host[:port][/db], rediss:// (TLS), unix:///path, redis+sentinel://, "
    "redis+cluster://, dapr://host:port/store or memory:";

Error invalid(const std::string& why) { return {Errc::invalid_argument, "node URI: " + why}; }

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

/// Goes on after a mistake, and reports the first one. A message shows a part of the URI only if
/// that certainly does not belong to a password: `shown_` grows as parts are understood.
class UriParser {
  public:
    Result<NodeUri> parse(std::string_view text) {
        need(!text.empty(), std::string("it is empty") + kKnownSchemes);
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
        // An '@' here may mean that the '?' is part of a password that was not encoded.
        query_may_be_secret_ = cut(query, '@').found;
        if (uri_.kind == Kind::memory) need(body.empty(), "nothing but ?name= may follow");
        if (uri_.kind == Kind::redis_tcp) take_redis(body);
        if (uri_.kind == Kind::dapr_tcp) take_dapr(body);
        if (uri_.kind == Kind::redis_unix || uri_.kind == Kind::dapr_unix) take_path(body);
        if (has_query) take_query(query);
        check_combinations();
        if (error_) return *error_;
        if (uri_.tls) uri_.tls = tls_options_for(uri_);
        uri_.label = printable(uri_.label.empty() ? uri_.address() : std::move(uri_.label));
        return std::move(uri_);
    }

  private:
    void need(bool holds, const std::string& otherwise) {
        if (!holds && !error_) error_ = invalid(shown_ + otherwise);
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
        const auto [written, rest, has_colon] = cut(text, ':');
        std::string name = lower(written);
        const bool memory = name == "memory" && has_colon;
        need(memory || (is_scheme(name) && rest.starts_with('/')),
             std::string("it has no scheme") + kKnownSchemes);
        need(memory || rest.starts_with("//"),
             "a slash is missing after \"" + name + ":\"" + kKnownSchemes);
        scheme_ = memory ? name : name + "://";
        if (name.starts_with("rediss")) uri_.tls.emplace();
        if (uri_.tls) name.erase(5, 1);
        known_ = std::ranges::find(kSchemes, name, &Scheme::name);
        need(known_ != std::end(kSchemes), "the scheme " + scheme_ + " is unknown" + kKnownSchemes);
        if (error_) return {};
        uri_.kind = known_->kind;
        uri_.port = known_->port;
        shown_ = scheme_ + ": ";
        return rest.substr(memory ? 0 : 2);
    }

    /// [user[:password]@]host[:port][/db], or several hosts. For Sentinels, /NAME[/db] follows.
    void take_redis(std::string_view body) {
        const bool one = known_->name == "redis";
        auto [hosts, path, has_path] = cut(body, '/');
        need(!cut(path, '@').found, std::string("an '@' after the host") + (one ? "" : "s") +
                                        "; write a '/' or '?' in a password as %2F or %3F");
        // The last '@' ends the user part, so a bare '@' in a password does no harm.
        if (const auto sign = hosts.rfind('@'); sign != hosts.npos) {
            user_ = "***@";
            shown_ = scheme_ + user_ + ": ";
            const Cut login = cut(hosts.substr(0, sign), ':');
            uri_.user = decoded("the user", login.before, " (write % as %25)");
            uri_.password = decoded("the password", login.after, " (write % as %25)");
            hosts.remove_prefix(sign + 1);
        }
        if (one) {
            take_host(hosts);
            return take_database("the database (after the '/')", decoded("the database", path));
        }
        for (const std::string_view host : split(hosts, ',')) {
            take_host(host);
            uri_.seeds.push_back({std::exchange(uri_.host, {}), uri_.port});
        }
        if (known_->name == "redis+cluster") {
            return need(path.empty(),
                        "nothing may follow the hosts: a cluster has only one database");
        }
        uri_.primary = percent_decoded(cut(path, '/').before).value_or("");
        need(uri_.by_sentinel() && !has_control(uri_.primary) && uri_.primary.size() <= 253,
             "the name of the primary is missing; write " + scheme_ + known_->form +
                 ", with the name from the Sentinels' configuration");
        take_database("the database (after the name)", cut(path, '/').after);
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
        need(body.starts_with('/'),
             "write the path right after " + scheme_ + ", as in " + scheme_ + known_->form);
        uri_.path = decoded("the path", body);
        need(uri_.path.size() > 1, "the path is missing; write " + scheme_ + "/path/of/the.sock");
        need(!has_control(uri_.path), "the path contains a control character");
        need_at_most(107, "the path", uri_.path, "; a unix socket takes ");
    }

    void take_host(std::string_view text) {
        need(!cut(text, ':').before.empty(),
             "the host is missing; write " + scheme_ + known_->form);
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
        const auto number = digits.empty() ? 0 : parse_number<unsigned>(digits).value_or(~0U);
        need(number <= 1'000'000, what + " is not within 0..1000000");
        uri_.database = static_cast<int>(number);
    }

    void take_store(const std::string& name) {
        need(!cut(name, '/').found && !has_control(name) && name.size() <= 253,
             "the store must be one name of up to 253 bytes, without '/' and control characters");
        uri_.store = name;
    }

    void take_query(std::string_view query) {
        const std::string keys =
            known_->keys + std::string(uri_.tls ? ", ca, cert, key, verify, sni" : "");
        std::set<std::string> seen;
        for (const std::string_view part : split(query, '&')) {
            const Cut pair = cut(part, '=');
            const std::string key(pair.before);
            need(pair.found && !key.empty(),
                 "the query must be key=value parts joined by '&'; known keys: " + keys);
            const bool is_key = key.size() <= 32 && is_name(key, "_") && key == lower(key);
            need(is_key && (" " + keys + ",").find(" " + key + ",") != keys.npos,
                 "the query key " + (is_key && !query_may_be_secret_ ? key + " " : "") +
                     "is unknown; known keys: " + keys);
            need(seen.insert(key).second, "the query key " + key + " is given twice");
            const std::string value = decoded(key, pair.after);
            need(!value.empty(), key + " is empty");
            need(!has_control(value), key + " contains a control character");
            need(!key.ends_with("_env") || !cut(value, '=').found,
                 key + " is not the name of an environment variable");
            if (error_) return;
            take_option(key, value);
        }
    }

    void take_option(const std::string& key, const std::string& value) {
        if (key == "db") take_database(key, value);
        if (key == "store") take_store(value);
        if (key == "user") uri_.user = value;
        if (key == "password_file" || key == "token_file") uri_.password_file = value;
        if (key == "password_env" || key == "token_env") uri_.password_env = value;
        if (key == "sentinel_user") uri_.sentinel_user = value;
        if (key == "sentinel_password_file") uri_.sentinel_password_file = value;
        if (key == "sentinel_password_env") uri_.sentinel_password_env = value;
        if (key == "ca") uri_.tls->ca = value;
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

    void check_combinations() {
        need(!uri_.is_dapr() || !uri_.store.empty(), "the store is missing; write ?store=NAME");
        const int secrets =
            !uri_.password.empty() + !uri_.password_file.empty() + !uri_.password_env.empty();
        need(secrets > 0 || uri_.user.empty(),
             "a user without a password; write user:password@, ?password_file= or ?password_env=");
        need(secrets <= 1, uri_.is_dapr() ? "both token_file and token_env; give one of them"
                                          : "more than one of a password in the URI, password_file "
                                            "and password_env; give one of them");
        if (!uri_.tls) return;
        need(uri_.tls->cert.empty() || !uri_.tls->key.empty(), "cert without key; give both");
        need(uri_.tls->key.empty() || !uri_.tls->cert.empty(), "key without cert; give both");
    }

    NodeUri uri_;
    std::optional<Error> error_;
    const Scheme* known_ = nullptr;
    std::string scheme_, user_;  ///< As messages show them.
    std::string shown_;          ///< What messages may show of the URI, followed by ": ".
    bool query_may_be_secret_ = false;
};

}  // namespace

Result<NodeUri> parse_node_uri(std::string_view text) { return UriParser().parse(text); }

Result<NodeUri> parse_node_uri(const std::vector<std::string>& uris, std::size_t index) {
    auto node = parse_node_uri(uris[index]);
    if (node || uris.size() == 1) return node;
    constexpr std::string_view kStart = "node URI";
    std::string message = node.error().message();
    if (message.starts_with(kStart)) {
        message.insert(kStart.size(),
                       " " + std::to_string(index + 1) + " of " + std::to_string(uris.size()));
    }
    return Error(node.error().code(), std::move(message));
}

std::string NodeUri::address() const {
    if (kind == Kind::memory) return "memory";
    if (by_sentinel()) return primary;
    if (is_cluster()) return "cluster " + seeds[0].text();
    return is_dapr() ? place() + "/" + store : place();
}

std::string NodeUri::identity() const {
    if (kind == Kind::memory) return label == address() ? "" : "memory:" + label;
    if (is_dapr()) return "dapr:" + address();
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
    const std::string why = env::check_tls(*uri.tls);
    if (why.empty()) return std::nullopt;
    return invalid("the node " + uri.label + ": " + why);
}

std::string warning_about(const NodeUri& uri) {
    if (!uri.tls || uri.tls->verify != env::TlsOptions::Verify::none) return {};
    return "the node " + uri.label +
           ": its certificate is not checked (verify=none), so anybody on the network path can "
           "read and change the traffic";
}

bool read_secret(const NodeUri& uri, env::Env& env, std::string& secret, Cause& why) {
    secret = uri.password;
    const bool in_file = !uri.password_file.empty();
    if (!secret.empty() || (!in_file && uri.password_env.empty())) return true;
    const env::FileContent read =
        in_file ? env.file(uri.password_file) : env.variable(uri.password_env);
    if (read.ok) secret = read.bytes.substr(0, read.bytes.find_first_of("\r\n"));
    if (!secret.empty()) return true;
    const std::string what = uri.is_dapr() ? "token" : "password";
    const std::string wrong = read.ok ? " is empty" : " cannot be read: " + read.why;
    // The variable's name is not shown, because somebody may have written the password there.
    why = {CauseClass::rejected,
           in_file ? what + "_file " + uri.password_file + wrong + " (the node URI names it)"
                   : "the variable that " + what + "_env names" + wrong +
                         " (write its name in the node URI, not its value)"};
    return false;
}

}  // namespace quorumlock::nodes
