// Buttons that change something. Each says first what will happen, and asks for the reason.

import { callNode, explainRefusal } from "./api.js";
import { h } from "./dom.js";
import { drawCommand, drawForm, drawGuarded, drawNote, drawReason, explainObstacle } from "./parts.js";
import { state } from "./state.js";
import { formatTime, say, t } from "./words.js";

/**
 * @typedef {object} Act
 * @property {string} name
 * @property {string} label
 * @property {string} subject
 * @property {string} effect
 * @property {string} path
 * @property {string} [method]
 * @property {string} [body] JSON
 * @property {boolean} [two] a second person must approve it
 * @property {string} [role] that it requires; without: operator
 * @property {boolean} [leaderless] it works without a leader
 * @property {() => void} [done] is called when the node has accepted it
 * @property {string} [obstacle] why it is unavailable, apart from the role and the leader
 */

/** @param {Act} act */
const isDecision = (act) => act.name === "approve" || act.name === "reject";

/** The overview lists a new approval request within this time. */
const listedWithin = 5e3;
/** When this tab has made an approval request, by its path. @type {Map<string, number>} */
const requested = new Map();

export const sayRequested = () =>
  t("已提请复核，等待另一人批准或驳回。", "The request is waiting for another person's decision.");

/** Says that a call to this path is waiting for approval, or returns "". @param {string} path */
function explainRequested(path) {
  const isWaiting = state.overview?.requested?.includes(path) || Date.now() - (requested.get(path) ?? 0) < listedWithin;
  return isWaiting ? sayRequested() : "";
}

/** @param {Act} act */
export function drawAct(act) {
  const obstacle =
    explainObstacle({ roles: [act.role ?? "operator"], leaderless: act.leaderless }) ||
    act.obstacle ||
    (act.body ? "" : explainRequested(act.path)); // with a body, the path does not say what was requested
  const attributes = { "data-act": act.name, title: act.subject, onclick: () => confirmAct(act) };
  return drawGuarded("button", attributes, act.label, obstacle);
}

/** @type {(step: api.Step, subject: string) => HTMLElement} */
export function drawOffers(step, subject) {
  const effects = new Map([
    [
      "force_release",
      t(
        "就医地可能已完成结算。须先取得对方书面确认；解冻后不可撤销。",
        "The visit region may have settled the bill. Get its written confirmation first, because a release cannot be undone.",
      ),
    ],
    [
      "resolve_alarm",
      say(step.cause) +
        t(
          "关闭告警不会划转任何资金，且无法撤销。请在理由中说明款项是如何处理的。",
          " Resolving the alarm moves no money and cannot be undone. In the reason, describe how the money was handled.",
        ),
    ],
  ]);
  return h(
    "div.buttons",
    {},
    step.offers?.map((o) =>
      drawAct({
        name: o.act,
        label: say(o.label),
        subject,
        effect: effects.get(o.act) ?? say(step.cause),
        path: o.path,
        body: o.body,
        two: o.two_persons,
        role: o.role,
        obstacle:
          o.not_by && o.not_by === state.caller?.operator
            ? t("本人发起的申请须由另一人批准。", "Another person must approve your own request.")
            : "",
      }),
    ),
  );
}

/** @param {api.Step} step */
export const drawSettle = (step) => step.settle && drawCommand(`${step.settle} --admin URL`);

const itemsShown = 5;

/** What an act does, as the gateway derives it from the act's command. @param {api.ActSummary} summary */
export function drawSummary(summary) {
  /** @param {api.Words[]} list */
  const drawList = (list) =>
    h(
      "ul",
      {},
      list.map((words) => h("li", {}, say(words))),
    );
  const items = summary.items ?? [];
  const rest = items.slice(itemsShown);
  return h(
    "div.summary",
    {},
    drawNote("warn", say(summary.irreversible)),
    summary.facts && drawList(summary.facts),
    items.length > 0 && [
      h("b", {}, summary.heading ? say(summary.heading) : t("明细，金额大的在前", "Items, largest first")),
      drawList(items.slice(0, itemsShown)),
    ],
    rest.length > 0 &&
      h("details", {}, h("summary", {}, t(`其余 ${rest.length} 项`, `${rest.length} more`)), drawList(rest)),
    !!summary.more &&
      h(
        "small",
        {},
        t(`另有 ${summary.more} 项，点击“批准”可先查看`, `${summary.more} more, which Approve shows before you decide`),
      ),
  );
}

