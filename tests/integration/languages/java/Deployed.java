package deployed;

import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.locks.LockSupport;
import net.javacrumbs.shedlock.core.LockProvider;
import net.javacrumbs.shedlock.spring.annotation.EnableSchedulerLock;
import net.javacrumbs.shedlock.spring.annotation.SchedulerLock;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.ApplicationRunner;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.boot.autoconfigure.condition.ConditionalOnProperty;
import org.springframework.context.annotation.Bean;
import org.springframework.integration.support.locks.LockRegistry;
import org.springframework.scheduling.annotation.EnableScheduling;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.scheduling.concurrent.ThreadPoolTaskExecutor;
import quorumlock.LockHandle;
import quorumlock.LockService;
import quorumlock.ServiceOptions;
import quorumlock.shedlock.QuorumLockProvider;

/** Works under four kinds of lock until the file "stop" exists, and prints the time of each step. */
@SpringBootApplication
@EnableScheduling
@EnableSchedulerLock(defaultLockAtMostFor = "6h")
public class Deployed {
    public static void main(String[] arguments) {
        SpringApplication.run(Deployed.class, arguments);
    }

    private static void work(String kind) {
        do {
            System.out.println("works " + kind + " " + System.currentTimeMillis());
            Thread.interrupted();
            LockSupport.parkNanos(50_000_000);
        } while (!Files.exists(Path.of("stop")));
    }

    /** It comes before the service, so Spring destroys it later. */
    @Bean
    ThreadPoolTaskExecutor pool(@Value("${patience}") int seconds) {
        ThreadPoolTaskExecutor pool = new ThreadPoolTaskExecutor();
        pool.setCorePoolSize(2);
        pool.setWaitForTasksToCompleteOnShutdown(true);
        pool.setAwaitTerminationSeconds(seconds);
        return pool;
    }

    @Bean
    @ConditionalOnProperty("own-beans")
    LockService ownService() {
        return LockService.open("", new ServiceOptions().maxTtl(Duration.ofSeconds(4)));
    }

    @Bean
    @ConditionalOnProperty("own-beans")
    LockProvider wrappedProvider(LockService locks) {
        return new QuorumLockProvider(locks)::lock;
    }

    @Scheduled(fixedDelay = 100)
    @SchedulerLock(name = "task", lockAtLeastFor = "1s")
    public void task() {
        work("task");
    }

    @Bean
    ApplicationRunner others(ThreadPoolTaskExecutor pool, LockService locks, LockRegistry registry) {
        return arguments -> {
            locks.elect("leader", (election, term) -> work("leader"));
            pool.submit(() -> {
                registry.obtain("mutex").lock();
                work("mutex");
                registry.obtain("mutex").unlock();
            });
            pool.submit(() -> {
                try (LockHandle lock = locks.acquire("handle", Duration.ofHours(1))) {
                    work(lock.name());
                }
                return null;
            });
        };
    }
}
