package quorumlock;

import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ForkJoinPool;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Who gets the lock of an asynchronous acquire, and who hears of its loss. */
class FuturesTest extends WithServers {
    private static final LockOptions BRIEF = new LockOptions().ttl(Duration.ofSeconds(3));

    private static void timesOut(CompletableFuture<?> stage) {
        assertThatThrownBy(stage.orTimeout(1, MILLISECONDS)::join).hasCauseInstanceOf(TimeoutException.class);
    }

    /** Returns the future of a waiter that was first in the line when the holder left. */
    private CompletableFuture<LockHandle> passedOver(String name, Consumer<CompletableFuture<LockHandle>> leave) throws Exception {
        LockHandle holder = locks.acquire(name, LONG);
        CompletableFuture<LockHandle> waiter = locks.acquireAsync(name, LONG);
        leave.accept(waiter);
        holder.close();
        locks.acquire(name, LONG).close();
        return waiter;
    }

    @Test
    void aLockThatArrivesAfterItsCallerHasLeftIsReleasedWithoutAGarbageCollection() throws Exception {
        Map<String, Consumer<CompletableFuture<LockHandle>>> ways = Map.of(
                "compose", future -> timesOut(future.thenCompose(LockHandle::closeAsync)),
                "cancel", future -> future.thenAcceptAsync(LockHandle::close).cancel(true),
                "default", future -> future.handle((lock, error) -> 1).completeOnTimeout(2, 1, MILLISECONDS).join(),
                "two timeouts", future -> timesOut(future.orTimeout(600_000, MILLISECONDS).thenAccept(LockHandle::close)),
                "copy", future -> timesOut(future.copy()),
                "fallback", future -> timesOut(future.exceptionally(error -> null).thenAccept(LockHandle::close)),
                "combine", future -> timesOut(future.thenCombine(CompletableFuture.completedFuture(1), (lock, one) -> one)),
                "either", future -> {
                    CompletableFuture<LockHandle> timer = new CompletableFuture<>();
                    future.acceptEither(timer, lock -> {});
                    timer.completeExceptionally(new TimeoutException());
                },
                "get", future -> assertThatThrownBy(() -> future.get(1, MILLISECONDS)).isInstanceOf(TimeoutException.class));
        List<Object> reachable = new ArrayList<>();
        for (String way : ways.keySet()) {
            reachable.add(passedOver(way, ways.get(way)));
        }
        assertThat(reachable).hasSameSizeAs(ways.keySet());
    }

    @Test
    void aCallerThatComesBackStillGetsTheLock() throws Exception {
        List<Function<CompletableFuture<LockHandle>, LockHandle>> ways = List.of(CompletableFuture::join,
                future -> future.thenApply(lock -> lock).join(), future -> (LockHandle) CompletableFuture.anyOf(future).join(),
                future -> Stream.generate(() -> future.getNow(null)).filter(lock -> lock != null).findFirst().orElseThrow());
        for (Function<CompletableFuture<LockHandle>, LockHandle> way : ways) {
            try (LockHandle lock = way.apply(passedOver("a", future -> timesOut(future.copy())))) {
                assertThat(locks.inspect("a").holder()).contains(lock.token());
            }
        }
        CompletableFuture<Void> late = CompletableFuture.allOf(passedOver("a", future -> timesOut(future.copy())));
        locks.closeNow();
        late.exceptionally(closed -> null).join();
    }

    @Test
    void aLockThatNoCodeReceivedExpiresOnceItIsGarbage() throws Exception {
        List<Runnable> queue = new ArrayList<>();
        CompletableFuture<LockHandle> granted = locks.acquireAsync("queued", LONG, BRIEF);
        Servers.until(() -> locks.inspect("queued").holder().isPresent());
        timesOut(granted.thenAcceptAsync(LockHandle::close, queue::add));
        queue.forEach(Runnable::run);
        queue.clear();
        granted = null;

        LockHandle holder = locks.acquire("dropped", LONG);
        locks.acquireAsync("dropped", LONG, BRIEF);
        Thread.sleep(600);
        holder.close();
        Servers.until(() -> locks.inspect("dropped").holder().isPresent());
        Servers.until(() -> {
            System.gc();
            return locks.inspect("queued").holder().isEmpty() && locks.inspect("dropped").holder().isEmpty();
        });
    }

