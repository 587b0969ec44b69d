package migrating;

import java.time.Duration;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.data.redis.core.StringRedisTemplate;
import quorumlock.LockHandle;
import quorumlock.LockService;

/** Starts once for each argument, which is a list of properties, and prints whether Spring Data sees the key of a lock. */
@EnableAutoConfiguration
public class Migrating {
    public static void main(String[] settings) throws Exception {
        for (String each : settings) {
            try (ConfigurableApplicationContext context = SpringApplication.run(Migrating.class, each.split(" "));
                    LockHandle lock = context.getBean(LockService.class).acquire("shared", Duration.ofSeconds(30))) {
                System.out.println("sees the lock: " + context.getBean(StringRedisTemplate.class).hasKey(lock.name()));
            }
        }
    }
}
