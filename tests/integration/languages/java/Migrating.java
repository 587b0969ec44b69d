package migrating;

import java.time.Duration;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.springframework.beans.BeansException;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.ComponentScan;
import org.springframework.data.redis.core.StringRedisTemplate;
import org.springframework.stereotype.Component;
import quorumlock.Job;
import quorumlock.LockHandle;
import quorumlock.LockService;

/** Starts once for each argument, which is a list of properties, and prints whether Spring Data sees the key of a lock. */
@EnableAutoConfiguration
@ComponentScan
public class Migrating {
    /** Makes Spring parse a class file of the core jar. */
    @Component
    static class Report implements Job<RuntimeException> {
        @Override
        public void run(LockHandle lock) {}
    }

    public static void main(String[] settings) throws Exception {
        for (String each : settings) {
            try {
                start(each);
            } catch (BeansException refusal) {
                Matcher remedy = Pattern.compile("quorumlock.spring-data-database=\\d+").matcher(refusal.getMessage());
                System.out.println("sees the lock: refused");
                if (remedy.find()) {
                    start(each + " --" + remedy.group());
                }
            }
        }
    }

    private static void start(String properties) throws Exception {
        try (ConfigurableApplicationContext context = SpringApplication.run(Migrating.class, properties.split(" "));
                LockHandle lock = context.getBean(LockService.class).acquire("shared", Duration.ofSeconds(30))) {
            System.out.println("sees the lock: " + context.getBean(StringRedisTemplate.class).hasKey(lock.name()));
        }
    }
}
