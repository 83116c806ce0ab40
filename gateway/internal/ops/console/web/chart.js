// Charts of values over time.

import { h } from "./dom.js";
import UPlot from "./uplot/uPlot.esm.js";
import { formatTime, t } from "./words.js";

/**
 * @typedef {object} Series
 * @property {string} label
 * @property {string} color the name of a CSS variable
 * @property {"line" | "area" | "dashes" | "bars"} shape
 * @property {(number | null)[]} values
 */

/** @typedef {{ time: string, series: Omit<Series, "values">[], max?: number }} Layout */

/** @param {number} seconds */
const formatMinute = (seconds) => formatTime(seconds * 1000).slice(5, 16);

/** A tick at midnight shows the date. @param {number} seconds */
function formatTick(seconds) {
  const [day = "", time = ""] = formatMinute(seconds).split(" ");
  return time === "00:00" ? day : time;
}

/** A value between two gaps has no line, so it gets a dot. @type {(plot: UPlot, series: number) => number[]} */
function findLoneValues(plot, series) {
  const values = [...(plot.data[series] ?? [])];
  const has = (/** @type {number} */ i) => typeof values[i] === "number";
  return [...values.keys()].filter((i) => has(i) && !has(i - 1) && !has(i + 1));
}

class TimeChart extends HTMLElement {
  static observedAttributes = ["data-values", "data-layout", "data-theme"];
  /** @type {UPlot | undefined} */
  #plot;
  /** The theme and the layout with which the chart was drawn. */
  #look = "";
  #sizes = new ResizeObserver(() => this.#plot?.width !== this.clientWidth && this.#draw());

  connectedCallback() {
    this.#sizes.observe(this);
  }

  disconnectedCallback() {
    this.#sizes.disconnect();
    this.#plot?.destroy();
    this.#plot = undefined;
  }

  /**
   * New values keep the chart, and with it the cursor. The update waits until all attributes are set, because the
   * layout and the values must have the same number of series.
   */
  attributeChangedCallback() {
    queueMicrotask(() => {
      if (this.#look === this.#readLook()) this.#plot?.setData(this.#readValues());
      else if (this.#plot) this.#draw();
    });
  }

  #readLook() {
    return `${this.dataset.theme} ${this.dataset.layout}`;
  }

  #readValues() {
    return JSON.parse(this.dataset.values ?? "[]");
  }

  /** @param {string} name */
  #readColor(name) {
    return getComputedStyle(this).getPropertyValue(name);
  }

  /** @param {Layout["series"][number]} series */
  #styleSeries({ label, color, shape }) {
    const stroke = this.#readColor(color);
    const line = { label, stroke, width: 1.5, points: { show: false, filter: findLoneValues, size: 5, fill: stroke } };
    // A bar is at least three pixels wide, so that one minute of a week is visible on a phone.
    const paths = UPlot.paths.bars?.({ size: [1, Infinity, 3] });
    if (shape === "bars" && paths) return { label, stroke, fill: stroke, width: 0, points: { show: false }, paths };
    if (shape === "area") return { ...line, fill: `${stroke}22` };
    return shape === "dashes" ? { ...line, dash: [4, 4] } : line;
  }

  #draw() {
    /** @type {Layout} */
    const layout = JSON.parse(this.dataset.layout ?? "{}");
    const grid = { stroke: this.#readColor("--line"), width: 1 };
    const axis = { stroke: this.#readColor("--muted"), ticks: { show: false }, grid };
    this.#look = this.#readLook();
    this.#plot?.destroy();
    this.#plot = new UPlot(
      {
        width: this.clientWidth,
        height: 140,
        tzDate: (seconds) => UPlot.tzDate(new Date(seconds * 1000), "Asia/Shanghai"),
        cursor: { y: false, drag: { x: false } },
        scales: {
          x: { range: (_plot, min, max) => [min - (max - min) / 100, max + (max - min) / 100] }, // room for the last bar
          y: { range: (_plot, _min, max) => [0, layout.max ?? (max || 10) * 1.2] },
        },
        axes: [
          { ...axis, size: 26, space: 70, grid: { show: false }, values: (_plot, ticks) => ticks.map(formatTick) },
          { ...axis, size: 48 },
        ],
        series: [
          { label: layout.time, value: (_plot, at) => (at ? formatMinute(at) : "--") },
          ...layout.series.map((series) => this.#styleSeries(series)),
        ],
      },
      this.#readValues(),
      this,
    );
  }
}
customElements.define("time-chart", TimeChart);

/** @type {(label: string, points: { at: string }[], series: Series[], max?: number) => HTMLElement} */
export function drawTimeChart(label, points, series, max) {
  return h("time-chart", {
    role: "img",
    "aria-label": label,
    "data-layout": JSON.stringify({
      time: t("时间", "Time"),
      series: series.map(({ values: _, ...style }) => style),
      max,
    }),
    "data-values": JSON.stringify([points.map((p) => Date.parse(p.at) / 1000), ...series.map((s) => s.values)]),
    "data-theme": document.documentElement.dataset.theme,
  });
}

/** The response times of a peer. @param {api.Point[]} points */
export function drawChart(points) {
  const label = t("近三小时响应时间（毫秒）", "Response times in the last three hours (ms)");
  const [today, before] = [points.map((p) => p.answer_ms || null), points.map((p) => p.last_week_ms || null)];
  return h(
    "div",
    {},
    h("small", {}, label),
    drawTimeChart(label, points, [
      { label: t("今天", "Today"), color: "--accent", shape: "line", values: today },
      { label: t("上周", "Last week"), color: "--muted", shape: "dashes", values: before },
    ]),
  );
}
