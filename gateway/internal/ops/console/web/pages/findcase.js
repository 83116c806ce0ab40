// One request on Find a payment: what the hospital was told, where the money is, and who owns the next step.

import { drawDeadline, drawOffers, drawSettle } from "../acts.js";
import { Answer, callNode } from "../api.js";
import { h } from "../dom.js";
import { writeHeadline } from "../headline.js";
import { drawGap, formatPerson, linkInquiry, nameInstitution } from "../inquiry.js";
import {
  drawCited,
  drawContact,
  drawFacts,
  drawGuarded,
  drawProgress,
  drawTable,
  explainObstacle,
  linkPayment,
} from "../parts.js";
import { drawTimeline } from "../timeline.js";
import { formatMoney, formatTime, nameOwner, nameRegion, nameTerm, say, t } from "../words.js";
import { readTypedReason } from "./findlist.js";

/** @type {Answer<api.Persons>} */
export const persons = new Answer();

/** A leader of release 0.6.0 sends no result. @param {api.Result} r */
const drawResult = (r) =>
  r.result &&
  h(
    "div.result",
    { "data-result": r.result },
    h("small", {}, t("医院得到的结果", "Result for the hospital")),
    h("h2", {}, say(r.title)),
    h("p.muted", {}, say(r.message)),
  );

/** A person is linked by the payment or hold. @type {(p: api.MaskedPerson, of: string) => import("../dom.js").Child} */
const linkPerson = (p, of) =>
  p.id_number ? linkInquiry("citizen", { of }, readTypedReason, formatPerson(p)) : formatPerson(p);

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
    persons.take(callNode("GET", `/admin/v1/payments/${encodeURIComponent(c.payment_id)}/persons`, readTypedReason()));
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
export function drawCase(c, alone) {
  return h(
    "article.card.case",
    {},
    h("header", {}, linkPayment(c.payment_id), h("small", {}, formatTime(c.created))),
    drawResult(c.result),
    h(
      "div.money",
      {},
      h("small", {}, t("资金", "Money")),
      h("h3", {}, writeHeadline(c)),
      h("p.muted", {}, say(c.summary)),
    ),
    h(
      `div.note.${c.next ? "warn" : "good"}`,
      {},
      drawFacts([
        [t("状态与通知", "Status and notice"), say(c.told.words)],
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
      [t("请求编号", "Request ID"), c.result.request_id ?? "—"],
      [t("申请金额", "Requested amount"), formatMoney(c.amount)],
    ]),
    alone ? drawDetails(c) : h("div", {}, linkPayment(c.payment_id, t("共济人与时间线 →", "Payers and timeline →"))),
    c.missing.map((gap) => drawGap("unknown", gap)),
  );
}

/** @param {api.ClosedRequest} r */
export const drawRequest = (r) =>
  h(
    "article.card.case",
    {},
    h("header", {}, h("span.id", {}, r.result.request_id), h("small", {}, formatTime(r.created))),
    drawResult(r.result),
    h("h3", {}, t("该请求未形成支付，未扣款。", "The request created no payment, so no account was debited.")),
    drawFacts([
      [t("平台", "Platform"), r.platform],
      [t("机构编码", "Institution code"), r.institution],
      [t("账单", "Bill"), r.bill_id],
      [t("原因代码", "Reason code"), r.result.reason ?? "—"],
    ]),
  );
