// A cashier's desk. It uses only the platform API, and always calls the region in which the bill arises.
//
// The desk stores a bill's request, and repeats settle until the result is final. To give up or to cancel the bill, it
// stores that decision, and repeats reverse instead. It uses POST /v1/payments only to show a hold.

import { h } from "./dom.js";
import * as ui from "./parts.js";
import { isFinalError, NoResponse, newId, Rejected, succeeded } from "./platform.js";
import {
  beijingDay,
  beijingTime,
  clock,
  InputError,
  institutionName,
  money,
  regionName,
  setup,
  t,
  term,
  toFen,
  toYuan,
} from "./words.js";

/** @typedef {import("./platform.js").Attempt} Attempt */

const recentMax = 8;
const storageKey = `${setup.federation} cashier bills`;
const paths = { hold: "/v1/payments", settle: "/v1/payments/settle", reverse: "/v1/payments/reverse" };

/**
 * @typedef {object} Bill
 * @property {string} region where the bill arises
 * @property {number} time
 * @property {api.PaymentRequest} request never changes
 * @property {keyof typeof paths} call what the cashier has decided last
 * @property {boolean} [isSending] whether that call must still be repeated
 * @property {api.BillResult} [result] the latest result of that call
 * @property {api.Payment} [payment]
 * @property {string} [cash] what the cashier has collected, after a final result or after giving up
 * @property {boolean} [wasPaid] whether settle has reported "paid", so that a reversal cancels the bill
 */

/** The bills of this desk, newest first. They survive a reload. @type {Bill[]} */
let bills = JSON.parse(sessionStorage.getItem(storageKey) ?? "[]");

/**
 * What the desk shows: a new bill, a stored one, or its refund form. Each view has one request ID, so a form that is
 * sent twice takes effect once.
 * @type {{ requestId: string, bill?: Bill, refunds?: api.Refund[], refunding?: boolean, error?: unknown }}
 */
let view = { requestId: newId(), bill: bills[0] };

export const pane = new ui.Pane("cashier", (_, /** @type {{ payment_id: string }} */ refund) =>
  open({ bill: bills.find((b) => b.payment?.payment_id === refund.payment_id) }),
);

export const currentPayment = () => view.bill?.payment;
export const listBills = () => bills;

/** A payment ID contains the code of its visit region. @param {api.Payment} payment */
export const regionOf = (payment) => payment.payment_id.split("-")[1] ?? "";

ui.fillPerson("patient", setup.patient);
Object.assign(ui.fields, { visit: setup.patient.region, purpose: "outpatient", total: "860.00", fund: "500.00" });

/** @param {Partial<typeof view>} next */
function open(next) {
  view = { requestId: newId(), ...next };
  pane.error = undefined;
  dispatchEvent(new Event("refresh"));
}

/** A bill is never dropped before its final result. */
function saveBills() {
  bills = bills.filter((bill, i) => i < recentMax || !bill.result?.final);
  sessionStorage.setItem(storageKey, JSON.stringify(bills));
}

// Reads

/** The gateway finishes these states without the platform. A held payment expires if nobody decides. */
const openStates = ["requested", "held", "capturing", "releasing"];

export const refresh = ui.oneAtATime(async () => {
  const target = view; // a write replaces the view, so a late response cannot overwrite a newer one
  const { bill, refunds } = target;
  const waiting = !refunds || refunds.some((r) => r.status === "requested");
  if (!bill?.payment || bill.isSending || !(waiting || openStates.includes(bill.payment.status))) return;
  const path = `/v1/payments/${bill.payment.payment_id}`;
  try {
    const list = waiting ? (await pane.api.read(bill.region, `${path}/refunds`)).refunds : refunds;
    const latest = await pane.api.read(bill.region, path);
    if (target !== view) return;
    Object.assign(view, { refunds: list, error: undefined });
    bill.payment = latest;
    saveBills();
  } catch (error) {
    target.error = error;
  }
});

// Writes

function readBill() {
  const [total, fund] = [toFen(ui.readField("total")), toFen(ui.readField("fund"))];
  if (fund >= total) {
    throw new InputError("统筹基金支付的金额须小于费用总额。", "The pooled fund must pay less than the total.");
  }
  return { total: toYuan(total), fund_paid: toYuan(fund), self_borne: toYuan(total - fund) };
}

/** @param {Bill["call"]} call */
function beginBill(call) {
  if (view.bill) return;
  const [region, purpose, patient] = [ui.readField("visit"), ui.readField("purpose"), ui.readPerson("patient")];
  const place = setup.institutions.find((i) => i.region === region && i.purposes.includes(purpose));
  const amounts = readBill();
  const request = {
    request_id: view.requestId,
    beneficiary: patient,
    credential: { type: "e_credential", holder_id_number: patient.id_number },
    institution: { code: place?.code ?? "", kind: place?.kind },
    purpose,
    visit_id: `visit-${view.requestId}`,
    visit_date: beijingDay(),
    bill: { id: `bill-${view.requestId}`, ...amounts },
    amount: amounts.self_borne,
  };
  const bill = { region, time: Date.now() + clock.ahead, request, call };
  bills.unshift(bill);
  decide(bill, call);
}

