import cn.hutool.json.JSONObject;
import java.io.IOException;
import java.time.LocalDate;
import java.time.ZoneOffset;
import java.util.Base64;
import java.util.List;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.Callable;
import org.openapitools.client.ApiClient;
import org.openapitools.client.ApiException;
import org.openapitools.client.api.*;
import org.openapitools.client.model.*;

/** The calls that the life of a payment leaves out, with two people of Shanghai. */
final class OtherCalls {
  private static final LocalDate TODAY = LocalDate.now(ZoneOffset.ofHours(8));
  private static final Person PAYER =
      new Person().idType(IDType.RESIDENT).idNumber("310105196710056218").name("张梓萱").region("310000");
  private static final Person PATIENT =
      new Person().idType(IDType.RESIDENT).idNumber("310105195112103577").name("张海燕").region("310000");

  private OtherCalls() {}

  static void make(ApiClient signed, ApiClient unsigned, Payment paid) throws Exception {
    GrantsApi grants = new GrantsApi(signed);
    NoticesApi notices = new NoticesApi(signed);
    known(notices.setNoticeKinds(new NoticeKindsRequest().requestId(id()).kinds(List.of(OptionalNoticeKind.TOP_UP))));
    String g = known(grants.createGrant(grantRequest(grants).funding(Funding.VIRTUAL_LIMIT))).getGrantId();
    known(grants.createTopUp(g, new TopUpRequest().requestId(id()).amount("10.00")));
    assert known(grants.listTopUps(g)).getTopUps().size() == 1;
    assert known(grants.revokeGrant(id(), g)).getStatus() == GrantStatus.REVOKED;

    g = known(grants.createGrant(grantRequest(grants))).getGrantId();
    useGrant(signed, g);
    endBill(new PaymentsApi(signed));
    readPayment(signed, paid);
    readRegion(signed, unsigned);
    assert known(grants.renounceGrant(g, act())).getStatus() == GrantStatus.REVOKED;
  }

  private static GrantRequest grantRequest(GrantsApi grants) throws ApiException {
    Commitment text = known(grants.getCommitment());
    return new GrantRequest().requestId(id()).payer(PAYER).beneficiary(PATIENT).relation(Relation.PARENT)
        .channel(Channel.PORTAL).validFrom(TODAY)
        .consent(new Consent().version(text.getVersion()).digest(text.getDigest()).signature("c2lnbmVk"));
  }

  private static PaymentRequest emergency() {
    return new PaymentRequest().requestId(id()).beneficiary(PATIENT)
        .credential(new Credential().type(CredentialType.E_CREDENTIAL).holderIdNumber(PATIENT.getIdNumber()))
        .institution(new Institution().code("H31000000001").kind(InstitutionKind.HOSPITAL))
        .purpose(Purpose.EMERGENCY).visitId(id()).visitDate(TODAY).amount("10.00")
        .bill(new Bill().id(id()).total("10.00").fundPaid("0.00").selfBorne("10.00"));
  }

  private static void endBill(PaymentsApi payments) throws Exception {
    PaymentRequest request = emergency();
    BillResult paid = known(payments.settlePayment(request, 5));
    assert paid.getFinal() && paid.getResult() == BillStatus.PAID && paid.getCashDue().equals("0.00") : paid;
    BillResult reversal = Life.waitFor(() -> known(payments.reversePayment(request)), BillResult::getFinal);
    assert reversal.getResult() == BillStatus.REVERSED : reversal;
    PaymentRequest unsent = emergency();
    assert known(payments.reversePayment(unsent)).getResult() == BillStatus.REVERSED;
    expect(ProblemCode.REQUEST_CLOSED, () -> payments.createPayment(unsent));
  }

