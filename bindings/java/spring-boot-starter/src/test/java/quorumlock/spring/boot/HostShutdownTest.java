package quorumlock.spring.boot;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.beans.factory.DisposableBean;
import org.springframework.beans.factory.support.RootBeanDefinition;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.context.support.GenericApplicationContext;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;
import org.springframework.scheduling.concurrent.ThreadPoolTaskExecutor;
import quorumlock.ErrorCode;
import quorumlock.JobOptions;
import quorumlock.LockHandle;
import quorumlock.LockService;
import quorumlock.Run;

/** What becomes of the application's work when the context closes. */
class HostShutdownTest {
    private static final Duration HOUR = Duration.ofHours(1);
    /** Less than the 30 s for which Spring waits for an executor. */
    private static final Duration SOON = Duration.ofSeconds(20);

    private final ApplicationContextRunner runner = new ApplicationContextRunner()
            .withConfiguration(AutoConfigurations.of(QuorumlockAutoConfiguration.class)).withPropertyValues("quorumlock.nodes=memory:");
    private final ApplicationContextRunner waiting = runner.withPropertyValues("quorumlock.shutdown-timeout=1m");

    private static Future<?> inBackground(Runnable task) {
        FutureTask<?> future = new FutureTask<>(task, null);
        new Thread(future).start();
        return future;
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void workKeepsItsBeansAndGetsANestedLock(boolean ownService) {
        List<String> steps = new CopyOnWriteArrayList<>();
        LettuceConnectionFactory redis = new LettuceConnectionFactory("a.invalid", 1);
        (ownService ? waiting.withBean(LockService.class, () -> LockService.open("memory:")) : waiting)
                .withBean(LettuceConnectionFactory.class, () -> redis)
                .withBean("database", DisposableBean.class, () -> () -> steps.add("database closed")).run(context -> {
                    LockService locks = context.getBean(LockService.class);
                    LockHandle order = locks.acquire("order", HOUR);
                    Future<?> closing = inBackground(context::close);
                    Thread.sleep(500);
                    try (order; LockHandle stock = locks.acquire("stock", HOUR)) {
                        assertThat(redis.isRunning()).isTrue();
                        steps.add("saved " + stock.name());
                    }
                    assertThat(closing).succeedsWithin(SOON);
                });
        assertThat(steps).containsExactly("saved stock", "database closed");
    }

    @Test
    void aLeaderDoesNotDelayTheStop() {
        waiting.run(context -> {
            assertThat(context.getBean(LockService.class).elect("scheduler", (election, term) -> Thread.sleep(HOUR.toMillis()))
                    .awaitLeadership(SOON)).isTrue();
            assertThat(inBackground(context::close)).succeedsWithin(SOON);
        });
    }

    @Test
    void workThatOutlastsTheFirstWaitGetsTheWholeTimeoutAgain() {
        CompletableFuture<Long> destroyed = new CompletableFuture<>();
        runner.withPropertyValues("quorumlock.shutdown-timeout=1s")
                .withBean("database", DisposableBean.class, () -> () -> destroyed.complete(System.nanoTime())).run(context -> {
                    try (LockHandle lock = context.getBean(LockService.class).acquire("slow", HOUR)) {
                        context.close();
                        assertThat(Duration.ofNanos(System.nanoTime() - destroyed.join())).isGreaterThan(Duration.ofMillis(900));
                        assertThat(lock.isHeld()).isTrue();
                    }
                });
    }

    @Test
    void allServicesShareTheTimeout() throws InterruptedException {
        HostShutdown shutdown = new HostShutdown();
        shutdown.setTimeout(Duration.ofSeconds(1));
        shutdown.postProcessMergedBeanDefinition(new RootBeanDefinition(), LockService.class, "locks");
        List<LockHandle> held = new ArrayList<>();
        for (int i = 0; i <= SOON.toSeconds(); i++) {
            LockService locks = LockService.open("memory:");
            held.add(locks.acquire("slow", HOUR));
            shutdown.postProcessBeforeDestruction(locks, "locks");
        }
        assertThat(inBackground(shutdown::destroy)).succeedsWithin(SOON);
        assertThat(held).allMatch(LockHandle::isHeld);
        held.forEach(LockHandle::close);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aStandbyEndsAndTheQueuedJobAfterItRuns(boolean parallel) {
        JobOptions options = parallel ? new JobOptions().runKey("march").parallel(true) : new JobOptions();
        ThreadPoolTaskExecutor pool = new ThreadPoolTaskExecutor();
        pool.setWaitForTasksToCompleteOnShutdown(true);
        pool.setAwaitTerminationSeconds(60);
        runner.withBean(ThreadPoolTaskExecutor.class, () -> pool).run(context -> {
            LockService locks = context.getBean(LockService.class);
            locks.once("report", HOUR, options, running -> {
                Future<Run> standby = pool.submit(() -> locks.once("report", HOUR, options, lock -> {}));
                Future<Run> queued = pool.submit(() -> locks.once("mail", HOUR, lock -> {}));
                assertThat(inBackground(context::close)).succeedsWithin(SOON);
                assertThatThrownBy(standby::get).cause().hasFieldOrPropertyWithValue("code", ErrorCode.CLOSED);
                assertThat(queued.get().ran()).isTrue();
            });
        });
    }

    @Test
    void neitherAPauseNorTheEndOfAChildContextEndsAStandby() {
        waiting.run(context -> {
            LockService locks = context.getBean(LockService.class);
            try (GenericApplicationContext child = new GenericApplicationContext(context.getSourceApplicationContext())) {
                child.refresh();
            }
            context.stop();
            context.start();
            Callable<Run> standby = () -> locks.once("report", HOUR, new JobOptions().waitUpTo(Duration.ofMillis(300)), lock -> {});
            locks.once("report", HOUR,
                    running -> assertThatThrownBy(standby::call).hasFieldOrPropertyWithValue("code", ErrorCode.CONTENDED));
        });
    }
}
