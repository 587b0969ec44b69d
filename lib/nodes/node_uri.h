// Node URIs, as `LockService::open` and `--nodes` accept them. Each error is one line that names
// the invalid part and its bound, and never contains a password.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <quorumlock/cause.h>
#include <quorumlock/node.h>
#include <quorumlock/options.h>
#include <quorumlock/result.h>

#include "lib/base/text.h"
#include "lib/env/env.h"
#include "lib/env/tls.h"

namespace quorumlock::nodes {

class RedisCommands;

/// An address that Sentinels or a cluster announce, and where this client reaches it. Without
/// ports, it applies to all ports of the host.
struct AddressMapping {
    HostAndPort from{}, to{};
};

/// The password that the program has set while the node is open.
struct GivenPassword {
    std::string in_use;  ///< Unless it is empty, it replaces the password of the URI.
    /// A password that came with a line end has two forms. This is the one that is not in use.
    std::string other_form;
};

/// redis://[user[:password]@]host[:port][/db]?name=&password_file=&password_env=
/// unix:///path?db=&user=&name=&password_file=&password_env=
/// memory:[?name=]
/// dapr://[host[:port]]/store?name=&token_file=&token_env=&independent=
/// dapr+unix:///path?store=&name=&token_file=&token_env=&independent=
/// redis+sentinel://[user[:password]@]host[:port],.../NAME[/db]?name=&password_file=&password_env=
///     &sentinel_user=&sentinel_password=&sentinel_password_file=&sentinel_password_env=&map=
/// redis+cluster://[user[:password]@]host[:port],...[/db]?name=&password_file=&password_env=&map=
/// redis+auto://[user[:password]@]host[:port],...[/db]?name=&password_file=&password_env=&map=
///
/// Schemes that begin with rediss use TLS. They also accept
/// ca=&ca_env=&cert=&key=&verify=full|ca|none&sni=
///
/// uri_forms.h has the forms of other clients.
struct NodeUri {
    enum class Kind : std::uint8_t { redis_tcp, redis_unix, memory, dapr_tcp, dapr_unix };
    Kind kind = Kind::redis_tcp;
    /// Name or address, without the brackets of an IPv6 literal. dapr: empty, with port 0, if the
    /// environment defines it.
    std::string host;
    std::uint16_t port = 6379;
    /// Sentinels, members of a cluster or endpoints, which lead to the server. Empty: it is host
    /// and port.
    std::vector<HostAndPort> seeds;
    std::string primary;     ///< The primary's name, if the seeds are Sentinels.
    bool automatic = false;  ///< redis+auto: the seeds are endpoints of an unknown kind.
    /// For advice: "+sentinel", "+cluster", "+auto" or nothing. The URIs of its servers keep it.
    std::string_view scheme_suffix;
    std::string sentinel_user, sentinel_password, sentinel_password_file, sentinel_password_env;
    std::vector<AddressMapping> map;
    bool in_cluster = false;  ///< A cluster member, as ClusterNode asks it.
    std::string path;         ///< unix only
    int database = 0;
    std::string user;      ///< Empty: the default user.
    std::string password;  ///< Empty: none in the URI.
    /// Read again at every connect. dapr: token_file and token_env.
    std::string password_file, password_env;
    std::string store;         ///< dapr only: the lock component's name.
    bool independent = false;  ///< dapr only: no other node of the set uses the same Redis.
    std::optional<env::TlsOptions> tls;  ///< rediss only.
    std::string label;                   ///< ?name=, else address().

    // What changes while a node is open.
    /// All copies of the URI share it.
    std::shared_ptr<GivenPassword> given = std::make_shared<GivenPassword>();
    /// One of its servers has sent a byte, so its scheme is right. All copies share it.
    std::shared_ptr<bool> has_replied = std::make_shared<bool>();
    /// The service's memory of the files and variables above. Null: nothing is remembered.
    std::shared_ptr<env::Secrets> secrets;
    /// Where `host` last led to a server that can be recognized. May be empty. Rule N17.
    std::string last_address;

