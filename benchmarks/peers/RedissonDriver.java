// Runs Redisson's RLock on one server, and its Redlock on several.

import java.util.List;
import java.util.stream.Stream;
import org.redisson.Redisson;
import org.redisson.RedissonRedLock;
import org.redisson.api.RLock;
import org.redisson.api.RedissonClient;
import org.redisson.client.RedisConnectionException;
import org.redisson.config.Config;

@SuppressWarnings("deprecation")
class RedissonDriver {
    // By default Redisson waits 3 s for a reply, and tries four more times.
    static RedissonClient connect(String uri, int limit) {
        Config config = new Config();
        config.useSingleServer().setAddress(uri).setTimeout(limit).setRetryAttempts(0);
        while (true) {
            try {
                return Redisson.create(config);
            } catch (RedisConnectionException tooSlow) {
                // Before it has warmed up, Java may take longer than the limit. `peers` ends this.
            }
        }
    }

    public static void main(String[] arguments) throws Exception {
        int limit = Integer.parseInt(arguments[1]);
        List<RedissonClient> clients = Stream.of(arguments).skip(2).map(uri -> connect(uri, limit)).toList();
        Driver.serve(name -> {
            RLock lock = clients.size() == 1 ? clients.get(0).getLock(name)
                    : new RedissonRedLock(clients.stream().map(client -> client.getLock(name)).toArray(RLock[]::new));
            lock.lock();
            return lock::unlock;
        });
    }
}
