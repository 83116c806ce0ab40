// Find a payment: was money taken, what was the hospital told, and who owns the next step.

import { drawDeadline, drawOffers, drawSettle } from "../acts.js";
import { Answer, callNode } from "../api.js";
import { h } from "../dom.js";
import { writeHeadline } from "../headline.js";
import { drawGap, formatPerson, linkInquiry, nameInstitution, takeReason } from "../inquiry.js";
import {
  drawAsOf,
  drawCited,
  drawContact,
  drawFacts,
  drawField,
  drawForm,
  drawGuarded,
  drawNote,
  drawProgress,
  drawReason,
  drawTable,
  explainObstacle,
  linkPayment,
} from "../parts.js";
import { readAddress, writeAddress } from "../state.js";
import { drawTimeline, listTimeline } from "../timeline.js";
import { formatMoney, formatTime, nameOwner, nameRegion, nameTerm, say, t } from "../words.js";
import { drawNewest, linkList, loadNewest, newest } from "./findlist.js";

/** @type {Answer<api.Findings>} */
const answer = new Answer();
/** @type {Answer<api.Persons>} */
const persons = new Answer();
/** The last search, with the address that it has left. @type {{ values: Record<string, string>, address: string }} */
let last = { values: {}, address: "" };
let formNumber = 0; // a new one drops what was typed

/** @type {(values: Record<string, string>) => Promise<boolean>} */
function askNode({ reason, ...search }) {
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

// A reason counts for its search and for what that has found. Any other address waits for the operator's word.
function load() {
  const word = readAddress().query.get("payment");
  const reason = takeReason();
  if (word && reason) {
    last = { values: { word, reason }, address: location.hash };
    formNumber++;
  }
  const foundNothing = !word && answer.value?.payments.length === 0; // repeating it would only add an audit line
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
          t("身份证号，或账单、就诊、支付、冻结编号", "Identity number, or the ID of a bill, visit, payment or hold"),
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

/** A person is linked by the payment or hold. @type {(p: api.MaskedPerson, of: string) => import("../dom.js").Child} */
const linkPerson = (p, of) =>
  p.id_number ? linkInquiry("citizen", { of }, last.values.reason, formatPerson(p)) : formatPerson(p);

/** @param {api.Trail} trail */
function drawTrail({ movements, rounds = [] }) {
  /** @param {api.Words[]} steps */
  const drawSteps = (steps) => steps.map((step) => h("div", {}, say(step)));
  return h(
    "section",
    { id: "trail" },
    h("h3", {}, t("清算与银行流水", "Clearing and bank entries")),
    drawFacts([
      [t("业务日", "Business day"), drawSteps(movements.map((m) => m.what))],
      ...rounds.map(
        (r) =>
          /** @type {[string, import("../dom.js").Child]} */ ([
            t("清算", "Clearing"),
            [h("b", {}, say(r.what)), drawSteps(r.steps)],
          ]),
      ),
    ]),
  );
}

/** @param {api.Case} c */
function drawDetails(c) {
  const open = () =>
    persons.take(callNode("GET", `/admin/v1/payments/${encodeURIComponent(c.payment_id)}/persons`, last.values.reason));
  return [
    drawTimeline(c),
    h("h3", {}, t("共济人", "Payers")),
    drawTable(
      [
        t("共济人", "Payer"),
        t("参保地", "Home region"),
        t("参保地记录", "Status in home region"),
        t("就医地记录", "Status in visit region"),
        t("冻结", "Held"),
        t("已扣", "Captured"),
        t("已退", "Refunded"),
      ],
      c.payers.map((p) => [
        linkPerson(p.person, p.hold_id),
        nameRegion(p.person.region),
        nameTerm(p.at_home || "unknown"),
        nameTerm(p.at_origin || "unknown"),
        ...[p.amount, p.taken, p.refunded].map(formatMoney),
      ]),
      t("没有共济人出资。", "No payer contributed to this payment."),
    ),
    c.trail && drawTrail(c.trail),
    h(
      "div.buttons",
      {},
      drawGuarded(
        "button",
        { id: "persons", onclick: open },
        t("显示完整身份（记入审计）", "Show full identities (audited)"),
        explainObstacle({}),
      ),
    ),
    drawProgress(persons),
    persons.value &&
      drawFacts(
        persons.value.persons.map((p) => [
          nameTerm(p.part),
          [formatPerson(p), !p.clear && h("small", {}, t("请向共济人参保地查询", "Contact the payer's region"))],
        ]),
      ),
  ];
}

/** @type {(c: api.Case, alone: boolean) => HTMLElement} */
function drawCase(c, alone) {
  return h(
    "article.card.case",
    {},
    h(
      "header",
      {},
      linkPayment(c.payment_id),
      h("small", {}, formatTime(c.created)),
      h("span.tag.unknown", {}, nameTerm(c.status)),
    ),
    h("div", {}, h("h2", {}, writeHeadline(c)), h("p.muted", {}, say(c.summary))),
    h(
      `div.note.${c.next ? "warn" : "good"}`,
      {},
      drawFacts([
        [t("医院得到的响应", "Response to the hospital"), say(c.told.words)],
        [
          t("下一步", "Next step"),
          c.next
            ? [
                drawCited(say(c.next.what)),
                h("small", {}, say(c.next.cause)),
                drawSettle(c.next),
                drawOffers(c.next, c.payment_id),
              ]
            : t("无需处理", "No action is needed"),
        ],
        [
          t("责任方与期限", "Owner and deadline"),
          c.next
            ? [h("b.owner", {}, nameOwner(c.next)), h("small", {}, drawDeadline(c.next)), drawContact(c.next.region)]
            : "—",
        ],
      ]),
    ),
    drawFacts([
      [t("使用人", "Patient"), linkPerson(c.patient, c.payment_id)],
      [
        t("就医地与机构", "Region and institution"),
        [nameInstitution(c), c.institution_name && h("small", {}, c.institution)],
      ],
      [t("账单 / 就诊", "Bill / visit"), `${c.bill_id || "—"} / ${c.visit_id || "—"}`],
      [t("申请金额", "Requested amount"), formatMoney(c.amount)],
    ]),
    alone ? drawDetails(c) : h("div", {}, linkPayment(c.payment_id, t("共济人与时间线 →", "Payers and timeline →"))),
    c.missing.map((gap) => drawGap("unknown", gap)),
  );
}

/** @param {api.Findings} found */
function sumUp({ payments, missing, more, invalid }) {
  if (invalid && missing.length === 0)
    return t("也没有使用此编号的账单或就诊。", "No bill or visit has this ID either.");
  if (more)
    return t(
      `找到 ${payments.length} 笔，可能还有更多：请指定日期。`,
      `Payments found: ${payments.length}. There may be more. Specify a date to narrow the search.`,
    );
  if (payments.length > 0) return t(`找到 ${payments.length} 笔。`, `Payments found: ${payments.length}.`);
  return missing.length > 0
    ? t(
        "暂未找到，但查询不完整，不能断定没有这笔支付。",
        "No payment was found, but the search was incomplete, so the payment may still exist.",
      )
    : t("没有符合条件的支付。", "No payment matches.");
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
        found.missing.map((gap) => drawGap("warn", gap)),
        found.payments.map((c) => drawCase(c, found.payments.length === 1)),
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
      t("医院得到的响应", "Response to the hospital"),
      t("责任方", "Owner"),
      t("期限", "Deadline"),
    ],
    ...((answer.value ?? newest.value)?.missing ?? []).map((gap) => ["", "", gap.region, say(gap.why)]),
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
        say(c.told.words),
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
