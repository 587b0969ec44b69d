// Which names can be locked. Rules A1 and D1.
#include <gtest/gtest.h>

#include <string>

#include "lib/service/settings.h"

namespace quorumlock::testing {

TEST(ResourceName, has_1_to_4096_bytes_of_any_value) {
    auto settings = detail::check_options({}).value();
    settings.abilities.any_name = true;
    EXPECT_TRUE(detail::check_resource("", settings));
    EXPECT_FALSE(detail::check_resource(std::string(1, '\0'), settings));
    EXPECT_FALSE(detail::check_resource(std::string(4096, '\xff'), settings));
    EXPECT_TRUE(detail::check_resource(std::string(4097, 'a'), settings));
}

TEST(ResourceName, is_text_without_bars_for_a_sidecar) {
    auto settings = detail::check_options({}).value();
    settings.abilities.any_name = false;
    EXPECT_FALSE(detail::check_resource("a|\xc3\xa4", settings));
    EXPECT_TRUE(detail::check_resource("a\xff", settings));
    EXPECT_TRUE(detail::check_resource("a||b", settings));
}

}  // namespace quorumlock::testing
