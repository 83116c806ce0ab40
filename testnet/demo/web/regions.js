// The three regions: their nodes, and the messages of the cashier's payment. Each arrow comes from the payment's trace,
// which the regions build from the signed messages that they have stored.

import { currentPayment, regionOf } from "./cashier.js";
import { h } from "./dom.js";
import * as ui from "./parts.js";
import { Platform } from "./platform.js";
import { clock, regionName, setup, t, term } from "./words.js";

const controlsMax = 20;
const api = new Platform("regions", setup.regions, ui.redraw);

/** @type {api.NodeState[]} */
let nodes = [];
/** The calls to the demo server, newest first. @type {import("./platform.js").Call[]} */
let controls = [];
/** @type {{ id?: string, version?: string, trace?: api.Trace, stale?: boolean }} */
let traced = {};
/** @type {{ busy?: boolean, failures?: string[], error?: unknown }} */
let check = {};

export const status = { offline: false, stopped: false };

export const refreshNodes = ui.oneAtATime(async () => {
  try {
    const states = await (await fetch("demo/nodes")).json();
    if (states.federation !== setup.federation) location.reload();
    nodes = states.nodes;
    clock.ahead = Date.parse(states.now) - Date.now();
    status.offline = false;
  } catch {
    nodes = [];
    status.offline = true;
  }
});

export const refreshTrace = ui.oneAtATime(async () => {
  const payment = currentPayment();
  if (!payment) return;
  if (traced.id !== payment.payment_id) traced = { id: payment.payment_id };
  // A refund that waits for a region does not change the payment, so the trace is also read again now and then.
  const version = `${JSON.stringify(payment)} ${Math.floor(Date.now() / 3000)}`;
  if (traced.version === version) return;
  try {
    const trace = await api.read(regionOf(payment), `/v1/payments/${payment.payment_id}/trace`);
    Object.assign(traced, { trace, version, stale: false });
  } catch {
    traced.stale = true;
  }
});

/** Calls the demo server. These calls are not part of the gateway's API. @param {string} path */
async function control(path) {
  const time = Date.now();
  const response = await fetch(`demo/${path}`, { method: "POST" });
  const document = await response.json();
  const request = { region: "", method: "POST", path: `/demo/${path}` };
  const attempts = [{ node: "testnet", status: response.status, document }];
  controls = [{ request, attempts, count: 1, write: true, time }, ...controls].slice(0, controlsMax);
  if (!response.ok) throw Object.assign(new Error(document.detail), { problem: document });
  return document;
}

/** @type {(target: string, stop: boolean) => Promise<void>} */
async function setStopped(target, stop) {
  check = {};
  status.stopped ||= stop;
  await control(`${stop ? "stop" : "start"}/${target}`).catch((error) => Object.assign(check, { error }));
  refreshNodes();
}

async function runCheck() {
  if (check.busy) return;
  check = { busy: true };
  try {
    const results = Object.entries(await control("check"));
    check = { failures: results.filter(([, text]) => text !== "ok").map((entry) => entry.join(" ")) };
  } catch (error) {
    check = { error };
  }
  ui.redraw();
}

/** @param {api.NodeState} node */
function drawNode({ id, role, starts_in }) {
  const stopped = starts_in > 0;
  const running = ["leader", "follower", "candidate"].includes(role);
  let [tone, text] = running ? [role === "candidate" ? "warn" : "good", term(role)] : ["warn", t("启动中", "Starting")];
  if (stopped) [tone, text] = running ? ["warn", t("停止中", "Stopping")] : ["down", t("已停止", "Stopped")];
  const label = stopped ? t("启动", "Start") : t("停止", "Stop");
  const toggle = ui.button(`switch-${id}`, label, () => setStopped(id, !stopped), ".link");
  toggle.setAttribute("aria-label", `${label} ${id}`);
  return h(`li.${tone}`, { id: `node-${id}`, "data-role": role, title: id }, h("span", {}, text), toggle);
}

/** @param {api.Region} region */
function drawRegion({ code, nodes: addresses }) {
  const own = nodes.filter((n) => n.id.startsWith(code));
  const stopped = own.filter((n) => n.starts_in > 0);
  const works = own.some((n) => n.role === "leader") && 2 * stopped.length < own.length;
  const start = 2 * stopped.length > own.length;
  const seconds = Math.min(...stopped.map((n) => n.starts_in));
  const address = addresses.find((a) => own.some((n) => n.id === a.id && n.role)) ?? addresses[0];
  let text = works ? t("运行正常", "Available") : t("不可用", "Unavailable");
  if (stopped.length > 0) text = t(`${seconds} 秒后自动启动`, `Restarts in ${seconds} s`);
  return h(
    `div.region${works ? ".good" : ".down"}`,
    { id: `region-${code}` },
    h("h3", {}, regionName(code)),
    h("small", {}, text),
    h("ul", {}, own.map(drawNode)),
    ui.button(`switch-${code}`, start ? t("全部启动", "Start all") : t("全部停止", "Stop all"), () =>
      setStopped(code, !start),
    ),
    h("a", { href: `${address?.admin}/console/`, target: "_blank" }, t("控制台", "Console")),
  );
}

