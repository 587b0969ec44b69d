package quorumlock;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Locale;
import java.util.regex.Pattern;

/** Loads the native library from the jar. */
@SuppressWarnings("restricted")
final class NativeLibrary {
    private static final String FILE = System.mapLibraryName("quorumlock_jni");
    private static boolean loaded;

    private NativeLibrary() {}

    /** Not a static initializer, whose second failure would be a NoClassDefFoundError without the advice. */
    static synchronized void load() {
        if (loaded) {
            return;
        }
        String installed = System.getProperty("quorumlock.library");
        if (installed != null) {
            System.load(new File(installed).getAbsolutePath());
        } else {
            extract(System.getProperty("quorumlock.tmpdir", System.getProperty("java.io.tmpdir")));
        }
        loaded = true;
    }

    private static void extract(String directory) {
        try (InputStream library = NativeLibrary.class.getResourceAsStream("native/" + platform() + "/" + FILE)) {
            if (library == null) {
                throw new UnsatisfiedLinkError("this jar of quorumlock has no native library for " + platform()
                        + ". Build " + FILE + ", and pass -Dquorumlock.library=FILE");
            }
            // Each class loader needs a file of its own. Only this user can write to it.
            File copy = Files.createTempFile(Path.of(directory), "", FILE).toFile().getAbsoluteFile();
            try {
                try (OutputStream out = Files.newOutputStream(copy.toPath())) {
                    library.transferTo(out);
                }
                loadCopy(copy, directory);
            } finally {
                if (!copy.delete()) {
                    deleteOldCopies(copy.getParentFile());
                }
            }
        } catch (IOException error) {
            throw unusable(directory, error);
        }
    }

    /** Windows cannot delete a loaded library, so a later process does. A recent copy may be about to be loaded. */
    private static void deleteOldCopies(File directory) {
        long before = System.currentTimeMillis() - Duration.ofMinutes(10).toMillis();
        File[] copies = directory.listFiles((parent, name) -> name.matches("[0-9]+" + Pattern.quote(FILE)));
        for (File copy : copies != null ? copies : new File[0]) {
            if (copy.lastModified() < before) {
                copy.delete();
            }
        }
    }

    private static void loadCopy(File copy, String directory) {
        try {
            System.load(copy.getPath());
        } catch (UnsatisfiedLinkError error) {
            throw unusable(directory, error);
        }
    }

    private static Error unusable(String directory, Throwable cause) {
        Error error = new UnsatisfiedLinkError("quorumlock cannot load its native library from " + directory
                + ". If that directory is read-only or forbids execution (noexec), choose another with"
                + " -Dquorumlock.tmpdir=DIRECTORY. The cause: " + cause);
        error.initCause(cause);
        return error;
    }

    /** For example linux-x86_64, linux-aarch64-musl, macos-aarch64 or windows-x86_64. */
    private static String platform() {
        String system = System.getProperty("os.name").toLowerCase(Locale.ROOT).replace("mac os", "macos").split(" ")[0];
        return system + "-" + System.getProperty("os.arch").replace("amd64", "x86_64") + (usesMusl() ? "-musl" : "");
    }

    private static boolean usesMusl() {
        try {
            return Files.readString(Path.of("/proc/self/maps"), ISO_8859_1).contains("/ld-musl-");
        } catch (IOException notLinux) {
            return false;
        }
    }
}
