package gongji.client;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.Base64;
import java.util.HexFormat;
import org.bouncycastle.crypto.digests.SM3Digest;
import org.bouncycastle.crypto.ec.CustomNamedCurves;
import org.bouncycastle.crypto.params.ECDomainParameters;
import org.bouncycastle.crypto.params.ECPublicKeyParameters;
import org.bouncycastle.crypto.signers.SM2Signer;

/** The texts that are signed: see docs/platforms.md. */
final class Signing {
  static final ECDomainParameters CURVE = new ECDomainParameters(CustomNamedCurves.getByName("sm2p256v1"));

  private Signing() {}

  static byte[] requestText(String method, String path, String time, String nonce, byte[] body) {
    return String.join("\n", method, path, time, nonce, digest(body), "").getBytes(UTF_8);
  }

  static byte[] noticeText(String time, byte[] body) {
    return String.join("\n", "gongji-notices-v1", time, digest(body), "").getBytes(UTF_8);
  }

  /** Takes key and signature in Base64, as the API has them. */
  static boolean verify(String publicKey, byte[] message, String signature) {
    try {
      var point = CURVE.getCurve().decodePoint(Base64.getDecoder().decode(publicKey));
      byte[] der = Base64.getDecoder().decode(signature);
      var sm2 = new SM2Signer();
      sm2.init(false, new ECPublicKeyParameters(point, CURVE));
      sm2.update(message, 0, message.length);
      return der.length <= 72 && sm2.verifySignature(der); // no signature is longer: the parser gets no more
    } catch (IllegalArgumentException malformed) {
      return false;
    }
  }

  private static String digest(byte[] body) {
    var sm3 = new SM3Digest();
    byte[] sum = new byte[sm3.getDigestSize()];
    sm3.update(body, 0, body.length);
    sm3.doFinal(sum, 0);
    return HexFormat.of().formatHex(sum);
  }
}
