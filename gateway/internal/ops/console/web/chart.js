// The chart of a neighbour's answer times.

import { h } from "./dom.js";
import UPlot from "./uplot/uPlot.esm.js";
import { formatTime, t } from "./words.js";

/** @param {number} seconds */
const formatMinute = (seconds) => formatTime(seconds * 1000).slice(11, 16);

class AnswerChart extends HTMLElement {
  static observedAttributes = ["data-points", "data-theme", "aria-label"];
  /** @type {UPlot | undefined} */
  #plot;
  #sizes = new ResizeObserver(() => this.#draw());

  connectedCallback() {
    this.#sizes.observe(this);
  }

  disconnectedCallback() {
    this.#sizes.disconnect();
    this.#plot?.destroy();
  }

  attributeChangedCallback() {
    if (this.#plot) this.#draw();
  }

  #draw() {
    /** @type {api.Point[]} */
    const points = JSON.parse(this.dataset.points ?? "[]");
    const [accent, muted, line] = ["--accent", "--muted", "--line"].map((name) =>
      getComputedStyle(this).getPropertyValue(name),
    );
    const axis = { stroke: muted, ticks: { show: false }, grid: { stroke: line, width: 1 } };
    this.#plot?.destroy();
    this.#plot = new UPlot(
      {
        width: this.clientWidth,
        height: 140,
        cursor: { y: false, drag: { x: false } },
        scales: { y: { range: (_plot, _min, max) => [0, (max || 10) * 1.2] } },
        axes: [
          { ...axis, size: 26, space: 70, grid: { show: false }, values: (_plot, ticks) => ticks.map(formatMinute) },
          { ...axis, size: 44 },
        ],
        series: [
          { label: t("时间", "Time"), value: (_plot, at) => (at ? formatMinute(at) : "--") },
          { label: t("今天", "Today"), stroke: accent, width: 2, points: { show: true, size: 6, fill: accent } },
          { label: t("上周", "Last week"), stroke: muted, dash: [4, 4], points: { show: true, size: 4 } },
        ],
      },
      [
        points.map((p) => Date.parse(p.at) / 1000),
        points.map((p) => p.answer_ms || null),
        points.map((p) => p.last_week_ms || null),
      ],
      this,
    );
  }
}
customElements.define("answer-chart", AnswerChart);

/** @param {api.Point[]} points */
export function drawChart(points) {
  const label = t("近三小时响应时间（毫秒）", "Response times in the last three hours (ms)");
  const theme = document.documentElement.dataset.theme;
  return h(
    "div",
    {},
    h("small", {}, label),
    h("answer-chart", { role: "img", "aria-label": label, "data-points": JSON.stringify(points), "data-theme": theme }),
  );
}
