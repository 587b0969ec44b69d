// cluster: local redis-server processes for trials.
#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <memory>
#include <nlohmann/json.hpp>

#include <quorumlock/lock_service.h>
#include <quorumlock/observer.h>

#include "lib/base/shell_word.h"
#include "tools/cli/cluster/server.h"
#include "tools/cli/common/number_option.h"
#include "tools/cli/common/output.h"
#include "tools/cli/common/signals.h"
#include "tools/cli/servers/server_marks.h"
#include "tools/cli/verbs.h"

namespace quorumlock::cli {
namespace {

namespace fs = std::filesystem;
using nlohmann::ordered_json;

constexpr int kUsualCount = 5;

struct ClusterFlags {
    int count = 0;  ///< 0: as many as the directory has, otherwise five.
    int port = 0;   ///< The port of the first server; 0: unix sockets only.
    bool only_export = false;
    std::string dir;
};

struct Dir {
    std::string path;
    Descriptor lock;  ///< Held while servers are started or ended.
};

/// The first part of `path` that another user can replace, for example by a symbolic link. Empty if
/// there is none.
std::string open_to_others(const fs::path& path) {
    fs::path each;
    for (const fs::path& part : path) {
        each /= part;
        struct stat found {};
        if (::lstat(each.c_str(), &found) != 0) return each;
        const bool ours = found.st_uid == 0 || found.st_uid == ::geteuid();
        const bool writable = !S_ISLNK(found.st_mode) && (found.st_mode & 022) != 0;
        if (!ours || (writable && (found.st_mode & S_ISVTX) == 0)) return each;
    }
    return {};
}

/// The cluster's directory. With `make` it is created, otherwise it may be missing. No other user
/// can change anything in it or on the way to it, so its files may be used by their paths.
Result<Dir> own_dir(const ClusterFlags& flags, bool make) {
    std::error_code error;
    fs::path given = fs::absolute(flags.dir.empty() ? default_cluster_dir() : flags.dir, error);
    given = given.lexically_normal();
    if (!given.has_filename()) given = given.parent_path();  // "/tmp/five/"
    const auto refused = [&](const std::string& why) {
        return Error(Errc::invalid_argument, "--dir " + given.string() + ": " + why);
    };
    const fs::path parent = fs::canonical(given.parent_path(), error);
    if (error) return refused(given.parent_path().string() + ": " + error.message());
    for (const fs::path& way : {given.parent_path(), parent}) {
        const std::string open = open_to_others(way);
        if (!open.empty()) return refused("other users can change " + open + "; choose another");
    }
    Dir dir{parent / given.filename(), Descriptor()};
    if (make) (void)::mkdir(dir.path.c_str(), 0700);
    dir.lock = Descriptor(::open(dir.path.c_str(), O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC));
    if (dir.lock.get() < 0 && errno == ENOENT && !make) return dir;
    struct stat found {};
    if (dir.lock.get() < 0 || ::fstat(dir.lock.get(), &found) != 0) {
        return refused(errno == ENOTDIR || errno == ELOOP ? "is not a directory"
                                                          : std::strerror(errno));
    }
    if (found.st_uid != ::geteuid() || (found.st_mode & 022) != 0) {
        return refused("is not a directory that only you can write to");
    }
    (void)::flock(dir.lock.get(), LOCK_EX);
    return dir;
}

ordered_json describe(const std::string& dir, const std::vector<ClusterServer>& servers) {
    ordered_json object{{"dir", dir}, {"nodes", ordered_json::array()}};
    std::string list;
    for (const ClusterServer& server : servers) {
        const pid_t pid = server.pid();
        ordered_json node{{"node", server.uri()}, {"running", server.answers_ping()}};
        if (pid > 0) node["pid"] = pid;
        // Include those that have ended: shells with different lists could let two holders in.
        list += (list.empty() ? "" : ",") + server.uri();
        object["nodes"].push_back(std::move(node));
    }
    if (!list.empty()) object["export"] = "export QUORUMLOCK_NODES=" + list;
    return object;
}

std::string count_text(std::size_t count) {
    return std::to_string(count) + (count == 1 ? " server" : " servers");
}

/// The command to type for the servers in this directory.
std::string command(const char* verb, const std::string& dir) {
    const std::string option =
        dir == default_cluster_dir() ? "" : " --dir " + shell_word(dir, "DIRECTORY");
    return std::string("quorumlock cluster ") + verb + option;
}

/// The result of describe(), as text for people.
std::string text_of(const ordered_json& made) {
    const auto& nodes = made["nodes"];
    const auto running = static_cast<std::size_t>(
        std::count_if(nodes.begin(), nodes.end(),
                      [](const ordered_json& node) { return node["running"] == true; }));
    const std::string dir = made["dir"];
    if (running == 0) {
        return "no server runs in " + one_line(dir) + "; to start some: " + command("up", dir) +
               "\n";
    }
    std::string text = count_text(running) + " in " + one_line(dir);
    if (running < nodes.size()) {
        text += ", and " + std::to_string(nodes.size() - running) +
                " stopped or frozen; to start all: " + command("up", dir);
    }
    return text + "\nTo use them in this shell:\n" + made["export"].get<std::string>() + "\n";
}

int print(const Context& context, const ordered_json& object, const std::string& text, int code) {
    if (context.json ? print_json(object) : print_text(text)) return code;
    return context.not_written("cluster");
}

/// A client that sees all of the new servers records their first start. So you can stop some at
/// once.
void record_first_start(const std::vector<ClusterServer>& servers) {
    struct Quiet final : Observer {};
    std::vector<std::string> uris;
    uris.reserve(servers.size());
    for (const ClusterServer& server : servers) uris.push_back(server.uri());
    ServiceOptions options;
    options.observer = std::make_shared<Quiet>();
    if (auto service = LockService::open(uris, options)) (void)service->nodes().get();
}

int run_up(const Context& context, const ClusterFlags& flags) {
    (void)::umask(077);  // For the directory and the sockets of the servers.
    auto dir = own_dir(flags, true);
    if (!dir) return context.fail("cluster up", dir.error());
    const int there = static_cast<int>(cluster_servers(dir->path).size());
    const int count = flags.count > 0 ? flags.count : there > 0 ? there : kUsualCount;
    if (there > count) {
        return context.usage("cluster up",
                             dir->path + " has " + count_text(there) +
                                 " already; stop them first: " + command("down", dir->path));
    }
    if (flags.port + count - 1 > 65535) {
        (void)::rmdir(dir->path.c_str());  // Only if it is empty.
        return context.usage("cluster up", "--port and --count go beyond port 65535");
    }
    std::vector<ClusterServer> servers;
    std::vector<ClusterServer> started;
    for (int number = 1; number <= count; ++number) {
        ClusterServer& server = servers.emplace_back(dir->path, number);
        const int port = flags.port > 0 ? flags.port + number - 1 : server.port();
        Result<void> result;
        // One that returns without its data keeps its probation, because it may have had holders.
        const bool is_new = !server.was_started();
        const bool frozen = server.pid() != 0 && !server.answers_ping();
        if (auto ended = frozen ? server.stop() : Result<bool>(false); !ended.has_value()) {
            result = ended.error();
        } else if (server.pid() == 0) {
            result = server.start(port);
            started.push_back(server);
            if (result && is_new) end_probation(server.uri(), std::chrono::seconds(10));
        } else if (server.port() != port) {
            result = Error(Errc::invalid_argument,
                           server.uri() + " runs already, without port " + std::to_string(port) +
                               "; stop it first: " + command("down", dir->path));
        }
        if (result) continue;
        for (ClusterServer& ours : started) (void)ours.stop();
        (void)::rmdir(dir->path.c_str());  // Only if it is empty.
        return context.fail("cluster up", result.error());
    }
    const ordered_json made = describe(dir->path, servers);
    const int before = count - static_cast<int>(started.size());
    if (!started.empty()) record_first_start(servers);
    if (before > 0 && before < count / 2 + 1) {
        context.notice(
            count_text(started.size()) +
            " started again, and may have lost locks that are still in use. New locks "
            "may be refused for 62 s; if no lock is in use, --restart-guard off skips that");
    }
    const std::string line = made["export"].get<std::string>() + "\n";
    return print(context, made, flags.only_export ? line : text_of(made), kOk);
}

int run_status(const Context& context, const ClusterFlags& flags) {
    auto dir = own_dir(flags, false);
    if (!dir) return context.fail("cluster status", dir.error());
    const std::vector<ClusterServer> servers = cluster_servers(dir->path);
    const ordered_json found = describe(dir->path, servers);
    const auto& nodes = found["nodes"];
    const bool all = !nodes.empty() && std::all_of(nodes.begin(), nodes.end(), [](auto& node) {
        return node["running"] == true;
    });
    return print(context, found, text_of(found), all ? kOk : kNoQuorum);
}

int run_down(const Context& context, const ClusterFlags& flags) {
    auto dir = own_dir(flags, false);
    if (!dir) return context.fail("cluster down", dir.error());
    ordered_json object{{"dir", dir->path}, {"ended", ordered_json::array()}};
    int code = kOk;
    for (ClusterServer& server : cluster_servers(dir->path)) {
        const std::string uri = server.uri();
        auto ended = server.stop();
        if (!ended.has_value()) code = context.fail("cluster down", ended.error());
        if (ended.has_value() && *ended) object["ended"].push_back(uri);
    }
    (void)::rmdir(dir->path.c_str());  // Only if it is empty.
    const std::size_t ended = object["ended"].size();
    return print(context, object,
                 ended == 0 && code == kOk
                     ? "no server ran in " + dir->path + "\n"
                     : "stopped " + count_text(ended) +
                           "; to start new ones: " + command("up", dir->path) + "\n",
                 code);
}

}  // namespace

void add_cluster(CLI::App& app, Context& context) {
    auto flags = std::make_shared<ClusterFlags>();
    CLI::App* verb = app.add_subcommand(
        "cluster", "Start and stop local Redis servers for trials (not a Redis Cluster)");
    verb->require_subcommand(1);
    verb->footer(
        "It needs redis-server in the PATH. The servers save nothing.\n"
        "Without redis-server, it uses valkey-server or redis6-server.");
    verb->add_option(
            "--dir", flags->dir,
            "directory of the servers [quorumlock-cluster-UID in $XDG_RUNTIME_DIR or /tmp]")
        ->type_name("DIR");
    const auto add = [&](const char* name, const char* what, auto run) {
        CLI::App* sub = verb->add_subcommand(name, what);
        set_action(*sub, context, [&context, flags, run] { return run(context, *flags); });
        return sub;
    };
    CLI::App* up =
        add("up",
            "Start servers on sockets that only you can reach (see --port), and print a line that "
            "names them to your shell; servers that already run and reply are left alone",
            run_up);
    up->add_option("--count", flags->count, "how many servers, 1..32 [as many as there are, or 5]")
        ->type_name("N")
        ->transform(decimal_within(1, 32));
    up->add_option("--port", flags->port,
                   "also listen on 127.0.0.1:PORT and the ports after it; every user of this "
                   "machine can then reach the locks")
        ->type_name("PORT")
        ->transform(decimal_within(1, 65535));
    up->add_flag("--export", flags->only_export,
                 "print only the line for the shell: eval \"$(quorumlock cluster up --export)\"");
    add("status", "Show which servers run; exit code 69 unless all do", run_status);
    add("down", "Stop the servers that `up` started in this directory, and no others", run_down);
}

}  // namespace quorumlock::cli
