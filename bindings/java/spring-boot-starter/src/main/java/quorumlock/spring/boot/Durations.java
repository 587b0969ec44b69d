package quorumlock.spring.boot;

import java.math.BigDecimal;
import java.time.Duration;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Reads the spellings of the command's configuration file that Spring does not know: "5 min", "1.5h", "1h30m", "2 weeks". */
final class Durations {
    private static final Pattern PART = Pattern.compile("\\G\\h*(\\d*\\.?\\d+)\\h*(\\p{L}+)\\h*");
    private static final Map<String, Duration> UNITS = Map.of(
            "w|wks?|weeks?", Duration.ofDays(7),
            "d|days?", Duration.ofDays(1),
            "h|hrs?|hours?", Duration.ofHours(1),
            "m|mins?|minutes?", Duration.ofMinutes(1),
            "s|secs?|seconds?", Duration.ofSeconds(1),
            "ms|msecs?|millis|milliseconds?", Duration.ofMillis(1),
            "[u\u00b5\u03bc]s|usec|microseconds?", Duration.ofNanos(1000),
            "ns|nsec|nanoseconds?", Duration.ofNanos(1));

    private Durations() {}

    static Optional<Duration> parse(String given) {
        String text = given.strip().replaceFirst("(?i)^P([\\d.WD]*)(?:T|$)", "$1");
        Matcher part = PART.matcher(text);
        BigDecimal nanos = BigDecimal.ZERO;
        long larger = Long.MAX_VALUE;
        while (part.find()) {
            String name = part.group(2).toLowerCase(Locale.ROOT);
            long unit = UNITS.entrySet().stream().filter(each -> name.matches(each.getKey())).mapToLong(each -> each.getValue().toNanos())
                    .findAny().orElse(Long.MAX_VALUE);
            if (unit >= larger) {
                break;
            }
            larger = unit;
            nanos = nanos.add(new BigDecimal(part.group(1)).multiply(BigDecimal.valueOf(unit)));
            if (part.end() == text.length()) {
                return Optional.of(Duration.ofNanos(nanos.min(BigDecimal.valueOf(Long.MAX_VALUE)).longValue()));
            }
        }
        return Optional.empty();
    }
}
