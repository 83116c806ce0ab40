// Ends soon: certificates, keys, the directory, rules and seasons.

import { h } from "../dom.js";
import { drawMark, drawTable } from "../parts.js";
import { formatSpan, formatTime, readClock, say, t } from "../words.js";

const soonWithin = 90 * 86400e3;

const listHeader = () => [
  t("剩余", "Time left"),
  t("项目", "Item"),
  t("到期时间", "Expires"),
  t("怎么做", "What to do"),
];

/** @param {api.End} end */
function formatLeft(end) {
  const left = Date.parse(end.at) - readClock();
  return left > 0 ? formatSpan(left) : t("已过期", "expired");
}

/** @param {api.End[]} list */
function drawEnds(list) {
  const rows = list.map((e) => [
    h("div.judgement.time", {}, drawMark(e.level), formatLeft(e)),
    [say(e.kind), h("small", {}, e.name)],
    h("span.time", {}, formatTime(e.at).slice(0, 16)),
    say(e.do),
  ]);
  return drawTable(listHeader(), rows, t("90 天内没有到期事项。", "Nothing expires within 90 days."));
}

/** @type {import("../state.js").Page} */
export const ends = {
  id: "ends",
  title: () => t("即将到期", "Expiring soon"),
  draw(o) {
    const later = o.ends.filter((e) => Date.parse(e.at) - readClock() > soonWithin);
    return [
      drawEnds(o.ends.filter((e) => !later.includes(e))),
      later.length > 0 &&
        h(
          "details",
          {},
          h("summary", {}, t(`90 天以后到期的 ${later.length} 项`, `Items that expire after 90 days: ${later.length}`)),
          drawEnds(later),
        ),
    ];
  },
  listRows: (o) => [
    listHeader(),
    ...o.ends.map((e) => [formatLeft(e), `${say(e.kind)} ${e.name}`, formatTime(e.at), say(e.do)]),
  ],
};
