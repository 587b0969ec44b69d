package quorumlock.spring.boot;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.Certificate;
import java.util.Base64;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Stream;
import org.springframework.boot.ssl.SslBundle;
import org.springframework.boot.ssl.SslStoreBundle;

/** An SSL bundle as PEM files, which the library reads at each connect. Only this user can read them, and an exit deletes them. */
final class PemFiles {
    private final String name;
    private final Path parent = Path.of(System.getProperty("quorumlock.tmpdir", System.getProperty("java.io.tmpdir")));
    private Path directory;

    PemFiles(String name) {
        this.name = name;
    }

    /** Replaces the files, and returns the options of a URI that name them. */
    synchronized Map<String, String> write(SslBundle bundle) {
        try {
            Map<String, String> options = new LinkedHashMap<>();
            SslStoreBundle stores = bundle.getStores();
            if (stores.getTrustStore() != null) {
                options.put("ca", replace("ca.pem", trusted(stores.getTrustStore())));
            }
            String own = stores.getKeyStore() == null ? null : identity(bundle);
            if (own != null) {
                // One file has both, so a connect cannot meet a new certificate with the old key.
                String file = replace("own.pem", own);
                options.put("cert", file);
                options.put("key", file);
            }
            return options;
        } catch (IOException | GeneralSecurityException error) {
            throw new IllegalStateException("quorumlock cannot copy the SSL bundle " + name + " to " + parent + ": " + error, error);
        }
    }

    private static String trusted(KeyStore store) throws GeneralSecurityException {
        StringBuilder text = new StringBuilder();
        for (String alias : Collections.list(store.aliases())) {
            Certificate certificate = store.getCertificate(alias);
            text.append(certificate == null ? "" : pem("CERTIFICATE", certificate.getEncoded()));
        }
        return text.toString();
    }

    /** The certificates and the key of the bundle's alias, or else of its first key. Null: it has none. */
    private static String identity(SslBundle bundle) throws GeneralSecurityException {
        KeyStore store = bundle.getStores().getKeyStore();
        String wanted = bundle.getKey().getAlias();
        char[] password = Stream.of(bundle.getKey().getPassword(), bundle.getStores().getKeyStorePassword()).filter(Objects::nonNull)
                .findFirst().orElse("").toCharArray();
        for (String alias : Collections.list(store.aliases())) {
            if (store.entryInstanceOf(alias, KeyStore.PrivateKeyEntry.class) && (wanted == null || wanted.equalsIgnoreCase(alias))) {
                byte[] key = store.getKey(alias, password).getEncoded();
                if (key == null) {
                    throw new GeneralSecurityException("its key cannot be exported");
                }
                StringBuilder text = new StringBuilder();
                for (Certificate certificate : store.getCertificateChain(alias)) {
                    text.append(pem("CERTIFICATE", certificate.getEncoded()));
                }
                return text + pem("PRIVATE KEY", key);
            }
        }
        return null;
    }

    private static String pem(String kind, byte[] content) {
        String lines = Base64.getMimeEncoder(64, new byte[] {'\n'}).encodeToString(content);
        return "-----BEGIN " + kind + "-----\n" + lines + "\n-----END " + kind + "-----\n";
    }

    private String replace(String file, String text) throws IOException {
        if (directory == null) {
            directory = Files.createTempDirectory(parent, "quorumlock").toAbsolutePath();
            directory.toFile().deleteOnExit();
        }
        Path path = directory.resolve(file);
        path.toFile().deleteOnExit();
        Files.move(Files.writeString(Files.createTempFile(directory, file, ""), text), path, StandardCopyOption.ATOMIC_MOVE);
        return path.toString();
    }
}
