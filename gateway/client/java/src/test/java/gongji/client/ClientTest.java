package gongji.client;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.fasterxml.jackson.databind.JsonNode;
import com.sun.net.httpserver.HttpServer;
import gongji.client.Model.Bill;
import gongji.client.Model.Credential;
import gongji.client.Model.Institution;
import gongji.client.Model.Person;
import gongji.client.Model.Problem;
import gongji.client.Model.Refund;
import gongji.client.Requests.BillQuery;
import gongji.client.Requests.PaymentRequest;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.lang.reflect.RecordComponent;
import java.math.BigDecimal;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.cert.CertificateException;
import java.time.Duration;
import java.time.LocalDate;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.StringJoiner;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.IntStream;
import java.util.zip.GZIPOutputStream;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLServerSocket;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The client against nodes that answer from a script. */
class ClientTest {
  static final String REFUND = """
      {"refund_id": "r-1", "payment_id": "p-1", "status": "done", "amount": "0.10", "reason": "",
       "created": "2026-11-20T10:20:00.000+08:00", "legs": [], "of_a_later_version": 1}""";
  static final String DONE = answer(201, REFUND, "");
  // A node adds Gongji-Call to every response that does not mention it.
  static final String NO_ECHO = "Without-Gongji-Call: 1\r\n";
  static final String LOST = "";
  static final String STALLED = "HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\n{";
  static final String BUSY = problem(429, "rate_limited", "none", "Retry-After: 3600\r\n");
  static final String STALE = problem(401, "stale_request", "none", "Date: Tue, 01 Jan 2002 00:00:00 GMT\r\n");
  static final String TIMEOUT = problem(504, "timeout", "unknown", "");
  static final String STRANGER = problem(401, "unauthenticated", "none", "");
  static final String PAID = "支付,2026-11-20 10:00:50,150.00,0.00,\r\n";
  static final String TOTAL = "合计,,150.00,50.00,\r\n";
  static final String BILL =
      "\ufeff类型,时间,支付,退费,原因\r\n" + PAID + "退费,2026-11-20 10:00:52,0.00,50.00,\"a\r\n" + TOTAL + "\"\r\n" + TOTAL;
  static final BillQuery DAY = new BillQuery(LocalDate.of(2026, 11, 20));

  record Seen(String node, String target, Map<String, String> headers, byte[] body) {}

  final List<Seen> seen = new CopyOnWriteArrayList<>();
  final List<ServerSocket> listeners = new ArrayList<>();

  static String answer(int status, String body, String headers) {
    return "HTTP/1.1 %s X\r\nConnection: close\r\n%sContent-Length: %s\r\n\r\n%s"
        .formatted(status, headers, body.getBytes(UTF_8).length, body);
  }

  static String problem(int status, String code, String outcome, String headers) {
    var problem = new Problem("", "", "", status, code, "No.", "不行。", "", status >= 429, outcome, null, null, null);
    return answer(status, Json.MAPPER.valueToTree(problem).toString(), headers);
  }

  String node(String... script) throws IOException {
    return serve("http", new ServerSocket(), script);
  }

  String serve(String scheme, ServerSocket listener, String... script) throws IOException {
    listener.bind(new InetSocketAddress("127.0.0.1", 0));
    listeners.add(listener);
    String node = scheme + "://127.0.0.1:" + listener.getLocalPort();
    new Thread(() -> {
      for (String step : script) {
        try (var socket = listener.accept()) {
          Seen request = readRequest(node, socket.getInputStream());
          seen.add(request);
          String echo = step.contains("Gongji-Call") ? "" : "\r\nGongji-Call: " + request.headers.get("Gongji-Call");
          socket.getOutputStream().write(step.replaceFirst("\r\n", echo + "\r\n").getBytes(UTF_8));
          if (step.equals(STALLED)) {
            socket.getInputStream().readAllBytes();
          }
        } catch (IOException ignored) {
          // The client has hung up, or the test is over.
        }
      }
    }).start();
    return node;
  }

