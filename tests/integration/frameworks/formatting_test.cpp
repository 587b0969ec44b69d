// Error and Errc in other libraries' formatters. Ours is included first: the order must not matter.
#include <quorumlock/error.h>

#include <sstream>

#include <fmt/format.h>
#include <gtest/gtest.h>
#include <spdlog/sinks/ostream_sink.h>
#include <spdlog/spdlog.h>

namespace quorumlock {
namespace {

const Error kError(Errc::no_quorum, "too {few}", {{"a", NodeVote::failed, "refused"}});
const std::string kText = "no_quorum: too {few}\n  a: failed: refused";

TEST(Formatting, fmt) {
    EXPECT_EQ(fmt::format("{}", kError), kText);
    EXPECT_EQ(fmt::format("{:>6}", Errc::lost), "  lost");
}

TEST(Formatting, spdlog) {
    std::ostringstream out;
    spdlog::logger logger("test", std::make_shared<spdlog::sinks::ostream_sink_st>(out));
    logger.set_pattern("%v");
    logger.error("{} {}", kError.code(), kError);
    logger.error(kError);
    EXPECT_EQ(out.str(), "no_quorum " + kText + "\n" + kText + "\n");
}

#ifdef __cpp_lib_format
TEST(Formatting, std_format) {
    EXPECT_EQ(std::format("{}", kError), kText);
    EXPECT_EQ(std::format("{:>6}", Errc::lost), "  lost");
}
#endif

}  // namespace
}  // namespace quorumlock
