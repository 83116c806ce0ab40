// Recovery: the three steps from a restored region to payments.

import { drawAct, drawOffers, drawSettle } from "../acts.js";
import { Answer, callNode } from "../api.js";
import { h } from "../dom.js";
import {
  drawAsOf,
  drawCited,
  drawCommand,
  drawContact,
  drawFacts,
  drawJudgement,
  drawLongTable,
  drawMark,
  drawProgress,
  drawSection,
  drawTable,
  linkPayment,
} from "../parts.js";
import { readAddress } from "../state.js";
import { formatMoney, formatTime, nameTerm, say, t } from "../words.js";
import { isAttended } from "./work.js";

const loadEvery = 2e3;
const peersShown = 20;
const contactsShown = 5;
const stepTasks = ["begin", "finish"]; // these have a card with a button

/** @type {Answer<api.Recovery>} */
const answer = new Answer();
/** @type {Answer<api.Work>} */
const work = new Answer();
let loaded = 0;

function load() {
  loaded = Date.now();
  answer.take(callNode("GET", "/admin/v1/recovery"));
  work.take(callNode("GET", "/admin/v1/work"));
}

/** @param {api.RebuiltCounts} n */
const formatRebuilt = (n) =>
  t(
    `冻结 ${n.holds}，分项 ${n.legs}，退费 ${n.refunds}，授权 ${n.grants}`,
    `holds ${n.holds}, legs ${n.legs}, refunds ${n.refunds}, grants ${n.grants}`,
  );

/** The button of an act, or the act that already waits for a second operator. @param {import("../acts.js").Act} act */
function drawProposal(act) {
  const waiting = work.value?.items.find((item) => item.kind === "act" && item.target === act.path);
  if (!waiting) return h("div.buttons", {}, drawAct({ ...act, two: true }));
  return [h("p", {}, say(waiting.next.cause)), drawOffers(waiting.next, act.subject)];
}

/** @type {(id: string, level: string, title: string, ...body: import("../dom.js").Child[]) => HTMLElement} */
const drawStep = (id, level, title, ...body) =>
  h(`article.card.${level}`, { id: `step-${id}` }, h("header", {}, drawMark(level), h("h3", {}, title)), body);

/** @param {api.Recovery} r */
function drawSteps(r) {
  const { stage, practice, may_finish, uncompared } = r.state;
  const restored = stage === "restored";
  const finished = stage === "finished";
  const done = r.peers.length - uncompared;
  /** @type {(code: string, label: string) => import("../dom.js").Child} */
  const propose = (code, label) => {
    const what = r.tasks.find((task) => task.code === code)?.what;
    const path = `/admin/v1/recovery/${code}`;
    return drawProposal({ name: `${code}_recovery`, label, subject: r.region, effect: what ? say(what) : "", path });
  };
  return h(
    "div.cards",
    {},
    drawStep(
      "begin",
      restored ? "warn" : "good",
      t("1. 开始", "1. Begin"),
      restored
        ? h("p", {}, t("请先确认旧节点均已停止。", "First make sure that the old nodes are stopped."))
        : h("p", {}, t("开始于 ", "Started at "), formatTime(r.state.lost_until)),
      restored && !practice && propose("begin", t("开始恢复处理", "Begin the recovery")),
    ),
    drawStep(
      "compare",
      restored ? "unknown" : uncompared === 0 && r.core?.state === "done" ? "good" : "warn",
      t("2. 比对", "2. Compare"),
      r.core
        ? [
            h("p", {}, t("核心系统：", "Core system: "), say(r.core.status.why)),
            h(
              "p",
              {},
              t(`已比对的统筹区：${done} / ${r.peers.length}`, `Peers compared: ${done} of ${r.peers.length}`),
            ),
          ]
        : h("p", {}, t("开始后自动进行。", "The comparison runs automatically after step 1.")),
    ),
    drawStep(
      "finish",
      finished ? "good" : may_finish ? "warn" : "unknown",
      t("3. 恢复支付", "3. Finish"),
      h(
        "p",
        {},
        finished && [t("结束于 ", "Finished at "), formatTime(r.state.finished)],
        may_finish && t("请先处理下方的待办事项。", "Complete the tasks below first."),
        !finished && !may_finish && t("须先读取核心系统。", "The core system must be read first."),
      ),
      may_finish && propose("finish", t("恢复支付", "Reopen the region")),
    ),
  );
}

