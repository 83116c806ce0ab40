// A citizen's app. It uses only the platform API, and always calls the home region of the phone's owner.

import { h } from "./dom.js";
import * as ui from "./parts.js";
import { newId } from "./platform.js";
import {
  beijingDay,
  beijingTime,
  InputError,
  institutionName,
  money,
  regionName,
  setup,
  t,
  term,
  toFen,
  toYuan,
} from "./words.js";

const people = [...setup.payers, setup.patient];
const limitNames = /** @type {const} */ (["per_payment_limit", "monthly_limit", "annual_limit"]);
const statementDays = 90;
const statementRows = 50;

/** @type {api.Person} */
let owner = setup.payers[0];
const isPayer = () => owner !== setup.patient;

/**
 * The open screen. Its request ID is created with it, so a form that is sent twice takes effect once.
 * @type {{ name: string, requestId: string, grant?: api.Grant, result?: () => string }}
 */
let screen = { name: "home", requestId: newId() };

/**
 * What was last read for this owner.
 * @type {{
 *   grants?: api.Grant[], quota?: api.Quota, commitment?: api.Commitment, statement?: api.Statement, error?: unknown
 * }}
 */
let shown = {};

/** What the user has done, for the guide. */
export const progress = { bound: false, funded: false };

export const pane = new ui.Pane("phone", handleResponse);

/** @type {(name: string, more?: Partial<typeof screen>) => void} */
function open(name, more = {}) {
  screen = { name, requestId: newId(), ...more };
  pane.error = undefined;
  refresh();
}

// Reads

export const refresh = ui.oneAtATime(async () => {
  const [person, target] = [owner, shown];
  try {
    Object.assign(target, await readScreen(person), { error: undefined });
  } catch (error) {
    target.error = error;
  }
  progress.bound ||= Boolean(target.grants?.length);
  progress.funded ||= Boolean(target.grants?.some((g) => g.limit_left !== "0.00"));
});

/** @param {api.Person} person */
async function readScreen(person) {
  const { api } = pane;
  const home = person.region;
  if (screen.name === "statement") {
    const role = isPayer() ? "payer" : "beneficiary";
    const period = { from: beijingDay(statementDays), to: beijingDay() };
    const query = { person, role, ...period, view: "rows", limit: statementRows, allow_missing: !isPayer() };
    return { statement: await api.read(home, "/v1/statements", query) };
  }
  if (screen.name.startsWith("bind")) return { commitment: await api.read(home, "/v1/commitment") };
  // A beneficiary sees what the wallets have left, but never a payer's balance.
  if (!isPayer())
    return { grants: (await api.read(home, "/v1/beneficiaries/summary", { beneficiary: person })).grants };
  const quota = await api.read(home, "/v1/quotas", { person });
  /** @type {api.Grant[]} */
  const grants = [];
  let cursor;
  do {
    /** @type {{ grants: api.Grant[], next_cursor?: string }} */
    const page = await api.read(home, "/v1/grants/search", { payer: person, cursor });
    grants.push(...page.grants.filter((g) => !["revoked", "ended"].includes(g.status)));
    cursor = page.next_cursor;
  } while (cursor);
  return { quota, grants };
}

// Writes

/** @type {(method: string, path: string, body: object) => import("./platform.js").Request} */
const request = (method, path, body) => ({
  region: owner.region,
  method,
  path,
  body: { request_id: screen.requestId, ...body },
});

/** @param {api.Commitment} commitment */
function bind({ version, digest }) {
  pane.write("bind", () =>
    request("POST", "/v1/grants", {
      payer: owner,
      beneficiary: ui.readPerson("relative"),
      relation: ui.readField("relation"),
      funding: ui.readField("funding"),
      channel: "national_app",
      consent: { version, digest, signature: btoa("synthetic consent") }, // a real app signs after a face check
      proofs: [],
      valid_from: beijingDay(),
    }),
  );
}

/**
 * An external core system may need time to hold the amount. The top-up is `requested` until then.
 * @param {api.Grant} grant
 */
