import com.google.gson.JsonObject;
import java.sql.Connection;
import java.sql.SQLException;
import javax.sql.DataSource;

/** Runs each call of adapters/rest/openapi.yaml in one transaction. docs/connect.md explains the five rules. */
final class Core {
  /** A transaction is repeated only if it has lost a race. After that many, the gateway's own retry takes over. */
  private static final int ATTEMPTS_MAX = 5;

  /** A call adds its fields to the response, or throws Refused. */
  interface Call {
    void run(Sql sql, Request request, JsonObject response) throws SQLException, Refused;
  }

  private final DataSource database;

  Core(DataSource database) {
    this.database = database;
  }

  /**
   * Returns the body for status 200, or null if there is no such call. After an exception, respond with status 500.
   * The outcome is then unknown, and the gateway retries with the same reference.
   */
  String respond(String kind, JsonObject body) throws SQLException {
    Request request = new Request(body);
    switch (kind) {
      case "hold": return transact(sql -> runOnce(sql, kind, request, Money::hold));
      case "capture": return transact(sql -> runOnce(sql, kind, request, Money::capture));
      case "release": return transact(sql -> runOnce(sql, kind, request, Money::release));
      case "refund": return transact(sql -> runOnce(sql, kind, request, Money::refund));
      case "void": return transact(sql -> runOnce(sql, kind, request, Money::voidRefund));
      case "capabilities": return transact(sql -> run(sql, request, Queries::capabilities));
      case "person": return transact(sql -> run(sql, request, Queries::person));
      case "status": return transact(sql -> run(sql, request, Queries::status));
      case "entries": return transact(sql -> run(sql, request, Queries::entries));
      case "holds/open": return transact(sql -> run(sql, request, Queries::openHolds));
      case "generation/find": return transact(sql -> run(sql, request, Generation::find));
      case "generation/raise": return transact(sql -> run(sql, request, Generation::raise));
      default: return null;
    }
  }

  private interface Work {
    String run(Sql sql) throws SQLException;
  }

  /** This is the only commit, and the response leaves after it. */
  private String transact(Work work) throws SQLException {
    try (Connection connection = database.getConnection()) {
      connection.setAutoCommit(false);
      // Each statement must see what was committed while an earlier one waited for a lock.
      connection.setTransactionIsolation(Connection.TRANSACTION_READ_COMMITTED);
      for (int attempt = 1; ; attempt++) {
        try {
          String response = work.run(new Sql(connection));
          connection.commit();
          return response;
        } catch (SQLException | RuntimeException e) {
          connection.rollback();
          if (attempt == ATTEMPTS_MAX || !Sql.hasLostRace(e)) {
            throw e;
          }
        }
      }
    }
  }

  /** Rule 1: the same reference always gets the same response, which is committed together with the money. */
  private static String runOnce(Sql sql, String kind, Request request, Call call) throws SQLException {
    JsonObject response = request.newResponse("done");
    try {
      String ref = request.ref("ref");
      Sql.Row first = sql.find("SELECT digest, response FROM gongji_response WHERE kind = ? AND ref = ?", kind, ref);
      if (first != null) {
        boolean isRetry = first.text("digest").equals(request.digest());
        return isRetry ? first.text("response") : new Refused("conflict").respond(request).toString();
      }
      if (request.isLate()) {
        throw new Refused("late");
      }
      call.run(sql, request, response);
    } catch (Refused refused) {
      sql.rollback(); // A rejected call moves no money, whatever it has written so far.
      response = refused.respond(request);
      if (refused.reason.equals("invalid")) {
        return response.toString();
      }
      if (kind.equals("hold")) {
        Money.recordRefusedHold(sql, request.ownRef(), refused.reason);
      }
    }
    // If a duplicate of this call ran at the same time, the primary key rejects the slower one here. Its whole
    // transaction is rolled back, and its next attempt finds the stored response.
    sql.update("INSERT INTO gongji_response (kind, ref, digest, response) VALUES (?, ?, ?, ?)",
        kind, request.ownRef(), request.digest(), response.toString());
    return response.toString();
  }

  /** Runs a call that moves no money. Its response is not stored. */
  private static String run(Sql sql, Request request, Call call) throws SQLException {
    try {
      JsonObject response = request.newResponse("done");
      call.run(sql, request, response);
      return response.toString();
    } catch (Refused refused) {
      return refused.respond(request).toString();
    }
  }
}
