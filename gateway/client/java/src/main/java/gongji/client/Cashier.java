package gongji.client;

import static gongji.client.Settlement.State.NOT_PAID;
import static gongji.client.Settlement.State.PAID;
import static gongji.client.Settlement.State.PENDING;
import static java.util.Objects.requireNonNullElse;

import gongji.client.Model.Info;
import gongji.client.Model.Payment;
import gongji.client.Model.Problem;
import gongji.client.Requests.Page;
import gongji.client.Requests.PaymentRequest;
import java.math.BigDecimal;
import java.util.Set;

/**
 * The cashier's call, which turns everything that can happen to a bill into one of three results.
 *
 * <p>A rejection does not consume a request ID, so an earlier attempt that is still on its way can succeed after it.
 * That is why this call never sends "confirm": "auto". Such an attempt then only holds money, and the hold expires.
 */
record Cashier(Client client, String requestId, PaymentRequest bill) {
  private static final int WAIT_SECONDS = 5; // for the capture; the decision is final even if that takes longer

  // By these errors, a business rule rejects a bill that has no payment under its request ID. The gateway checks them
  // after it has looked for a retry. Every other error leaves the bill pending.
  private static final Set<String> BILL_REJECTIONS = Set.of(
      "beneficiary_not_insured", "credential_mismatch", "identity_mismatch", "institution_not_designated",
      "kin_account", "own_account_first", "purpose_forbidden", "region_pair_closed", "remote_use_required");

  Settlement settle() {
    Settlement result = tryBill();
    if (result.state() != NOT_PAID) {
      return result;
    }
    try {
      Info info = client.info();
      boolean mayBeLost = info.lostUntil() != null && !bill.visitDate.isAfter(info.lostUntil().toLocalDate());
      if (info.recovering() || mayBeLost && info.incomplete()) {
        return pending("region_recovering", result.payment());
      }
      if (mayBeLost) { // The recovery may have found the payment since the first try.
        result = tryBill();
      }
      return result.state() == NOT_PAID ? checkUnpaid(result) : result;
    } catch (GatewayException e) {
      return pendingAfter(e, result.payment());
    }
  }

  /** Sends the request, and confirms its payment if that is held. NOT_PAID is not yet certain. */
  private Settlement tryBill() {
    Payment payment;
    try {
      payment = create();
    } catch (GatewayException e) {
      boolean rejected = e instanceof GatewayException.Refused && BILL_REJECTIONS.contains(reasonOf(e));
      return rejected ? new Settlement(NOT_PAID, bill.amount, reasonOf(e), null, e) : pendingAfter(e, null);
    }
    try {
      return settlementOf(payment.status().equals("held") ? confirm(payment) : payment);
    } catch (GatewayException e) {
      return pendingAfter(e, payment);
    }
  }

  private Payment create() {
    if ("auto".equals(bill.confirm)) {
      try {
        return client.createPaymentWithoutConfirm(requestId, bill);
      } catch (GatewayException.Refused e) {
        if (!reasonOf(e).equals("conflict")) { // Otherwise, createPayment may have sent it unchanged.
          throw e;
        }
      }
    }
    return client.createPayment(requestId, bill);
  }

  private Payment confirm(Payment held) {
    try {
      return client.confirm(held.paymentId(), Client.newRequestId(), null, WAIT_SECONDS);
    } catch (GatewayException.Refused e) {
      if (!Set.of("wrong_state", "expired").contains(reasonOf(e))) {
        throw e;
      }
      return client.payment(held.paymentId()); // Another decision came first.
    }
  }

  private static Settlement settlementOf(Payment p) {
    if (Set.of("capturing", "captured").contains(p.status())) {
      return new Settlement(PAID, p.cashDue(), null, p, null);
    }
    if (!isUnpaid(p)) {
      return pending(p.status(), p);
    }
    if (p.declines().stream().anyMatch(decline -> decline.code().equals("premium_paid"))) {
      return pending("premium_paid", p);
    }
    return new Settlement(NOT_PAID, p.amount(), p.declineReason() == null ? p.status() : p.declineReason().code(), p,
        null);
  }

  /** Says whether a payment has taken nothing and will take nothing. */
  private static boolean isUnpaid(Payment p) {
    return Set.of("declined", "releasing", "released", "expired").contains(p.status()) && p.captured().signum() == 0;
  }

  /** Returns the result unless the payments of all platforms leave too little of the bill, or one is this request's. */
  private Settlement checkUnpaid(Settlement result) {
    BigDecimal used = client.paymentsOfBill(bill.bill.id(), bill.institution.code(), new Page(1, null)).billUsed();
    if (used == null) {
      return pending("no_response", result.payment());
    }
    BigDecimal share = bill.bill.selfBorne().subtract(requireNonNullElse(bill.bill.ownAccountPaid(), BigDecimal.ZERO));
    if (used.signum() == 0) {
      return result;
    }
    if (used.add(bill.amount).compareTo(share) > 0) {
      return pending("amount_exceeds_self_borne", result.payment());
    }
    for (Payment p : client.paymentsOfRequest(requestId).payments()) {
      if (!isUnpaid(p)) {
        return pending(p.status(), p);
      }
    }
    return result;
  }

  private static Settlement pending(String reason, Payment payment) {
    return new Settlement(PENDING, null, reason, payment, null);
  }

  private static Settlement pendingAfter(GatewayException e, Payment payment) {
    return new Settlement(PENDING, null, reasonOf(e), payment, e);
  }

  private static String reasonOf(GatewayException e) {
    if (e instanceof GatewayException.UnknownOutcome unknown) {
      return unknown.problem().map(Problem::code).orElse("no_response");
    }
    return ((GatewayException.Refused) e).problem().code();
  }
}
