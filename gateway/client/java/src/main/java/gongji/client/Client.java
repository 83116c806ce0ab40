package gongji.client;

import com.fasterxml.jackson.databind.node.ObjectNode;
import gongji.client.Model.*;
import gongji.client.Requests.*;
import java.io.IOException;
import java.math.BigDecimal;
import java.nio.file.Files;
import java.security.GeneralSecurityException;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.OffsetDateTime;
import java.time.ZoneOffset;
import java.util.List;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.atomic.AtomicLong;
import javax.net.ssl.SSLContext;

/**
 * Asks the nodes of one region, with a method for each call of the API. Make one and let all threads share it.
 * A call returns an answer, or throws {@link GatewayException.Refused} or {@link GatewayException.UnknownOutcome}.
 */
public final class Client {
  /** The zone of business days. */
  public static final ZoneOffset BEIJING = ZoneOffset.ofHours(8);

  private static final int ANSWER_MAX = 16 << 20; // far above a page of 1000
  private static final int BILL_MAX = 256 << 20; // about a million rows
  private static final long RENEW_EVERY_MILLIS = 3_600_000; // between automatic attempts

  /**
   * The client certificate (see {@link Tls}), how long one try may take, and how long a call is repeated.
   *
   * <p>skipCaptureWait has no effect, because settle never waits for the capture. It remains for released programs.
   */
  public record Options(
      @Nullable SSLContext tls, Duration attempt, Duration patience, boolean skipCaptureWait, boolean allowPlaintext) {
    public Options {
      if (attempt.toMillis() <= 0 || patience.toMillis() <= 0) {
        throw new IllegalArgumentException("attempt and patience must be greater than 0");
      }
    }

    /** Allows no plaintext. */
    public Options(@Nullable SSLContext tls, Duration attempt, Duration patience, boolean skipCaptureWait) {
      this(tls, attempt, patience, skipCaptureWait, false);
    }

    /** Sets both times. */
    public Options(@Nullable SSLContext tls, Duration attempt, Duration patience) {
      this(tls, attempt, patience, false);
    }

    /** Gives a try 35 s and a call 60 s. */
    public Options(@Nullable SSLContext tls) {
      this(tls, Duration.ofSeconds(35), Duration.ofSeconds(60));
    }

    /** Returns a copy with that value of skipCaptureWait. */
    public Options withSkipCaptureWait(boolean skip) {
      return new Options(tls, attempt, patience, skip, allowPlaintext);
    }

    /** Returns a copy that allows http:// addresses of other machines, for connections that something else encrypts. */
    public Options withAllowPlaintext(boolean allow) {
      return new Options(tls, attempt, patience, skipCaptureWait, allow);
    }
  }

  private final Transport transport;
  private final AtomicLong renewAt = new AtomicLong(Long.MAX_VALUE);
  private CertificateFiles files;
  private X509Certificate leaf;

  /** Makes a client without a certificate. Only a testnet takes calls without a signer. */
  public Client(List<String> nodes, @Nullable Signer signer) {
    this(nodes, signer, new Options(null));
  }

  /** Makes a client; nodes are base addresses. */
  public Client(List<String> nodes, @Nullable Signer signer, Options options) {
    transport = new Transport(nodes, signer, options);
  }

  /** Makes a client that keeps its certificate renewed. The files replace the tls of the options. */
  public Client(List<String> nodes, Signer signer, Options options, CertificateFiles files)
      throws IOException, GeneralSecurityException {
    this(nodes, signer, options);
    this.files = files;
    loadCertificate();
  }

  /** Returns when the client certificate expires, if the last response has warned of that (in the last 60 days). */
  public Optional<OffsetDateTime> certificateExpires() {
    return transport.certificateExpires();
  }

  /** Fetches the certificate that the platform should use, and stores nothing. */
  public PlatformCertificate certificate() {
    return transport.send(new Call("GET", "/v1/certificate"), ANSWER_MAX,
        (body, headers) -> Json.read(body, PlatformCertificate.class));
  }