/** Stores a decision before it is sent. @type {(bill: Bill, call: Bill["call"]) => void} */
function decide(bill, call) {
  Object.assign(bill, { call, isSending: true, result: undefined });
  // A cashier who gives up collects the whole amount immediately, so the patient does not wait for the reversal.
  if (call === "reverse") bill.cash ??= bill.request.amount;
  saveBills();
  open({ bill });
  sendBill(bill);
}

/** Repeats a bill's call until it has ended, or the cashier decides otherwise. @param {Bill} bill */
function sendBill(bill) {
  const { region, call, request } = bill;
  pane.api.repeat(
    { region, method: "POST", path: paths[call], body: request },
    () => Boolean(bill.isSending) && bill.call === call,
    (attempt) => storeAttempt(bill, attempt),
  );
}

/** After an error or a lost response, a bill is pending. @type {(bill: Bill, attempt: Attempt) => void} */
function storeAttempt(bill, attempt) {
  let error;
  if (!succeeded(attempt)) {
    error = attempt.status === 0 ? new NoResponse() : new Rejected(attempt.document);
    bill.isSending = bill.call !== "hold" || !isFinalError(attempt);
  } else if (bill.call === "hold") {
    Object.assign(bill, { payment: attempt.document, isSending: false });
  } else {
    /** @type {api.BillResult} */
    const result = attempt.document;
    Object.assign(bill, { result, payment: result.payment, isSending: !result.final });
    bill.cash ??= result.cash_due;
    bill.wasPaid ||= result.result === "paid";
  }
  saveBills();
  if (view.bill === bill) open({ bill, error });
}

/** Continues the calls from before a reload. */
export function resume() {
  pane.resume();
  for (const bill of bills.filter((b) => b.isSending)) sendBill(bill);
}

/** @param {api.Payment} payment */
function sendRefund(payment) {
  pane.write("refund", () => ({
    region: regionOf(payment),
    method: "POST",
    path: `/v1/payments/${payment.payment_id}/refunds`,
    body: { request_id: view.requestId, amount: toYuan(toFen(ui.readField("refund"))), reason: ui.readField("reason") },
  }));
}

// Views

function drawBill() {
  let share;
  try {
    share = readBill().self_borne;
  } catch {
    // The error is shown when the form is sent.
  }
  const form = pane.form(
    "bill",
    t("结算", "Settle the bill"),
    () => beginBill("settle"),
    h("h3", {}, t("新账单", "New bill")),
    ui.personInputs("patient"),
    h(
      "div.pair",
      {},
      ui.select("visit", t("就医地", "Treated in"), ui.regionCodes, regionName),
      ui.select("purpose", t("支付用途", "Purpose"), ["outpatient", "inpatient", "drug"]),
    ),
    h(
      "div.pair",
      {},
      ui.amountInput("total", t("费用总额（元）", "Total (yuan)")),
      ui.amountInput("fund", t("统筹基金支付（元）", "Pooled fund (yuan)")),
    ),
    ui.line(t("个人负担金额", "The patient owes"), money(share), ".total"),
  );
  const hold = () => pane.attempt(() => beginBill("hold"));
  return [form, ui.button("hold", t("先只冻结，稍后结算", "Only hold the money for now"), hold, ".link")];
}

/** @param {Bill} bill */
function drawSplit({ call, payment, result, cash, wasPaid }) {
  const undone = call === "reverse" || ["releasing", "released", "expired"].includes(payment?.status ?? "");
  const legs = payment?.legs.filter((leg) => leg.amount !== "0.00") ?? [];
  const isCanceled = wasPaid && call === "reverse";
  const rest = isCanceled ? "0.00" : (cash ?? payment?.cash_due ?? "0.00");
  const drawLeg = (/** @type {api.Leg} */ leg, /** @type {number} */ i) =>
    ui.line(
      [ui.personName(leg.payer), leg.limited_by && h("small", {}, t("受限于：", "Limited by: "), term(leg.limited_by))],
      [money(leg.amount), h("small", {}, term(leg.status))],
      `.share.payer-${i % 2}${undone ? ".undone" : ""}`,
    );
  return [
    h(
      "div.bar",
      {},
      !undone && legs.map((leg, i) => h(`span.payer-${i % 2}`, { "data-share": leg.amount })),
      rest !== "0.00" && h("span.cash", { "data-share": rest }),
    ),
    legs.map(drawLeg),
    ui.line(t("家庭共济支付", "Relatives pay"), money(result?.relatives_paid), ".relatives"),
    ui.line(isCanceled ? t("应退现金", "Cash to return") : t("应付现金", "Cash due"), money(cash), ".share.cash"),
    payment?.declines.map((d) =>
      h("p.note.warn", {}, d.region && `${regionName(d.region)}: `, t(d.message_zh, d.message)),
    ),
  ];
}