/** @param {api.Step} step */
export function drawDeadline(step) {
  return [h("span.time", {}, formatTime(step.by)), " ", step.overdue && h("span.tag.down", {}, t("已逾期", "overdue"))];
}

/** @param {Act} act */
async function confirmAct(act) {
  const dialog = /** @type {HTMLDialogElement} */ (
    h("dialog", { "aria-label": act.label, onclose: () => dialog.remove() })
  );
  const failure = h("div", { role: "alert" });
  const content = h("div", {}, h("p.muted", {}, t("正在读取申请内容…", "Loading the request…")));
  const button = h(
    "button.primary",
    { type: "submit", disabled: true },
    act.two ? t("提请复核", "Request approval") : act.label,
  );
  /** @param {Error} error */
  const showFailure = (error) => failure.replaceChildren(drawNote("down", error.message));
  /** @param {Record<string, string>} values */
  const submit = async (values) => {
    button.toggleAttribute("disabled", true);
    failure.replaceChildren(h("p.muted", {}, t("正在提交…", "Submitting…")));
    await performAct(act, values.reason).then(() => dialog.close(), showFailure);
    button.toggleAttribute("disabled", !dialog.open); // a closed dialog stays in the page for a moment
    dispatchEvent(new Event("refresh"));
  };
  dialog.append(
    drawForm(
      submit,
      h("h2", {}, act.label),
      h("p.id", {}, act.subject),
      h("p", {}, act.effect),
      content,
      act.two &&
        drawNote(
          "unknown",
          t("另一名操作员批准后才生效。", "The action takes effect when another operator approves it."),
        ),
      drawReason(""),
      failure,
      h("div.buttons", {}, button, h("button", { type: "button", onclick: () => dialog.close() }, t("取消", "Cancel"))),
    ),
  );
  document.body.append(dialog);
  dialog.showModal();
  await showContent(act, content).then(() => button.toggleAttribute("disabled", false), showFailure);
}

/** A second person sees all that is decided on. @type {(act: Act, into: HTMLElement) => Promise<void>} */
async function showContent(act, into) {
  if (!isDecision(act)) return into.replaceChildren();
  /** @type {api.Act} */
  const stored = await callNode("GET", act.path.replace(/\/\w+$/, "")).finally(() => into.replaceChildren());
  if (stored.summary) into.append(drawSummary(stored.summary));
}

/** @type {(act: Act, reason?: string) => Promise<void>} */
async function performAct(act, reason) {
  const answer = await callNode(act.method ?? "POST", act.path, reason, act.body && JSON.parse(act.body));
  // An approval succeeds even if what was approved is then refused.
  if (isDecision(act) && answer.status >= 400) throw new Error(explainRefusal(answer.result));
  act.done?.();
  let outcome = t("：已执行。", ": done.");
  if (answer?.expires_in_seconds) {
    requested.set(act.path, Date.now());
    outcome = t("：已提交申请。", ": the request was submitted.");
  }
  if (answer?.state === "done" && answer.summary?.only_permits) {
    outcome = t(
      "：申请人再次执行该命令后才会导入。",
      ": nothing is imported until the requester runs the command again.",
    );
  }
  state.notice = act.label + outcome;
  /** @type {api.Words[]} */
  const results = answer?.summary?.result ?? [];
  if (results.length > 0) state.notice += ` ${results.map(say).join(t("；", "; "))}`;
}
