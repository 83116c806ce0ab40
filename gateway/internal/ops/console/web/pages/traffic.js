// Traffic: how many payments the region takes, how many succeed, and why the others do not.

import { Answer, callNode } from "../api.js";
import { drawTimeChart } from "../chart.js";
import { h } from "../dom.js";
import { drawFacts, drawNote, drawProgress, drawSection, drawTable } from "../parts.js";
import { readAddress } from "../state.js";
import { countRequests, drawFigure, drawTodayFigures, drawTodayNotes, findSuccessRate, formatCount } from "../today.js";
import { formatMoney, formatTime, nameRegion, say, t } from "../words.js";

const loadEvery = 3e3;
/** @type {Answer<api.TrafficReport>} */
const answer = new Answer();

const listSpans = () =>
  new Map([
    ["hour", t("1 小时", "Hour")],
    ["day", t("1 天", "Day")],
    ["week", t("1 周", "Week")],
  ]);

function readSpan() {
  const span = readAddress().query.get("span") ?? "";
  return listSpans().has(span) ? span : "hour";
}

const load = () => answer.take(callNode("GET", `/admin/v1/traffic?span=${readSpan()}`));

/** @param {string} outcome */
function nameOutcome(outcome) {
  if (outcome === "failed") return t("故障", "Failed");
  return outcome === "declined" ? t("未受理", "Declined") : t("请求被拒", "Rejected");
}

/** @type {(part: number, all: number) => string} */
const formatShare = (part, all) => `${Math.ceil((1000 * part) / Math.max(all, 1)) / 10}%`;

/** The newest point has not ended, and its first seconds say too little about a rate.
 * @type {(p: api.TrafficPoint, r: api.TrafficReport) => number | null} */
function findApprovalsPerMinute(p, r) {
  const minutes = Math.min(p.minutes, (Date.parse(r.at) - Date.parse(p.at)) / 60e3);
  return minutes < 0.25 ? null : Math.round((10 * p.requests.approved) / minutes) / 10;
}

/** @param {api.TrafficReport} r */
function drawCharts(r) {
  const { points, step_minutes: step } = r.chart;
  /** @typedef {import("../chart.js").Series} Series */
  /** @type {(label: string, color: string, shape: Series["shape"], read: (p: api.TrafficPoint) => number | null) => Series} */
  const plot = (label, color, shape, read) => ({ label, color, shape, values: points.map(read) });
  /** @type {(id: string, title: string, series: Series[], max?: number) => HTMLElement} */
  const draw = (id, title, series, max) =>
    h("div.card", { id }, h("h3", {}, title), drawTimeChart(title, points, series, max));
  /** @type {(name: string) => string} */
  const worst = (name) => (step > 1 ? t(`${name}（最差一分钟）`, `${name} (worst minute)`) : name);
  return [
    draw("chart-approvals", t("每分钟成功请求数", "Approved requests per minute"), [
      plot(t("平均", "Average"), "--accent", "area", (p) => findApprovalsPerMinute(p, r)),
      ...(step > 1 ? [plot(t("最低一分钟", "Lowest minute"), "--warn", "line", (p) => p.lowest_approved)] : []),
    ]),
    draw(
      "chart-failures",
      t("成功率与故障率（%）", "Success rate and failure rate (%)"),
      [
        plot(t("成功率", "Success rate"), "--good", "line", (p) => findSuccessRate(p.requests)),
        plot(worst(t("故障率", "Failure rate")), "--down", "bars", (p) => p.worst_failed_percent || null),
      ],
      105,
    ),
    draw("chart-latency", t("处理耗时（毫秒）", "Latency (ms)"), [
      plot("P50", "--accent", "line", (p) => p.latency.p50_ms || null),
      plot(worst("P99"), "--warn", "line", (p) => p.worst_p99_ms || null),
    ]),
  ];
}

