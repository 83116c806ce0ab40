import cn.hutool.core.date.DatePattern;
import cn.hutool.core.util.HexUtil;
import cn.hutool.crypto.SmUtil;
import cn.hutool.crypto.asymmetric.SM2;
import cn.hutool.crypto.symmetric.SymmetricCrypto;
import cn.hutool.json.JSONArray;
import cn.hutool.json.JSONObject;
import cn.hutool.json.JSONUtil;
import java.nio.charset.StandardCharsets;
import java.time.LocalDateTime;
import java.time.ZoneOffset;
import java.util.Arrays;
import java.util.Base64;
import java.util.Locale;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;

/** Builds and opens envelopes of the national convention with Hutool and BouncyCastle. */
final class Envelope {
  private static final Set<String> NOT_SIGNED = new TreeSet<>(Arrays.asList("signData", "encData", "extra"));

  private final String appId;
  private final String secret;
  private final SM2 own;
  private final SM2 region;
  private final SymmetricCrypto sm4;

  /** Takes the app's private key in PKCS#8, and the region's public key as 04, x and y. */
  Envelope(String appId, String secret, byte[] privateKey, byte[] regionKey) {
    this.appId = appId;
    this.secret = secret;
    own = SmUtil.sm2(privateKey, null).usePlainEncoding();
    region = SmUtil.sm2(null, regionKey).usePlainEncoding();
    String derived = SmUtil.sm4(utf8(appId.substring(0, 16))).encryptHex(utf8(secret));
    sm4 = SmUtil.sm4(utf8(derived.toUpperCase(Locale.ROOT).substring(0, 16)));
  }

  /** Signs first and encrypts afterward. The envelope has only the members that the convention defines. */
  JSONObject seal(JSONObject data) {
    JSONObject envelope = new JSONObject().set("appId", appId).set("version", "2.0.1").set("encType", "SM4")
        .set("signType", "SM2").set("data", data)
        .set("timestamp", LocalDateTime.now(ZoneOffset.ofHours(8)).format(DatePattern.PURE_DATETIME_FORMATTER));
    envelope.set("signData", Base64.getEncoder().encodeToString(own.sign(signedText(envelope))));
    envelope.set("encData", sm4.encryptHex(utf8(data.toString())).toUpperCase(Locale.ROOT));
    envelope.remove("data");
    return envelope;
  }

  /** Returns a response with its data. It throws unless the region has signed it for this request. */
  JSONObject open(String response, JSONObject request) {
    JSONObject envelope = JSONUtil.parseObj(response);
    envelope.set("data", JSONUtil.parseObj(sm4.decryptStr(HexUtil.decodeHex(envelope.getStr("encData")))));
    if (!region.verify(signedText(envelope), signature(envelope))) {
      throw new IllegalStateException("The signature of the response is not valid.");
    }
    if (!SmUtil.sm3().digestHex(signature(request)).equals(envelope.getStr("requestDigest"))) {
      throw new IllegalStateException("The response belongs to another request.");
    }
    return envelope;
  }

  private byte[] signedText(JSONObject envelope) {
    return utf8(envelope.keySet().stream().filter(name -> !NOT_SIGNED.contains(name) && isSigned(envelope.get(name)))
        .sorted(String.CASE_INSENSITIVE_ORDER).map(name -> name + "=" + canonical(envelope.get(name)))
        .collect(Collectors.joining("&", "", "&key=" + secret)));
  }

  /** Null, an empty string and an empty list are not signed. An empty object is signed. */
  private static boolean isSigned(Object value) {
    boolean isEmptyList = value instanceof JSONArray && ((JSONArray) value).isEmpty();
    return !JSONUtil.isNull(value) && !"".equals(value) && !isEmptyList;
  }

  /** Sorts the keys and turns every scalar into a string. */
  private static Object canonical(Object value) {
    if (value instanceof JSONObject) {
      JSONObject object = (JSONObject) value;
      JSONObject sorted = new JSONObject();
      new TreeSet<>(object.keySet()).stream().filter(name -> isSigned(object.get(name)))
          .forEach(name -> sorted.set(name, canonical(object.get(name))));
      return sorted;
    }
    if (value instanceof JSONArray) {
      return new JSONArray(((JSONArray) value).stream().filter(Envelope::isSigned).map(Envelope::canonical)
          .collect(Collectors.toList()));
    }
    return value.toString();
  }

  private static byte[] signature(JSONObject envelope) {
    return Base64.getDecoder().decode(envelope.getStr("signData"));
  }

  private static byte[] utf8(String text) {
    return text.getBytes(StandardCharsets.UTF_8);
  }
}
