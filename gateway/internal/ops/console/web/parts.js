// The parts that pages are made of.

import { h } from "./dom.js";
import { hasRole, isForwarded, isOld, nodeAddress, state } from "./state.js";
import { formatSince, formatTime, nameTerm, say, t } from "./words.js";

/** @typedef {import("./dom.js").Child} Child */

/** @param {string} level */
export function nameLevel(level) {
  const names = {
    good: t("正常", "Healthy"),
    warn: t("注意", "Warning"),
    down: t("故障", "Fault"),
    off: t("未开通", "Not enabled"),
  };
  return new Map(Object.entries(names)).get(level) ?? t("未知", "Unknown");
}

/** A level has a shape and a name beside its colour. @param {string} level */
export const drawMark = (level) => h(`span.mark.${level}`, { role: "img", "aria-label": nameLevel(level) });

/** @param {api.Judgement} j */
export function drawJudgement(j) {
  return h(
    "div.judgement",
    {},
    drawMark(j.level),
    h("div", {}, say(j.why), j.since && h("small", {}, formatSince(j.since))),
  );
}

/** The state of a node, with the overview's problems that concern it. @param {api.NodeState} n */
export function drawNodeState({ id, state: own }) {
  const problems = state.overview?.node_problems?.[id] ?? [];
  const others = problems.filter((p) => !own.why.zh.includes(p.why.zh));
  return [drawJudgement(own), h("div.problems", {}, others.map(drawJudgement))];
}

/** The address of a page of the manual. @type {(page: string, anchor?: string) => string} */
export const linkManual = (page, anchor) => `#/manual?page=${page}${anchor ? `&at=${encodeURIComponent(anchor)}` : ""}`;

/** Returns the page and the anchor that a problem names. @type {(manual: string) => [string, string | undefined]} */
export function locateRunbook(manual) {
  const [page = "", anchor] = manual.split("#");
  return [page.startsWith("../") ? page.slice(3) : `operations/${page}`, anchor];
}

/** @param {api.Trouble} trouble */
export function linkRunbook(trouble) {
  const href = linkManual(...locateRunbook(trouble.manual));
  return h("a.button.runbook", { href, "aria-description": say(trouble.title) }, t("处理手册", "Runbook"));
}

/** Shows a text of the node, with links to the pages of the manual that it cites. @param {string} text */
export const drawCited = (text) =>
  text
    .split(/(docs\/[\w/-]+(?:\.zh-CN)?\.md)/)
    .map((part, i) => (i % 2 ? h("a", { href: linkManual(part.slice(5).replace(".zh-CN", "")) }, part) : part));

/** @type {(level: string, ...text: Child[]) => HTMLElement} */
export const drawNote = (level, ...text) =>
  h(
    `div.note.${level}`,
    {},
    text.map((part) => (typeof part === "string" ? drawCited(part) : part)),
  );

/**
 * Says why the user cannot make a call now, or returns "".
 * @param {{ roles?: string[], leaderless?: boolean }} needs
 */
export function explainObstacle({ roles, leaderless }) {
  if (roles && !hasRole(...roles)) {
    const names = roles.map(nameTerm).join(t("或", " or "));
    return t(`仅限${names}执行。`, `This requires the role ${names}.`);
  }
  if (isOld()) return t("本节点无响应，请改用其他节点。", "This node is not responding. Use another node.");
  if (leaderless || state.overview?.leader) return "";
  return t("没有主节点，暂时无法执行。", "This is unavailable while the region has no leader.");
}

/**
 * A button that is disabled if there is an obstacle, and shows it.
 * @type {(name: string, attributes: import("./dom.js").Attributes, label: string, obstacle: string) => HTMLElement}
 */
export const drawGuarded = (name, attributes, label, obstacle) =>
  h(
    "span.guarded",
    {},
    h(name, { type: "button", ...attributes, disabled: !!obstacle, "aria-description": obstacle }, label),
    obstacle && h("small", {}, obstacle),
  );

/** @type {(name: string, text: string) => HTMLElement} */
const drawContactLine = (name, text) =>
  h("div.contact", {}, t(`${name}值班联系方式：`, `Duty contact of ${name}: `), h("b", {}, text));

/** The duty contact of a peer, if it lists one. @param {string | undefined} region */
export function drawContact(region) {
  const peer = state.overview?.neighbours.find((n) => n.region === region);
  return peer?.contact && drawContactLine(peer.name, peer.contact);
}

/** @type {(title: string, ...body: Child[]) => HTMLElement} */
export const drawSection = (title, ...body) => h("section", {}, h("h2", {}, title), body);

/** @param {[string, Child][]} facts */
export function drawFacts(facts) {
  return h(
    "dl.facts",
    {},
    facts.map(([name, value]) => h("div", {}, h("dt", {}, name), h("dd", {}, value))),
  );
}

/** Reports whether the first text in a cell is an amount from formatMoney. @param {HTMLElement | undefined} cell */
function isAmount(cell) {
  const first = cell && document.createTreeWalker(cell, NodeFilter.SHOW_TEXT).nextNode();
  return /^[-+]?¥[\d,]+\.\d\d$/.test(first?.textContent ?? "");
}

/** A column with amounts is right-aligned.
 * @type {(header: string[], rows: Child[][], empty?: string) => HTMLElement} */