  static Seen readRequest(String node, InputStream in) throws IOException {
    var head = new StringBuilder();
    for (int c; head.indexOf("\r\n\r\n") < 0 && (c = in.read()) >= 0; ) {
      head.append((char) c);
    }
    var headers = new HashMap<String, String>();
    head.toString().lines().map(line -> line.split(": ")).forEach(h -> headers.put(h[0], h[h.length - 1]));
    byte[] body = in.readNBytes(Integer.parseInt(headers.getOrDefault("Content-Length", "0")));
    return new Seen(node, head.toString().split(" HTTP/")[0], headers, body);
  }

  @AfterEach
  void stop() throws IOException {
    for (var listener : listeners) {
      listener.close();
    }
  }

  static Client client(String... nodes) {
    return new Client(List.of(nodes), SigningTest.KEY);
  }

  static Refund refund(Client client) {
    return client.createRefund("p-1", "refund-1", new BigDecimal("0.1"), "退药");
  }

  @Test
  void newPaymentsLeaveConnectionsFree() throws IOException, InterruptedException {
    String empty = answer(200, "{}", "");
    var options = new Client.Options(null, Duration.ofSeconds(6), Duration.ofSeconds(6));
    var transport = new Transport(List.of(node(empty, empty)), null, options);
    for (int i = 0; i < 48; i++) {
      assertTrue(transport.places.take(new Call("POST", "/v1/payments/settle"), System.nanoTime()));
      assertTrue(transport.places.take(new Call("POST", "/v1/payments/settle?wait=5"), System.nanoTime()));
    }
    for (var limit : List.of(Map.entry("/v1/quotes", 96), Map.entry("/v1/payments/reverse", 64))) {
      var call = new Call("POST", limit.getKey());
      assertEquals("{}", transport.send(call, 100, (body, headers) -> new String(body, UTF_8)));
      for (int i = 0; i < limit.getValue(); i++) {
        assertTrue(transport.places.take(call, System.nanoTime()));
      }
      var failure = assertThrows(GatewayException.UnknownOutcome.class, () -> transport.send(call, 100, (b, h) -> b));
      assertTrue(failure.getCause().getMessage().contains("connections are busy"));
    }
    assertEquals(2, seen.size());
  }

  @Test
  void theSameRequestGoesToTheNextNodeSignedAnew() throws IOException {
    for (String first : List.of(LOST, DONE.substring(0, DONE.length() - 5), answer(502, "<html>", ""),
        answer(200, "{}", ""), TIMEOUT, answer(200, REFUND + " ".repeat(16 << 20), ""),
        answer(201, REFUND.replace("p-1", "p-2"), ""), answer(201, REFUND, "Gongji-Call: another\r\n"),
        problem(409, "conflict", "none", "Gongji-Call: another\r\n"))) {
      seen.clear();
      assertEquals(new BigDecimal("0.10"), refund(client(node(first), node(DONE))).amount());
      assertEquals(2, seen.stream().map(s -> s.headers.get("Gongji-Nonce")).distinct().count());
      for (Seen s : seen) {
        assertEquals("{\"request_id\":\"refund-1\",\"amount\":\"0.10\",\"reason\":\"退药\"}", new String(s.body, UTF_8));
        byte[] text = Signing.requestText(
            "POST", "/v1/payments/p-1/refunds", s.headers.get("Gongji-Time"), s.headers.get("Gongji-Nonce"), s.body);
        assertTrue(Signing.verify(SigningTest.KEY.publicKey(), text, s.headers.get("Gongji-Signature")));
      }
    }
  }

  void ends(Class<? extends GatewayException> thrown, String... script) {
    seen.clear();
    assertTrue(assertThrows(thrown, () -> refund(client(node(script)))).getMessage().contains("No. 不行。"));
    assertEquals(script.length, seen.size());
  }