/**
 * Merges the events of one message: the sender records that it was sent and acknowledged, and the receiver that it
 * arrived. A change of state is a row of its own.
 * @param {api.TraceEvent[]} events
 */
function groupEvents(events) {
  /** @type {Map<string, api.TraceEvent[]>} */
  const rows = new Map();
  // Times have milliseconds. Within one of them, a response comes before the change of state that it causes.
  const rank = (/** @type {api.TraceEvent} */ e) => (/^received (\w+_answer|outcome)/.test(e.what) ? 0 : 1);
  for (const event of [...events].sort((a, b) => a.time.localeCompare(b.time) || rank(a) - rank(b))) {
    if (!event.message_id && event.what !== "payment" && event.to_state === "requested") continue;
    const key = event.message_id ?? `${event.region} ${event.what} ${event.to_state}`;
    rows.set(key, [...(rows.get(key) ?? []), event]);
  }
  return [...rows.values()];
}

/** @type {(events: api.TraceEvent[], i: number) => HTMLElement | undefined} */
function drawRow(events, i) {
  const [first] = events;
  if (!first) return undefined;
  const time = first.time.slice(11, 23);
  if (!first.message_id) {
    const subject = first.what.split(" ")[0] ?? "";
    const text = `${subject === "hold" ? t("账户", "Account") : term(subject)} · ${term(first.to_state)}`;
    return h(
      `li.state.lane-${ui.regionCodes.indexOf(first.region)}`,
      { title: `${time} ${first.what}` },
      h("span", {}, text),
    );
  }
  const [from = "", to = ""] = first.message_id.split("/");
  const [a, b] = [ui.regionCodes.indexOf(from), ui.regionCodes.indexOf(to)];
  const signed = events.filter((e) => e.verified !== undefined);
  let [tone, proof] = ["good", t("✓ 已验签", "✓ verified")];
  if (signed.length === 0) [tone, proof] = ["warn", t("等待送达", "awaiting delivery")];
  if (signed.some((e) => !e.verified)) [tone, proof] = ["down", t("验签失败", "signature not valid")];
  const kind = first.what.replace(/^(sent|received|receipt for) /, "").split(" ")[0] ?? "";
  return h(
    `li.message.${tone}.span-${Math.min(a, b)}${Math.max(a, b)}${a > b ? ".back" : ""}`,
    { id: `message-${i}`, title: `${time} ${first.message_id}`, "data-kind": kind },
    h("b", {}, term(kind), h("span.unseen", {}, ` ${regionName(from)} → ${regionName(to)}`)),
    h("i", {}),
    h("small", {}, proof),
  );
}

function drawTrace() {
  const { trace, id, stale } = traced;
  if (!trace) {
    const text = t(
      "结算账单后，这里显示统筹区之间真实传递的签名报文。",
      "Settle a bill to see the signed messages that the regions exchange.",
    );
    return h("p.empty", {}, text);
  }
  const missing = (trace.missing ?? []).map(regionName).join(", ");
  return [
    ui.line(h("h3", {}, t("签名报文", "Signed messages")), h("code", {}, id)),
    stale &&
      h(
        "p.note.warn",
        {},
        t("就医地无响应，以下是之前读取的记录。", "The visit region does not respond. This trace was read earlier."),
      ),
    !stale &&
      missing &&
      h(
        "p.note.warn",
        {},
        t(`${missing}无响应，缺少其记录。`, `The records of ${missing} are missing, because it does not respond.`),
      ),
    h(
      "div.lanes",
      {},
      ui.regionCodes.map((code) => h("span", {}, regionName(code))),
    ),
    h("ol.trace", { id: `trace-${id}`, tabindex: "0" }, groupEvents(trace.events).map(drawRow)),
  ];
}

function drawCheck() {
  const { busy, failures, error } = check;
  if (error) return h("p.note.down", {}, ui.explain(error));
  if (!setup.can_check) return h("small", {}, t("沙箱不支持账务核对。", "A sandbox cannot be checked."));
  if (nodes.some((n) => !n.role || n.starts_in > 0)) {
    return h("small", {}, t("全部节点运行后才能核对账务。", "The accounts can be checked when all nodes are running."));
  }
  return [
    ui.button("check", busy ? t("核对中……", "Checking…") : t("核对三地账务", "Check all accounts"), runCheck),
    failures?.length === 0 && h("span.badge.good", {}, t("十一项检查全部通过", "All eleven checks passed")),
    failures?.map((text) => h("p.note.down", {}, text)),
  ];
}

export function draw() {
  const about = t("停止节点或整个统筹区，观察它如何恢复。", "Stop a node or a whole region, and watch it recover.");
  return h(
    "section",
    { id: "regions" },
    ui.drawHeading("regions", t("三个统筹区", "The three regions"), about, () => [...controls, ...api.calls]),
    h(
      "div.panel",
      {},
      h("div.regions", {}, setup.regions.map(drawRegion)),
      h("div.flow", {}, drawTrace()),
      h("div.check", { role: "status" }, drawCheck()),
    ),
  );
}
