package gongji.client;

import java.io.IOException;
import java.io.StringReader;
import java.security.SecureRandom;
import java.util.Base64;
import java.util.Objects;
import org.bouncycastle.asn1.gm.GMObjectIdentifiers;
import org.bouncycastle.asn1.pkcs.PrivateKeyInfo;
import org.bouncycastle.asn1.sec.ECPrivateKey;
import org.bouncycastle.crypto.CryptoException;
import org.bouncycastle.crypto.params.ECPrivateKeyParameters;
import org.bouncycastle.crypto.params.ParametersWithRandom;
import org.bouncycastle.crypto.signers.SM2Signer;
import org.bouncycastle.util.io.pem.PemReader;

/** A private SM2 key in memory. */
public final class Key implements Signer {
  private final String keyId;
  private final ECPrivateKeyParameters secret;
  private final SecureRandom random = new SecureRandom();

  /** Reads PEM as {@code openssl genpkey} writes it, or throws IllegalArgumentException. */
  public Key(String keyId, String pem) {
    this.keyId = Objects.requireNonNull(keyId);
    try (var reader = new PemReader(new StringReader(pem))) {
      var info = PrivateKeyInfo.getInstance(reader.readPemObject().getContent());
      if (!GMObjectIdentifiers.sm2p256v1.equals(info.getPrivateKeyAlgorithm().getParameters())) {
        throw new IOException("the key is not on the SM2 curve");
      }
      secret = new ECPrivateKeyParameters(ECPrivateKey.getInstance(info.parsePrivateKey()).getKey(), Signing.CURVE);
    } catch (IOException | RuntimeException e) { // not chained: a parser's message may quote the key
      throw new IllegalArgumentException(
          "not an SM2 key in unencrypted PKCS#8: openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:SM2");
    }
  }

  /** Returns what the region registers. */
  public String publicKey() {
    return Base64.getEncoder().encodeToString(Signing.CURVE.getG().multiply(secret.getD()).getEncoded(false));
  }

  @Override
  public String keyId() {
    return keyId;
  }

  @Override
  public byte[] sign(byte[] message) {
    var sm2 = new SM2Signer();
    sm2.init(true, new ParametersWithRandom(secret, random));
    sm2.update(message, 0, message.length);
    try {
      return sm2.generateSignature();
    } catch (CryptoException e) {
      throw new IllegalStateException("cannot sign", e);
    }
  }
}
