// Contends for Redisson's fair lock, with a client for each worker. fleet.py describes the protocol.

import io.netty.channel.nio.NioEventLoopGroup;
import java.util.concurrent.Executors;
import org.redisson.Redisson;
import org.redisson.api.RLock;
import org.redisson.config.Config;

@SuppressWarnings("deprecation")
class Contender {
    static final long PROCESS = ProcessHandle.current().pid();

    static void report(int worker, String event) {
        System.out.print(PROCESS + "." + worker + " " + System.nanoTime() + " " + event.split("\n")[0] + "\n");
    }

    static void work(int worker, RLock lock, int hold, int rest) {
        while (true) {
            try {
                report(worker, "called");
                lock.lock();
                report(worker, "granted");
                Thread.sleep(hold);
                report(worker, "left");
                lock.unlock();
                Thread.sleep(rest);
            } catch (RuntimeException | InterruptedException error) {
                report(worker, "error " + error);
            }
        }
    }

    public static void main(String[] arguments) throws Exception {
        // By default each client starts dozens of threads and connections.
        Config config = new Config().setEventLoopGroup(new NioEventLoopGroup()).setExecutor(Executors.newCachedThreadPool());
        config.useSingleServer().setAddress(arguments[0]).setConnectionMinimumIdleSize(1);
        Thread[] threads = new Thread[Integer.parseInt(arguments[1])];
        int hold = Integer.parseInt(arguments[2]), rest = Integer.parseInt(arguments[3]);
        for (int i = 0; i < threads.length; i++) {
            int worker = i;
            RLock lock = Redisson.create(config).getFairLock("contended");
            threads[i] = new Thread(() -> work(worker, lock, hold, rest));
        }
        report(0, "ready");
        if (System.in.read() == '\n') {
            for (Thread thread : threads) thread.start();
            System.in.read();
        }
        System.exit(0);
    }
}
