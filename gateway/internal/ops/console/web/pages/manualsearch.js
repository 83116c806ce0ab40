// The search of the manual's whole text. It runs in the browser, so what an operator types is sent nowhere.

import { locateRunbook } from "../parts.js";
import { problemTitles } from "../problems_gen.js";

/**
 * @typedef {import("./manual.js").ManualPage} ManualPage
 * @typedef {import("./manual.js").Part} Part
 * @typedef {object} Passage a heading, a paragraph, a code block, an item of a list or a row of a table
 * @property {ManualPage} page
 * @property {number} section the index of its heading
 * @property {number} item its position in the section, where the heading is 0
 * @property {Part} part
 * @property {string} text
 * @property {string} title of the item or row, if it begins with the names that it explains
 * @property {string[]} names that it explains, normalized
 * @property {string[]} quoted the labels and terms that it sets off from its text, normalized
 * @property {string} normalized its text
 * @property {string[]} [frame] the normalized text around the subject in a problem's title
 * @typedef {{ zh: string, en: string, manual: string }} Problem a title with {} for its subject, and its runbook
 * @typedef {{ phrase: string, words: string[], names: string[] }} Query
 */

/** These pages explain what the product prints. Other pages may use the same name for a field or a flag. */
const explainingPage = /^(reference\/(alarms|errors|configuration|console)\.md|operations\/alerts\/)/;
const ranks = { name: 80, pastedName: 70, lastName: 60, quoted: 50, title: 40, phrase: 20, titleWords: 15, words: 10 };
const chineseWords = new Intl.Segmenter("zh", { granularity: "word" });
const excerptLead = 40;
const excerptMax = 320;

