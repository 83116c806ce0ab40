// The demo page: the header, the guide, and the timers that keep the three panes up to date.

import * as calendar from "./calendar.js";
import * as cashier from "./cashier.js";
import { h, patchNode } from "./dom.js";
import { button, drawInspector, fields } from "./parts.js";
import * as phone from "./phone.js";
import * as regions from "./regions.js";
import { language, setup, switchLanguage, t } from "./words.js";

function drawGuide() {
  const bills = cashier.listBills();
  /** @type {[string, string, boolean][]} */
  const steps = [
    ["phone", t("绑定家人", "Bind a relative"), phone.progress.bound],
    ["phone", t("追加额度", "Top up the wallet"), phone.progress.funded],
    ["cashier", t("结算账单", "Settle a bill"), bills.some((b) => b.wasPaid)],
    ["cashier", t("取消账单", "Cancel it"), bills.some((b) => b.result?.result === "reversed")],
    ["regions", t("停止节点，再付一笔", "Stop a node and pay again"), regions.status.stopped],
  ];
  const next = steps.findIndex(([, , done]) => !done);
  const items = steps.map(([pane, text, done], i) =>
    h(
      done ? "li.done" : "li",
      { "aria-current": i === next && "step" },
      h("a", { href: `#${pane}` }, h("b", {}, done ? "✓" : i + 1), text),
    ),
  );
  return h("ol.guide", {}, items);
}

function drawPage() {
  const offline = t("测试网无响应。请运行 go run ./testnet。", "The testnet does not respond. Run go run ./testnet.");
  return h(
    "div",
    { id: "app" },
    h(
      "header.top",
      {},
      h("img", { src: "icon.svg", "aria-hidden": "true" }),
      h(
        "div",
        {},
        h("h1", {}, document.title),
        h("small", {}, t("真实运行的测试网，人员与资金均为虚构。", "A live testnet with synthetic people and money.")),
      ),
      h("a", { href: `${setup.regions[0]?.nodes[0]?.api}/docs`, target: "_blank" }, t("接口手册", "API manual")),
      button("language", t("English", "中文"), switchLanguage),
    ),
    drawGuide(),
    h("div", { role: "alert" }, regions.status.offline && h("p.note.down", {}, offline)),
    calendar.draw(),
    h("main", {}, phone.draw(), cashier.draw(), regions.draw()),
    drawInspector(),
  );
}

function draw() {
  document.documentElement.lang = language.english ? "en" : "zh-CN";
  document.title = t("共济网关演示", "Gongji Gateway demo");
  const app = document.getElementById("app");
  if (app) patchNode(app, drawPage());
  for (const field of document.querySelectorAll("input, select")) {
    if (!(field instanceof HTMLInputElement || field instanceof HTMLSelectElement)) continue;
    if (field.value !== fields[field.name]) field.value = fields[field.name] ?? "";
  }
  // The content security policy forbids style attributes, but not the style object.
  for (const part of document.querySelectorAll("span")) {
    if (part.dataset.share) part.style.flexGrow = part.dataset.share;
  }
}

function refresh() {
  for (const read of [phone.refresh, cashier.refresh, regions.refreshNodes, regions.refreshTrace]) read();
  calendar.refresh();
  draw();
}

addEventListener("redraw", draw);
addEventListener("refresh", refresh);
addEventListener("input", ({ target }) => {
  if (target instanceof HTMLInputElement || target instanceof HTMLSelectElement) fields[target.name] = target.value;
  draw();
});
// A response can arrive between the two clicks of a double click. The second one must not press the next view's button.
addEventListener(
  "click",
  (event) => {
    if (event.detail < 2 || !(event.target instanceof Element && event.target.closest("button"))) return;
    event.preventDefault();
    event.stopPropagation();
  },
  { capture: true },
);
setInterval(() => document.hidden || refresh(), 1000);
refresh();
phone.pane.resume();
cashier.resume();