/** @param {api.TrafficReport} r */
function drawPeriod(r) {
  const { span, step_minutes: step, outages } = r.chart;
  const links = [...listSpans()].map(([id, name]) =>
    h("a.button", { href: `#/traffic?span=${id}`, "aria-current": id === span && "true" }, name),
  );
  return drawSection(
    t("趋势", "Over time"),
    h("div.buttons", {}, links, h("small", {}, t(`每个点代表 ${step} 分钟`, `One point covers ${step} min`))),
    h(
      "div",
      {},
      r.chart.counting &&
        drawNote(
          "warn",
          t("本节点仍在统计较早的时段。", "This node is still counting the earlier part of this period."),
        ),
    ),
    drawCharts(r),
    h("h3", {}, t("出现故障的时段", "Minutes with failed requests")),
    h(
      "div",
      { id: "outages" },
      drawTable(
        [t("开始", "From"), t("分钟数", "Minutes"), t("故障", "Failed"), t("全部请求", "All requests")],
        outages.map((o) => [
          formatTime(o.from).slice(5, 16),
          o.minutes,
          formatCount(o.requests.failed),
          formatCount(countRequests(o.requests)),
        ]),
        t("此时段内没有记录到因故障失败的请求。", "No failed request was recorded in this period."),
      ),
    ),
    h(
      "small",
      {},
      t(
        "未到达任何节点的请求无法统计，这类中断表现为成功请求数下降。",
        "Requests that reach no node cannot be counted. Such an outage appears as a drop in approved requests.",
      ),
    ),
  );
}

/** @param {api.TrafficReport} r */
function drawReasons(r) {
  return drawSection(
    t("今天未成功的原因", "Why requests did not succeed today"),
    h(
      "div",
      { id: "reasons" },
      drawTable(
        [t("原因", "Reason"), t("结果", "Outcome"), t("次数", "Requests"), t("占全部请求", "Share")],
        r.reasons.map((x) => [
          [say(x.words), h("small.id", {}, x.code)],
          h(`span.tag.${x.outcome === "failed" ? "down" : "unknown"}`, {}, nameOutcome(x.outcome)),
          formatCount(x.count),
          formatShare(x.count, countRequests(r.today.requests)),
        ]),
      ),
    ),
    h(
      "small",
      {},
      t(
        "未受理：规则或余额不允许。请求被拒：请求有误或不被允许，未生成支付。故障：统筹区、核心系统或主节点不可用。",
        "Declined: the rules or the balance did not allow it. Rejected: the request was invalid or not allowed, and no " +
          "payment was created. Failed: a region, a core system or the leader was unavailable.",
      ),
    ),
  );
}

const nameHere = () => t("对端账户在本区支付", "Paid here by peers' accounts");
const nameElsewhere = () => t("本区账户在对端支付", "Paid elsewhere by our accounts");
const nameEarlierDays = () => t("以往业务日的退费和更正", "Refunds and corrections for earlier days");

/** @param {api.PeerTotals} x */
const drawPeerTotals = (x) => [
  formatMoney(x.paid),
  h(
    "small",
    {},
    t(
      `退费 ${formatMoney(x.refunded)} · 扣款和退费共 ${formatCount(x.movements)} 笔`,
      `Refunded ${formatMoney(x.refunded)} · Captures and refunds: ${formatCount(x.movements)}`,
    ),
  ),
  Number(x.earlier_days) !== 0 && h("small", {}, `${nameEarlierDays()} ${formatMoney(x.earlier_days)}`),
];

/** @param {api.TrafficReport} r */
function drawBusiest(r) {
  return [
    drawSection(
      t("今天业务量最大的对端统筹区", "Busiest peers today"),
      h(
        "div.card",
        { id: "all-peers" },
        drawFacts([
          [t(`${nameHere()}（合计）`, `${nameHere()} (total)`), drawPeerTotals(r.here)],
          [t(`${nameElsewhere()}（合计）`, `${nameElsewhere()} (total)`), drawPeerTotals(r.elsewhere)],
        ]),
      ),
      drawTable(
        [t("对端统筹区", "Peer"), nameHere(), nameElsewhere()],
        r.peers.map((p) => [
          h("a", { href: `#/neighbours?region=${p.region}` }, nameRegion(p.region)),
          drawPeerTotals(p.here),
          drawPeerTotals(p.elsewhere),
        ]),
      ),
    ),
    drawSection(
      t("今天业务量最大的定点机构", "Busiest institutions today"),
      h(
        "div",
        { id: "institutions" },
        drawTable(
          [t("机构", "Institution"), t("支付笔数", "Payments"), t("支付金额", "Paid"), t("退费金额", "Refunded")],
          r.institutions.map((x) => [
            [x.name, h(x.name ? "small.id" : "span.id", {}, x.code)],
            formatCount(x.payments),
            formatMoney(x.paid),
            formatMoney(x.refunded),
          ]),
        ),
      ),
    ),
  ];
}

