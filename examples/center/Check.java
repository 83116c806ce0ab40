import static java.nio.charset.StandardCharsets.UTF_8;

import cn.hutool.core.io.FileUtil;
import cn.hutool.crypto.PemUtil;
import cn.hutool.http.HttpUtil;
import cn.hutool.json.JSONObject;
import java.io.ByteArrayInputStream;
import java.io.File;
import java.io.IOException;
import java.math.BigDecimal;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.time.LocalDate;
import java.time.ZoneOffset;
import java.util.Arrays;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.sqlite.SQLiteDataSource;

/** Plays the hospitals. It sends every sandbox bill and each transaction to the center, and checks the money. */
final class Check {
  private static final String SHANGHAI = "310000";
  private static final String HOSPITAL = "H31000000001";
  private static final String SETTLE = "/v1/payments/settle";
  private static final String REVERSE = "/v1/payments/reverse";
  /** A real center waits for less. This is long, so that a busy machine does not change an outcome. */
  private static final Duration PATIENT = Duration.ofSeconds(120);
  private static final Duration IMPATIENT = Duration.ofSeconds(2);
  private static final int CRASHED = 42;

  private interface Scenario {
    void play() throws Exception;
  }

  private final String[] args;
  private final String sandbox;
  private final Gateway gateway;
  private final Store store;
  private final Center center;
  private final ExecutorService hospitals = Executors.newCachedThreadPool();
  private final Map<String, JSONObject> bills = new LinkedHashMap<>();
  /** The bills whose reversals do not reach the gateway. */
  private final Set<String> unreversible = ConcurrentHashMap.newKeySet();
  /** For some bills, the responses of settle wait until this future is complete. */
  private final Map<String, CompletableFuture<Void>> delays = new ConcurrentHashMap<>();

  private Check(String[] args) throws IOException, SQLException {
    this.args = args;
    sandbox = args[1];
    gateway = connect(args[2]);
    store = open("center.db");
    center = start(store, new Gateway(Collections.singletonList(args[0]), args[2], readKey(args[3])) {
      @Override
      JSONObject post(String path, String body) throws IOException {
        String bill = new JSONObject(body).getByPath("bill.id", String.class);
        if (path.equals(REVERSE) && unreversible.contains(bill)) {
          throw new IOException("The check has dropped this request.");
        }
        JSONObject response = super.post(path, body);
        if (path.equals(SETTLE) && delays.containsKey(bill)) {
          delays.get(bill).join();
        }
        return response;
      }
    });
    get("/sandbox/bills").getJSONArray("bills").jsonIter().forEach(bill -> bills.put(bill.getStr("name"), bill));
  }

  public static void main(String[] args) {
    if (args.length < 4) {
      System.err.println("arguments: NODE SANDBOX KEY_ID KEY_FILE");
      System.exit(2);
    }
    try {
      if (args.length > 4) {
        crash(args, new JSONObject(FileUtil.readString(new File(args[4]), UTF_8)));
      }
      System.exit(new Check(args).playAll() ? 0 : 1);
    } catch (Exception e) {
      e.printStackTrace();
      System.exit(1);
    }
  }

  private boolean playAll() throws Exception {
    Map<String, Scenario> scenarios = new LinkedHashMap<>();
    bills.forEach((name, bill) -> scenarios.put("sandbox bill " + name, () -> playBill(bill)));
    scenarios.put("2206", this::quote);
    scenarios.put("own account and cards", this::translate);
    scenarios.put("2208 and its 2601", this::cancelAndPayAgain);
    scenarios.put("2208 and its 2601 with a part in cash", this::payPartAgain);
    scenarios.put("2208 of a shortfall", this::cancelShortfall);
    scenarios.put("2208 with a failed refund", this::cancelWithoutRefund);
    scenarios.put("2601 of a 2207", this::reverseSettlement);
    scenarios.put("2601 before its transaction", this::reverseEarly);
    scenarios.put("giving up a bill that was paid", this::giveUpPaidBill);
    scenarios.put("another window that is paying", this::meetOtherWindow);
    scenarios.put("unreachable gateway", this::giveUpUnreachable);
    scenarios.put("restart with a pending bill", this::restart);
    scenarios.put("unknown key", this::signWithUnknownKey);
    Map<String, Future<?>> played = new LinkedHashMap<>();
    scenarios.forEach((name, scenario) -> played.put(name, hospitals.submit(() -> {
      scenario.play();
      return null;
    })));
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
    JSONObject report = get("/sandbox/report");
    System.out.println("sandbox report " + report);
    return passed && report.getInt("checked") >= bills.size() && report.getJSONArray("problems").isEmpty();
  }

