// A cashier's desk. It uses only the platform API, and always calls the region in which the bill arises.

import { h } from "./dom.js";
import * as ui from "./parts.js";
import { newId } from "./platform.js";
import {
  beijingDay,
  beijingTime,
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

const recentMax = 8;
const storageKey = `${setup.federation} cashier payments`;

/** The payments of this desk, newest first. They survive a reload. @type {api.Payment[]} */
let recent = JSON.parse(sessionStorage.getItem(storageKey) ?? "[]");

/**
 * What the desk shows: a new bill, a payment, or its refund form. Each view has one request ID, so a form that is sent
 * twice takes effect once.
 * @type {{ requestId: string, payment?: api.Payment, refunds?: api.Refund[], refunding?: boolean, error?: unknown }}
 */
let view = { requestId: newId(), payment: recent[0] };

export const pane = new ui.Pane("cashier", handleResponse);

export const currentPayment = () => view.payment;
export const listPayments = () => recent;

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

/** @param {api.Payment} payment */
function remember(payment) {
  const others = recent.filter((p) => p.payment_id !== payment.payment_id);
  recent = [payment, ...others].sort((a, b) => b.created.localeCompare(a.created)).slice(0, recentMax);
  sessionStorage.setItem(storageKey, JSON.stringify(recent));
}

// Reads

/** The gateway finishes these states without the platform. A held payment expires if nobody decides. */
const openStates = ["requested", "held", "capturing", "releasing"];

export const refresh = ui.oneAtATime(async () => {
  const target = view; // a write replaces the view, so a late response cannot overwrite a newer one
  const { payment, refunds } = target;
  const waiting = !refunds || refunds.some((r) => r.status === "requested");
  if (!payment || !(waiting || openStates.includes(payment.status))) return;
  const [region, path] = [regionOf(payment), `/v1/payments/${payment.payment_id}`];
  try {
    const list = waiting ? (await pane.api.read(region, `${path}/refunds`)).refunds : refunds;
    const latest = await pane.api.read(region, path);
    Object.assign(target, { payment: latest, refunds: list, error: undefined });
    if (target === view) remember(latest);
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

function requestPayment() {
  pane.write("payment", () => {
    const [region, purpose, patient] = [ui.readField("visit"), ui.readField("purpose"), ui.readPerson("patient")];
    const place = setup.institutions.find((i) => i.region === region && i.purposes.includes(purpose));
    const bill = { id: `bill-${view.requestId}`, ...readBill() };
    const body = {
      request_id: view.requestId,
      beneficiary: patient,
      credential: { type: "e_credential", holder_id_number: patient.id_number },
      institution: { code: place?.code, kind: place?.kind },
      purpose,
      visit_id: `visit-${view.requestId}`,
      visit_date: beijingDay(),
      bill,
      amount: bill.self_borne,
    };
    return { region, method: "POST", path: "/v1/payments", body };
  });
}

/** @type {(payment: api.Payment, action: string, more?: () => object) => void} */
function send(payment, action, more) {
  const path = `/v1/payments/${payment.payment_id}/${action}`;
  const region = regionOf(payment);
  pane.write(action, () => ({ region, method: "POST", path, body: { request_id: view.requestId, ...more?.() } }));
}

/** A declined payment is a successful response, not an error. @type {(action: string, response: any) => void} */
function handleResponse(action, response) {
  if (action === "refunds") return open({ payment: recent.find((p) => p.payment_id === response.payment_id) });
  remember(response);
  open({ payment: response });
}

// Views

function drawBill() {
  let share;
  try {
    share = readBill().self_borne;
  } catch {
    // The error is shown when the form is sent.
  }
  return pane.form(
    "bill",
    t("申请共济支付", "Request the payment"),
    requestPayment,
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
}

/** @param {api.Payment} payment */
function drawSplit(payment) {
  const undone = ["releasing", "released", "expired"].includes(payment.status);
  const legs = payment.legs.filter((leg) => leg.amount !== "0.00");
  // After a cancellation nothing is paid from an account. A shortfall is due in cash too.
  const cash = undone ? payment.amount : toYuan(toFen(payment.cash_due) + toFen(payment.shortfall ?? "0"));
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
      cash !== "0.00" && h("span.cash", { "data-share": cash }),
    ),
    legs.map(drawLeg),
    ui.line(t("应付现金", "Cash due"), money(cash), ".share.cash"),
    payment.declines.map((d) =>
      h("p.note.warn", {}, d.region && `${regionName(d.region)}: `, t(d.message_zh, d.message)),
    ),
    payment.decline_reason &&
      payment.declines.length === 0 &&
      h("p.note.warn", {}, t(payment.decline_reason.message_zh, payment.decline_reason.message)),
  ];
}

/** @param {api.Payment} payment */
function drawActions(payment) {
  const next = ui.button("new-bill", t("新账单", "New bill"), () => open({}));
  if (payment.status === "held") {
    const deadline = payment.decide_by?.slice(11, 16);
    return [
      h(
        "small",
        {},
        t(
          `请在北京时间 ${deadline} 前决定，逾期自动解冻。`,
          `Decide by ${deadline} Beijing time, or the holds are released.`,
        ),
      ),
      h(
        "div.actions",
        {},
        ui.button("cancel", t("取消", "Cancel"), () => send(payment, "cancel")),
        ui.button("confirm", t("确认支付", "Confirm"), () => send(payment, "confirm"), ".primary"),
      ),
    ];
  }
  if (openStates.includes(payment.status)) {
    const text = t(
      "正在等待共济人的参保地，网关会自动完成。",
      "Waiting for a payer's region. The gateway completes this automatically.",
    );
    return [h("p.note.warn", {}, text), next];
  }
  if (view.refunding) return drawRefundForm(payment);
  const promised = (view.refunds ?? [])
    .filter((r) => r.status === "requested")
    .reduce((sum, r) => sum + toFen(r.amount), 0);
  const refundable = toFen(payment.captured) - toFen(payment.refunded) - promised;
  const openRefund = () => {
    Object.assign(ui.fields, {
      refund: toYuan(Math.min(refundable, 5000)),
      reason: t("检查未做", "Examination not done"),
    });
    open({ ...view, requestId: newId(), refunding: true });
  };
  return h("div.actions", {}, refundable > 0 && ui.button("refund", term("refund"), openRefund), next);
}

/** @param {api.Payment} payment */
function drawRefundForm(payment) {
  const readRefund = () => ({ amount: toYuan(toFen(ui.readField("refund"))), reason: ui.readField("reason") });
  return [
    pane.form(
      "refund-form",
      t("确认退费", "Refund"),
      () => send(payment, "refunds", readRefund),
      h(
        "div.pair",
        {},
        ui.amountInput("refund", t("退费金额（元）", "Amount (yuan)")),
        ui.input("reason", t("原因", "Reason")),
      ),
    ),
    ui.button("no-refund", t("返回", "Back"), () => open({ payment }), ".link"),
  ];
}

/** @param {api.Payment} payment */
function drawPayment(payment) {
  const drawRefund = (/** @type {api.Refund} */ r) =>
    ui.line(
      [term("refund"), h("small", {}, r.reason)],
      [money(r.amount), h("small", {}, term(r.status), r.code && ` · ${term(r.code)}`)],
      ".row.refund",
    );
  return h(
    "div.receipt",
    { id: "receipt", "data-status": payment.status },
    ui.line(
      h("h3", {}, institutionName(payment.institution.code)),
      h("span", { role: "status" }, ui.badge(payment.status)),
    ),
    h("code", {}, payment.payment_id),
    Boolean(view.error) && h("p.note.warn", {}, ui.explain(view.error)),
    ui.line(t("个人负担金额", "The patient owes"), money(payment.amount), ".total"),
    drawSplit(payment),
    view.refunds?.map(drawRefund),
    drawActions(payment),
  );
}

export function draw() {
  const drawRecent = (/** @type {api.Payment} */ payment, /** @type {number} */ i) =>
    ui.button(
      `recent-${i}`,
      [
        h("span", {}, beijingTime(payment.created).slice(11, 19)),
        h("b", {}, money(payment.amount)),
        ui.badge(payment.status),
      ],
      () => open({ payment }),
      payment.payment_id === view.payment?.payment_id ? ".chosen" : "",
    );
  return h(
    "section",
    { id: "cashier" },
    ui.drawHeading(
      "cashier",
      t("收费窗口", "A cashier's desk"),
      t("先冻结，确认后才扣款。", "Money is held first, and captured when you confirm."),
      () => pane.api.calls,
    ),
    h(
      "div.panel",
      {},
      pane.drawBody(
        view.payment ? drawPayment(view.payment) : drawBill(),
        recent.length > 0 &&
          h("div.recent", {}, h("h3", {}, t("最近的支付", "Recent payments")), recent.map(drawRecent)),
      ),
    ),
  );
}
