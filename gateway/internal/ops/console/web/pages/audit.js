// Audit: who did what, and why, newest first.

import { Answer, callNode } from "../api.js";
import { auditGroups } from "../auditgroups_gen.js";
import { h } from "../dom.js";
import {
  drawField,
  drawForm,
  drawGuarded,
  drawNote,
  drawProgress,
  drawReason,
  drawTable,
  explainObstacle,
} from "../parts.js";
import { readAddress, writeAddress } from "../state.js";
import { formatTime, say, t } from "../words.js";

/** @type {Answer<api.AuditLines>} */
const answer = new Answer();
/** @type {Record<string, string>} */
let asked = {};
/** The first line of each page that was turned to, newest first. @type {number[]} */
let starts = [];
let formNumber = 0; // a new one drops what was typed

/** @param {string | undefined} time as a datetime-local field has it */
const inBeijing = (time) => (time ? `${time.slice(0, 16)}:00+08:00` : undefined);

/** @type {(values: Record<string, string>, pages?: number[]) => Promise<void>} */
async function submit(values, pages = []) {
  const { reason, since, until, operator, kind, subject = "" } = values;
  const from = pages.at(-1);
  const search = { since: inBeijing(since), until: inBeijing(until), operator, kind, subject, from };
  [asked, starts] = [values, pages];
  answer.clear();
  // With a blank reason in place of none, the node does not advise a flag or a header.
  const call = callNode("POST", "/admin/v1/audit/search", reason || " ", { ...search, newest: true, describe: true });
  if (!(await answer.take(call)) || readAddress().page !== "audit") return;
  // The node has checked the operator's name. Any subject but a payment may name a person.
  const payment = /^[phr]-\d{6}-[\w-]+$/.test(subject) ? subject : "";
  writeAddress({ since, until, operator, kind, payment, from: from?.toString() });
}

function load() {
  const { payment = "", day, from, ...values } = Object.fromEntries(readAddress().query);
  const start = Date.parse(`${day}T00:00+08:00`);
  const [since = "", until = ""] = [start, start + 86400e3].map((at) => formatTime(at).slice(0, 16).replace(" ", "T"));
  formNumber++;
  submit(
    { ...(start ? { since, until } : {}), ...values, subject: payment, reason: "" },
    Number(from) ? [Number(from)] : [],
  );
}

function drawKinds() {
  const kinds = new Map([["", t("全部", "All")]]);
  for (const [name, title] of Object.entries(auditGroups)) kinds.set(name, say(title));
  if (asked.kind && !kinds.has(asked.kind)) kinds.set(asked.kind, asked.kind);
  return h(
    "label",
    {},
    t("类别", "Kind"),
    h(
      "select",
      { name: "kind" },
      [...kinds].map(([value, name]) => h("option", { value: value || true, selected: value === asked.kind }, name)),
    ),
  );
}

function drawSearch() {
  /** @type {(label: string, name: string, type?: string) => HTMLElement} */
  const draw = (label, name, type) => drawField(label, name, { type, value: asked[name] });
  return h(
    "div",
    { id: `search-${formNumber}`, role: "search" },
    drawForm(
      submit,
      h(
        "div.fields",
        {},
        draw(t("开始时间", "From"), "since", "datetime-local"),
        draw(t("结束时间", "Until"), "until", "datetime-local"),
        draw(t("操作员", "Operator"), "operator"),
        drawKinds(),
      ),
      h(
        "div.fields",
        {},
        draw(
          t(
            "对象：支付或账单编号、统筹区代码、身份证号（需理由）等",
            "Subject: payment, bill, region, identity number (needs a reason)",
          ),
          "subject",
        ),
        drawReason(asked.reason ?? "", false),
        drawGuarded("button.primary", { type: "submit" }, t("查询", "Show"), explainObstacle({})),
      ),
    ),
  );
}

/** @param {api.AuditLine} line */
const formatAttrs = (line) =>
  Object.entries(line.attrs ?? {})
    .map(([name, value]) => `${name}=${value}`)
    .join(" ");

/** @param {api.AuditLine} line */
const describeLine = (line) => (line.words ? say(line.words) : line.event);

/** @param {api.AuditLine} l */
function drawRow(l) {
  const select = () => {
    formNumber++;
    submit({ ...asked, kind: l.event });
  };
  return [
    h("span.time", {}, formatTime(l.at)),
    [
      h(
        "details",
        { id: `line-${l.number}` },
        h("summary", {}, describeLine(l), (l.count ?? 1) > 1 && ` × ${l.count}`),
        h("small.id", {}, [`#${l.number}`, l.node, l.event, l.result, l.object, formatAttrs(l)].join(" ")),
        h("button", { type: "button", onclick: select }, t("只看此类事件", "Show only this event")),
      ),
    ],
    l.reason ?? "—",
  ];
}

/** @param {api.AuditLines} page */
function drawLines(page) {
  /** @type {(id: string, label: string, pages: number[]) => HTMLElement} */
  const drawTurn = (id, label, pages) =>
    h("button", { id, type: "button", onclick: () => submit(asked, pages) }, label);
  return [
    !!page.partial &&
      drawNote(
        "warn",
        t("此人可能还有未检索的支付，请按支付编号查询。", "This person may have more payments. Search by payment ID."),
      ),
    drawTable(
      [t("时间", "Time"), t("事件", "Event"), t("理由", "Reason")],
      page.lines.map(drawRow),
      page.next
        ? t(
            "这一段中没有符合条件的记录，请继续查看更早的记录。",
            "Nothing matches so far. Continue with older entries.",
          )
        : t("没有符合条件的记录。", "No entry matches."),
    ),
    h(
      "div.buttons",
      {},
      starts.length > 0 && drawTurn("newer", t("← 较新", "← Newer"), starts.slice(0, -1)),
      !!page.next && drawTurn("older", t("更早 →", "Older →"), [...starts, page.next]),
      (starts.length > 0 || !!page.next) && h("small", {}, t("导出只含本页。", "The export contains only this page.")),
    ),
    !!page.archived &&
      drawNote(
        "warn",
        t(
          `第 ${page.archived} 条及以前的记录只在归档中。`,
          `Entries up to number ${page.archived} are available only in the archive.`,
        ),
      ),
  ];
}

/** @type {import("../state.js").Page} */
export const audit = {
  id: "audit",
  title: () => t("审计", "Audit"),
  roles: ["auditor"],
  answer,
  load,
  draw: () => [drawSearch(), drawProgress(answer), answer.value && drawLines(answer.value)],
  listRows: () => [
    [
      t("序号", "Number"),
      t("时间", "Time"),
      t("说明", "Description"),
      t("事件", "Event"),
      t("操作人", "Operator"),
      t("对象", "Object"),
      t("理由", "Reason"),
      t("结果", "Result"),
      t("次数", "Count"),
      t("详情", "Details"),
    ],
    ...(answer.value?.lines ?? []).map((l) => [
      l.number,
      formatTime(l.at),
      describeLine(l),
      l.event,
      l.operator,
      l.object,
      l.reason,
      l.result,
      l.count,
      formatAttrs(l),
    ]),
  ],
};
