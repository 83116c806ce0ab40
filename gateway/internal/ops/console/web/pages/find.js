// Find a payment: the search, and what it has found.

import { Answer, callNode } from "../api.js";
import { h } from "../dom.js";
import { drawGap, formatPerson, takeReason } from "../inquiry.js";
import {
  drawAsOf,
  drawField,
  drawForm,
  drawGuarded,
  drawNote,
  drawProgress,
  drawReason,
  explainObstacle,
} from "../parts.js";
import { readAddress, writeAddress } from "../state.js";
import { listTimeline } from "../timeline.js";
import { formatMoney, formatTime, nameOwner, say, t } from "../words.js";
import { drawCase, drawRequest, persons } from "./findcase.js";
import { drawNewest, linkList, loadNewest, newest, readTypedReason } from "./findlist.js";

/** @type {Answer<api.Findings>} */
const answer = new Answer();
/** The last search, with the address that it has left. @type {{ values: Record<string, string>, address: string }} */
let last = { values: {}, address: "" };
let askedWord = "";
let formNumber = 0; // a new one drops what was typed

/** @type {(values: Record<string, string>) => Promise<boolean>} */
function askNode({ reason, ...search }) {
  askedWord = search.word ?? "";
  answer.clear();
  persons.clear();
  newest.clear();
  return answer.take(callNode("POST", "/admin/v1/payments/search", reason, search));
}

/** @param {Record<string, string>} values */
async function submit(values) {
  if (!(await askNode(values)) || readAddress().page !== "find") return;
  const found = answer.value?.payments ?? [];
  const { institution, day, amount, region } = values;
  writeAddress(found.length === 1 ? { payment: found[0]?.payment_id } : { institution, day, amount, region });
  last = { values, address: location.hash };
}

/** Repeats the last search with some other values. @param {Record<string, string>} changes */
const searchAgain = (changes) => submit({ ...last.values, reason: readTypedReason() ?? "", ...changes });

// The reason on the screen counts for the last search and for what that has found. Any other address waits for the
// operator's word.
function load() {
  last.values.reason = readTypedReason() ?? last.values.reason ?? "";
  const word = readAddress().query.get("payment");
  const reason = takeReason();
  if (word && reason) {
    last = { values: { word, reason }, address: location.hash };
    formNumber++;
  }
  const foundNothing = !word && answer.value?.payments.length === 0 && !answer.value.requests; // repeating it would only add an audit line
  if (location.hash === last.address && !foundNothing) return askNode(last.values);
  if (word && answer.value?.payments.some((c) => c.payment_id === word))
    return askNode({ word, reason: last.values.reason ?? "" });
  answer.clear();
  persons.clear();
  newest.clear();
  last.address = "";
  formNumber++;
  if (!word) return loadNewest();
}

const showsNewest = () => newest.busy || newest.received > 0;

/** Explains an address that names a payment, which is shown only for a reason. */
function drawPrompt() {
  const waits = readAddress().query.has("payment") && !answer.busy && !answer.received;
  const text = t("请填写理由并点击“查找”，以打开这笔支付。", "Enter a reason and choose Find to open this payment.");
  return waits && drawNote("unknown", text);
}

const needsRegion = () => answer.value?.missing.some((gap) => gap.code === "region_needed");

function drawSearch() {
  const { query } = readAddress();
  /** @param {string} name */
  const preset = (name) => ({ value: query.get(name) ?? "" });
  return h(
    "div",
    { id: `search-${formNumber}`, role: "search" },
    drawForm(
      submit,
      h(
        "div.fields",
        {},
        drawField(
          t(
            "身份证号，或账单、就诊、请求、支付编号",
            "Identity number, or the ID of a bill, visit, request or payment",
          ),
          "word",
          preset("payment"),
        ),
        drawReason(last.values.reason ?? ""),
        drawGuarded("button.primary", { type: "submit" }, t("查找", "Find"), explainObstacle({ leaderless: true })),
      ),
      h(
        "details",
        { open: query.has("day") || query.has("region") || needsRegion() },
        h("summary", {}, t("按就医地、机构、日期和金额", "Search by visit region, institution, date and amount")),
        h(
          "div.fields",
          {},
          drawField(t("就医地代码，或省份的两位代码", "Visit region code, or its first two digits"), "region", {
            inputmode: "numeric",
            placeholder: "310000",
            ...preset("region"),
          }),
          drawField(t("机构编码", "Institution code"), "institution", preset("institution")),
          drawField(t("日期", "Date"), "day", { type: "date", ...preset("day") }),
          drawField(t("金额（元）", "Amount in yuan"), "amount", {
            inputmode: "decimal",
            placeholder: "80.00",
            ...preset("amount"),
          }),
        ),
      ),
    ),
  );
}

