package quorumlock.spring.boot;

import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.springframework.beans.factory.config.DestructionAwareBeanPostProcessor;
import org.springframework.beans.factory.support.AbstractBeanDefinition;
import org.springframework.beans.factory.support.MergedBeanDefinitionPostProcessor;
import org.springframework.beans.factory.support.RootBeanDefinition;
import quorumlock.LockService;

/**
 * Spring destroys beans while pools may still run work, and it would call close() as if the user had. This closes each service for the
 * host instead, whoever declared it. ShedLock's provider then needs no closing.
 */
final class HostShutdown implements MergedBeanDefinitionPostProcessor, DestructionAwareBeanPostProcessor {
    /** As a text, because the class cannot be loaded without ShedLock. */
    private static final String PROVIDER = "quorumlock.shedlock.QuorumLockProvider";

    private final Set<String> services = ConcurrentHashMap.newKeySet();

    @Override
    public void postProcessMergedBeanDefinition(RootBeanDefinition definition, Class<?> type, String name) {
        String method = definition.getDestroyMethodName();
        // With an empty name, the application closes the bean itself.
        boolean springCloses = method == null || List.of("close", AbstractBeanDefinition.INFER_METHOD).contains(method);
        if (springCloses && (type == LockService.class || type.getName().equals(PROVIDER))) {
            definition.registerExternallyManagedDestroyMethod("close");
            services.add(name);
        }
    }

    @Override
    public boolean requiresDestruction(Object bean) {
        return bean instanceof LockService;
    }

    @Override
    public void postProcessBeforeDestruction(Object bean, String name) {
        if (bean instanceof LockService locks && services.contains(name)) {
            locks.closeForHost();
        }
    }
}
