package quorumlock.shedlock;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import com.sun.net.httpserver.HttpServer;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Scanner;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.FutureTask;
import java.util.function.BooleanSupplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import net.javacrumbs.shedlock.core.ExtensibleLockProvider;
import net.javacrumbs.shedlock.core.SimpleLock;
import net.javacrumbs.shedlock.test.support.AbstractExtensibleLockProviderIntegrationTest;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import quorumlock.LockService;
import quorumlock.RestartGuard;
import quorumlock.ServiceOptions;

/** ShedLock's own suite, on three Redis servers. */
class QuorumLockProviderTest extends AbstractExtensibleLockProviderIntegrationTest {
    private static Process servers;
    private static String uris;
    private static LockService locks;

    @BeforeAll
    static void start() throws Exception {
        servers = new ProcessBuilder("python3", System.getProperty("root") + "/tests/support/redis_servers.py", "--count", "3").start();
        uris = Pattern.compile("\"port\": (\\d+)").matcher(servers.inputReader().readLine()).results()
                .map(port -> "redis://127.0.0.1:" + port.group(1)).collect(Collectors.joining(","));
        locks = open(uris);
    }

    @AfterAll
    static void stop() throws Exception {
        locks.closeNow();
        servers.getOutputStream().close();
        servers.waitFor();
    }

    private static LockService open(String nodes) throws InterruptedException {
        return open(nodes, new ServiceOptions());
    }

    private static LockService open(String nodes, ServiceOptions options) throws InterruptedException {
        LockService service = LockService.open(nodes, options);
        service.acquire("connect", Duration.ofMinutes(2)).close();
        return service;
    }

    private static void until(BooleanSupplier condition) throws InterruptedException {
        for (long end = System.nanoTime() + Duration.ofMinutes(1).toNanos(); !condition.getAsBoolean(); Thread.sleep(20)) {
            assertThat(end - System.nanoTime()).isPositive();
        }
    }

    @Override
    protected ExtensibleLockProvider getLockProvider() {
        return new QuorumLockProvider(locks);
    }

    @Override
    protected void assertUnlocked(String name) {
        assertThat(locks.inspect("job-lock:default:" + name).holder()).isEmpty();
    }

    @Override
    protected void assertLocked(String name) {
        assertThat(locks.inspect("job-lock:default:" + name).holder()).isPresent();
    }

    /** The original asks for a lock of 2 ms, which would be over before Redlock's allowance for clock drift. */
    @Test
    @Override
    public void shouldNotBeAbleToExtendExpiredLock() {
        assertThatIllegalArgumentException().isThrownBy(super::shouldNotBeAbleToExtendExpiredLock).withMessageContaining("lockAtMostFor");
        SimpleLock lock = getLockProvider().lock(lockConfig(LOCK_NAME1, Duration.ofSeconds(2), Duration.ZERO)).orElseThrow();
        sleepFor(Duration.ofSeconds(4));
        assertThat(lock.extend(Duration.ofSeconds(10), Duration.ZERO)).isEmpty();
        assertUnlocked(LOCK_NAME1);
    }

    /** The original's locks of 50 ms give each server 5 ms to reply, which a busy machine misses. */
    @Test
    @Override
    public void shouldTimeout() {
        assertThat(getLockProvider().lock(lockConfig(LOCK_NAME1, Duration.ofSeconds(4), Duration.ZERO))).isPresent();
        sleepFor(Duration.ofSeconds(6));
        assertUnlocked(LOCK_NAME1);
        getLockProvider().lock(lockConfig(LOCK_NAME1)).orElseThrow().unlock();
    }

    /** The original allows only 100 ms for the unlock. */
    @Test
    @Override
    public void shouldLockAtLeastFor() throws InterruptedException {
        doTestShouldLockAtLeastFor(1500);
    }