/** @param {api.RecoveryTask} task */
function drawTask(task) {
  const regions = task.regions ?? [];
  return [
    [
      say(task.what),
      h("small", {}, regions.slice(0, peersShown).join(" "), regions.length > peersShown && ` … (${regions.length})`),
      regions.slice(0, contactsShown).map(drawContact),
    ],
    [
      task.commands?.map((command) => drawCommand(`${command} --admin URL`)),
      task.code === "differences" &&
        drawProposal({
          name: "accept_differences",
          label: t("确认差异", "Accept the differences"),
          subject: regions.join(),
          effect: say(task.what),
          path: `/admin/v1/links/${regions.join()}/accept`,
        }),
    ],
  ];
}

/** @param {api.WorkItem} item */
const drawAlarm = (item) => [
  [
    h("b", {}, nameTerm(item.state)),
    h("small.id", {}, item.payment_id ? linkPayment(item.payment_id, item.id) : item.id),
  ],
  h("span.time", {}, formatMoney(item.amount)),
  [
    say(item.next.cause),
    h("small", {}, drawCited(say(item.next.what))),
    drawSettle(item.next),
    drawOffers(item.next, item.id),
  ],
];

const listHeader = () => [
  t("统筹区", "Peer"),
  t("状态", "Status"),
  t("已重建", "Rebuilt"),
  t("差异", "Differences"),
  t("备注", "Remark"),
];

/** @param {api.RecoverySource} peer */
function formatRemark(peer) {
  if (peer.rejected) return t(`${peer.rejected} 条消息无效或缺失`, `Invalid or missing messages: ${peer.rejected}`);
  return peer.unproven ? t("旧版本，不返回签名消息", "Runs an older release that returns no signed messages") : "—";
}

/** @param {api.RecoverySource[]} peers */
function drawPeers(peers) {
  const shown = readAddress().query.has("all") ? peers : peers.slice(0, peersShown);
  return drawSection(
    t("各统筹区进度，有问题的在前", "Progress by peer, problems first"),
    drawTable(
      listHeader(),
      shown.map((p) => [
        [p.name, h("small", {}, p.region)],
        [drawJudgement(p.status), p.status.level !== "good" && drawContact(p.region)],
        formatRebuilt(p.rebuilt),
        p.differences,
        formatRemark(p),
      ]),
    ),
    shown.length < peers.length &&
      h("a.button", { href: "#/recovery?all" }, t(`显示全部 ${peers.length} 个`, `Show all ${peers.length}`)),
  );
}

/** @param {api.Recovery} r */
function drawRecovery(r) {
  if (r.state.stage === "none") return h("p.card.empty", {}, say(r.summary));
  const level = r.state.stage !== "finished" ? "down" : r.state.uncompared > 0 ? "warn" : "good";
  const until = r.state.lost_until ? formatTime(r.state.lost_until) : t("现在", "now");
  const tasks = r.tasks.filter((task) => !stepTasks.includes(task.code));
  const more = r.alarm_count - r.alarms.length;
  return [
    h(
      `article.card.${level}`,
      { id: "summary" },
      h("header", {}, drawMark(level), h("h2", {}, say(r.summary)), drawAsOf(r)),
      drawFacts([
        [t("可能丢失的时段", "Interval in which changes may be lost"), `${formatTime(r.state.lost_from)} → ${until}`],
        [t("已重建", "Rebuilt"), r.core ? formatRebuilt(r.rebuilt) : "—"],
      ]),
    ),
    drawSteps(r),
    drawSection(
      t("待办事项", "Tasks for operators"),
      drawLongTable([t("事项", "Task"), t("下一步", "Next step")], tasks.map(drawTask)),
    ),
    h(
      "div",
      { id: "alarms" },
      r.alarms.length > 0 &&
        drawSection(
          t("资金告警", "Money alarms"),
          drawTable([t("告警", "Alarm"), t("金额", "Amount"), t("下一步", "Next step")], r.alarms.map(drawAlarm)),
          more > 0 && h("a.button", { href: "#/work" }, t(`另有 ${more} 项`, `${more} more`)),
        ),
    ),
    h("div", { id: "peers" }, r.peers.length > 0 && drawPeers(r.peers)),
  ];
}

/** @type {import("../state.js").Page} */
export const recovery = {
  id: "recovery",
  title: () => t("灾后恢复", "Recovery"),
  covers: ["recovery_practice", "recovery_restored", "recovery_comparing", "recovery_peers"],
  answer,
  load,
  follow: () => isAttended() && !answer.busy && !work.busy && Date.now() - loaded > loadEvery && load(),
  draw: () => [drawProgress(answer), answer.value && drawRecovery(answer.value)],
  listRows: () => [
    listHeader(),
    ...(answer.value?.peers ?? []).map((p) => [
      `${p.region} ${p.name ?? ""}`,
      say(p.status.why),
      formatRebuilt(p.rebuilt),
      p.differences,
      formatRemark(p),
    ]),
  ],
};
