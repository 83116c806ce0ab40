// The session, calls to the node, and its events.

import { nodeAddress, redraw, sessionAddress, state, stored } from "./state.js";
import { t } from "./words.js";

const base = "/admin/v1";
const callWithin = 40e3;
const silenceMax = 15e3;

// The token is the tab's. A new tab of the same node asks the open ones, so that a sent address needs no new code.
const tabs = new BroadcastChannel(`session ${sessionAddress}`);
/** @param {MessageEvent<string>} event a token, or "" to ask for one */
tabs.onmessage = ({ data }) => {
  if (data === "" && state.caller?.operator) tabs.postMessage(stored.get("token"));
  else if (data && !stored.get("token")) {
    stored.set("token", data);
    state.locked = false;
  }
};

/** Trades the code in the address for the session, and takes it out of the address. */
export async function enterSession() {
  const code = location.hash.match(/^#code=(.*)/)?.[1];
  if (code === undefined) return stored.get("left") || tabs.postMessage("");
  history.replaceState(null, "", stored.get("wanted") ?? "#/now");
  try {
    const { token } = await callNode("POST", `${base}/console/sessions`, "", { code });
    stored.set("token", token);
    stored.remove("wanted");
    tabs.postMessage(token);
  } catch {
    state.notice = t(
      "此地址已用过或已过期，请重新获取。",
      "This login address was already used or has expired. Request a new one.",
    );
  }
}

/** Loading the page anew drops whatever it has shown. */
export function dropSession() {
  stored.remove("token");
  if (state.caller) location.reload();
  state.locked = true;
  redraw();
}

function makeHeaders() {
  const token = stored.get("token");
  return new Headers(token ? { Authorization: `Bearer ${token}` } : {});
}

/** @param {string} text a problem document, if it comes from the node */
export function explainRefusal(text) {
  try {
    const problem = JSON.parse(text);
    // An approval request stores its refusal, whose text must therefore stay the same in all releases.
    const report = t("“资金”页面", " the Money page");
    return t(problem.detail_zh, problem.detail)?.replace(/ gateway clearing show(?=[,.，。])/, report) || text;
  } catch {
    return text.slice(0, 200);
  }
}

/**
 * Returns the JSON of the answer, or throws an Error for people.
 * @param {string} method
 * @param {string} path
 * @param {string} [reason]
 * @param {unknown} [body]
 */
export async function callNode(method, path, reason, body) {
  const headers = makeHeaders();
  if (reason) headers.set("Gongji-Reason", encodeURIComponent(reason));
  if (body) headers.set("Content-Type", "application/json");
  const request = {
    method,
    headers,
    body: body ? JSON.stringify(body) : null,
    signal: AbortSignal.timeout(callWithin),
  };
  const response = await fetch(nodeAddress + path, request).catch(() => {
    throw new Error(
      t(
        "节点无响应，结果未知。请先核实，或改用其他节点。",
        "The node did not respond, so the outcome is unknown. Check the result before you retry, or use another node.",
      ),
    );
  });
  const text = await response.text();
  const cause = response.status === 422 ? JSON.parse(text) : undefined; // all that is wrong with a document
  if (!response.ok) throw new Error(explainRefusal(text) || `HTTP ${response.status}`, { cause });
  return text ? JSON.parse(text) : undefined;
}

/**
 * The newest answer to one kind of call.
 * @template T
 */
export class Answer {
  /** @type {T | undefined} */
  value;
  error = "";
  busy = false;
  received = 0;
  #calls = 0;

  clear() {
    this.#calls++;
    this.value = undefined;
    this.error = "";
    this.busy = false;
    this.received = 0;
  }

  /** Says whether it has come and is still wanted. @param {Promise<T>} call */
  async take(call) {
    const number = ++this.#calls;
    this.busy = true;
    redraw();
    const [result] = await Promise.allSettled([call]);
    if (number !== this.#calls) return false;
    this.clear();
    this.received = Date.now();
    if (result.status === "fulfilled") this.value = result.value;
    else this.error = result.reason.message;
    redraw();
    return !this.error;
  }
}

/** Follows the events for ever. A hidden tab lets go, since a browser has only six connections for a node. */
export async function followEvents() {
  for (;;) {
    if (!state.locked && !document.hidden) await readEvents().catch(redraw); // the age of the data shows the failure
    await new Promise((resolve) => {
      setTimeout(resolve, 1000);
      document.onvisibilitychange = resolve;
    });
  }
}

// EventSource cannot send a header, and the token must not stand in a URL.
async function readEvents() {
  const stop = new AbortController();
  const token = stored.get("token");
  let heard = Date.now();
  const guard = setInterval(() => (document.hidden || Date.now() - heard > silenceMax) && stop.abort(), 1000);
  try {
    const response = await fetch(`${nodeAddress}${base}/overview/events`, {
      headers: makeHeaders(),
      signal: stop.signal,
    });
    if (response.status === 401) return token === stored.get("token") && dropSession();
    state.refusal = response.ok ? "" : explainRefusal(await response.text());
    if (!response.ok || !response.body) return;
    const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
    let rest = "";
    for (let part = await reader.read(); !part.done; part = await reader.read()) {
      heard = Date.now();
      const events = (rest + part.value).split("\n\n");
      rest = events.pop() ?? "";
      events.forEach(takeEvent);
    }
  } finally {
    clearInterval(guard);
    stop.abort();
  }
}

/** @param {string} text */
function takeEvent(text) {
  const [, name, data = ""] = text.match(/^event: (\w+)\ndata: (.*)/s) ?? [];
  if (name === "caller") state.caller = JSON.parse(data);
  if (name !== "overview") return;
  const first = !state.overview;
  state.overview = JSON.parse(data);
  state.received = Date.now();
  dispatchEvent(new Event(first ? "refresh" : "overview"));
}