  private void playBill(JSONObject bill) throws Exception {
    JSONObject in = settlement(bill.getStr("name"));
    String relatives = Fields.money(bill, "relatives").subtract(Fields.money(bill, "others_paid")).toString();
    Duration patience = PATIENT;
    if (bill.getBool("gives_up")) {
      // The outcome depends on the first call, so the hospital repeats its message without patience only after that.
      hospitals.submit(() -> center.settle2207(in, PATIENT));
      await(() -> store.find("request_id = ? AND tries > 0", in.getStr("msgid")) != null);
      relatives = "0.00";
      patience = Duration.ZERO;
    }
    expectAmounts(center.settle2207(in, patience), relatives, bill.getStr("cash"));
    expectEnd(store, in, bill.getStr("relatives"));
    expectAmounts(center.settle2207(in, patience), relatives, bill.getStr("cash"));
    boolean needsStaff = !relatives.equals(bill.getStr("relatives"));
    expect(needsStaff, store.find("request_id = ?", in.getStr("msgid")).problem != null);
  }

  private void quote() throws Exception {
    JSONObject in = settlement("partly_paid");
    // A busy region rejects quotes, and the center then estimates cash.
    await(() -> center.quote2206(in, PATIENT).equals(Fields.response(new BigDecimal(100), new BigDecimal(500))));
    expectEnd(store, in, "0.00");
    expectAmounts(center.quote2206(settlement("own_account_first"), PATIENT), "0.00", "600.00");
  }

  private void translate() throws Exception {
    expectAmounts(center.settle2207(settlement("paid").set("acct_pay", 150.5), PATIENT), "449.50", "0.00");
    expectAmounts(center.settle2207(settlement("paid").set("acct_pay", 600), PATIENT), "0.00", "0.00");
    expectAmounts(center.settle2207(settlement("paid").set("acct_used_flag", "0"), PATIENT), "0.00", "600.00");
    JSONObject pharmacy = settlement("paid").set("fixmedins_code", "P31000000001").set("med_type", "41");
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
    expectAmounts(Fields.response(again.relatives, again.cash), "100.00", "500.00");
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
    center.settle2207(in, PATIENT);
    JSONObject cancellation = cancellation(in);
    expectAmounts(center.cancel2208(cancellation), "600.00", "0.00");
    expectEnd(store, in, "600.00");
    expect(true, store.find("request_id = ?", in.getStr("msgid")).problem != null);
    JSONObject reversal = reversal("2208", cancellation);
    center.reverse2601(reversal);
    await(() -> store.find("request_id = ? AND state = 'pending' AND tries > 0", reversal.getStr("msgid")) != null);
    expectAmounts(center.cancel2208(cancellation(in)), "600.00", "0.00");
    expectEnd(store, in, "600.00");
  }

