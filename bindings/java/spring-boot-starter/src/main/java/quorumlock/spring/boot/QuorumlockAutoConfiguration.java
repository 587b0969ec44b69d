package quorumlock.spring.boot;

import io.micrometer.core.instrument.binder.MeterBinder;
import java.lang.System.Logger.Level;
import java.time.Duration;
import net.javacrumbs.shedlock.core.LockProvider;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.boot.SpringBootVersion;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.boot.autoconfigure.condition.ConditionalOnProperty;
import org.springframework.boot.context.properties.ConfigurationPropertiesBindHandlerAdvisor;
import org.springframework.boot.context.properties.EnableConfigurationProperties;
import org.springframework.boot.context.properties.source.InvalidConfigurationPropertyValueException;
import org.springframework.context.ApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.core.env.Environment;
import org.springframework.integration.support.locks.LockRegistry;
import quorumlock.LockOptions;
import quorumlock.InvalidArgumentException;
import quorumlock.LockService;
import quorumlock.PasswordProvider;
import quorumlock.ServiceOptions;
import quorumlock.shedlock.QuorumLockProvider;
import quorumlock.spring.integration.QuorumLockRegistry;

/**
 * Opens a {@link LockService}. If the application has ShedLock, Spring Integration, Actuator or Micrometer, it adds a bean for each.
 * A bean of your own replaces the service, the provider or the registry.
 */
@AutoConfiguration
@ConditionalOnProperty(name = "quorumlock.enabled", matchIfMissing = true)
@EnableConfigurationProperties(QuorumlockProperties.class)
public class QuorumlockAutoConfiguration {
    private static final System.Logger LOG = System.getLogger("quorumlock");

    @Bean
    static HostShutdown quorumlockShutdown() {
        return new HostShutdown();
    }

    @Bean
    ClosingStep quorumlockEndStandbys(HostShutdown shutdown, ApplicationContext context) {
        return new ClosingStep(context, ClosingStep.BEFORE_EXECUTORS, shutdown::endStandbys);
    }

    @Bean
    ClosingStep quorumlockAwaitReleases(HostShutdown shutdown, ApplicationContext context) {
        return new ClosingStep(context, ClosingStep.BEFORE_CONNECTIONS, shutdown::awaitReleases);
    }

    /** The post-processor exists before the properties can be bound. */
    @Bean
    SmartInitializingSingleton quorumlockShutdownTimeout(HostShutdown shutdown, QuorumlockProperties properties) {
        return () -> shutdown.setTimeout(properties.getShutdownTimeout());
    }

    @Bean
    static ConfigurationPropertiesBindHandlerAdvisor quorumlockSpellings(Environment environment) {
        return handler -> new Spellings(handler, environment);
    }

    @Bean
    @ConditionalOnMissingBean
    LockService quorumlockService(QuorumlockProperties properties, ObjectProvider<PasswordProvider> passwords, ApplicationContext context) {
        String uris = String.join(",", properties.getNodes());
        ServiceOptions options = new ServiceOptions();
        if (properties.getNodes().isEmpty()) {
            if (!properties.isUseSpringDataRedis()) {
                throw new InvalidConfigurationPropertyValueException("quorumlock.nodes", "",
                        "List the servers, such as redis://a,redis://b,redis://c, or set quorumlock.use-spring-data-redis=true."
                                + " In a test, memory: needs no server.");
            }
            SpringDataRedis redis = new SpringDataRedis(context, SpringBootVersion.getVersion());
            uris = redis.uri();
            options = redis.options().nodeTimeoutInherited(properties.getNodeTimeout() == null);
        } else if (properties.isUseSpringDataRedis()) {
            LOG.log(Level.WARNING, "quorumlock.nodes is set, so quorumlock.use-spring-data-redis has no effect");
        }
        passwords.ifAvailable(options::passwordProvider);
        try {
            return LockService.open(uris, properties.applyTo(options).debug(LOG.isLoggable(Level.TRACE)));
        } catch (InvalidArgumentException error) {
            String setting = switch (error.argument()) {
                case "" -> "";
                case "uris" -> properties.getNodes().isEmpty() ? "spring.data.redis: " : "quorumlock.nodes: ";
                default -> Spellings.property(error.argument()) + ": ";
            };
            // With the error as its cause, Spring's report would end without the property.
            throw new IllegalArgumentException(setting + error.reason());
        }
    }

    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(LockProvider.class)
    static class ShedLock {
        @Bean
        @ConditionalOnMissingBean
        LockProvider quorumlockProvider(LockService locks, QuorumlockProperties properties) {
            QuorumLockProvider provider = new QuorumLockProvider(locks, properties.getShedlockPrefix());
            return properties.isShedlockRenew() ? provider.renewing() : provider;
        }
    }

    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(LockRegistry.class)
    static class Integration {
        @Bean
        @ConditionalOnMissingBean(LockRegistry.class)
        QuorumLockRegistry quorumlockRegistry(LockService locks, QuorumlockProperties properties) {
            Duration ttl = properties.getRegistryTtl();
            // The library would refuse it only at the first lock.
            if (ttl != null && (ttl.compareTo(Duration.ofMillis(10)) < 0 || ttl.compareTo(Duration.ofHours(24)) > 0)) {
                throw new InvalidConfigurationPropertyValueException("quorumlock.registry-ttl", ttl, "It must be 10 ms to 24 h.");
            }
            return new QuorumLockRegistry(locks, "", ttl == null ? new LockOptions() : new LockOptions().ttl(ttl));
        }
    }

    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(MeterBinder.class)
    static class Micrometer {
        @Bean
        @ConditionalOnMissingBean
        QuorumlockMetrics quorumlockMetrics(LockService locks) {
            return new QuorumlockMetrics(locks);
        }
    }

    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(org.springframework.boot.actuate.health.HealthIndicator.class)
    @ConditionalOnProperty(name = "management.health.quorumlock.enabled", matchIfMissing = true)
    static class HealthOfBoot3 {
        @Bean
        @ConditionalOnMissingBean(name = "quorumlockHealthIndicator")
        org.springframework.boot.actuate.health.HealthIndicator quorumlockHealthIndicator(LockService locks) {
            return () -> {
                Quorum quorum = Quorum.of(locks);
                return org.springframework.boot.actuate.health.Health.status(quorum.status()).withDetails(quorum.details()).build();
            };
        }
    }

    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(org.springframework.boot.health.contributor.HealthIndicator.class)
    @ConditionalOnProperty(name = "management.health.quorumlock.enabled", matchIfMissing = true)
    static class HealthOfBoot4 {
        @Bean
        @ConditionalOnMissingBean(name = "quorumlockHealthIndicator")
        org.springframework.boot.health.contributor.HealthIndicator quorumlockHealthIndicator(LockService locks) {
            return () -> {
                Quorum quorum = Quorum.of(locks);
                return org.springframework.boot.health.contributor.Health.status(quorum.status()).withDetails(quorum.details()).build();
            };
        }
    }
}
