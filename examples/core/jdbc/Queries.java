import com.google.gson.JsonArray;
import com.google.gson.JsonObject;
import java.sql.SQLException;
import java.time.Instant;
import java.time.LocalDate;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.List;

/** The calls that only read. */
final class Queries {
  private static final int PAGE = 1000; // the contract's limit
  private static final ZoneOffset BEIJING = ZoneOffset.ofHours(8);
  private static final DateTimeFormatter TIME = DateTimeFormatter.ofPattern("uuuu-MM-dd'T'HH:mm:ss.SSSxxx");

  private Queries() {}

  static void capabilities(Sql sql, Request request, JsonObject response) {
    response.addProperty("contract", 1);
    response.addProperty("native_holds", true);
    response.addProperty("remembers_refusals", true);
    response.addProperty("release_is_final", true);
    response.addProperty("open_holds", true);
    response.addProperty("generations", true);
  }

  static void person(Sql sql, Request request, JsonObject response) throws SQLException, Refused {
    Sql.Row account = Account.find(sql, request);
    response.addProperty("account", account.text("psn_no"));
    response.addProperty("scheme", account.text("insutype"));
    response.addProperty("status", account.text("stas"));
    response.addProperty("balance", account.yuan("balc").toPlainString());
    response.addProperty("held", account.yuan("held").toPlainString());
    // Without these three, the gateway takes the annual quota from the current balance, which each payment lowers.
    response.addProperty("year", account.number("balc_year"));
    response.addProperty("opening", account.yuan("year_balc").toPlainString());
    response.addProperty("credited", account.yuan("year_credited").toPlainString());
  }

  static void status(Sql sql, Request request, JsonObject response) throws SQLException, Refused {
    Sql.Row hold = sql.find("SELECT * FROM gongji_hold WHERE ref = ?", request.ref("ref"));
    if (hold == null) {
      response.addProperty("state", "none");
      return;
    }
    response.addProperty("state", hold.text("state"));
    response.addProperty("held", hold.yuan("held").toPlainString());
    response.addProperty("captured", hold.yuan("captured").toPlainString());
    response.addProperty("refunded", hold.yuan("refunded").toPlainString());
    if (hold.text("reason") != null) {
      response.addProperty("reason", hold.text("reason"));
    }
  }

  /** The cursor is the time, the number and the account of the previous page's last movement. */
  static void entries(Sql sql, Request request, JsonObject response) throws SQLException, Refused {
    LocalDate day = request.day();
    long start = day.atStartOfDay(BEIJING).toInstant().toEpochMilli();
    long end = day.plusDays(1).atStartOfDay(BEIJING).toInstant().toEpochMilli();
    String cursor = request.cursor().isEmpty() ? "0/0/" : request.cursor();
    if (!cursor.matches("\\d{1,18}/\\d{1,18}/.*")) {
      throw new Refused("invalid");
    }
    String[] after = cursor.split("/", 3);
    long time = Long.parseLong(after[0]);
    List<Sql.Row> rows = sql.list("SELECT * FROM gongji_entry WHERE moved_at >= ? AND moved_at < ?"
        + " AND (moved_at, psn_no, seq) > (?, ?, ?) ORDER BY moved_at, psn_no, seq LIMIT " + PAGE,
        Math.max(start, time), end, time, after[2], Long.parseLong(after[1]));
    JsonArray page = new JsonArray();
    for (Sql.Row row : rows) {
      JsonObject entry = new JsonObject();
      entry.addProperty("seq", row.number("seq"));
      entry.addProperty("time", formatTime(row.number("moved_at")));
      entry.addProperty("kind", row.text("kind"));
      entry.addProperty("ref", row.text("ref"));
      entry.addProperty("amount", row.yuan("amount").toPlainString());
      entry.addProperty("balance", row.yuan("balc").toPlainString());
      entry.addProperty("held", row.yuan("held").toPlainString());
      page.add(entry);
      cursor = row.text("moved_at") + "/" + row.text("seq") + "/" + row.text("psn_no");
    }
    response.add("entries", page);
    response.addProperty("next", rows.size() == PAGE ? cursor : "");
  }

  static void openHolds(Sql sql, Request request, JsonObject response) throws SQLException, Refused {
    List<Sql.Row> rows = sql.list(
        "SELECT * FROM gongji_hold WHERE state = 'open' AND ref > ? ORDER BY ref LIMIT " + PAGE, request.cursor());
    JsonArray page = new JsonArray();
    for (Sql.Row row : rows) {
      JsonObject hold = new JsonObject();
      hold.addProperty("ref", row.text("ref"));
      hold.addProperty("held", row.yuan("held").toPlainString());
      hold.addProperty("time", formatTime(row.number("placed_at")));
      page.add(hold);
    }
    response.add("holds", page);
    response.addProperty("next", rows.size() == PAGE ? rows.get(PAGE - 1).text("ref") : "");
  }

  private static String formatTime(long milliseconds) {
    return TIME.format(Instant.ofEpochMilli(milliseconds).atOffset(BEIJING));
  }
}
