package quorumlock.spring.boot;

import java.util.Collections;
import java.util.List;
import java.util.Locale;

/** Where a client keeps its keys. If {@code master} is not empty, the servers are Sentinels. */
record Location(List<String> servers, String master, int database) {
    boolean overlaps(Location other) {
        return master.equals(other.master) && !Collections.disjoint(spelledAlike(), other.spelledAlike());
    }

    /** Spring Boot passes the port -1 if a URL has none. */
    private List<String> spelledAlike() {
        String defaultPort = master.isEmpty() ? "6379" : "26379";
        return servers.stream().map(server -> server.toLowerCase(Locale.ROOT)
                .replaceAll("[\\[\\]\\s]|:(-1|" + defaultPort + ")$", "").replaceFirst("^localhost(?=:|$)", "127.0.0.1")).toList();
    }

    @Override
    public String toString() {
        return "database " + database + " of " + (master.isEmpty() ? "" : master + " at ") + String.join(",", servers);
    }
}
