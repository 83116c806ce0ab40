// Money: whether the days agree, who pays whom for the month, and what is held now.

import { Answer, callNode } from "../api.js";
import { h } from "../dom.js";
import { drawCommand, drawField, drawForm, drawLongTable, drawNote, drawProgress, drawSection } from "../parts.js";
import { hasManyPeers } from "../peers.js";
import { readAddress, state, writeAddress } from "../state.js";
import { formatMoney, formatTime, nameRegion, nameTerm, readClock, t } from "../words.js";
import { drawCell, explainEntry, listSums, nameSums, tabulateBank, tabulateDisputes } from "./moneybank.js";
import { drawMonth } from "./moneymonth.js";

const loadEvery = 30e3;
const attendedFor = 120e3; // each call counts as a use of the session, so a page that was left makes none

/** @type {Answer<[api.Days, api.Clearing, api.Work]>} */
const answer = new Answer();
let loaded = 0;
let requested = ""; // the approval requests that were waiting then

/** @typedef {string | { yuan: string | undefined } | { level: string, text: string } | { id: string } | { control: HTMLElement } | { entry: api.BankEntry }} Cell */
/**
 * A table is in the fold, unless it is urgent or has a red cell.
 * @typedef {{ title: string, header: string[], rows: Cell[][], urgent?: boolean, below?: import("../dom.js").Child }} Table
 */

const isAttended = () => (state.caller?.role || "observer") === "observer" || Date.now() - state.used < attendedFor;

const isStale = () => Date.now() - loaded > loadEvery || requested !== String(state.overview?.requested);

function load() {
  loaded = Date.now();
  requested = String(state.overview?.requested);
  const month = encodeURIComponent(readAddress().query.get("month") ?? "");
  answer.take(
    Promise.all([
      callNode("GET", "/admin/v1/reconcile"),
      callNode("GET", `/admin/v1/clearing?month=${month}`),
      callNode("GET", "/admin/v1/work"),
    ]),
  );
}

/** @type {(d: api.Day, isPeer: boolean) => Cell} */
function judgeDay(d, isPeer) {
  if (d.found > 0) return { level: "down", text: t(`${d.found} 笔差异`, `Differences: ${d.found}`) };
  if (d.state === "closed") return { level: "good", text: t("已关账", "Closed") };
  if (isPeer && !d.overdue && !d.compared && !d.payable?.movements && !d.receivable?.movements)
    return { level: "good", text: t("无流水", "No movements") };
  return d.overdue
    ? { level: "warn", text: t("逾期未关账", "Not closed by noon") }
    : { level: "unknown", text: t("未关账", "Not closed yet") };
}

/** @type {(days: api.Day[], o: api.Overview) => Table} */
function tabulateDays(days, o) {
  const yesterday = formatTime(readClock() - 86400e3).slice(0, 10);
  // A peer that was never compared has a row too: silence is no agreement. An empty day has no record.
  const peers = new Set(o.neighbours.map((n) => n.region));
  const unknown = [...new Set(days.map((d) => d.peer))]
    .filter((peer) => !hasManyPeers(o) || !peers.has(peer))
    .filter((peer) => !days.some((d) => d.peer === peer && d.day === yesterday))
    .map((peer) => ({ peer, day: yesterday, state: "open", overdue: false, found: 0 }));
  /** @type {api.Day[]} */
  const shown = [...days.filter((d) => d.day === yesterday || d.overdue || d.found > 0), ...unknown];
  const open = shown.sort((a, b) => a.day.localeCompare(b.day)).find((d) => d.overdue || d.found > 0);
  return {
    title: t("昨日及逾期的对账", "Reconciliation of yesterday and of overdue days"),
    header: [t("对方", "Counterpart"), t("业务日", "Business day"), t("状态", "Status"), ...nameSums()],
    rows: shown.map((d) => [
      d.peer === "core" ? t("核心系统", "Core system") : nameRegion(d.peer),
      d.day,
      judgeDay(d, peers.has(d.peer)),
      ...[d.payable?.owed, d.receivable?.owed, d.net].map((yuan) => ({ yuan })),
    ]),
    urgent: !!open,
    below: open && drawCommand(`gateway reconcile close --day ${open.day} --peer ${open.peer} --admin URL`),
  };
}

/** @type {(c: api.Clearing) => Table} */
function tabulateUncleared(c) {
  return {
    title: t("已关账、尚未清算（含本月）", "Closed but not yet cleared, including this month"),
    header: [
      t("对方", "Peer"),
      ...nameSums(),
      t("未关账日净额", "Net of unsigned days"),
      t("有争议，未计入", "Disputed, not counted"),
      t("逾期月份", "Overdue months"),
    ],
    rows: (c.uncleared ?? []).map((u) => [
      nameRegion(u.peer) + (u.removed ? t("（已移出目录）", " (pair removed)") : ""),
      ...listSums(u.sums),
      { yuan: u.open_sums.net },
      u.disputed?.join(", ") ?? "—",
      u.late ? { level: "down", text: u.late.join(", ") } : "—",
    ]),
    urgent: !!c.waits_for,
    below:
      c.waits_for &&
      drawNote("warn", t("有批次等待发起方决定：", "A round is waiting for its organizer: "), nameRegion(c.waits_for)),
  };
}