  /** Reads the certificate files again, and fetches the certificate. If it was renewed, checks, stores and uses it. */
  public synchronized PlatformCertificate renewCertificate() throws IOException, GeneralSecurityException {
    if (files == null) {
      throw new IllegalStateException("the client has no certificate files");
    }
    loadCertificate();
    PlatformCertificate got = certificate();
    if (got.renewed()) {
      files.store(got.certificate(), leaf);
      loadCertificate();
    }
    return got;
  }

  private synchronized void loadCertificate() throws IOException, GeneralSecurityException {
    X509Certificate[] chain = CertificateFiles.parse(Files.readString(files.cert()));
    if (!chain[0].equals(leaf)) {
      transport.useTls(files.load(chain));
      leaf = chain[0];
      renewAt.set(files.manual() ? Long.MAX_VALUE : (leaf.getNotBefore().getTime() + leaf.getNotAfter().getTime()) / 2);
    }
  }

  /** Returns the thread that it has started, or null. */
  Thread renewIfDue(long now) {
    long due = renewAt.get();
    if (now < due || !renewAt.compareAndSet(due, now + RENEW_EVERY_MILLIS)) {
      return null;
    }
    var thread = new Thread(() -> {
      try {
        renewCertificate();
      } catch (IOException | GeneralSecurityException | RuntimeException e) {
        System.getLogger("gongji.client")
            .log(System.Logger.Level.WARNING, "failed to renew the client certificate; retrying in an hour", e);
      }
    }, "gongji-certificate");
    thread.setDaemon(true);
    thread.start();
    return thread;
  }

  /** Makes an id that nobody else has made. Store it with the request before you send that. */
  public static String newRequestId() {
    return UUID.randomUUID().toString();
  }

  /** Reads the text that a payer consents to. */
  public Commitment commitment() {
    return ask(Commitment.class, new Call("GET", "/v1/commitment"));
  }

  /** Reads whether the region is recovering after a restore, and what it may have lost. */
  public Info info() {
    return ask(Info.class, new Call("GET", "/v1/info"));
  }

  /** Reads the region's clock, in whole seconds. A testnet's clock may have been advanced. */
  public OffsetDateTime regionTime() {
    return transport.send(new Call("GET", "/v1/info"), ANSWER_MAX, (body, headers) -> Transport.dateOf(headers, "Date")
        .orElseThrow(() -> new IOException("the response has no valid Date")).atOffset(BEIJING));
  }

  /** Reads what the region allows. */
  public Rules rules() {
    return ask(Rules.class, new Call("GET", "/v1/rules"));
  }

  /** Lists the regions of the federation, and whether payments with each are possible. */
  public RegionList regions() {
    return ask(RegionList.class, new Call("GET", "/v1/regions"));
  }

  /** Makes a grant, at the payer's home. */
  public Grant createGrant(String requestId, GrantRequest request) {
    return ask(Grant.class, new Call("POST", "/v1/grants").under(requestId).withAll(request));
  }

  /** Reads a grant, at the payer's home. */
  public Grant grant(String grantId) {
    return ask(Grant.class, new Call("GET", "/v1/grants/" + id(grantId)));
  }

  /** Finds the grants that a person has made. */
  public GrantList grantsOfPayer(Person payer, Page page) {
    return ask(GrantList.class, new Call("POST", "/v1/grants/search").with("payer", payer).withAll(page));
  }

  /** Finds the grants that were made for a person. */
  public GrantList grantsOfBeneficiary(Person beneficiary, Page page) {
    return ask(GrantList.class, new Call("POST", "/v1/grants/search").with("beneficiary", beneficiary).withAll(page));
  }

  /** Changes a grant. What is neither given nor removed stays. */
  public Grant patchGrant(String grantId, String requestId, GrantPatch request) {
    return ask(Grant.class, new Call("PATCH", "/v1/grants/" + id(grantId)).under(requestId).withAll(request));
  }