/** @param {api.TrafficReport} r */
function drawReport(r) {
  const { p50_ms: p50, p90_ms: p90, p99_ms: p99 } = r.latency;
  return [
    drawSection(
      t(`今天（${r.today.day}）`, `Today (${r.today.day})`),
      drawTodayNotes(r.today),
      h(
        "div.tiles",
        {},
        drawTodayFigures(r.today),
        drawFigure(
          "today-latency",
          t("处理耗时 P50（近似）", "Latency P50 (approx.)"),
          p50 ? `${formatCount(p50)} ms` : "—",
          p50 > 0 && `P90 ${formatCount(p90)} ms · P99 ${formatCount(p99)} ms`,
        ),
      ),
      h(
        "small",
        {},
        t(
          `笔数和金额取自各平台的日对账单，截至 ${formatTime(r.state_at)}。成功率按请求计，含冻结后又取消的支付。`,
          `The count and the amount come from the daily bills of all platforms as of ${formatTime(r.state_at)}. ` +
            "The success rate counts requests, and a payment that was held and then canceled counts as approved.",
        ),
      ),
    ),
    drawPeriod(r),
    drawReasons(r),
    drawBusiest(r),
  ];
}

/** One row has one value, so that the tables fit into one file and can be filtered. @param {api.TrafficReport} r */
function listReportRows(r) {
  /** @type {(part: string, code: string, name: string, values: [string, string | number | null][]) => (string | number)[][]} */
  const rows = (part, code, name, values) => values.map(([figure, value]) => [part, code, name, figure, value ?? ""]);
  /** @type {(o: api.Outcomes, l: api.Latency) => [string, number | null][]} */
  const results = (o, l) => [
    [t("成功", "Approved"), o.approved],
    [nameOutcome("declined"), o.declined],
    [nameOutcome("rejected"), o.rejected],
    [nameOutcome("failed"), o.failed],
    [t("成功率（%）", "Success rate (%)"), findSuccessRate(o)],
    ["P50 (ms)", l.p50_ms || null],
    ["P90 (ms)", l.p90_ms || null],
    ["P99 (ms)", l.p99_ms || null],
  ];
  const [count, paid, refunded] = [t("支付笔数", "Payments"), t("支付金额", "Paid"), t("退费金额", "Refunded")];
  /** @type {(part: string, code: string, name: string, x: api.PeerTotals) => (string | number)[][]} */
  const peer = (part, code, name, x) =>
    rows(part, code, name, [
      [t("扣款和退费笔数", "Captures and refunds"), x.movements],
      [paid, x.paid],
      [refunded, x.refunded],
      [nameEarlierDays(), Number(x.earlier_days)],
    ]);
  const { today, chart } = r;
  const partial = today.counting || today.incomplete || today.missing_nodes || chart.counting;
  return [
    ...rows(t("今天", "Today"), today.day, "", [
      [t("数据完整", "Complete"), partial ? t("否", "No") : t("是", "Yes")],
      [count, today.payments],
      [paid, today.paid],
      [t("退费笔数", "Refunds"), today.refunds],
      [refunded, today.refunded],
      ...results(today.requests, r.latency),
    ]),
    ...r.reasons.flatMap((x) => rows(t("原因", "Reason"), x.code, say(x.words), [[nameOutcome(x.outcome), x.count]])),
    ...[{ ...r, region: "" }, ...r.peers].flatMap((p) => {
      const name = p.region ? nameRegion(p.region) : t("全部对端统筹区", "All peers");
      return [...peer(nameHere(), p.region, name, p.here), ...peer(nameElsewhere(), p.region, name, p.elsewhere)];
    }),
    ...r.institutions.flatMap((x) =>
      rows(t("机构", "Institution"), x.code, x.name ?? "", [
        [count, x.payments],
        [paid, x.paid],
        [refunded, x.refunded],
      ]),
    ),
    ...chart.points.flatMap((p) =>
      rows(t("趋势", "Over time"), formatTime(p.at), `${p.minutes} ${t("分钟", "min")}`, [
        ...results(p.requests, p.latency),
        [t("最低一分钟的成功请求数", "Approved in the lowest minute"), p.lowest_approved],
        [t("最差一分钟的故障率（%）", "Failure rate in the worst minute (%)"), p.worst_failed_percent],
      ]),
    ),
  ];
}

/** @type {import("../state.js").Page} */
export const traffic = {
  id: "traffic",
  title: () => t("业务量", "Traffic"),
  answer,
  load,
  follow: () => !answer.busy && Date.now() - answer.received > loadEvery && load(),
  draw: () => [drawProgress(answer), answer.value && drawReport(answer.value)],
  listRows: () => [
    [t("类别", "Section"), t("代码或时间", "Code or time"), t("名称", "Name"), t("指标", "Figure"), t("数值", "Value")],
    ...(answer.value ? listReportRows(answer.value) : []),
  ],
};
