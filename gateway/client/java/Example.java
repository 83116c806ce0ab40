import com.sun.net.httpserver.HttpServer;
import gongji.client.BillResult;
import gongji.client.Client;
import gongji.client.GatewayException;
import gongji.client.Key;
import gongji.client.Model.*;
import gongji.client.NoticeCheck;
import gongji.client.Requests.GrantRequest;
import gongji.client.Requests.Page;
import gongji.client.Requests.PaymentRequest;
import gongji.client.Requests.StatementRequest;
import java.io.IOException;
import java.math.BigDecimal;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDate;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;

/** The life of a payment, in Shanghai of the testnet, with two of its synthetic people. */
final class Example {
  static final Person PAYER = new Person("01", "310105196710056218", "张梓萱", "310000");
  static final Person PATIENT = new Person("01", "310105195112103577", "张海燕", "310000");

  /** Settles a bill, and then cancels it. */
  static void pay(Client client, Client app, BlockingQueue<Notice> inbox, LocalDate today) throws InterruptedException {
    String requestId = Client.newRequestId(); // a real platform stores each id with its request before it sends that
    var amount = new BigDecimal("20.00");
    var bill = new Bill("bill-" + requestId, new BigDecimal("50.00"), new BigDecimal("30.00"), amount, null);
    var request = new PaymentRequest(PATIENT, new Credential("e_credential", PATIENT.idNumber(), null),
        new Institution("H31000000001", "hospital"), "outpatient", "visit-" + requestId, today, bill, amount);
    BillResult result = client.settleBill(requestId, request);
    if (!result.isFinal()) { // A real platform settles the stored request again later, or gives up and reverses it.
      throw new IllegalStateException("the bill is pending: " + result.reason(), result.cause());
    }
    System.out.println("bill " + result.result() + " cash " + result.cashDue());
    if (!result.result().equals("paid")) {
      System.out.println("reason " + result.reason());
      return;
    }
    cancel(client, requestId, request);
    awaitRefund(inbox, result.payment().paymentId());
    printStatement(app, result.payment().paymentId(), today);
  }

  /** Reverses a request. A real platform stores that decision first, and also calls again after an error. */
  static void cancel(Client client, String requestId, PaymentRequest request) {
    BillResult result = client.reverse(requestId, request);
    while ("in_progress".equals(result.reason())) { // Each call waits for a few seconds.
      result = client.reverse(requestId, request);
    }
    if (!result.isFinal()) {
      throw new IllegalStateException("the reversal is pending: " + result.reason(), result.cause());
    }
    System.out.println("bill " + result.result() + " relatives " + result.relativesPaid());
  }

  public static void main(String[] args) throws IOException, InterruptedException {
    if (args.length != 6) {
      System.err.println("arguments: NODE[,NODE...] KEY_ID KEY_FILE NOTICE_PORT APP_KEY_ID APP_KEY_FILE");
      System.exit(2);
    }
    var client = new Client(List.of(args[0].split(",")), new Key(args[1], Files.readString(Path.of(args[2]))));
    // An app with its own key creates the grant and shows the statement.
    var app = new Client(List.of(args[0].split(",")), new Key(args[4], Files.readString(Path.of(args[5]))));
    // The testnet's clock may have been advanced. A real platform uses its own clock.
    Clock clock = Clock.offset(Clock.system(Client.BEIJING), Duration.between(Instant.now(), client.regionTime()));
    LocalDate today = LocalDate.now(clock);
    var inbox = new LinkedBlockingQueue<Notice>();
    HttpServer receiver = listen(client, Integer.parseInt(args[3]), inbox, clock);
    try {
      client.setNoticeAddresses(Client.newRequestId(), List.of("http://127.0.0.1:" + args[3] + "/notices"));
      Optional<Grant> made = grant(app, today);
      System.out.println("grant " + made.map(Grant::status).orElse("exists"));
      pay(client, app, inbox, today);
      made.ifPresent(grant -> app.revokeGrant(grant.grantId(), Client.newRequestId()));
      client.setNoticeAddresses(Client.newRequestId(), List.of());
    } finally {
      receiver.stop(0);
    }
  }

  /** Makes the grant, unless the two have one already. */
  static Optional<Grant> grant(Client client, LocalDate today) {
    Commitment text = client.commitment();
    var consent = new Consent(text.version(), text.digest(), "c2lnbmVk");
    var request = new GrantRequest(PAYER, PATIENT, "parent", "portal", consent, today);
    try {
      return Optional.of(client.createGrant(Client.newRequestId(), request));
    } catch (GatewayException.Refused refusal) {
      if (!refusal.problem().code().equals("duplicate_grant")) {
        throw refusal;
      }
      return Optional.empty();
    }
  }

  static void awaitRefund(BlockingQueue<Notice> inbox, String paymentId) throws InterruptedException {
    Notice notice;
    do {
      notice = Objects.requireNonNull(inbox.poll(60, TimeUnit.SECONDS), "no notice was received");
    } while (notice.refundId() == null || !paymentId.equals(notice.paymentId()) || notice.status().equals("requested"));
    System.out.println("notice " + notice.kind() + " " + notice.status() + " " + notice.amount());
  }

  static void printStatement(Client app, String paymentId, LocalDate since) {
    var days = new StatementRequest(PAYER, "payer", since, app.regionTime().toLocalDate());
    String cursor = null;
    do {
      Statement page = app.statement(days, new Page(100, cursor));
      page.entries().stream().filter(entry -> entry.paymentId().equals(paymentId))
          .forEach(entry -> System.out.println("statement " + entry.kind() + " " + entry.amount()));
      cursor = page.nextCursor();
    } while (cursor != null);
  }

  /** Takes notices at a port of this computer. */
  static HttpServer listen(Client client, int port, BlockingQueue<Notice> inbox, Clock clock) throws IOException {
    var check = new NoticeCheck(client.noticeAddresses().platform(), client::noticeKeys, clock);
    var server = HttpServer.create(new InetSocketAddress("127.0.0.1", port), 0);
    server.createContext("/notices", call -> {
      try {
        byte[] body = call.getRequestBody().readNBytes(NoticeCheck.BODY_MAX);
        // A real platform stores them, once for each number and time.
        inbox.addAll(check.read(call.getRequestHeaders()::getFirst, body).notices());
        call.sendResponseHeaders(204, -1);
      } catch (GatewayException e) {
        System.err.println(e.getMessage());
        call.sendResponseHeaders(400, -1);
      } finally {
        call.close();
      }
    });
    server.start();
    return server;
  }
}