export function drawTable(header, rows, empty = t("无", "None")) {
  if (rows.length === 0) return h("p.card.empty", {}, empty);
  const heads = header.map((name) => h("th", { scope: "col" }, name));
  const cells = rows.map((row) => row.map((cell, i) => h("td", { "data-label": header[i] }, h("div", {}, cell))));
  for (const [i, head] of heads.entries()) {
    const column = cells.map((row) => row[i]);
    if (column.some(isAmount)) for (const cell of [head, ...column]) cell?.classList.add("amount");
  }
  const body = cells.map((row) => h("tr", {}, row));
  return h("table.list", {}, h("thead", {}, h("tr", {}, heads)), h("tbody", {}, body));
}

const rowsShown = 20;

/** Shows the first rows, and folds the others.
 * @type {(header: string[], rows: Child[][], empty?: string) => Child} */
export function drawLongTable(header, rows, empty) {
  const more = rows.slice(rowsShown);
  return [
    drawTable(header, rows.slice(0, rowsShown), empty),
    more.length > 0 &&
      h(
        "details",
        {},
        h("summary", {}, t(`另有 ${more.length} 行`, `More rows: ${more.length}`)),
        drawTable(header, more),
      ),
  ];
}

/** @type {(label: string, name: string, more?: import("./dom.js").Attributes) => HTMLElement} */
export function drawField(label, name, more) {
  return h(
    "label",
    {},
    label,
    h("input", { name, autocomplete: "off", spellcheck: "false", maxlength: "200", ...more }),
  );
}

/** @type {(value: string, required?: boolean) => HTMLElement} */
export function drawReason(value, required = true) {
  const placeholder = t("如工单号；勿填个人信息", "Ticket no., no personal data");
  return drawField(t("理由（记入审计日志）", "Reason (recorded in the audit log)"), "reason", {
    value,
    required,
    placeholder,
    pattern: ".*\\S.*",
  });
}

/** @type {(submit: (values: Record<string, string>) => unknown, ...body: Child[]) => HTMLElement} */
export function drawForm(submit, ...body) {
  /** @param {Event} event */
  const onsubmit = (event) => {
    event.preventDefault();
    const data = new FormData(/** @type {HTMLFormElement} */ (event.target));
    submit(Object.fromEntries([...data].map(([name, value]) => [name, String(value).trim()])));
  };
  return h("form.card", { onsubmit }, body);
}

/** @type {(answer: { busy: boolean, error: string, value: unknown }, done?: string) => HTMLElement} */
export function drawProgress(answer, done) {
  const text = answer.busy && !answer.value ? t("查询中…", "Loading…") : done;
  return h("div", { role: "status" }, answer.error ? drawNote("down", answer.error) : text && h("p.muted", {}, text));
}

/** @param {{ as_of: string, stale: boolean }} answer */
export function drawAsOf(answer) {
  const time = formatTime(answer.as_of);
  return answer.stale
    ? drawNote(
        "warn",
        t(
          `主节点未响应：这是本节点截至 ${time} 的数据。`,
          `The leader did not respond. This is the node's own data as of ${time}.`,
        ),
      )
    : h("small", {}, t(`数据截至 ${time}`, `As of ${time}`));
}

/** A command calls the node directly. If its address is not known, the profile supplies one. @param {string} command */
export function fillAddress(command) {
  const o = state.overview;
  const address = isForwarded ? o?.nodes.find((n) => n.id === o.node)?.admin : nodeAddress;
  return command.replaceAll("--admin URL", () => (address ? `--admin ${address}` : ""));
}

/** @param {string} command */
export const drawCommand = (command) => h("code.command", {}, fillAddress(command));

/** @type {(payment: string, text?: string) => HTMLElement} */
export const linkPayment = (payment, text = payment) =>
  h("a.id", { href: `#/find?${new URLSearchParams({ payment })}` }, text);

/**
 * If a proxy's path prefix ends with this node's ID, the other nodes are next to it.
 * @type {(node: api.NodeState, text: string) => Child}
 */
export function linkNode(node, text) {
  const proxied = new URL(nodeAddress).pathname.endsWith(`/${state.overview?.node}`);
  const address = proxied ? nodeAddress.replace(/[^/]+$/, encodeURIComponent(node.id)) : node.admin;
  return /^https?:\/\//.test(address ?? "") && h("a", { href: `${address}/console/${location.hash}` }, text);
}

/** @type {(trouble: api.Trouble, linked?: boolean) => HTMLElement} */
export function drawTrouble(trouble, linked) {
  const title = say(trouble.title);
  return h(
    `article.card.trouble.${trouble.level}`,
    { "data-trouble": trouble.code },
    h(
      "header",
      {},
      drawMark(trouble.level),
      h("h3", {}, title),
      h("small", {}, formatSince(trouble.since)),
      h(
        "div.buttons",
        {},
        linkRunbook(trouble),
        linked && h("a.button", { href: `#/${trouble.page}`, "aria-description": title }, t("去处理", "Open the page")),
      ),
    ),
    drawFacts([
      [t("影响", "Impact"), [say(trouble.means), h("small", {}, trouble.seen)]],
      [t("谁处理", "Owner"), [say(trouble.who), trouble.contacts?.map((c) => drawContactLine(c.name, c.text))]],
      [t("怎么做", "What to do"), [say(trouble.do), trouble.command && drawCommand(trouble.command)]],
    ]),
  );
}