function topUp(grant) {
  pane.write("top-up", () => {
    const fen = toFen(ui.readField("top-up"));
    if (fen === 0) throw new InputError("金额必须大于零。", "The amount must be more than zero.");
    const path = `/v1/grants/${grant.grant_id}/top-ups`;
    return { ...request("POST", path, { amount: toYuan(fen) }), repeatWhile: "requested" };
  });
}

/** @param {api.Grant} grant */
function setLimits(grant) {
  pane.write("limits", () => {
    const given = limitNames.filter(ui.readField).map((name) => [name, toYuan(toFen(ui.readField(name)))]);
    const remove = limitNames.filter((name) => !ui.readField(name));
    const changes = { ...Object.fromEntries(given), remove: remove.length > 0 ? remove : undefined };
    return request("PATCH", `/v1/grants/${grant.grant_id}`, changes);
  });
}

/** @param {api.Grant} grant */
function unbind(grant) {
  const path = `/v1/grants/${grant.grant_id}?request_id=${screen.requestId}`;
  pane.write("unbind", () => ({ region: owner.region, method: "DELETE", path }));
}

/** @param {api.Grant} grant */
function useFirst(grant) {
  const grants = [grant, ...(shown.grants ?? []).filter((g) => g !== grant)].map((g) => g.grant_id);
  pane.write("order", () => request("PUT", "/v1/beneficiaries/order", { beneficiary: owner, grants }));
}

/** @type {(action: string, response: api.Grant & api.TopUp) => void} */
function handleResponse(action, response) {
  if (action === "bind") {
    progress.bound = true;
    open("result", { grant: response, result: () => t("绑定成功", "Your relative is bound") });
  } else if (action === "top-up" && response.status === "done") {
    const amount = money(response.amount);
    open("result", { result: () => t(`已追加 ${amount}`, `${amount} is in the wallet`) });
  } else {
    open("home");
    if (response.status !== "failed") return;
    const cause = term(response.code ?? "failed"); // the request ID is used up, so another try needs a new form
    pane.error = { problem: { detail_zh: `追加失败：${cause}。`, detail: `The top-up failed: ${cause}.` } };
  }
}

// Screens

function openBinding() {
  ui.fillPerson("relative", setup.patient);
  Object.assign(ui.fields, { relation: "parent", funding: "virtual_limit" });
  open("bind-1");
}

/** @param {api.Grant} grant */
function openTopUp(grant) {
  ui.fields["top-up"] = "1000.00";
  open("top-up", { grant });
}

/** @param {api.Grant} grant */
function openLimits(grant) {
  for (const name of limitNames) ui.fields[name] = grant[name] ?? "";
  open("limits", { grant });
}

/** @param {api.Grant} grant */
const drawTerms = (grant) => [
  grant.funding === "virtual_limit" && ui.line(t("钱包剩余", "Left in the wallet"), money(grant.limit_left), ".left"),
  limitNames.map((name) => grant[name] && ui.line(term(name), money(grant[name]), ".minor")),
  grant.reason && h("small", {}, t(grant.reason.message_zh, grant.reason.message)),
];

/** @type {(grant: api.Grant, i: number) => HTMLElement} */
const drawRelative = (grant, i) =>
  h(
    "article.card",
    {},
    ui.line(h("h4", {}, ui.personName(grant.beneficiary)), h("span.badge", {}, term(grant.funding))),
    drawTerms(grant),
    h(
      "div.actions",
      {},
      grant.funding === "virtual_limit" &&
        ui.button(`top-up-${i}`, t("追加额度", "Top up"), () => openTopUp(grant), ".primary"),
      ui.button(`limits-${i}`, t("限额", "Limits"), () => openLimits(grant)),
      ui.button(`unbind-${i}`, t("解绑", "Unbind"), () => open("unbind", { grant })),
    ),
  );

function drawPayerHome() {
  const { quota, grants } = shown;
  const none = grants?.length === 0;
  return [
    h(
      "div.account",
      {},
      h("small", {}, t("个人账户余额", "Personal account balance")),
      h("strong", {}, money(quota?.balance)),
      ui.line(t("其中已冻结", "Of which held"), money(quota?.held)),
      ui.line(t("年度共济额度剩余", "Annual quota left"), money(quota?.left)),
    ),
    h("h3", {}, t("我的家人", "My family")),
    grants?.map(drawRelative),
    none &&
      h("p.empty", {}, t("绑定家人后，家人就医即可使用您的账户。", "Bind a relative to pay their medical bills.")),
    ui.button("bind", t("绑定家人", "Bind a relative"), openBinding, none ? ".primary" : ""),
  ];
}

