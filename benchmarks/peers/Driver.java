// Runs Redisson as `peers` asks; its beginning says how.

import java.util.ArrayList;
import java.util.List;
import java.util.Scanner;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.function.IntFunction;
import java.util.stream.Stream;
import org.redisson.Redisson;
import org.redisson.RedissonRedLock;
import org.redisson.api.RLock;
import org.redisson.api.RedissonClient;
import org.redisson.client.RedisConnectionException;
import org.redisson.config.Config;

@SuppressWarnings("deprecation")
class Driver {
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

    static String work(int worker, IntFunction<RLock> locks, long start, double seconds, int hold, int pause)
            throws InterruptedException {
        StringBuilder lines = new StringBuilder();
        long wanted = 0;
        for (int cycle = 0; now(start) < seconds * 1e6; cycle++) {
            RLock lock = locks.apply(cycle);
            try {
                lock.lock();
            } catch (RuntimeException error) {
                lines.append("error " + firstLine(error));
                continue;
            }
            long held = now(start);
            Thread.sleep(hold + pause);
            long left = now(start);
            try {
                lock.unlock();
            } catch (RuntimeException error) {
                lines.append("error " + firstLine(error));
            }
            long ended = now(start);
            lines.append(String.format("lock %d %d %d %d %d%n", worker, wanted, held, left, ended));
            if (pause > 0) Thread.sleep(pause);
            wanted = now(start);
        }
        return lines.toString();
    }

    static long now(long start) {
        return (System.nanoTime() - start) / 1000;
    }

    static String firstLine(Exception error) {
        return String.valueOf(error.getMessage()).split("\n")[0] + "\n";
    }

    public static void main(String[] arguments) throws Exception {
        int limit = Integer.parseInt(arguments[1]);
        List<RedissonClient> clients = Stream.of(arguments).skip(2).map(uri -> connect(uri, limit)).toList();
        ExecutorService threads = Executors.newCachedThreadPool();
        System.out.println("ready");
        Scanner requests = new Scanner(System.in);
        while (requests.hasNext()) {
            String name = requests.next();
            int workers = requests.nextInt();
            double seconds = Double.parseDouble(requests.next());
            int hold = requests.nextInt();
            boolean newNames = requests.nextInt() == 1;
            int pause = requests.nextInt();
            List<Callable<String>> work = new ArrayList<>();
            long start = System.nanoTime();
            for (int i = 0; i < workers; i++) {
                int worker = i;
                String own = hold > 0 ? name : name + i;
                IntFunction<RLock> locks = cycle -> new RedissonRedLock(clients.stream()
                        .map(client -> client.getLock(newNames && (pause == 0 || cycle % 10 != 9) ? own + ":" + cycle : own))
                        .toArray(RLock[]::new));
                work.add(() -> work(worker, locks, start, seconds, hold, pause));
            }
            for (Future<String> lines : threads.invokeAll(work)) System.out.print(lines.get());
            System.out.println("done");
        }
        System.exit(0);
    }
}
