package gongji.client;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.KeyStore;
import java.security.cert.CertificateException;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import java.security.spec.PKCS8EncodedKeySpec;
import java.util.Base64;
import javax.net.ssl.SSLContext;

/**
 * The PEM files of a platform's TLS, with the key in PKCS#8. The client must be able to write to the folder of cert,
 * and never changes key or ca. Unless manual is set, a call starts {@link Client#renewCertificate} in a thread once
 * half of the certificate's validity has passed, at most once an hour. The logger gongji.client reports a failure.
 */
public record CertificateFiles(Path cert, Path key, Path ca, boolean manual) {
  /** Renews the certificate automatically. */
  public CertificateFiles(Path cert, Path key, Path ca) {
    this(cert, key, ca, false);
  }

  static X509Certificate[] parse(String text) throws CertificateException {
    var all = CertificateFactory.getInstance("X.509")
        .generateCertificates(new ByteArrayInputStream(text.getBytes(UTF_8)));
    if (all.isEmpty()) {
      throw new CertificateException("no PEM certificate");
    }
    return all.toArray(new X509Certificate[0]);
  }

  SSLContext load(X509Certificate[] chain) throws IOException, GeneralSecurityException {
    byte[] der = Base64.getMimeDecoder().decode(Files.readString(key).replaceAll("-----[A-Z ]+-----", ""));
    var secret = KeyFactory.getInstance(chain[0].getPublicKey().getAlgorithm())
        .generatePrivate(new PKCS8EncodedKeySpec(der));
    var store = KeyStore.getInstance("PKCS12");
    char[] password = "in memory".toCharArray();
    store.load(null, null);
    store.setKeyEntry("own", secret, password, chain);
    return Tls.fromStore(store, password, ca);
  }

  /** Checks a renewed certificate, and replaces the file in one step. */
  void store(String text, X509Certificate old) throws IOException, GeneralSecurityException {
    X509Certificate next = parse(text)[0];
    if (!next.getPublicKey().equals(old.getPublicKey()) || !next.getNotAfter().after(old.getNotAfter())) {
      throw new CertificateException("the renewed certificate is for another key, or expires no later");
    }
    Path path = cert.toRealPath();
    Path temporary = path.resolveSibling("." + path.getFileName() + "." + Client.newRequestId());
    try {
      Files.copy(path, temporary, StandardCopyOption.COPY_ATTRIBUTES);
      Files.writeString(temporary, text, StandardOpenOption.TRUNCATE_EXISTING, StandardOpenOption.SYNC);
      Files.move(temporary, path, StandardCopyOption.ATOMIC_MOVE);
    } finally {
      Files.deleteIfExists(temporary);
    }
  }
}