  @Test
  void refusedOrUnknown() {
    ends(GatewayException.Refused.class, STRANGER);
    ends(GatewayException.Refused.class, BUSY);
    ends(GatewayException.Refused.class, BUSY.replace("3600", "9".repeat(30)));
    ends(GatewayException.Refused.class, BUSY.replace("3600", "Fri, 01 Jan 2100 00:00:00 GMT"));
    ends(GatewayException.Refused.class, STALE, STALE);
    ends(GatewayException.Refused.class, LOST, problem(422, "refund_exceeds_captured", "none", ""));
    ends(GatewayException.UnknownOutcome.class, LOST, STRANGER);
    ends(GatewayException.UnknownOutcome.class, LOST, BUSY);
    ends(GatewayException.UnknownOutcome.class, answer(504, "{\"code\":\"GatewayTimeout\"}", ""), BUSY);
    ends(GatewayException.UnknownOutcome.class, TIMEOUT, BUSY);
  }

  @Test
  void patienceEnds() throws IOException {
    var options = new Client.Options(null, Duration.ofHours(1), Duration.ofMillis(200));
    var client = new Client(List.of(node(STALLED)), null, options);
    var e = assertThrows(GatewayException.UnknownOutcome.class, () -> refund(client));
    assertEquals(Optional.of("refund-1"), e.requestId());
  }

  @Test
  void followsTheClock() throws IOException {
    refund(client(node(STALE, DONE)));
    assertTrue(seen.get(1).headers.get("Gongji-Time").startsWith("2002-01-01"));
  }

  @Test
  void followsALeaderAmongItsNodes() throws IOException {
    String leader = node(answer(201, REFUND, "Gongji-Leader: " + node(DONE) + "\r\n"), DONE);
    String follower = node(answer(201, REFUND, "Gongji-Leader: " + leader + "\r\n"), DONE);
    var client = client(follower, leader);
    for (int i = 0; i < 3; i++) {
      refund(client);
    }
    assertEquals(List.of(follower, leader, leader), seen.stream().map(Seen::node).toList());
  }

  @Test
  void aRedirectIsNotFollowed() throws IOException {
    var client = client(node(answer(307, "", "Location: " + node(DONE) + "/v1/payments/p-1/refunds\r\n")));
    var e = assertThrows(GatewayException.UnknownOutcome.class, () -> refund(client));
    assertTrue(e.getCause().getMessage().contains("Redirects"));
    assertEquals(1, seen.size());
  }

  @Test
  void aLeaderThatDoesNotRespondIsLeftToTheOtherNodes() throws IOException {
    String leader = node(LOST, LOST);
    String named = answer(201, REFUND, "Gongji-Leader: " + leader + "\r\n");
    var client = client(node(named, named, named), leader);
    for (int i = 0; i < 3; i++) {
      refund(client);
    }
    assertEquals(1, seen.stream().filter(s -> s.node.equals(leader)).count());
  }

  @Test
  void retryAfterOfAProxyCountsFromItsOwnDate() throws IOException {
    String dated = "Date: Tue, 01 Jan 2002 00:00:00 GMT\r\nRetry-After: Tue, 01 Jan 2002 01:00:00 GMT\r\n";
    for (String tooLate : List.of("Retry-After: 3600\r\n", dated)) {
      var client = client(node(answer(503, "<html>", tooLate), DONE));
      assertThrows(GatewayException.UnknownOutcome.class, () -> refund(client));
    }
    assertEquals("done", refund(client(node(answer(503, "<html>", "Retry-After: 1\r\n"), DONE))).status());
  }

  static JsonNode readBillCases() throws IOException {
    return Json.MAPPER.readTree(Path.of("../testdata/settle.json").toFile());
  }

  static PaymentRequest requestOf(JsonNode r, String amount) throws IOException {
    return new PaymentRequest(Json.MAPPER.treeToValue(r.get("beneficiary"), Person.class),
        Json.MAPPER.treeToValue(r.get("credential"), Credential.class),
        Json.MAPPER.treeToValue(r.get("institution"), Institution.class), r.get("purpose").asText(),
        r.get("visit_id").asText(), LocalDate.parse(r.get("visit_date").asText()),
        Json.MAPPER.treeToValue(r.get("bill"), Bill.class), new BigDecimal(amount)).confirm(r.get("confirm").asText());
  }