  /** Keeps payments from using a grant until it is resumed. */
  public Grant suspendGrant(String grantId, String requestId) {
    return ask(Grant.class, new Call("POST", "/v1/grants/" + id(grantId) + "/suspend").under(requestId));
  }

  /** Lets payments use a suspended grant again. */
  public Grant resumeGrant(String grantId, String requestId) {
    return ask(Grant.class, new Call("POST", "/v1/grants/" + id(grantId) + "/resume").under(requestId));
  }

  /** Ends a grant for good. What is held is still settled. */
  public Grant revokeGrant(String grantId, String requestId) {
    return ask(Grant.class, new Call("DELETE", "/v1/grants/" + id(grantId)).under(requestId));
  }

  /** Gives the beneficiary's consent, at the beneficiary's home. */
  public Grant acceptGrant(String grantId, String requestId) {
    return ask(Grant.class, new Call("POST", "/v1/grants/" + id(grantId) + "/accept").under(requestId));
  }

  /** Ends a grant by the beneficiary's will, at the beneficiary's home. */
  public Grant renounceGrant(String grantId, String requestId) {
    return ask(Grant.class, new Call("POST", "/v1/grants/" + id(grantId) + "/renounce").under(requestId));
  }

  /** Adds money to a grant's wallet. The money can be spent only when the top-up's status is "done". */
  public TopUp createTopUp(String grantId, String requestId, BigDecimal amount) {
    return ask(TopUp.class, new Call("POST", "/v1/grants/" + id(grantId) + "/top-ups")
        .under(requestId).with("amount", amount));
  }

  /** Lists the top-ups of a grant, oldest first. */
  public TopUpList topUps(String grantId) {
    return ask(TopUpList.class, new Call("GET", "/v1/grants/" + id(grantId) + "/top-ups"));
  }

  /** Lists the grants that a beneficiary can use, and what is left in each wallet. Call the beneficiary's home. */
  public Summary summary(Person beneficiary) {
    return ask(Summary.class, new Call("POST", "/v1/beneficiaries/summary").with("beneficiary", beneficiary));
  }

  /** Sets the order in which grants are used. An empty list restores the default. */
  public Order setOrder(String requestId, Person beneficiary, List<String> grants) {
    return ask(Order.class, new Call("PUT", "/v1/beneficiaries/order")
        .under(requestId).with("beneficiary", beneficiary).with("grants", grants));
  }

  /** Lets a grant pay the beneficiary's premium once a year. */
  public Mandate createMandate(String grantId, String requestId, String purpose, @Nullable BigDecimal maxAmount) {
    return ask(Mandate.class, new Call("POST", "/v1/grants/" + id(grantId) + "/mandates")
        .under(requestId).with("purpose", purpose).with("max_amount", maxAmount));
  }

  /** Lists the mandates of a grant, with their results. */
  public MandateList mandates(String grantId) {
    return ask(MandateList.class, new Call("GET", "/v1/grants/" + id(grantId) + "/mandates"));
  }

  /** Ends one mandate, or all if none is named. */
  public MandateList endMandates(String grantId, String requestId, @Nullable String mandateId) {
    return ask(MandateList.class, new Call("DELETE", "/v1/grants/" + id(grantId) + "/mandates")
        .under(requestId).with("mandate_id", mandateId));
  }

  /** Tells what a payment would be answered, without any effect. */
  public Quote quote(PaymentRequest request) {
    return ask(Quote.class, new Call("POST", "/v1/quotes").withAll(request));
  }

  /**
   * Pays a bill: holds the money and confirms all that is held, whatever the request's confirm says. Store the request
   * with its ID first, and call this with exactly those until the result is final. Then collect its cashDue.
   *
   * <p>Any process and any key can continue a bill. If this throws, for example for the signer, the bill is pending.
   * It does not wait for the capture, so the payment's captured and shortfall can still change.
   */
  public BillResult settleBill(String requestId, PaymentRequest request) {
    return new Cashier(this, requestId, request).settle();
  }

