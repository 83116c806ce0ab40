// Manual: the runbooks and the other pages of docs/. It opens without a session and without a leader.

import { Answer, callNode } from "../api.js";
import { h } from "../dom.js";
import { drawField, drawNote, drawProgress, drawSection, fillAddress, linkManual } from "../parts.js";
import { nodeAddress, readAddress, redraw } from "../state.js";
import { t } from "../words.js";

/**
 * @typedef {{ text: string, anchors: string[] }} Heading
 * @typedef {object} ManualPage a page, as in manual.go
 * @property {string} page
 * @property {string} language
 * @property {string} summary
 * @property {Heading[]} headings
 * @property {Part[]} [body]
 * @property {string} [at]
 * @typedef {object} Part an element, as in markdown.go
 * @property {string} tag
 * @property {(Part | string)[]} [children]
 * @property {string} [page]
 * @property {string} [anchor]
 * @property {string} [url]
 * @property {string} [source]
 * @property {string} [start]
 */

const resultsMax = 40;
const plainTags = "p ul ol li pre code em strong blockquote hr br thead tbody tr th td".split(" ");

/** @type {Answer<ManualPage>} */
const opened = new Answer();
/** @type {Answer<ManualPage[]>} */
const index = new Answer();
let search = ""; // It is not in the address, because an operator might type a person's name here by mistake.
let shown = ""; // the path of the page in opened

const readPage = () => readAddress().query.get("page") ?? "";
/** @param {ManualPage} page */
const nameTitle = (page) => page.headings[0]?.text ?? page.page;
/** @param {ManualPage} page */
const isRunbook = (page) => page.page.startsWith("operations/alerts/");
const listHeadings = () => [...document.querySelectorAll(".prose > [data-anchor]")];

/** @param {string | null | undefined} anchor in any language */
const findHeading = (anchor) => opened.value?.headings.findIndex((item) => item.anchors.includes(anchor ?? "")) ?? -1;

/** @param {string | null | undefined} anchor in any language */
async function openPage(anchor) {
  const name = readPage().split("/").map(encodeURIComponent).join("/").replaceAll("..", "");
  const path = `/console/manual/${t("zh", "en")}/${name || "index"}`;
  if (!name || name === "index") return index.take(callNode("GET", path));
  if (path !== shown || !opened.value) {
    shown = path;
    opened.clear();
    if (!(await opened.take(callNode("GET", path)))) return;
  }
  redraw();
  const place = [anchor, opened.value?.at].map(findHeading).find((found) => found >= 0) ?? -1;
  const target = listHeadings()[place];
  if (place <= 0 || !(target instanceof HTMLElement)) return scrollTo(0, 0);
  target.scrollIntoView();
  target.focus({ preventScroll: true });
}

/** Loads the page in the other language, at the section that is being read. */
function translate() {
  const passed = listHeadings().filter((heading) => heading.getBoundingClientRect().top < 40);
  const atEnd = scrollY + innerHeight >= document.documentElement.scrollHeight - 1;
  const linked = readAddress().query.get("at");
  // One of the last sections cannot be scrolled to the top of the window.
  return openPage((atEnd && linked) || passed.at(-1)?.getAttribute("data-anchor") || linked);
}

/** @type {(part: Part | string) => import("../dom.js").Child} */
function drawPart(part) {
  if (typeof part === "string") return fillAddress(part);
  const children = part.children?.map(drawPart);
  if (part.tag === "img" && part.page) {
    return h("img", { src: `${nodeAddress}/console/manual/${part.page}`, alt: part.children?.join("") });
  }
  if (part.page) return h("a", { href: linkManual(part.page, part.anchor) }, children);
  if (part.url) return h("a", { href: part.url, target: "_blank", rel: "noreferrer" }, children);
  if (part.source)
    return [children, h("span.muted", {}, t(`（源码中的 ${part.source}）`, ` (${part.source} in the source)`))];
  if (part.tag === "table") return h("div.scrolls", { tabindex: "0" }, h("table", {}, children));
  return h(plainTags.includes(part.tag) ? part.tag : "span", { start: part.start }, children);
}

