// Neighbours: how each other region answers, and whose fault it is if it does not.

import { drawAct } from "../acts.js";
import { drawChart } from "../chart.js";
import { h } from "../dom.js";
import {
  drawContact,
  drawFacts,
  drawField,
  drawJudgement,
  drawLongTable,
  drawMark,
  drawSection,
  drawTable,
} from "../parts.js";
import { findWorstLevel, groupByProvince, hasManyPeers, hasProblem, matchesPeer, summarizePeers } from "../peers.js";
import { readAddress, redraw } from "../state.js";
import { formatAgo, say, t } from "../words.js";

const chartsMax = 12; // the others have theirs under their own address
const openProvincesMax = 3; // a search that finds more provinces leaves them folded
let search = ""; // It is not in the address, because an operator might type a person's name here by mistake.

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
    [t("待确认报文", "Unacknowledged messages"), String(n.waiting)],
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
    h("div", {}, drawContact(n.region)),
    drawFacts(listFacts(n)),
    drawFacts([[nameDeclines(), listDeclines(n).map((line) => h("div", {}, line))]]),
    place < chartsMax && n.traffic.points && drawChart(n.traffic.points),
  );
}

/** @param {api.Overview} o */
const findNamed = (o) => o.neighbours.find((n) => n.region === readAddress().query.get("region"));

/** @param {api.Overview} o */
function listShown(o) {
  const named = findNamed(o);
  return named ? [named] : o.neighbours.filter((n) => matchesPeer(n, search));
}

const listHeader = () => [
  t("统筹区", "Peer"),
  t("状态", "Status"),
  t("最近联络", "Last contact"),
  t("待确认报文", "Unacknowledged"),
  t("近一小时响应", "Response time"),
];

/** @param {api.Neighbour} n */
const drawRow = (n) => [
  [
    h("a", { href: `#/neighbours?region=${n.region}` }, n.name),
    h("small", {}, n.region, n.province && ` · ${say(n.province)}`),
  ],
  [drawJudgement(n.pay), hasProblem(n) && drawContact(n.region)],
  formatAgo(n.heard),
  String(n.waiting),
  formatAnswer(n.traffic.answer_ms),
];

/** @param {api.Neighbour[]} peers */
function drawProvinces(peers) {
  const groups = groupByProvince(peers);
  const few = groups.length <= openProvincesMax;
  return groups.map(([code, members]) => {
    const id = `province-${code}${few ? "-found" : ""}`;
    const open = document.getElementById(id)?.hasAttribute("open") ?? few;
    return h(
      "details.province",
      { id, open, ontoggle: redraw },
      h(
        "summary",
        {},
        drawMark(findWorstLevel(members)),
        h("b", {}, members[0]?.province ? say(members[0].province) : code),
        h("small", {}, summarizePeers(members)),
      ),
      open && drawTable(listHeader(), members.map(drawRow)), // hidden rows would slow down every redraw
    );
  });
}

/** @type {(o: api.Overview, found: number) => HTMLElement} */
function drawSearch(o, found) {
  /** @param {Event} event */
  const oninput = (event) => {
    search = /** @type {HTMLInputElement} */ (event.target).value.trim();
    redraw();
  };
  const all = o.neighbours.length;
  return h(
    "div.card",
    { id: "peer-search", role: "search" },
    h("h2", {}, t(`${all} 个对端统筹区`, `Peers: ${all}`), all > 0 && ` · ${summarizePeers(o.neighbours)}`),
    drawField(t("按代码、名称或省份查找", "Search by code, name or province"), "peer", {
      type: "search",
      value: search,
      oninput,
    }),
    h("div", { role: "status" }, search && t(`找到 ${found} 个。`, `Peers found: ${found}.`)),
  );
}

/** @param {api.Overview} o */
function drawPeers(o) {
  const shown = listShown(o);
  const problems = shown.filter(hasProblem);
  const named = findNamed(o);
  return [
    named
      ? h("div.buttons", {}, h("a.button", { href: "#/neighbours" }, t("← 全部对端统筹区", "← All peers")))
      : drawSearch(o, shown.length),
    h(
      "div.stack",
      { id: "peer-list" },
      named || !hasManyPeers(o)
        ? h("div.cards.wide", {}, shown.map(drawNeighbour))
        : [
            h(
              "div",
              { id: "peer-problems" },
              problems.length > 0 &&
                drawSection(
                  t("有问题的统筹区", "Peers with problems"),
                  drawLongTable(listHeader(), problems.map(drawRow)),
                ),
            ),
            shown.length > 0 && drawSection(t("按省份", "By province"), h("div.provinces", {}, drawProvinces(shown))),
          ],
    ),
  ];
}

/** @type {import("../state.js").Page} */
export const neighbours = {
  id: "neighbours",
  title: () => t("对端统筹区", "Peers"),
  draw: (o) => [
    drawPeers(o),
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
      o.sampled && t("本节点仍在统计较早的支付。", "This node is still counting earlier payments."),
    ),
  ],
  listRows: (o) => [
    [
      t("统筹区", "Region"),
      t("状态", "Status"),
      ...o.neighbours
        .slice(0, 1)
        .flatMap(listFacts)
        .map(([name]) => name),
      nameDeclines(),
      t("代码", "Code"),
      t("省份", "Province"),
    ],
    ...listShown(o).map((n) => [
      n.name,
      say(n.pay.why),
      ...listFacts(n).map(([, value]) => value),
      listDeclines(n).join("\n"),
      n.region,
      n.province && say(n.province),
    ]),
  ],
};
