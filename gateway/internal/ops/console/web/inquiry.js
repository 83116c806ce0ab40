// What the pages for a payment and for a citizen share.

import { h } from "./dom.js";
import { drawContact, drawNote } from "./parts.js";
import { nameRegion, say, t } from "./words.js";

/** The link that was clicked last. Its reason stays in this tab, and is never part of an address. */
let followed = { href: "", reason: "" };

/**
 * A link that continues an inquiry under the same reason. A function gives the reason at the time of the click.
 * @type {(page: string, query: Record<string, string>, reason: string | (() => string | undefined) | undefined,
 *   text: string) => HTMLElement}
 */
export function linkInquiry(page, query, reason, text) {
  const href = `#/${page}?${new URLSearchParams(query)}`;
  const onclick = () => {
    followed = { href, reason: (typeof reason === "function" ? reason() : reason) ?? "" };
  };
  return h("a", { href, onclick }, text);
}

/** Returns the reason if a link of an inquiry has led to this address. */
export function takeReason() {
  const { href, reason } = followed;
  followed = { href: "", reason: "" };
  return href === location.hash ? reason : "";
}

let previous = "";
addEventListener("hashchange", (event) => {
  previous = event.oldURL;
});

/** Reports whether the previous page showed this payment. @param {string} payment */
export const isFrom = (payment) => previous.endsWith(`#/find?${new URLSearchParams({ payment })}`);

/** @param {api.MaskedPerson} p */
export const formatPerson = (p) => `${p.name} ${p.id_number}`.trim() || "—";

/** @param {api.Case} c */
export const nameInstitution = (c) => `${nameRegion(c.origin)} · ${c.institution_name ?? c.institution}`;

/** @type {(level: string, gap: api.Gap) => HTMLElement} */
export const drawGap = (level, gap) =>
  drawNote(level, gap.region && nameRegion(gap.region) + t("：", ": "), say(gap.why), drawContact(gap.region));
