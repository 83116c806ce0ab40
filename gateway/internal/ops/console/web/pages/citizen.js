// A citizen: grants, wallets, limits and recent payments, as far as this region knows them.

import { Answer, callNode } from "../api.js";
import { h } from "../dom.js";
import { drawHeadlines } from "../headline.js";
import { drawGap, formatPerson, isFrom, linkInquiry, nameInstitution, takeReason } from "../inquiry.js";
import {
  drawAsOf,
  drawFacts,
  drawField,
  drawForm,
  drawGuarded,
  drawLongTable,
  drawNote,
  drawProgress,
  drawReason,
  drawSection,
  drawTable,
  explainObstacle,
} from "../parts.js";
import { readAddress, writeAddress } from "../state.js";
import { formatMoney, formatTime, nameRegion, nameTerm, say, t } from "../words.js";

/** @type {Answer<api.Citizen>} */
const answer = new Answer();
let reason = "";
/** The last search, with the address that it has left. @type {{ values: Record<string, string>, address: string }} */
let last = { values: {}, address: "" };
let formNumber = 0; // a new one drops what was typed

/** @param {Record<string, string>} values */
function submit(values) {
  const of = values.id_number ? undefined : (readAddress().query.get("of") ?? undefined);
  reason = values.reason ?? "";
  writeAddress({ of });
  last = { values, address: location.hash };
  answer.clear();
  answer.take(callNode("POST", "/admin/v1/citizens/search", reason, { id_number: values.id_number, of }));
}

// A person is shown after the form was sent, from a payment's link, and on the way back from one of their payments.
function load() {
  const isBack = location.hash === last.address && answer.value?.payments.payments.some((c) => isFrom(c.payment_id));
  formNumber++;
  answer.clear();
  reason = takeReason();
  if (reason) submit({ reason });
  else if (isBack) submit(last.values);
}

function drawSearch() {
  const of = readAddress().query.get("of");
  const party = of?.startsWith("h-")
    ? t(`留空即为 ${of} 的共济人`, `Empty: the payer of ${of}`)
    : t(`留空即为 ${of} 的使用人`, `Empty: the patient of ${of}`);
  return h(
    "div",
    { id: `search-${formNumber}`, role: "search" },
    drawForm(
      submit,
      h(
        "div.fields",
        {},
        drawField(t("身份证号或其他证件号码", "Identity number, or the number of another document"), "id_number", {
          required: !of,
          placeholder: !!of && party,
        }),
        drawReason(reason),
        drawGuarded("button.primary", { type: "submit" }, t("查看", "Show"), explainObstacle({})),
      ),
    ),
  );
}

/** @param {string} word */
function nameGrantTerm(word) {
  const names = {
    active: t("有效", "active"),
    pending_beneficiary: t("待使用人确认", "waiting for the beneficiary"),
    suspended: t("已暂停", "suspended"),
    revoked: t("已撤销", "revoked"),
    ended: t("已终止", "ended"),
    spouse: t("配偶", "spouse"),
    parent: t("父母", "parent"),
    child: t("子女", "child"),
    sibling: t("兄弟姐妹", "sibling"),
    paternal_grandparent: t("祖父母", "paternal grandparent"),
    maternal_grandparent: t("外祖父母", "maternal grandparent"),
    paternal_grandchild: t("孙子女", "paternal grandchild"),
    maternal_grandchild: t("外孙子女", "maternal grandchild"),
  };
  return new Map(Object.entries(names)).get(word) ?? word;
}

/** @type {(all: string | undefined, left: string | undefined) => string} */
const formatLeft = (all, left) =>
  formatMoney(all) + (left ? t(`，剩余 ${formatMoney(left)}`, `, ${formatMoney(left)} left`) : "");

/** Only the payer's region knows what is left. @param {api.CitizenGrant} g */
const formatWallet = (g) =>
  formatLeft(g.wallet ?? "", g.wallet_left) + (g.wallet_left ? "" : t("，剩余未知", ", remainder unknown"));

/** @param {api.CitizenGrant} g */
const listLimits = (g) =>
  [
    g.per_payment_limit && t("每笔 ", "Per payment ") + formatMoney(g.per_payment_limit),
    g.monthly_limit && t("每月 ", "Per month ") + formatMoney(g.monthly_limit),
    g.annual_limit && t("每年 ", "Per year ") + formatLeft(g.annual_limit, g.annual_left),
    !(g.per_payment_limit || g.monthly_limit || g.annual_limit) && t("未设置", "Not set"),
    g.used && t("本年度已用 ", "Used this year ") + formatMoney(g.used),
  ].filter(Boolean);

/** @param {api.CitizenGrant} g */
const formatValidity = (g) =>
  g.valid_until ? `${g.valid_from} – ${g.valid_until}` : t(`${g.valid_from} 起`, `from ${g.valid_from}`);

/** @param {api.CitizenGrant} g */
const formatRelation = (g) =>
  t(`使用人是共济人的${nameGrantTerm(g.relation)}`, `the beneficiary is the payer's ${nameGrantTerm(g.relation)}`);

