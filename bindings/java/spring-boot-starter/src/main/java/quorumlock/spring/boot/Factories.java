package quorumlock.spring.boot;

import java.lang.System.Logger.Level;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import org.springframework.beans.factory.BeanFactoryUtils;
import org.springframework.context.ApplicationContext;
import org.springframework.data.redis.connection.RedisClusterConfiguration;
import org.springframework.data.redis.connection.RedisConnectionFactory;
import org.springframework.data.redis.connection.RedisNode;
import org.springframework.data.redis.connection.RedisSentinelConfiguration;
import org.springframework.data.redis.connection.jedis.JedisConnectionFactory;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;

/** Compares the properties with the connection factories that the application really uses. Load it only if Spring Data Redis is there. */
final class Factories {
    private static final System.Logger LOG = System.getLogger("quorumlock");
    /** What Lettuce's factory reports for a list of a primary and its replicas, or for a unix socket. */
    private static final List<String> UNDISCLOSED = List.of("localhost:6379");

    private Factories() {}

    /** Returns the database that the application uses on these servers. Throws if it uses only other servers. */
    static int databaseOn(Location wanted, boolean isReplicaList, ApplicationContext context) {
        Map<String, RedisConnectionFactory> all = BeanFactoryUtils.beansOfTypeIncludingAncestors(context, RedisConnectionFactory.class);
        Set<Integer> databases = new TreeSet<>();
        Set<String> unknown = new TreeSet<>();
        all.forEach((name, factory) -> {
            Location its = locationOf(factory);
            boolean isUndisclosed = factory instanceof LettuceConnectionFactory && its.servers().equals(UNDISCLOSED);
            if (its != null && its.overlaps(wanted) || isUndisclosed && isReplicaList) {
                databases.add(its.database());
            } else if (its == null || isUndisclosed) {
                unknown.add(name);
            }
        });
        if (all.isEmpty() || databases.contains(wanted.database())) {
            checkPrimary(wanted, context);
            return wanted.database();
        }
        if (databases.size() == 1) {
            int only = databases.iterator().next();
            checkPrimary(new Location(wanted.servers(), wanted.master(), only), context);
            return only;
        }
        if (unknown.isEmpty()) {
            throw new IllegalArgumentException("quorumlock.use-spring-data-redis: none of the beans " + all.keySet() + " uses " + wanted
                    + ", which spring.data.redis.* names; set quorumlock.nodes instead");
        }
        LOG.log(Level.WARNING, "the locks use " + wanted + "; set quorumlock.nodes if the beans " + unknown + " use another");
        return wanted.database();
    }

    /** Other libraries lock through the primary factory. Moving our locks there would give two holders during a deployment. */
    private static void checkPrimary(Location ours, ApplicationContext context) {
        Location primary = locationOf(context.getBeanProvider(RedisConnectionFactory.class).getIfUnique());
        if (primary != null
                && (primary.database() != ours.database() || !primary.overlaps(ours) && !primary.servers().equals(UNDISCLOSED))) {
            throw new IllegalArgumentException("quorumlock.use-spring-data-redis: the locks would use " + ours
                    + ", but the @Primary connection factory uses " + primary + ", so a library that locks through that factory would"
                    + " not see them. If that is intended, set quorumlock.spring-data-database=" + ours.database()
                    + ". Otherwise stop all instances, and set quorumlock.nodes");
        }
    }

    /** Null: there is no factory, or it is of another library. */
    private static Location locationOf(RedisConnectionFactory factory) {
        if (factory instanceof LettuceConnectionFactory its) {
            return locationOf(its.getSentinelConfiguration(), its.getClusterConfiguration(), its.getHostName() + ":" + its.getPort(),
                    its.getDatabase());
        }
        if (factory instanceof JedisConnectionFactory its) {
            return locationOf(its.getSentinelConfiguration(), its.getClusterConfiguration(), its.getHostName() + ":" + its.getPort(),
                    its.getDatabase());
        }
        return null;
    }

    private static Location locationOf(RedisSentinelConfiguration sentinel, RedisClusterConfiguration cluster, String one, int database) {
        if (sentinel != null) {
            return new Location(addresses(sentinel.getSentinels()), sentinel.getMaster().getName(), database);
        }
        return cluster != null ? new Location(addresses(cluster.getClusterNodes()), "", 0) : new Location(List.of(one), "", database);
    }

    private static List<String> addresses(Set<RedisNode> nodes) {
        return nodes.stream().map(RedisNode::asString).toList();
    }
}
