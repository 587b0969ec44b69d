// Runs quorumlock's renewed lock, with the call of the package's README.

import java.time.Duration;
import java.util.List;
import quorumlock.LockService;

class QuorumlockDriver {
    public static void main(String[] arguments) throws Exception {
        LockService locks = LockService.open(String.join(",", List.of(arguments).subList(2, arguments.length)));
        Driver.serve(name -> locks.acquire(name, Duration.ofSeconds(5)));
    }
}