/** @param {ManualPage} page */
function drawPage(page) {
  const headings = [...page.headings];
  /** @type {HTMLElement[]} */
  const contents = [];
  const body = page.body?.map((part) => {
    const level = Number(part.tag.match(/^h(\d)$/)?.[1]);
    if (!level) return drawPart(part);
    const heading = headings.shift();
    const href = linkManual(page.page, heading?.anchors[0]);
    if (level === 2) contents.push(h("a", { href }, heading?.text));
    const attributes = { "data-anchor": heading?.anchors[0], tabindex: "-1" };
    return h(`h${Math.min(level + 1, 6)}`, attributes, h("a", { href }, heading?.text));
  });
  return [
    page.language !== t("zh", "en") && drawNote("unknown", "本页没有中文版，以下为英文原文。"),
    h(
      "div.reading",
      {},
      h("article.card.prose", { lang: page.language === "zh" ? "zh-CN" : "en" }, body),
      contents.length > 1 && h("aside.contents", {}, h("small", {}, t("本页内容", "On this page")), contents),
    ),
  ];
}

/** @type {(page: ManualPage, heading?: Heading) => HTMLElement} */
const drawEntry = (page, heading) =>
  h(
    "a.card.tile",
    { href: linkManual(page.page, heading?.anchors[0]) },
    h("b", {}, heading?.text ?? nameTitle(page)),
    h("small", {}, heading ? nameTitle(page) : page.summary),
  );

/** Finds titles, summaries and headings. A pasted alert finds the runbooks that it names. @param {ManualPage[]} all */
function listResults(all) {
  const alerts = search.toLowerCase().match(/gongji[a-z]+/g);
  const words = search.toLowerCase().split(/\s+/);
  /** @param {string[]} texts */
  const matches = (...texts) => {
    const text = texts.join(" ").toLowerCase();
    return alerts ? alerts.some((name) => text.includes(name)) : words.every((word) => text.includes(word));
  };
  const pages = [...all.filter(isRunbook), ...all.filter((page) => !isRunbook(page))];
  return [
    ...pages.filter((page) => matches(nameTitle(page), page.page, page.summary)).map((page) => drawEntry(page)),
    ...pages.flatMap((page) =>
      page.headings
        .slice(1)
        .filter((heading) => matches(heading.text, ...heading.anchors))
        .map((heading) => drawEntry(page, heading)),
    ),
  ];
}

/** @param {ManualPage[]} all */
function drawIndex(all) {
  /** @param {Event} event */
  const oninput = (event) => {
    search = /** @type {HTMLInputElement} */ (event.target).value.trim();
    redraw();
  };
  /** @type {(title: string, pages: ManualPage[]) => HTMLElement} */
  const drawGroup = (title, pages) =>
    drawSection(
      title,
      h(
        "div.entries",
        {},
        pages.map((page) => drawEntry(page)),
      ),
    );
  const results = search ? listResults(all) : [];
  const count = results.length
    ? t(`找到 ${results.length} 项。`, `Results: ${results.length}.`)
    : t(
        "没有找到。请换一个词，或从手册目录查找。",
        "Nothing was found. Try another word, or use the table of contents.",
      );
  return [
    h(
      "div.card",
      { id: "manual-search", role: "search" },
      drawField(t("按告警名称或标题查找", "Search by alert name or heading"), "topic", {
        type: "search",
        value: search,
        placeholder: "GongjiNoLeader",
        oninput,
      }),
      h(
        "div",
        { role: "status" },
        search && count,
        results.length > resultsMax && t(`仅显示前 ${resultsMax} 项。`, ` The first ${resultsMax} are shown.`),
      ),
    ),
    search
      ? h("div.entries", { id: "results" }, results.slice(0, resultsMax))
      : [
          drawGroup(t("告警处理手册", "Alert runbooks"), all.filter(isRunbook)),
          drawGroup(
            t("运维指南", "Operations guides"),
            all.filter((page) => /^operations\/[^/]+$/.test(page.page)),
          ),
          drawGroup(
            t("参考", "Reference"),
            all.filter((page) => page.page.startsWith("reference/")),
          ),
        ],
  ];
}

export const manual = {
  id: "manual",
  title: () => t("手册", "Manual"),
  load: () => openPage(readAddress().query.get("at")),
  translate,
  draw() {
    const isIndex = ["", "index"].includes(readPage());
    return [
      h(
        "div.buttons",
        {},
        !isIndex && h("a.button", { href: "#/manual" }, t("← 查找告警处理手册", "← Find a runbook")),
        h("a.button", { href: linkManual("README.md") }, t("手册目录", "Table of contents")),
      ),
      drawProgress(isIndex ? index : opened),
      isIndex ? index.value && drawIndex(index.value) : opened.value && drawPage(opened.value),
    ];
  },
  listRows: () => [],
};