/** @type {(title: string, relative: string, grants: api.CitizenGrant[]) => HTMLElement} */
const drawGrants = (title, relative, grants) =>
  drawSection(
    title,
    drawLongTable(
      [relative, t("状态", "Status"), t("钱包", "Wallet"), t("限额", "Limits"), t("当前单笔可用", "Available now")],
      grants.map((g) => [
        [formatPerson(g.relative), h("small", {}, `${nameRegion(g.relative.region)} · ${formatRelation(g)}`)],
        [nameGrantTerm(g.status), h("small", {}, formatValidity(g)), h("small.id", {}, g.grant_id)],
        g.wallet ? formatWallet(g) : t("无，直接从账户扣款", "None: direct debit"),
        listLimits(g).map((text) => h("p", {}, text)),
        [formatMoney(g.available), g.why && h("small", {}, say(g.why))],
      ]),
      t("本统筹区没有此类授权的记录。", "This region knows of no such grant."),
    ),
  );

/** @type {(q: api.CitizenQuota) => [string, string][]} */
const listQuota = (q) => [
  [t(`${q.year} 年度共济额度`, `Quota for ${q.year}`), q.quota],
  [t("已用", "Used"), q.used],
  [t("剩余", "Left"), q.left],
  [t("冻结中", "Held"), q.held],
  [t("门诊现可支付", "Available for an outpatient bill"), q.available],
];

/** @param {api.Findings} found */
const drawPayments = (found) =>
  drawSection(
    t("最近的支付", "Recent payments"),
    found.missing.map((gap) => drawGap("warn", gap)),
    drawTable(
      [t("时间", "Time"), t("就医地与机构", "Region and institution"), t("申请金额", "Requested"), t("结果", "Result")],
      found.payments.map((c) => [
        h("span.time", {}, linkInquiry("find", { payment: c.payment_id }, reason, formatTime(c.created))),
        [nameInstitution(c), h("small", {}, t("使用人 ", "Patient "), formatPerson(c.patient))],
        h("span.time", {}, formatMoney(c.amount)),
        [
          drawHeadlines(c),
          h("small", {}, say((c.money === "none" && c.declined) || c.summary)),
          c.missing.filter((gap) => gap.code === "mask_only").map((gap) => h("small", {}, say(gap.why))),
        ],
      ]),
      t("未找到支付。", "No payment was found."),
    ),
    found.more &&
      h(
        "small",
        {},
        t(
          "只列出最新的支付。更早的请在“查找支付”中按日期查询。",
          "Only the newest payments are listed. For older ones, search by date on the Find a payment page.",
        ),
      ),
  );

/** @param {api.Citizen} c */
const drawCitizen = (c) => [
  h(
    "article.card.citizen",
    {},
    h(
      "header",
      {},
      h("h2", {}, formatPerson(c.person)),
      c.person.region && h("span.tag.unknown", {}, t("参保地：", "Home region: "), nameRegion(c.person.region)),
    ),
    c.quota && drawFacts(listQuota(c.quota).map(([name, amount]) => [name, formatMoney(amount)])),
    c.quota?.why && drawNote("warn", say(c.quota.why)),
    c.unknown &&
      drawNote(
        "unknown",
        h("b", {}, t("本页无法显示的内容", "What this page cannot show")),
        c.unknown.map((words) => h("p", {}, say(words))),
      ),
  ),
  drawPayments(c.payments),
  drawGrants(t("作为使用人获得的授权", "Grants received, as beneficiary"), t("共济人", "Payer"), c.as_beneficiary),
  c.home && drawGrants(t("作为共济人给予的授权", "Grants given, as payer"), t("使用人", "Beneficiary"), c.as_payer),
  drawAsOf({ as_of: c.as_of, stale: c.payments.stale }),
];

/** @type {(kind: string, g: api.CitizenGrant) => (string | undefined)[]} */
const listGrant = (kind, g) => [
  kind,
  g.grant_id,
  formatPerson(g.relative),
  formatValidity(g),
  nameGrantTerm(g.status),
  g.available,
  [g.wallet && t("钱包 ", "Wallet ") + formatWallet(g), ...listLimits(g), g.why && say(g.why)]
    .filter(Boolean)
    .join("; "),
];

/** @param {api.Citizen} c */
const listCitizen = (c) => [
  [t("参保人", "Citizen"), "", formatPerson(c.person), formatTime(c.as_of), "", "", nameRegion(c.person.region)],
  ...[...(c.unknown ?? []), ...c.payments.missing.map((gap) => gap.why)].map((words) => [
    t("说明", "Note"),
    ...Array(5).fill(""),
    say(words),
  ]),
  ...(c.quota ? listQuota(c.quota) : []).map(([name, amount]) => [name, "", "", "", "", amount]),
  ...c.as_beneficiary.map((g) => listGrant(t("获得的授权", "Grant received"), g)),
  ...c.as_payer.map((g) => listGrant(t("给予的授权", "Grant given"), g)),
  ...c.payments.payments.map((p) => [
    t("支付", "Payment"),
    p.payment_id,
    formatPerson(p.patient),
    formatTime(p.created),
    nameTerm(p.status),
    p.amount,
    [nameInstitution(p), say(p.summary), ...p.missing.map((gap) => say(gap.why))].join("; "),
  ]),
];

/** @type {import("../state.js").Page} */
export const citizen = {
  id: "citizen",
  title: () => t("参保人", "Citizen"),
  roles: ["operator", "auditor"],
  answer,
  load,
  draw: () => [drawSearch(), drawProgress(answer), answer.value && drawCitizen(answer.value)],
  listRows: () => [
    [
      t("类型", "Kind"),
      t("编号", "ID"),
      t("人员", "Person"),
      t("时间", "Time"),
      t("状态", "Status"),
      t("申请或可用金额", "Amount requested or available"),
      t("详情", "Details"),
    ],
    ...(answer.value ? listCitizen(answer.value) : []),
  ],
};
