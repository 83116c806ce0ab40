package gongji.client;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.math.BigDecimal;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** Checks that a response is whole and belongs to its request. */
final class Match {
  private static final String NO_ID = "/"; // stands for an id that the response must not have

  /** The response belongs to another request. It counts as lost, and none of it is shown to the caller. */
  static final class Foreign extends IOException {
    private static final long serialVersionUID = 1;

    Foreign() {
      super("The response belongs to another request: check the proxies in between. 响应不属于本次请求，请检查途经的代理。");
    }

    Foreign(String message) {
      super(message);
    }
  }

  private Match() {}

  /** Throws unless a successful response fits its request. */
  static void check(Call call, byte[] response) throws IOException {
    String[] path = (call.path.replaceFirst("\\?.*", "") + "///").split("/", -1); // "", v1, kind, id, part, id
    if (path[2].equals("daily-bills")) {
      checkBill(path[3], response);
      return;
    }
    if (path[2].equals("payments") && List.of("settle", "reverse").contains(path[3])) {
      path[3] = "";
    }
    JsonNode sent = call.fields;
    boolean creates = call.method.equals("POST")
        && (path[3].isEmpty() || path[4].equals("refunds") || path[4].equals("top-ups"));
    Map<String, String> want = idsOf(path);
    want.put("request_id", creates ? text(sent, "request_id") : "");
    want.put("visit_id", text(sent, "visit_id"));
    want.put("bill_id", text(sent, "bill_id"));
    JsonNode got = Json.read(response, JsonNode.class);
    var items = new ArrayList<>(List.of(got));
    List.of("payments", "refunds", "mandates", "grants", "top_ups")
        .forEach(name -> got.path(name).forEach(items::add));
    for (JsonNode item : items) {
      boolean other = want.entrySet().stream().anyMatch(id -> differ(id.getValue(), text(item, id.getKey())))
          || item.hasNonNull("created") && !text(item, "created").startsWith(text(sent, "day"));
      if (other) {
        throw new Foreign();
      }
    }
  }

  private static Map<String, String> idsOf(String[] path) {
    String id = path[3].equals("search") ? "" : path[3];
    return new HashMap<>(switch (path[2]) {
      case "grants" -> Map.of("grant_id", id, "payment_id", NO_ID);
      case "payments" ->
          Map.of("payment_id", id, "subject", id, "refund_id", path[4].equals("refunds") ? path[5] : NO_ID);
      case "quotes" -> Map.of("payment_id", NO_ID);
      default -> Map.<String, String>of();
    });
  }

  private static String text(JsonNode object, String name) {
    return object.path(name).asText("");
  }

  private static boolean differ(String a, String b) {
    return !a.isEmpty() && !b.isEmpty() && !a.equals(b);
  }

  /** HTTP cannot show that a file is whole when a proxy speaks HTTP/1.0 to the node. The last row can. */
  private static void checkBill(String day, byte[] file) throws IOException {
    BigDecimal paid = BigDecimal.ZERO;
    BigDecimal refunded = BigDecimal.ZERO;
    for (int start = endOfRow(file, 0), end; start > 0 && (end = endOfRow(file, start)) > 0; start = end) {
      String[] cells = new String(file, start, end - start, UTF_8).strip().split(",", 5); // these are never quoted
      if (cells.length < 4 || !cells[2].matches("\\d+\\.\\d\\d") || !cells[3].matches("\\d+\\.\\d\\d")) {
        break;
      }
      if (cells[0].equals("total") || cells[0].equals("合计")) {
        if (end == file.length && paid.compareTo(new BigDecimal(cells[2])) == 0
            && refunded.compareTo(new BigDecimal(cells[3])) == 0) {
          return;
        }
        break;
      }
      if (!cells[1].startsWith(day)) {
        throw new Foreign();
      }
      paid = paid.add(new BigDecimal(cells[2]));
      refunded = refunded.add(new BigDecimal(cells[3]));
    }
    throw new IOException("The bill is truncated: it does not end with its totals. 对账单不完整，末行不是其合计。");
  }

  /** Returns the position after a row's line feed, or -1 if the row is not complete. */
  private static int endOfRow(byte[] file, int start) {
    boolean quoted = false;
    for (int i = start; i < file.length; i++) {
      quoted ^= file[i] == '"';
      if (file[i] == '\n' && !quoted) {
        return i + 1;
      }
    }
    return -1;
  }
}
