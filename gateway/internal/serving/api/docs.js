// The script of /docs: the node's address, the search and the menu. It writes only text into the page.

const resultsMax = 50;

/** @type {(selector: string) => HTMLElement[]} */
const findAll = (selector) => [...document.querySelectorAll(selector)].filter((e) => e instanceof HTMLElement);
/** @param {string} id */
const findId = (id) => /** @type {HTMLElement} */ (document.getElementById(id));
const field = /** @type {HTMLInputElement} */ (findId("search"));

// Only the browser knows the address behind a proxy, so the node never copies a request header into the page.
for (const place of findAll(".address")) place.textContent = new URL(".", location.href).href.slice(0, -1);

const entries = findAll("section[id], dt[id]").map((place) => {
  const isSection = place.tagName === "SECTION";
  const title = (isSection ? place.querySelector("h3")?.firstChild : place)?.textContent?.trim() ?? "";
  const call = place.querySelector(".method")?.parentElement;
  const detail = (call ?? (isSection ? place.querySelector("p") : place.nextElementSibling))?.textContent ?? "";
  const head = `${place.id} ${title} ${detail}`.toLowerCase();
  return { id: place.id, title, detail, head, all: `${head} ${place.textContent?.toLowerCase()}` };
});

/** @param {boolean} open */
function setMenu(open) {
  document.body.classList.toggle("menu", open);
  findId("menu").setAttribute("aria-expanded", String(open));
}

/** @param {typeof entries[number]} entry */
function drawResult(entry) {
  const link = Object.assign(document.createElement("a"), { href: `#${entry.id}`, textContent: entry.title });
  link.append(Object.assign(document.createElement("small"), { textContent: entry.detail }));
  return link;
}

/** Lists exact names first, then matches in a title or path, then matches anywhere. */
function search() {
  const text = field.value.trim().toLowerCase();
  /** @param {string} within */
  const matches = (within) => text.split(/\s+/).every((word) => within.includes(word));
  const found = new Set([
    ...entries.filter((e) => e.title.toLowerCase() === text || e.id.toLowerCase() === text),
    ...entries.filter((e) => matches(e.head)),
    ...entries.filter((e) => matches(e.all)),
  ]);
  findId("results").replaceChildren(...[...found].slice(0, resultsMax).map(drawResult));
  findId("count").textContent = found.size > resultsMax ? `${resultsMax} / ${found.size}` : String(found.size);
  findId("found").hidden = !text;
  findId("contents").hidden = !!text;
  setMenu(!!text);
}

function markPlace() {
  const place = findAll("main > [id]").filter((e) => e.getBoundingClientRect().top < 80);
  const hash = place.length > 0 ? `#${place.at(-1)?.id}` : "";
  for (const link of findAll("#contents a")) link.ariaCurrent = link.getAttribute("href") === hash ? "location" : null;
  findId("language").setAttribute("href", findId("language").getAttribute("href")?.split("#")[0] + hash);
}

document.body.classList.add("scripted");
field.oninput = search;
/** @param {KeyboardEvent} event */
field.onkeydown = (event) => {
  if (event.key === "Enter" && !event.isComposing && field.value) findAll("#results a")[0]?.click();
};
findId("menu").onclick = () => setMenu(!document.body.classList.contains("menu"));
findId("navigation").onclick = (event) => {
  if (event.target instanceof Element && event.target.closest("a")) setMenu(false);
};
addEventListener("scroll", markPlace, { passive: true });
addEventListener("keydown", (event) => {
  if (event.key === "Escape") setMenu(false);
  if (event.key !== "/" || document.activeElement === field) return;
  event.preventDefault();
  field.focus();
});