  /** Calls {@link #settleBill}, and reports every result other than "paid" and "not_paid" as PENDING. */
  public Settlement settle(String requestId, PaymentRequest request) {
    return settleBill(requestId, request).toSettlement();
  }

  /**
   * Undoes whatever a stored request has done or could still do. Use it to give up a pending bill, and to cancel a paid
   * one. Store that decision first, and call this until the result is final. The reason "conflict" means that the
   * request differs from the stored one. Retrying cannot help, so tell the staff.
   */
  public BillResult reverse(String requestId, PaymentRequest request) {
    return new Cashier(this, requestId, request).reverse();
  }

  /** Holds the payers' money. A declined payment is an answer, not an exception. */
  public Payment createPayment(String requestId, PaymentRequest request) {
    return ask(Payment.class, new Call("POST", "/v1/payments").under(requestId).withAll(request));
  }

  /** Reads a payment. */
  public Payment payment(String paymentId) {
    return ask(Payment.class, new Call("GET", "/v1/payments/" + id(paymentId)));
  }

  /** Finds the payment that a request has made, if it has. */
  public PaymentList paymentsOfRequest(String requestId) {
    return ask(PaymentList.class, new Call("POST", "/v1/payments/search").with("request_id", requestId));
  }

  /** Finds the payments of a visit. */
  public PaymentList paymentsOfVisit(String visitId, Page page) {
    return ask(PaymentList.class, new Call("POST", "/v1/payments/search").with("visit_id", visitId).withAll(page));
  }

  /** Finds the payments of a bill. */
  public PaymentList paymentsOfBill(String billId, Page page) {
    return ask(PaymentList.class, new Call("POST", "/v1/payments/search").with("bill_id", billId).withAll(page));
  }

  /** Finds the payments with a bill's ID, and how much of that institution's bill all platforms have used. */
  public PaymentList paymentsOfBill(String billId, String institution, Page page) {
    return ask(PaymentList.class,
        new Call("POST", "/v1/payments/search").with("bill_id", billId).with("institution", institution).withAll(page));
  }

  /** Takes the amount, or all that is held. After wait seconds (0 to 30) the payment may still be capturing. */
  public Payment confirm(String paymentId, String requestId, @Nullable BigDecimal amount, int wait) {
    return ask(Payment.class, new Call("POST", "/v1/payments/" + id(paymentId) + "/confirm?wait=" + wait)
        .under(requestId).with("amount", amount));
  }

  /** Gives back what is held. */
  public Payment cancel(String paymentId, String requestId) {
    return ask(Payment.class, new Call("POST", "/v1/payments/" + id(paymentId) + "/cancel").under(requestId));
  }

  /** Asks again for a declined emergency. */
  public Payment complete(String paymentId, String requestId, Completion request) {
    return ask(Payment.class, new Call("POST", "/v1/payments/" + id(paymentId) + "/complete")
        .under(requestId).withAll(request));
  }

  /** Gives captured money back. The refund may still be requested, or have failed: see its status. */
  public Refund createRefund(String paymentId, String requestId, BigDecimal amount, String reason) {
    return ask(Refund.class, new Call("POST", "/v1/payments/" + id(paymentId) + "/refunds")
        .under(requestId).with("amount", amount).with("reason", reason));
  }

  /** Lists the refunds of a payment. */
  public RefundList refunds(String paymentId) {
    return ask(RefundList.class, new Call("GET", "/v1/payments/" + id(paymentId) + "/refunds"));
  }

  /** Reads a refund. */
  public Refund refund(String paymentId, String refundId) {
    return ask(Refund.class, new Call("GET", "/v1/payments/" + id(paymentId) + "/refunds/" + id(refundId)));
  }

  /** Reads a payment's way through all regions. */
  public Trace trace(String paymentId) {
    return ask(Trace.class, new Call("GET", "/v1/payments/" + id(paymentId) + "/trace"));
  }

