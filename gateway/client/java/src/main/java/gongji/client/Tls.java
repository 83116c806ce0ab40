package gongji.client;

import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.CertificateFactory;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;

/** Client certificates from files. */
public final class Tls {
  private Tls() {}

  /** Presents the certificate of a PKCS#12 file, and trusts only the authorities in a PEM file. */
  public static SSLContext fromFiles(Path pkcs12, char[] password, Path authorities)
      throws IOException, GeneralSecurityException {
    return fromStore(KeyStore.getInstance(pkcs12.toFile(), password), password, authorities);
  }

  static SSLContext fromStore(KeyStore store, char[] password, Path authorities)
      throws IOException, GeneralSecurityException {
    var keys = KeyManagerFactory.getInstance(KeyManagerFactory.getDefaultAlgorithm());
    keys.init(store, password);
    var roots = KeyStore.getInstance("PKCS12");
    roots.load(null, null);
    try (InputStream in = Files.newInputStream(authorities)) {
      for (var root : CertificateFactory.getInstance("X.509").generateCertificates(in)) {
        roots.setCertificateEntry("root-" + roots.size(), root);
      }
    }
    var trust = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
    trust.init(roots);
    var context = SSLContext.getInstance("TLSv1.3");
    context.init(keys.getKeyManagers(), trust.getTrustManagers(), null);
    return context;
  }
}