  static String respond(JsonNode table, String name) {
    JsonNode response = table.get("responses").get(name);
    String pause = response.has("no_pause") ? "" : "Retry-After: 3600\r\n";
    String headers = pause + (response.has("no_echo") ? NO_ECHO : "");
    return answer(response.get("status").asInt(), response.get("body").toString(), headers);
  }

  static String describe(BillResult r) {
    var fields = new StringJoiner(" ").add("final=" + r.isFinal()).add("result=" + r.result())
        .add("relatives=" + r.relativesPaid()).add("others=" + r.othersPaid())
        .add("en=" + r.message()).add("zh=" + r.messageZh())
        .add("payment=" + (r.payment() == null ? null : r.payment().paymentId()))
        .add("cause=" + Cashier.problemOf(r.cause()).map(Problem::code).orElse(null));
    return fields.toString().replaceAll(" \\w+=null", "");
  }

  @Test
  void settleAndReverseFollowTheSharedCases() throws IOException {
    JsonNode table = readBillCases();
    assertTrue(table.get("cases").size() > 0);
    for (JsonNode c : table.get("cases")) {
      var script = new ArrayList<String>();
      var calls = new ArrayList<String>();
      for (JsonNode step : c.get("steps")) {
        String[] names = step.asText().split(" ");
        script.add(respond(table, names[1]));
        calls.add(table.get("calls").get(names[0]).asText());
      }
      script.add(respond(table, "proxy_page"));
      seen.clear();
      var client = new Client(List.of(node(script.toArray(String[]::new))), SigningTest.KEY);
      String id = table.at("/request/request_id").asText();
      String amount = c.path("amount").asText(table.at("/request/amount").asText());
      PaymentRequest request = requestOf(table.get("request"), amount);
      boolean reverses = calls.get(0).contains("reverse");
      BillResult r = reverses ? client.reverse(id, request) : client.settleBill(id, request);
      Settlement s = r.toSettlement();
      String result = s.state().name().toLowerCase(Locale.ROOT) + " " + s.cashDue() + " " + s.reason();
      assertEquals(c.get("result").asText(), result.replace(" null", ""), c::toString);
      assertEquals(c.get("details").asText(), describe(r), c::toString);
      assertTrue(reverses || s.isFinal() == r.isFinal(), c::toString);
      assertEquals(amount, Json.MAPPER.readTree(seen.get(0).body()).get("amount").asText());
      var made = seen.stream().map(call ->
          call.target() + (new String(call.body(), UTF_8).contains("\"confirm\":\"auto\"") ? " auto" : ""));
      assertEquals(calls, (c.has("may_retry") ? made.distinct() : made).toList(), c::toString);
    }
  }

  @Test
  void aReleasedProgramKeepsWorking() throws IOException {
    JsonNode table = readBillCases();
    Settlement s = client(node(respond(table, "is_paid"))).settle("request-1", requestOf(table.get("request"), "100"));
    assertEquals(new Settlement(Settlement.State.PAID, new BigDecimal("40.00"), null, s.payment(), null), s);
    assertTrue(new Client.Options(null).withSkipCaptureWait(true).skipCaptureWait());
    // A record pattern has to name every component.
    assertEquals(List.of("state", "cashDue", "reason", "payment", "cause"),
        Arrays.stream(Settlement.class.getRecordComponents()).map(RecordComponent::getName).toList());
  }

  @Test
  void regionTime() throws IOException {
    var client = client(node(answer(200, "{}", ""), answer(200, "{}", "Date: Tue, 01 Jan 2002 16:00:00 GMT\r\n")));
    assertEquals("2002-01-02T00:00+08:00", client.regionTime().toString());
  }

  @Test
  void foreignContentIsRecognized() throws IOException {
    for (JsonNode c : Json.MAPPER.readTree(Path.of("../testdata/responses.json").toFile())) {
      var call = new Call(c.get("method").asText(), c.get("path").asText()).withAll(c.get("body"));
      Match.check(call, c.get("own").toString().getBytes(UTF_8));
      byte[] foreign = c.get("foreign").toString().getBytes(UTF_8);
      assertThrows(Match.Foreign.class, () -> Match.check(call, foreign), c::toString);
    }
  }

