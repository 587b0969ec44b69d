package quorumlock;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.BufferedReader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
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
        Process java = start(page, example -> true, "System.exit(0);");
        String output = new String(java.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        assertThat(java.waitFor()).as(output).isZero();
        assertThat(output).contains("shipping with the fencing token");
    }

    @Test
    void theRecipeForSigtermFinishesItsWorkAndThenReleases() throws Exception {
        Process java = start("bindings/java/README.md", example -> example.contains("addShutdownHook"), "");
        BufferedReader output = java.inputReader();
        assertThat(output.lines().anyMatch("exporting"::equals)).isTrue();
        java.toHandle().destroy();
        locks.acquire("export", Duration.ofSeconds(15)).close();
        assertThat(output.ready()).isTrue();
        assertThat(output.lines()).contains("exported");
        assertThat(java.waitFor()).isEqualTo(143);
    }

    private Process start(String page, Predicate<String> wanted, String end) throws Exception {
        String examples = Pattern.compile("(?s)```java\n(.*?)```").matcher(Files.readString(Servers.ROOT.resolve(page))).results()
                .map(found -> "{" + found.group(1).replaceAll("\"redis://.*?\"", "uris") + "}").filter(wanted)
                .collect(Collectors.joining("", "", end));
        Path source = Files.writeString(directory.resolve("Page.java"), """
                import java.time.*;
                import java.util.concurrent.*;
                import quorumlock.*;
                class Page {
                    static String uris = "%s";
                    static LockService locks = LockService.open(uris);
                    public static void main(String[] arguments) throws Exception { %s }
                }""".formatted(servers.uris(), examples));
        return new ProcessBuilder(System.getProperty("java.home") + "/bin/java", "-XX:TieredStopAtLevel=1", "-cp",
                System.getProperty("java.class.path"), source.toString()).redirectErrorStream(true).start();
    }
}
