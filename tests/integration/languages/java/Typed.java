package typed;

import java.time.Duration;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.integration.support.locks.DistributedLock;
import org.springframework.integration.support.locks.ExpirableLockRegistry;
import org.springframework.integration.support.locks.LockRegistry;
import quorumlock.LockService;

/** Uses the types of Spring Integration 7, and prints the minutes that each lock has left. */
@EnableAutoConfiguration
public class Typed {
    @Autowired
    LockRegistry<DistributedLock> registry;
    @Autowired
    ExpirableLockRegistry<DistributedLock> expirable;
    @Autowired
    LockService locks;

    public static void main(String[] arguments) throws Exception {
        try (ConfigurableApplicationContext context = SpringApplication.run(Typed.class, arguments)) {
            context.getBean(Typed.class).use();
        }
    }

    private void use() throws InterruptedException {
        registry.obtain("a").lock(Duration.ofMinutes(10));
        boolean locked = expirable.obtain("b").tryLock(Duration.ofSeconds(30), Duration.ofMinutes(20));
        System.out.println("minutes " + locked + " " + minutes("a") + " " + minutes("b"));
        registry.obtain("a").unlock();
        expirable.obtain("b").unlock();
    }

    private long minutes(String name) {
        return locks.inspect(name).remaining().orElseThrow().plusSeconds(59).toMinutes();
    }
}
