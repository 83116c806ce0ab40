import cn.hutool.crypto.PemUtil;
import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.time.LocalDate;
import java.time.ZoneOffset;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.function.Predicate;
import org.openapitools.client.ApiClient;
import org.openapitools.client.ApiException;
import org.openapitools.client.api.*;
import org.openapitools.client.model.*;

/**
 * The life of a payment, and then every other call, through the generated Java client.
 *
 * <p>java -ea Life FUZHOU SHANGHAI KEY_FILE APP_ID APP_SECRET
 */
public final class Life {
  private static final LocalDate TODAY = LocalDate.now(ZoneOffset.ofHours(8));
  private static final Person PAYER =
      new Person().idType(IDType.RESIDENT).idNumber("350104199609288211").name("张浩然").region("350100");
  private static final Person PATIENT =
      new Person().idType(IDType.RESIDENT).idNumber("110105198410154248").name("张洋").region("110000");

  private Life() {}

  public static void main(String[] args) throws Exception {
    byte[] key = PemUtil.readPem(new ByteArrayInputStream(Files.readAllBytes(Path.of(args[2]))));
    ApiClient visit = Connection.open(args[1], key);
    Payment payment = pay(visit, makeGrant(Connection.open(args[0], null)));
    reconcile(visit, payment, giveBack(visit, payment.getPaymentId()));
    acceptLaterVersion(OtherCalls.known(payment));
    OtherCalls.make(visit, Connection.open(args[1], null), payment);
    OtherCalls.callNational(Connection.open(args[1], null), key, args[3], args[4]);
    Connection.checkEveryCallWasMade(visit);
  }

  /** With the generator's defaults, a new field or a new code would throw. */
  private static void acceptLaterVersion(Payment payment) throws IOException {
    JsonObject later = JsonParser.parseString(payment.toJson()).getAsJsonObject();
    later.addProperty("new_field", 1);
    later.add("declines", JsonParser.parseString("[{grant_id: g, code: new_code, message: m, message_zh: m}]"));
    assert Payment.fromJson(later.toString()).getDeclines().get(0).getCode() == DeclineCode.UNKNOWN_DEFAULT_OPEN_API;
  }

  /** Reads until the regions have heard from each other. */
  static <T> T waitFor(Callable<T> read, Predicate<T> isDone) throws Exception {
    Instant deadline = Instant.now().plusSeconds(60);
    T value = read.call();
    while (!isDone.test(value)) {
      assert Instant.now().isBefore(deadline) : value;
      Thread.sleep(100);
      value = read.call();
    }
    return value;
  }

  private static Grant makeGrant(ApiClient home) throws ApiException {
    GrantsApi grants = new GrantsApi(home);
    Commitment text = grants.getCommitment();
    Grant made = grants.createGrant(new GrantRequest().requestId("java-grant").payer(PAYER).beneficiary(PATIENT)
        .relation(Relation.SIBLING).channel(Channel.PORTAL).validFrom(TODAY).perPaymentLimit("120.00")
        .consent(new Consent().version(text.getVersion()).digest(text.getDigest()).signature("c2lnbmVk")));
    Grant grant = grants.patchGrant(made.getGrantId(), new GrantPatch().requestId("java-change").annualLimit("900.00"));
    assert grant.getStatus() == GrantStatus.ACTIVE && "120.00".equals(grant.getPerPaymentLimit()) : grant;
    return grant;
  }

  private static Payment pay(ApiClient visit, Grant grant) throws Exception {
    PaymentsApi payments = new PaymentsApi(visit);
    PaymentRequest request = new PaymentRequest().requestId("java-payment").beneficiary(PATIENT)
        .credential(new Credential().type(CredentialType.E_CREDENTIAL).holderIdNumber(PATIENT.getIdNumber()))
        .institution(new Institution().code("H31000000001").kind(InstitutionKind.HOSPITAL))
        .purpose(Purpose.OUTPATIENT).visitId("java-visit").visitDate(TODAY)
        .bill(new Bill().id("java-bill").total("500.00").fundPaid("300.00").selfBorne("200.00"))
        .amount("200.00").confirm(ConfirmMode.MANUAL).grants(List.of(grant.getGrantId()));
    QuoteRequest question = QuoteRequest.fromJson(request.toJson());
    Quote quote = waitFor(() -> payments.quote(question), q -> q.getStatus() == QuoteStatus.HELD);
    assert quote.getLegs().get(0).getLimitedBy() == LimitCode.PAYMENT_LIMIT : quote;
    String id = payments.createPayment(request).getPaymentId();
    Payment repeated = payments.createPayment(request);
    assert repeated.getPaymentId().equals(id) : repeated;
    waitFor(() -> payments.getPayment(id), p -> p.getStatus() == PaymentStatus.HELD);
    payments.confirmPayment(id, new Confirmation().requestId("java-confirm").amount("100.00"), 5);
    return waitFor(() -> payments.getPayment(id), p -> p.getStatus() == PaymentStatus.CAPTURED);
  }

  private static Refund giveBack(ApiClient visit, String paymentId) throws Exception {
    RefundsApi refunds = new RefundsApi(visit);
    RefundRequest request = new RefundRequest().requestId("java-refund").reason("退药");
    OtherCalls.expect(ProblemCode.REFUND_EXCEEDS_CAPTURED,
        () -> refunds.createRefund(paymentId, request.amount("100.01")));
    String id = refunds.createRefund(paymentId, request.amount("30.00")).getRefundId();
    return waitFor(() -> refunds.getRefund(paymentId, id), r -> r.getStatus() == RefundStatus.DONE);
  }

  private static void reconcile(ApiClient visit, Payment payment, Refund refund) throws Exception {
    ReconcilingApi lists = new ReconcilingApi(visit);
    PaymentList page =
        lists.listPayments(payment.getCreated().toLocalDate(), PaymentStatus.CAPTURED, null, null, null, null);
    assert page.getPayments().stream().anyMatch(p -> p.getPaymentId().equals(payment.getPaymentId())
        && p.getCaptured().equals("100.00") && p.getRefunded().equals("30.00")) : page;
    RefundList refunds = lists.listRefundsOfDay(refund.getCreated().toLocalDate(), null, null, null, null, null);
    assert refunds.getRefunds().contains(refund) : refunds;
    Notice last = new NoticesApi(visit).listNotices(0L, null, null).getNotices().stream()
        .filter(n -> payment.getPaymentId().equals(n.getPaymentId())).reduce((a, b) -> b).orElseThrow();
    assert last.getKind() == NoticeKind.REFUND && last.getStatus().equals("done") : last;
    String bill = Files.readString(lists.getDailyBill(last.getTime().toLocalDate(), Language.ZH, null, null).toPath());
    assert bill.contains(refund.getRefundId()) : bill;
  }
}