  /** Tells what is left of an account and its grants, at the payer's home. */
  public Quota quota(Person person, Page page) {
    return ask(Quota.class, new Call("POST", "/v1/quotas").with("person", person).withAll(page));
  }

  /** Lists the movements of a person's money, at the person's home. */
  public Statement statement(StatementRequest request, Page page) {
    return ask(Statement.class, new Call("POST", "/v1/statements").withAll(request).withAll(page));
  }

  /** Lists the payments that were made on a day. The first page has the totals. */
  public PaymentList paymentsOfDay(DayQuery request, Page page) {
    return ask(PaymentList.class, new Call("GET", "/v1/payments").withAll(request).withAll(page));
  }

  /** Lists the refunds that were made on a day. The first page has the totals. */
  public RefundList refundsOfDay(DayQuery request, Page page) {
    return ask(RefundList.class, new Call("GET", "/v1/refunds").withAll(request).withAll(page));
  }

  /** Fetches the notices behind a number. */
  public NoticeList notices(long after, int limit) {
    return notices(after, limit, List.of());
  }

  /** Fetches the notices after a number, including optional kinds that {@link #setNoticeKinds} has enabled. */
  public NoticeList notices(long after, int limit, List<String> include) {
    return ask(NoticeList.class, new Call("GET", "/v1/notices").with("after", after).with("limit", limit)
        .with("include", include.isEmpty() ? null : String.join(",", include)));
  }

  /** Replaces the optional kinds of notice that the platform receives. An empty list disables all of them. */
  public AddressList setNoticeKinds(String requestId, List<String> kinds) {
    return ask(AddressList.class, new Call("PUT", "/v1/notices/kinds").under(requestId).with("kinds", kinds));
  }

  /** Reads one page of all movements of the region. The key needs the role "supervision". */
  public MovementList movements(Page page) {
    return ask(MovementList.class, new Call("GET", "/v1/supervision/movements").withAll(page));
  }

  /** Fetches the keys with which the region signs notices. */
  public RegionKeys noticeKeys() {
    return ask(RegionKeys.class, new Call("GET", "/v1/notices/keys"));
  }

  /** Tells how far each address has come. */
  public AddressList noticeAddresses() {
    return ask(AddressList.class, new Call("GET", "/v1/notices/addresses"));
  }

  /** Replaces the addresses to which notices are posted. */
  public AddressList setNoticeAddresses(String requestId, List<String> addresses) {
    return ask(AddressList.class, new Call("PUT", "/v1/notices/addresses")
        .under(requestId).with("addresses", addresses));
  }

  /** Fetches the bundle that {@code gateway evidence verify} checks. Keep the bytes as they are. */
  public byte[] evidence(String paymentId) {
    Call call = new Call("GET", "/v1/payments/" + id(paymentId) + "/evidence");
    return transport.send(call, ANSWER_MAX, (body, headers) -> body);
  }

  /** Fetches the whole bill of a day, never a part: CSV in UTF-8 with a byte-order mark, at most 256 MiB. */
  public byte[] dailyBill(BillQuery request) {
    return dailyBillWithStatus(request).csv();
  }

  /** Fetches the whole bill of a day, and whether it can still change. A day that has not begun is refused. */
  public DailyBill dailyBillWithStatus(BillQuery request) {
    ObjectNode query = Json.MAPPER.valueToTree(request);
    String path = "/v1/daily-bills/" + query.remove("day").asText();
    return transport.send(new Call("GET", path).withAll(query), BILL_MAX,
        (body, headers) ->
            new DailyBill(body, headers.firstValue("Gongji-Day-Over").map(Boolean::valueOf).orElse(null)));
  }

  <T> T ask(Class<T> answer, Call call) {
    renewIfDue(System.currentTimeMillis());
    return transport.send(call, ANSWER_MAX, (body, headers) -> Json.read(body, answer));
  }

  private static String id(String text) {
    if (!text.matches("[\\w-][\\w.-]*")) { // anything else could lead to another call
      throw new IllegalArgumentException("not an ID that a gateway issued");
    }
    return text;
  }
}
