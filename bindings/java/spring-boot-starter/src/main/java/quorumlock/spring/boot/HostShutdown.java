package quorumlock.spring.boot;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import org.apache.commons.logging.Log;
import org.apache.commons.logging.LogFactory;
import org.springframework.beans.factory.DisposableBean;
import org.springframework.beans.factory.config.DestructionAwareBeanPostProcessor;
import org.springframework.beans.factory.support.AbstractBeanDefinition;
import org.springframework.beans.factory.support.MergedBeanDefinitionPostProcessor;
import org.springframework.beans.factory.support.RootBeanDefinition;
import org.springframework.boot.context.properties.source.InvalidConfigurationPropertyValueException;
import org.springframework.core.PriorityOrdered;
import quorumlock.LockException;
import quorumlock.LockService;

/**
 * Closes each service in Spring's place, whoever declared it. Spring would call close() as if the user had, and perhaps before its pools
 * have drained. It creates this bean before the pools, and so destroys it after them. ShedLock's provider needs no closing.
 */
final class HostShutdown implements MergedBeanDefinitionPostProcessor, DestructionAwareBeanPostProcessor, DisposableBean, PriorityOrdered {
    /** Spring's own, because a System.Logger loses its handlers when the JVM begins to exit. */
    private static final Log LOG = LogFactory.getLog("quorumlock");
    /** As a text, because the class cannot be loaded without ShedLock. */
    private static final String PROVIDER = "quorumlock.shedlock.QuorumLockProvider";

    /** For the name of each bean that this closes. */
    private final Map<String, Boolean> isSingleton = new ConcurrentHashMap<>();
    private final Set<LockService> singletons = ConcurrentHashMap.newKeySet();
    private final Set<LockService> due = ConcurrentHashMap.newKeySet();
    private volatile Duration timeout = Duration.ZERO;

    void setTimeout(Duration timeout) {
        if (timeout.isNegative()) {
            throw new InvalidConfigurationPropertyValueException("quorumlock.shutdown-timeout", timeout, "It must not be negative.");
        }
        this.timeout = timeout;
    }

    @Override
    public int getOrder() {
        return LOWEST_PRECEDENCE;
    }

    @Override
    public void postProcessMergedBeanDefinition(RootBeanDefinition definition, Class<?> type, String name) {
        String method = definition.getDestroyMethodName();
        // With an empty name, the application closes the bean itself.
        boolean springCloses = method == null || List.of("close", "closeForHost", AbstractBeanDefinition.INFER_METHOD).contains(method);
        if (springCloses && (type == LockService.class || type.getName().equals(PROVIDER))) {
            definition.registerExternallyManagedDestroyMethod("close");
            definition.registerExternallyManagedDestroyMethod("closeForHost");
            isSingleton.put(name, definition.isSingleton());
        }
    }

    @Override
    public Object postProcessAfterInitialization(Object bean, String name) {
        if (bean instanceof LockService locks && isSingleton.getOrDefault(name, false)) {
            singletons.add(locks);
        }
        return bean;
    }

    void endStandbys() {
        singletons.forEach(LockService::endStandbys);
    }

    /** Lets work under a lock finish while the beans that it uses still exist. */
    void awaitReleases() {
        if (!timeout.isZero()) {
            // Only destroy() warns, because a bean may still release its lock when it is destroyed.
            withinTimeout(singletons, LockService::awaitReleases, LOG::debug);
        }
    }

    @Override
    public boolean requiresDestruction(Object bean) {
        return bean instanceof LockService;
    }

    @Override
    public void postProcessBeforeDestruction(Object bean, String name) {
        if (bean instanceof LockService locks && isSingleton.containsKey(name)) {
            if (isSingleton.get(name)) {
                due.add(locks);
            } else {
                locks.closeForHost(); // Its scope may end long before the application does.
            }
        }
    }

    @Override
    public void destroy() {
        if (timeout.isZero()) {
            due.forEach(LockService::closeForHost);
            return;
        }
        // The timeout starts anew, because a loop that stops in @PreDestroy may have begun more work during the first wait.
        withinTimeout(due, LockService::shutdown, LOG::warn);
    }

    /** The services share one timeout. */
    private void withinTimeout(Set<LockService> services, BiConsumer<LockService, Duration> wait, Consumer<String> log) {
        long start = System.nanoTime();
        for (LockService locks : services) {
            Duration left = timeout.minusNanos(System.nanoTime() - start);
            try {
                wait.accept(locks, left.isNegative() ? Duration.ZERO : left);
            } catch (LockException late) {
                log.accept(late.getMessage());
            }
        }
    }
}
