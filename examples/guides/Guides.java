import java.time.Duration;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import quorumlock.Election;
import quorumlock.ErrorCode;
import quorumlock.LockException;
import quorumlock.LockHandle;
import quorumlock.LockOptions;
import quorumlock.LockService;
import quorumlock.Run;

/** The examples of the guides, one method a page. Run one with: java -cp quorumlock.jar Guides.java waiting */
public final class Guides {
    public static void main(String[] arguments) throws InterruptedException {
        try (LockService locks = LockService.open()) {  // the servers in QUORUMLOCK_NODES
            switch (String.join(" ", arguments)) {
                case "waiting" -> waiting(locks);
                case "quick-release" -> quickRelease(locks);
                case "leader" -> leader(locks);
                case "semaphores" -> semaphores(locks);
                case "read-write" -> readWrite(locks);
                case "run-once" -> runOnce(locks);
                case "several" -> several(locks);
                case "hand-over" -> handOver(locks);
                case "long-jobs" -> longJobs(locks);
                case "database-row" -> databaseRow(locks);
                case "labels" -> labels(locks);
                default -> throw new IllegalArgumentException("usage: Guides PAGE");
            }
        }
    }

    static void waiting(LockService locks) throws InterruptedException {
        // --8<-- [start:waiting]
        try (LockHandle lock = locks.acquire("printer", Duration.ofSeconds(10))) {
            System.out.println("printing");
        } catch (LockException error) {
            if (error.code() != ErrorCode.CONTENDED) throw error;
            System.out.println("somebody else is printing: try again later");
        }
        // --8<-- [end:waiting]
    }

    static void quickRelease(LockService locks) throws InterruptedException {
        try (LockHandle lock = locks.acquire("printer", Duration.ofSeconds(10))) {
            System.out.println("printing");
            lock.releaseAsync();
        }
    }

    static void leader(LockService locks) throws InterruptedException {
        // --8<-- [start:leader]
        Election.Listener lead = (election, term) -> {
            while (election.isLeader()) scheduleNextJob(term);
        };
        try (Election election = locks.elect("scheduler", lead)) {
            waitForShutdown();  // Then the end of the block resigns.
        }
        // --8<-- [end:leader]
    }

    static void semaphores(LockService locks) throws InterruptedException {
        // --8<-- [start:semaphores]
        LockOptions options = new LockOptions().slots(5);
        try (LockHandle lock = locks.acquire("crawler", Duration.ofHours(1), options)) {
            crawl(lock.slots().get(0));  // 0 to 4
        }
        // --8<-- [end:semaphores]
    }

    static void readWrite(LockService locks) throws InterruptedException {
        // --8<-- [start:read-write]
        LockOptions options = new LockOptions().shared(true);
        try (LockHandle lock = locks.acquire("prices", Duration.ofMinutes(1), options)) {
            readPrices();
        }
        // --8<-- [end:read-write]
    }

    static void runOnce(LockService locks) throws InterruptedException {
        // --8<-- [start:run-once]
        Run run = locks.once("nightly:stock", Duration.ofHours(24),
                lock -> System.out.println("writing the report"));
        if (!run.ran()) System.out.println("already done by " + run.by());
        // --8<-- [end:run-once]
    }

    static void several(LockService locks) throws InterruptedException {
        // --8<-- [start:several]
        List<String> names = List.of("account:7", "account:42");
        try (LockHandle both = locks.acquireAll(names, Duration.ofSeconds(5), new LockOptions())) {
            moveMoney(7, 42, 100);
        }
        // --8<-- [end:several]
    }

    static void handOver(LockService locks) throws InterruptedException {
        // --8<-- [start:hand-over]
        // In the sender. Put `text` into your queue.
        LockOptions options = new LockOptions().ttl(Duration.ofSeconds(60));
        String text = locks.acquire("video:7", Duration.ZERO, options).handOver();

        // In the receiver:
        try (LockHandle adopted = locks.adopt(text, new LockOptions())) {
            writeVideo(adopted.fence());
        }
        // --8<-- [end:hand-over]
    }

    static void longJobs(LockService locks) throws InterruptedException {
        // --8<-- [start:long-jobs]
        try (LockHandle lock = locks.acquire("import", Duration.ZERO)) {
            for (int part = 1; part <= 10 && lock.isHeld(); part++) {
                System.out.println("importing part " + part);
            }
        }  // throws if the lock was lost
        // --8<-- [end:long-jobs]
    }

    static void databaseRow(LockService locks) throws InterruptedException {
        // --8<-- [start:database-row]
        try (LockHandle lock = locks.acquire("accounts:7", Duration.ofSeconds(5))) {
            int rows = updateBalance(7, 100, lock.fence());  // the UPDATE above
            if (rows == 0) System.err.println("refused: a later holder has written");
        }
        // --8<-- [end:database-row]
    }

    static void labels(LockService locks) throws InterruptedException {
        // --8<-- [start:labels]
        LockOptions options = new LockOptions().label("Ann");
        try (LockHandle lock = locks.acquire("orders:42", Duration.ZERO, options)) {
            // In any process:
            locks.inspect("orders:42").label()
                    .ifPresent(editor -> System.out.println(editor + " is editing order 42"));
        }
        // --8<-- [end:labels]
    }

    // These stand for your own work.

    static void crawl(int account) {
        System.out.println("crawling with account " + account);
    }

    static void readPrices() {
        System.out.println("reading the prices");
    }

    static void moveMoney(int from, int to, int sum) {
        System.out.println("moving " + sum + " from " + from + " to " + to);
    }

    static void writeVideo(long fence) {
        System.out.println("encoding with token " + fence);
    }

    static int updateBalance(int account, int balance, long fence) {
        System.out.println("account " + account + " has " + balance + " with token " + fence);
        return 1;
    }

    private static final CountDownLatch SCHEDULED = new CountDownLatch(1);

    static void scheduleNextJob(long term) throws InterruptedException {
        if (SCHEDULED.getCount() > 0) System.out.println("scheduling in term " + term);
        SCHEDULED.countDown();
        Thread.sleep(10);
    }

    static void waitForShutdown() throws InterruptedException {
        SCHEDULED.await();
    }
}