  private static void useGrant(ApiClient client, String g) throws Exception {
    GrantsApi grants = new GrantsApi(client);
    PaymentsApi payments = new PaymentsApi(client);
    expect(ProblemCode.WRONG_STATE, () -> grants.acceptGrant(g, act())); // The payer's consent is enough here.
    known(grants.suspendGrant(g, act()));
    String p = known(payments.createPayment(emergency())).getPaymentId();
    known(grants.resumeGrant(g, act()));
    assert known(payments.completePayment(p, new Completion().requestId(id()))).getStatus() == PaymentStatus.HELD;
    assert known(payments.cancelPayment(p, act())).getDecided() != null;
    assert known(grants.getGrant(g)).getStatus() == GrantStatus.ACTIVE;
    assert known(grants.searchGrants(new GrantSearch().payer(PAYER))).getGrants().size() == 2;
    known(grants.setOrder(new OrderRequest().requestId(id()).beneficiary(PATIENT).grants(List.of(g))));
    assert !known(grants.summarizeGrants(new SummaryRequest().beneficiary(PATIENT))).getGrants().isEmpty();

    MandatesApi mandates = new MandatesApi(client);
    known(mandates.createMandate(g, new MandateRequest().requestId(id()).maxAmount("1.00")));
    assert known(mandates.listMandates(g)).getMandates().size() == 1;
    known(mandates.deleteMandates(id(), g, null));

    StatementsApi statements = new StatementsApi(client);
    known(statements.quotas(new QuotaRequest().person(PAYER)));
    var days = new StatementRequest().person(PAYER).role(StatementRole.PAYER).from(TODAY).to(TODAY.plusDays(1));
    assert !known(statements.statements(days)).getEntries().isEmpty();
    assert !known(statements.statements(days.view(StatementView.ROWS))).getRows().isEmpty();
  }

  private static void readPayment(ApiClient client, Payment paid) throws ApiException {
    PaymentsApi payments = new PaymentsApi(client);
    String p = paid.getPaymentId();
    assert known(payments.searchPayments(new PaymentSearch().billId(paid.getBillId()))).getPayments().size() == 1;
    assert !known(payments.getTrace(p)).getEvents().isEmpty();
    assert !known(payments.getEvidence(p)).getRequests().isEmpty();
    assert known(new RefundsApi(client).listRefunds(p)).getRefunds().size() == 1;
  }

  private static void readRegion(ApiClient signed, ApiClient unsigned) throws Exception {
    known(new GrantsApi(signed).getRules());
    known(new GrantsApi(signed).listRegions());
    known(new ReconcilingApi(signed).getInfo());
    assert !known(new ReconcilingApi(unsigned).listMovements(null, null)).getMovements().isEmpty();
    NoticesApi notices = new NoticesApi(signed);
    known(notices.listNotices(0L, null, "top_up"));
    known(notices.setNoticeAddresses(new AddressRequest().requestId(id()).addresses(Set.of())));
    known(notices.getNoticeAddresses());
    expect(ProblemCode.FORBIDDEN, new CertificatesApi(unsigned)::getCertificate); // The testnet has no TLS.
    ServiceApi service = new ServiceApi(unsigned);
    known(service.healthz());
    assert known(service.readyz()).getReady();
    assert service.metrics().contains("gongji_") && service.docs("en").contains("<html");
  }

  static void callNational(ApiClient client, byte[] key, String appId, String secret) throws ApiException, IOException {
    String regionKey = known(new NoticesApi(client).getNoticeKeys()).getKeys().get(0).getPublic();
    var envelope = new Envelope(appId, secret, key, Base64.getDecoder().decode(regionKey));
    JSONObject request = envelope.seal(new JSONObject());
    var response = known(new NationalApi(client).national("getInfo", NationalEnvelope.fromJson(request.toString())));
    assert "310000".equals(envelope.open(response.toJson(), request).getByPath("data.region"));
  }

  /** Returns a response unless it has a field or an enum value that the document lacks. */
  static <T> T known(T response) {
    String text = response.toString();
    if (text.contains("additionalProperties: {") || text.contains("unknown_default_open_api")) {
      throw new AssertionError(text);
    }
    return response;
  }

  static void expect(ProblemCode code, Callable<?> call) throws Exception {
    try {
      throw new AssertionError("not rejected: " + call.call());
    } catch (ApiException rejection) {
      assert known(Problem.fromJson(rejection.getResponseBody())).getCode() == code : rejection;
    }
  }

  private static Act act() {
    return new Act().requestId(id());
  }

  private static String id() {
    return UUID.randomUUID().toString();
  }
}
