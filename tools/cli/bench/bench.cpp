#include "tools/cli/bench/bench.h"

#include <CLI/CLI.hpp>
#include <algorithm>
#include <chrono>
#include <csignal>
#include <fstream>
#include <memory>
#include <system_error>

#include <nlohmann/json.hpp>

#include "lib/service/handles/service_state.h"
#include "tools/cli/bench/breakdown.h"
#include "tools/cli/bench/compare.h"
#include "tools/cli/bench/document.h"
#include "tools/cli/bench/hdr_log.h"
#include "tools/cli/bench/hold.h"
#include "tools/cli/bench/memory_guard.h"
#include "tools/cli/bench/page.h"
#include "tools/cli/bench/plan.h"
#include "tools/cli/bench/processes.h"
#include "tools/cli/bench/progress.h"
#include "tools/cli/bench/ramp.h"
#include "tools/cli/bench/recovery.h"
#include "tools/cli/bench/renew.h"
#include "tools/cli/bench/run_error.h"
#include "tools/cli/bench/start.h"
#include "tools/cli/bench/verdict.h"
#include "tools/cli/common/context.h"
#include "tools/cli/common/durations.h"
#include "tools/cli/common/number_option.h"
#include "tools/cli/common/output.h"
#include "tools/cli/common/own_file.h"
#include "tools/cli/common/random_id.h"
#include "tools/cli/common/signals.h"
#include "tools/cli/servers/refused_key.h"
#include "tools/cli/verbs.h"

