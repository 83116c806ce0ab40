package gongji.client;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import gongji.client.Model.Credential;
import gongji.client.Model.Person;
import gongji.client.Model.Problem;
import gongji.client.Model.Refund;
import gongji.client.Requests.BillQuery;
import java.io.IOException;
import java.io.InputStream;
import java.math.BigDecimal;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.nio.file.Path;
import java.time.Duration;
import java.time.LocalDate;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CopyOnWriteArrayList;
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
  static final String LOST = "";
  static final String STALLED = "HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\n{";
  static final String BUSY = problem(429, "rate_limited", "none", "Retry-After: 3600\r\n");
  static final String STALE = problem(401, "stale_request", "none", "Date: Tue, 01 Jan 2002 00:00:00 GMT\r\n");
  static final String TIMEOUT = problem(504, "timeout", "unknown", "");
  static final String STRANGER = problem(401, "unauthenticated", "none", "");

  record Seen(String node, Map<String, String> headers, byte[] body) {}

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
          seen.add(readRequest(node, socket.getInputStream()));
          socket.getOutputStream().write(step.getBytes(UTF_8));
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
    return new Seen(node, headers, in.readNBytes(Integer.parseInt(headers.getOrDefault("Content-Length", "0"))));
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
  void theSameRequestGoesToTheNextNodeSignedAnew() throws IOException {
    for (String first : List.of(LOST, DONE.substring(0, DONE.length() - 5), answer(502, "<html>", ""),
        answer(200, "{}", ""), TIMEOUT, answer(200, REFUND + " ".repeat(16 << 20), ""))) {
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
    ends(GatewayException.Refused.class, STALE, STALE);
    ends(GatewayException.Refused.class, LOST, problem(422, "refund_exceeds_captured", "none", ""));
    ends(GatewayException.UnknownOutcome.class, LOST, STRANGER);
    ends(GatewayException.UnknownOutcome.class, LOST, BUSY);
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
  void aBillIsNeverAPart() throws IOException {
    String part = "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n5\r\nkind\n\r\n";
    var client = client(node(part, answer(200, "kind\ntotal\n", "")));
    assertEquals("kind\ntotal\n", new String(client.dailyBill(new BillQuery(LocalDate.of(2026, 11, 20))), UTF_8));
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
  void personsAreNotPrinted() {
    var person = new Person("01", "310105195112103577", "张海燕", "310000");
    assertEquals("Person[***] Credential[***]", person + " " + new Credential("id_card", person.idNumber(), null));
  }
}
