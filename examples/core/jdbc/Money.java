import com.google.gson.JsonObject;
import java.math.BigDecimal;
import java.sql.SQLException;

/** The five calls that can move money. Each runs inside the transaction of Core, and locks the rows that it reads. */
final class Money {
  private Money() {}

  static void hold(Sql sql, Request request, JsonObject response) throws SQLException, Refused {
    String ref = request.ref("ref");
    BigDecimal amount = request.amount();
    BigDecimal floor = request.yuan("floor");
    if (lockHold(sql, ref) != null) {
      throw new Refused("released"); // Rule 2: the release has arrived first.
    }
    Account account = Account.lock(sql, Account.find(sql, request).text("psn_no"));
    if (!account.scheme.equals(Account.EMPLOYEE)) {
      throw new Refused("scheme");
    }
    if (!account.status.equals(Account.NORMAL)) {
      throw new Refused("insured_status");
    }
    BigDecimal held = amount.min(account.available().subtract(floor));
    if (held.signum() <= 0) {
      throw new Refused("balance");
    }
    sql.update("INSERT INTO gongji_hold (ref, state, psn_no, placed_at, held) VALUES (?, 'open', ?, ?, ?)",
        ref, account.id, System.currentTimeMillis(), held);
    account.hold(ref, held);
    response.addProperty("held", held.toPlainString());
  }

  /** Lets the call status report why a hold was rejected. */
  static void recordRefusedHold(Sql sql, String ref, String reason) throws SQLException {
    if (lockHold(sql, ref) == null) {
      sql.update("INSERT INTO gongji_hold (ref, state, reason) VALUES (?, 'refused', ?)", ref, reason);
    }
  }

  static void capture(Sql sql, Request request, JsonObject response) throws SQLException, Refused {
    String ref = request.ref("hold");
    BigDecimal amount = request.amount();
    Sql.Row hold = lockPlacedHold(sql, ref);
    BigDecimal remainder = hold.yuan("held").subtract(amount);
    if (remainder.signum() < 0) {
      throw new Refused("above");
    }
    if (hold.text("state").equals("captured")) { // by a call with another reference
      if (hold.yuan("captured").compareTo(amount) != 0) {
        throw new Refused("conflict");
      }
      return;
    }
    Account account = Account.lock(sql, hold.text("psn_no"));
    sql.update("UPDATE gongji_hold SET state = 'captured', captured = ? WHERE ref = ?", amount, ref);
    account.capture(ref, amount);
    if (remainder.signum() > 0) {
      account.release(ref, remainder); // Rule 3: a capture releases the remainder.
    }
  }

  static void release(Sql sql, Request request, JsonObject response) throws SQLException, Refused {
    String ref = request.ref("hold");
    Sql.Row hold = lockHold(sql, ref);
    if (hold == null) {
      // Rule 2: this row rejects the hold if it arrives later. If both run now, the primary key lets only one commit.
      sql.update("INSERT INTO gongji_hold (ref, state) VALUES (?, 'released')", ref);
    } else if (hold.text("state").equals("captured")) {
      throw new Refused("captured", hold.yuan("captured"));
    } else if (hold.text("state").equals("open")) {
      Account account = Account.lock(sql, hold.text("psn_no"));
      sql.update("UPDATE gongji_hold SET state = 'released' WHERE ref = ?", ref);
      account.release(ref, hold.yuan("held"));
    }
  }

  static void refund(Sql sql, Request request, JsonObject response) throws SQLException, Refused {
    String ref = request.ref("ref");
    String holdRef = request.ref("hold");
    BigDecimal amount = request.amount();
    if (findRefund(sql, ref) != null) {
      throw new Refused("released"); // Rule 2: the void has arrived first.
    }
    Sql.Row hold = lockPlacedHold(sql, holdRef);
    BigDecimal refunded = hold.yuan("refunded").add(amount);
    if (refunded.compareTo(hold.yuan("captured")) > 0) {
      throw new Refused("above");
    }
    Account account = Account.lock(sql, hold.text("psn_no"));
    if (account.status.equals(Account.TERMINATED)) {
      throw new Refused("account_closed");
    }
    sql.update("INSERT INTO gongji_refund (ref, amount) VALUES (?, ?)", ref, amount);
    sql.update("UPDATE gongji_hold SET refunded = ? WHERE ref = ?", refunded, holdRef);
    account.refund(ref, amount);
  }

  static void voidRefund(Sql sql, Request request, JsonObject response) throws SQLException, Refused {
    String ref = request.ref("refund");
    Sql.Row refund = findRefund(sql, ref);
    if (refund == null) {
      sql.update("INSERT INTO gongji_refund (ref, amount) VALUES (?, 0)", ref); // Rule 2, as in release
    } else if (refund.yuan("amount").signum() > 0) {
      throw new Refused("captured", refund.yuan("amount"));
    }
  }

  /** A refund's row never changes, so it needs no lock. */
  private static Sql.Row findRefund(Sql sql, String ref) throws SQLException {
    return sql.find("SELECT amount FROM gongji_refund WHERE ref = ?", ref);
  }

  private static Sql.Row lockHold(Sql sql, String ref) throws SQLException {
    return sql.find("SELECT * FROM gongji_hold WHERE ref = ? FOR UPDATE", ref);
  }

  /** Returns a hold that is open or captured. */
  private static Sql.Row lockPlacedHold(Sql sql, String ref) throws SQLException, Refused {
    Sql.Row hold = lockHold(sql, ref);
    if (hold == null || hold.text("state").equals("refused")) {
      throw new Refused("not_held");
    }
    if (hold.text("state").equals("released")) {
      throw new Refused("released");
    }
    return hold;
  }
}