namespace quorumlock::cli {

namespace {

/// The options as given on the command line.
struct BenchFlags {
    BenchPlan plan;
    std::string ttl = "30s";
    std::string wait;
    std::string hold_time = "0s";
    std::string pause = "0s";
    std::string rate, max_p99 = "0";
    std::string html, hdr;
    bool renew = false;
};

/// The window that a signal ends. The run then releases its locks. A second signal ends the
/// process.
BenchWindow* interrupted_window = nullptr;
volatile std::sig_atomic_t interrupted_by = 0;
SignalDebouncer interruptions;

void end_at_signals(BenchWindow& window) {
    interrupted_window = &window;
    struct sigaction action {};
    action.sa_handler = [](int signal) {
        if (interruptions.record(signal) == SignalDebouncer::Arrival::later) {
            (void)std::signal(signal, SIG_DFL);
            (void)std::raise(signal);
        }
        interrupted_by = signal;
        interrupted_window->end(bench_now());
    };
    action.sa_flags = SA_RESTART;
    for (const int signal : {SIGINT, SIGTERM, SIGHUP}) {
        struct sigaction before {};
        (void)::sigaction(signal, nullptr, &before);
        if (before.sa_handler != SIG_IGN) (void)::sigaction(signal, &action, nullptr);
    }
}

/// Opens a service, waits for its nodes, and checks that a quorum of them is ready.
Result<LockService> open(const Context& context, const Settings& settings, const BenchPlan& plan,
                         const BenchWindow& window, ServerWatch& servers, MemoryGuard& memory) {
    const detail::NodeWatch watch = [&servers](std::unique_ptr<nodes::Node> node, env::Env& env) {
        return servers.watch(std::move(node), env);
    };
    auto service = detail::open_watched(settings.nodes, settings.service, watch);
    if (!service) return service;
    auto nodes = await_servers(context, *service, servers, window, /*quiet=*/plan.process > 0);
    if (!nodes) return std::move(nodes).error();
    for (std::size_t i = 0; i < nodes->size(); ++i) {
        servers.records[i]->kind = (*nodes)[i].kind;
        servers.records[i]->version = (*nodes)[i].version;
    }
    memory.start(settings, *nodes);
    return service;
}

BenchReport run_mode(const BenchRun& run) {
    if (run.plan.contended) return run_contended(run);
    if (run.plan.threads > 0) return run_threads(run);
    if (run.plan.rate_to > 0) return run_ramp(run);
    if (run.plan.rate > 0) return run_paced(run);
    return run_async(run);
}

/// Prints an error of a service that has connected, and returns it for the record.
RunError print_run_error(const Context& context, const Error& error, const BenchWindow& window) {
    const bool never_allowed = error.code() == Errc::rejected_by_server && window.last_grant() == 0;
    const std::string_view advice = never_allowed && has_refused_key(error) ? kPrefixAdvice : "";
    context.fail("bench", advice.empty() ? error : with_advice(error, advice));
    return run_error(error, advice);
}

BenchReport failed(BenchWindow& window) {
    window.end(bench_now());  // Otherwise the other processes would wait for this one.
    BenchReport report;
    report.errors = 1;
    return report;
}

BenchReport run_service(const Context& context, const Settings& settings, const BenchPlan& plan,
                        BenchWindow& window, ServerWatch& servers, BenchRecord& record) {
    MemoryGuard memory(context, plan, window);
    auto service = open(context, settings, plan, window, servers, memory);
    if (!service) {
        // All processes have the same options, so only one says what is wrong with them.
        const bool is_usage = exit_code_for(service.error().code()) == kUsage;
        if (!is_usage || !window.wrong_usage.exchange(true)) context.fail("bench", service.error());
        record.error = run_error(service.error());
        return failed(window);
    }

    // Each worker would begin one cycle, even after the end of the run.
    if (window.ended_for_memory) {
        record.error = memory.finish();
        return failed(window);
    }

    HeldLocks held(*service, plan, window);
    if (plan.hold > 0) {
        if (auto taken = held.take_warm(); !taken) {
            record.error = memory.finish();
            // The process that has ended the run says why.
            const bool by_another =
                window.ended_for_memory && taken.error().code() == Errc::cancelled;
            if (record.error.text.empty() && !by_another)
                record.error = print_run_error(context, taken.error(), window);
            return failed(window);
        }
        memory.on_locks_held();
    }
    // An acquire that has waited in vain for a quorum has already tried many times.
    const bool waits = plan.acquire.wait > Nanos{0} && !plan.contended;
    BenchErrors errors(window, waits ? 1 : BenchErrors::kMostOutages);
    std::atomic<std::uint64_t> ended{0};
    BenchReport report;
    try {
        const Progress progress(ended, "cycles");
        const PauseMeter meter(servers.pauses, servers.counted.from);
        servers.warmup_began = bench_now();
        report = run_mode({*service, plan, errors, ended, window, servers, record, meter});
    } catch (const std::system_error& error) {
        window.start_error = error.code().value();
        window.end(bench_now());
    }
    record.settle(bench_now());
    for (BenchRecord& role : record.roles) role.settle(bench_now());
    record.error = memory.finish();
    report.rss_kib = resident_kib();
    report.held = held.count();
    report.bytes_per_held_lock = held.bytes_each();
    held.give_back(errors);
    report.errors = errors.count() + (record.error.text.empty() ? 0 : 1);
    for (const auto& error : errors.kept()) {
        record.error.keep_worse(print_run_error(context, error, window));
    }
    return report;
}

/// A whole run with a service of its own.
BenchReport run_plan(const Context& context, const Settings& settings, const BenchPlan& plan,
                     BenchWindow& window, BenchRecord& record) {
    ServerWatch servers;
    record.roles.resize(plan.roles());
    BenchReport report = run_service(context, settings, plan, window, servers, record);
    servers.move_to(record);
    return report;
}

/// Reports errors of the run, if there are any, and returns its exit code.
int end_bench(const Context& context, std::uint64_t errors) {
    if (std::fflush(stdout) != 0 || std::ferror(stdout) != 0) return context.not_written("bench");
    if (interrupted_by != 0) return exit_code_after(interrupted_by);
    if (errors == 0) return kOk;
    return context.fail(
        "bench", Error(Errc::no_quorum, "not a clean run: " + std::to_string(errors) + " errors"));
}

int run_renewed_plan(const Context& context, const Settings& settings, const BenchPlan& plan,
                     BenchWindow& window) {
    ServerWatch servers;
    BenchErrors errors(window);
    RenewReport report;
    {
        MemoryGuard memory(context, plan, window);
        auto service = open(context, settings, plan, window, servers, memory);
        if (!service) return context.fail("bench", service.error());
        report = run_renewed(*service, plan, window, errors, memory);
    }
    BenchRecord record;
    servers.move_to(record);
    for (const auto& error : errors.kept()) {
        const bool lost = error.code() == Errc::lost;
        print_run_error(context, lost ? renewal_error(record.servers) : error, window);
    }
    if (context.json) {
        report.print_json(stdout);
    } else {
        report.print_text(stdout);
    }
    return end_bench(context, report.errors);
}

/// "500" or "500..5000".
Result<void> parse_rate(const std::string& text, BenchPlan& plan) {
    constexpr double kLeast = 0.1, kMost = 1e6;
    const std::size_t dots = text.find("..");
    const auto from = parse_fraction("--rate", text.substr(0, dots), kLeast, kMost);
    if (!from) return from.error();
    plan.rate = *from;
    if (dots == text.npos) return {};
    const auto to = parse_fraction("--rate", text.substr(dots + 2), *from, kMost);
    if (!to) return to.error();
    plan.rate_to = *to;
    return {};
}

/// For Option::transform(): turns "2m" into "120". Other texts are left to the option's check.
std::string duration_to_seconds(std::string& text) {
    if (const auto duration = parse_duration("--seconds", text, {Nanos{1}})) {
        text = std::to_string(std::chrono::duration<double>(*duration).count());
    }
    return "";
}

/// A file that is written at the end of the run. It is opened first, so that a wrong name does not
/// cost a whole run.
class ResultFile {
  public:
    explicit ResultFile(const std::string& name) : name_(name) {
        if (!name.empty()) file_.open(name, std::ios::binary);
    }
    bool wanted() const { return !name_.empty(); }
    Result<void> check(const std::string& option) const {
        if (!wanted() || file_) return {};
        return Error(Errc::invalid_argument, option + ": " + shown(name_) + " cannot be written");
    }
    void write(const std::string& text) { file_ << text << std::flush; }

