// HTTP responses out of any bytes, cut anyhow: the same is read as when all come at once, and it is
// within its bounds.
#include <string>

#include "lib/env/http_client.h"
#include "tests/fuzz/input.h"

namespace quorumlock::fuzz {
namespace {

std::string read(std::string_view bytes, std::size_t piece) {
    env::HttpResponse response;
    bool done = false;
    for (; !done && !bytes.empty(); bytes.remove_prefix(std::min(piece, bytes.size()))) {
        done = response.take(bytes.substr(0, piece));
    }
    if (!done) response.end();
    const env::HttpAnswer answer = response.answer();
    FUZZ_CHECK(answer.body.size() <= env::kMaxHttpBody);
    FUZZ_CHECK(answer.why.empty() == (answer.status != 0));
    FUZZ_CHECK(answer.why.empty() || is_one_line(std::string(answer.why)));
    FUZZ_CHECK(answer.why.size() <= 200);
    FUZZ_CHECK(answer.retry_after >= Nanos{0} && answer.retry_after <= std::chrono::hours(24));
    return std::to_string(answer.status) + " " + std::string(answer.content_type) + " " +
           std::string(answer.body) + " " + std::string(answer.why);
}

}  // namespace
}  // namespace quorumlock::fuzz

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* bytes, std::size_t size) {
    using namespace quorumlock::fuzz;
    Input input(bytes, size);
    const std::size_t piece = 1 + input.byte();
    const std::string whole(input.rest());
    FUZZ_CHECK(read(whole, whole.size() + 1) == read(whole, piece));
    return 0;
}
