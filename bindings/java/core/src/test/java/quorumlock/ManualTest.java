package quorumlock;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.BufferedReader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class ManualTest extends WithServers {
    @TempDir
    Path directory;

    @ParameterizedTest
    @ValueSource(strings = {"bindings/java/README.md", "docs/guides/from-java.md"})
    void theExamplesRun(String page) throws Exception {
        Process java = start(page, example -> !example.contains("addShutdownHook"), "System.exit(0);");
        String output = new String(java.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        assertThat(java.waitFor()).as(output).isZero();
        assertThat(output).contains("shipping with the fencing token");
    }

    @Test
    void theRecipeForSigtermFinishesAnOrderWithANestedLockAndEndsAWait() throws Exception {
        Predicate<String> recipe = example -> example.contains("addShutdownHook");
        Process working = start("bindings/java/README.md", recipe, "");
        try {
            assertThat(working.inputReader().lines().anyMatch("charged"::equals)).isTrue();
            stopWhileItWaits(start("bindings/java/README.md", recipe, ""));
            working.toHandle().destroy();
            Thread.sleep(1000);
            working.getOutputStream().close();
            assertThat(working.inputReader().lines()).endsWith("shipped").noneMatch(line -> line.contains("Exception"));
            assertThat(working.waitFor()).isEqualTo(143);
            locks.acquire("orders", Duration.ofSeconds(6)).close();
        } finally {
            working.destroyForcibly();
        }
    }

    private void stopWhileItWaits(Process java) throws Exception {
        try {
            while (java.isAlive() && locks.inspect("orders").waiting().orElse(0) == 0) {
                Thread.sleep(20);
            }
            long signalled = System.nanoTime();
            java.toHandle().destroy();
            assertThat(java.onExit()).succeedsWithin(Duration.ofSeconds(6));
            System.out.println("the waiter exited " + (System.nanoTime() - signalled) / 1_000_000 + " ms after the signal");
            assertThat(java.inputReader().lines()).noneMatch(line -> line.contains("Exception") || line.equals("charged"));
        } finally {
            java.destroyForcibly();
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"CONT", "STOP", "KILL"})
    void aShutdownOnSigtermKeepsEachKindOfLockUntilItsWorkEnds(String signalToOneServer) throws Exception {
        Process java = start("bindings/java/README.md", example -> false,
                "Runtime.getRuntime().addShutdownHook(new Thread(() -> locks.shutdown(Duration.ofSeconds(25))));"
                + "try (LockService own = locks) { Way.workInAll(own, \"" + directory + "\"); }");
        try {
            BufferedReader output = java.inputReader();
            assertThat(output.lines().filter(line -> line.startsWith("works ")).limit(Way.values().length)).hasSameSizeAs(Way.values());
            servers.signal(signalToOneServer, 0);
            List<CompletableFuture<Void>> successors = Stream.of(Way.values()).map(way -> way.successor(locks)).toList();
            java.toHandle().destroy();
            assertThat(output.lines().anyMatch("the waiter got CLOSED"::equals)).isTrue();
            Thread.sleep(1000);
            for (Way way : Way.values()) {
                assertThat(successors.get(way.ordinal())).as(way.name()).isNotDone();
                long end = System.nanoTime();
                Files.createFile(directory.resolve(way.name()));
                assertThat(successors.get(way.ordinal())).as(way.name()).succeedsWithin(Duration.ofSeconds(6)); // Less than any TTL.
                System.out.println(way + ": the successor began " + (System.nanoTime() - end) / 1_000_000 + " ms after the work");
            }
            assertThat(output.lines()).noneMatch(line -> line.contains("Exception"));
            assertThat(java.waitFor()).isEqualTo(143);
        } finally {
            java.destroyForcibly();
        }
    }

    private Process start(String page, Predicate<String> wanted, String end) throws Exception {
        String examples = Pattern.compile("(?s)```java\n(.*?)```").matcher(Files.readString(Servers.ROOT.resolve(page))).results()
                .map(found -> "{" + found.group(1).replaceAll("\"redis://.*?\"", "uris") + "}").filter(wanted)
                .collect(Collectors.joining("", "", end));
        Path source = Files.writeString(directory.resolve("Page.java"), """
                import java.time.*;
                import java.util.*;
                import java.util.concurrent.*;
                import java.util.concurrent.atomic.*;
                import quorumlock.*;
                class Page {
                    static String uris = "%s";
                    static LockService locks = LockService.open(uris);
                    static void processNextOrder() throws Exception {
                        System.out.println("charged");
                        System.in.read();
                        locks.acquire("stock", Duration.ofMinutes(1)).close();
                        System.out.println("shipped");
                    }
                    public static void main(String[] arguments) throws Exception { %s }
                }""".formatted(servers.uris(), examples));
        return new ProcessBuilder(System.getProperty("java.home") + "/bin/java", "-XX:TieredStopAtLevel=1", "-cp",
                System.getProperty("java.class.path"), source.toString()).redirectErrorStream(true).start();
    }
}
