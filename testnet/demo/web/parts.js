// What the panes share: forms, buttons, the progress of a write, and the dialog with requests and responses.

import { h } from "./dom.js";
import { NoResponse, Platform, succeeded } from "./platform.js";
import { beijingTime, regionName, setup, t, term, toIdNumber } from "./words.js";

/** @typedef {import("./dom.js").Child} Child */
/** @typedef {import("./platform.js").Call} Call */

export const redraw = () => void dispatchEvent(new Event("redraw"));

/** The values of all form fields, by name. @type {Record<string, string>} */
export const fields = {};

/** @param {string} name */
export const readField = (name) => (fields[name] ?? "").trim();

/** @type {(id: string, label: Child, click: () => unknown, kind?: string) => HTMLElement} */
export function button(id, label, click, kind = "") {
  const onclick = () => {
    click();
    redraw();
  };
  return h(`button${kind}`, { id, type: "button", onclick }, label);
}

/** @type {(name: string, label: string, attributes?: import("./dom.js").Attributes) => HTMLElement} */
export const input = (name, label, attributes = {}) =>
  h("label", {}, h("span", {}, label), h("input", { name, required: true, autocomplete: "off", ...attributes }));

/** @type {(name: string, label: string, optional?: boolean) => HTMLElement} */
export const amountInput = (name, label, optional = false) =>
  input(name, label, { inputmode: "decimal", required: !optional, placeholder: optional && t("不限", "No limit") });

/** @type {(name: string, label: string, values: string[], word?: (value: string) => string) => HTMLElement} */
export function select(name, label, values, word = term) {
  const options = values.map((value) => h("option", { value }, word(value)));
  return h("label", {}, h("span", {}, label), h("select", { name }, options));
}

export const regionCodes = setup.regions.map((r) => r.code);

/** @type {(prefix: string, person: api.Person) => void} */
export function fillPerson(prefix, { name, id_number, region }) {
  Object.assign(fields, { [`${prefix}-name`]: name, [`${prefix}-id`]: id_number, [`${prefix}-region`]: region });
}

/** @type {(prefix: string) => api.Person} */
export const readPerson = (prefix) => ({
  id_type: "01",
  id_number: toIdNumber(readField(`${prefix}-id`)),
  name: readField(`${prefix}-name`),
  region: readField(`${prefix}-region`),
});

/** @param {string} prefix */
export const personInputs = (prefix) => [
  h(
    "div.pair",
    {},
    input(`${prefix}-name`, t("姓名", "Name")),
    select(`${prefix}-region`, t("参保地", "Insured in"), regionCodes, regionName),
  ),
  input(`${prefix}-id`, t("身份证号", "Identity number")),
];

/** @type {(label: Child, value: Child, kind?: string) => HTMLElement} */
export const line = (label, value, kind = "") => h(`div.line${kind}`, {}, h("div", {}, label), h("b", {}, value));

/** The API masks the names of other people. @param {api.Person} person */
export const personName = (person) => `${person.name} · ${regionName(person.region)}`;

/** @param {string} status */
export function badge(status) {
  const good = ["paid", "already_paid", "captured", "done"].includes(status) && ".good";
  const bad =
    ["not_paid", "refund_failed", "declined", "failed", "capture_failed", "expired"].includes(status) && ".down";
  const isUndone = ["reversed", "released"].includes(status);
  return h(`span.badge${good || bad || (isUndone ? "" : ".warn")}`, {}, term(status));
}

/** @param {unknown} error */
export function explain(error) {
  const problem = /** @type {{ problem?: api.Problem }} */ (error).problem;
  if (problem) return t(problem.detail_zh, problem.detail);
  if (error instanceof NoResponse) return t("统筹区暂不可用，正在重试。", "The region is unavailable. Retrying.");
  return String(error);
}

/** A pane that acts as one platform. */
export class Pane {
  /** Whether the saved write is being sent. */
  busy = false;
  /** Why the latest action failed. @type {unknown} */
  error;
  #handle;

  /**
   * @param {string} name
   * @param {(action: string, response: any) => unknown} handle receives the response to each write
   */
  constructor(name, handle) {
    this.name = name;
    this.api = new Platform(`${setup.federation} ${name} write`, setup.regions, redraw);
    this.#handle = handle;
  }

  /**
   * Starts a write, unless another one is open.
   * @param {string} action
   * @param {() => import("./platform.js").Request} build may throw an InputError
   */
  write(action, build) {
    if (this.api.pending) return;
    this.attempt(() => this.api.begin(action, build()));
    this.resume();
  }

  /** Runs a step of a form, and shows its error. @param {() => unknown} step */
  attempt(step) {
    this.error = undefined;
    try {
      step();
    } catch (error) {
      this.error = error;
    }
    redraw();
  }

