// What the pages share about a list of peers: which ones have a problem, a summary, and the search.

import { t } from "./words.js";

/** Above this number of peers, pages summarize them. It is admin.FewPeersMax. */
const fewPeersMax = 32;

/** @param {api.Overview} o */
export const hasManyPeers = (o) => o.neighbours.length > fewPeersMax;

/** @param {api.Neighbour} n */
export const hasProblem = (n) => n.pay.level !== "good" && n.pay.level !== "off";

/** @param {api.Neighbour[]} peers */
export const findWorstLevel = (peers) =>
  ["down", "warn", "unknown", "good"].find((level) => peers.some((n) => n.pay.level === level)) ?? "off";

/** @param {api.Neighbour[]} peers */
export function summarizePeers(peers) {
  const problems = peers.filter(hasProblem).length;
  const off = peers.filter((n) => n.pay.level === "off").length;
  const good = peers.length - problems - off;
  return [
    problems > 0 && t(`${problems} 个有问题`, `${problems} with problems`),
    good > 0 && t(`${good} 个正常`, `${good} healthy`),
    off > 0 && t(`${off} 个未开通`, `${off} not enabled`),
  ]
    .filter(Boolean)
    .join(" · ");
}

/** Digits are the start of a code. Other text is part of the peer's name or its province's name.
 * @type {(n: api.Neighbour, search: string) => boolean} */
export function matchesPeer(n, search) {
  if (/^\d*$/.test(search)) return n.region.startsWith(search);
  return [n.name, `${n.province?.zh}省`, n.province?.en ?? ""].some((name) =>
    name.toLowerCase().includes(search.toLowerCase()),
  );
}

/** @param {api.Neighbour[]} peers */
export function groupByProvince(peers) {
  /** @type {Map<string, api.Neighbour[]>} */
  const groups = new Map();
  for (const n of [...peers].sort((a, b) => a.region.localeCompare(b.region))) {
    groups.set(n.region.slice(0, 2), [...(groups.get(n.region.slice(0, 2)) ?? []), n]);
  }
  return [...groups];
}
