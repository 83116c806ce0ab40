import static java.nio.charset.StandardCharsets.UTF_8;

import cn.hutool.core.io.FileUtil;
import cn.hutool.json.JSONObject;
import java.io.File;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.logging.Level;
import java.util.logging.Logger;

/**
 * Plays the hospitals. It sends every sandbox bill and each transaction to the center, behind each of two pools, and
 * checks the money. At the end, it writes the center's books to target/books.csv.
 */
final class Check extends Harness {
  private static final Duration IMPATIENT = Duration.ofSeconds(2);
  private static final int CRASHED = 42;
  /** The cases that run at a time behind each pool. Many more would overload the sandbox, which then declines. */
  private static final int WINDOWS = 6;
  private static final Logger LOG = Logger.getLogger("gongji");
  private static final ExecutorService HOSPITALS = Executors.newCachedThreadPool();

  private interface Scenario {
    void play() throws Exception;
  }

  private final String pool;
  private final Store store;
  private final Center center;
  /** A center for the cases that leave a real difference. It does not sign, so it is another platform. */
  private final Center troubled;
  private final Store troubles;
  /** The bills whose reversals and refunds do not reach the gateway, by bill ID or request ID. */
  private final Set<String> unreversible = ConcurrentHashMap.newKeySet();
  /** For some bills, the responses of settle wait until this future is complete. */
  private final Map<String, CompletableFuture<Void>> delays = new ConcurrentHashMap<>();

  private Check(String[] args, String pool) throws IOException, SQLException {
    super(args, pool);
    this.pool = pool;
    store = open(database.createTables());
    books.add(store);
    center = start(store, intercept((path, body) -> {
      JSONObject request = new JSONObject(body);
      String id = request.getByPath(request.containsKey("bill") ? "bill.id" : "request_id", String.class);
      if (!path.equals(SETTLE) && unreversible.contains(id)) {
        throw new IOException("The check has dropped this request.");
      }
      JSONObject response = gateway.post(path, body);
      if (path.equals(SETTLE) && delays.containsKey(id)) {
        delays.get(id).join();
      }
      return response;
    }));
    troubles = open(database.createTables());
    troubled = start(troubles, intercept(this::postUnsigned));
  }

  public static void main(String[] args) {
    if (args.length < 5) {
      System.err.println("arguments: NODE SANDBOX KEY_ID KEY_FILE JDBC_URL");
      System.exit(2);
    }
    LOG.setLevel(Level.SEVERE); // The center logs each of the many retries and crashes.
    try {
      if (args.length > 5) {
        crash(args);
      }
      System.exit(playAll(new Check(args, "tomcat"), new Check(args, "hikari")) ? 0 : 1);
    } catch (Exception e) {
      e.printStackTrace();
      System.exit(1);
    }
  }

  private static boolean playAll(Check... checks) throws Exception {
    Map<String, Future<?>> played = new LinkedHashMap<>();
    for (Check check : checks) {
      ExecutorService windows = Executors.newFixedThreadPool(WINDOWS);
      check.scenarios().forEach((name, scenario) -> played.put(check.pool + ": " + name, windows.submit(() -> {
        scenario.play();
        return null;
      })));
    }
    boolean passed = true;
    for (Map.Entry<String, Future<?>> entry : played.entrySet()) {
      try {
        entry.getValue().get();
        System.out.println("ok " + entry.getKey());
      } catch (ExecutionException e) {
        System.out.println("FAILED " + entry.getKey());
        e.getCause().printStackTrace();
        passed = false;
      }
    }
    List<String> lines = new ArrayList<>();
    for (Check check : checks) {
      System.out.println(check.pool + ": " + check.database.leaks + " connections came back changed");
      passed &= check.database.leaks.get() == 0;
      for (Store tables : check.books) {
        List<String> part = check.readBooks(tables);
        lines.addAll(part.subList(lines.isEmpty() ? 0 : 1, part.size())); // Only the first part keeps its headings.
      }
    }
    FileUtil.writeLines(lines, new File("target/books.csv"), UTF_8);
    JSONObject report = checks[0].get("/sandbox/report");
    System.out.println("sandbox report " + report);
    return passed && report.getInt("checked") >= checks[0].bills.size() && report.getJSONArray("problems").isEmpty();
  }

