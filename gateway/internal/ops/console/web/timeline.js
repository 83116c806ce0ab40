// A payment's timeline: its business steps, and the protocol messages folded beneath.

import { h } from "./dom.js";
import { formatMoney, formatTime, nameRegion, nameTerm, say, t } from "./words.js";

const levels = new Map([
  ...["captured", "refunded"].map((kind) => /** @type {const} */ ([kind, ".good"])),
  ...["hold_declined", "declined", "expired", "in_doubt", "waiting", "force_released"].map(
    (kind) => /** @type {const} */ ([kind, ".warn"]),
  ),
  ...["capture_failed", "shortfall", "refund_failed"].map((kind) => /** @type {const} */ ([kind, ".down"])),
]);

/** @param {api.TraceEvent} e */
function describeEvent(e) {
  const [, verb, kind = "", peer = ""] = e.what.match(/^(sent|received|receipt for) (\w+) (?:to|from) (\d+)$/) ?? [];
  const [what, who] = [nameTerm(kind), nameRegion(peer)];
  if (verb === "sent") return t(`向 ${who} 发出${what}`, `sent ${what} to ${who}`);
  if (verb === "received") return t(`收到 ${who} 的${what}`, `received ${what} from ${who}`);
  if (verb) return t(`${who} 已签收${what}`, `${who} acknowledged the ${what}`);
  const [thing = "", id] = e.what.split(" ");
  return e.to_state ? `${nameTerm(thing)}${id ? ` #${id.split("-").pop()}` : ""} → ${nameTerm(e.to_state)}` : e.what;
}

/** @param {api.Milestone} m */
const drawMilestone = (m) =>
  h(
    `li${levels.get(m.kind) ?? ""}`,
    { "data-step": m.kind },
    h(
      "div",
      {},
      say(m.what),
      m.why && h("p.muted", {}, say(m.why)),
      h("small", {}, nameRegion(m.region), m.at && ` · ${formatTime(m.at)}`),
    ),
    m.amount && h("b.time", {}, formatMoney(m.amount)),
  );

const drawInvalid = () => h("span.tag.down", {}, t("验签失败", "invalid signature"));

/** @param {api.TraceEvent} e */
const drawEvent = (e) =>
  h(
    e.to_state ? "li" : "li.muted",
    {},
    h("span.time", {}, formatTime(e.time), e.time.match(/\.\d{3}/)?.[0]),
    h("b", {}, nameRegion(e.region)),
    h("span", {}, describeEvent(e), e.verified === false && drawInvalid()),
  );

/** @param {api.Case} c */
export function drawTimeline(c) {
  const events = c.timeline ?? [];
  return [
    h("h3", {}, t("时间线", "Timeline")),
    h("ol.timeline.steps", {}, c.milestones?.map(drawMilestone)),
    h(
      "details",
      { id: "messages" },
      h(
        "summary",
        {},
        t(`协议报文与状态变更（${events.length}）`, `Protocol messages and state changes (${events.length})`),
        events.some((e) => e.verified === false) && drawInvalid(),
      ),
      h(
        "small",
        {},
        t(
          "按因果顺序排列。时间取自各统筹区自己的时钟，可能略有出入。",
          "The order is causal. Each time is from that region's own clock, so times may go backwards.",
        ),
      ),
      h("ol.timeline", {}, events.map(drawEvent)),
    ),
  ];
}

/** Returns the time, region, text and amount of each step and message, for the export. @param {api.Case} c */
export const listTimeline = (c) => [
  ...(c.milestones ?? []).map((m) => [
    formatTime(m.at),
    m.region,
    [say(m.what), m.why && say(m.why)].join(" ").trim(),
    m.amount,
  ]),
  ...(c.timeline ?? []).map((e) => [formatTime(e.time), e.region, describeEvent(e), ""]),
];
