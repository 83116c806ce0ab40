// The tables of the Money page that follow a transfer to the bank, and those about the clearing center.

import { drawAct } from "../acts.js";
import { h } from "../dom.js";
import { drawCommand, drawMark } from "../parts.js";
import { formatMoney, formatTime, nameRegion, say, t } from "../words.js";
import { drawChoice, drawChoices, drawFeeChoice, drawSubmission, nameDecision } from "./moneydecide.js";

/** @typedef {import("./money.js").Cell} Cell */
/** @typedef {import("./money.js").Table} Table */

/** @param {Cell} cell */
export function drawCell(cell) {
  if (typeof cell === "string") return cell;
  if ("control" in cell) return cell.control;
  if ("entry" in cell) return drawExplanation(cell.entry);
  if ("id" in cell) return h("span.id", {}, cell.id);
  return "yuan" in cell
    ? h("span.time", {}, formatMoney(cell.yuan))
    : h("div.judgement", {}, drawMark(cell.level), cell.text);
}

export const nameSums = () => [t("应付", "Payable"), t("应收", "Receivable"), t("净额", "Net")];

/** @param {api.ClearingSums} s */
export const listSums = (s) => [{ yuan: s.payable }, { yuan: s.receivable }, { yuan: s.net }];

/** This region's transfers of the month, and its open ones of other months. @param {api.Clearing} c */
export const listOwnTransfers = (c) =>
  [...(c.unconfirmed ?? []), ...(c.rounds ?? []).flatMap((r) => r.transfers)].filter((x) => x.reference);

/** @type {(item: { id: string, serial?: string }, effect: string, label?: string) => Cell} */
const offerReversal = ({ id, serial }, effect, label = t("冲正", "Undo")) => ({
  control: drawAct({
    name: "reverse",
    label,
    subject: serial ?? id,
    effect,
    path: "/admin/v1/clearing/reverse",
    body: JSON.stringify({ id, only_undo: true }),
    two: true,
  }),
});

/** Amounts are added in fen, so that no rounding occurs. */
export const parseFen = (yuan = "0") => BigInt(yuan.replace(".", ""));

/** Only a confirmation by hand settles more than the bank entries do. @param {api.ClearingTransfer} x */
function isConfirmedByHand(x) {
  const moved = (x.entries ?? [])
    .filter((e) => !e.void)
    .reduce((sum, e) => sum + parseFen(e.amount) * (e.incoming === !!x.incoming ? 1n : -1n) - parseFen(e.fee), 0n);
  return !!(x.incoming ? x.received : x.paid) && moved < parseFen(x.settled);
}

/** @param {api.ClearingTransfer} x */
function describeWaiting(x) {
  const [payable, listed] = [x.listable, x.instructed_amount].map(formatMoney);
  if (x.listable) return t(`待收齐，可先付 ${payable}`, `Collect first, ${payable} available`);
  if (x.instructed_amount) return t(`待收齐，${listed} 已列入清单`, `Collect first, ${listed} instructed`);
  return t("待收齐后再付", "Collect first");
}

/** @type {(x: api.ClearingTransfer) => Cell} */
function judgeTransfer(x) {
  const problem = new Map([
    ["partial", t("未付足", "Paid in part")],
    ["double", t("多付", "Overpaid")],
    ["overordered", t("指令超额，请止付并取消", "Ordered twice: stop and cancel an order")],
    ["returned", t("可能被退回", "Possibly returned")],
  ]).get(x.issue ?? "");
  if (x.state === "do_not_pay") return { level: "down", text: t("不得付款", "Do not pay") };
  if (x.issue) return { level: x.issue === "partial" ? "warn" : "down", text: problem ?? x.issue };
  if (x.possibly_paid)
    return { level: "down", text: t("可能已付，请先匹配对账单", "Possibly paid: match a statement") };
  const day = formatTime(x.instructed).slice(0, 10);
  const states = new Map([
    ["waiting", describeWaiting(x)],
    ["due", x.instructed ? t(`${day} 已列入清单`, `Instructed on ${day}`) : t("待付", "Due")],
    ["paid", t("已付，待收款方确认", "Paid, not confirmed")],
    ["confirmed", t("已到账", "Confirmed")],
  ]);
  return { level: x.state === "confirmed" ? "good" : "warn", text: states.get(x.state) ?? x.state };
}

