// Tries free locks with Redisson. workload.py describes the protocol.

import io.netty.channel.nio.NioEventLoopGroup;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.redisson.Redisson;
import org.redisson.RedissonRedLock;
import org.redisson.api.RLock;
import org.redisson.api.RedissonClient;
import org.redisson.config.Config;

@SuppressWarnings("deprecation")
class Caller {
    // By default each client starts dozens of threads.
    static final NioEventLoopGroup LOOPS = new NioEventLoopGroup(4);
    static final ExecutorService THREADS = Executors.newFixedThreadPool(4);

    static RedissonClient create(String route, String... uris) {
        Config config = new Config().setEventLoopGroup(LOOPS).setExecutor(THREADS);
        switch (route) {
            case "Sentinel" -> config.useSentinelServers().setMasterName("main").addSentinelAddress(uris);
            case "Cluster" -> config.useClusterServers().addNodeAddress(uris);
            case "list" -> config.useReplicatedServers().addNodeAddress(uris);
            default -> config.useSingleServer().setAddress(uris[0]);
        }
        return Redisson.create(config);
    }

    static List<RedissonClient> connect(String route, String nodes) {
        Stream<String> uris = Pattern.compile("[\\d.]+:\\d+").matcher(nodes).results().map(found -> "redis://" + found.group());
        if (route.equals("three servers")) return uris.map(uri -> create(route, uri)).toList();
        return List.of(create(route, uris.toArray(String[]::new)));
    }

    static void report(int index, int number, String event) {
        System.out.print(index + " " + number + " " + System.nanoTime() + " " + event.split("\n")[0] + "\n");
    }

    static void call(List<RedissonClient> voters, int index, int number) {
        report(index, number, "called");
        RLock[] locks = voters.stream().map(voter -> voter.getLock("redisson:" + number)).toArray(RLock[]::new);
        RLock lock = locks.length == 1 ? locks[0] : new RedissonRedLock(locks);
        (locks.length == 1 ? lock.tryLockAsync(number) : lock.tryLockAsync(-1, -1, TimeUnit.MILLISECONDS, number))
                .thenCompose(granted -> granted ? lock.unlockAsync(number)
                        : CompletableFuture.failedFuture(new IllegalStateException("refused")))
                .whenComplete((nothing, error) -> report(index, number, error == null ? "done" : "error " + error));
    }

    public static void main(String[] arguments) throws Exception {
        Thread.currentThread().setUncaughtExceptionHandler((thread, error) -> {
            System.err.println(error);
            System.exit(1);
        });
        var clients = IntStream.range(0, arguments.length / 2).mapToObj(i -> connect(arguments[2 * i], arguments[2 * i + 1])).toList();
        AtomicInteger calls = new AtomicInteger();
        Executors.newSingleThreadScheduledExecutor().scheduleAtFixedRate(() -> {
            int number = calls.getAndIncrement(), index = number % clients.size();
            call(clients.get(index), index, number);
        }, 0, 200_000 / clients.size(), TimeUnit.MICROSECONDS);
        System.in.read();
        System.exit(0);
    }
}