  /** Sends the saved write, which may be from before a reload. */
  async resume() {
    const action = this.api.pending?.action;
    if (!action || this.busy) return;
    this.busy = true;
    redraw();
    try {
      this.#handle(action, await this.api.finish());
    } catch (error) {
      this.error = error instanceof NoResponse ? undefined : error;
    }
    this.busy = false;
    dispatchEvent(new Event("refresh"));
  }

  /** @type {(id: string, label: string, submit: () => unknown, ...children: Child[]) => HTMLElement} */
  form(id, label, submit, ...children) {
    /** @param {Event} event */
    const onsubmit = (event) => {
      event.preventDefault();
      this.attempt(submit);
    };
    return h("form", { id, onsubmit }, children, h("button.primary", {}, label));
  }

  /** Disables the controls until the outcome of the open write is known. @param {Child[]} children */
  drawBody(...children) {
    return [
      h("div.notes", { role: "status" }, this.#drawProgress()),
      h("fieldset", { disabled: Boolean(this.api.pending) }, children),
    ];
  }

  #drawProgress() {
    if (!this.api.pending) return Boolean(this.error) && h("p.note.down", {}, explain(this.error));
    if (!this.busy) {
      const text = t(
        "结果未知，请求可能已生效。重试使用同一请求编号，不会重复扣款。",
        "The outcome is unknown. A retry uses the same request ID, so nothing is charged twice.",
      );
      const retry = button(`${this.name}-retry`, t("重试", "Retry"), () => this.resume(), ".link");
      return h("p.note.warn", {}, text, " ", retry);
    }
    const call = this.api.calls.find((c) => c.write);
    if (!call || (call.count === 0 && Date.now() - call.time < 500)) return false;
    if (call.count === 0) return h("p.note.warn", {}, t("正在等待响应……", "Waiting for the response…"));
    const text = t(
      `尚无最终结果，正以同一请求编号重试（已尝试 ${call.count} 次）。`,
      `There is no final result yet. Retrying with the same request ID (attempt ${call.count + 1}).`,
    );
    return h("p.note.warn.retrying", {}, text);
  }
}

/** The open dialog shows a copy of the list, so that nothing moves while the user reads. */
const inspector = { calls: /** @type {Call[]} */ ([]), index: 0 };

/** @type {(id: string, title: string, about: string, calls: () => Call[]) => HTMLElement} */
export function drawHeading(id, title, about, calls) {
  const open = () => {
    inspector.calls = [...calls().filter((c) => c.write), ...calls().filter((c) => !c.write)];
    inspector.index = 0;
    document.querySelector("dialog")?.showModal();
  };
  return h(
    "header",
    {},
    h("h2", {}, title),
    button(`${id}-calls`, t("请求与响应", "API calls"), open, ".calls"),
    h("small", {}, about),
  );
}

export function drawInspector() {
  const close = () => document.querySelector("dialog")?.close();
  const current = inspector.calls[inspector.index];
  const list = inspector.calls.map((call, i) =>
    button(
      `call-${i}`,
      [h("b", {}, call.request.method), " ", call.request.path.replace(/\/[a-z]-\d{6}-\w+/, "/…").split("?")[0]],
      () => Object.assign(inspector, { index: i }),
      call === current ? ".chosen" : "",
    ),
  );
  return h(
    "dialog",
    { "aria-labelledby": "inspector-title" },
    h(
      "header",
      {},
      h("h2", { id: "inspector-title" }, t("请求与响应", "Requests and responses")),
      button("close", t("关闭", "Close"), close),
    ),
    current
      ? h("div.inspector", {}, h("nav", {}, list), drawCall(current))
      : h("p.empty", {}, t("尚无请求。", "There are no requests yet.")),
  );
}

/** @param {Call} call */
function drawCall({ request, attempts, time }) {
  const last = attempts.at(-1);
  /** @param {unknown} value */
  const json = (value) => (value ? JSON.stringify(value, null, 2) : "");
  const drawAttempt = (/** @type {import("./platform.js").Attempt} */ a) =>
    h(
      `span.badge${succeeded(a) ? ".good" : ".down"}`,
      {},
      `${a.node} → ${a.status || t("无响应", "no response")}`,
      a.replay && " Idempotent-Replay",
    );
  return h(
    "div.call",
    {},
    h("h3", {}, t("请求", "Request"), h("small", {}, `${regionName(request.region)} ${beijingTime(time).slice(11)}`)),
    h("pre", {}, `${request.method} ${request.path}\n${json(request.body)}`),
    h("h3", {}, t("响应", "Response")),
    h("p.attempts", {}, attempts.map(drawAttempt)),
    h("pre", {}, json(last?.document) || t("尚无响应。", "There is no response yet.")),
  );
}

/**
 * Returns a function that runs a background read. A call during a run schedules one more run.
 * @param {() => Promise<unknown>} read
 */
export function oneAtATime(read) {
  let running = false;
  let wanted = false;
  return async () => {
    wanted = true;
    if (running) return;
    running = true;
    while (wanted) {
      wanted = false;
      await read().catch(reportError);
      redraw();
    }
    running = false;
  };
}
