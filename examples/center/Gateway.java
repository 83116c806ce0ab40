import static java.nio.charset.StandardCharsets.UTF_8;

import cn.hutool.core.io.IoUtil;
import cn.hutool.json.JSONObject;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.HttpURLConnection;
import java.net.Proxy;
import java.net.URI;
import java.time.Instant;
import java.util.Base64;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.atomic.AtomicInteger;
import org.bouncycastle.crypto.CipherParameters;
import org.bouncycastle.crypto.CryptoException;
import org.bouncycastle.crypto.digests.SM3Digest;
import org.bouncycastle.crypto.signers.SM2Signer;
import org.bouncycastle.crypto.util.PrivateKeyFactory;
import org.bouncycastle.util.encoders.Hex;

/** Sends signed requests to the nodes of one region. It never retries. Threads may share it. */
class Gateway {
  /** An error that a node has stated. */
  static final class Rejection extends IOException {
    private static final long serialVersionUID = 1;
    final String code;

    Rejection(int status, String body) {
      super("HTTP status " + status + " " + body);
      code = new JSONObject(body).getStr("code", "");
    }
  }

  private final List<String> nodes;
  private final String keyId;
  private final CipherParameters key;
  private final AtomicInteger failures = new AtomicInteger();

  /** Takes the nodes' URLs without a path, and the SM2 private key in PKCS#8. */
  Gateway(List<String> nodes, String keyId, byte[] privateKey) throws IOException {
    for (String node : nodes) {
      if (!node.matches("https://.+|http://(localhost|127\\.0\\.0\\.1)(:\\d+)?")) {
        throw new IOException(node + " would get bills in plaintext: use https://");
      }
    }
    this.nodes = nodes;
    this.keyId = keyId;
    key = PrivateKeyFactory.createKey(privateKey);
  }

  /** Returns the body of a successful response. After an exception, the request may still have taken effect. */
  JSONObject post(String path, String body) throws IOException {
    int failed = failures.get();
    try {
      // Always name the charset. Java 8 otherwise uses that of the system, which is often GBK.
      return send(nodes.get(Math.floorMod(failed, nodes.size())), path, body.getBytes(UTF_8));
    } catch (IOException e) {
      failures.compareAndSet(failed, failed + 1); // The next request goes to the next node.
      throw e;
    }
  }

  private JSONObject send(String node, String path, byte[] body) throws IOException {
    String time = Instant.now().toString();
    String nonce = UUID.randomUUID().toString();
    HttpURLConnection http = (HttpURLConnection) URI.create(node + path).toURL().openConnection(Proxy.NO_PROXY);
    http.setConnectTimeout(3_000);
    http.setReadTimeout(35_000);
    http.setRequestMethod("POST");
    http.setDoOutput(true);
    // Without this, Java silently repeats a POST whose connection breaks, and the gateway rejects the used nonce.
    http.setFixedLengthStreamingMode(body.length);
    http.setRequestProperty("Content-Type", "application/json");
    http.setRequestProperty("Gongji-Key", keyId);
    http.setRequestProperty("Gongji-Time", time);
    http.setRequestProperty("Gongji-Nonce", nonce);
    http.setRequestProperty("Gongji-Signature", sign(String.join("\n", "POST", path, time, nonce, sm3(body), "")));
    http.setRequestProperty("Gongji-Call", nonce);
    try (OutputStream out = http.getOutputStream()) {
      out.write(body);
    }
    int status = http.getResponseCode();
    try (InputStream in = status < 400 ? http.getInputStream() : http.getErrorStream()) {
      String text = in == null ? "" : IoUtil.read(in, UTF_8); // Java drops the body of a 401.
      if (!nonce.equals(http.getHeaderField("Gongji-Call")) || !text.startsWith("{")) {
        throw new IOException("HTTP status " + status + " is not a node's result for this request.");
      }
      if (status != 200 && status != 201) {
        throw new Rejection(status, text);
      }
      return new JSONObject(text);
    }
  }

  /** BouncyCastle's defaults are right: SM3, DER and the user ID 1234567812345678. */
  private String sign(String text) throws IOException {
    byte[] bytes = text.getBytes(UTF_8);
    SM2Signer signer = new SM2Signer();
    signer.init(true, key);
    signer.update(bytes, 0, bytes.length);
    try {
      return Base64.getEncoder().encodeToString(signer.generateSignature());
    } catch (CryptoException e) {
      throw new IOException("The request could not be signed.", e);
    }
  }

  private static String sm3(byte[] bytes) {
    SM3Digest digest = new SM3Digest();
    digest.update(bytes, 0, bytes.length);
    byte[] sum = new byte[digest.getDigestSize()];
    digest.doFinal(sum, 0);
    return Hex.toHexString(sum);
  }
}
