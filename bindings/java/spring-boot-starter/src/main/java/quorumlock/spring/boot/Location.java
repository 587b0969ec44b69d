package quorumlock.spring.boot;

import java.util.List;

/** Where a client keeps its keys. If {@code master} is not empty, the servers are Sentinels. */
record Location(List<String> servers, String master, int database) {
    @Override
    public String toString() {
        return "database " + database + " of " + (master.isEmpty() ? "" : master + " at ") + String.join(",", servers);
    }
}