/** @type {(c: api.Clearing) => Table} */
function tabulateTransfers(c) {
  const own = listOwnTransfers(c);
  const next = own.find((x) => x.state === "due" || (x.state === "paid" && x.incoming));
  /** @type {(region: string, x: api.ClearingTransfer, isPeer?: boolean) => string} */
  const nameSide = (region, x, isPeer) =>
    isPeer && x.peer && x.peer !== region
      ? t(`${nameRegion(x.peer)}（承继${nameRegion(region)}）`, `${nameRegion(x.peer)} (for ${nameRegion(region)})`)
      : nameRegion(region);
  const effect = t(
    "撤回本统筹区的手工确认。请先向银行核实款项确未划转。",
    "This withdraws the confirmation by hand. Check with the bank first that the money has not moved.",
  );
  return {
    title: t(
      `本区划款：${c.month} 及其他月份未到账的`,
      `This region's transfers for ${c.month}, and unconfirmed transfers of other months`,
    ),
    header: [
      t("付款方", "From"),
      t("收款方", "To"),
      t("金额", "Amount"),
      t("状态", "Status"),
      t("批次", "Round"),
      t("附言参考码", "Reference"),
      t("已结", "Settled"),
      t("操作", "Action"),
    ],
    rows: own.map((x) => [
      nameSide(x.from, x, x.incoming),
      nameSide(x.to, x, !x.incoming),
      { yuan: x.amount },
      judgeTransfer(x),
      { id: x.round },
      { id: x.reference ?? "" },
      { yuan: x.settled },
      isConfirmedByHand(x) ? offerReversal({ id: x.reference ?? "" }, effect, t("撤回确认", "Withdraw")) : "—",
    ]),
    urgent: true,
    below:
      next &&
      h(
        "details",
        {},
        h("summary", {}, t("没有对账单时手工确认", "Confirm a transfer without a statement")),
        drawCommand(
          `gateway clearing confirm ${next.round} --peer ${next.peer} --amount ${next.amount} --admin URL --reference`,
        ),
      ),
  };
}

/** @type {(title: string, entries: api.BankEntry[], describe: (e: api.BankEntry) => Cell[]) => Table} */
function tabulateEntries(title, entries, describe) {
  return {
    title,
    header: [
      t("日期", "Day"),
      t("银行流水号", "Serial number"),
      t("对方账号", "Other account"),
      t("收入", "Received"),
      t("支出", "Paid"),
      t("附言参考码", "Reference"),
      t("操作", "Action"),
    ],
    rows: entries.map((e) => [
      e.day,
      { id: e.serial },
      { id: e.account ?? "—" },
      { yuan: e.incoming ? e.amount : undefined },
      { yuan: e.incoming ? undefined : e.amount },
      ...describe(e),
    ]),
  };
}

/** A payee that has confirmed a transfer lacks nothing, unless an excess has made it up. @param {api.ClearingTransfer} x */
const mayLackFee = (x) => x.state !== "confirmed" || x.issue === "double";

/** @type {(own: api.ClearingTransfer[]) => Table} */
function tabulateOrders(own) {
  const effect = t(
    "该指令将恢复有效，其退回流水（如有）将重新待处理。",
    "The order will count again. If it has a return, that entry will be open again.",
  );
  /** @type {(o: api.BankOrder, x: api.ClearingTransfer) => Cell[]} */
  const describe = (o, x) => {
    if (o.state === "canceled") return [{ level: "off", text: t("已取消", "Canceled") }, offerReversal(o, effect)];
    if (o.state === "paid")
      return [{ level: "good", text: t("已付", "Paid") }, mayLackFee(x) ? { control: drawFeeChoice(o) } : "—"];
    if (o.assumed && x.copied)
      return [
        { level: "warn", text: t("推定指令，可能已按副本支付", "Assumed, possibly paid from a copy") },
        { control: drawChoice(o, "cancel", t("确认副本未付", "No copy was paid")) },
      ];
    const text = o.assumed
      ? t("推定指令，可能已付", "Assumed, possibly paid")
      : t("尚未匹配到全额扣款", "Not fully matched");
    return [{ level: "warn", text }, { control: drawChoice(o, "cancel", t("取消", "Cancel")) }];
  };
  return {
    title: t("付款指令", "Orders"),
    urgent: own.some((x) => x.possibly_paid || x.issue === "overordered"),
    header: [
      t("指令", "Order"),
      t("清单", "List"),
      t("收款方", "To"),
      t("金额", "Amount"),
      t("已付", "Paid"),
      t("状态", "Status"),
      t("操作", "Action"),
    ],
    rows: own.flatMap((x) =>
      (x.orders ?? []).map((o) => [
        { id: o.id },
        { id: (o.list ?? "—") + (o.copies ? t(`，副本 ${o.copies} 份`, `, copies: ${o.copies}`) : "") },
        nameRegion(x.peer ?? x.to),
        { yuan: o.amount },
        { yuan: o.paid },
        ...describe(o, x),
      ]),
    ),
  };
}

