package quorumlock;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.locks.ReadWriteLock;
import java.util.stream.IntStream;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.Test;

class MutexTest extends WithServers {
    private int unguarded;

    private Thread waiting(Runnable task) throws Exception {
        Thread thread = new Thread(task);
        thread.start();
        Servers.until(() -> locks.inspect("m").waiting().orElse(0) > 0);
        return thread;
    }

    @Test
    void anInterruptAndAPassedDeadlineDoNotWaitForAStall() throws Exception {
        try (LockService patient = LockService.open(servers.uris(), new ServiceOptions().outageGrace(Duration.ofMinutes(1)))) {
            Mutex mutex = patient.mutex("m");
            assertThat(mutex.tryLock(-1, TimeUnit.NANOSECONDS)).isTrue();
            servers.signal("STOP", 0);
            servers.signal("STOP", 1);
            long began = System.nanoTime();
            Thread.currentThread().interrupt();
            mutex.unlock();
            assertThat(Thread.interrupted()).isTrue();
            assertFails(ErrorCode.NO_QUORUM, () -> patient.mutex("n").tryLock(-1, TimeUnit.SECONDS));
            assertThat(Duration.ofNanos(System.nanoTime() - began)).isLessThan(Duration.ofSeconds(10));
            servers.signal("CONT", 0);
            servers.signal("CONT", 1);
            Servers.until(() -> servers.count("m") == 0);
        }
    }

    @Test
    void threadsOfTwoServicesTakeTurnsWithGrowingFences() throws Exception {
        List<Long> fences = new ArrayList<>();
        try (LockService other = servers.open()) {
            List<Callable<Void>> tasks = IntStream.range(0, 8).<Callable<Void>>mapToObj(i -> () -> {
                for (int turn = 0; turn < 25; turn++) {
                    Mutex mutex = (i % 2 == 0 ? locks : other).mutex("m");
                    mutex.lock();
                    int before = unguarded;
                    fences.add(mutex.fence());
                    Thread.sleep(1);
                    unguarded = before + 1;
                    mutex.unlock();
                }
                return null;
            }).toList();
            for (Future<Void> task : threads.invokeAll(tasks)) {
                task.get();
            }
        }
        assertThat(unguarded).isEqualTo(200);
        assertThat(fences).isSorted().doesNotHaveDuplicates();
    }

    @Test
    void aTimedTryNeverGivesUpEarly() throws Exception {
        try (LockService other = servers.open()) {
            Mutex holder = other.mutex("m");
            holder.lock();
            ReadWriteLock both = locks.readWriteMutex("m");
            for (long millis : new long[] {50, 1, 10, 11, 50}) {
                Duration time = Duration.ofMillis(millis);
                List<Callable<Boolean>> tries = List.of(() -> both.writeLock().tryLock(millis, TimeUnit.MILLISECONDS),
                        () -> both.readLock().tryLock(millis, TimeUnit.MILLISECONDS), () -> locks.mutex("m").tryLockFor(time, LONG));
                for (Callable<Boolean> each : tries) {
                    long began = System.nanoTime();
                    assertThat(each.call()).isFalse();
                    assertThat(Duration.ofNanos(System.nanoTime() - began)).isGreaterThanOrEqualTo(time);
                }
            }
            holder.unlock();
        }
    }

    @Test
    void onlyTheOwnerReentersAndUnlocks() throws Exception {
        Mutex mutex = locks.mutex("m");
        mutex.lock();
        assertThat(locks.mutex("m").tryLock()).isTrue();
        assertThat(mutex.getHoldCount()).isEqualTo(2);
        assertThat(threads.submit(() -> mutex.tryLock(-1, TimeUnit.DAYS) || mutex.isHeldByCurrentThread()).get()).isFalse();
        assertThatThrownBy(threads.submit(mutex::unlock)::get).hasCauseInstanceOf(IllegalMonitorStateException.class);
        mutex.unlock();
        CompletableFuture<Void> lost = mutex.lost();
        mutex.unlock();
        assertThatThrownBy(lost::join).isInstanceOf(CancellationException.class);
        assertThatThrownBy(mutex::unlock).isInstanceOf(IllegalMonitorStateException.class);
        assertThatThrownBy(mutex::fence).isInstanceOf(IllegalMonitorStateException.class);
        assertThatThrownBy(mutex::newCondition).isInstanceOf(UnsupportedOperationException.class);
    }

    @Test
    void anEarlierInterruptStopsOnlyTheInterruptibleCalls() {
        Mutex mutex = locks.mutex("m");
        for (ThrowingCallable call : List.<ThrowingCallable>of(mutex::lockInterruptibly, () -> mutex.tryLock(0, TimeUnit.SECONDS))) {
            Thread.currentThread().interrupt();
            assertThatThrownBy(call).isInstanceOf(InterruptedException.class);
            assertThat(Thread.interrupted() || mutex.isHeldByCurrentThread()).isFalse();
        }
        Thread.currentThread().interrupt();
        mutex.lock();
        assertThat(mutex.tryLock()).isTrue();
        mutex.unlock();
        mutex.unlock();
        assertThat(Thread.interrupted()).isTrue();
        assertThat(locks.inspect("m").holder()).isEmpty();
    }

