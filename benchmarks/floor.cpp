// quorumlock_floor: the lower limit for an acquire+release cycle on N Redis nodes, to compare the
// library with. It sends the cheapest correct protocol, and handles no failures.
#include <CLI/CLI.hpp>
#include <cstdio>
#include <map>
#include <string>

#include "benchmarks/floor_client.h"

int main(int argc, char** argv) {
    using namespace quorumlock;
    benchmarks::FloorOptions options;
    bool json = false;

    CLI::App app{"The least an acquire+release cycle can cost: raw sockets and epoll, no library."};
    app.add_option("--nodes", options.nodes, "host:port, redis://host:port or unix:///path")
        ->delimiter(',')
        ->required()
        ->envname("QUORUMLOCK_NODES");
    app.add_option("--workers", options.workers, "cycles in flight, each on its own resource")
        ->check(CLI::Range(1, 65536))
        ->capture_default_str();
    auto* cycles = app.add_option("--cycles", options.cycles, "how many cycles to count");
    app.add_option("--seconds", options.seconds, "how long to count")
        ->check(CLI::PositiveNumber)
        ->capture_default_str()
        ->excludes(cycles);
    app.add_option("--warmup", options.warmup, "cycles before the counting starts")
        ->capture_default_str();
    app.add_option("--in-a-row", options.in_a_row, "print the latency of this many cycles in a row")
        ->check(CLI::Range(1, 65536))
        ->capture_default_str();
    app.add_flag("--fence,!--no-fence", options.fence, "get a fencing token with each lock [yes]");
    app.add_flag("--reuse-names", options.reuse_names,
                 "each worker locks one name again and again");
    app.add_option("--pause", options.pause_ms,
                   "sleep this long inside each lock and between locks")
        ->transform(CLI::AsNumberWithUnit(std::map<std::string, int>{{"ms", 1}}))
        ->check(CLI::Range(0, 1000));
    app.add_flag("--json", json, "print one JSON object");
    try {
        app.parse(argc, argv);
        if (options.pause_ms > 0 && options.workers > 1)
            throw CLI::ValidationError("--pause needs --workers 1");
    } catch (const CLI::ParseError& error) {
        return app.exit(error) == 0 ? 0 : 64;
    }

    benchmarks::FloorClient client(options);
    client.connect();
    const cli::BenchReport report = client.run();
    if (json) {
        report.print_json(stdout);
    } else {
        report.print_text(stdout);
    }
    return report.errors == 0 ? 0 : 69;
}