/** @param {api.BankEntry} e */
export const explainEntry = (e) => e.help?.explanation.map(say).join(t("", " ")) ?? e.why ?? "";

/** @param {api.BankEntry} e */
function drawExplanation(e) {
  const advice = e.help?.advice.map((a) => h("p", {}, h("b", {}, nameDecision(a.as, e), t("：", ": ")), say(a.effect)));
  return h("div.stack", {}, h("p", {}, explainEntry(e)), advice);
}

/** @type {(c: api.Clearing) => Table[]} */
export function tabulateBank(c) {
  const own = listOwnTransfers(c);
  const entries = [...(c.unidentified ?? [])].sort((a, b) => a.day.localeCompare(b.day));
  const decidable = own.flatMap(
    (x) => x.orders?.filter((o) => o.state === "unpaid" || (o.state === "paid" && mayLackFee(x))) ?? [],
  );
  const open = {
    title: t("待处理的银行流水", "Open bank entries"),
    header: [t("银行流水号", "Serial number"), t("金额", "Amount"), t("说明", "Explanation"), t("决定", "Decision")],
    rows: entries.map((e) => [
      { id: e.serial },
      { yuan: (e.incoming ? "" : "-") + e.amount },
      { entry: e },
      { control: drawChoices(e, c, own) },
    ]),
    urgent: true,
    below: drawSubmission([...entries, ...decidable]),
  };
  const orders = { ...tabulateOrders(own), below: decidable.length > 0 && drawSubmission([...entries, ...decidable]) };
  const effect = t("整笔银行流水将重新待处理。", "The whole bank entry will be open again.");
  /** @type {(e: api.BankEntry) => Cell[]} */
  const describe = (e) => [
    {
      id:
        ([e.transfer ?? e.remark, e.label].join(" ").trim() || "—") +
        (e.fee ? t("，手续费 ", ", fee ") + formatMoney(e.fee) : ""),
    },
    e.why === "returned" ? t("已退回", "Returned") : offerReversal(e, effect),
  ];
  // An undecided return of release 0.4.0 is also open. Reversing it would call it other business.
  const allocated = own.flatMap((x) => x.entries ?? []).filter((e) => !entries.some((o) => o.id === e.id && !o.whole));
  const matched = tabulateEntries(t("已匹配的银行流水", "Matched bank entries"), allocated, describe);
  const other = tabulateEntries(t("其他业务", "Other business"), c.other_business ?? [], describe);
  const balances = {
    title: t("往来余额（正数为对方应付）", "Balances (positive if the counterparty owes this region)"),
    header: [
      t("对方", "Counterparty"),
      t("期初", "Opening"),
      t("加：该月清算", "Plus the month's clearing"),
      t("减：次月银行收付", "Less the next month's bank entries"),
      t("期末", "Closing"),
    ],
    rows: (c.balances ?? []).map((b) => [
      nameRegion(b.peer),
      ...[b.opening, b.settlements, b.bank, b.closing].map((yuan) => ({ yuan })),
    ]),
  };
  const later = {
    title: t("该月在以后月份清算的业务日", "Days of this month that were cleared later"),
    header: [t("对方", "Peer"), t("批次", "Round"), ...nameSums()],
    rows: (c.cleared_later ?? []).map((p) => [nameRegion(p.peer), { id: p.round ?? "" }, ...listSums(p.sums)]),
  };
  return [open, tabulateTransfers(c), orders, matched, other, balances, later].filter((table) => table.rows.length > 0);
}

/** @type {(c: api.Clearing) => Table[]} */
export function tabulateDisputes(c) {
  const table = {
    title: t("与清算中心的争议", "Disputes with the clearing center"),
    header: [
      t("结算单", "Settlement"),
      t("原因", "Cause"),
      t("对方", "Peer"),
      t("业务日", "Business day"),
      t("状态", "Status"),
    ],
    rows: (c.disputes ?? []).map((d) => [
      { id: d.id },
      say(d.cause),
      d.peer ? nameRegion(d.peer) : "—",
      d.day ?? "—",
      d.open ? { level: "down", text: t("未了结", "Open") } : { level: "good", text: t("已了结", "Resolved") },
    ]),
    below: [
      h(
        "p.muted",
        {},
        t(
          "请导出已签名的证据，提交联盟办公室。",
          "Export the signed proofs, and send them to the federation authority.",
        ),
      ),
      drawCommand(`gateway clearing export --month ${c.month} --out dispute.json --admin URL`),
    ],
  };
  return c.disputes ? [table] : [];
}
