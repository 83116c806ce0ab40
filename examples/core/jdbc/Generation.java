import com.google.gson.JsonObject;
import java.sql.SQLException;

/** The two calls with which a restored gateway stops its old nodes. */
final class Generation {
  private Generation() {}

  static void find(Sql sql, Request request, JsonObject response) throws SQLException {
    Sql.Row row = sql.find("SELECT history, generation FROM gongji_generation");
    response.addProperty("history", row.text("history") == null ? "" : row.text("history"));
    response.addProperty("number", row.number("generation"));
  }

  /** Keeps the first history and the highest number. */
  static void raise(Sql sql, Request request, JsonObject response) throws SQLException, Refused {
    String history = request.ref("history");
    long number = request.number();
    Sql.Row row = sql.find("SELECT history, generation FROM gongji_generation FOR UPDATE");
    if (row.text("history") != null && !row.text("history").equals(history)) {
      throw new Refused("conflict");
    }
    sql.update("UPDATE gongji_generation SET history = ?, generation = ?",
        history, Math.max(number, row.number("generation")));
  }
}
