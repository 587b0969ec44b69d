// Reads, restores and deletes the records of all jobs.
#pragma once

#include <set>
#include <string>
#include <vector>

#include <quorumlock/lock_service.h>

#include "tools/cli/common/context.h"
#include "tools/cli/jobs/job_text.h"

namespace quorumlock::cli {

/// The names of all jobs that have a record. Errors: no_quorum, and those of search_records().
Result<std::set<std::string>> find_jobs(const Settings& settings);
/// Returns false if there is none, or if that cannot be found out.
bool has_job_records(const Settings& settings);

/// Errors: those of job_history().
Result<std::vector<NamedJob>> read_jobs(LockService& service, const std::set<std::string>& names);

/// Copies the records of every application to the servers that lack them. Returns what has kept it
/// from that, if anything. `notice` says which records it has left out on purpose, or is empty.
std::vector<NodeReport> restore_records(const Settings& settings, LockService& service,
                                        std::string& notice);

/// Deletes the records of these jobs, and returns those that had any. Errors: no_quorum unless all
/// servers reply, because one copy would restore the others.
Result<std::set<std::string>> forget_jobs(const Settings& settings,
                                          const std::set<std::string>& names);

}  // namespace quorumlock::cli
