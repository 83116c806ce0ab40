// Cluster: the nodes of the region, and whether one may be restarted.

import { drawAct } from "../acts.js";
import { h } from "../dom.js";
import { drawFacts, drawNodeState, linkNode } from "../parts.js";
import { formatTime, say, t } from "../words.js";

/** @param {number | null} days */
function formatDays(days) {
  if (days === null) return t("暂无估算", "No estimate yet");
  return days > 365 ? t("一年以上", "over a year") : t(`约 ${days} 天`, `about ${days} days`);
}

/** @type {(n: api.NodeState) => [string, string][]} */
function listFacts({ facts: f, lag, site }) {
  return [
    [t("机房", "Site"), site ?? "—"],
    [t("版本", "Version"), f ? f.version : "—"],
    [t("滞后条目", "Lag (entries)"), f ? String(lag) : "—"],
    [
      t("磁盘剩余", "Free disk space"),
      f ? `${(f.disk_free_bytes / 2 ** 30).toFixed(1)} GiB (${100 - f.disk_percent} %)` : "—",
    ],
    [t("磁盘还可用", "Disk full in"), f ? formatDays(f.disk_days) : "—"],
    [t("时钟偏差", "Clock offset"), f ? `${f.clock_offset_ms} ms` : "—"],
    [t("上次启动", "Last start"), formatTime(f?.started)],
    [t("启动原因", "Start reason"), f ? say(f.start_cause) : "—"],
  ];
}

/** @type {(n: api.NodeState, o: api.Overview) => import("../dom.js").Child} */
function drawActs(n, o) {
  if (n.id !== o.node) return n.facts && linkNode(n, t("到该节点的控制台操作", "Open this node's console"));
  const drain = { subject: n.id, path: "/admin/v1/drain", leaderless: true };
  return [
    n.id === o.leader &&
      drawAct({
        name: "hand_over",
        label: t("移交主节点", "Hand over leadership"),
        subject: n.id,
        path: "/admin/v1/leadership/hand-over",
        obstacle: o.nodes.some((other) => other.id !== n.id && other.state.level !== "down")
          ? ""
          : t("没有其他节点可以接任。", "No other node can take over."),
        effect: t(
          "由另一节点接任，其间请求短暂等待。",
          "Another node becomes the leader. Requests are briefly delayed.",
        ),
      }),
    n.facts?.draining
      ? drawAct({
          ...drain,
          name: "undrain",
          method: "DELETE",
          label: t("恢复服务", "Return to service"),
          effect: t("节点重新接收请求。", "The node accepts requests again."),
        })
      : drawAct({
          ...drain,
          name: "drain",
          label: t("排空", "Drain"),
          effect: t(
            "节点退出负载均衡并移交主节点，以便维护。",
            "The node leaves the load balancer and gives up leadership, so that you can do maintenance.",
          ),
        }),
  ];
}

/** @type {import("../state.js").Page} */
export const cluster = {
  id: "cluster",
  title: () => t("集群", "Cluster"),
  draw: (o) =>
    h(
      "div.cards",
      {},
      o.nodes.map((n) =>
        h(
          `article.card.node.${n.state.level}`,
          { id: `node-${n.id}` },
          h("header", {}, h("h2", {}, n.id), n.id === o.node && h("span.tag.unknown", {}, t("当前节点", "this node"))),
          drawNodeState(n),
          drawFacts(listFacts(n)),
          h(`div.note.${n.restart.level}`, {}, say(n.restart.why)),
          h("div.buttons", {}, drawActs(n, o)),
        ),
      ),
    ),
  listRows: (o) => [
    [
      t("节点", "Node"),
      t("状态", "Status"),
      ...o.nodes
        .slice(0, 1)
        .flatMap(listFacts)
        .map(([name]) => name),
      t("能否重启", "Restart"),
    ],
    ...o.nodes.map((n) => [n.id, say(n.state.why), ...listFacts(n).map(([, value]) => value), say(n.restart.why)]),
  ],
};
