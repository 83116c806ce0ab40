// Manual: the runbooks and the other pages of docs/. It opens without a session and without a leader.

import { Answer, callNode } from "../api.js";
import { h } from "../dom.js";
import { drawField, drawNote, drawProgress, drawSection, fillAddress, linkManual } from "../parts.js";
import { nodeAddress, readAddress, redraw, state } from "../state.js";
import { t } from "../words.js";
import { cutExcerpt, listPassages, searchManual } from "./manualsearch.js";

/**
 * @typedef {{ text: string, anchors: string[] }} Heading
 * @typedef {object} ManualPage a page, as in manual.go
 * @property {string} page
 * @property {string} language
 * @property {string} summary
 * @property {Heading[]} headings
 * @property {Part[]} [body]
 * @typedef {object} Part an element, as in markdown.go
 * @property {string} tag
 * @property {(Part | string)[]} [children]
 * @property {string} [page]
 * @property {string} [anchor]
 * @property {string} [url]
 * @property {string} [source]
 * @property {string} [start]
 * @typedef {import("./manualsearch.js").Passage} Passage
 */

const resultsMax = 40;
const plainTags = "p ul ol li pre code em strong blockquote hr br thead tbody tr th td".split(" ");

/** @type {Answer<ManualPage>} */
const opened = new Answer();
/** @type {Answer<ManualPage[]>} */
const index = new Answer();
/** The whole text, which is loaded for the first search. @type {Answer<{ zh: Passage[], en: Passage[] }>} */
const passages = new Answer();
/** The last results, because the page is drawn every second. @type {{ key: string, found: Passage[] }} */
let results = { key: "", found: [] };
/** The passage to which a result has led. @type {Part | undefined} */
let marked;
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

/** Returns the passage that the address names, if it is in this section. @param {number} section */
function findLinkedPart(section) {
  const { query } = readAddress();
  const item = Number(query.get("item"));
  if (!item || !opened.value || section !== findHeading(query.get("at"))) return undefined;
  return listPassages(opened.value).find((p) => p.section === section && p.item === item)?.part;
}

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
  const place = findHeading(anchor);
  marked = findLinkedPart(place);
  redraw();
  const passage = document.querySelector(".prose .found");
  if (passage) return passage.scrollIntoView({ block: "center" });
  const target = listHeadings()[place];
  if (place <= 0 || !(target instanceof HTMLElement)) return scrollTo(0, 0);
  target.scrollIntoView();
  target.focus({ preventScroll: true });
}

function isMarkedVisible() {
  const box = document.querySelector(".prose .found")?.getBoundingClientRect();
  return !!box && box.bottom > 0 && box.top < innerHeight;
}

/** Loads the page in the other language, at the section that is being read. */
function translate() {
  const passed = listHeadings().filter((heading) => heading.getBoundingClientRect().top < 40);
  const atEnd = scrollY + innerHeight >= document.documentElement.scrollHeight - 1;
  const linked = readAddress().query.get("at");
  // One of the last sections cannot be scrolled to the top of the window.
  return openPage(((atEnd || isMarkedVisible()) && linked) || passed.at(-1)?.getAttribute("data-anchor") || linked);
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
  return h(
    plainTags.includes(part.tag) ? part.tag : "span",
    { start: part.start, class: part === marked && "found" },
    children,
  );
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

/** @param {ManualPage} page */
const drawEntry = (page) =>
  h("a.card.tile", { href: linkManual(page.page) }, h("b", {}, nameTitle(page)), h("small", {}, page.summary));

/** @param {Passage} passage */
function drawResult(passage) {
  const { page, section, item, title } = passage;
  const heading = page.headings[section];
  const href = section === 0 && item === 0 ? linkManual(page.page) : linkManual(page.page, heading?.anchors[0]);
  const place = new Set([nameTitle(page), heading?.text, title].filter(Boolean));
  const excerpt = item === 0 ? section === 0 && page.summary : cutExcerpt(passage, search);
  return h(
    "a.card.tile",
    { href: item === 0 ? href : `${href}&item=${item}`, lang: page.language === "zh" ? "zh-CN" : "en" },
    h("b", {}, [...place].join(" › ")),
    excerpt && h("small", {}, excerpt),
  );
}

async function loadPassages() {
  /** @type {(language: string) => Promise<Passage[]>} */
  const load = async (language) => (await callNode("GET", `/console/manual/${language}/text`)).flatMap(listPassages);
  const [zh, en] = await Promise.all([load("zh"), load("en")]);
  return { zh, en };
}

function listResults() {
  if (!passages.value) return [];
  const { zh, en } = passages.value;
  const findings = (state.overview?.troubles ?? [])
    .filter(({ code }) => code.startsWith("check_")) // Only the nodes know the titles of their findings.
    .map(({ title, manual }) => ({ ...title, manual }));
  const key = t("zh", "en") + search + JSON.stringify(findings);
  if (key !== results.key) {
    const [own, other] = state.english ? [en, zh] : [zh, en];
    results = { key, found: searchManual(own, other, search, findings) };
  }
  return results.found;
}

/** @param {ManualPage[]} all */
function drawIndex(all) {
  /** @param {Event} event */
  const oninput = (event) => {
    search = /** @type {HTMLInputElement} */ (event.target).value.trim();
    if (!passages.value && !passages.busy) passages.take(loadPassages());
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
  const found = listResults();
  const count = found.length
    ? t(`找到 ${found.length} 项。`, `Results: ${found.length}.`)
    : t(
        "没有找到。请换一个词，或从手册目录查找。",
        "Nothing was found. Try another word, or use the table of contents.",
      );
  return [
    h(
      "div.card",
      { id: "manual-search", role: "search" },
      drawField(
        t("查找告警、错误码、配置项或任意文字", "Search for an alert, an alarm, an error code, a setting or any text"),
        "topic",
        {
          type: "search",
          value: search,
          placeholder: "GongjiNoLeader",
          oninput,
        },
      ),
      h(
        "div",
        { role: "status" },
        search && (passages.value ? count : passages.error || t("查询中…", "Loading…")),
        found.length > resultsMax && t(`仅显示前 ${resultsMax} 项。`, ` The first ${resultsMax} are shown.`),
      ),
    ),
    search
      ? h("div.entries", { id: "results" }, found.slice(0, resultsMax).map(drawResult))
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
        !isIndex && h("a.button", { href: "#/manual" }, t("← 在手册中查找", "← Search the manual")),
        h("a.button", { href: linkManual("README.md") }, t("手册目录", "Table of contents")),
      ),
      drawProgress(isIndex ? index : opened),
      isIndex ? index.value && drawIndex(index.value) : opened.value && drawPage(opened.value),
    ];
  },
  listRows: () => [],
};
