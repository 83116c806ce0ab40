// Audit: who did what, and why.

import { Answer, callNode } from "../api.js";
import { h } from "../dom.js";
import { drawField, drawForm, drawNote, drawProgress, drawReason, drawTable } from "../parts.js";
import { readAddress, writeAddress } from "../state.js";
import { formatTime, nameTerm, readClock, t } from "../words.js";

/** @type {Answer<api.AuditLines>} */
const answer = new Answer();
/** @type {Record<string, string>} */
let asked = {};
let formNumber = 0; // a new one drops what was typed

/** @type {(values: Record<string, string>, from?: number) => void} */
function submit(values, from) {
  const { reason, ...search } = values;
  asked = values;
  writeAddress({ day: search.day, payment: search.payment, from: from?.toString() });
  answer.clear();
  answer.take(callNode("POST", "/admin/v1/audit/search", reason, { ...search, from }));
}

function load() {
  const { query } = readAddress();
  const day = query.get("day") ?? (String(query) ? "" : formatTime(readClock()).slice(0, 10));
  formNumber++;
  submit({ day, payment: query.get("payment") ?? "" }, Number(query.get("from")) || undefined);
}

const listHeader = () => [
  t("时间", "Time"),
  t("事件", "Event"),
  t("操作人", "Operator"),
  t("对象", "Object"),
  t("理由", "Reason"),
];

/** @param {api.AuditLine} line */
const formatAttrs = (line) =>
  Object.entries(line.attrs ?? {})
    .map(([name, value]) => `${name}=${value}`)
    .join(" ");

/** @param {api.AuditLines} page */
function drawLines(page) {
  return [
    !!page.archived &&
      drawNote(
        "warn",
        t(
          `第 ${page.archived} 条及以前的记录只在归档中。`,
          `Entries up to number ${page.archived} are available only in the archive.`,
        ),
      ),
    !!page.partial &&
      drawNote(
        "warn",
        t("此人可能还有未检索的支付，请按支付编号查询。", "This person may have more payments. Search by payment ID."),
      ),
    !!page.next &&
      h(
        "div.buttons",
        {},
        t("之后还有记录，导出只含本页。", "There are more entries. The export contains only this page."),
        h("button", { type: "button", onclick: () => submit(asked, page.next) }, t("下一页", "Next page")),
      ),
    drawTable(
      listHeader(),
      page.lines.map((l) => [
        [h("span.time", {}, formatTime(l.at)), h("small", {}, `#${l.number} `, l.node)],
        [
          h("span.time", {}, nameTerm(l.event)),
          h("small", {}, nameTerm(l.result ?? ""), (l.count ?? 1) > 1 && ` × ${l.count}`),
        ],
        h("span.time", {}, l.operator),
        [h("span.id", {}, l.object), h("small.id", {}, formatAttrs(l))],
        l.reason,
      ]),
      t("本页没有符合条件的记录。", "No entry on this page matches."),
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
  draw: () => [
    h(
      "div",
      { id: `search-${formNumber}`, role: "search" },
      drawForm(
        submit,
        h(
          "div.fields",
          {},
          drawField(t("日期", "Date"), "day", { type: "date", value: asked.day }),
          drawField(t("操作员或身份证号", "Operator or identity number"), "person"),
          drawField(t("支付编号", "Payment ID"), "payment", { value: asked.payment }),
          drawReason("", false),
          h("button.primary", { type: "submit" }, t("查询", "Show")),
        ),
      ),
    ),
    drawProgress(answer),
    answer.value && drawLines(answer.value),
  ],
  listRows: () => [
    [t("序号", "Number"), ...listHeader(), t("结果", "Result"), t("次数", "Count"), t("详情", "Details")],
    ...(answer.value?.lines ?? []).map((l) => [
      l.number,
      formatTime(l.at),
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
