// The newest payments, with which Find a payment opens. Each page is an audited search.

import { Answer, callNode } from "../api.js";
import { h } from "../dom.js";
import { drawHeadlines } from "../headline.js";
import { drawGap, formatPerson, linkInquiry, nameInstitution } from "../inquiry.js";
import { drawAsOf, drawProgress, drawSection, drawTable } from "../parts.js";
import { readAddress } from "../state.js";
import { formatMoney, formatTime, nameTerm, say, t } from "../words.js";

const statuses = ["requested", "held", "capturing", "captured", "declined", "releasing", "released", "expired"];

/** @type {Answer<api.Findings>} */
export const newest = new Answer();

const readFilter = () => readAddress().query.get("list") ?? "all";

/** The reason in the search form, or undefined while another page is shown. */
export function readTypedReason() {
  const field = document.querySelector("#find [role=search] [name=reason]");
  return field instanceof HTMLInputElement ? field.value.trim() : undefined;
}

export function loadNewest() {
  const search = { list: readFilter(), before: readAddress().query.get("before") ?? "" };
  const reason = t("浏览最新支付", "Browsing the newest payments");
  newest.clear();
  return newest.take(callNode("POST", "/admin/v1/payments/search", reason, search));
}

/**
 * A link to the present address loads the list again.
 * @type {(query: Record<string, string>, text: string, current?: boolean) => HTMLElement}
 */
export function linkList(query, text, current) {
  const href = `#/find?${new URLSearchParams(query)}`;
  const onclick = () => {
    if (href === location.hash) dispatchEvent(new Event("refresh"));
  };
  return h("a.button", { href, onclick, "aria-current": current && "true" }, text);
}

function drawFilter() {
  /** @type {(list: string, text: string) => HTMLElement} */
  const draw = (list, text) => linkList({ list }, text, list === readFilter());
  return h(
    "div.buttons",
    { id: "statuses", role: "group", "aria-label": t("按状态筛选", "Filter by status") },
    draw("all", t("全部", "all")),
    statuses.map((status) => draw(status, nameTerm(status))),
  );
}

/** @param {api.Case} c */
const drawRow = (c) => [
  h("span.time", {}, linkInquiry("find", { payment: c.payment_id }, readTypedReason, formatTime(c.created))),
  [nameInstitution(c), h("small.id", {}, c.bill_id)],
  formatPerson(c.patient),
  formatMoney(c.amount),
  [drawHeadlines(c), c.declined && h("small", {}, say(c.declined))],
];

/** @param {api.Findings} found */
function drawReach({ next, back_to, missing }) {
  if (!next) return missing.length === 0 && h("small", {}, t("没有更早的支付。", "There are no older payments."));
  const time = formatTime(back_to);
  return h(
    "div.buttons",
    { id: "older" },
    h("small", {}, t(`本页已查到 ${time}。`, `This page looked back to ${time}.`)),
    linkList({ list: readFilter(), before: next }, t("更早的支付 →", "Older payments →")),
  );
}

/** @param {api.Findings} found */
const drawFound = (found) => [
  found.missing.map((gap) => drawGap("warn", gap)),
  drawTable(
    [
      t("时间", "Time"),
      t("就医地、机构与账单", "Region, institution and bill"),
      t("使用人", "Patient"),
      t("申请金额", "Requested"),
      t("结果", "Result"),
    ],
    found.payments.map(drawRow),
    t("这段时间内没有符合条件的支付。", "No payment in this period matches."),
  ),
  drawReach(found),
  drawAsOf(found),
];

export const drawNewest = () =>
  h(
    "div",
    { id: "newest" },
    drawSection(
      t("最新支付", "Newest payments"),
      h("div.stack", {}, drawFilter(), drawProgress(newest), newest.value && drawFound(newest.value)),
    ),
  );