/** @type {(c: api.Clearing) => Table[]} */
function tabulateStopped(c) {
  const reasons = new Map([
    ["dropped", t("发起方已放弃", "Dropped by its organizer")],
    ["overlaps", t("与已清算日重叠", "Overlaps cleared days")],
    ["unverified", t("签名无法验证", "Signatures cannot be verified")],
    ["unconfirmed", t("尚待各方确认", "Not confirmed by all regions")],
    ["pending", t("尚待多数成员确认或本区核对", "Waiting for a majority or for this region's check")],
    ["disputed", t("有争议", "Disputed")],
    ["rejected", t("已作废", "Rejected by operators")],
  ]);
  const next = c.do_not_pay?.find((r) => !r.settlement && r.why !== "rejected" && r.why !== "unconfirmed");
  const missing = c.do_not_pay?.find((r) => r.why === "unconfirmed")?.missing ?? [];
  const waiting =
    missing.length > 0 &&
    drawNote(
      "warn",
      t(`尚未确认的统筹区（${missing.length}）：`, `Regions that have not confirmed (${missing.length}): `),
      missing.slice(0, 10).map(nameRegion).join(", "),
    );
  const table = {
    title: t("不得付款的批次", "Do not pay these rounds"),
    header: [t("批次", "Round"), t("原因", "Reason"), t("发起方", "Organizer"), t("全部划款", "All transfers")],
    rows: (c.do_not_pay ?? []).map((r) => [
      r.id,
      {
        level: r.why === "rejected" || r.why === "pending" ? "unknown" : "down",
        text: reasons.get(r.why ?? "") ?? r.why ?? "",
      },
      nameRegion(r.organizer),
      { yuan: r.amount },
    ]),
    urgent: c.do_not_pay?.some((r) => r.why !== "rejected"),
    below: next && [
      waiting,
      h(
        "p.muted",
        {},
        t(
          "请先与批次内各统筹区核实。无人付款则作废，已有人付款或批次属实则接受。",
          "Check with all regions in the round first. Reject the round if no region has paid. Accept it if a region has paid or if the round is genuine.",
        ),
      ),
      ["reject", "accept"].map((verb) => drawCommand(`gateway clearing ${verb} ${next.id} --admin URL`)),
    ],
  };
  return c.do_not_pay ? [{ ...table, below: table.below ?? waiting }] : [];
}

/** @type {(c: api.Clearing) => Table[]} */
function tabulateIrregular(c) {
  const words = new Map([
    ["open", t("未了结", "Open")],
    ["refunded", t("已退费", "Refunded")],
    ["paid", t("已付", "Paid")],
    ["returned", t("已退回账户", "Returned to the account")],
    ["written_off", t("已核销", "Written off")],
  ]);
  const next = c.irregular?.find((i) => i.state === "open" && i.kind !== "cancelled_capture");
  const table = {
    title: t("异常项：未了结的及该月的", "Irregular items that are open or belong to this month"),
    header: [
      t("冻结号", "Hold"),
      t("对方", "Peer"),
      t("业务日", "Business day"),
      t("类型", "Kind"),
      t("金额", "Amount"),
      t("状态", "Status"),
    ],
    rows: (c.irregular ?? []).map((i) => [
      i.id,
      nameRegion(i.peer),
      i.day,
      nameTerm(i.kind),
      { yuan: i.amount },
      { level: i.state === "open" ? "down" : "good", text: words.get(i.state) ?? i.state },
    ]),
    below: [
      c.more_irregular && drawNote("warn", t("异常项过多，以上只是一部分。", "There are more items than are listed.")),
      next && [
        h(
          "p.muted",
          {},
          t(
            "款项已以其他方式付清的用 paid，不再追收的用 written_off。请把 TEXT 换成银行流水号或书面决定的编号。",
            "Use paid if the money was paid in another way, and written_off if it is given up. Replace TEXT with the number of the bank transfer or the written decision.",
          ),
        ),
        drawCommand(`gateway clearing settle ${next.id} --as paid --reference TEXT --admin URL`),
      ],
    ],
  };
  return c.irregular ? [table] : [];
}

/** @type {(r: api.ClearingRound) => Table} */
function tabulateRound(r) {
  const [after, before] = [r.amount, r.pair_amount].map(formatMoney);
  return {
    title: t("各区头寸 · ", "Positions · ") + formatTime(r.at),
    header: [t("统筹区", "Region"), ...nameSums()],
    rows: [
      ...r.positions.map((p) => [nameRegion(p.region), ...listSums(p.sums)]),
      [t("合计", "Total"), ...listSums(r.total)],
    ],
    below: h(
      "p.muted",
      {},
      t(
        `轧差后划款 ${r.transfer_count} 笔，共 ${after}；两两结算需 ${r.pair_transfers} 笔，共 ${before}。`,
        `Transfers after netting: ${r.transfer_count}, totaling ${after}. Without netting: ${r.pair_transfers}, totaling ${before}.`,
      ),
      !!r.settlement && [t("清算中心：", " Clearing center: "), nameRegion(r.organizer)],
    ),
  };
}

