#include "tools/cli/servers/ask.h"

#include <algorithm>
#include <chrono>
#include <list>
#include <map>
#include <memory>
#include <utility>

#include "lib/nodes/node_uri.h"
#include "lib/nodes/redis/cluster/cluster_node.h"
#include "lib/nodes/redis/connecting/seed_question.h"
#include "tools/cli/common/own_loop.h"
#include "tools/cli/servers/redis_checkup.h"
#include "tools/cli/servers/server_count.h"
#include "tools/cli/servers/standbys.h"
#include "tools/cli/servers/uris.h"

namespace quorumlock::cli {
namespace {

/// Long enough to notice clocks that drift apart by 1 %, and short enough to wait for.
constexpr Nanos kClockSpan = std::chrono::milliseconds(250);

bool is_loopback(const std::string& address) {
    return address.starts_with("127.") || address == "::1" || address == "localhost" ||
           address.starts_with("::ffff:127.") || address.starts_with('/');
}

/// A certificate that is in our own file is listed there, and not as the server's too.
std::vector<DoctorCertificate> certificates_of(const env::TlsOptions& tls,
                                               const nodes::RedisFacts& facts) {
    using Whose = DoctorCertificate::Whose;
    const env::TlsFileCertificates files = env::file_certificates(tls);
    std::vector<DoctorCertificate> all;
    for (const env::TlsCertificate& shown : facts.certificates) {
        if (all.empty()) {
            all.push_back({Whose::server, shown});
        } else if (std::find(files.ca.begin(), files.ca.end(), shown) == files.ca.end()) {
            all.push_back({Whose::authority, shown});
        }
    }
    for (const env::TlsCertificate& own : files.own) all.push_back({Whose::client, own});
    for (const env::TlsCertificate& ca : files.ca) all.push_back({Whose::ca, ca});
    return all;
}

class Checkups final : private nodes::CheckupEvents {
  public:
    explicit Checkups(bool with_standbys) : standbys_due_(with_standbys) {}
    Result<void> open() { return loop_.open(); }
    void start(nodes::NodeUri uri, nodes::CheckupOptions options) {
        nodes::CheckupEvents& events = *this;
        all_.push_back(std::make_unique<nodes::RedisCheckup>(std::move(uri), std::move(options),
                                                             loop_.env(), events));
        all_.back()->start();
        ++open_;
    }
    /// Checks each primary of a cluster.
    void start_cluster(const nodes::NodeUri& uri, const nodes::CheckupOptions& options) {
        clusters_.push_back(std::make_unique<Cluster>(*this, uri, options));
        ++open_;
        clusters_.back()->question.ask();
    }
    /// Asks each Sentinel or cluster member in the URI of this node.
    void start_seeds(std::size_t node, const nodes::NodeUri& uri, Nanos limit) {
        if (!standbys_due_ || uri.automatic || (uri.seeds.size() < 2 && !uri.by_sentinel())) return;
        nodes::CheckupEvents& events = *this;
        for (const HostAndPort& seed : uri.seeds) {
            nodes::NodeUri one = uri;
            one.seeds = {seed};
            ++open_;
            seeds_[node].emplace_back(std::move(one), limit, loop_.env(), events);
        }
    }
    void add_seed_results(std::vector<DoctorNode>& all) const {
        for (const auto& [node, seeds] : seeds_) {
            for (const SeedCheckup& seed : seeds) {
                if (!seed.failure().text.empty()) all[node].failed_seeds.push_back(seed.failure());
                if (seed.view().none_spare) all[node].needs_every_sentinel = true;
                const SentinelView& view = seed.view();
                if (!view.place.empty()) all[node].sentinels.push_back(view);
                if (view.primary_down || !view.no_quorum.empty()) {
                    all[node].troubled_sentinels.push_back(view);
                } else if (view.unreached > 0 && !all[node].misses_sentinels) {
                    all[node].misses_sentinels = view;
                }
            }
        }
    }
    std::vector<DoctorNode> standbys(std::size_t i) {
        std::vector<DoctorNode> all;
        for (const nodes::RedisCheckup& checkup : standbys_[i]) {
            DoctorNode& one = all.emplace_back();
            one.label = checkup.uri().label;
            one.kind = checkup.uri().in_cluster ? "cluster" : "redis";
            one.redis = checkup.facts();
            one.wall = wall();
            if (const auto& tls = checkup.uri().tls)
                one.certificates = certificates_of(*tls, checkup.facts());
        }
        return all;
    }
    std::vector<DoctorNode> members(std::size_t cluster) {
        std::vector<DoctorNode> members;
        for (const std::size_t i : clusters_[cluster]->members) {
            DoctorNode member;
            member.label = all_[i]->uri().label;
            member.kind = "cluster";
            member.redis = facts(i);
            member.standbys = standbys(i);
            members.push_back(std::move(member));
        }
        return members;
    }
    void wait() {
        if (open_ > 0) loop_.run();
    }
    std::chrono::seconds wall() {
        return std::chrono::floor<std::chrono::seconds>(loop_.env().wall_now());
    }
    nodes::RedisFacts facts(std::size_t i) const {
        nodes::RedisFacts found = all_[i]->facts();
        if (counts_.contains(i)) found.primaries = counts_.at(i).primaries();
        return found;
    }

