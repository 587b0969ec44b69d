// The verbs. Each function adds one, with its flags, to the top-level command.
#pragma once

#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <quorumlock/error.h>
#include <quorumlock/result.h>
#include <quorumlock/time.h>

#include "tools/cli/common/context.h"

namespace quorumlock::cli {

/// Lets `action` run after the whole line is parsed, if this verb was chosen.
void set_action(CLI::App& verb, Context& context, std::function<int()> action);

void add_run(CLI::App& app, Context& context);
/// Empties the file of --exit-code-file before anything else can fail. Otherwise a script would
/// take the code of an earlier run for that of this one.
void empty_exit_code_file(const std::vector<std::string>& arguments);
void add_lead(CLI::App& app, Context& context);
void add_leader(CLI::App& app, Context& context);
void add_acquire(CLI::App& app, Context& context);
void add_extend(CLI::App& app, Context& context);
void add_release(CLI::App& app, Context& context);
void add_list(CLI::App& app, Context& context);
void add_inspect(CLI::App& app, Context& context);
void add_jobs(CLI::App& app, Context& context);
void add_break(CLI::App& app, Context& context);
void add_nodes(CLI::App& app, Context& context);
void add_doctor(CLI::App& app, Context& context);
void add_cluster(CLI::App& app, Context& context);

/// Checks that the name has 1..4096 bytes. Rule A1. `option`: where the name was given.
Result<void> check_resource(std::string_view resource, std::string_view option = "RESOURCE");

/// Parses --ttl: within 10 ms .. 24 h, and longer than --min-validity. If it is not given,
/// returns `usual`, or max_ttl if that is shorter. `renewed`: the verb renews the lock, so strict
/// allows any TTL.
Result<Nanos> parse_ttl(const std::string& text, const ServiceOptions& options,
                        bool renewed = false, Nanos usual = AcquireOptions{}.ttl);
/// If another client holds the lock, the error also suggests --wait, unless it was given.
Error with_wait_advice(const Error& error, Nanos wait);
/// The error if another program has a key of this name. It is not a conflict: nobody will release
/// the key.
std::optional<Error> foreign_key(LockService& service, const std::string& name);

/// Parses --wait: a duration, or "forever", which is a year.
Result<Nanos> parse_wait(const std::string& text);

/// The size of a majority. Rule Q1.
std::size_t quorum_of(std::size_t nodes);
/// Returns no_quorum if too few of `nodes` are ready, with the reasons of the others.
Result<void> need_quorum(const std::vector<NodeInfo>& nodes);
/// A no_quorum error: only `count` of `all` nodes `did` ("answered"). Includes why the others did
/// not.
Error too_few(std::size_t count, std::size_t all, const char* did, std::vector<NodeReport> nodes);

}  // namespace quorumlock::cli
