// Result has the members of std::expected, and converts to and from it.
#include <quorumlock/result.h>

#include <gtest/gtest.h>

#include <any>
#include <expected>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

namespace quorumlock {
namespace {

Error busy_error() { return {Errc::contended, "busy"}; }
Error gone_error() { return {Errc::lost, "gone"}; }
template <class T>
using Expected = std::expected<T, Error>;
using OwnedNumber = std::unique_ptr<int>;

struct ProgramError {
    ProgramError(const Error& error) : code(error.code()) {}
    Errc code;
};

static_assert(std::is_same_v<Result<int>::rebind<void>, Result<void>>);
static_assert(std::is_same_v<Result<void>::unexpected_type, std::unexpected<Error>>);
static_assert(!std::is_convertible_v<Result<OwnedNumber>&, Expected<OwnedNumber>>);
static_assert(!std::is_convertible_v<std::expected<int, int>, Result<int>>);
static_assert(!std::is_convertible_v<int, Result<std::vector<int>>>);
// Each of these would mistake a success for the value true, or drop a value.
static_assert(!std::is_constructible_v<Result<bool>, Result<int>>);
static_assert(!std::is_constructible_v<Result<void>, Result<int>>);

TEST(ResultAsExpected, is_made_from_whatever_makes_its_value) {
    const Result<std::string> text = "abc";
    EXPECT_EQ(*text, "abc");
    const Result<std::optional<int>> nothing = std::nullopt;
    EXPECT_FALSE(nothing->has_value());
    EXPECT_EQ(*Result<std::string>(std::in_place, 2U, 'x'), "xx");
    EXPECT_EQ(Result<std::vector<int>>(std::in_place, {1, 2, 3})->size(), 3U);
    EXPECT_TRUE(Result<void>(std::in_place));
    EXPECT_EQ(Result<int>(std::unexpect, Errc::lost, "gone").error(), gone_error());
    EXPECT_EQ(Result<void>(std::unexpect, gone_error()).error(), gone_error());
}

TEST(ResultAsExpected, is_made_from_a_result_of_another_type) {
    const Result<long> number = Result<int>(7);
    EXPECT_EQ(*number, 7);
    const Result<std::shared_ptr<int>> failed = Result<OwnedNumber>(busy_error());
    EXPECT_EQ(failed.error(), busy_error());
}

// For example, a function under with_lock() may return a result of its own.
TEST(ResultAsExpected, keeps_a_nested_error_as_its_value) {
    const Result<Result<int>> nested = Result<int>(busy_error());
    EXPECT_EQ(nested.value().error(), busy_error());
    const Result<Expected<int>> standard = Expected<int>(std::unexpect, busy_error());
    EXPECT_EQ(standard.value().error(), busy_error());
    Result<std::any> anything = busy_error();
    EXPECT_FALSE(Result<std::any>(anything).has_value());
}

TEST(ResultAsExpected, converts_to_expected) {
    const Result<int> seven(7);
    Expected<int> number = seven;
    EXPECT_EQ(*number, 7);
    number = Result<int>(busy_error());
    EXPECT_EQ(number.error(), busy_error());
    const Expected<OwnedNumber> owned(Result<OwnedNumber>(std::make_unique<int>(8)));
    EXPECT_EQ(**owned, 8);
    EXPECT_FALSE(Expected<bool>(Result<bool>(false)).value());
    EXPECT_FALSE(Expected<bool>(Result<bool>(busy_error())).has_value());
    EXPECT_TRUE(Expected<void>(Result<void>()));
    const std::expected<void, ProgramError> own = Result<void>(busy_error());
    EXPECT_EQ(own.error().code, Errc::contended);
}

TEST(ResultAsExpected, converts_from_expected) {
    Result<OwnedNumber> owned = Expected<OwnedNumber>(std::make_unique<int>(8));
    EXPECT_EQ(**owned, 8);
    owned = std::unexpected(busy_error());
    EXPECT_EQ(owned.error(), busy_error());
    const Expected<bool> no(false);
    EXPECT_FALSE(Result<bool>(no).value());
    EXPECT_FALSE(Result<bool>(Expected<bool>(std::unexpect, busy_error())).has_value());
    Result<void> done = std::unexpected(busy_error());
    EXPECT_FALSE(done);
    done = Expected<void>();
    EXPECT_TRUE(done);
}

TEST(ResultAsExpected, has_defaults_for_the_value_and_the_error) {
    const Result<std::string> good("a"), bad(busy_error());
    EXPECT_EQ(good.value_or("b"), "a");
    EXPECT_EQ(bad.value_or({}), "");
    EXPECT_EQ(good.error_or(gone_error()), gone_error());
    EXPECT_EQ(bad.error_or({Errc::lost, "gone"}), busy_error());
    EXPECT_EQ(Result<void>().error_or(gone_error()), gone_error());
}

TEST(ResultAsExpected, or_else_recovers_only_from_an_error) {
    const auto zero = [](const Error&) { return Result<int>(0); };
    Result<int> bad(busy_error());
    EXPECT_EQ(*bad.or_else(zero), 0);
    EXPECT_EQ(*Result<int>(7).or_else(zero), 7);
    const auto code = [](Error&& error) {
        return std::expected<OwnedNumber, Errc>(std::unexpect, error.code());
    };
    EXPECT_EQ(**Result<OwnedNumber>(std::make_unique<int>(8)).or_else(code), 8);
    EXPECT_EQ(Result<OwnedNumber>(busy_error()).or_else(code).error(), Errc::contended);
    EXPECT_TRUE(Result<void>(busy_error()).or_else([](Error) { return Result<void>(); }));
}

TEST(ResultAsExpected, transform_error_may_change_the_type_of_the_error) {
    const auto gone = [](const Error&) { return gone_error(); };
    const Result<int> same = Result<int>(busy_error()).transform_error(gone);
    EXPECT_EQ(same.error(), gone_error());
    EXPECT_EQ(same.transform_error(&Error::code), std::unexpected(Errc::lost));
    EXPECT_EQ(*Result<int>(7).transform_error(&Error::code), 7);
    EXPECT_EQ(Result<void>(busy_error()).transform_error(&Error::message).error(), "busy");
    EXPECT_TRUE(Result<void>().transform_error(gone));
}

TEST(ResultAsExpected, and_then_may_return_an_expected) {
    const auto twice = [](int n) { return Expected<int>(2 * n); };
    EXPECT_EQ(*Result<int>(4).and_then(twice), 8);
    EXPECT_EQ(Result<int>(busy_error()).and_then(twice).error(), busy_error());
}

TEST(ResultAsExpected, emplace_and_swap_replace_the_content) {
    Result<std::string> first(busy_error()), second(gone_error());
    EXPECT_EQ(first.emplace(2U, 'x'), "xx");
    EXPECT_THROW(first.emplace(std::string(), 1U, 1U), std::out_of_range);
    first.swap(second);
    EXPECT_EQ(first.error(), gone_error());
    EXPECT_EQ(*second, "xx");
    first.error() = busy_error();
    EXPECT_EQ(first.error(), busy_error());
    Result<void> done(busy_error()), other(gone_error());
    done.emplace();
    done.swap(other);
    EXPECT_TRUE(other && !done);
}

TEST(ResultAsExpected, compares_values_with_values_and_errors_with_errors) {
    const Result<int> seven(7), busy(busy_error());
    EXPECT_TRUE(seven == 7 && 7 == seven && seven != 8 && busy != 7);
    EXPECT_TRUE(seven == Result<long>(7) && seven != busy && seven == Expected<int>(7));
    EXPECT_TRUE(busy == Result<int>(busy_error()) && busy != Result<int>(gone_error()));
    EXPECT_TRUE(busy == std::unexpected(busy_error()) && seven != std::unexpected(busy_error()));
    EXPECT_TRUE(Expected<int>(busy) == busy && busy == Expected<int>(busy));
    EXPECT_TRUE(Result<void>() == Result<void>() && Result<void>() != Result<void>(busy_error()));
    EXPECT_TRUE(Result<void>(busy_error()) == std::unexpected(busy_error()));
}

}  // namespace
}  // namespace quorumlock