    @Test
    void anInterruptEndsAnInterruptibleWaitAndLeavesNothing() throws Exception {
        try (LockService other = servers.open()) {
            LockHandle holder = other.acquire("m", LONG);
            FutureTask<Boolean> task = new FutureTask<>(() -> locks.mutex("m").tryLock(Long.MAX_VALUE, TimeUnit.DAYS));
            waiting(task).interrupt();
            assertThatThrownBy(task::get).hasCauseInstanceOf(InterruptedException.class);
            holder.close();
            other.acquire("m", LONG).close();
        }
    }

    @Test
    void lockWaitsThroughAnInterruptAndKeepsIt() throws Exception {
        try (LockService other = servers.open()) {
            LockHandle holder = other.acquire("m", LONG);
            FutureTask<Boolean> task = new FutureTask<>(() -> {
                locks.mutex("m").lock();
                return Thread.interrupted() && locks.mutex("m").isHeldByCurrentThread();
            });
            waiting(task).interrupt();
            assertThatThrownBy(() -> task.get(200, TimeUnit.MILLISECONDS)).isInstanceOf(TimeoutException.class);
            holder.close();
            assertThat(task.get()).isTrue();
        }
    }

    private Mutex lostAfter(int holds) throws Exception {
        Mutex mutex = locks.mutex("m", new LockOptions().ttl(Duration.ofSeconds(3)));
        for (int i = 0; i < holds; i++) {
            mutex.lock();
        }
        servers.delete("m");
        mutex.lost().get();
        return mutex;
    }

    @Test
    void aLossEndsAllHoldsAndTheLastUnlockReportsIt() throws Exception {
        Mutex mutex = lostAfter(2);
        assertFails(ErrorCode.LOST, mutex::lock);
        assertFails(ErrorCode.LOST, mutex::tryLock);
        mutex.unlock();
        assertFails(ErrorCode.LOST, () -> mutex.tryLock(60, TimeUnit.SECONDS));
        assertFails(ErrorCode.LOST, mutex::unlock);
        assertThatThrownBy(mutex::unlock).isInstanceOf(IllegalMonitorStateException.class);
        mutex.lock();
        assertThat(mutex.getHoldCount()).isOne();
    }

    @Test
    void aThreadThatHasSeenTheLossNeedNotUnlock() throws Exception {
        Mutex mutex = lostAfter(2);
        assertThat(mutex.isHeldByCurrentThread()).isFalse();
        assertThat(mutex.getHoldCount()).isZero();
        mutex.lock();
        assertThat(mutex.getHoldCount()).isOne();
        mutex.unlock();
        assertFails(ErrorCode.LOST, mutex::unlock);
    }

    @Test
    void aWriterBecomesAReaderButNotTheOtherWay() throws Exception {
        ReadWriteLock both = locks.readWriteMutex("m");
        both.writeLock().lock();
        both.readLock().lock();
        assertThat(threads.submit(() -> both.readLock().tryLock()).get()).isFalse();
        both.writeLock().unlock();
        assertThatThrownBy(both.writeLock()::unlock).isInstanceOf(IllegalMonitorStateException.class);
        assertThat(threads.submit(() -> both.readLock().tryLock(60, TimeUnit.SECONDS)).get()).isTrue();
        assertThat(both.writeLock().tryLock()).isFalse();
        assertFails(ErrorCode.WOULD_DEADLOCK, both.writeLock()::lock);
    }

    @Test
    void closingTheServiceEndsWaitsButNoHolds() throws Exception {
        Mutex mutex = locks.mutex("m");
        mutex.lock();
        Future<?> waiter = threads.submit(mutex::lock);
        locks.close();
        assertThatThrownBy(waiter::get).cause().hasFieldOrPropertyWithValue("code", ErrorCode.CLOSED);
        assertThat(mutex.tryLock()).isTrue();
        mutex.unlock();
        assertThat(mutex.isHeldByCurrentThread()).isTrue();
        mutex.unlock();
        assertThat(servers.count("m")).isLessThan(2);
        assertFails(ErrorCode.CLOSED, mutex::lock);
    }

    @Test
    void aLockWithATtlOfItsOwnExpiresAndANestedOneExtendsIt() throws Exception {
        Mutex mutex = locks.mutex("m", new LockOptions().maxHold(LONG));
        mutex.lockFor(Duration.ofSeconds(2));
        mutex.lost().get();
        assertThat(mutex.tryLockFor(LONG, Duration.ofSeconds(20))).isTrue();
        assertThat(threads.submit(() -> mutex.tryLockFor(Duration.ofSeconds(-1), LONG)).get()).isFalse();
        mutex.lockFor(Duration.ofHours(1));
        assertThat(locks.inspect("m").remaining().orElseThrow()).isGreaterThan(Duration.ofMinutes(50));
        assertThatThrownBy(() -> mutex.lockFor(Duration.ofDays(2))).hasMessageContaining("ttl");
        assertThat(mutex.getHoldCount()).isEqualTo(2);
    }
}