  private Map<String, Scenario> scenarios() {
    Map<String, Scenario> scenarios = new LinkedHashMap<>();
    for (Kind kind : Kind.values()) {
      scenarios.put("restarts in " + kind.settlement + ", " + kind.cancellation + " and 2601",
          () -> new Restarts(this, kind).playAll());
    }
    if (pool.equals("tomcat")) { // These bills try the network, not the pool.
      bills.forEach((name, bill) -> scenarios.put("sandbox bill " + name, () -> playBill(bill)));
    }
    scenarios.put("pre-settlements", this::quote);
    scenarios.put("own account and cards", this::translate);
    scenarios.put("2208 and its 2601", this::cancelAndPayAgain);
    scenarios.put("2208 and its 2601 with a part in cash", this::payPartAgain);
    scenarios.put("2208 of a shortfall", this::cancelShortfall);
    scenarios.put("2208 with a failed refund", this::cancelWithoutRefund);
    scenarios.put("2601 of a 2207", this::reverseSettlement);
    scenarios.put("2601 before its transaction", this::reverseEarly);
    scenarios.put("2601 of a 2207 before the 2601 of its 2208", this::reverseOutOfOrder);
    scenarios.put("one msgid for two patients", this::reuseMsgidForOtherPatient);
    scenarios.put("one msgid for two messages of a patient", this::reuseMsgidForSamePatient);
    scenarios.put("lowering a bill", this::lower);
    scenarios.put("lowering a bill before its capture", this::lowerEarly);
    scenarios.put("lowering a bill without a refund", this::lowerWithoutRefund);
    scenarios.put("conflicts", this::meetConflicts);
    scenarios.put("giving up a bill that was paid", this::giveUpPaidBill);
    scenarios.put("another window that is paying", this::meetOtherWindow);
    scenarios.put("another window that has paid a part", this::meetPartlyPaidBill);
    scenarios.put("unreachable gateway", this::giveUpUnreachable);
    scenarios.put("death of the process", this::restart);
    scenarios.put("unknown key", this::signWithUnknownKey);
    return scenarios;
  }

  private void playBill(JSONObject bill) throws Exception {
    JSONObject in = settlement(bill.getStr("name"));
    String relatives = bill.getStr("relatives");
    Duration patience = PATIENT;
    if (bill.getBool("gives_up")) {
      // The outcome depends on the first call, so the hospital repeats its message without patience only after that.
      HOSPITALS.submit(() -> center.settle2207(in, PATIENT));
      await(() -> store.find("request_id = ? AND tries > 0", in.getStr("msgid")) != null);
      patience = Duration.ZERO;
    }
    expectAmounts(center.settle2207(in, patience), relatives, bill.getStr("cash"));
    expectEnd(store, in, bill.getStr("relatives"));
    expectAmounts(center.settle2207(in, patience), relatives, bill.getStr("cash"));
    boolean needsStaff = Fields.money(bill, "others_paid").signum() > 0;
    expect(needsStaff, store.find("request_id = ?", in.getStr("msgid")).problem != null);
  }

  private void quote() throws Exception {
    JSONObject in = settlement("partly_paid");
    // A busy region rejects quotes, and the center then estimates cash.
    await(() -> center.quote2206(in, PATIENT).getStr("psn_cash_pay").equals("500.00"));
    expectEnd(store, in, "0.00");
    JSONObject pharmacy = Kind.PHARMACY.apply(settlement("partly_paid")).set("acct_pay", 50);
    pharmacy.keySet().removeAll(Arrays.asList("mdtrt_id", "setl_id"));
    await(() -> center.quote2206(pharmacy, PATIENT).getStr("acct_pay").equals("150.00"));
    expectAmounts(center.quote2206(settlement("own_account_first"), PATIENT), "0.00", "600.00");
  }

