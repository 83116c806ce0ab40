// Neighbours: how each other region answers, and whose fault it is if it does not.

import { drawAct } from "../acts.js";
import { drawChart } from "../chart.js";
import { h } from "../dom.js";
import { drawFacts, drawJudgement } from "../parts.js";
import { readAddress } from "../state.js";
import { formatAgo, say, t } from "../words.js";

const chartsMax = 12; // the others have theirs under their own address

/** @param {number} ms */
const formatAnswer = (ms) => (ms ? `${ms} ms` : t("无数据", "no data"));

/** @type {(n: api.Neighbour) => [string, string][]} */
function listFacts(n) {
  /** @type {Record<string, string>} */
  const words = {
    them: t("对方", "The peer"),
    kafka: "Kafka",
    us: t("我方", "This region"),
    unclear: t("尚不明确", "Not clear"),
    open: t("已开通", "Enabled"),
    paused: t("我方已暂停", "Paused by this region"),
    closed: t("未开通", "Not enabled"),
  };
  return [
    [t("问题在哪一方", "Source of the fault"), words[n.fault ?? ""] ?? "—"],
    [t("最近联络", "Last contact"), formatAgo(n.heard)],
    [t("待确认消息", "Unacknowledged messages"), String(n.waiting)],
    [t("近一小时响应", "Response time, last hour"), formatAnswer(n.traffic.answer_ms)],
    [t("上周同时段", "A week ago"), formatAnswer(n.traffic.last_week_ms)],
    [t("互通", "Payments with this peer"), words[n.pair] ?? n.pair],
  ];
}

const nameDeclines = () => t("近一小时拒绝原因", "Declines, last hour");

/** @param {api.Neighbour} n */
const listDeclines = (n) => n.traffic.declines?.map((d) => `${d.count} × ${say(d.words)}`) ?? [t("无", "None")];

/** @type {(r: { region: string, name: string }, paused: boolean, label: string) => HTMLElement} */
function drawPause(r, paused, label) {
  const subject = `${r.name} ${r.region}`;
  const path = `/admin/v1/pauses/${r.region}`;
  if (paused) {
    return drawAct({
      name: "reopen",
      label: t("恢复支付", "Reopen"),
      subject,
      path: `${path}/reopen`,
      two: true,
      effect: t("重新办理新支付。", "New payments are accepted again."),
    });
  }
  const effect = t(
    "立即拒绝新支付；已开始的和退费照常完成。恢复须两名操作员。",
    "New payments are rejected immediately. Refunds and payments in progress are completed. Reopening requires two operators.",
  );
  return drawAct({ name: "pause", label, subject, path, effect });
}

/** @type {(n: api.Neighbour, place: number) => HTMLElement} */
function drawNeighbour(n, place) {
  return h(
    `article.card.${n.pay.level}`,
    { id: `region-${n.region}` },
    h(
      "header",
      {},
      h("h2", {}, h("a", { href: `#/neighbours?region=${n.region}` }, n.name)),
      h("small", {}, n.region),
      n.pair !== "closed" && drawPause(n, n.pair === "paused", t("暂停互通", "Pause this peer")),
    ),
    drawJudgement(n.pay),
    drawFacts(listFacts(n)),
    drawFacts([[nameDeclines(), listDeclines(n).map((line) => h("div", {}, line))]]),
    place < chartsMax && n.traffic.points && drawChart(n.traffic.points),
  );
}

/** @param {api.Overview} o */
function listShown(o) {
  const named = o.neighbours.filter((n) => n.region === readAddress().query.get("region"));
  return named.length > 0 ? named : o.neighbours;
}

/** @type {import("../state.js").Page} */
export const neighbours = {
  id: "neighbours",
  title: () => t("对端统筹区", "Peers"),
  draw: (o) => [
    h("div.cards.wide", {}, listShown(o).map(drawNeighbour)),
    h(
      "article.card",
      {},
      h(
        "header",
        {},
        h("h2", {}, t("我方", "This region")),
        h("small", {}, o.region),
        drawPause(o, o.paused, t("暂停全区支付", "Pause the whole region")),
      ),
      drawFacts([
        [o.name, drawJudgement(o.pay)],
        ["Kafka", drawJudgement(o.kafka)],
        [t("核心系统", "Core system"), drawJudgement(o.core)],
      ]),
    ),
    h(
      "small",
      {},
      t(
        "响应时间和拒绝原因，统计的是本区向对方申请的冻结。",
        "Response times and declines refer to the holds that this region requested from each peer. ",
      ),
      o.sampled &&
        t("业务量大，每五分钟只统计前 500 笔。", "Only the first 500 payments of every five minutes are counted."),
    ),
  ],
  listRows: (o) => [
    [
      t("地区", "Region"),
      t("状态", "Status"),
      ...o.neighbours
        .slice(0, 1)
        .flatMap(listFacts)
        .map(([name]) => name),
      nameDeclines(),
    ],
    ...listShown(o).map((n) => [
      n.name,
      say(n.pay.why),
      ...listFacts(n).map(([, value]) => value),
      listDeclines(n).join("\n"),
    ]),
  ],
};