/** Says what the result means, or what the bill is waiting for. @param {Bill} bill */
function explainResult({ call, payment, result, isSending }) {
  if (result?.final) return t(result.message_zh, result.message);
  if (call === "reverse") {
    return t("正在冲正，使用人无需等待。", "The request is being reversed. The patient need not wait.");
  }
  if (isSending) {
    return t(
      "尚无最终结果，请勿收款。正以同一请求编号重试。",
      "There is no final result yet, so collect nothing. Retrying with the same request ID.",
    );
  }
  if (payment?.status !== "held") return t("请结算以取得最终结果。", "Settle the bill to get a final result.");
  const deadline = payment.decide_by?.slice(11, 16);
  return t(
    `请在北京时间 ${deadline} 前结算，逾期自动解冻。`,
    `Settle by ${deadline} Beijing time, or the holds are released.`,
  );
}

/** @param {Bill} bill */
function drawActions(bill) {
  const { call, payment, result } = bill;
  const next = ui.button("new-bill", t("新账单", "New bill"), () => open({}));
  const reverse = () => decide(bill, "reverse");
  if (call === "reverse") return next;
  if (!result?.final) {
    return h(
      "div.actions",
      {},
      ui.button("give-up", t("放弃，改收现金", "Give up"), reverse),
      call === "hold" && ui.button("settle", t("结算", "Settle"), () => decide(bill, "settle"), ".primary"),
    );
  }
  if (!payment || result.result !== "paid") return next;
  if (view.refunding) return drawRefundForm(bill, payment);
  const promised = (view.refunds ?? [])
    .filter((r) => r.status === "requested")
    .reduce((sum, r) => sum + toFen(r.amount), 0);
  const refundable = payment.status === "captured" ? toFen(payment.captured) - toFen(payment.refunded) - promised : 0;
  const openRefund = () => {
    Object.assign(ui.fields, {
      refund: toYuan(Math.min(refundable, 5000)),
      reason: t("检查未做", "Examination not done"),
    });
    open({ ...view, requestId: newId(), refunding: true });
  };
  return h(
    "div.actions",
    {},
    refundable > 0 && ui.button("refund", term("refund"), openRefund),
    ui.button("cancel", t("取消账单", "Cancel bill"), reverse),
    next,
  );
}

/** @type {(bill: Bill, payment: api.Payment) => HTMLElement[]} */
function drawRefundForm(bill, payment) {
  return [
    pane.form(
      "refund-form",
      t("确认退费", "Refund"),
      () => sendRefund(payment),
      h(
        "div.pair",
        {},
        ui.amountInput("refund", t("退费金额（元）", "Amount (yuan)")),
        ui.input("reason", t("原因", "Reason")),
      ),
    ),
    ui.button("no-refund", t("返回", "Back"), () => open({ bill }), ".link"),
  ];
}

/** @param {Bill} bill */
const resultOf = (bill) => bill.result?.result ?? "pending";

/** @param {Bill} bill */
function drawReceipt(bill) {
  const { request, payment, result } = bill;
  const drawRefund = (/** @type {api.Refund} */ r) =>
    ui.line(
      [term("refund"), h("small", {}, r.reason === "reversal" ? t("冲正", "Reversal") : r.reason)],
      [money(r.amount), h("small", {}, term(r.status), r.code && ` · ${term(r.code)}`)],
      ".row.refund",
    );
  return h(
    "div.receipt",
    { id: "receipt", "data-result": resultOf(bill), "data-status": payment?.status ?? "" },
    ui.line(
      h("h3", {}, institutionName(request.institution.code)),
      h("span", { role: "status" }, ui.badge(resultOf(bill))),
    ),
    payment && h("code", {}, payment.payment_id),
    Boolean(view.error) && h("p.note.warn", {}, ui.explain(view.error)),
    ui.line(t("个人负担金额", "The patient owes"), money(request.amount), ".total"),
    drawSplit(bill),
    view.refunds?.map(drawRefund),
    bill.call !== "reverse" &&
      payment &&
      toFen(payment.refunded) > 0 &&
      ui.line(
        t("退费后家庭共济实付", "Relatives pay after refunds"),
        money(toYuan(toFen(result?.relatives_paid ?? payment.captured) - toFen(payment.refunded))),
        ".total.kept",
      ),
    h("small", { id: "explanation" }, explainResult(bill)),
    drawActions(bill),
  );
}

export function draw() {
  const drawRecent = (/** @type {Bill} */ bill, /** @type {number} */ i) =>
    ui.button(
      `recent-${i}`,
      [
        h("span", {}, beijingTime(bill.time).slice(11, 19)),
        h("b", {}, money(bill.request.amount)),
        ui.badge(resultOf(bill)),
      ],
      () => open({ bill }),
      bill === view.bill ? ".chosen" : "",
    );
  return h(
    "section",
    { id: "cashier" },
    ui.drawHeading(
      "cashier",
      t("收费窗口", "A cashier's desk"),
      t("结算和冲正都只需一个调用。", "One call settles a bill, and one reverses it."),
      () => pane.api.calls,
    ),
    h(
      "div.panel",
      {},
      pane.drawBody(
        view.bill ? drawReceipt(view.bill) : drawBill(),
        bills.length > 0 && h("div.recent", {}, h("h3", {}, t("最近的账单", "Recent bills")), bills.map(drawRecent)),
      ),
    ),
  );
}
