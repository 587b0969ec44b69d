package draining;

import java.time.Duration;
import java.util.stream.IntStream;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.scheduling.annotation.Async;
import org.springframework.scheduling.annotation.EnableAsync;
import quorumlock.LockHandle;
import quorumlock.LockService;

/** Exits while Spring Boot's own pool has a queue of calls that need locks. */
@EnableAutoConfiguration
@EnableAsync
public class Draining {
    @Autowired
    LockService locks;

    public static void main(String[] arguments) {
        IntStream.range(0, 100).forEach(SpringApplication.run(Draining.class, arguments).getBean(Draining.class)::send);
        System.exit(0);
    }

    @Async("applicationTaskExecutor")
    public void send(int mail) {
        try (LockHandle lock = locks.acquire("mail:" + mail, Duration.ofMinutes(1))) {
            Thread.sleep(200);
            System.out.println("sent " + lock.name());
        } catch (InterruptedException interrupt) {
            throw new IllegalStateException(interrupt);
        }
    }
}
