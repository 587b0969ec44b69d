package sharing;

import java.time.Duration;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.context.ConfigurableApplicationContext;
import quorumlock.LockService;

/** Leaves the lock "shared" on the server that its properties name. */
@EnableAutoConfiguration
public class Sharing {
    public static void main(String[] arguments) throws Exception {
        try (ConfigurableApplicationContext context = SpringApplication.run(Sharing.class, arguments)) {
            context.getBean(LockService.class).acquire("shared", Duration.ofSeconds(30)).releaseAfter(Duration.ofMinutes(10));
        }
    }
}
