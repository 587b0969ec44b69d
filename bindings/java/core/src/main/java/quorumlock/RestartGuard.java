package quorumlock;

/** How to treat a server that has restarted, and so may have lost its locks. */
public enum RestartGuard {
    // begin generated values
    /**
     * It grants no new lock until these have expired, if any client can know of the restart or failover. Running
     * holders restore their locks. A server that seems new waits for 2 s.
     */
    AUTOMATIC,
    /** A server that seems new waits until these have expired too. */
    STRICT,
    /** It grants locks at once. */
    OFF,
    // end generated values
}
