// Runs quorumlock doctor on real servers, and reads its results.
#pragma once

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "tests/integration/support/cli_program.h"
#include "tests/integration/support/five_redis.h"

namespace quorumlock::testing {

class DoctorWords {
  protected:
    static CliEnd doctor(const std::vector<std::string>& nodes,
                         std::vector<std::string> flags = {}) {
        flags.insert(flags.begin(), {"doctor", "--json", "--nodes", joined(nodes)});
        return cli(flags);
    }

    /// The text of a check with this severity, for a node, or for all nodes if `label` is empty.
    /// Fails the test if there is none.
    static std::string said(const CliEnd& end, const std::string& check,
                            const std::string& severity, const std::string& label = "") {
        const auto object = end.json();
        if (object.is_object()) {
            for (const auto& finding : object["findings"]) {
                if (finding["check"] == check && finding["severity"] == severity &&
                    finding.value("node", "") == label) {
                    return finding["means"];
                }
            }
        }
        ADD_FAILURE() << "no " << severity << " of " << check << " of " << label << " in "
                      << end.out << end.err;
        return "";
    }

    /// All errors and warnings, as "check label".
    static std::vector<std::string> complaints(const CliEnd& end) {
        std::vector<std::string> all;
        const auto object = end.json();
        for (const auto& finding : object["findings"]) {
            if (finding["severity"] == "ok" || finding["severity"] == "note") continue;
            all.push_back(finding["check"].get<std::string>() + " " + finding.value("node", ""));
        }
        return all;
    }
};

class CliDoctor : public FiveRedis, protected DoctorWords {
  protected:
    using DoctorWords::doctor;
    CliEnd doctor() const { return doctor(uris()); }

    /// Without the record of their first start, a server that joins them counts as new too, and is
    /// not quarantined.
    void forget_first_start() {
        for (const auto& one : servers_) EXPECT_EQ(one->command({"FLUSHALL"}), "OK");
    }

    /// The URIs of the five servers, with the last one replaced.
    std::vector<std::string> with(const std::string& uri) const {
        std::vector<std::string> all = uris();
        all.back() = uri;
        return all;
    }
};

}  // namespace quorumlock::testing
