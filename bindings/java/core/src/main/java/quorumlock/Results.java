package quorumlock;

import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.function.IntFunction;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Reads a ticket that is done. Each reader throws if the operation has failed. */
final class Results {
    /** The parameters that a message may not name, because it describes their value in its own words. */
    private static final Map<String, String> UNNAMED = Map.of("name", "name", "uris", "uris", "handover", "handover", "run_key", "runKey");

    private Results() {}

    static Void check(long ticket) {
        int code = Native.qlResult(ticket);
        if (code == Native.QL_OK) {
            return null;
        }
        if (code == Native.QL_INVALID_ARGUMENT) {
            raise(code, Native.qlArgumentOf(ticket), Native.qlMessage(ticket));
        }
        List<LockException.Report> reports =
                list(i -> Native.qlReportAt(ticket, i), it -> new LockException.Report(it.node(), it.vote(), it.cause()));
        Duration remaining = time(Native.qlHolderRemaining(ticket)).orElse(null);
        throw new LockException(ErrorCode.values()[code - 1], Native.qlMessage(ticket), reports, remaining);
    }

    /** support.c calls this too. */
    static void raise(int code, String argument, String message) {
        if (code != Native.QL_INVALID_ARGUMENT) {
            throw new LockException(ErrorCode.values()[code - 1], message);
        }
        String named = UNNAMED.containsKey(argument) ? UNNAMED.get(argument) + ": " + message : message;
        throw new InvalidArgumentException(named, argument, message);
    }

    static Inspection inspection(long ticket) {
        check(ticket);
        Native.Inspection it = Native.qlInspectionOf(ticket);
        return new Inspection(text(it.holder()), text(it.heldBy()), time(it.heldFor()), time(it.remaining()), it.votes(),
                number(it.waiting()), number(it.slotsInUse()));
    }

    static List<Node> nodes(long ticket) {
        check(ticket);
        return list(i -> Native.qlNodeAt(ticket, i), it -> new Node(it.name(), it.kind(), text(it.version()), it.ready() == 1,
                text(it.cause()), time(it.roundTrip()).map(micros -> micros.dividedBy(1000))));
    }

    static Run run(long ticket, boolean ran) {
        check(ticket);
        Native.Run it = Native.qlRunOf(ticket);
        return new Run(ran, it.by(), Instant.ofEpochMilli(it.started()), Duration.ofMillis(it.countsFor()));
    }

    static JobHistory history(long ticket) {
        check(ticket);
        Function<Native.RunRecord, JobHistory.Entry> entry = run -> new JobHistory.Entry(run.by(), text(run.runKey()), run.outcome(),
                number(run.exitCode()), Instant.ofEpochMilli(run.started()), time(run.duration()));
        Native.History it = Native.qlHistoryOf(ticket);
        return new JobHistory(list(i -> Native.qlRecordAt(ticket, i), entry), Optional.ofNullable(it.lastSuccess()).map(entry),
                Optional.ofNullable(it.lastFailure()).map(entry), it.overdue() == 1, it.failing() == 1);
    }

    static List<Metric> metrics(long ticket) {
        check(ticket);
        return list(index -> {
            Native.Metric it = Native.qlMetricAt(ticket, index);
            return it == null ? null : new Metric(it.name(), it.unit(), it.help(), Metric.Kind.values()[it.kind()],
                    list(i -> Native.qlSeriesAt(ticket, index, i), Results::series));
        }, Function.identity());
    }

    private static Metric.Series series(Native.Series it) {
        Map<String, String> labels = Stream.of(it.labels()).collect(Collectors.toMap(Native.Label::name, Native.Label::value));
        Map<Double, Long> buckets = Stream.of(it.buckets()).collect(Collectors.toMap(Native.Bucket::limit, Native.Bucket::count));
        return new Metric.Series(labels, it.value(), it.count(), new TreeMap<>(buckets));
    }

    /** Collects elements until the first null. */
    static <T, R> List<R> list(IntFunction<T> at, Function<T, R> convert) {
        List<R> all = new ArrayList<>();
        for (T element = at.apply(0); element != null; element = at.apply(all.size())) {
            all.add(convert.apply(element));
        }
        return List.copyOf(all);
    }

    private static Optional<String> text(String text) {
        return text.isEmpty() ? Optional.empty() : Optional.of(text);
    }

    private static Optional<Duration> time(long millis) {
        return millis < 0 ? Optional.empty() : Optional.of(Duration.ofMillis(millis));
    }

    private static OptionalInt number(int number) {
        return number < 0 ? OptionalInt.empty() : OptionalInt.of(number);
    }
}
