package gongji.client;

import gongji.client.Model.NoticeList;
import gongji.client.Model.RegionKey;
import gongji.client.Model.RegionKeys;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.time.OffsetDateTime;
import java.time.format.DateTimeParseException;
import java.util.List;
import java.util.Optional;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;

/** Checks what arrives at a platform's address. Threads may share one. */
public final class NoticeCheck {
  /** Read no more of a call than this: 200 notices take far less. */
  public static final int BODY_MAX = 1 << 20;

  private static final int WINDOW = 300; // seconds that the time of a call may be off by
  private static final int KEYS_KEPT = 300; // so long a revoked key can still be believed
  private static final int KEYS_PAUSE = 10; // between two fetches, so that forged key ids cannot use up the rate

  private final String platform;
  private final Supplier<RegionKeys> fetchKeys;
  private final InstantSource clock;
  private List<RegionKey> keys = List.of();
  private Instant asked = Instant.EPOCH;
  private Instant fetched = Instant.EPOCH;

  /** Takes the platform's own name, and {@code client::noticeKeys}. */
  public NoticeCheck(String platform, Supplier<RegionKeys> fetchKeys) {
    this(platform, fetchKeys, InstantSource.system());
  }

  /** Takes a clock too, for a testnet whose clock was advanced. */
  public NoticeCheck(String platform, Supplier<RegionKeys> fetchKeys, InstantSource clock) {
    this.platform = platform;
    this.fetchKeys = fetchKeys;
    this.clock = clock;
  }

  /**
   * Returns the notices if signature, time and platform are right, else throws {@link GatewayException.BadNotice}.
   * Another GatewayException says that the keys could not be fetched. Answer neither with 2xx.
   *
   * @param header gives a header's value or null, as {@code request::getHeader} of a servlet
   */
  public NoticeList read(UnaryOperator<String> header, byte[] body) {
    String sent = header.apply("Gongji-Time");
    String signature = header.apply("Gongji-Signature");
    require(body.length <= BODY_MAX, "the body is too long");
    require(sent != null && isRecent(sent), "Gongji-Time is not within " + WINDOW + " s of the local clock");
    String key = findKey(header.apply("Gongji-Key"));
    require(signature != null && Signing.verify(key, Signing.noticeText(sent, body), signature),
        "the signature is invalid");
    try {
      NoticeList list = Json.read(body, NoticeList.class);
      require(platform.equals(list.platform()), "the notices are for another platform");
      return list;
    } catch (IOException e) {
      throw new GatewayException.BadNotice("the body is not a list of notices");
    }
  }

  private boolean isRecent(String sent) {
    try {
      return secondsFrom(OffsetDateTime.parse(sent).toInstant()) <= WINDOW;
    } catch (DateTimeParseException e) {
      return false;
    }
  }

  private synchronized String findKey(String keyId) {
    if (secondsFrom(fetched) > KEYS_KEPT) {
      keys = List.of();
    }
    if (knownKey(keyId).isEmpty() && secondsFrom(asked) > KEYS_PAUSE) {
      try {
        keys = fetchKeys.get().keys();
        fetched = clock.instant();
      } finally {
        asked = clock.instant();
      }
    }
    return knownKey(keyId).orElseThrow(() -> new GatewayException.BadNotice("the key is unknown"));
  }

  private Optional<String> knownKey(String keyId) {
    return keys.stream().filter(key -> key.keyId().equals(keyId)).map(RegionKey::publicKey).findFirst();
  }

  private long secondsFrom(Instant then) {
    return Duration.between(then, clock.instant()).abs().toSeconds();
  }

  private static void require(boolean holds, String otherwise) {
    if (!holds) {
      throw new GatewayException.BadNotice(otherwise);
    }
  }
}
