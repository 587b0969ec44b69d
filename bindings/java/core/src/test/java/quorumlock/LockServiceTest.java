package quorumlock;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.locks.LockSupport;
import java.util.logging.Logger;
import java.util.stream.Stream;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class LockServiceTest extends WithServers {
    private static final Logger LOGGER = Logger.getLogger("quorumlock");

    private final List<String> logged = new CopyOnWriteArrayList<>();

    @BeforeEach
    void listen() {
        LOGGER.setFilter(line -> logged.add(line.getMessage()));
    }

    private static void assertNames(String parameter, ThrowingCallable call) {
        assertThatIllegalArgumentException().isThrownBy(call).withMessageContaining(parameter);
    }

    @Test
    void badInputNamesItsParameter() throws Exception {
        for (String name : Arrays.asList(null, "", "a\0b", "a\ud83d", "x".repeat(4097))) {
            assertNames("name", () -> locks.tryAcquire(name));
            assertNames("name", () -> locks.mutex(name).lock());
            assertNames("name", () -> locks.inspect(name));
            assertNames("name", () -> locks.elect(name, (same, term) -> {}));
            assertNames("name", () -> locks.once(name, LONG, lock -> {}));
            assertNames("name", () -> locks.acquireAll(Arrays.asList("a", name), LONG, new LockOptions()));
            assertThatThrownBy(locks.acquireAsync(name, LONG)::join).hasCauseInstanceOf(IllegalArgumentException.class);
        }
        Duration forever = ChronoUnit.FOREVER.getDuration();
        for (Duration time : Arrays.asList(null, Duration.ZERO, Duration.ofNanos(-1), forever, forever.negated())) {
            assertNames("ttl", () -> locks.tryAcquire("a", new LockOptions().ttl(time)));
            assertNames("ttl", () -> locks.elect("a", time, (same, term) -> {}));
            assertNames("maxTtl", () -> LockService.open("memory:", new ServiceOptions().maxTtl(time)));
        }
        assertNames("wait", () -> locks.acquire("a", forever.negated()));
        assertNames("slots", () -> locks.tryAcquire("a", new LockOptions().slots(0)));
        assertNames("options", () -> locks.tryAcquire("a", null));
        assertNames("listener", () -> locks.elect("a", null));
        assertNames("uris", () -> LockService.open("nonsense://"));
        assertNames("driftFactor", () -> LockService.open("memory:", new ServiceOptions().driftFactor(Double.NaN)));
        assertNames("maxBacklog", () -> LockService.open("memory:", new ServiceOptions().maxBacklog(0)));
        assertThatThrownBy(() -> LockService.open("memory:", new ServiceOptions().retryDelayMax(forever)))
                .hasMessageStartingWith("retryDelayMax is");
        assertThatThrownBy(() -> locks.tryAcquire("a", new LockOptions().renewEvery(forever))).hasMessageContaining("renewEvery is");
        locks.acquire("a", forever).close();
    }

    @Test
    void namesAreUtf8OnTheServersAndInErrors() throws Exception {
        String name = "Grüße 🔒";
        try (LockHandle lock = locks.acquire(name, LONG)) {
            assertThat(lock.name()).isEqualTo(name);
            assertThat(lock.toString()).doesNotContain(lock.token());
            assertThat(servers.count(name)).isGreaterThan(1);
            assertThatThrownBy(() -> locks.acquire(name, Duration.ZERO)).hasMessageContaining(name)
                    .isInstanceOfSatisfying(LockException.class, error -> assertThat(error.holderRemaining()).isPresent());
        }
    }

    @Test
    void anOutageIsAnExceptionWithEachServersCause() throws Exception {
        locks.acquire("connect", LONG).close();
        servers.signal("KILL", 0);
        servers.signal("KILL", 1);
        assertThatThrownBy(() -> locks.tryAcquire("a")).isInstanceOfSatisfying(LockException.class, error -> {
            assertThat(error.code()).isEqualTo(ErrorCode.NO_QUORUM);
            assertThat(error.reports()).hasSize(3);
        });
    }

    @Test
    void cancellingBesideAGrantLeavesNoLock() throws Exception {
        Random random = new Random(1);
        for (int i = 0; i < 300; i++) {
            LockHandle holder = locks.acquire("a", LONG);
            CompletableFuture<LockHandle> next = locks.acquireAsync("a", LONG);
            holder.closeAsync();
            LockSupport.parkNanos(random.nextInt(500_000));
            if (!next.cancel(false)) {
                next.join().close();
            }
        }
        locks.acquire("a", LONG).close();
    }

    @Test
    void callbacksThatBlockDelayNeitherOperationsNorALoss() throws Exception {
        LockHandle holder = locks.acquire("a", LONG);
        CompletableFuture<Void> lost = locks.acquire("b", LONG, new LockOptions().ttl(Duration.ofSeconds(3))).lost();
        CountDownLatch blocking = new CountDownLatch(20);
        List<CompletableFuture<Void>> readers = Stream.generate(() -> locks.acquireAsync("a", LONG, new LockOptions().shared(true))
                .thenAccept(lock -> {
                    blocking.countDown();
                    lost.join();
                    lock.close();
                })).limit(20).toList();
        holder.close();
        blocking.await();
        servers.delete("b");
        readers.forEach(CompletableFuture::join);
        Servers.until(() -> logged.stream().anyMatch(line -> line.contains("lost")));
    }

    @Test
    void aLossIsReportedOnCloseOfTheServiceButNotAfterARelease() throws Exception {
        LockHandle released = locks.acquire("a", LONG);
        CompletableFuture<Void> never = released.lost();
        released.close();
        assertThatThrownBy(never::join).isInstanceOf(CancellationException.class);
        assertThat(released.lost()).isCancelled();
        CompletableFuture<Void> lost = locks.acquire("b", LONG).lost();
        locks.closeNow();
        assertThat(lost).succeedsWithin(LONG);
    }

    @Test
    void aForgottenHandleKeepsItsLockAndWarns() throws Exception {
        locks.acquire("forgotten", LONG, new LockOptions().ttl(Duration.ofSeconds(3)));
        Servers.until(() -> {
            System.gc();
            return logged.stream().anyMatch(line -> line.contains("forgotten was dropped"));
        });
        assertFails(ErrorCode.CONTENDED, () -> locks.acquire("forgotten", Duration.ofSeconds(4)));
    }

    @Test
    void aLeaderIsInterruptedAtALossAndLeadsAgainOnlyWhenItHasStopped() throws Exception {
        BlockingQueue<String> events = new LinkedBlockingQueue<>();
        try (Election election = locks.elect("e", Duration.ofSeconds(3), (same, term) -> {
            events.add("began");
            try {
                new CountDownLatch(1).await();
            } finally {
                Thread.sleep(300);
                events.add("stopped, leading: " + same.isLeader());
            }
        })) {
            assertThat(events.take()).isEqualTo("began");
            long first = election.term();
            servers.delete("e");
            assertThat(List.of(events.take(), events.take())).containsExactly("stopped, leading: false", "began");
            assertThat(election.term()).isGreaterThan(first);
        }
        assertThat(events.take()).isEqualTo("stopped, leading: false");
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aClosedElectionKeepsOthersOutUntilItsWorkHasStopped(boolean closesItself) throws Exception {
        BlockingQueue<String> events = new LinkedBlockingQueue<>();
        CountDownLatch mayStop = new CountDownLatch(1);
        Election first = locks.elect("e", (same, term) -> {
            events.add("began");
            if (closesItself) {
                same.close();
            }
            assertThatThrownBy(new CountDownLatch(1)::await).isInstanceOf(InterruptedException.class);
            events.add("interrupted, leading: " + same.isLeader());
            mayStop.await();
            events.add("stopped");
        });
        assertThat(events.take()).isEqualTo("began");
        try (Election second = locks.elect("e", (same, term) -> events.add("the next began"))) {
            Future<?> closed = threads.submit(closesItself ? () -> {} : first::close);
            assertThat(events.take()).isEqualTo("interrupted, leading: false");
            assertThat(second.awaitLeadership(Duration.ofMillis(500))).isFalse();
            mayStop.countDown();
            closed.get();
            assertThat(List.of(events.take(), events.take())).containsExactly("stopped", "the next began");
        }
        assertThat(locks.inspect("e").holder()).isEmpty();
    }

    @Test
    void aListenerThatHandlesFailuresEndsTheElectionWithItsError() throws Exception {
        CompletableFuture<Throwable> failed = new CompletableFuture<>();
        Election election = locks.elect("e", new Election.Listener() {
            @Override
            public void elected(Election same, long term) throws IOException {
                throw new IOException("disk full");
            }

            @Override
            public void failed(Throwable error) {
                failed.complete(error);
            }
        });
        assertThat(failed.get()).hasMessage("disk full");
        assertThatThrownBy(() -> election.awaitLeadership(LONG)).hasRootCauseMessage("disk full");
        locks.acquire("e", LONG).close();
    }

    @Test
    void aRefusedCandidateStandsAgainUnlessTheProgramWaitsForIt() throws Exception {
        for (int server = 0; server < 3; server++) {
            servers.command(server, "CONFIG", "SET", "requirepass", "right");
        }
        try (LockService refused = LockService.open(servers.uris())) {
            Election unattended = refused.elect("e", (same, term) -> {});
            assertFails(ErrorCode.REJECTED_BY_SERVER, () -> refused.elect("other", (same, term) -> {}).awaitLeadership(LONG));
            Servers.until(() -> logged.stream().anyMatch(line -> line.contains("stands again")));
            refused.setPassword("right");
            Servers.until(unattended::isLeader);
        }
    }

    @Test
    void closingReleasesTheTermOfAnIdleLeaderBeforeItReturns() throws Exception {
        CompletableFuture<Thread> leader = new CompletableFuture<>();
        locks.elect("e", (same, term) -> leader.complete(Thread.currentThread()));
        leader.get().join();
        locks.close();
        assertThat(servers.count("e")).isLessThan(2);
    }

    @Test
    void closingForAHostLeavesHandlesHeldAndUsable() throws Exception {
        LockHandle lock = locks.acquire("a", LONG, new LockOptions().ttl(Duration.ofSeconds(3)));
        locks.closeForHost();
        assertFails(ErrorCode.CLOSED, () -> locks.tryAcquire("b"));
        try (LockService other = servers.open()) {
            assertFails(ErrorCode.CONTENDED, () -> other.acquire("a", Duration.ofSeconds(4)));
            lock.extend(LONG);
            lock.close();
            assertThat(other.inspect("a").holder()).isEmpty();
        }
    }

    @Test
    void aPasswordProviderIsAskedAndItsMessageStaysSecret() throws Exception {
        for (int server = 0; server < 3; server++) {
            servers.command(server, "CONFIG", "SET", "requirepass", "right");
        }
        try (LockService good = LockService.open(servers.uris(), new ServiceOptions().passwordProvider(node -> "right"));
                LockService bad = LockService.open(servers.uris(), new ServiceOptions().passwordProvider(node -> {
                    throw new IOException("hunter2");
                }))) {
            good.acquire("a", LONG).close();
            assertThatThrownBy(() -> bad.tryAcquire("a")).hasMessageContaining("IOException").hasMessageNotContaining("hunter2");
        }
    }

    @Test
    void everyOrderOfClosingIsSafeWhileOthersCall() throws Exception {
        Random random = new Random(1);
        for (int round = 0; round < 60; round++) {
            LockService service = servers.open();
            LockHandle lock = service.acquire("a" + round, LONG);
            Election election = service.elect("e" + round, (same, term) -> service.close());
            List<Runnable> calls = new ArrayList<>(List.of(service::close, service::close, lock::close, lock::release, lock::detach,
                    lock::toString, election::close, election::term, service::metrics, service::nodes, () -> lock.extend(LONG),
                    () -> lock.lost().handle((value, error) -> null).join(), () -> service.mutex("m").tryLock(),
                    () -> service.acquireAsync("b", LONG).handle((value, error) -> null).join()));
            Collections.shuffle(calls, random);
            for (Future<?> call : calls.stream().map(threads::submit).toList()) {
                try {
                    call.get();
                } catch (ExecutionException refused) {
                    assertThat(refused).hasCauseInstanceOf(LockException.class);
                }
            }
            calls.forEach(call -> CompletableFuture.runAsync(call, Runnable::run).exceptionally(error -> {
                assertThat(error).hasCauseInstanceOf(LockException.class);
                return null;
            }).join());
        }
    }
}
