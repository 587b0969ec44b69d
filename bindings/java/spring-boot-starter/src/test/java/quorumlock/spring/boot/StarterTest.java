package quorumlock.spring.boot;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.logging.Logger;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.autoconfigure.data.redis.RedisConnectionDetails;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.core.env.MapPropertySource;
import org.springframework.core.env.SystemEnvironmentPropertySource;
import org.springframework.integration.support.locks.ExpirableLockRegistry;
import quorumlock.ErrorCode;
import quorumlock.LockHandle;
import quorumlock.LockService;
import quorumlock.RestartGuard;

/** The properties and beans, with Spring Boot 3. tests/integration/test_java.py runs real applications with both versions. */
class StarterTest {
    private static final Logger LOGGER = Logger.getLogger("quorumlock");

    private final List<String> warnings = new CopyOnWriteArrayList<>();
    private final ApplicationContextRunner runner = new ApplicationContextRunner()
            .withConfiguration(AutoConfigurations.of(QuorumlockAutoConfiguration.class)).withPropertyValues("quorumlock.nodes=memory:");

    @BeforeEach
    void listen() {
        LOGGER.setFilter(line -> line.getMessage().contains("memory:") || !warnings.add(line.getMessage()));
    }

    @ParameterizedTest
    @CsvSource({"500ms,PT0.5S", "5 min,PT5M", "1.5h,PT1H30M", "1h30m,PT1H30M", "7d,P7D", "2 weeks,P14D", "PT30S,PT30S", "P1W,P7D",
            "${other},PT1H1S"})
    void eachSpellingOfATimeWorks(String text, Duration time) {
        runner.withPropertyValues("other=1h 1s", "quorumlock.max-ttl=100ms", "quorumlock.fence_retention=" + text)
                .run(context -> assertThat(context.getBean(QuorumlockProperties.class).getFenceRetention()).isEqualTo(time));
        assertThat(warnings).isEmpty();
    }

    @ParameterizedTest
    @ValueSource(strings = {"1.5", "1h30", "30m1h", "P1M", "1 month", "soon", "1,5h"})
    void otherTextsAreNoTimes(String text) {
        runner.withPropertyValues("quorumlock.max-ttl=" + text)
                .run(context -> assertThat(context).getFailure().hasStackTraceContaining("quorumlock.max-ttl"));
    }

    @ParameterizedTest
    @CsvSource({"auto,AUTOMATIC", "automatic,AUTOMATIC", "strict,STRICT", "off,OFF"})
    void eachSpellingOfTheGuardWorks(String text, RestartGuard guard) {
        runner.withPropertyValues("quorumlock.restart-guard=" + text)
                .run(context -> assertThat(context.getBean(QuorumlockProperties.class).getRestartGuard()).isEqualTo(guard));
    }

    @Test
    void whatSpringWouldMisreadOrIgnoreGetsAWarning() {
        runner.withPropertyValues("quorumlock.max-ttl=120", "quorumlock.min-validity=0", "quorumlock.restart-gaurd=strict",
                "quorumlock.enabled=true", "quorumlock.shedlock.prefix=a", "quorumlock.nodes[0]=memory:")
                .withInitializer(context -> context.getEnvironment().getPropertySources().addLast(new SystemEnvironmentPropertySource(
                        "own-systemEnvironment",
                        Map.of("QUORUMLOCK_PERFIX", "a", "QUORUMLOCK_CONFIG", "b", "QUORUMLOCK_MAX_BACKLOG", "99"))))
                .run(context -> assertThat(context.getBean(QuorumlockProperties.class).getMaxTtl()).hasMillis(120));
        assertThat(warnings).containsExactlyInAnyOrder(
                "quorumlock.max-ttl=120 has no unit, so it means milliseconds; write 120ms or 120s",
                "quorumlock.restart-gaurd is not a property of quorumlock, and is ignored; did you mean quorumlock.restart-guard?",
                "quorumlock.shedlock.prefix is not a property of quorumlock, and is ignored; did you mean quorumlock.shedlock-prefix?",
                "QUORUMLOCK_PERFIX is not a property of quorumlock, and is ignored; did you mean quorumlock.prefix?");
    }