    @Test
    void aLockThatTheProgramKnowsOfStaysRenewed() throws Exception {
        Map<String, Function<CompletableFuture<LockHandle>, CompletableFuture<?>>> ways = Map.of(
                "run", future -> future.thenRun(() -> {}),
                "accept", future -> future.thenAcceptAsync(lock -> {}),
                "join", future -> CompletableFuture.runAsync(future::join, threads),
                "all", future -> CompletableFuture.allOf(future),
                "both", future -> future.runAfterBoth(CompletableFuture.completedFuture(1), () -> {}),
                "inner", future -> CompletableFuture.completedFuture(1).thenCompose(one -> future).thenRun(() -> {}));
        for (String way : ways.keySet()) {
            LockHandle holder = locks.acquire(way, LONG);
            CompletableFuture<LockHandle> future = locks.acquireAsync(way, LONG, BRIEF);
            timesOut(future.thenAccept(LockHandle::close));
            CompletableFuture<?> received = ways.get(way).apply(future);
            holder.close();
            received.join();
        }
        CompletableFuture.allOf(locks.acquireAsync("free", LONG, BRIEF)).join();
        System.gc();
        assertFails(ErrorCode.CONTENDED, () -> locks.acquire("free", Duration.ofSeconds(4)));
        assertThat(ways.keySet()).allSatisfy(way -> assertThat(locks.inspect(way).holder()).as(way).isPresent());
    }

    @Test
    void aScopedLockLastsAsLongAsItsStageWhateverHappensToTheResult() throws Exception {
        CompletableFuture<String> work = new CompletableFuture<>();
        CountDownLatch began = new CountDownLatch(1);
        CompletableFuture<String> first = locks.withLockAsync("a", LONG, lock -> {
            began.countDown();
            return work;
        });
        began.await();
        timesOut(first);
        timesOut(locks.withLockAsync("a", LONG, lock -> new CompletableFuture<>()));
        assertThat(locks.tryAcquire("a")).isEmpty();
        work.complete("late");
        assertThat(locks.withLockAsync("a", LONG, lock -> CompletableFuture.completedFuture(lock.isHeld())).join()).isTrue();
        assertThat(locks.inspect("a").holder()).isEmpty();
    }

    @Test
    void aScopedLockReportsTheFailureOfItsWorkOrElseItsLoss() throws Exception {
        assertThatThrownBy(locks.withLockAsync("a", LONG, lock -> CompletableFuture.failedFuture(new IOException("own")))::join)
                .hasRootCauseMessage("own");
        assertThatThrownBy(locks.withLockAsync("a", LONG, lock -> null)::join).hasMessageContaining("work returned null");
        assertThatThrownBy(locks.withLockAsync("a", LONG, null)::join).hasCauseInstanceOf(IllegalArgumentException.class);
        assertThat(locks.inspect("a").holder()).isEmpty();
        CompletableFuture<Void> lost = locks.withLockAsync("b", LONG, BRIEF, LockHandle::lost);
        servers.delete("b");
        assertThatThrownBy(lost::join).cause().hasFieldOrPropertyWithValue("code", ErrorCode.LOST);
    }

    private static long usedMemory() {
        System.gc();
        return Runtime.getRuntime().totalMemory() - Runtime.getRuntime().freeMemory();
    }

    @Test
    void askingForALossKeepsNoMemoryAndForgetsNobody() throws Exception {
        LockHandle lock = locks.acquire("a", LONG, new LockOptions().ttl(Duration.ofSeconds(6)));
        Mutex mutex = locks.mutex("m");
        mutex.lock();
        CompletableFuture<Void> kept = lock.lost();
        CompletableFuture<Void> stage = lock.lost().thenRun(() -> {});
        CompletableFuture<Object> stranger = CompletableFuture.anyOf(lock.lost());
        lock.lost().cancel(false);
        long before = usedMemory();
        for (int i = 0; i < 300_000; i++) {
            assertThat(lock.lost().isDone() || i % 4 == 0 && mutex.lost().isDone()).isFalse();
        }
        assertThat(usedMemory() - before).isLessThan(3_000_000);
        mutex.unlock();
        servers.delete("a");
        assertThat(List.of(kept, stage, stranger)).allSatisfy(future -> assertThat(future).succeedsWithin(LONG));
    }

    @Test
    void theLossOfAForgottenHandleIsStillALoss() throws Exception {
        List<CompletableFuture<Void>> losses = new ArrayList<>();
        for (int i = 0; i < 50; i++) {
            losses.add(locks.acquire("a" + i, LONG, new LockOptions().ttl(Duration.ofSeconds(2)).renew(false)).lost());
        }
        System.gc();
        assertThat(losses).allSatisfy(loss -> assertThat(loss).succeedsWithin(LONG));
    }

    @Test
    void aLossIsReportedWhileTheCommonPoolIsStarved() throws Exception {
        CountDownLatch heard = new CountDownLatch(2);
        for (int i = 0; i < 4 * ForkJoinPool.getCommonPoolParallelism(); i++) {
            ForkJoinPool.commonPool().submit(() -> heard.await(LONG.toMillis(), MILLISECONDS));
        }
        LockHandle lock = locks.acquire("a", LONG, BRIEF);
        lock.lost().thenRun(heard::countDown);
        CompletableFuture<String> thread = lock.lost().thenApplyAsync(nothing -> {
            heard.countDown();
            return Thread.currentThread().getName();
        });
        servers.delete("a");
        assertThat(thread.join()).startsWith("quorumlock");
        heard.await();
    }
}
