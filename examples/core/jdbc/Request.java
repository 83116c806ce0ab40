import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import java.math.BigDecimal;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.time.DateTimeException;
import java.time.LocalDate;
import java.time.OffsetDateTime;
import java.util.Base64;

/** Reads the fields of a request. A missing or malformed field is rejected as invalid. */
final class Request {
  private static final int REF_BYTES_MAX = 64;

  private final JsonObject body;

  Request(JsonObject body) {
    this.body = body;
  }

  JsonObject newResponse(String result) {
    JsonObject response = new JsonObject();
    response.addProperty("result", result);
    if (body.has("ref")) {
      response.add("ref", body.get("ref"));
    }
    return response;
  }

  String text(String field) throws Refused {
    JsonElement value = body.get(field);
    require(value != null && value.isJsonPrimitive() && value.getAsJsonPrimitive().isString());
    return value.getAsString();
  }

  String ref(String field) throws Refused {
    String ref = text(field);
    require(!ref.isEmpty() && ref.getBytes(UTF_8).length <= REF_BYTES_MAX);
    return ref;
  }

  /** Returns the call's own reference, which ref has already accepted. */
  String ownRef() {
    return body.get("ref").getAsString();
  }

  BigDecimal yuan(String field) throws Refused {
    require(text(field).matches("(0|[1-9]\\d{0,11})\\.\\d\\d"));
    return new BigDecimal(text(field));
  }

  BigDecimal amount() throws Refused {
    require(yuan("amount").signum() > 0);
    return yuan("amount");
  }

  long number() throws Refused {
    require(String.valueOf(body.get("number")).matches("\\d{1,16}"));
    return body.get("number").getAsLong();
  }

  Request person() throws Refused {
    require(body.get("person") instanceof JsonObject);
    return new Request(body.getAsJsonObject("person"));
  }

  String cursor() throws Refused {
    return body.has("cursor") ? text("cursor") : "";
  }

  LocalDate day() throws Refused {
    try {
      return LocalDate.parse(text("day"));
    } catch (DateTimeException e) {
      throw new Refused("invalid");
    }
  }

  boolean isLate() throws Refused {
    try {
      return body.has("not_after") && OffsetDateTime.now().isAfter(OffsetDateTime.parse(text("not_after")));
    } catch (DateTimeException e) {
      throw new Refused("invalid");
    }
  }

  /** Identifies the content of a call. It omits not_after, which a retry may change, and all unknown fields. */
  String digest() {
    JsonArray content = new JsonArray();
    for (String field : new String[] {"hold", "refund", "amount", "floor"}) {
      content.add(body.get(field));
    }
    if (body.get("person") instanceof JsonObject) {
      for (String field : new String[] {"id_type", "id_number", "name"}) {
        content.add(body.getAsJsonObject("person").get(field));
      }
    }
    try {
      byte[] digest = MessageDigest.getInstance("SHA-256").digest(content.toString().getBytes(UTF_8));
      return Base64.getEncoder().encodeToString(digest);
    } catch (NoSuchAlgorithmException e) {
      throw new IllegalStateException(e);
    }
  }

  private static void require(boolean isValid) throws Refused {
    if (!isValid) {
      throw new Refused("invalid");
    }
  }
}