    @ParameterizedTest
    @CsvSource({"max-ttl,2d", "retry-delay-max,1ms", "drift-factor,2", "prefix,a*", "client-name,a b", "nodes,nonsense://",
            "registry-ttl,1ms"})
    void anErrorNamesTheProperty(String name, String value) {
        runner.withPropertyValues("quorumlock." + name + "=" + value)
                .run(context -> assertThat(context).getFailure().rootCause().hasMessageContaining("quorumlock." + name));
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            port=6380                                                  | redis+auto://localhost:6380
            host=::1 database=2 username=u password=p@/+ ssl.enabled=true | rediss+auto://u:p%40%2F%2B@[::1]:6379/2
            url=rediss://p%40@a.invalid/3 password=other database=1      | rediss+auto://:p%40@a.invalid/3
            cluster.nodes=a.invalid:1,b.invalid:2 database=1             | redis+auto://a.invalid:1,b.invalid:2
            masterreplica.nodes[0]=a.invalid:1 masterreplica.nodes[1]=::1:2 | redis+auto://a.invalid:1,[::1]:2
            sentinel.master=m sentinel.nodes=a.invalid:1 sentinel.password=s& database=1 \
                | redis+sentinel://a.invalid:1/m/1?sentinel_password=s%26
            """)
    void thePropertiesOfSpringDataBecomeOneNode(String properties, String uri) {
        new ApplicationContextRunner()
                .withPropertyValues(("spring.data.redis." + properties.replace(" ", " spring.data.redis.")).split(" "))
                .run(context -> assertThat(new SpringDataRedis(context).uri()).isEqualTo(uri));
    }

    @Test
    void springDataIsRefusedWithoutItsPasswordWhereItWouldBeMisread() {
        ApplicationContextRunner sharing = runner.withPropertyValues("quorumlock.nodes=", "quorumlock.use-spring-data-redis=true");
        sharing.withPropertyValues("spring.data.redis.url=redis://:hunter2 @").run(context -> assertThat(context).getFailure()
                .hasMessageContaining("spring.data.redis.url").hasMessageNotContaining("hunter2"));
        sharing.withPropertyValues("spring.data.redis.url=unusable").withBean("container", RedisConnectionDetails.class,
                () -> new RedisConnectionDetails() {}).run(context -> assertThat(context).getFailure().hasMessageContaining("container"));
    }

    @Test
    void theRegistryIsExpirable() {
        runner.run(context -> {
            ExpirableLockRegistry registry = context.getBean(ExpirableLockRegistry.class);
            registry.obtain("a").lock();
            registry.expireUnusedOlderThan(0);
            assertThat(context.getBean(LockService.class).tryAcquire("a")).isEmpty();
            registry.obtain("a").unlock();
        });
    }

    static class OwnService {
        @Bean
        LockService own() {
            return LockService.open("memory:");
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aHandleOutlivesTheContextWhoeverDeclaredTheService(boolean own) throws Exception {
        AnnotationConfigApplicationContext context = new AnnotationConfigApplicationContext();
        context.getEnvironment().getPropertySources().addFirst(new MapPropertySource("test", Map.of("quorumlock.nodes", "memory:")));
        if (own) {
            context.register(OwnService.class);
        }
        context.register(QuorumlockAutoConfiguration.class);
        context.refresh();
        LockService locks = context.getBean(LockService.class);
        try (LockHandle lock = locks.acquire("a", Duration.ofMinutes(1))) {
            context.close();
            assertThatThrownBy(() -> locks.tryAcquire("b")).hasFieldOrPropertyWithValue("code", ErrorCode.CLOSED);
            assertThat(lock.isHeld()).isTrue();
        }
    }
}