  @Test
  void threadsGetTheirOwnResponsesThroughAProxyThatCompresses() throws IOException {
    var server = HttpServer.create(new InetSocketAddress("127.0.0.1", 0), 0);
    server.createContext("/", exchange -> {
      var packed = new ByteArrayOutputStream();
      try (var out = new GZIPOutputStream(packed)) {
        String path = exchange.getRequestURI().getPath();
        out.write((path.contains("bills") ? BILL : REFUND.replace("r-1", path.split("/")[5])).getBytes(UTF_8));
      }
      exchange.getResponseHeaders().add("Content-Encoding", "gzip");
      exchange.getResponseHeaders().add("Gongji-Call", exchange.getRequestHeaders().getFirst("Gongji-Call"));
      exchange.sendResponseHeaders(200, 0);
      try (exchange) {
        packed.writeTo(exchange.getResponseBody());
      }
    });
    server.start();
    try {
      var client = client("http://127.0.0.1:" + server.getAddress().getPort());
      var ids = IntStream.range(0, 16).mapToObj(n -> "r-" + n).toList();
      assertEquals(ids, ids.parallelStream().map(id -> client.refund("p-1", id).refundId()).toList());
      assertEquals(BILL, new String(client.dailyBill(DAY), UTF_8));
    } finally {
      server.stop(0);
    }
  }

  @Test
  void noPartOfABillPassesAsWhole() {
    byte[] whole = BILL.getBytes(UTF_8);
    var parts = new ArrayList<>(List.of(BILL.replace(PAID, "").getBytes(UTF_8), (BILL + PAID).getBytes(UTF_8)));
    IntStream.range(0, whole.length).forEach(n -> parts.add(Arrays.copyOf(whole, n)));
    for (byte[] part : parts) {
      var call = new Call("GET", "/v1/daily-bills/2026-11-20");
      var e = assertThrows(IOException.class, () -> Match.check(call, part));
      assertTrue(e.getMessage().contains("truncated"));
    }
  }

  @Test
  void aBillIsFetchedUntilItIsWhole() throws IOException {
    var client = client(node("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n5\r\nkind\n\r\n",
        "HTTP/1.0 200 OK\r\n\r\n" + BILL.substring(0, BILL.lastIndexOf(TOTAL)),
        answer(200, BILL.replace("-20 ", "-19 "), ""), answer(200, BILL, "")));
    assertEquals(BILL, new String(client.dailyBill(DAY), UTF_8));
  }

  @Test
  void aBillAboveTheLimitOfOtherResponsesIsWhole() throws IOException {
    String row = "支付,2026-11-20 10:00:51,0.00,0.00," + "x".repeat(1 << 10) + "\r\n";
    String bill = BILL.replace(PAID, PAID + row.repeat(16 << 10));
    assertTrue(bill.equals(new String(client(node(answer(200, bill, ""))).dailyBill(DAY), UTF_8)));
  }

  @Test
  void aBillSaysWhetherItsDayIsOver() throws IOException {
    var client = client(node(answer(200, BILL, "Gongji-Day-Over: true\r\n"),
        answer(200, BILL, "Gongji-Day-Over: false\r\n"), answer(200, BILL, "")));
    assertEquals(true, client.dailyBillWithStatus(DAY).dayOver());
    assertEquals(false, client.dailyBillWithStatus(DAY).dayOver());
    assertNull(client.dailyBillWithStatus(DAY).dayOver());
  }

  @Test
  void clientCertificate(@TempDir Path dir) throws Exception {
    for (String make : List.of(
        "req -x509 -newkey ed25519 -nodes -keyout key -out cert -subj /CN=test -addext subjectAltName=IP:127.0.0.1",
        "pkcs12 -export -inkey key -in cert -out p12 -passout pass:test")) {
      assertEquals(0, new ProcessBuilder(("openssl " + make).split(" ")).directory(dir.toFile()).start().waitFor());
    }
    SSLContext tls = Tls.fromFiles(dir.resolve("p12"), "test".toCharArray(), dir.resolve("cert"));
    var listener = (SSLServerSocket) tls.getServerSocketFactory().createServerSocket();
    listener.setNeedClientAuth(true);
    var client = new Client(List.of(serve("https", listener, DONE, DONE)), null, new Client.Options(tls));
    assertEquals("done", refund(client).status());
  }

