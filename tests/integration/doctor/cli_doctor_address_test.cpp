// quorumlock doctor behind a load balancer.
#include "tests/integration/support/cli_doctor.h"
#include "tests/support/fault_proxy.h"

namespace quorumlock::testing {
namespace {

class CliDoctorAddress : public ::testing::Test, protected DoctorWords {
  protected:
    const RedisOptions options{.config = {"user app on >pw ~* &* +@all -@dangerous"}};
    RedisServer one{options}, other{options};
    FaultProxy balancer{one.port()};
    const std::string without_info = "redis://app:pw@" + balancer.label();
};

TEST_F(CliDoctorAddress, two_servers_behind_one_address_are_an_error) {
    balancer.alternate_with(other.port());
    for (const std::string& uri : {balancer.uri(), without_info}) {
        EXPECT_THAT(said(doctor({uri}), "address", "error", balancer.label()),
                    ::testing::HasSubstr("2 independent servers"));
        EXPECT_EQ(one.dbsize() + other.dbsize(), "00");
    }
}

TEST_F(CliDoctorAddress, a_primary_and_its_replica_are_not_two) {
    other.command({"REPLICAOF", "127.0.0.1", std::to_string(one.port())});
    balancer.alternate_with(other.port());
    for (const std::string& uri : {balancer.uri(), without_info}) {
        EXPECT_THAT(complaints(doctor({uri})),
                    ::testing::Not(::testing::Contains("address " + balancer.label())));
    }
}

}  // namespace
}  // namespace quorumlock::testing
