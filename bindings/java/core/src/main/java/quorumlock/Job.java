package quorumlock;

/**
 * The work of {@link LockService#once}.
 *
 * @param <E> what it throws
 */
@FunctionalInterface
public interface Job<E extends Exception> {
    /**
     * A run that throws does not count. The lock is for its fencing token and its loss; don't release it. A future that a lambda
     * returns is dropped, so {@code join()} it.
     */
    void run(LockHandle lock) throws E;
}
