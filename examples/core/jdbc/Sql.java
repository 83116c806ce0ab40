import java.math.BigDecimal;
import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** Runs statements in one open transaction. It never commits. */
final class Sql {
  /** A locked account must not occupy a connection for long. */
  private static final int STATEMENT_SECONDS_MAX = 5;

  /** The columns of one row, by their names. */
  static final class Row {
    private final Map<String, String> columns = new TreeMap<>(String.CASE_INSENSITIVE_ORDER);

    String text(String column) {
      return columns.get(column);
    }

    long number(String column) {
      return Long.parseLong(text(column));
    }

    /** Throws instead of rounding a fraction of a fen. */
    BigDecimal yuan(String column) {
      return new BigDecimal(text(column)).setScale(2);
    }
  }

  private final Connection connection;

  Sql(Connection connection) {
    this.connection = connection;
  }

  /** Reports a duplicate key (SQLSTATE 23…) or a deadlock (40…), after which another attempt can succeed. */
  static boolean hasLostRace(Exception e) {
    return e instanceof SQLException && String.valueOf(((SQLException) e).getSQLState()).matches("(23|40).*");
  }

  List<Row> list(String query, Object... values) throws SQLException {
    try (PreparedStatement statement = connection.prepareStatement(query);
        ResultSet result = bind(statement, values).executeQuery()) {
      List<Row> rows = new ArrayList<>();
      while (result.next()) {
        Row row = new Row();
        for (int i = 1; i <= result.getMetaData().getColumnCount(); i++) {
          row.columns.put(result.getMetaData().getColumnLabel(i), result.getString(i));
        }
        rows.add(row);
      }
      return rows;
    }
  }

  /** Returns the only row of a query, or null. */
  Row find(String query, Object... values) throws SQLException {
    List<Row> rows = list(query, values);
    if (rows.size() > 1) {
      throw new SQLException("more than one row: " + query, "21000");
    }
    return rows.isEmpty() ? null : rows.get(0);
  }

  void update(String change, Object... values) throws SQLException {
    try (PreparedStatement statement = connection.prepareStatement(change)) {
      bind(statement, values).executeUpdate();
    }
  }

  void rollback() throws SQLException {
    connection.rollback();
  }

  private static PreparedStatement bind(PreparedStatement statement, Object[] values) throws SQLException {
    statement.setQueryTimeout(STATEMENT_SECONDS_MAX);
    for (int i = 0; i < values.length; i++) {
      statement.setObject(i + 1, values[i]);
    }
    return statement;
  }
}
