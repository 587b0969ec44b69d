package quorumlock;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.Assumptions;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class JvmTest extends WithServers {
    private static final Path THIS_JDK = Path.of(System.getProperty("java.home"));

    @TempDir
    Path directory;

    private String run(Path jdk, String program, String... options) throws Exception {
        return run(List.of(jdk + "/bin/java"), program, options);
    }

    /** Returns the program's output, and then its exit code. */
    private String run(List<String> java, String program, String... options) throws Exception {
        List<String> command = new ArrayList<>(java);
        command.addAll(List.of("-Xcheck:jni", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Djava.io.tmpdir=" + directory, "-cp",
                System.getProperty("java.class.path")));
        command.addAll(List.of(options));
        command.addAll(List.of(Program.class.getName(), program, servers.uris()));
        Path output = directory.resolve("output");
        Process process = new ProcessBuilder(command).redirectErrorStream(true).redirectOutput(output.toFile()).start();
        try {
            assertThat(process.waitFor(4, TimeUnit.MINUTES)).as(() -> program + " hangs").isTrue();
        } finally {
            process.destroyForcibly();
        }
        assertThat(directory.toFile().list()).containsExactly("output");
        assertThat(output).content().doesNotContain("in native method", "JNI local refs", "Exception in thread");
        return Files.readString(output) + "exit code " + process.exitValue();
    }

    /** Skips the test. In CI it fails instead. */
    private static void need(boolean present, String what) {
        assertThat(present || System.getenv("CI") == null).as("this test needs " + what).isTrue();
        Assumptions.assumeTrue(present, "this test needs " + what);
    }

    @ParameterizedTest
    @ValueSource(strings = {"return 0", "exit 3", "signal 143"})
    void anExitUnderLoadReleasesAfterTheApplicationsHooks(String way) throws Exception {
        assertThat(run(THIS_JDK, way.split(" ")[0])).contains("held in the hook: true").endsWith("exit code " + way.split(" ")[1]);
        assertThat(locks.inspect("held").holder()).isEmpty();
        assertThat(locks.inspect("kept").holder()).isPresent();
        assertThat(locks.inspect("claimed").holder()).isPresent();
    }

    @Test
    void theClassLoaderIsCollectedWhenTheWorkOfAClosedServiceHasEnded() throws Exception {
        assertThat(run(THIS_JDK, "unload")).endsWith("unloaded\nexit code 0");
    }

    @Test
    void everyAttemptSaysWhatToDoAboutAnUnusableDirectory() throws Exception {
        String output = run(THIS_JDK, "twice", "-Dquorumlock.tmpdir=" + directory.resolve("missing"));
        assertThat(output.lines().filter(line -> line.contains("-Dquorumlock.tmpdir=DIRECTORY"))).hasSize(2);
    }

    @Test
    void bothWaysAroundADirectoryThatForbidsExecutionWork(@TempDir Path noexec, @TempDir Path other) throws Exception {
        need(new ProcessBuilder("sh", "-c", "unshare -Urm true").start().waitFor() == 0, "unshare and user namespaces");
        List<String> java = List.of("unshare", "-Urm", "sh", "-c", "mount -t tmpfs -o noexec none \"$0\" && exec \"$@\"",
                noexec.toString(), THIS_JDK + "/bin/java");
        String tmpdir = "-Djava.io.tmpdir=" + noexec;
        assertThat(run(java, "use", tmpdir, "-Dquorumlock.tmpdir=" + other)).endsWith("exit code 0");
        assertThat(run(java, "use", tmpdir, "-Dquorumlock.library=" + library())).endsWith("exit code 0");
        assertThat(run(java, "twice", tmpdir)).contains("from " + noexec, "(noexec)", "-Dquorumlock.tmpdir=DIRECTORY");
    }

    private static Path library() throws Exception {
        try (Stream<Path> files = Files.walk(Path.of(LockService.class.getResource("native").toURI()))) {
            return files.filter(file -> file.endsWith(System.mapLibraryName("quorumlock_jni"))).findFirst().orElseThrow();
        }
    }

    @Test
    void aLibraryThatIsMissingIsNamed() throws Exception {
        Path missing = directory.resolve("missing.so");
        assertThat(run(THIS_JDK, "twice", "-Dquorumlock.library=" + missing)).contains(missing.toString());
    }

    @Test
    void aLeaderCanExitAlthoughAHookClosesItsElection() throws Exception {
        assertThat(run(THIS_JDK, "leader")).endsWith("exit code 3");
        assertThat(locks.inspect("e").holder()).isEmpty();
    }

    @Test
    void tenThousandVirtualThreadsWaitOnOneCarrier() throws Exception {
        assertThat(run(THIS_JDK, "virtual", "--enable-native-access=ALL-UNNAMED", "-Djdk.virtualThreadScheduler.parallelism=1",
                "-Djdk.virtualThreadScheduler.maxPoolSize=1")).endsWith("300 turns\nexit code 0");
    }
}
