// Today's totals, which Overview and Traffic both show.

import { h } from "./dom.js";
import { drawNote } from "./parts.js";
import { formatMoney, t } from "./words.js";

/** @param {number} n */
export const formatCount = (n) => n.toLocaleString("en-US");

/** @param {api.Outcomes} o */
export const countRequests = (o) => o.approved + o.declined + o.rejected + o.failed;

/** It is rounded down, so that 100 means all. @param {api.Outcomes} o */
export const findSuccessRate = (o) =>
  countRequests(o) > 0 ? Math.floor((10000 * o.approved) / countRequests(o)) / 100 : null;

/** @type {(id: string, name: string, value: string, detail: import("./dom.js").Child) => HTMLElement} */
export const drawFigure = (id, name, value, detail) =>
  h("div.card.figure", { id }, h("span.muted", {}, name), h("b", {}, value), h("small", {}, detail));

/** @param {api.Today} today */
export function drawTodayFigures(today) {
  const r = today.requests;
  const rate = findSuccessRate(r);
  const [all, approved, failed] = [countRequests(r), r.approved, r.failed].map(formatCount);
  const least = today.counting ? "≥ " : "";
  return [
    drawFigure(
      "today-count",
      t("支付笔数", "Payments"),
      least + formatCount(today.payments),
      t("本区为就医地，已扣款", "Captured for bills in this region"),
    ),
    drawFigure(
      "today-sum",
      t("支付金额", "Amount paid"),
      least + formatMoney(today.paid),
      t(
        `退费 ${formatCount(today.refunds)} 笔，${formatMoney(today.refunded)}（未扣除）`,
        `Refunds: ${formatCount(today.refunds)}, ${formatMoney(today.refunded)} (not deducted)`,
      ),
    ),
    drawFigure("today-rate", t("成功率", "Success rate"), rate === null ? "—" : `${rate}%`, [
      t(`${all} 次请求中 ${approved} 次成功`, `${approved} of ${all} requests approved`),
      r.failed > 0 && h("span.tag.down", {}, t(`${failed} 次因故障失败`, `${failed} failed`)),
    ]),
  ];
}

/** Says why the totals are not exact. @param {api.Today} today */
export function drawTodayNotes(today) {
  const missing = today.missing_nodes?.join(", ");
  const notes = [
    today.counting &&
      t(
        "本节点仍在统计今天的支付，数字尚不完整。",
        "This node is still counting today's payments. The totals are too low.",
      ),
    today.incomplete &&
      t(
        "今天发生过灾后恢复，或升级尚未完成，可能缺少部分支付。",
        "Some payments may be missing, because the region was restored today or is being upgraded.",
      ),
    missing &&
      t(
        `节点 ${missing} 未报告其拒绝的请求，成功率可能偏高。笔数和金额不受影响。`,
        `The success rate may be too high, because the requests rejected by ${missing} are unknown. ` +
          "The count and the amount are not affected.",
      ),
  ];
  return h(
    "div.stack",
    {},
    notes.map((note) => note && drawNote("warn", note)),
  );
}
