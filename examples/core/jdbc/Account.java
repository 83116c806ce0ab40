import java.math.BigDecimal;
import java.sql.SQLException;
import java.text.Normalizer;
import java.util.Locale;

/** A locked row of your account table. Only this class has statements for that table, so adapt them here. */
final class Account {
  static final String EMPLOYEE = "310";
  static final String NORMAL = "1";
  static final String TERMINATED = "4";

  final String id;
  final String scheme;
  final String status;
  private final Sql sql;
  private BigDecimal balance;
  private BigDecimal held;

  private Account(Sql sql, Sql.Row row) {
    this.sql = sql;
    id = row.text("psn_no");
    scheme = row.text("insutype");
    status = row.text("stas");
    balance = row.yuan("balc");
    held = row.yuan("held");
  }

  /** Returns the row of the request's person, without locking it. */
  static Sql.Row find(Sql sql, Request request) throws SQLException, Refused {
    Request person = request.person();
    String name = person.text("name");
    Sql.Row row = sql.find("SELECT psn_no, psn_name, insutype, stas, balc, held, balc_year, year_balc, year_credited"
        + " FROM insured WHERE psn_cert_type = ? AND certno = ?", person.text("id_type"), person.text("id_number"));
    if (row == null) {
      throw new Refused("unknown_person");
    }
    if (!spelling(row.text("psn_name")).equals(spelling(name))) {
      throw new Refused("identity");
    }
    return row;
  }

  /** Locks an account until the transaction ends, also against your other programs. */
  static Account lock(Sql sql, String id) throws SQLException {
    Sql.Row row = sql.find("SELECT psn_no, insutype, stas, balc, held FROM insured WHERE psn_no = ? FOR UPDATE", id);
    if (row == null) { // This is a fault, and not a rejection, because the call must succeed once the row is back.
      throw new SQLException("the account of a hold is missing", "02000");
    }
    return new Account(sql, row);
  }

  BigDecimal available() {
    return balance.subtract(held);
  }

  void hold(String ref, BigDecimal amount) throws SQLException {
    held = held.add(amount);
    save("hold", ref, amount);
  }

  void capture(String ref, BigDecimal amount) throws SQLException {
    held = held.subtract(amount);
    balance = balance.subtract(amount);
    save("capture", ref, amount);
  }

  void release(String ref, BigDecimal amount) throws SQLException {
    held = held.subtract(amount);
    save("release", ref, amount);
  }

  void refund(String ref, BigDecimal amount) throws SQLException {
    balance = balance.add(amount);
    save("refund", ref, amount);
  }

  /** Writes the account and its movement. Add the row of your own journal here. */
  private void save(String kind, String ref, BigDecimal amount) throws SQLException {
    sql.update("UPDATE insured SET balc = ?, held = ? WHERE psn_no = ?", balance, held, id);
    Sql.Row last = sql.find("SELECT seq, moved_at FROM gongji_entry WHERE psn_no = ? ORDER BY seq DESC LIMIT 1", id);
    long seq = last == null ? 1 : last.number("seq") + 1;
    // An account's movements stay in order even if the clocks of your servers differ.
    long time = Math.max(System.currentTimeMillis(), last == null ? 0 : last.number("moved_at"));
    sql.update("INSERT INTO gongji_entry (psn_no, seq, moved_at, kind, ref, amount, balc, held)"
        + " VALUES (?, ?, ?, ?, ?, ?, ?, ?)", id, seq, time, kind, ref, amount, balance, held);
  }

  /** Normalizes the spaces and separators of a name, so that 买买提•吐尔逊 equals 买买提·吐尔逊. */
  private static String spelling(String name) {
    return Normalizer.normalize(name, Normalizer.Form.NFKC)
        .replaceAll("[\\s\\x{fe00}-\\x{fe0f}\\x{e0100}-\\x{e01ef}]", "")
        .replaceAll("[\u2022\u30fb\u2027\u2219\u22c5.]", "\u00b7")
        .toUpperCase(Locale.ROOT);
  }
}
