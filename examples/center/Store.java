import java.math.BigDecimal;
import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import javax.sql.DataSource;

/** Reads and writes the tables of schema.sql. Every write is committed before its method returns. */
final class Store {
  private static final int ROWS_MAX = 100;

  /** A row of gongji_request. */
  static final class Request {
    final String id;
    final String bill;
    final int attempt;
    final String region;
    final String body;
    final String state;
    final BigDecimal relatives;
    final BigDecimal cash;
    final String canceledBy;
    final String reason;
    final String problem;
    final int tries;

    private Request(ResultSet row) throws SQLException {
      id = row.getString("request_id");
      bill = row.getString("bill");
      attempt = row.getInt("attempt");
      region = row.getString("region");
      body = row.getString("body");
      state = row.getString("state");
      relatives = row.getBigDecimal("relatives").setScale(2);
      cash = row.getBigDecimal("cash").setScale(2);
      canceledBy = row.getString("canceled_by");
      reason = row.getString("reason");
      problem = row.getString("problem");
      tries = row.getInt("tries");
    }
  }

  private final DataSource database;

  Store(DataSource database) {
    this.database = database;
  }

  /** Returns the first requests that meet a condition. The table's alias is r. */
  List<Request> list(String condition, Object... values) throws SQLException {
    try (Connection c = database.getConnection();
        PreparedStatement query = prepare(c, "SELECT * FROM gongji_request r WHERE " + condition, values)) {
      query.setMaxRows(ROWS_MAX);
      ResultSet rows = query.executeQuery();
      List<Request> found = new ArrayList<>();
      while (rows.next()) {
        found.add(new Request(rows));
      }
      return found;
    }
  }

  /** Returns the request that meets a condition, or null. */
  Request find(String condition, Object... values) throws SQLException {
    return list(condition, values).stream().findFirst().orElse(null);
  }

  void update(String sql, Object... values) throws SQLException {
    try (Connection c = database.getConnection(); PreparedStatement change = prepare(c, sql, values)) {
      change.executeUpdate();
    }
  }

  /** Stores a msgid and runs sql, which may be null, in one transaction. It does nothing if the msgid is known. */
  void once(String msgid, String sql, Object... values) throws SQLException {
    try (Connection c = database.getConnection()) {
      c.setAutoCommit(false);
      try (PreparedStatement claim = prepare(c, "INSERT INTO gongji_message (msgid) VALUES (?)", msgid);
          PreparedStatement change = sql == null ? null : prepare(c, sql, values)) {
        claim.executeUpdate();
        if (change != null) {
          change.executeUpdate();
        }
        c.commit();
      } catch (SQLException e) {
        c.rollback();
        // Each database reports a duplicate key in its own way, so look for the key.
        try (PreparedStatement known = prepare(c, "SELECT msgid FROM gongji_message WHERE msgid = ?", msgid)) {
          if (!known.executeQuery().next()) {
            throw e;
          }
        }
      }
    }
  }

  private static PreparedStatement prepare(Connection c, String sql, Object... values) throws SQLException {
    PreparedStatement statement = c.prepareStatement(sql);
    for (int i = 0; i < values.length; i++) {
      statement.setObject(i + 1, values[i]);
    }
    return statement;
  }
}