/** Ignores case, width, quotation marks, and the index in a key such as peers[0].id. @param {string} text */
const normalize = (text) =>
  text
    .normalize("NFKC")
    .toLowerCase()
    .replace(/\[\d*\]|[`"“”]/g, "")
    .replace(/\s+/g, " ")
    .trim();

/** @type {(part: Part | string) => string} */
const readText = (part) => (typeof part === "string" ? part : (part.children ?? []).map(readText).join(""));

/** @param {Part} part */
const listChildren = (part) => (part.children ?? []).filter((child) => typeof child !== "string");

/** @type {(part: Part) => Part[]} */
function splitBlock(part) {
  return ["ul", "ol", "table", "tbody"].includes(part.tag) ? listChildren(part).flatMap(splitBlock) : [part];
}

/** @type {(part: Part) => string[]} */
const listCodes = (part) => (part.tag === "code" ? [readText(part)] : listChildren(part).flatMap(listCodes));

/**
 * The manual writes a label in italics in English, and in quotation marks in Chinese.
 * @type {(part: Part) => string[]}
 */
function listQuoted(part) {
  if (part.tag === "pre") return [];
  if (part.tag === "em") return [readText(part)];
  return (part.children ?? []).flatMap((c) => (typeof c === "string" ? (c.match(/“.+?”/g) ?? []) : listQuoted(c)));
}

/** The first cell of a row, or the bold text or code that begins an item. @type {(part: Part) => Part | undefined} */
function findLead(part) {
  const first = part.children?.find((child) => typeof child !== "string" || child.trim());
  if (typeof first !== "object" || part.tag === "pre") return undefined;
  if (first.tag === "p") return findLead(first);
  return ["td", "strong", "code"].includes(first.tag) ? first : undefined;
}

/** @type {(page: ManualPage, section: number, item: number, part: Part) => Passage} */
function makePassage(page, section, item, part) {
  const text = readText(part).trim();
  const lead = item === 0 ? part : findLead(part);
  const title = lead ? readText(lead) : "";
  const bracket = title.match(/（(.*)）$/) ?? text.slice(title.length).match(/^ ?[(（](.*?)[)）]/);
  const label = bracket?.[1] ?? ""; // the name of an alarm or a role in the console
  const alerts = item === 0 ? (title.match(/Gongji[A-Z]\w+/g) ?? []) : [];
  const spaced = page.page === "reference/alarms.md" ? title.replaceAll("_", " ") : ""; // its default name in English
  const names = [title, label, spaced, ...alerts, ...(lead ? [...listCodes(lead), ...listQuoted(lead)] : [])]
    .filter(Boolean)
    .map(normalize);
  const quoted = listQuoted(part).map(normalize);
  return { page, section, item, part, text, title, names, quoted, normalized: normalize(text) };
}

/** @param {ManualPage} page */
export function listPassages(page) {
  let section = -1;
  let item = 0;
  return (page.body ?? []).flatMap(splitBlock).map((part) => {
    item++;
    if (/^h\d$/.test(part.tag)) {
      section++;
      item = 0;
    }
    return makePassage(page, section, item, part);
  });
}

/**
 * Returns the heading of each problem's runbook, under the problem's title.
 * @type {(all: Passage[], problems: Problem[]) => Passage[]}
 */
function listRunbooks(all, problems) {
  const headings = all.filter((p) => p.item === 0);
  return problems.flatMap((problem) => {
    const [page, anchor] = locateRunbook(problem.manual);
    const heading = headings.find(
      (p) => p.page.page === page && (!anchor || p.page.headings[p.section]?.anchors.includes(anchor)),
    );
    if (!heading) return [];
    const words = heading.page.language === "zh" ? problem.zh : problem.en;
    const title = words.replace("{}", "…");
    const normalized = normalize(title);
    return { ...heading, title, names: [normalized], normalized, frame: normalize(words).split("{}") };
  });
}

/** Chinese has no spaces between its words. @param {string} text */
function splitWords(text) {
  if (!/\p{Script=Han}/u.test(text)) return [text];
  return [...chineseWords.segment(text)].filter((part) => part.isWordLike).map((part) => part.segment);
}

/** A pasted alert or message also finds the names in it. @type {(text: string) => Query} */
function parseQuery(text) {
  const phrase = normalize(text);
  const names = phrase.match(/gongji[a-z]+|[a-z\d]+(?:[._][a-z\d]+)+/g) ?? [];
  return { phrase, words: phrase.split(" ").flatMap(splitWords), names };
}

/** @type {(p: Passage, query: Query) => number} */
function rankMatch({ names, quoted, normalized, frame }, { phrase, words, names: pasted }) {
  if (names.includes(phrase)) return ranks.name;
  const [before, after] = frame ?? [];
  if (before !== undefined && after !== undefined && phrase.startsWith(before) && phrase.endsWith(after)) {
    return ranks.pastedName + (before + after).length / phrase.length; // The title that fits best comes first.
  }
  if (names.some((name) => pasted.includes(name))) return ranks.pastedName;
  if (!words.every((word) => normalized.includes(word))) return 0;
  if (names.some((name) => name.endsWith(`.${phrase}`))) return ranks.lastName;
  if (quoted.includes(phrase)) return ranks.quoted;
  if (names.some((name) => name.includes(phrase))) return ranks.title;
  if (normalized.includes(phrase)) return ranks.phrase;
  return names.some((name) => words.every((word) => name.includes(word))) ? ranks.titleWords : ranks.words;
}

/** Breaks ties between equal matches. Decision records come last. @param {ManualPage} page */
function rankPage({ page }) {
  if (explainingPage.test(page)) return 3;
  if (page.startsWith("operations/")) return 2;
  return page.startsWith("adr/") ? 0 : 1;
}

/**
 * Returns the best matches first. The other language adds only sections in which the reader's language has no match.
 * The titles of problems and of the given findings lead to their runbooks.
 * @type {(own: Passage[], other: Passage[], text: string, findings?: Problem[]) => Passage[]}
 */
export function searchManual(own, other, text, findings = []) {
  const query = parseQuery(text);
  if (!query.phrase || query.words.length === 0) return [];
  /** @param {Passage[]} passages */
  const match = (passages) =>
    [...listRunbooks(passages, [...problemTitles, ...findings]), ...passages]
      .map((passage) => ({ passage, rank: rankMatch(passage, query) }))
      .filter(({ rank }) => rank > 0)
      .map((found) => ({ ...found, place: `${found.passage.page.page} ${found.passage.section}` }));
  const ownMatches = match(own);
  const covered = new Set(ownMatches.map(({ place }) => place));
  const all = [...ownMatches, ...match(other).filter(({ place }) => !covered.has(place))];
  all.sort((a, b) => b.rank - a.rank || rankPage(b.passage.page) - rankPage(a.passage.page));
  const listed = new Set();
  return all
    .filter(({ rank, place }) => {
      const repeats = rank < ranks.title && listed.has(place); // One mention is enough for a section.
      listed.add(place);
      return !repeats;
    })
    .map(({ passage }) => passage);
}

/** Returns the text of a passage from shortly before its first match. @type {(p: Passage, text: string) => string} */
export function cutExcerpt(passage, text) {
  const rest = passage.text.startsWith(passage.title) ? passage.text.slice(passage.title.length) : passage.text;
  const whole = rest.replace(/\s+/g, " ").trim();
  const [word = ""] = parseQuery(text).words;
  const isNamed = normalize(passage.title).includes(word);
  const start = isNamed ? 0 : Math.max(0, whole.toLowerCase().indexOf(word) - excerptLead);
  return (start > 0 ? "…" : "") + whole.slice(start, start + excerptMax);
}
