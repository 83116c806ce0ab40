package gongji.client;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import gongji.client.Model.*;
import gongji.client.Requests.*;
import java.io.IOException;
import java.math.BigDecimal;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.LocalDate;
import java.util.List;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;

/** The calls that the example leaves out, against the testnet of .ci/clients. */
@TestMethodOrder(MethodOrderer.MethodName.class) // everyCall expects that the first notices have no optional kind.
class EveryCallIT {
  static final Person PAYER = new Person("01", "310105196710056218", "张梓萱", "310000");
  static final Person PATIENT = new Person("01", "310105195112103577", "张海燕", "310000");
  static final LocalDate TODAY = LocalDate.now(Client.BEIJING);
  static final BigDecimal ONE = new BigDecimal("1.00");
  static final BigDecimal TEN = BigDecimal.TEN;

  Client c;

  static String id() {
    return Client.newRequestId();
  }

  static PaymentRequest emergency() {
    return emergency(TEN);
  }

  static PaymentRequest emergency(BigDecimal amount) {
    return new PaymentRequest(PATIENT, new Credential("id_card", PATIENT.idNumber(), null),
        new Institution("H31000000001", "hospital"), "emergency", id(), TODAY,
        new Bill(id(), amount, BigDecimal.ZERO, amount, null), amount).allowPartial(false).decideWithinSeconds(600);
  }

  static Client connect(String keyId) throws IOException {
    var key = new Key(keyId, Files.readString(Path.of(System.getenv("GONGJI_KEY"))));
    return new Client(List.of(System.getenv("GONGJI_NODES").split(",")), key);
  }

  @Test
  void wallet() throws IOException {
    c = connect("every-call-1");
    assertNotNull(c.rules().premiums().get("resident_premium").seasonFrom());
    assertTrue(c.regions().regions().stream().anyMatch(region -> region.code().equals("310000") && region.open()));
    assertEquals("no_active_grant", c.quote(emergency()).declineReason().code());
    var refusal = assertThrows(GatewayException.Refused.class, () -> c.quote(emergency().insuredYear(TODAY.getYear())));
    assertEquals("/insured_year", refusal.problem().field()); // Only a premium has an insured year.
    assertEquals(List.of("top_up"), c.setNoticeKinds(id(), List.of("top_up")).kinds());

    var consent = new Consent(c.commitment().version(), c.commitment().digest(), "c2lnbmVk");
    Grant wallet = c.createGrant(id(),
        new GrantRequest(PAYER, PATIENT, "parent", "portal", consent, TODAY).funding("virtual_limit").monthlyLimit(ONE));
    String g = wallet.grantId();
    assertEquals(ONE, wallet.monthlyLimit());
    TopUp topUp = c.createTopUp(g, id(), TEN);
    assertEquals("done", topUp.status());
    assertEquals(topUp, c.createTopUp(g, topUp.requestId(), TEN));
    assertEquals(List.of(topUp), c.topUps(g).topUps());
    assertEquals(ONE, c.summary(PATIENT).grants().get(0).available());
    c.patchGrant(g, id(), new GrantPatch().monthlyLimit(TEN));
    String p = c.createPayment(id(), emergency()).paymentId();
    assertEquals("captured", c.confirm(p, id(), null, 30).status());

    var days = new StatementRequest(PAYER, "payer", TODAY, TODAY.plusDays(1)).view("rows");
    assertEquals(p, c.statement(days, Page.FIRST).rows().get(0).paymentId());
    String t = topUp.topUpId();
    assertTrue(c.notices(0, 1000, List.of("top_up")).notices().stream().anyMatch(n -> t.equals(n.topUpId())));
    MovementList feed = connect("supervisor-1").movements(new Page(1000, null));
    assertTrue(feed.movements().stream().anyMatch(movement -> t.equals(movement.topUpId())));
    c.setNoticeKinds(id(), List.of());
    assertNotNull(c.revokeGrant(g, id()).endMessageZh());
  }

  @Test
  void settleAndReverse() throws IOException {
    c = connect("every-call-1");
    var consent = new Consent(c.commitment().version(), c.commitment().digest(), "c2lnbmVk");
    String g = c.createGrant(id(), new GrantRequest(PAYER, PATIENT, "parent", "portal", consent, TODAY)).grantId();
    PaymentRequest request = emergency();
    String first = id();
    String second = id();
    assertEquals(Settlement.State.PAID, c.settle(first, request).state());
    assertEquals(new BigDecimal("10.00"), c.settleBill(second, request).othersPaid());
    BillResult reversal;
    do {
      reversal = c.reverse(first, request);
    } while ("in_progress".equals(reversal.reason()));
    assertTrue(reversal.isFinal());
    assertEquals("reversed", reversal.result());
    assertEquals("already_paid", c.settleBill(second, request).result());
    var refusal = assertThrows(GatewayException.Refused.class, () -> c.createPayment(second, request));
    assertEquals("request_closed", refusal.problem().code());
    BillResult nothing = c.settleBill(id(), emergency(BigDecimal.ZERO));
    assertEquals("not_paid 0.00", nothing.result() + " " + nothing.cashDue());
    c.revokeGrant(g, id());
  }

