package quorumlock.spring.boot;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.net.InetSocketAddress;
import java.net.Socket;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.logging.Logger;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.beans.factory.DisposableBean;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.autoconfigure.data.redis.RedisAutoConfiguration;
import org.springframework.boot.autoconfigure.data.redis.RedisConnectionDetails;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.core.env.MapPropertySource;
import org.springframework.core.env.SystemEnvironmentPropertySource;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;
import org.springframework.integration.support.locks.ExpirableLockRegistry;
import quorumlock.ErrorCode;
import quorumlock.LockHandle;
import quorumlock.LockService;
import quorumlock.RestartGuard;

/** The properties and beans, with Spring Boot 3. tests/integration/languages/test_java.py runs real applications with both versions. */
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
            "registry-ttl,1ms", "outage-grace,-1s"})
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
        springData(properties).run(context -> assertThat(new SpringDataRedis(context, "4.2.0").uri()).isEqualTo(uri));
    }

    private static ApplicationContextRunner springData(String properties) {
        return new ApplicationContextRunner()
                .withPropertyValues(("spring.data.redis." + properties.replace(" ", " spring.data.redis.")).split(" "));
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            3.4.5     | url=redis://a.invalid/2 database=2                            | redis+auto://a.invalid/2
            3.5.0-RC1 | url=redis://a.invalid database=3                              | redis+auto://a.invalid
            3.5.0     | masterreplica.nodes=b.invalid:1                               | redis+auto://b.invalid:1
            3.5.0     | host=a.invalid masterreplica.nodes=b.invalid:1,a.invalid:6379 | redis+auto://b.invalid:1,a.invalid:6379
            3.0.13    | host=a.invalid ssl=true                                       | rediss+auto://a.invalid:6379
            """)
    void theyMeanWhatTheyMeanToTheRunningVersion(String boot, String properties, String uri) {
        springData(properties).run(context -> assertThat(new SpringDataRedis(context, boot).uri()).isEqualTo(uri));
        assertThat(warnings).isEmpty();
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            url=redis://a.invalid database=3               | spring.data.redis.database. Set quorumlock.spring-data-database=3, or 0
            url=redis://a.invalid/2                        | spring.data.redis.database. Set quorumlock.spring-data-database=0, or 2
            host=a.invalid masterreplica.nodes=b.invalid:1 | set quorumlock.nodes
            """)
    void anUpgradeNeverMovesTheLocks(String properties, String remedy) {
        springData(properties).run(context -> assertThatThrownBy(new SpringDataRedis(context, "3.4.5")::uri).hasMessageContaining(remedy));
    }

    @Test
    void onePropertyChoosesTheDatabase() {
        springData("url=redis://a.invalid/2").withPropertyValues("quorumlock.spring-data-database=2")
                .run(context -> assertThat(new SpringDataRedis(context, "3.4.5").uri()).isEqualTo("redis+auto://a.invalid/2"));
        springData("host=a.invalid").withPropertyValues("quorumlock.spring-data-database=-1")
                .run(context -> assertThatThrownBy(new SpringDataRedis(context, "3.4.5")::uri).hasMessageContaining("negative"));
    }

    @Test
    void theApplicationsOwnFactoryMustAgreeWithTheProperties() {
        springData("port=1 database=3").withBean(LettuceConnectionFactory.class, () -> new LettuceConnectionFactory("127.0.0.1", 1))
                .run(context -> assertThatThrownBy(new SpringDataRedis(context, "3.5.0")::uri).hasMessageContaining("0 from your"));
        springData("port=1").withBean("own", LettuceConnectionFactory.class, () -> new LettuceConnectionFactory("127.0.0.1", 2))
                .run(context -> assertThatThrownBy(new SpringDataRedis(context, "3.5.0")::uri).hasMessageContaining("[own]"));
    }

    @Test
    void aPrimaryFactoryOnAnotherDatabaseIsRefusedUntilTheUserChooses() {
        LettuceConnectionFactory primary = new LettuceConnectionFactory("a.invalid", 1);
        var both = springData("host=a.invalid port=1")
                .withBean("main", LettuceConnectionFactory.class, () -> primary, bean -> bean.setPrimary(true))
                .withBean("cache", LettuceConnectionFactory.class, () -> new LettuceConnectionFactory("a.invalid", 1));
        both.run(context -> assertThat(new SpringDataRedis(context, "3.5.0").uri()).isEqualTo("redis+auto://a.invalid:1"));
        primary.getStandaloneConfiguration().setDatabase(3);
        both.run(context -> assertThatThrownBy(new SpringDataRedis(context, "3.5.0")::uri)
                .hasMessageMatching(".*database 0 .*@Primary.*database 3 .*spring-data-database=0.*"));
        both.withPropertyValues("quorumlock.spring-data-database=0")
                .run(context -> assertThat(new SpringDataRedis(context, "3.5.0").uri()).isEqualTo("redis+auto://a.invalid:1"));
        assertThat(warnings).isEmpty();
    }

    @Test
    void anOptionOfTheJvmGetsAWarningOnlyWhereItHasNoEffect() {
        runner.withSystemProperties("quorumlock.tmpdir=" + System.getProperty("java.io.tmpdir"))
                .withPropertyValues("quorumlock.library=a.so").run(context -> assertThat(context).hasNotFailed());
        assertThat(warnings).containsExactly(
                "quorumlock.library works only as an option of the JVM; pass -Dquorumlock.library=... to java");
    }

    /** The compiler refuses the client itself. */
    @Test
    void theTextOfARedisClientGetsAnErrorThatShowsAUri() {
        assertThatThrownBy(() -> LockService.open(new LettuceConnectionFactory("a.invalid", 1).toString()))
                .isInstanceOf(IllegalArgumentException.class).hasMessageContaining("redis://");
    }

    /** Lettuce connects only at its first command. */
    @ParameterizedTest
    @ValueSource(strings = {"database=1", "host=::1 port=1", "url=redis://[::1]:1/2", "cluster.nodes=[::1]:1 database=1",
            "sentinel.master=m sentinel.nodes=A.invalid:26379 database=2", "url=redis://a.invalid:6379"})
    void theFactoryOfSpringBootAgreesWithTheProperties(String properties) {
        springData(properties).run(plain -> springData(properties).withConfiguration(AutoConfigurations.of(RedisAutoConfiguration.class))
                .run(full -> assertThat(new SpringDataRedis(full, "3.5.0").uri()).isEqualTo(new SpringDataRedis(plain, "3.5.0").uri())));
        assertThat(warnings).isEmpty();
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
    void theTimeoutOfSpringDataDoesNotShortenAConfiguredGrace() throws Exception {
        try (Socket refusing = new Socket()) {
            refusing.bind(new InetSocketAddress("127.0.0.1", 0));
            runner.withPropertyValues("quorumlock.nodes=", "quorumlock.use-spring-data-redis=true", "quorumlock.outage-grace=6s",
                    "spring.data.redis.url=redis://127.0.0.1:" + refusing.getLocalPort(), "spring.data.redis.timeout=100ms")
                    .run(context -> {
                        assertThatThrownBy(() -> context.getBean(LockService.class).tryAcquire("a"))
                                .hasFieldOrPropertyWithValue("code", ErrorCode.NO_QUORUM);
                        assertThat(System.currentTimeMillis() - context.getStartupDate()).isGreaterThan(5000);
                    });
        }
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

    @ParameterizedTest
    @ValueSource(strings = {"", "close", "closeForHost"})
    void aPoolThatIsOlderThanTheServiceGetsLocksWhileItDrains(String destroyMethodOfOwnService) {
        CompletableFuture<LockService> locks = new CompletableFuture<>();
        CompletableFuture<LockHandle> last = new CompletableFuture<>();
        ApplicationContextRunner all = runner.withBean("pool", DisposableBean.class,
                () -> () -> last.complete(locks.join().acquire("queued", Duration.ofMinutes(1))));
        if (!destroyMethodOfOwnService.isEmpty()) {
            all = all.withBean(LockService.class, () -> LockService.open("memory:"),
                    definition -> definition.setDestroyMethodName(destroyMethodOfOwnService));
        }
        all.run(context -> locks.complete(context.getBean(LockService.class)));
        assertThat(last).isCompletedWithValueMatching(LockHandle::isHeld);
        assertThatThrownBy(() -> locks.join().tryAcquire("b")).hasFieldOrPropertyWithValue("code", ErrorCode.CLOSED);
        last.join().close();
    }

    @Test
    @ExtendWith(OutputCaptureExtension.class)
    void aShutdownNamesTheLocksThatOutlastItsTimeout(CapturedOutput output) {
        runner.withPropertyValues("quorumlock.shutdown-timeout=-1s")
                .run(context -> assertThat(context).getFailure().hasMessageContaining("quorumlock.shutdown-timeout"));
        runner.withPropertyValues("quorumlock.shutdown-timeout=0.1s").run(context -> {
            try (LockHandle lock = context.getBean(LockService.class).acquire("slow", Duration.ofMinutes(1))) {
                context.close();
                assertThat(output).containsPattern("timed out.*" + lock.name());
            }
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