  private void translate() throws Exception {
    JSONObject in = settlement("partly_paid").set("acct_pay", 150.5);
    expectAmounts(center.settle2207(in, PATIENT), "250.50", "100.00", "349.50");
    expectAmounts(center.cancel2208(cancellation(in)), "250.50", "100.00", "349.50");
    expectEnd(store, in, "0.00");
    expectAmounts(center.settle2207(settlement("paid").set("acct_pay", 600), PATIENT), "600.00", "0.00", "0.00");
    expectAmounts(center.settle2207(settlement("paid").set("acct_used_flag", "0"), PATIENT), "0.00", "600.00");
    JSONObject pharmacy = Kind.PHARMACY.apply(settlement("paid"));
    expectAmounts(center.settle2207(pharmacy.set("mdtrt_cert_type", "02"), PATIENT), "600.00", "0.00");
    JSONObject away = settlement("paid").set("mdtrt_cert_type", "03").set("mdtrtarea_admvs", "350100");
    expect(false, new JSONObject(Fields.request(away, "bill")).getByPath("credential.remote_use"));
    away.set("remote_use", true);
    expect(true, new JSONObject(Fields.request(away, "bill")).getByPath("credential.remote_use"));
  }

  /** The 2601 arrives while the reversal cannot reach the gateway. The new payment must wait for it. */
  private void cancelAndPayAgain() throws Exception {
    JSONObject in = settlement("paid");
    center.settle2207(in, PATIENT);
    unreversible.add(in.getStr("setl_id"));
    JSONObject cancellation = cancellation(in);
    expectAmounts(center.cancel2208(cancellation), "600.00", "0.00");
    JSONObject reversal = reversal("2208", cancellation);
    center.reverse2601(reversal);
    await(() -> store.find("request_id = ? AND tries >= 2", in.getStr("msgid")) != null);
    expect("pending", store.find("request_id = ?", reversal.getStr("msgid")).state);
    unreversible.remove(in.getStr("setl_id"));
    expectEnd(store, in, "600.00");
    center.cancel2208(cancellation); // Repeated messages change nothing.
    center.reverse2601(reversal);
    center.reverse2601(reversal("2208", cancellation));
    expectEnd(store, in, "600.00");
    expectAmounts(center.cancel2208(cancellation(in)), "600.00", "0.00");
    expectEnd(store, in, "0.00");
  }

  private void payPartAgain() throws Exception {
    JSONObject in = settlement("partly_paid");
    center.settle2207(in, PATIENT);
    JSONObject cancellation = cancellation(in);
    expectAmounts(center.cancel2208(cancellation), "100.00", "500.00");
    JSONObject reversal = reversal("2208", cancellation);
    center.reverse2601(reversal);
    expectEnd(store, in, "100.00");
    Store.Request again = store.find("request_id = ?", reversal.getStr("msgid"));
    expectAmounts(Fields.response(again.own, again.relatives, again.cash), "100.00", "500.00");
    expect(null, again.problem);
  }

  private void cancelShortfall() throws Exception {
    JSONObject in = settlement("shortfall");
    center.settle2207(in, PATIENT);
    expectAmounts(center.cancel2208(cancellation(in)), "600.00", "0.00");
    expectEnd(store, in, "0.00");
  }

  /** Staff must learn of the failed refund, and the new payment of a 2601 waits for that money. */
  private void cancelWithoutRefund() throws Exception {
    JSONObject in = settlement("failed_refund");
    troubled.settle2207(in, PATIENT);
    JSONObject cancellation = cancellation(in);
    expectAmounts(troubled.cancel2208(cancellation), "600.00", "0.00");
    expectEnd(troubles, in, "600.00");
    expect(true, troubles.find("request_id = ?", in.getStr("msgid")).problem != null);
    expectBooks(troubles, in, "0.00,0.00,0.00");
    JSONObject reversal = reversal("2208", cancellation);
    troubled.reverse2601(reversal);
    String again = reversal.getStr("msgid");
    await(() -> troubles.find("request_id = ? AND state = 'pending' AND tries > 0", again) != null);
    expectAmounts(troubled.cancel2208(cancellation(in)), "600.00", "0.00");
    expectEnd(troubles, in, "600.00");
  }

  private void reverseSettlement() throws Exception {
    JSONObject in = settlement("paid");
    center.settle2207(in, PATIENT);
    expectRejection(() -> undo(reversal("2401", in)), "neither a settlement nor a cancellation");
    center.reverse2601(reversal("2207", in));
    expectEnd(store, in, "0.00");
    expectRejection(() -> center.settle2207(in, PATIENT), "was canceled");
  }