    @Test
    void lockAtLeastForHoldsOnNodesThatCannotChangeAnExpiry() throws Exception {
        Set<String> taken = ConcurrentHashMap.newKeySet();
        HttpServer sidecar = HttpServer.create(new InetSocketAddress("127.0.0.1", 0), 0);
        sidecar.createContext("/", request -> {
            Matcher name = Pattern.compile("\"resourceId\":\"(.*?)\"").matcher(new String(request.getRequestBody().readAllBytes(), UTF_8));
            String reply = "{}";
            if (name.find()) {
                reply = request.getRequestURI().getPath().contains("/unlock/")
                        ? "{\"status\":" + (taken.remove(name.group(1)) ? 0 : 1) + "}"
                        : "{\"success\":" + taken.add(name.group(1)) + "}";
            }
            request.sendResponseHeaders(200, reply.length());
            request.getResponseBody().write(reply.getBytes(UTF_8));
            request.close();
        });
        sidecar.start();
        try (LockService own = open("dapr://127.0.0.1:" + sidecar.getAddress().getPort() + "/store");
                QuorumLockProvider provider = new QuorumLockProvider(own, "")) {
            runTasks(provider);
            until(() -> !taken.contains("brief"));
        } finally {
            sidecar.stop(0);
        }
        assertThat(taken).containsExactlyInAnyOrder("finished", "running");
    }

    @Test
    void lockAtLeastForHoldsAboveTheMaxTtlOfTheStrictGuard() throws Exception {
        ServiceOptions strict = new ServiceOptions().restartGuard(RestartGuard.STRICT).maxTtl(Duration.ofSeconds(10));
        try (LockService own = open(uris.split(",")[0] + "/1", strict); QuorumLockProvider provider = new QuorumLockProvider(own, "")) {
            runTasks(provider);
            provider.lock(lockConfig("above maxTtl", Duration.ofHours(1), Duration.ofSeconds(11))).orElseThrow().unlock();
            assertThat(own.inspect("above maxTtl").holder()).isPresent();
            until(() -> own.inspect("above maxTtl").holder().isEmpty());
        }
        try (LockService other = open(uris.split(",")[0] + "/1")) {
            assertThat(List.of("finished", "running")).allSatisfy(name -> assertThat(other.inspect(name).holder()).isPresent());
        }
    }

    private static String command(String uri, String line) throws Exception {
        try (Socket socket = new Socket("127.0.0.1", Integer.parseInt(uri.replaceAll(".*:", "")))) {
            socket.getOutputStream().write((line + "\r\n").getBytes(UTF_8));
            return new Scanner(socket.getInputStream(), UTF_8).nextLine();
        }
    }