  private:
    const std::string name_;
    std::ofstream file_;
};

std::int64_t wall_clock_at(std::int64_t bench_time) {
    const auto wall = std::chrono::system_clock::now().time_since_epoch();
    return wall / std::chrono::nanoseconds(1) - (bench_now() - bench_time);
}

void print_people(const BenchReport& report, BenchRecord& record, const Conclusion& conclusion,
                  const BenchPlan& plan) {
    std::string lead = conclusion.headline + "\n";
    for (std::size_t i = 1; i < conclusion.verdicts.size(); ++i) {
        lead.append(conclusion.verdicts[i].text) += '\n';
    }
    std::fputs(lead.c_str(), stdout);
    if (report.latency.count() == 0 && conclusion.outages.empty()) return;
    std::fputs("\n", stdout);
    if (record.steps.empty()) {
        report.print_text(stdout);
    } else {
        std::fputs(ramp_text(record.steps).c_str(), stdout);
    }
    std::fputs(breakdown_text(report, record, plan).c_str(), stdout);
    std::fputs(outages_text(conclusion.outages).c_str(), stdout);
    std::fputs(servers_text(record, conclusion).c_str(), stdout);
}

constexpr const char* kBenchFooter =
    "By default, one thread acquires and releases a new name in each cycle. Each name leaves a\n"
    "fencing counter on the servers for a few minutes.\n"
    "The names begin with bench:. If your user may lock only orders:*, add --prefix orders:\n"
    "The run begins when no server is in quarantine, which can take more than a minute.\n"
    "An outage does not end the run: it shows when locks were unavailable, and the recovery.\n"
    "Prints text. --json prints all numbers and the conditions of the run as one JSON object,\n"
    "which `quorumlock bench compare` reads.\n"
    "Exit codes: 0 done; 69 no quorum, some cycles failed, or a server is nearly full;\n"
    "128+n ended by signal n.";

/// Returns the option --renew.
CLI::Option* add_holding_and_files(CLI::App* verb, BenchFlags* flags) {
    auto* hold =
        verb->add_option("--hold", flags->plan.hold,
                         "also hold this many locks the whole time, and report their memory")
            ->check(CLI::Range(1, 10'000'000));
    auto* renew =
        verb->add_flag("--renew", flags->renew,
                       "run no cycles: renew the locks of --hold for --seconds; report losses, "
                       "memory and CPU")
            ->needs(hold);
    verb->add_option("--html", flags->html, "also write a report with charts, for a browser")
        ->type_name("FILE")
        ->excludes(renew);
    verb->add_option("--hdr", flags->hdr, "also write an interval log for HdrHistogram's tools")
        ->type_name("FILE")
        ->excludes(renew);
    verb->add_option("--ttl", flags->ttl, "TTL of every lock")->capture_default_str();
    verb->add_option("--wait", flags->wait,
                     "how long an acquire waits [5s; with --contended or --renew: 30s; with --rate "
                     "or --reuse-names: 0]");
    return renew;
}

/// Runs the cycles, and writes the results. Returns the exit code.
int run_cycles(const Context& context, const Settings& settings, const BenchPlan& plan,
               BenchWindow& window, ResultFile& html, ResultFile& hdr) {
    BenchReport report;
    BenchRecord record;
    if (plan.processes > 1) {
        report =
            run_in_processes(plan.processes, window, record, [&](int index, BenchRecord& of_child) {
                BenchPlan own = plan;
                own.process = index;
                return run_plan(context, settings, own, window, of_child);
            });
        report.mode = "processes";
    } else {
        report = run_plan(context, settings, plan, window, record);
    }
    if (window.wrong_usage) return kUsage;
    if (const int error = window.start_error; error != 0) {
        return context.usage("bench", "cannot start its threads or processes: " +
                                          std::generic_category().message(error) + "; use fewer " +
                                          (plan.readers > 0 ? "--readers" : "--threads") +
                                          " or --processes, or raise the "
                                          "limits on processes, memory and open files");
    }
    if (plan.contended && window.seconds() > 0) record.began = window.from();
    record.length = record.began != 0 ? static_cast<std::int64_t>(report.seconds * 1e9) : 0;
    if (record.began == 0) record.began = bench_now();  // All of the run was its warm-up.
    record.cpu_us = report.cpu_us;
    report.latency = record.all_cycles();
    if (report.contended) report.wait = record.acquire.total();
    if (plan.contended) report.mode.append(" ").append(plan.contention());
    // Without a hold time, a holder leaves before the next grant is seen.
    if ((plan.readers > 0 || plan.slots > 0) && plan.hold_time > Nanos{0}) {
        record.max_holders = window.occupancy.max_holders();
    }
    if (report.cycles == 0 && report.errors == 0) report.errors = 1;
    const Conclusion conclusion = conclude(record);
    nlohmann::ordered_json document;
    if (context.json || html.wanted()) {
        document = bench_document(report, record, conclusion, plan, settings);
    }
    if (context.json) {
        (void)print_json(document);  // end_bench() checks whether it was written.
    } else {
        print_people(report, record, conclusion, plan);
        std::fputs(warmup_text(conclusion.warmup_outage).c_str(), stdout);
    }
    if (html.wanted()) html.write(bench_page(std::move(document), record));
    if (hdr.wanted()) {
        const auto length = static_cast<std::int64_t>(report.seconds * 1e9);
        hdr.write(hdr_log(record, length, wall_clock_at(record.began)));
    }
    for (const auto& written : {html.check("--html"), hdr.check("--hdr")}) {
        if (!written) return context.not_written("bench", written.error().message());
    }
    return end_bench(context, report.errors);
}

int run_bench(const Context& context, BenchFlags flags) {
    BenchPlan& plan = flags.plan;
    auto settings = context.settings();
    if (!settings) return context.fail("bench", settings.error());
    // A run leaves a fencing counter for each name, so a configured retention does not apply.
    settings->service.fence_retention = Nanos{0};
    if (!context.service_flags.contains("label")) settings->service.label.clear();
    auto ttl = parse_duration("--ttl", flags.ttl, {limits::kMinTtl, limits::kMaxTtl});
    if (ttl) ttl = parse_ttl(flags.ttl, settings->service, /*renewed=*/true);  // --min-validity
    if (!ttl) return context.fail("bench", ttl.error());
    auto wait = parse_duration("--wait", flags.wait, {Nanos{0}, limits::kMaxWait});
    if (!wait) return context.fail("bench", wait.error());
    if (plan.processes > 1 && !plan.contended) {
        return context.usage("bench", "--processes needs --contended, --readers or --slots");
    }
    auto hold_time = parse_duration("--hold-time", flags.hold_time, {Nanos{0}, *ttl / 2});
    if (!hold_time) return context.fail("bench", hold_time.error());
    if (*hold_time > Nanos{0}) {
        if (!plan.contended) {
            return context.usage("bench", "--hold-time needs --contended, --readers or --slots");
        }
        plan.hold_time = *hold_time;
        if (plan.threads == 0) plan.threads = plan.workers;  // A worker must be able to sleep.
    }
    const Nanos max_pause = std::min<Nanos>(*ttl / 2, std::chrono::seconds(1));
    const auto pause = parse_duration("--pause", flags.pause, {Nanos{0}, max_pause});
    if (!pause) return context.fail("bench", pause.error());
    plan.pause = *pause;
    if (!flags.rate.empty()) {
        if (auto rate = parse_rate(flags.rate, plan); !rate) {
            return context.fail("bench", rate.error());
        }
    }
    const auto max_p99 = parse_duration("--max-p99", flags.max_p99, {Nanos{0}, limits::kMaxWait});
    if (!max_p99) return context.fail("bench", max_p99.error());
    plan.max_p99 = *max_p99;
    for (const auto& own : {check_overwrite("--html", flags.html, OwnFile::report),
                            check_overwrite("--hdr", flags.hdr, OwnFile::hdr_log)}) {
        if (!own) return context.fail("bench", own.error());
    }
    ResultFile html(flags.html), hdr(flags.hdr);
    if (auto good = html.check("--html"); !good) return context.fail("bench", good.error());
    if (auto good = hdr.check("--hdr"); !good) return context.fail("bench", good.error());
    plan.run = random_id();
    plan.acquire.ttl = *ttl;
    plan.acquire.fence = context.fence;
    plan.acquire.wait = *wait;
    BenchWindow& window = BenchWindow::make_shared(plan.processes, plan.seconds, plan.cycles);
    end_at_signals(window);
    if (flags.renew) {
        plan.acquire.renew = true;
        return run_renewed_plan(context, *settings, plan, window);
    }

    return run_cycles(context, *settings, plan, window, html, hdr);
}

/// Fills in the defaults that depend on other options. Without options, the workload is the call in
/// the README: a blocking acquire of a new name that may wait for 5 s.
void choose_workload(const CLI::App& verb, BenchFlags& flags) {
    BenchPlan& plan = flags.plan;
    const auto given = [&verb](const char* option) { return verb.count(option) > 0; };
    const bool paced = given("--rate");
    if (plan.readers > 0) {
        plan.threads = plan.readers;
        if (!given("--writers")) plan.writers = 1;
    }
    if (plan.readers > 0 || plan.slots > 0) plan.contended = true;
    if (plan.contended) plan.reuse_names = true;
    if (!given("--workers") && !given("--threads")) {
        if (paced) plan.workers = 1024;
        if (plan.slots > 0) plan.workers = (2 * plan.slots + plan.processes - 1) / plan.processes;
        if (!paced && !plan.contended) plan.threads = 1;
    }
    if (!given("--wait")) {
        flags.wait = plan.contended || flags.renew ? "30s" : paced || plan.reuse_names ? "0" : "5s";
    }
    if (given("--warmup")) return;
    if (given("--hold-time")) plan.warmup = 20;
    if (given("--pause")) plan.warmup = 100;
    if (!given("--cycles") || paced) plan.warmup_seconds = std::max(0.1, plan.seconds);
    // At a low rate, the warm-up would still last when the user stops a server.
    if (paced) plan.warmup_seconds = std::min(plan.warmup_seconds, 1.0);
}

CLI::Option* add_rate(CLI::App* verb, BenchFlags& flags) {
    auto* rate =
        verb->add_option("--rate", flags.rate,
                         "start this many cycles a second; latency counts from when a cycle should "
                         "have started. A..B: raise the rate in steps, --seconds each, and say "
                         "where latency breaks")
            ->type_name("N|A..B");
    verb->add_option("--max-p99", flags.max_p99,
                     "with --rate A..B: latency breaks where the p99 of the cycles is above "
                     "this [10 times that of the first step]")
        ->type_name("DURATION")
        ->needs(rate);
    return rate;
}

/// Call it after the options that these exclude have been added.
void add_readers_and_slots(CLI::App* verb, BenchPlan& plan) {
    auto* readers = verb->add_option("--readers", plan.readers,
                                     "measure a read-write lock, with N reading threads in each "
                                     "process; implies --contended")
                        ->type_name("N")
                        ->transform(decimal_within(1, 4096))
                        ->excludes("--workers", "--threads");
    verb->add_option("--writers", plan.writers,
                     "with --readers: how many threads write, over all processes; may be 0 [1]")
        ->type_name("N")
        ->transform(decimal_within(0, 4096))
        ->needs(readers);
    auto* slots = verb->add_option("--slots", plan.slots,
                                   "measure a semaphore with N slots; implies --contended; without "
                                   "--workers or --threads, there are two workers for each slot")
                      ->type_name("N")
                      ->transform(decimal_within(1, detail::kMaxSlots))
                      ->excludes(readers);
    for (CLI::Option* option : {readers, slots}) option->excludes("--rate", "--pause", "--renew");
}

}  // namespace

void add_bench(CLI::App& app, Context& context) {
    auto flags = std::make_shared<BenchFlags>();
    BenchPlan& plan = flags->plan;
    auto* verb =
        app.add_subcommand("bench", "Measure how fast these nodes acquire and release locks");
    auto* workers =
        verb->add_option(
                "--workers", plan.workers,
                "use callbacks, with this many cycles at a time; with --rate: at most [1024]")
            ->check(CLI::Range(1, 65536));
    auto* threads =
        verb->add_option("--threads", plan.threads, "use this many blocking threads [1]")
            ->check(CLI::Range(1, 4096))
            ->excludes(workers);
    auto* cycles =
        verb->add_option("--cycles", plan.cycles, "how many cycles to count, over all processes")
            ->check(CLI::Range(std::uint64_t{1}, std::uint64_t{1'000'000'000'000}));
    verb->add_option("--seconds", plan.seconds, "how long to count, such as 10 or 2m")
        ->transform(CLI::Validator(duration_to_seconds, ""))
        ->check(CLI::Range(0.01, 86400.0))
        ->capture_default_str()
        ->excludes(cycles);
    auto* rate = add_rate(verb, *flags)->excludes(threads);
    auto* contended = verb->add_flag("--contended", plan.contended,
                                     "use one resource for all, so that they wait for each other")
                          ->excludes(rate);
    verb->add_flag("--reuse-names", plan.reuse_names,
                   "each worker locks one name again and again, instead of a new one each time");
    verb->add_option("--processes", plan.processes, "with --contended: how many processes")
        ->check(CLI::Range(1, 256));
    verb->add_option(
            "--hold-time", flags->hold_time,
            "with --contended: how long each worker keeps the lock; workers are then threads")
        ->capture_default_str();
    auto* pause = verb->add_option("--pause", flags->pause,
                                   "sleep this long inside each lock and between locks, without "
                                   "counting it; every tenth name is then a known one")
                      ->type_name("DURATION")
                      ->excludes(workers, rate, contended);
    add_holding_and_files(verb, flags.get())
        ->excludes(workers, threads, cycles, rate, contended, pause);
    add_readers_and_slots(verb, plan);
    verb->add_option("--warmup", plan.warmup,
                     "cycles that each process runs before the count starts [500; "
                     "with --hold-time: 20; with --pause: 100; but no longer than --seconds, or 1s "
                     "with --rate]");
    add_bench_compare(*verb, context);
    verb->footer(kBenchFooter);
    verb->callback([&context, flags, verb] {
        if (!verb->get_subcommands().empty()) return;
        choose_workload(*verb, *flags);
        context.action = [&context, flags] { return run_bench(context, *flags); };
    });
}

}  // namespace quorumlock::cli
