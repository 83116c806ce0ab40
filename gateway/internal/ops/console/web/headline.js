// The headline of a payment's money: its amount, and what has become of it.

import { h } from "./dom.js";
import { formatMoney, say, t } from "./words.js";

/** @param {string} yuan */
const isZero = (yuan) => Number(yuan) === 0;

/** Adds up what the payers have in some states. @type {(c: api.Case, ...states: string[]) => string} */
function sumPayers(c, ...states) {
  const payers = c.payers.filter((p) => states.includes(p.at_origin || p.at_home));
  const fen = String(payers.reduce((sum, p) => sum + BigInt(p.amount.replace(".", "")), 0n)).padStart(3, "0");
  return `${fen.slice(0, -2)}.${fen.slice(-2)}`;
}

/** Returns an amount, and what has become of it. @type {(c: api.Case) => [string, string]} */
function judgeResult(c) {
  switch (c.status) {
    case "requested":
      return [c.amount, t("已申请，等待冻结", "requested, waiting for a hold")];
    case "held":
      return [sumPayers(c, "placed"), t("已冻结，等待医院确认", "held, waiting for the hospital")];
    case "capturing":
      return [c.amount, t("已申请，正在扣款", "requested, now being debited")];
    case "captured":
      return [c.taken, t("已扣款", "debited")];
    case "declined":
      return [c.amount, t("未受理", "declined")];
    case "releasing":
      return [c.amount, t("未支付，解冻中", "not paid, being released")];
    case "released":
      return [c.amount, t("已取消", "canceled")];
    case "expired":
      return [c.amount, t("已过期，未支付", "expired, not paid")];
  }
  return [c.amount, t("已申请，结果须由就医地确认", "requested, result known only to the visit region")];
}

/** @param {api.Case} c */
export function writeHeadline(c) {
  const [amount, result] = judgeResult(c);
  const [requested, taken, refunded] = [c.amount, c.taken, c.refunded].map(formatMoney);
  return [
    `${formatMoney(amount)} ${result}`,
    amount !== c.amount && t(`申请 ${requested}`, `${requested} requested`),
    c.status !== "captured" && !isZero(c.taken) && t(`已扣 ${taken}`, `${taken} debited`),
    !isZero(c.refunded) && t(`已退 ${refunded}`, `${refunded} refunded`),
  ]
    .filter(Boolean)
    .join(" · ");
}

/** In a list, a final result stands above the state of the money. @param {api.Case} c */
export const drawHeadlines = (c) => [
  c.result?.final && h("b", {}, say(c.result.title)),
  h("div", {}, writeHeadline(c)),
];