  private void reverseSettlement() throws Exception {
    JSONObject in = settlement("paid");
    center.settle2207(in, PATIENT);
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

  /** The gateway pays, but its result arrives only after the center has responded with cash. */
  private void giveUpPaidBill() throws Exception {
    JSONObject in = settlement("paid");
    unreversible.add(in.getStr("setl_id"));
    insist(SETTLE, Fields.request(in, in.getStr("setl_id")));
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
    expect("held", insist("/v1/payments", other).getStr("status")); // The first response is 201, and its retry 200.
    hospitals.submit(() -> center.settle2207(in, PATIENT));
    await(() -> store.find("request_id = ? AND reason = 'other_payment'", in.getStr("msgid")) != null);
    expectRejection(() -> center.settle2207(in, Duration.ZERO), "Another window is paying");
    await(() -> insist(SETTLE, other).getBool("final"));
    expectEnd(store, in, "600.00");
    expectRejection(() -> center.settle2207(in, PATIENT), "Another window is paying");
  }

  /** The first node accepts connections and never responds. Then it stops, and the job finds the second node. */
  private void giveUpUnreachable() throws Exception {
    JSONObject in = settlement("paid");
    Store own = open("unreachable.db");
    try (ServerSocket silent = new ServerSocket(0, 50, InetAddress.getByName("127.0.0.1"))) {
      List<String> nodes = Arrays.asList("http://127.0.0.1:" + silent.getLocalPort(), args[0]);
      Center cutOff = start(own, new Gateway(nodes, args[2], readKey(args[3])));
      expectAmounts(cutOff.quote2206(in, IMPATIENT), "0.00", "600.00");
      expectAmounts(cutOff.settle2207(in, IMPATIENT), "0.00", "600.00");
      expect("reversing", own.find("request_id = ?", in.getStr("msgid")).state);
    }
    expectEnd(own, in, "0.00");
    expect("reversed", insist(SETTLE, own.find("request_id = ?", in.getStr("msgid")).body).getStr("result"));
  }

  /** Another process dies after the gateway has paid. A new center finishes the bill from the table alone. */
  private void restart() throws Exception {
    JSONObject in = settlement("paid");
    FileUtil.writeString(in.toString(), new File("target/crash.json"), UTF_8);
    Process first = new ProcessBuilder(System.getProperty("java.home") + "/bin/java", "-cp",
        System.getProperty("java.class.path"), "Check", args[0], args[1], args[2], args[3], "target/crash.json")
        .inheritIO().start();
    expect(CRASHED, first.waitFor());
    Store own = open("crash.db");
    expect("pending", own.find("request_id = ?", in.getStr("msgid")).state);
    Center second = start(own, gateway);
    expectEnd(own, in, "600.00");
    expectAmounts(second.settle2207(in, Duration.ZERO), "600.00", "0.00");
  }

  private static void crash(String[] args, JSONObject in) throws Exception {
    Gateway fatal = new Gateway(Collections.singletonList(args[0]), args[2], readKey(args[3])) {
      @Override
      JSONObject post(String path, String body) throws IOException {
        JSONObject response = super.post(path, body);
        Runtime.getRuntime().halt(CRASHED);
        return response;
      }
    };
    start(open("crash.db"), fatal).settle2207(in, PATIENT);
    throw new IllegalStateException("The gateway has not responded.");
  }

  /** The testnet also accepts unsigned requests, so this shows that it checks those of the center. */
  private void signWithUnknownKey() throws Exception {
    String body = Fields.request(settlement("paid"), "bill");
    expectRejection(() -> connect("unknown").post("/v1/quotes", body), "HTTP status 401");
  }

  /** Starts a center and its job. */
  private static Center start(Store store, Gateway gateway) {
    Center center = new Center(store, Collections.singletonMap(SHANGHAI, gateway));
    Executors.newSingleThreadScheduledExecutor().scheduleWithFixedDelay(center::runJob, 0, 1, TimeUnit.SECONDS);
    return center;
  }

  private static Store open(String file) throws SQLException {
    SQLiteDataSource database = new SQLiteDataSource();
    database.setUrl("jdbc:sqlite:target/" + file + "?journal_mode=WAL&synchronous=FULL&busy_timeout=60000");
    try (Connection c = database.getConnection(); Statement statement = c.createStatement()) {
      statement.executeUpdate(FileUtil.readString(new File("schema.sql"), UTF_8));
    }
    return new Store(database);
  }

  private Gateway connect(String keyId) throws IOException {
    return new Gateway(Collections.singletonList(args[0]), keyId, readKey(args[3]));
  }

  private static byte[] readKey(String file) {
    return PemUtil.readPem(new ByteArrayInputStream(FileUtil.readBytes(new File(file))));
  }

  /** Returns what a center knows after it has calculated a settlement for the patient of a sandbox bill. */
  private JSONObject settlement(String name) {
    JSONObject bill = bills.get(name);
    String id = newId();
    return new JSONObject().set("msgid", newId()).set("mdtrtarea_admvs", SHANGHAI).set("fixmedins_code", HOSPITAL)
        .set("psn_cert_type", "01").set("certno", bill.getStr("id_number")).set("psn_name", bill.getStr("patient"))
        .set("insuplc_admdvs", bill.getStr("region")).set("mdtrt_cert_type", "01")
        .set("holder_certno", bill.getStr("id_number")).set("med_type", "11").set("acct_used_flag", "1")
        .set("mdtrt_id", newId()).set("begntime", LocalDate.now(ZoneOffset.ofHours(8)) + " 00:00:00")
        .set("setl_id", id).set("chrg_bchno", id).set("fund_pay_sumamt", 400).set("acct_pay", 0)
        .set("psn_part_amt", new BigDecimal(bill.getStr("amount"))).set("allow_partial", bill.getBool("allow_partial"));
  }

  private static JSONObject cancellation(JSONObject in) {
    return new JSONObject().set("msgid", newId()).set("fixmedins_code", HOSPITAL).set("setl_id", in.getStr("setl_id"));
  }

  private static JSONObject reversal(String transaction, JSONObject original) {
    return new JSONObject().set("msgid", newId()).set("oinfno", transaction).set("omsgid", original.getStr("msgid"));
  }

  private static String newId() {
    return UUID.randomUUID().toString().replace("-", "").substring(2);
  }

  private JSONObject get(String path) {
    return new JSONObject(new String(HttpUtil.downloadBytes(sandbox + path), UTF_8));
  }

  /** Waits until the job has finished a bill, and checks what relatives pay for it according to the gateway. */
  private void expectEnd(Store table, JSONObject in, String relatives) throws Exception {
    String bill = HOSPITAL + "/" + in.getStr("setl_id");
    await(() -> table.find("bill = ? AND state IN ('pending', 'reversing')", bill) == null);
    expect(relatives, used(in));
  }

  private String used(JSONObject in) throws Exception {
    JSONObject search = new JSONObject().set("bill_id", in.getStr("setl_id")).set("institution", HOSPITAL);
    return insist("/v1/payments/search", search.toString()).getStr("bill_used");
  }

  /** Calls the gateway without the center, and retries while the region is busy. */
  private JSONObject insist(String path, String body) throws Exception {
    for (int tries = 1; ; tries++) {
      try {
        return gateway.post(path, body);
      } catch (IOException e) {
        if (tries == 30) {
          throw e;
        }
        Thread.sleep(1000);
      }
    }
  }

  private static void await(Callable<Boolean> condition) throws Exception {
    long deadline = System.nanoTime() + PATIENT.toNanos();
    while (!condition.call()) {
      if (System.nanoTime() - deadline > 0) {
        throw new AssertionError("The center has not reached the expected state.");
      }
      Thread.sleep(200);
    }
  }

  private static void expectAmounts(JSONObject response, String relatives, String cash) {
    expect(relatives + " and cash " + cash,
        response.getStr("acct_mulaid_pay") + " and cash " + response.getStr("psn_cash_pay"));
  }

  private static void expectRejection(Callable<JSONObject> call, String text) throws Exception {
    try {
      throw new AssertionError("Expected a rejection, but got " + call.call() + ".");
    } catch (IllegalStateException | IOException e) {
      if (!e.getMessage().contains(text)) {
        throw e;
      }
    }
  }

  private static void expect(Object expected, Object actual) {
    if (!Objects.equals(expected, actual)) {
      throw new AssertionError("Expected " + expected + ", but got " + actual + ".");
    }
  }
}
