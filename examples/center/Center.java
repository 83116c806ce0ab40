import cn.hutool.json.JSONObject;
import java.io.IOException;
import java.math.BigDecimal;
import java.sql.SQLException;
import java.time.Duration;
import java.util.Collections;
import java.util.Map;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.logging.Logger;

/**
 * The part of a provincial center that lets relatives pay. Start reading at settle2207.
 *
 * <p>A transaction only stores a decision, and the job carries it out. Each change of state is one UPDATE that names
 * the old state. So a result that arrives after the center has given up changes nothing, and a crash loses nothing.
 */
final class Center implements AutoCloseable {
  private static final Logger LOG = Logger.getLogger("gongji");
  /** The most calls at a time. Allow three for each payment a second at your peak. */
  private static final int CALLS_MAX = 32;
  private static final String INSERT = "INSERT INTO gongji_request"
      + " (request_id, bill, attempt, region, body, state, relatives, cash) VALUES (?, ?, ?, ?, ?, ?, ?, ?)";

  private final Store store;
  private final Map<String, Gateway> gateways;
  /** The calls in progress, and whether the job has started them. */
  private final Map<String, Boolean> running = new ConcurrentHashMap<>();
  private final ExecutorService pool =
      new ThreadPoolExecutor(CALLS_MAX, CALLS_MAX, 0, TimeUnit.SECONDS, new ArrayBlockingQueue<>(CALLS_MAX));

  /** Takes the gateway for each value of mdtrtarea_admvs. In any other area, relatives pay nothing. */
  Center(Store store, Map<String, Gateway> gateways) {
    this.store = store;
    this.gateways = gateways;
  }

  /** Returns an estimate, and holds no money. Without a quote in time, the estimate is cash. */
  JSONObject quote2206(JSONObject in, Duration patience) throws InterruptedException {
    if (usesGateway(in)) {
      Gateway gateway = gateways.get(in.getStr("mdtrtarea_admvs"));
      String body = Fields.request(in, "quote-" + in.getStr("chrg_bchno"));
      try {
        JSONObject quote =
            pool.submit(() -> gateway.post("/v1/quotes", body)).get(patience.toMillis(), TimeUnit.MILLISECONDS);
        return Fields.response(Fields.money(quote, "held"), Fields.money(quote, "cash_due"));
      } catch (ExecutionException | TimeoutException | RejectedExecutionException e) {
        LOG.info("2206 " + in.getStr("msgid") + " has no quote: " + e);
      }
    }
    return Fields.response(BigDecimal.ZERO, Fields.amount(in));
  }

  /** Settles a bill, or gives up after the given time. A repeated msgid gets the same amounts. */
  JSONObject settle2207(JSONObject in, Duration patience) throws SQLException, InterruptedException {
    long deadline = System.nanoTime() + patience.toNanos();
    String id = in.getStr("msgid");
    // The row starts with the amounts that apply if the center gives up.
    store.once(id, INSERT, id, bill(in), 1, in.getStr("mdtrtarea_admvs"), Fields.request(in, in.getStr("setl_id")),
        usesGateway(in) ? "pending" : "closed", BigDecimal.ZERO, Fields.amount(in));
    while (true) {
      Store.Request r = store.find("request_id = ?", id);
      if (r != null && id.equals(r.canceledBy)) {
        throw new IllegalStateException("Another window is paying the bill of 2207 " + id + ". Collect nothing.");
      }
      if (r == null || r.canceledBy != null) {
        throw new IllegalStateException("2207 " + id + " was canceled. Send a new settlement.");
      }
      if (!r.state.equals("pending")) {
        return Fields.response(r.relatives, r.cash);
      }
      if (System.nanoTime() - deadline >= 0) {
        // If the result has just been stored, this changes nothing, and the next read returns that result.
        // While another window is paying, cash could pay the bill twice, so this 2207 cancels itself.
        store.update("UPDATE gongji_request SET state = 'reversing', tries = 0, next_try = 0,"
            + " canceled_by = CASE WHEN reason = 'other_payment' THEN request_id END"
            + " WHERE request_id = ? AND state = 'pending'", id);
        continue;
      }
      if (r.tries == 0) {
        start(r, false);
      }
      Thread.sleep(100);
    }
  }

  /** Cancels a settlement, and returns its amounts. The hospital returns only psn_cash_pay to the patient. */
  JSONObject cancel2208(JSONObject in) throws SQLException {
    cancel(in.getStr("msgid"), bill(in));
    Store.Request r = store.find("bill = ? AND canceled_by = ?", bill(in), in.getStr("msgid"));
    if (r == null) {
      throw new IllegalStateException("2208 " + in.getStr("msgid") + " has no settlement to cancel.");
    }
    return Fields.response(r.relatives, r.cash);
  }

