package gongji.client;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import gongji.client.Model.RegionKey;
import gongji.client.Model.RegionKeys;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.time.OffsetDateTime;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** The vector, keys, and posted notices. */
class SigningTest {
  static final Key KEY = new Key(vector("key_id"), vector("private_key_pem"));
  static final String TIME = vector("time");
  static final RegionKeys KEYS = new RegionKeys(List.of(new RegionKey(KEY.keyId(), KEY.publicKey(), null, null)));
  static final String BODY = """
      {"region": "310000", "platform": "hospital", "notices": [], "next_after": 4, "more": false}""";

  Instant now = OffsetDateTime.parse(TIME).toInstant();
  NoticeCheck check = new NoticeCheck("hospital", () -> KEYS, () -> now);

  static String vector(String field) {
    try {
      return Json.MAPPER.readTree(Files.readString(Path.of("../testdata/signing.json"))).get(field).asText();
    } catch (IOException e) {
      throw new AssertionError(e);
    }
  }

  static String generate(String curve) throws IOException {
    var openssl = new ProcessBuilder("openssl", "genpkey", "-algorithm", "EC", "-pkeyopt", "group:" + curve).start();
    String pem = new String(openssl.getInputStream().readAllBytes(), UTF_8);
    assertTrue(pem.contains("PRIVATE KEY"));
    return pem;
  }

  static String sign(Key key, byte[] text) {
    return Base64.getEncoder().encodeToString(key.sign(text));
  }

  static Map<String, String> headers(String time, String signature) {
    return Map.of("Gongji-Key", KEY.keyId(), "Gongji-Time", time, "Gongji-Signature", signature);
  }

  static Map<String, String> posted(Key key, String time, String body) {
    return headers(time, sign(key, Signing.noticeText(time, body.getBytes(UTF_8))));
  }

  void refused(String reason, Map<String, String> headers, String body) {
    var e = assertThrows(GatewayException.BadNotice.class, () -> check.read(headers::get, body.getBytes(UTF_8)));
    assertTrue(e.getMessage().contains(reason), e.getMessage());
  }

  @Test
  void theVector() {
    byte[] body = vector("body").getBytes(UTF_8);
    byte[] text = Signing.requestText(vector("method"), vector("path"), TIME, vector("nonce"), body);
    assertEquals(vector("text"), new String(text, UTF_8));
    assertEquals(vector("public_key"), KEY.publicKey());
    assertTrue(Signing.verify(KEY.publicKey(), text, vector("signature")));
    assertFalse(Signing.verify(KEY.publicKey(), body, vector("signature")));
    assertTrue(Signing.verify(KEY.publicKey(), text, sign(KEY, text)));
    assertNotEquals(sign(KEY, text), sign(KEY, text));
  }

  @Test
  void otherKeysAreRefused() throws IOException {
    for (String pem : List.of("", generate("P-256"), generate("SM2").substring(0, 100))) {
      assertThrows(IllegalArgumentException.class, () -> new Key("k", pem));
    }
  }

  @Test
  void forgedNotices() throws IOException {
    var good = posted(KEY, TIME, BODY);
    assertEquals(4, check.read(good::get, BODY.getBytes(UTF_8)).nextAfter());
    refused("signature", good, BODY + " ");
    refused("signature", posted(new Key("k", generate("SM2")), TIME, BODY), BODY);
    refused("signature", headers("2026-11-20T10:00:01+08:00", good.get("Gongji-Signature")), BODY);
    List.of("", "?", "MAYCAQACAQA=").forEach(signature -> refused("signature", headers(TIME, signature), BODY));
    refused("Gongji-Time", posted(KEY, "2026-11-20T09:54:59+08:00", BODY), BODY);
    refused("Gongji-Time", posted(KEY, "2026-11-20T10:05:01+08:00", BODY), BODY);
    refused("Gongji-Time", Map.of(), BODY);
    String others = BODY.replace("hospital", "pharmacy");
    refused("another platform", posted(KEY, TIME, others), others);
    refused("not a list", posted(KEY, TIME, "{}"), "{}");
    refused("too long", good, " ".repeat(NoticeCheck.BODY_MAX + 1));
  }

  @Test
  void newKeysAreFetchedAndRevokedOnesDropped() {
    var none = new RegionKeys(List.of());
    var good = posted(KEY, TIME, BODY);
    check = new NoticeCheck("hospital", List.of(none, KEYS, none).iterator()::next, () -> now);
    now = now.minusSeconds(100);
    refused("unknown", good, BODY);
    refused("unknown", good, BODY); // nothing is fetched
    now = now.plusSeconds(11);
    check.read(good::get, BODY.getBytes(UTF_8));
    now = now.plusSeconds(301);
    refused("unknown", good, BODY);
  }
}
