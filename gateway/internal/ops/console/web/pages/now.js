// Now: whether citizens can pay, and what comes first.

import { h } from "../dom.js";
import { drawJudgement, drawMark, drawNodeState, drawSection, drawTrouble, nameLevel } from "../parts.js";
import { findWorstLevel, hasManyPeers, hasProblem, summarizePeers } from "../peers.js";
import { drawTodayFigures, drawTodayNotes } from "../today.js";
import { formatSince, formatTime, say, t } from "../words.js";

const problemTilesMax = 6;

/** @param {api.Overview} o */
const listOpen = (o) => o.neighbours.filter((n) => n.pay.level !== "off");

/** @type {(o: api.Overview) => [string, string, string]} */
function sumUp(o) {
  const why = [say(o.pay.why), formatSince(o.pay.since)].filter(Boolean).join(" · ");
  if (o.pay.level === "down") return ["down", t("本区参保人目前无法支付", "Citizens cannot pay here"), why];
  if (o.pay.level !== "good")
    return ["unknown", t("无法判断能否支付", "It is not known whether citizens can pay"), why];
  const open = listOpen(o);
  const down = open.filter((n) => n.pay.level === "down");
  const good = open.filter((n) => n.pay.level === "good").length;
  const count = t(`${open.length} 个对端统筹区中 ${good} 个正常`, `Healthy peers: ${good} of ${open.length}`);
  if (o.kafka.level === "down" && open.length > 0)
    return [
      "down",
      t("本区可以支付，跨区支付可能失败", "Citizens can pay here, but payments with peers may fail"),
      say(o.kafka.why),
    ];
  if (down.length > 0) {
    const who = down.length === 1 ? down[0]?.name : t(` ${down.length} 个统筹区`, `${down.length} peers`);
    return ["down", t(`本区可以支付，与${who}的支付中断`, `Citizens can pay here, but not with ${who}`), count];
  }
  if (o.alarms > 0) {
    const headline = t(
      `可以支付，但有 ${o.alarms} 项资金告警未处理`,
      `Citizens can pay, but money alarms are open: ${o.alarms}`,
    );
    return ["warn", headline, count];
  }
  if (open.some((n) => n.pay.level === "warn"))
    return ["warn", t("本区可以支付，跨区支付需留意", "Citizens can pay here, but a peer needs attention"), count];
  const fault = o.troubles.find((trouble) => trouble.level === "down");
  if (fault)
    return ["warn", t("可以支付，但有故障需要处理", "Citizens can pay, but a fault needs action"), say(fault.title)];
  if (good < open.length)
    return [
      "unknown",
      t("本区可以支付，部分对端尚未检测", "Citizens can pay here, but some peers are not checked yet"),
      count,
    ];
  return ["good", t("参保人可以正常支付", "Citizens can pay"), count];
}

/** @type {(name: string, href: string, j: api.Judgement) => HTMLElement} */
const drawTile = (name, href, j) => h(`a.card.tile.${j.level}`, { href }, h("b", {}, name), drawJudgement(j));

/** Of many peers, only the first with problems have their own tiles. @param {api.Overview} o */
function drawPeerTiles(o) {
  const many = hasManyPeers(o);
  const shown = many ? o.neighbours.filter(hasProblem).slice(0, problemTilesMax) : listOpen(o);
  const summary = summarizePeers(o.neighbours);
  return [
    many &&
      drawTile(t("全部对端统筹区", "All peers"), "#/neighbours", {
        level: findWorstLevel(o.neighbours),
        why: { zh: summary, en: summary },
      }),
    shown.map((n) => drawTile(n.name, `#/neighbours?region=${n.region}`, n.pay)),
  ];
}

/** @param {api.Today} today */
function drawToday(today) {
  return drawSection(
    t("今日业务量", "Today's traffic"),
    drawTodayNotes(today),
    h("div.tiles", {}, drawTodayFigures(today)),
    h("a", { href: "#/traffic" }, t("查看趋势和原因", "See charts and reasons")),
  );
}

/** @type {import("../state.js").Page} */
export const now = {
  id: "now",
  title: () => t("当前状况", "Overview"),
  draw(o) {
    const [level, headline, detail] = sumUp(o);
    return [
      h(`div.hero.${level}`, {}, drawMark(level), h("div", {}, h("h2", {}, headline), h("p", {}, detail))),
      drawSection(
        t("先做什么", "Problems by priority"),
        o.troubles.length === 0
          ? h("p.card.empty", {}, t("没有需要处理的问题。", "No problem needs your attention."))
          : o.troubles.map((trouble) => drawTrouble(trouble, true)),
      ),
      h("div", {}, o.today && drawToday(o.today)),
      drawSection(
        t("能否支付", "Where citizens can pay"),
        h("div.tiles", {}, drawTile(t(`本区 · ${o.name}`, `Here · ${o.name}`), "#/cluster", o.pay), drawPeerTiles(o)),
      ),
      drawSection(
        t("本区系统", "This region's systems"),
        h(
          "div.tiles",
          {},
          o.nodes.map((n) =>
            h(`a.card.tile.${n.state.level}`, { href: "#/cluster" }, h("b", {}, n.id), drawNodeState(n)),
          ),
          drawTile("Kafka", "#/neighbours", o.kafka),
          drawTile(t("核心系统", "Core system"), "#/work", o.core),
        ),
      ),
    ];
  },
  listRows: (o) => [
    [
      t("事项", "Subject"),
      t("状态", "Status"),
      t("说明", "Impact"),
      t("开始时间", "Since"),
      t("谁处理", "Owner"),
      t("怎么做", "What to do"),
    ],
    ...o.troubles.map((x) => [
      say(x.title),
      nameLevel(x.level),
      say(x.means),
      formatTime(x.since),
      say(x.who),
      say(x.do),
    ]),
    ...[o, ...o.neighbours].map((r) => [
      r.name,
      nameLevel(r.pay.level),
      say(r.pay.why),
      formatTime(r.pay.since),
      "",
      "",
    ]),
  ],
};