  /** Undoes the 2207 or 2208 whose msgid is omsgid. If that has not arrived yet, it will have no effect. */
  void reverse2601(JSONObject in) throws SQLException {
    String id = in.getStr("msgid");
    String original = in.getStr("omsgid");
    store.once(original, null);
    if (in.getStr("oinfno").equals("2207")) {
      Store.Request r = store.find("request_id = ?", original);
      if (r != null) {
        cancel(id, r.bill);
      }
      return;
    }
    Store.Request r = store.find("canceled_by = ?", original);
    if (r != null && store.find("bill = ? AND attempt > ?", r.bill, r.attempt) == null) {
      // The hospital still has the patient's cash, so the new request asks only for the relatives' share.
      String body = new JSONObject(r.body).set("request_id", id).set("amount", r.relatives.toString()).toString();
      store.once(id, INSERT, id, r.bill, r.attempt + 1, r.region, body,
          r.relatives.signum() > 0 ? "pending" : "closed", r.relatives, r.cash);
    }
  }

  /** The job. Call it every second. A request waits until the earlier requests of its bill are reversed. */
  void runJob() {
    try {
      for (Store.Request r : store.list("state IN ('pending', 'reversing') AND next_try <= ? AND NOT EXISTS"
          + " (SELECT 1 FROM gongji_request e WHERE e.bill = r.bill AND e.attempt < r.attempt AND e.state <> 'closed')"
          + " ORDER BY next_try", System.currentTimeMillis())) {
        if (Collections.frequency(running.values(), true) < CALLS_MAX / 2) { // Waiting hospitals get the other half.
          start(r, true);
        }
      }
    } catch (SQLException | RuntimeException e) { // An exception would end a scheduled task permanently.
      LOG.warning("The job could not read its requests, and will run again: " + e);
    }
  }

  @Override
  public void close() {
    pool.shutdownNow();
  }

  private void cancel(String msgid, String bill) throws SQLException {
    store.once(msgid, "UPDATE gongji_request SET canceled_by = ?, tries = 0, next_try = 0,"
        + " state = CASE WHEN state = 'closed' THEN 'closed' ELSE 'reversing' END"
        + " WHERE bill = ? AND canceled_by IS NULL", msgid, bill);
  }

  /** Starts the call that is due. Calling twice is harmless, so skipping a running call only saves work. */
  private void start(Store.Request r, boolean byJob) {
    String call = r.id + " " + r.state;
    if (running.putIfAbsent(call, byJob) != null) {
      return;
    }
    try {
      pool.execute(() -> {
        try {
          advance(r);
        } catch (SQLException e) {
          LOG.warning("Request " + r.id + " could not be updated, and will be retried: " + e);
        } finally {
          running.remove(call);
        }
      });
    } catch (RejectedExecutionException e) {
      running.remove(call); // The request stays due.
    }
  }

  /** Makes one call. Anything but a final result means that the job calls again, after 1 s to 64 s. */
  private void advance(Store.Request r) throws SQLException {
    boolean settles = r.state.equals("pending");
    String reason = r.reason; // An error keeps the last known one.
    try {
      JSONObject result = gateways.get(r.region).post(settles ? "/v1/payments/settle" : "/v1/payments/reverse", r.body);
      if (result.getBool("final", false)) {
        if (settles) {
          storeSettlement(r, result);
        } else {
          storeReversal(r, result);
        }
        return;
      }
      reason = result.getStr("reason");
      LOG.info("Request " + r.id + " is still " + r.state + ": " + reason);
    } catch (IOException | RuntimeException e) {
      LOG.info("Request " + r.id + " is still " + r.state + ": " + e);
    }
    store.update("UPDATE gongji_request SET tries = tries + 1, next_try = ?, reason = ?"
        + " WHERE request_id = ? AND state = ?",
        System.currentTimeMillis() + (1000L << Math.min(r.tries, 6)), reason, r.id, r.state);
  }

  private void storeSettlement(Store.Request r, JSONObject result) throws SQLException {
    BigDecimal relatives = Fields.money(result, "relatives_paid"); // It includes a shortfall.
    BigDecimal cash = Fields.money(result, "cash_due");
    String problem = null;
    if (r.attempt > 1) { // No hospital sees this result, so staff must collect any further cash.
      if (!relatives.equals(r.relatives)) {
        problem = "The new payment is " + result.getStr("result") + ", with " + cash + " more cash due.";
      }
      cash = r.cash.add(cash);
    } else if (!relatives.add(cash).equals(r.cash)) {
      problem = "The result is " + result.getStr("result") + ". Check what other payments have paid for this bill.";
    }
    store.update("UPDATE gongji_request SET state = 'settled', relatives = ?, cash = ?, problem = ?"
        + " WHERE request_id = ? AND state = 'pending'", relatives, cash, problem, r.id);
  }

  private void storeReversal(Store.Request r, JSONObject result) throws SQLException {
    String problem = r.problem;
    if (!result.getStr("result").equals("reversed")) {
      problem = "The refund of " + result.getStr("relatives_paid") + " has failed. Ask the region's operators.";
    } else if (Fields.money(result, "others_paid").signum() > 0) {
      problem = "Other payments have paid " + result.getStr("others_paid") + ". Check the cash of this bill.";
    }
    store.update("UPDATE gongji_request SET state = 'closed', problem = ? WHERE request_id = ? AND state = 'reversing'",
        problem, r.id);
  }

  private boolean usesGateway(JSONObject in) {
    return Fields.usesRelatives(in) && gateways.containsKey(in.getStr("mdtrtarea_admvs"));
  }

  private static String bill(JSONObject in) {
    return in.getStr("fixmedins_code") + "/" + in.getStr("setl_id");
  }
}