  private void reverseEarly() throws Exception {
    JSONObject late = settlement("paid");
    center.reverse2601(reversal("2207", late));
    expectRejection(() -> center.settle2207(late, PATIENT), "was canceled");
    expectEnd(store, late, "0.00");

    JSONObject in = settlement("paid");
    center.settle2207(in, PATIENT);
    JSONObject cancellation = cancellation(in);
    center.reverse2601(reversal("2208", cancellation));
    expectRejection(() -> center.cancel2208(cancellation), "no settlement");
    expectEnd(store, in, "600.00");
  }

  /** The hospital has undone the cancellation and then the settlement, so the relatives must pay nothing. */
  private void reverseOutOfOrder() throws Exception {
    JSONObject in = settlement("paid");
    center.settle2207(in, PATIENT);
    JSONObject cancellation = cancellation(in);
    center.cancel2208(cancellation);
    JSONObject overtaking = undo(reversal("2207", in));
    center.reverse2601(reversal("2208", cancellation));
    expectEnd(store, in, "0.00");
    center.reverse2601(overtaking); // Repeated messages change nothing.
    expectAmounts(center.cancel2208(cancellation), "600.00", "0.00");
    expectBooks(store, in, "0.00,0.00,0.00");
  }

  private void reuseMsgidForOtherPatient() throws Exception {
    JSONObject first = settlement("paid");
    center.settle2207(first, PATIENT);
    JSONObject second = settlement("partly_paid").set("msgid", first.get("msgid"));
    expectRejection(() -> center.settle2207(second, PATIENT), "Another message");
    expectRejection(() -> undo(reversal("2207", second)), "nothing was undone");
    expectRejection(() -> undo(reversal("2207", first).set("fixmedins_code", "P31000000001")), "nothing was undone");
    expectRejection(() -> center.cancel2208(cancellation(first).set("psn_no", second.get("psn_no"))), "no settlement");
    expectAmounts(center.settle2207(first, PATIENT), "600.00", "0.00");
    expectEnd(store, first, "600.00");
    expectEnd(store, second, "0.00");
    center.reverse2601(reversal("2207", first));
    expectEnd(store, first, "0.00");
  }

  /** A 2601 cannot say which of two settlements it means, so only a cancellation can undo the first. */
  private void reuseMsgidForSamePatient() throws Exception {
    JSONObject first = settlement("paid");
    Object msgid = first.get("msgid");
    center.settle2207(first, PATIENT);
    expectRejection(() -> center.cancel2208(cancellation(first).set("msgid", msgid)), "Another message");
    expectRejection(() -> undo(reversal("2207", first).set("msgid", msgid)), "Another message");
    JSONObject second = settlement("paid").set("msgid", msgid);
    expectRejection(() -> center.settle2207(second, PATIENT), "Another message");
    expectRejection(() -> undo(reversal("2207", second)), "nothing was undone");
    expectEnd(store, first, "600.00");
    center.cancel2208(cancellation(first));
    expectEnd(store, first, "0.00");
  }

  /** Cash is returned first. The relatives' payment stays, so nothing is judged anew. */
  private void lower() throws Exception {
    JSONObject in = settlement("partly_paid");
    center.settle2207(in, PATIENT);
    expectRejection(() -> center.lower(lowering(in, "600.01")), "no settlement with a higher amount");
    expectAmounts(center.lower(lowering(in, "590.00")), "100.00", "490.00");
    expectRejection(() -> center.settle2207(in, PATIENT), "lowered");
    JSONObject lowering = lowering(in, "80.00").set("acct_pay", 20);
    unreversible.add(lowering.getStr("msgid"));
    expectAmounts(center.lower(lowering), "80.00", "60.00", "0.00");
    expectRejection(() -> center.lower(lowering(in, "50.00")), "unfinished work");
    unreversible.remove(lowering.getStr("msgid"));
    expectEnd(store, in, "60.00");
    expectAmounts(center.lower(lowering), "80.00", "60.00", "0.00");
    expectEnd(store, in, "60.00");
    expectAmounts(center.lower(lowering(in, "50.00")), "50.00", "0.00");
    expectEnd(store, in, "50.00");
    expectBooks(store, in, "50.00,0.00,50.00");
    expect(null, store.find("request_id = ? AND problem IS NOT NULL", in.getStr("msgid")));
  }