  private:
    struct Cluster final : nodes::SeedQuestion::Events {
        Cluster(Checkups& owner, const nodes::NodeUri& its, const nodes::CheckupOptions& with)
            : checkups(owner),
              uri(its),
              options(with),
              question(uri, nodes::slots_question(), options.time_limit, owner.loop_.env(), *this) {
        }
        bool on_seed_reply(const resp::Value& reply, const nodes::NodeUri& seed) override {
            const auto primaries = nodes::primaries_in(reply, seed, uri);
            for (const nodes::ClusterPrimary& primary : primaries) {
                options.tag = primary.tag;
                options.node_id = primary.id;
                members.push_back(checkups.all_.size());
                checkups.start(primary.uri, options);
            }
            if (!primaries.empty()) checkups.on_checked();
            return !primaries.empty();
        }
        void on_no_seed(const Cause&) override { checkups.on_checked(); }

        Checkups& checkups;
        const nodes::NodeUri uri;
        nodes::CheckupOptions options;
        nodes::SeedQuestion question;
        std::vector<std::size_t> members;
    };

    void start_standbys() {
        nodes::CheckupEvents& events = *this;
        for (std::size_t i = 0; i < all_.size(); ++i) {
            if (all_[i]->facts().failed.kind != CauseClass::none) continue;
            nodes::CheckupOptions options = all_[i]->options();
            options.scan_pattern.clear();
            options.clock_span = Nanos{0};
            for (nodes::NodeUri& uri : standbys_of(*all_[i])) {
                standbys_[i].emplace_back(std::move(uri), options, loop_.env(), events).start();
                ++open_;
            }
        }
    }

    /// The servers are counted last and in turn, so that the many connections disturb no
    /// measurement, and need few files.
    void on_checked() override {
        if (--open_ == 0 && std::exchange(standbys_due_, false)) start_standbys();
        if (open_ > 0) return;
        nodes::CheckupEvents& events = *this;
        for (std::size_t i = 0; i < all_.size(); ++i) {
            const nodes::RedisFacts& facts = all_[i]->facts();
            if (facts.failed.kind != CauseClass::none || facts.refuses_all) continue;
            if (counts_.contains(i)) continue;
            counts_.try_emplace(i, *all_[i], loop_.env(), events);
            ++open_;
            return;
        }
        loop_.end();
    }

