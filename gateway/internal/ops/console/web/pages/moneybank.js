// The tables of the Money page that follow a transfer to the bank, and those about the clearing center.

import { h } from "../dom.js";
import { drawCommand } from "../parts.js";
import { formatMoney, formatTime, nameRegion, say, t } from "../words.js";

/** @typedef {import("./money.js").Cell} Cell */
/** @typedef {import("./money.js").Table} Table */

export const nameSums = () => [t("应付", "Payable"), t("应收", "Receivable"), t("净额", "Net")];

/** @param {api.ClearingSums} s */
export const listSums = (s) => [{ yuan: s.payable }, { yuan: s.receivable }, { yuan: s.net }];

/** This region's transfers of the month, and its open ones of other months. @param {api.Clearing} c */
export const listOwnTransfers = (c) =>
  [...(c.unconfirmed ?? []), ...(c.rounds ?? []).flatMap((r) => r.transfers)].filter((x) => x.reference);

/** @type {(id: string, effect: string) => Cell} */
const offerReversal = (id, effect) => ({
  act: {
    name: "reverse",
    label: t("冲正", "Reverse"),
    subject: id,
    effect,
    path: "/admin/v1/clearing/reverse",
    body: JSON.stringify({ id }),
    two: true,
  },
});

/** @type {(x: api.ClearingTransfer) => Cell} */
function judgeTransfer(x) {
  const problem = new Map([
    ["partial", t("未付足", "Paid in part")],
    ["double", t("多付", "Overpaid")],
    ["returned", t("已被退回", "Returned")],
  ]).get(x.issue ?? "");
  if (x.state === "do_not_pay") return { level: "down", text: t("不得付款", "Do not pay") };
  if (x.issue) return { level: "down", text: problem ?? x.issue };
  if (x.possibly_paid)
    return { level: "down", text: t("可能已付，请先匹配对账单", "Possibly paid: match a statement") };
  const [day, part] = [formatTime(x.instructed).slice(0, 10), formatMoney(x.available)];
  const states = new Map([
    [
      "waiting",
      x.available
        ? t(`待收齐，可先付 ${part}`, `Collect first, ${part} available`)
        : t("待收齐后再付", "Collect first"),
    ],
    ["due", x.instructed ? t(`${day} 已列入清单`, `Instructed on ${day}`) : t("待付", "Due")],
    ["paid", t("已付，待收款方确认", "Paid, not confirmed")],
    ["confirmed", t("已到账", "Confirmed")],
  ]);
  return { level: x.state === "confirmed" ? "good" : "warn", text: states.get(x.state) ?? x.state };
}

/** @type {(c: api.Clearing) => Table} */
export function tabulateTransfers(c) {
  const own = listOwnTransfers(c);
  const next = own.find((x) => x.state === "due" || (x.state === "paid" && x.incoming));
  /** @type {(region: string, x: api.ClearingTransfer, isPeer?: boolean) => string} */
  const nameSide = (region, x, isPeer) =>
    isPeer && x.peer && x.peer !== region
      ? t(`${nameRegion(x.peer)}（承继 ${region}）`, `${nameRegion(x.peer)} (for ${region})`)
      : nameRegion(region);
  const effect = t(
    "撤回本统筹区对该笔划款的匹配或确认。请先向银行核实，因为该划款可能再次列入付款清单。",
    "This takes back this region's match or confirmation. Ask the bank first, because the transfer can go on a payment list again.",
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
      x.issue || x.settled !== "0.00" ? offerReversal(x.reference ?? "", effect) : "—",
    ]),
    empty: c.rounds
      ? t("本区无须划款。", "This region has no transfer to make or receive.")
      : t("该月尚无清算批次。", "This month has no clearing round yet."),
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

/** @type {(title: string, about: string, entries: api.BankEntry[], judge: (e: api.BankEntry) => Cell) => Table} */
function tabulateEntries(title, about, entries, judge) {
  const effect = t("该笔银行流水将不再计入。", "This bank entry will no longer count.");
  return {
    title,
    header: [
      t("日期", "Day"),
      t("银行流水号", "Serial number"),
      t("对方账号", "Other account"),
      t("收入", "Received"),
      t("支出", "Paid"),
      about,
      t("操作", "Action"),
    ],
    rows: entries.map((e) => [
      e.day,
      { id: e.serial },
      { id: e.account ?? "—" },
      { yuan: e.incoming ? e.amount : undefined },
      { yuan: e.incoming ? undefined : e.amount },
      judge(e),
      e.void ? t("已冲正", "Reversed") : offerReversal(e.id, effect),
    ]),
  };
}

/** @type {(c: api.Clearing) => Table[]} */
export function tabulateBank(c) {
  const reasons = new Map([
    ["no_reference", t("没有有效的参考码", "No valid reference")],
    ["unknown_reference", t("参考码不明", "Unknown reference")],
    ["wrong_account", t("对方账号不符", "Wrong account")],
    ["do_not_pay", t("该划款不得付款", "The transfer must not be paid")],
    ["serial_used", t("流水号已用于其他划款", "Serial number used for another transfer")],
    ["too_many", t("该划款的流水过多", "Too many entries for the transfer")],
  ]);
  const unidentified = tabulateEntries(
    t("无法识别的银行流水", "Unidentified bank entries"),
    t("原因", "Reason"),
    c.unidentified ?? [],
    (e) => ({ level: "down", text: `${reasons.get(e.why ?? "") ?? e.why} ${e.remark ?? ""}`.trim() }),
  );
  unidentified.below = h(
    "p.muted",
    {},
    t(
      "属于某笔划款的，请用其流水号执行 gateway clearing confirm；与清算无关的，请冲正。",
      "If an entry belongs to a transfer, run gateway clearing confirm with its serial number. Otherwise, reverse it.",
    ),
  );
  const matched = tabulateEntries(
    t("已匹配的银行流水", "Matched bank entries"),
    t("附言参考码", "Reference"),
    listOwnTransfers(c).flatMap((x) => x.entries ?? []),
    (e) => ({ id: e.transfer ?? "" }),
  );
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
  return [unidentified, matched, balances, later].filter((table) => table.rows.length > 0);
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