  private void lowerEarly() throws Exception {
    JSONObject in = settlement("late_answer");
    center.settle2207(in, PATIENT);
    expectAmounts(center.lower(lowering(in, "590.00")), "590.00", "0.00");
    expectEnd(store, in, "590.00");
  }

  /** A refund can fail, and a shortfall cannot be refunded. A cancellation must still work afterward. */
  private void lowerWithoutRefund() throws Exception {
    for (String name : Arrays.asList("failed_refund", "shortfall")) {
      JSONObject in = settlement(name);
      troubled.settle2207(in, PATIENT);
      troubled.lower(lowering(in, "590.00"));
      expectEnd(troubles, in, "600.00");
      expectProblem(in, "settled", "The refund of 10.00 has failed");
      expectRejection(() -> troubled.lower(lowering(in, "580.00")), "unfinished work");
      troubled.cancel2208(cancellation(in));
      expectEnd(troubles, in, name.equals("shortfall") ? "0.00" : "600.00");
    }
  }

  /** The table has lost a row, and a new settlement gets its msgid. The lost request must keep its payment. */
  private void meetConflicts() throws Exception {
    for (Duration patience : Arrays.asList(PATIENT, Duration.ZERO)) {
      JSONObject in = settlement("paid");
      JSONObject lost = settlement("paid").set("msgid", in.get("msgid"));
      await(() -> insist(this::postUnsigned, SETTLE, Fields.request(lost, lost.getStr("setl_id"))).getBool("final"));
      if (patience.isZero()) { // It gives up, and reverse finds the conflict.
        expectAmounts(troubled.settle2207(in, patience), "0.00", "600.00");
      } else {
        expectRejection(() -> troubled.settle2207(in, patience), "Collect nothing");
      }
      expectEnd(troubles, in, "0.00");
      expect("600.00", used(lost));
      expectProblem(in, "stopped", "another request with this ID");
    }
  }

  /** Nobody knows whether the other window has collected the rest. */
  private void meetPartlyPaidBill() throws Exception {
    JSONObject in = settlement("paid");
    String other = new JSONObject(Fields.request(in, in.getStr("setl_id"))).set("request_id", newId())
        .set("amount", "200.00").toString();
    await(() -> insist(this::postUnsigned, SETTLE, other).getBool("final"));
    expectRejection(() -> troubled.settle2207(in, PATIENT), "Collect nothing");
    expectProblem(in, "closed", "already_paid, with 200.00");
  }

  /** The gateway pays, but its result arrives only after the center has responded with cash. */
  private void giveUpPaidBill() throws Exception {
    JSONObject in = settlement("paid");
    unreversible.add(in.getStr("setl_id"));
    settleDirectly(Fields.request(in, in.getStr("setl_id")));
    delays.put(in.getStr("setl_id"), new CompletableFuture<>());
    expectAmounts(center.settle2207(in, IMPATIENT), "0.00", "600.00");
    delays.get(in.getStr("setl_id")).complete(null);
    await(() -> store.find("request_id = ? AND tries >= 2", in.getStr("msgid")) != null);
    expect("600.00", used(in));
    unreversible.remove(in.getStr("setl_id"));
    expectEnd(store, in, "0.00");
    expectAmounts(center.settle2207(in, IMPATIENT), "0.00", "600.00");
  }

  /** Another window holds the bill's money for longer than the center waits. The hospital must not collect cash. */
  private void meetOtherWindow() throws Exception {
    JSONObject in = settlement("paid");
    String other = new JSONObject(Fields.request(in, in.getStr("setl_id"))).set("request_id", newId()).toString();
    expect("held", insist(this::postUnsigned, "/v1/payments", other).getStr("status"));
    HOSPITALS.submit(() -> center.settle2207(in, PATIENT));
    await(() -> store.find("request_id = ? AND reason = 'other_payment'", in.getStr("msgid")) != null);
    expectRejection(() -> center.settle2207(in, Duration.ZERO), "Collect nothing");
    await(() -> insist(this::postUnsigned, SETTLE, other).getBool("final"));
    expectEnd(store, in, "600.00");
    expectRejection(() -> center.settle2207(in, PATIENT), "Collect nothing");
  }