    OwnLoop loop_;
    std::vector<std::unique_ptr<nodes::RedisCheckup>> all_;
    std::vector<std::unique_ptr<Cluster>> clusters_;
    std::map<std::size_t, nodes::ServerCount> counts_;                ///< By the index in all_.
    std::map<std::size_t, std::list<nodes::RedisCheckup>> standbys_;  ///< Likewise.
    std::map<std::size_t, std::list<SeedCheckup>> seeds_;             ///< By node.
    bool standbys_due_;
    int open_ = 0;
};

/// A node of another kind. It is asked through a service of its own.
struct Other {
    std::size_t index;
    LockService service;
    Operation<std::vector<NodeInfo>> asked;
};

Result<Other> ask_other(std::size_t index, const std::string& uri, ServiceOptions options,
                        bool is_cluster) {
    // A guarded service would write the members' marks. The checkups only read them.
    if (is_cluster) options.restart_guard = RestartGuard::off;
    auto service = LockService::open({uri}, std::move(options));
    if (!service) return std::move(service).error();
    auto asked = service->nodes();
    return Other{index, std::move(*service), std::move(asked)};
}

const char* kind_of(const nodes::NodeUri& uri) {
    if (uri.is_dapr()) return "dapr";
    if (uri.by_sentinel()) return "sentinel";
    if (uri.is_cluster()) return "cluster";
    return uri.kind == nodes::NodeUri::Kind::memory ? "memory" : "redis";
}

nodes::CheckupOptions options_for(const Settings& settings, const DoctorQuestions& questions) {
    const ServiceOptions& service = settings.service;
    nodes::CheckupOptions options;
    options.time_limit = service.connect_timeout;
    options.clock_span = kClockSpan;
    options.client_name = service.client_name;
    options.resource = questions.resource;
    options.prefix = service.prefix;
    options.scan_pattern = questions.scan_pattern;
    options.scan_limit = questions.scan_limit;
    options.scan_max_ttl = limits::kMaxTtl;
    options.reads_mark = service.restart_guard != RestartGuard::off;
    return options;
}

}  // namespace

bool DoctorNode::answered() const {
    return redis ? redis->failed.kind == CauseClass::none
                 : reported.ready || reported.cause.empty();
}

Result<std::vector<DoctorNode>> ask_all(const Settings& settings,
                                        const DoctorQuestions& questions) {
    auto uris = parse_nodes(settings.nodes);
    if (!uris) return std::move(uris).error();
    find_clusters(*uris, settings.service.connect_timeout);
    Checkups checkups(questions.standbys);
    if (auto opened = checkups.open(); !opened) return std::move(opened).error();

    std::vector<DoctorNode> all;
    std::vector<Other> others;
    std::vector<std::size_t> places;  // of the checkups
    std::vector<std::size_t> clusters;
    for (std::size_t i = 0; i < uris->size(); ++i) {
        const nodes::NodeUri& uri = (*uris)[i];
        DoctorNode& node = all.emplace_back();
        node.label = uri.label;
        node.kind = kind_of(uri);
        node.identity = uri.identity();
        if (uri.is_cluster() || uri.by_sentinel())
            node.uri = uri_with_hosts(settings.nodes[i], uri);
        node.is_list = uri.automatic && uri.seeds.size() > 1;
        checkups.start_seeds(i, uri, settings.service.connect_timeout);
        if (uri.tls) node.tls = uri.tls->verify;
        const std::string_view kind = all.back().kind;
        if (kind == "cluster") {
            checkups.start_cluster(uri, options_for(settings, questions));
            clusters.push_back(i);
        }
        if (kind != "redis" && kind != "sentinel") {
            auto other = ask_other(i, settings.nodes[i], settings.service, kind == "cluster");
            if (!other) return std::move(other).error();
            others.push_back(std::move(*other));
            continue;
        }
        checkups.start(uri, options_for(settings, questions));
        places.push_back(i);
    }
    checkups.wait();
    checkups.add_seed_results(all);
    for (std::size_t i = 0; i < places.size(); ++i) {
        DoctorNode& node = all[places[i]];
        node.redis = checkups.facts(i);
        node.standbys = checkups.standbys(i);
        node.wall = checkups.wall();
        if (const auto& tls = (*uris)[places[i]].tls) {
            node.certificates = certificates_of(*tls, *node.redis);
        }
        const bool tcp = (*uris)[places[i]].kind == nodes::NodeUri::Kind::redis_tcp;
        node.over_network =
            tcp && !node.redis->address.empty() && !is_loopback(node.redis->address);
    }
    for (std::size_t i = 0; i < clusters.size(); ++i) {
        all[clusters[i]].members = checkups.members(i);
    }
    for (Other& other : others) {
        auto reported = other.asked.get();
        if (!reported) return std::move(reported).error();
        all[other.index].reported = std::move(reported->front());
    }
    return all;
}

}  // namespace quorumlock::cli