  @Test
  void everyCall() throws IOException {
    c = connect("every-call-1");
    assertEquals(new BigDecimal("0.70"), c.rules().annualShare());
    assertEquals(false, c.info().recovering());
    var consent = new Consent(c.commitment().version(), c.commitment().digest(), "c2lnbmVk");
    var request = new GrantRequest(PAYER, PATIENT, "parent", "portal", consent, TODAY).annualLimit(ONE);
    String g = c.createGrant(id(), request).grantId();
    assertEquals(ONE, c.grant(g).annualLimit());
    var patch = new GrantPatch().validUntil(TODAY.plusDays(9)).remove(List.of("annual_limit"));
    assertNull(c.patchGrant(g, id(), patch).annualLimit());
    assertTrue(c.grantsOfPayer(PAYER, Page.FIRST).grants().contains(c.grant(g)));
    assertFalse(c.grantsOfBeneficiary(PATIENT, Page.FIRST).grants().isEmpty());
    assertEquals(List.of(g), c.setOrder(id(), PATIENT, List.of()).grants());
    assertFalse(c.quota(PAYER, Page.FIRST).grants().isEmpty());

    reconcile(pay(g));

    String mandate = c.createMandate(g, id(), "resident_premium", ONE).mandateId();
    assertEquals(ONE, c.mandates(g).mandates().get(0).maxAmount());
    assertEquals("ended", c.endMandates(g, id(), mandate).mandates().get(0).status());
    assertEquals("revoked", c.renounceGrant(g, id()).status());
    var refusal = assertThrows(GatewayException.Refused.class, () -> c.acceptGrant(g, id()));
    assertEquals("wrong_state", refusal.problem().code());
  }

  Payment pay(String g) {
    assertEquals("suspended", c.suspendGrant(g, id()).status());
    PaymentRequest request = emergency();
    Payment declined = c.createPayment(id(), request);
    assertEquals("grant_not_active", declined.declines().get(0).code());
    String p = declined.paymentId();
    assertEquals(p, c.createPayment(declined.requestId(), request).paymentId());
    assertEquals("active", c.resumeGrant(g, id()).status());
    assertEquals("held", c.complete(p, id(), new Completion().grants(List.of(g))).status());
    assertEquals(ONE, c.confirm(p, id(), ONE, 30).captured());
    assertNotNull(c.cancel(c.createPayment(id(), emergency()).paymentId(), id()).decided());
    return c.payment(p);
  }

  void reconcile(Payment paid) {
    String p = paid.paymentId();
    Refund refund = c.createRefund(p, id(), ONE, "退药");
    assertEquals("退药", c.refund(p, refund.refundId()).reason());
    assertEquals(1, c.refunds(p).refunds().size());
    for (var found : List.of(c.paymentsOfRequest(paid.requestId()), c.paymentsOfVisit(paid.visitId(), Page.FIRST),
        c.paymentsOfBill(paid.billId(), Page.FIRST))) {
      assertEquals(p, found.payments().get(0).paymentId());
    }
    assertFalse(c.trace(p).events().isEmpty());
    assertTrue(new String(c.evidence(p), UTF_8).contains("gongji-evidence-v1"));
    assertEquals(1, c.paymentsOfDay(new DayQuery(paid.created().toLocalDate()), new Page(1, null)).payments().size());
    var day = new DayQuery(refund.created().toLocalDate());
    assertNotEquals(0, c.refundsOfDay(day, Page.FIRST).totals().count());
    assertEquals(0, c.refundsOfDay(day.institution("医院 +&~*"), Page.FIRST).totals().count()); // signed as it is sent
    assertTrue(new String(c.dailyBill(new BillQuery(TODAY).headings("zh")), UTF_8).contains("\n合计"));
    assertTrue(c.dailyBillWithStatus(new BillQuery(TODAY.minusDays(1))).dayOver());
    assertTrue(c.paymentsOfDay(new DayQuery(TODAY.minusDays(1)), Page.FIRST).dayOver());
    assertThrows(GatewayException.Refused.class, () -> c.dailyBill(new BillQuery(TODAY.plusDays(2))));
    assertEquals(2, c.notices(1, 1).notices().get(0).number());
  }
}
