// A server's mark out of any bytes: its text reads back, a second handshake changes nothing, and
// no date makes a quarantine last much longer than it should. Rule G10.
#include <chrono>
#include <optional>

#include "lib/protocol/server_mark.h"
#include "tests/fuzz/input.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* bytes, std::size_t size) {
    using namespace quorumlock::fuzz;
    using namespace quorumlock::protocol;
    using namespace std::chrono_literals;
    Input input(bytes, size);
    const std::size_t facts = input.byte();
    Sighting seen{.server = {"a", ""},
                  .now = 1000s,
                  .started = 990s,
                  .span = 60s,
                  .was_replica = (facts & 1) != 0,
                  .has_served = (facts & 2) != 0,
                  .has_lost = (facts & 16) != 0,
                  .is_over = (facts & 32) != 0,
                  .replicas = Sighting::Replicas{.are_hidden = (facts & 4) != 0}};
    if ((facts & 8) != 0) seen.predecessor = {"b", 995s};

    const auto stored = ServerMark::parse(input.rest());
    if (stored) FUZZ_CHECK(ServerMark::parse(stored->text()) == stored);
    const ServerMark mark = next_mark(stored, std::nullopt, seen).mark;
    FUZZ_CHECK(seen.server.is_named_in(mark.server));
    FUZZ_CHECK(mark.quarantine_end(seen.span) <= seen.now + seen.span + 25s);
    FUZZ_CHECK(next_mark(mark, std::nullopt, seen).mark == mark);
    return 0;
}
