// The search of the manual's whole text. It runs in the browser, so what an operator types is sent nowhere.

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
 * @property {string} normalized its text
 * @typedef {{ phrase: string, words: string[], names: string[] }} Query
 */

/** These pages explain what the product prints. Other pages may use the same name for a field or a flag. */
const explainingPage = /^(reference\/(alarms|errors|configuration)\.md|operations\/alerts\/)/;
const ranks = { name: 80, pastedName: 70, lastName: 60, title: 40, phrase: 20, words: 10 };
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
  const label = text.slice(title.length).match(/^ ?[(（](.*?)[)）]/)?.[1] ?? ""; // an alarm's name in the console
  const alerts = item === 0 ? (title.match(/Gongji[A-Z]\w+/g) ?? []) : [];
  const names = [title, label, ...alerts, ...(lead ? listCodes(lead) : [])].filter(Boolean).map(normalize);
  return { page, section, item, part, text, title, names, normalized: normalize(text) };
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
function rankMatch({ names, normalized }, { phrase, words, names: pasted }) {
  if (names.includes(phrase)) return ranks.name;
  if (names.some((name) => pasted.includes(name))) return ranks.pastedName;
  if (!words.every((word) => normalized.includes(word))) return 0;
  if (names.some((name) => name.endsWith(`.${phrase}`))) return ranks.lastName;
  if (names.some((name) => words.every((word) => name.includes(word)))) return ranks.title;
  return normalized.includes(phrase) ? ranks.phrase : ranks.words;
}

/** Breaks ties between equal matches. Decision records come last. @param {ManualPage} page */
function rankPage({ page }) {
  if (explainingPage.test(page)) return 3;
  if (page.startsWith("operations/")) return 2;
  return page.startsWith("adr/") ? 0 : 1;
}

/**
 * Returns the best matches first. The other language adds only sections in which the reader's language has no match.
 * @type {(own: Passage[], other: Passage[], text: string) => Passage[]}
 */
export function searchManual(own, other, text) {
  const query = parseQuery(text);
  if (!query.phrase || query.words.length === 0) return [];
  /** @param {Passage[]} passages */
  const match = (passages) =>
    passages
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