/** The fields may be folded, so the result names the filters that it has used. */
function drawFilters() {
  const { institution, day, amount } = last.values;
  const used = [
    institution && t(`机构 ${institution}`, `institution ${institution}`),
    day && t(`日期 ${day}`, `date ${day}`),
    amount && t(`金额 ${formatMoney(amount)}`, `amount ${formatMoney(amount)}`),
  ].filter(Boolean);
  const onclick = () => {
    for (const field of document.querySelectorAll("#find [role=search] details input")) {
      if (field instanceof HTMLInputElement && field.name !== "region") field.value = "";
    }
    searchAgain({ institution: "", day: "", amount: "", before: "" });
  };
  return (
    used.length > 0 &&
    location.hash === last.address &&
    h(
      "div.buttons",
      { id: "filters" },
      h("b", {}, t(`筛选条件：${used.join("，")}`, `Filtered by ${used.join(", ")}`)),
      last.values.word && h("button", { type: "button", onclick }, t("去掉筛选再查", "Search without the filters")),
    )
  );
}

/** @param {api.Findings} found */
function drawPages({ next }) {
  /** @type {(id: string, label: string, before: string) => HTMLElement} */
  const draw = (id, label, before) =>
    h("button", { id, type: "button", onclick: () => searchAgain({ before }) }, label);
  return h(
    "div.buttons",
    {},
    last.values.before &&
      location.hash === last.address &&
      draw("first-page", t("← 最新的结果", "← Newest results"), ""),
    next && draw("next-page", t("更早的结果 →", "Older results →"), next),
  );
}

/** @param {api.Findings} found */
function sumUp({ payments, requests = [], missing, more, invalid }) {
  const count = payments.length + requests.length;
  if (invalid && missing.length === 0)
    return t("也没有使用此编号的账单或就诊。", "No bill or visit has this ID either.");
  if (more) return t(`本页 ${count} 笔，还有更早的。`, `Results on this page: ${count}. There are older ones.`);
  const rejected = t(
    "被拒绝的请求只能在就医地按账单或请求编号查找。",
    " A rejected request is found only in the visit region, by its bill or request ID.",
  );
  const isBill =
    requests.length > 0 || payments.some((c) => [c.payment_id, c.bill_id, c.result.request_id].includes(askedWord));
  if (count > 0) return t(`找到 ${count} 笔。`, `Results: ${count}.`) + (isBill ? "" : rejected);
  return missing.length > 0
    ? t(
        "暂未找到，但查询不完整，不能断定没有这笔支付。",
        "No payment was found, but the search was incomplete, so the payment may still exist.",
      )
    : t("没有符合条件的支付。", "No payment matches.") + rejected;
}

/** @type {import("../state.js").Page} */
export const find = {
  id: "find",
  title: () => t("查找支付", "Find a payment"),
  roles: ["operator", "auditor"],
  get answer() {
    return showsNewest() ? newest : answer;
  },
  load,
  draw() {
    const found = answer.value;
    return [
      drawSearch(),
      showsNewest() ? drawNewest() : h("div", {}, linkList({ list: "all" }, t("← 最新支付", "← Newest payments"))),
      drawPrompt(),
      h("div", { role: "alert" }, found?.invalid && drawNote("down", say(found.invalid))),
      drawProgress(answer, found && sumUp(found)),
      found && [
        drawFilters(),
        found.missing.map((gap) => drawGap("warn", gap)),
        found.payments.map((c) => drawCase(c, found.payments.length === 1)),
        found.requests?.map(drawRequest),
        drawPages(found),
        drawAsOf(found),
      ],
    ];
  },
  isCut: () => answer.value?.more,
  listRows: () => [
    [
      t("支付编号", "Payment"),
      t("时间", "Time"),
      t("统筹区", "Region"),
      t("情况", "Event"),
      t("金额", "Amount"),
      t("账单", "Bill"),
      t("使用人", "Patient"),
      t("已扣", "Captured"),
      t("医院得到的结果", "Result for the hospital"),
      t("责任方", "Owner"),
      t("期限", "Deadline"),
    ],
    ...((answer.value ?? newest.value)?.missing ?? []).map((gap) => ["", "", gap.region, say(gap.why)]),
    ...(answer.value?.requests ?? []).map(({ created, bill_id, result }) => [
      "",
      formatTime(created),
      "",
      say(result.message),
      "",
      bill_id,
      "",
      "0.00",
      say(result.title),
    ]),
    ...((answer.value ?? newest.value)?.payments ?? []).flatMap((c) => [
      [
        c.payment_id,
        formatTime(c.created),
        c.origin,
        say(c.summary),
        c.amount,
        c.bill_id,
        formatPerson(c.patient),
        c.taken,
        say(c.result.title),
        c.next ? nameOwner(c.next) : "",
        formatTime(c.next?.by),
      ],
      ...listTimeline(c).map((row) => [c.payment_id, ...row]),
      ...[
        ...(c.trail?.movements ?? []).map((m) => m.what),
        ...(c.trail?.rounds ?? []).flatMap((r) => [r.what, ...r.steps]),
      ].map((step) => [c.payment_id, "", "", say(step)]),
    ]),
  ],
};