    /** For 2 s, the only server stalls, or drops all connections and refuses new ones. */
    private static void strike(String uri, boolean stall) throws Exception {
        if (stall) {
            assertThat(command(uri, "CLIENT PAUSE 2000")).isEqualTo("+OK");
            return;
        }
        Socket last = new Socket("127.0.0.1", Integer.parseInt(uri.replaceAll(".*:", "")));
        last.getOutputStream().write("CONFIG SET maxclients 1\r\nCLIENT KILL TYPE normal\r\n".getBytes(UTF_8));
        assertThat(last.getInputStream().read()).isEqualTo('+');
        new Thread(new FutureTask<>(() -> {
            try (last) {
                Thread.sleep(2000);
                last.getOutputStream().write("CONFIG SET maxclients 1000\r\nQUIT\r\n".getBytes(UTF_8));
                return last.getInputStream().readAllBytes();
            }
        })).start();
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void acquiringExtendingAndUnlockingOutlastAnOutage(boolean stall) throws Exception {
        String uri = uris.split(",")[2];
        try (LockService own = open(uri); LockService other = open(uri)) {
            strike(uri, stall);
            List<CompletableFuture<Optional<SimpleLock>>> instances = Stream.of(own, other).map(service -> CompletableFuture.supplyAsync(
                    () -> new QuorumLockProvider(service, "").lock(lockConfig("nightly", Duration.ofMinutes(5), Duration.ZERO)),
                    task -> new Thread(task).start())).toList();
            List<SimpleLock> winners = instances.stream().flatMap(instance -> instance.join().stream()).toList();
            assertThat(winners).hasSize(1);
            strike(uri, stall);
            SimpleLock extended = winners.get(0).extend(Duration.ofHours(1), Duration.ZERO).orElseThrow();
            assertThat(Long.parseLong(command(uri, "TTL nightly").substring(1))).isGreaterThan(3000);
            strike(uri, stall);
            extended.unlock();
        }
        assertThat(command(uri, "EXISTS nightly")).isEqualTo(":0");
    }

    @Test
    void aRenewingProviderKeepsTheLockForAsLongAsTheTaskRuns() {
        SimpleLock lock = new QuorumLockProvider(locks).renewing().lock(lockConfig("long", Duration.ofSeconds(3), Duration.ZERO))
                .orElseThrow();
        sleepFor(Duration.ofSeconds(4));
        assertLocked("long");
        lock.unlock();
        assertUnlocked("long");
    }

    @Test
    void timesAboveTheLongestTtlAreCoveredInSteps() throws Exception {
        SimpleLock weekly = getLockProvider().lock(lockConfig("weekly", Duration.ofDays(7), Duration.ZERO)).orElseThrow();
        assertThat(locks.inspect("job-lock:default:weekly").remaining().orElseThrow()).isGreaterThan(Duration.ofHours(23));
        weekly.extend(Duration.ofDays(30), Duration.ZERO).orElseThrow().unlock();
        assertUnlocked("weekly");

        QuorumLockProvider provider = new QuorumLockProvider(locks, QuorumLockProvider.DEFAULT_PREFIX, false, Duration.ofSeconds(3));
        long start = System.nanoTime();
        provider.lock(lockConfig("runs", Duration.ofSeconds(5), Duration.ZERO)).orElseThrow();
        provider.lock(lockConfig("ended", Duration.ofHours(1), Duration.ofSeconds(5))).orElseThrow().unlock();
        until(() -> Stream.of("runs", "ended").anyMatch(name -> locks.inspect("job-lock:default:" + name).holder().isEmpty()));
        assertThat(Duration.ofNanos(System.nanoTime() - start)).isGreaterThan(Duration.ofMillis(4900));
        until(() -> Stream.of("runs", "ended").allMatch(name -> locks.inspect("job-lock:default:" + name).holder().isEmpty()));
    }

    @Test
    void aTaskCanExtendAndUnlockAfterEverythingWasClosed() throws Exception {
        SimpleLock lock;
        SimpleLock slow;
        try (LockService own = open(uris); QuorumLockProvider provider = new QuorumLockProvider(own)) {
            lock = provider.lock(lockConfig("late", Duration.ofHours(1), Duration.ZERO)).orElseThrow();
            slow = provider.lock(lockConfig("slow", Duration.ofHours(1), Duration.ofMinutes(10))).orElseThrow();
        }
        slow.unlock();
        assertThat(locks.inspect("job-lock:default:slow").remaining().orElseThrow().toMinutes()).isBetween(5L, 10L);
        assertLocked("late");
        lock.extend(Duration.ofHours(2), Duration.ZERO).orElseThrow().unlock();
        assertUnlocked("late");
    }

    private static void runTasks(QuorumLockProvider provider) {
        provider.lock(lockConfig("brief", Duration.ofHours(1), Duration.ofSeconds(1))).orElseThrow().unlock();
        provider.lock(lockConfig("finished", Duration.ofHours(1), Duration.ofMinutes(10))).orElseThrow().unlock();
        provider.lock(lockConfig("running", Duration.ofHours(1), Duration.ZERO)).orElseThrow();
    }

    @Test
    void closingLeavesTheLocksOfFinishedAndOfRunningTasks() throws Exception {
        try (LockService own = open(uris); QuorumLockProvider provider = new QuorumLockProvider(own)) {
            runTasks(provider);
        }
        assertThat(locks.inspect("job-lock:default:finished").remaining().orElseThrow().toMinutes()).isBetween(5L, 10L);
        assertThat(locks.inspect("job-lock:default:running").remaining().orElseThrow().toMinutes()).isBetween(55L, 60L);
    }
}