  static String offer(Path certificate) throws IOException {
    String until = "2028-11-19T10:00:00.000+08:00";
    var fields = Map.of("certificate", Files.readString(certificate), "ca", "", "not_after", until, "renewed", true);
    return answer(200, Json.MAPPER.valueToTree(fields).toString(), "Gongji-Certificate-Expires: " + until + "\r\n");
  }

  String serveWith(CertificateFiles files, String... script) throws Exception {
    SSLContext tls = files.load(CertificateFiles.parse(Files.readString(files.cert())));
    var listener = (SSLServerSocket) tls.getServerSocketFactory().createServerSocket();
    listener.setNeedClientAuth(true);
    return serve("https", listener, script);
  }

  @Test
  void certificateIsRenewed(@TempDir Path dir) throws Exception {
    String make = "openssl req -x509 -nodes -addext subjectAltName=IP:127.0.0.1 -subj /CN=test -out ";
    String newKey = " -newkey ec -pkeyopt ec_paramgen_curve:P-256 -keyout ";
    for (String rest : List.of("ca" + newKey + "key", "cert -key key -days 2", "next -key key", "other" + newKey + "k")) {
      assertEquals(0, new ProcessBuilder((make + rest).split(" ")).directory(dir.toFile()).start().waitFor());
    }
    var files = new CertificateFiles(dir.resolve("cert"), dir.resolve("key"), dir.resolve("ca"));
    String old = Files.readString(files.cert());
    String node = serveWith(new CertificateFiles(files.ca(), files.key(), files.cert()),
        offer(dir.resolve("other")), offer(dir.resolve("next")));
    var client = new Client(List.of(node), null, new Client.Options(null), files);
    assertThrows(CertificateException.class, client::renewCertificate);
    assertEquals(old, Files.readString(files.cert()));
    assertEquals(2028, client.certificateExpires().orElseThrow().getYear());
    assertNull(client.renewIfDue(System.currentTimeMillis()));
    long later = System.currentTimeMillis() + Duration.ofHours(30).toMillis();
    client.renewIfDue(later).join();
    assertEquals(Files.readString(dir.resolve("next")), Files.readString(files.cert()));
    assertNull(client.renewIfDue(later + Duration.ofHours(2).toMillis())); // It has loaded the new one.
  }

  @Test
  void mistakesAreNotSent() throws IOException {
    var client = client(node(DONE));
    assertThrows(IllegalArgumentException.class, () -> client.createRefund("p-1", "r", new BigDecimal(0.1), ""));
    for (String id : List.of("", "..", "p-1/refunds")) {
      assertThrows(IllegalArgumentException.class, () -> client.payment(id));
    }
    assertThrows(IllegalArgumentException.class, () -> client("node-1:8443"));
    assertEquals(List.of(), seen);
  }

  @Test
  void plaintextNeedsConsent() {
    var allowing = new Client.Options(null).withAllowPlaintext(true).withSkipCaptureWait(true);
    for (String node : List.of("http://node.example:18000", "http://192.0.2.1", "http://127.0.0.1.example")) {
      assertThrows(IllegalArgumentException.class, () -> new Client(List.of("https://first.example", node), null));
      new Client(List.of(node), null, allowing);
    }
    new Client(List.of("https://node.example", "http://localhost:1", "http://127.0.0.2:1", "http://[::1]:1"), null);
  }

  @Test
  void personsAreNotPrinted() {
    var person = new Person("01", "310105195112103577", "张海燕", "310000");
    assertEquals("Person[***] Credential[***]", person + " " + new Credential("id_card", person.idNumber(), null));
  }
}