    bool is_dapr() const noexcept { return kind == Kind::dapr_tcp || kind == Kind::dapr_unix; }
    bool by_sentinel() const noexcept { return !primary.empty(); }
    bool is_cluster() const noexcept { return !seeds.empty() && primary.empty() && !automatic; }
    /// Several servers are asked which one is the primary.
    bool locates_primary() const noexcept {
        return by_sentinel() || (automatic && seeds.size() > 1);
    }
    bool has_password() const noexcept {
        return !(password.empty() && password_file.empty() && password_env.empty() &&
                 given->in_use.empty());
    }
    /// Sets `given`, first without its line end.
    void set_password(std::string_view text) const;
    /// Applies `map`.
    HostAndPort reachable(HostAndPort announced) const;
    /// "host:port", "[v6]:port" or the path.
    std::string place() const { return path.empty() ? HostAndPort{host, port}.text() : path; }
    /// Like place(), followed by "/store" for Dapr. With seeds, it is the name of the primary, or
    /// names the first seed: "cluster host:port", "host:port and 2 more".
    std::string address() const;
    /// Equal for URIs that certainly mean the same node. Empty if they cannot be compared.
    std::string identity() const;
};

/// Parses a node URI. Its parts are percent-decoded (RFC 3986). Bounds: 4096 bytes in all, port
/// 1..65535, database 0..1,000,000, host 253 bytes, unix path 107, name 128. Only one of a password
/// in the URI, password_file and password_env is allowed. cert needs key, and key needs cert.
/// Errors are one line and never show a password. Any thread.
Result<NodeUri> parse_node_uri(std::string_view text);
/// Parses uris[index]. An error says which of several it is: "node URI 2 of 3: ...".
/// `has_provider`: a user needs no password.
Result<NodeUri> parse_node_uri(const std::vector<std::string>& uris, std::size_t index,
                               bool has_provider = false);

/// The options of the service that its nodes need.
struct NodeOptions {
    Nanos connect_timeout{0};
    std::size_t max_backlog = 0;
    std::string client_name;
    /// How long a fencing counter outlives its last use.
    Nanos fence_retention = std::chrono::hours(1);
    /// Shared by the nodes of a service, so that each command is composed once. Null: not shared.
    std::shared_ptr<RedisCommands> commands{};
    RestartGuard guard = RestartGuard::off;
    /// The key of the restart record. Empty: there is none. Rules G3 and G4.
    std::string record_key{};
    /// A server that may hide a restart or a promotion, or evict a lock, gets no vote. Rule G6.
    bool refuses_unguarded = false;
    /// For this long after a node is opened, a cluster may still be given its slots. Rule A12.
    Nanos start_grace{0};
    /// The key of the server's mark. Empty: there is none. Rule G10.
    std::string mark_key{};
    Nanos quarantine{0};  ///< Its length after a restart.

    bool is_strict() const noexcept { return guard == RestartGuard::strict; }
};

/// Returns uri.tls, with the name that the certificate must have: that of sni=, else the host.
env::TlsOptions tls_options_for(const NodeUri& uri);
/// Checks the TLS files of a node without its server. Errors are like those of parse_node_uri(). It
/// reads the files, so it may block. Files with passwords are not checked.
std::optional<Error> check_files(const NodeUri& uri);
/// Reads the passwords into uri.secrets now, before the program can lose its access to them.
void remember_passwords(const NodeUri& uri, env::Env& env);
/// What is worth a try after a refusal, if the password comes from a file or a variable. Rule N20.
struct Fallbacks {
    /// The last one that was read, then `accepted_here`, then those that other connections have
    /// logged in with. Some may be empty or equal.
    std::vector<std::string> passwords;
    bool are_retired = false;  ///< The service's last login was with the first one.
};
Fallbacks fallback_passwords(const NodeUri& uri, const std::string& accepted_here);
/// `server` has accepted `password`, after it has refused those in `refused`. Returns false if the
/// password does not come from a file or a variable.
bool note_login(const NodeUri& uri, const std::string& server, const std::string& password,
                const std::vector<std::string>& refused);
/// Checks that the files and variables with its passwords can be read now. It may block.
std::optional<Error> check_secrets(const NodeUri& uri);
/// What may be wrong with a password that the server has refused, without showing it. May be empty.
std::string remark_about_password(const NodeUri& uri, std::string_view password);
/// Returns a warning about the options of a node that can be used nevertheless. Empty: none.
std::string warning_about(const NodeUri& uri);

std::unique_ptr<Node> make_node(NodeUri uri, const NodeOptions& options, env::Env& env);

/// Reads the secret: from the URI, else the first line of its file, else that of its environment
/// variable. It is empty if there is none. If it cannot be read, and uri.secrets has no earlier
/// one, this returns false and sets `why`, which never contains the secret.
bool read_secret(const NodeUri& uri, env::Env& env, std::string& secret, Cause& why);

}  // namespace quorumlock::nodes