/** @type {(r: api.ClearingRound) => Table} */
function tabulateProvinces(r) {
  return {
    title: t("各省跨省往来 · ", "Between provinces · ") + formatTime(r.at),
    header: [t("省", "Province"), t("省级清算方", "Agent"), ...nameSums()],
    rows: (r.provinces ?? []).map((p) => [p.province, p.agent ? nameRegion(p.agent) : "—", ...listSums(p.sums)]),
  };
}

/** @type {(o: api.Overview) => Table[]} */
function listTables(o) {
  const held = {
    title: t("当前已冻结、尚待决定的资金", "Money that is held and waiting for a decision"),
    header: [
      t("统筹区", "Region"),
      t("本区账户，在对方就医", "Our accounts, for bills in that region"),
      t("对方账户，在本区就医", "Their accounts, for bills in this region"),
    ],
    rows: o.neighbours
      .filter((n) => !hasManyPeers(o) || n.held_here !== "0.00" || n.held_away !== "0.00")
      .map((n) => [n.name, { yuan: n.held_here }, { yuan: n.held_away }]),
    below:
      o.held_cut &&
      drawNote(
        "warn",
        t("未结业务过多，以上只是部分合计。", "There are too many open items, so these totals are incomplete."),
      ),
  };
  if (!answer.value) return [held];
  const [{ days }, c] = answer.value;
  return [
    ...tabulateDisputes(c),
    ...tabulateStopped(c),
    ...tabulateBank(c),
    tabulateDays(days, o),
    ...tabulateIrregular(c),
    tabulateUncleared(c),
    ...(c.rounds ?? []).map(tabulateRound),
    ...(c.rounds ?? []).filter((r) => r.provinces && r.provinces.length < r.positions.length).map(tabulateProvinces),
    held,
  ];
}

/** @param {Cell[][]} rows */
function putProblemsFirst(rows) {
  /** @param {Cell[]} row */
  const rank = (row) =>
    Math.max(
      ...row.map((cell) => (typeof cell !== "string" && "level" in cell ? ["warn", "down"].indexOf(cell.level) : -1)),
    );
  return [...rows].sort((a, b) => rank(b) - rank(a));
}

/** A negative amount goes as a number, or it would be taken for a formula. @param {Cell} cell */
function exportCell(cell) {
  if (typeof cell === "string") return cell;
  if ("control" in cell) return "";
  if ("id" in cell) return cell.id;
  if ("entry" in cell) return explainEntry(cell.entry);
  if ("text" in cell) return cell.text;
  return cell.yuan?.startsWith("-") ? Number(cell.yuan) : cell.yuan;
}

/** @param {Table} x */
const isUrgent = (x) =>
  x.urgent || x.rows.flat().some((cell) => typeof cell !== "string" && "level" in cell && cell.level === "down");

/** @param {api.Overview} o */
function drawTables(o) {
  const tables = listTables(o).filter((x) => x.rows.length > 0 || x.below);
  const folded = tables.filter((x) => !isUrgent(x));
  /** @param {Table} x */
  const draw = (x) => {
    const rows = (hasManyPeers(o) ? putProblemsFirst(x.rows) : x.rows).map((row) => row.map(drawCell));
    return drawSection(x.title, rows.length > 0 && drawLongTable(x.header, rows), x.below);
  };
  return [
    h("div.stack", {}, tables.filter(isUrgent).map(draw)),
    folded.length > 0 &&
      h(
        "details",
        { id: "money-more" },
        h(
          "summary",
          {},
          t("更多：付款指令、银行流水、余额和对账", "More: orders, bank entries, balances and reconciliation"),
        ),
        h("div.stack", {}, folded.map(draw)),
      ),
  ];
}

function drawMonthChoice() {
  const value = readAddress().query.get("month") ?? "";
  return drawForm(
    (values) => {
      writeAddress(values);
      load();
    },
    drawField(t("其他清算月份", "Clearing of another month"), "month", {
      value,
      placeholder: "YYYY-MM",
      pattern: "\\d{4}-\\d\\d",
    }),
    h("div.buttons", {}, h("button", {}, t("查看", "Show"))),
  );
}

/** @type {import("../state.js").Page} */
export const money = {
  id: "money",
  title: () => t("资金", "Money"),
  answer,
  load,
  follow: () => isAttended() && !answer.busy && isStale() && load(),
  draw: (o) => [
    drawProgress(answer),
    h("div", {}, answer.value && drawMonth(answer.value[1], answer.value[2])),
    h("div.stack", {}, drawTables(o)),
    drawMonthChoice(),
  ],
  isCut: (o) => o.held_cut || answer.value?.[1].more_irregular,
  listRows: (o) => listTables(o).flatMap((x) => [[x.title], x.header, ...x.rows.map((row) => row.map(exportCell))]),
};
