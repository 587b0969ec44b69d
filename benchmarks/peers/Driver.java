// Runs a lock library for Java as `peers` asks; its beginning says how.

import java.util.ArrayList;
import java.util.List;
import java.util.Scanner;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.function.IntFunction;

class Driver {
    interface Library {
        // Closing the result releases the lock.
        AutoCloseable acquire(String name) throws InterruptedException;
    }

    static class Worker {
        final List<long[]> times = new ArrayList<>();
        final List<Exception> errors = new ArrayList<>();
        long wanted;

        Worker run(Library library, IntFunction<String> names, long start, double seconds, int hold, int pause) throws InterruptedException {
            for (int cycle = 0; now(start) < seconds * 1e6; cycle++) cycle(library, names.apply(cycle), start, hold, pause);
            return this;
        }

        // A method of its own: the JVM would interpret the loop of each short turn anew.
        void cycle(Library library, String name, long start, int hold, int pause) throws InterruptedException {
            AutoCloseable lock;
            try {
                lock = library.acquire(name);
            } catch (RuntimeException error) {
                errors.add(error);
                return;
            }
            long held = now(start);
            if (hold + pause > 0) Thread.sleep(hold + pause);
            long left = now(start);
            try {
                lock.close();
            } catch (Exception error) {
                errors.add(error);
            }
            long ended = now(start);
            times.add(new long[] {wanted, held, left, ended});
            if (pause > 0) Thread.sleep(pause);
            wanted = now(start);
        }

        void print(int worker) {
            StringBuilder lines = new StringBuilder();
            for (long[] at : times) lines.append("lock " + worker + " " + at[0] + " " + at[1] + " " + at[2] + " " + at[3] + "\n");
            for (Exception error : errors) lines.append("error " + firstLine(error));
            System.out.print(lines);
        }
    }

    static long now(long start) {
        return (System.nanoTime() - start) / 1000;
    }

    static String firstLine(Exception error) {
        return String.valueOf(error.getMessage()).split("\n")[0] + "\n";
    }

    static void serve(Library library) throws Exception {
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
            List<Callable<Worker>> work = new ArrayList<>();
            long start = System.nanoTime();
            for (int i = 0; i < workers; i++) {
                String own = hold > 0 ? name : name + i;
                IntFunction<String> names = cycle -> newNames && (pause == 0 || cycle % 10 != 9) ? own + ":" + cycle : own;
                work.add(() -> new Worker().run(library, names, start, seconds, hold, pause));
            }
            List<Future<Worker>> done = threads.invokeAll(work);
            for (int i = 0; i < workers; i++) done.get(i).get().print(i);
            System.out.println("done");
        }
        System.exit(0);
    }
}
