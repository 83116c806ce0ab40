// Open work: all that is not finished, oldest first.

import { drawDeadline, drawOffers, drawSettle, drawSummary } from "../acts.js";
import { Answer, callNode } from "../api.js";
import { h } from "../dom.js";
import {
  drawAsOf,
  drawCited,
  drawCommand,
  drawContact,
  drawNote,
  drawProgress,
  drawSection,
  drawTable,
  linkPayment,
} from "../parts.js";
import { readAddress, state } from "../state.js";
import { formatAge, formatMoney, formatTime, nameOwner, nameTerm, say, t } from "../words.js";

const loadEvery = 3e3;
const attendedFor = 120e3; // each call counts as a use of the session, so a page that was left makes none

/** @type {Answer<api.Work>} */
const answer = new Answer();
let loaded = 0;

const isFiltered = () => readAddress().query.has("overdue");
export const isAttended = () =>
  state.caller?.role === "observer" || !state.caller?.role || Date.now() - state.used < attendedFor;
const listHeader = () => [
  t("已等待", "Waiting"),
  t("事项", "Item"),
  t("金额", "Amount"),
  t("原因与下一步", "Cause and next step"),
  t("责任方与期限", "Owner and deadline"),
];

function load() {
  loaded = Date.now();
  answer.take(callNode("GET", `/admin/v1/work${isFiltered() ? "?overdue=true" : ""}`));
}

/** @param {api.WorkItem} item */
function drawRow(item) {
  return [
    h("span.time", {}, formatAge(item.since)),
    [
      h("b", {}, `${nameTerm(item.kind)} · ${nameTerm(item.state)}`),
      h("small.id", {}, item.payment_id ? linkPayment(item.payment_id, item.id) : item.id),
    ],
    h("span.time", {}, formatMoney(item.amount)),
    [
      say(item.next.cause),
      item.summary && drawSummary(item.summary),
      h("small", {}, drawCited(say(item.next.what))),
      drawSettle(item.next),
      !item.payment_id && item.next.command && drawCommand(`${item.next.command} --admin URL`),
      drawOffers(item.next, `${item.id} ${item.amount ? formatMoney(item.amount) : ""}`),
    ],
    [nameOwner(item.next), h("small", {}, drawDeadline(item.next)), drawContact(item.peer ?? item.next.region)],
  ];
}

/** @param {api.Work} all */
function drawWork(all) {
  const acts = all.items.filter((item) => item.kind === "act");
  const alarms = all.items.filter((item) => item.kind === "alarm");
  const others = all.items.filter((item) => item.kind !== "act" && item.kind !== "alarm");
  return [
    h(
      "div.buttons",
      {},
      h("a.button", { href: "#/work", "aria-current": !isFiltered() && "true" }, t("全部 ", "All "), all.total),
      h(
        "a.button",
        { href: "#/work?overdue", "aria-current": isFiltered() && "true" },
        t("已逾期 ", "Overdue "),
        all.overdue,
      ),
      drawAsOf(all),
    ),
    h(
      "div",
      {},
      !isAttended() &&
        drawNote(
          "warn",
          t(
            "无人操作，列表已停止刷新。按任意键继续。",
            "The list stopped refreshing because this page is idle. Press any key to continue.",
          ),
        ),
    ),
    h(
      "div",
      { id: "alarms" },
      alarms.length > 0 && drawSection(t("资金告警", "Money alarms"), drawTable(listHeader(), alarms.map(drawRow))),
    ),
    h(
      "div",
      {},
      acts.length > 0 &&
        drawSection(t("等待第二人复核", "Waiting for approval"), drawTable(listHeader(), acts.map(drawRow))),
    ),
    drawSection(
      t("进行中的业务，最早的在前", "Work in progress, oldest first"),
      drawTable(listHeader(), others.map(drawRow), t("没有此类业务。", "There are no such items.")),
    ),
    all.more && drawNote("warn", t("事项过多，仅列出一部分。", "There are too many items to list them all.")),
  ];
}

/** @type {import("../state.js").Page} */
export const work = {
  id: "work",
  title: () => t("未结事项", "Open work"),
  covers: ["overdue", "acts", "alarms"],
  answer,
  load,
  follow: () => isAttended() && !answer.busy && Date.now() - loaded > loadEvery && load(),
  draw: () => [drawProgress(answer), answer.value && drawWork(answer.value)],
  isCut: () => answer.value?.more,
  listRows: () => [
    [
      t("开始时间", "Since"),
      t("类型", "Kind"),
      t("编号", "ID"),
      t("状态", "Status"),
      t("金额", "Amount"),
      t("原因", "Cause"),
      t("责任方", "Owner"),
      t("期限", "Deadline"),
    ],
    ...(answer.value?.items ?? []).map((i) => [
      formatTime(i.since),
      nameTerm(i.kind),
      i.id,
      nameTerm(i.state),
      i.amount,
      say(i.next.cause),
      nameOwner(i.next),
      formatTime(i.next.by),
    ]),
  ],
};
