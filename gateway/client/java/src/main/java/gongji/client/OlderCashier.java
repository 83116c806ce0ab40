package gongji.client;

import static gongji.client.Cashier.reasonOf;
import static gongji.client.Settlement.State.NOT_PAID;
import static gongji.client.Settlement.State.PAID;
import static gongji.client.Settlement.State.PENDING;
import static java.util.Objects.requireNonNullElse;

import gongji.client.Model.DeclineReason;
import gongji.client.Model.Info;
import gongji.client.Model.Payment;
import gongji.client.Requests.Page;
import gongji.client.Requests.PaymentRequest;
import java.math.BigDecimal;
import java.util.Set;

/**
 * Settles a bill at a region that does not offer POST /v1/payments/settle, with the calls of release 0.5.0.
 *
 * <p>There, a rejection does not close a request ID, so an earlier attempt that is still on its way can succeed after
 * it. That is why this procedure never sends "confirm": "auto". Such an attempt then only holds money, and the hold
 * expires.
 */
record OlderCashier(Client client, String requestId, PaymentRequest bill) {
  // By these errors, a business rule rejects a bill that has no payment under its request ID. The gateway checks them
  // after it has looked for a retry. Every other error leaves the bill pending.
  private static final Set<String> BILL_REJECTIONS = Set.of(
      "beneficiary_not_insured", "credential_mismatch", "identity_mismatch", "institution_not_designated",
      "invalid_region", "kin_account", "not_supported", "own_account_first", "purpose_forbidden", "region_pair_closed",
      "remote_use_required");

  /** Adds the fields that the region would state itself. Only "paid" and "not_paid" are final here. */
  BillResult settle() {
    Settlement s = holdAndConfirm();
    if (s.state() == PENDING) {
      return Cashier.pending(s.reason(), s.payment(), s.cause());
    }
    String message = null;
    String messageZh = null;
    if (s.cause() instanceof GatewayException.Refused rejection) {
      message = rejection.problem().detail();
      messageZh = rejection.problem().detailZh();
    } else if (s.payment().declineReason() != null) {
      DeclineReason why = s.payment().declineReason();
      message = why.message();
      messageZh = why.messageZh();
    }
    String result = s.state() == PAID ? "paid" : "not_paid";
    BigDecimal relativesPaid = bill.amount.subtract(s.cashDue()).setScale(2);
    return new BillResult(true, result, s.cashDue(), relativesPaid, null, s.reason(), message, messageZh, s.payment(),
        s.cause());
  }

  /** Treats every call as a possible retry. So the result is never NOT_PAID while an earlier call may have paid. */
  private Settlement holdAndConfirm() {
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
      boolean rejected = e instanceof GatewayException.Refused && rejectsBill(reasonOf(e));
      return rejected ? new Settlement(NOT_PAID, bill.amount, reasonOf(e), null, e) : pendingAfter(e, null);
    }
    try {
      return settlementOf(payment.status().equals("held") ? confirm(payment) : payment);
    } catch (GatewayException e) {
      return pendingAfter(e, payment);
    }
  }

  private boolean rejectsBill(String code) {
    boolean hasNothingToPay = code.equals("invalid_amount") && bill.amount.signum() == 0;
    return hasNothingToPay || BILL_REJECTIONS.contains(code);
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
      return client.confirm(held.paymentId(), Client.newRequestId(), null, client.settleWaitSeconds);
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
  static boolean isUnpaid(Payment p) {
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
}