function drawPatientHome() {
  const drawPayer = (/** @type {api.Grant} */ grant, /** @type {number} */ i) =>
    h(
      "article.card",
      {},
      ui.line(h("h4", {}, `${i + 1}. ${ui.personName(grant.payer)}`), h("span.badge", {}, term(grant.funding))),
      drawTerms(grant),
      i > 0 && ui.button(`first-${i}`, t("优先使用", "Use first"), () => useFirst(grant)),
    );
  return [
    h("h3", {}, t("谁为我支付", "Who pays for me")),
    h(
      "small",
      {},
      t("按以下顺序扣款，不足部分用现金支付。", "Payers are used in this order. The rest is due in cash."),
    ),
    shown.grants?.map(drawPayer),
    shown.grants?.length === 0 &&
      h(
        "p.empty",
        {},
        t("还没有人绑定您。请切换到子女的手机。", "Nobody has bound you yet. Switch to a child's phone."),
      ),
  ];
}

/** @param {number} step */
function drawBinding(step) {
  const names = [t("家人", "Relative"), t("方式", "Funding"), t("承诺", "Consent")];
  const next = () => {
    ui.readPerson("relative"); // throws if the number is invalid
    screen.name = `bind-${step + 1}`;
  };
  const { commitment } = shown;
  const relations = ["parent", "spouse", "child", "sibling"];
  const fundingHelp =
    ui.readField("funding") === "balance"
      ? t("家人就医时，直接从您的个人账户扣款。", "Each bill is paid directly from your personal account.")
      : t(
          "家人只能使用您追加到钱包的金额，解绑后余额退回。",
          "Your relative can spend only what you put in the wallet. The rest returns when you unbind.",
        );
  const forms = [
    () =>
      pane.form(
        "bind-1",
        t("下一步", "Next"),
        next,
        ui.personInputs("relative"),
        ui.select("relation", t("对方是我的", "This person is my"), relations),
      ),
    () =>
      pane.form(
        "bind-2",
        t("下一步", "Next"),
        next,
        ui.select("funding", t("共济方式", "Funding"), ["virtual_limit", "balance"]),
        h("p.quote", {}, fundingHelp),
      ),
    () =>
      commitment &&
      pane.form(
        "bind-3",
        t("同意并绑定", "Agree and bind"),
        () => bind(commitment),
        ui.line(t("使用人", "Beneficiary"), ui.personName(ui.readPerson("relative"))),
        h("p.quote", {}, t(commitment.text_zh, commitment.text)),
      ),
  ];
  const back = () => open(step > 1 ? `bind-${step - 1}` : "home");
  return [
    drawTitle(t("绑定家人", "Bind a relative"), back),
    h(
      "ol.steps",
      {},
      names.map((name, i) => h(i < step ? "li.reached" : "li", {}, `${i + 1} ${name}`)),
    ),
    forms[step - 1]?.(),
  ];
}

/** @type {(title: string, back?: () => unknown) => HTMLElement} */
const drawTitle = (title, back = () => open("home")) =>
  h("div.title", {}, h("h3", {}, title), ui.button("back", t("返回", "Back"), back, ".link"));

/** @param {api.Grant} grant */
function drawGrantForm(grant) {
  const relative = ui.line(t("使用人", "Beneficiary"), ui.personName(grant.beneficiary));
  if (screen.name === "top-up") {
    const help = t("该金额在您的账户中冻结，留给家人使用。", "The amount is held in your account for your relative.");
    return [
      drawTitle(term("top_up")),
      pane.form(
        "top-up",
        t("确认追加", "Top up"),
        () => topUp(grant),
        relative,
        ui.amountInput("top-up", t("金额（元）", "Amount (yuan)")),
        h("small", {}, help),
      ),
    ];
  }
  if (screen.name === "limits") {
    const inputs = limitNames.map((name) => ui.amountInput(name, term(name), true));
    return [
      drawTitle(t("设置限额", "Set limits")),
      pane.form("limits", t("保存", "Save"), () => setLimits(grant), relative, inputs),
    ];
  }
  const help = t(
    "解绑会撤销授权，钱包余额退回您的账户。",
    "Unbinding revokes the grant. Unused money returns to your account.",
  );
  return [
    drawTitle(t("解绑", "Unbind")),
    pane.form("unbind", t("确认解绑", "Unbind"), () => unbind(grant), relative, h("p.quote", {}, help)),
  ];
}

