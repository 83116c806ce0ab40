// Money: what is held between this region and each neighbour.

import { drawNote, drawSection, drawTable } from "../parts.js";
import { formatMoney, t } from "../words.js";

const listHeader = () => [
  t("地区", "Region"),
  t("本区账户，在对方就医", "Our accounts, for bills there"),
  t("对方账户，在本区就医", "Their accounts, for bills here"),
];

/** @type {import("../state.js").Page} */
export const money = {
  id: "money",
  title: () => t("资金", "Money"),
  draw: (o) => [
    drawSection(
      t("当前已冻结、尚待决定的资金", "Held now, and not decided yet"),
      drawTable(
        listHeader(),
        o.neighbours.map((n) => [n.name, formatMoney(n.held_here), formatMoney(n.held_away)]),
      ),
      o.held_cut &&
        drawNote("warn", t("未结业务过多，以上只是部分合计。", "Too much is open: these sums are only a part.")),
    ),
    drawSection(
      t("昨日对账与本月轧差", "Yesterday's comparison and this month's nets"),
      drawNote(
        "unknown",
        t(
          "本版本不与互通地区或核心系统自动对账，也不计算轧差。此处没有数字，不代表账目一致。人工对账见 docs/operations/money.md。",
          "This version does not compare days with neighbours or the core system, and works out no nets. No figure here does not mean that the books agree. To compare by hand: docs/operations/money.md.",
        ),
      ),
    ),
  ],
  listRows: (o) => [listHeader(), ...o.neighbours.map((n) => [n.name, n.held_here, n.held_away])],
};
