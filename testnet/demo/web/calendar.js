// The testnet's date, the button that moves it to the next month, and the closed days and clearing of last month.

import { h } from "./dom.js";
import * as ui from "./parts.js";
import { beijingDay, money, regionName, setup, t } from "./words.js";

/** The center closes a month in the afternoon of the second day after its end. */
const clearedBy = 3;
/** A transfer is paid in the console, and a stopped region clears late, so the calendar reads both again. */
const dueEvery = 3e3;

/** @param {{ state: string }} transfer */
const isPaid = (transfer) => ["paid", "confirmed"].includes(transfer.state);

/** @type {{ busy?: boolean, moved?: boolean, unfinished?: boolean, error?: unknown, read?: number, day?: string, statements?: api.Clearing[] }} */
const state = {};

/** @type {(path: string, body?: object) => Promise<any>} */
async function call(path, body) {
  const response = await fetch(`demo/${path}`, body && { method: "POST", body: JSON.stringify(body) });
  const document = await response.json();
  if (document.detail && !document.moved) throw Object.assign(new Error(document.detail), { problem: document });
  return document;
}

export const refresh = ui.oneAtATime(async () => {
  const day = beijingDay();
  const isDue =
    state.unfinished || state.statements?.some((s) => s.rounds?.some((r) => r.transfers?.some((x) => !isPaid(x))));
  if (state.busy || (state.day === day && !(isDue && Date.now() - (state.read ?? 0) > dueEvery))) return;
  // The next refresh retries after a failure. The regions pane shows which region is unavailable.
  const statements = await call("clearing").catch(() => undefined);
  if (statements) Object.assign(state, { statements, day, read: Date.now() });
});

async function advance() {
  if (state.busy) return;
  Object.assign(state, { busy: true, moved: true, unfinished: false, error: undefined, statements: undefined });
  const to = new Date(beijingDay());
  to.setUTCMonth(to.getUTCMonth() + 1, clearedBy);
  try {
    state.unfinished = Boolean((await call("advance", { to: to.toISOString().slice(0, 10) })).detail);
  } catch (error) {
    state.error = error;
  }
  Object.assign(state, { busy: false, day: undefined });
  dispatchEvent(new Event("refresh"));
}

/** @type {(from: string, to: string) => string} */
const owes = (from, to) => t(`${regionName(from)}应付${regionName(to)}`, `${regionName(from)} owes ${regionName(to)}`);

/** Both regions of a pair list a day, so each statement contributes only what its region owes. @param {api.Clearing} s */
function listDays({ region, rounds = [] }) {
  return rounds
    .flatMap((round) => round.pairs ?? [])
    .flatMap(({ peer, days = [] }) => days.map((day) => ({ ...day, region, peer })))
    .filter((day) => day.sums.payable !== "0.00");
}

/** @param {api.Clearing[]} statements */
function drawStatements(statements) {
  const month = statements[0]?.month;
  const rounds = statements.flatMap(({ region, rounds = [] }) => rounds.map((round) => ({ ...round, region })));
  if (rounds.length === 0) {
    const text = t(
      `${month} 没有已清算的跨统筹区支付。请先支付一笔，再进入下个月。`,
      `No payments between regions were cleared for ${month}. Make a payment, and then go to the next month.`,
    );
    return state.moved && !state.unfinished && h("p.note", {}, text);
  }
  const days = statements.flatMap(listDays).sort((a, b) => a.day.localeCompare(b.day));
  const transfers = rounds.flatMap((round) => (round.transfers ?? []).filter(({ from }) => from === round.region));
  return h(
    "div.month",
    {},
    h(
      "div",
      { id: "closed-days" },
      h("h3", {}, t("已关账的业务日", "Closed days")),
      h("small", {}, t("两地核对当日明细后共同签名。", "Both regions compare a day's payments and sign the totals.")),
      days.map(({ day, region, peer, sums, proof }) => {
        const count = proof.signatures.length;
        const signed = h("span.badge.good", {}, t(`${count} 方已签名`, `${count} signatures`));
        return ui.line([`${day} · ${owes(region, peer)} `, signed], money(sums.payable));
      }),
    ),
    h(
      "div",
      { id: "statement" },
      h("h3", {}, t(`${month} 清算单`, `Clearing report for ${month}`)),
      h(
        "small",
        {},
        t("全月应收应付轧差后，只需以下银行划款。", "After netting, these bank transfers settle the month."),
      ),
      transfers.map(({ from, to, amount, ...transfer }) => {
        const paid = isPaid(transfer);
        const badge = h(`span.badge${paid ? ".good" : ".warn"}`, {}, paid ? t("已付款", "Paid") : t("待付款", "Due"));
        return ui.line([`${regionName(from)} → ${regionName(to)} `, badge], money(amount));
      }),
    ),
  );
}

const explainUnfinished = () =>
  t(
    "时钟已推进，但当时仍有工作未完成，通常是因为有节点停止。各统筹区运行后会继续关账和清算。",
    "The clock has moved, but some work was unfinished at that time, usually because a node was stopped. " +
      "Closing and clearing continue once all regions are running.",
  );

export function draw() {
  const { busy, error, unfinished, statements } = state;
  const about = t(
    "拨快时钟，查看关账与月度清算。",
    "Move the clock forward to see closed days and the monthly clearing.",
  );
  return (
    setup.can_advance &&
    h(
      "section",
      { id: "calendar" },
      h(
        "div.date",
        {},
        h("b", { id: "today" }, t(`今天是 ${beijingDay()}`, `Today is ${beijingDay()}`)),
        h("small", {}, about),
        ui.button("next-month", busy ? t("正在推进……", "Advancing…") : t("下个月", "Next month"), advance),
      ),
      h(
        "div",
        { role: "status" },
        error !== undefined && h("p.note.down", {}, ui.explain(error)),
        unfinished && h("p.note.warn", {}, explainUnfinished()),
        statements && drawStatements(statements),
      ),
    )
  );
}