function drawResult() {
  const { grant, result } = screen;
  const wallet = grant?.funding === "virtual_limit";
  return [
    h("div.result", { role: "status" }, h("h3", {}, result?.())),
    wallet && ui.button("top-up-now", t("追加额度", "Top up the wallet"), () => openTopUp(grant), ".primary"),
    ui.button("finish", t("完成", "Done"), () => open("home")),
  ];
}

/** @param {api.Row} row */
function drawRow(row) {
  const refunded =
    row.refunded && row.refunded !== "0.00" && t(`已退费 ${money(row.refunded)}`, `${money(row.refunded)} refunded`);
  const details = [beijingTime(row.time).slice(5, 16), ...row.shares.map((s) => s.counterparty.name)];
  return ui.line(
    [row.institution ? institutionName(row.institution.code) : term(row.kind), h("small", {}, details.join(" · "))],
    [money(row.amount), h("small", {}, refunded || term(row.status))],
    ".row",
  );
}

function drawStatement() {
  const { rows = [], missing = [], next_cursor } = shown.statement ?? {};
  const absent = missing.map(regionName).join(", ");
  return [
    h("h3", {}, t(`近 ${statementDays} 天的明细`, `The last ${statementDays} days`)),
    absent &&
      h(
        "p.note.warn",
        {},
        t(`${absent}无响应，明细不完整。`, `The statement is incomplete, because ${absent} did not respond.`),
      ),
    h("div.rows", {}, rows.filter((row) => ["payment", "top_up", "wallet_return"].includes(row.kind)).map(drawRow)),
    shown.statement && rows.length === 0 && h("p.empty", {}, t("暂无记录。", "There are no entries yet.")),
    next_cursor &&
      h("small", {}, t(`仅显示最新的 ${statementRows} 条。`, `Only the newest ${statementRows} entries are shown.`)),
  ];
}

function drawScreen() {
  if (screen.name === "result") return drawResult();
  if (screen.name === "statement") return drawStatement();
  if (screen.name.startsWith("bind")) return drawBinding(Number(screen.name.at(-1)));
  if (screen.grant) return drawGrantForm(screen.grant);
  return isPayer() ? drawPayerHome() : drawPatientHome();
}

/** @type {(person: api.Person, i: number) => HTMLElement} */
function drawOwner(person, i) {
  const roles = [t("子女", "Child"), t("母亲", "Mother")];
  const choose = () => {
    owner = person;
    shown = {};
    open("home");
  };
  const label = [
    person.name,
    h("small", {}, `${roles[Number(person === setup.patient)]} · ${regionName(person.region)}`),
  ];
  return ui.button(`owner-${i}`, label, choose, person === owner ? ".chosen" : "");
}

export function draw() {
  const tab = (/** @type {string} */ name, /** @type {string} */ label) =>
    ui.button(
      `tab-${name}`,
      label,
      () => open(name),
      (screen.name === "statement") === (name === "statement") ? ".chosen" : "",
    );
  return h(
    "section",
    { id: "phone" },
    ui.drawHeading(
      "phone",
      t("参保人的手机", "A citizen's phone"),
      t("一家三口，在三地参保。", "One family, insured in three regions."),
      () => pane.api.calls,
    ),
    h(
      "div.device",
      {},
      pane.drawBody(
        h("div.owners", {}, people.map(drawOwner)),
        h("div.screen", {}, Boolean(shown.error) && h("p.note.warn", {}, ui.explain(shown.error)), drawScreen()),
        h("div.tabs", {}, tab("home", t("首页", "Home")), tab("statement", t("明细", "Statement"))),
      ),
    ),
  );
}