  /** The first node accepts connections and never responds. Then it stops, and the job finds the second node. */
  private void giveUpUnreachable() throws Exception {
    expectRejection(() -> {
      new Gateway(Arrays.asList("http://node.example:18000"), args[2], readKey(args[3]));
      return null;
    }, "plaintext");
    JSONObject in = settlement("paid");
    Store own = open(database.createTables());
    books.add(own);
    try (ServerSocket silent = new ServerSocket(0, 50, InetAddress.getByName("127.0.0.1"))) {
      List<String> nodes = Arrays.asList("http://127.0.0.1:" + silent.getLocalPort(), args[0]);
      Center cutOff = start(own, new Gateway(nodes, args[2], readKey(args[3])));
      expectAmounts(cutOff.quote2206(in, IMPATIENT), "0.00", "600.00");
      expectAmounts(cutOff.settle2207(in, IMPATIENT), "0.00", "600.00");
      expect("reversing", own.find("request_id = ?", in.getStr("msgid")).state);
    }
    expectEnd(own, in, "0.00");
    expect("reversed", settleDirectly(own.find("request_id = ?", in.getStr("msgid")).body));
  }

  /** Another process gives up one paid bill, and dies when a second is paid. A new center finishes both. */
  private void restart() throws Exception {
    JSONObject givenUp = settlement("paid");
    JSONObject pending = settlement("paid");
    settleDirectly(Fields.request(givenUp, givenUp.getStr("setl_id")));
    String tables = database.createTables();
    File orders = FileUtil.writeString(new JSONObject().set("pool", pool).set("tables", tables).set("given_up", givenUp)
        .set("pending", pending).toString(), new File("target/" + tables + ".json"), UTF_8);
    Process first = new ProcessBuilder(System.getProperty("java.home") + "/bin/java", "-cp",
        System.getProperty("java.class.path"), "Check", args[0], args[1], args[2], args[3], args[4], orders.getPath())
        .inheritIO().start();
    expect(CRASHED, first.waitFor());
    Store own = open(tables);
    books.add(own);
    expect("pending", own.find("request_id = ?", pending.getStr("msgid")).state);
    Center second = start(own, gateway);
    expectEnd(own, givenUp, "0.00");
    expectEnd(own, pending, "600.00");
    expectAmounts(second.settle2207(pending, Duration.ZERO), "600.00", "0.00");
  }

  private static void crash(String[] args) throws Exception {
    JSONObject orders = new JSONObject(FileUtil.readString(new File(args[5]), UTF_8));
    Gateway fatal = new Gateway(Collections.singletonList(args[0]), args[2], readKey(args[3])) {
      @Override
      JSONObject post(String path, String body) throws IOException {
        if (path.equals(SETTLE)) {
          super.post(path, body);
          Runtime.getRuntime().halt(CRASHED);
        }
        throw new IOException("The check has dropped this request.");
      }
    };
    Store store = new Database(orders.getStr("pool"), args[4]).open(orders.getStr("tables"), Database.Life.endless());
    Center center = new Center(store, Collections.singletonMap(SHANGHAI, fatal));
    expectAmounts(center.settle2207(orders.getJSONObject("given_up"), Duration.ZERO), "0.00", "600.00");
    schedule(center).settle2207(orders.getJSONObject("pending"), PATIENT);
    throw new IllegalStateException("The gateway has not responded.");
  }

  /** The testnet also accepts unsigned requests, so this shows that it checks those of the center. */
  private void signWithUnknownKey() throws Exception {
    String body = Fields.request(settlement("paid"), "bill");
    expectRejection(() -> connect("unknown").post("/v1/quotes", body), "HTTP status 401");
  }

  private JSONObject undo(JSONObject reversal) throws SQLException {
    center.reverse2601(reversal);
    return reversal;
  }

  private void expectProblem(JSONObject in, String state, String text) throws SQLException {
    Store.Request r = troubles.find("request_id = ?", in.getStr("msgid"));
    expect(state, r.state);
    expect(true, r.problem.contains(text));
  }
}
