package quorumlock;

import java.util.concurrent.atomic.AtomicInteger;

/** Whether the program has learned of a lock. It outlives the handle and its future, so it refers to neither. */
final class Receipt {
    /** The stages whose start cannot be seen. Each may have received the lock. */
    final AtomicInteger unseen = new AtomicInteger();
    /** Whether a receiver would be noticed. allOf() leaves no trace on a future that is already complete. */
    volatile boolean watched;
    volatile boolean taken;

    boolean missed() {
        return watched && !taken && unseen.get() == 0;
    }
}
