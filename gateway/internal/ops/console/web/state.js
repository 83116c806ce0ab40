// What all pages share.

/**
 * @typedef {object} Page
 * @property {string} id its part of the address
 * @property {() => string} title
 * @property {string[]} [roles] that may see it; without: all
 * @property {string[]} [covers] troubles that it shows in its own way
 * @property {{ received: number }} [answer] whose age counts in place of the overview's
 * @property {() => unknown} [load] fetches what the overview does not have: on arrival, and after an act
 * @property {() => unknown} [follow] is called after each new overview
 * @property {(o: api.Overview) => import("./dom.js").Child} draw
 * @property {(o: api.Overview) => (string | number | undefined)[][]} listRows for the export, the header first
 */

export const state = {
  english: localStorage.getItem("language") === "en",
  /** @type {api.Overview | undefined} */
  overview: undefined,
  /** @type {api.Caller | undefined} */
  caller: undefined,
  /** When the overview came, and when a person last did something, by the browser's clock. */
  received: 0,
  used: Date.now(),
  locked: false,
  /** Why the node has refused the events, and what came of the last act. */
  refusal: "",
  notice: "",
};

export function redraw() {
  dispatchEvent(new Event("redraw"));
}

/** A node without operators asks for no role. @param {string[]} roles */
export function hasRole(...roles) {
  return !state.caller?.role || roles.includes(state.caller.role);
}

export function readAddress() {
  const [page = "", query = ""] = location.hash.slice(2).split("?");
  return { page, query: new URLSearchParams(query) };
}

/**
 * Makes the address name what is shown. Whatever looks like an identity number stays out, in whichever field it was typed.
 * @param {Record<string, string | undefined>} values
 */
export function writeAddress(values) {
  const query = new URLSearchParams();
  for (const [name, value] of Object.entries(values)) {
    if (value && !/\d{15}/.test(value)) query.set(name, value);
  }
  history.replaceState(null, "", `#/${readAddress().page}${String(query) && `?${query}`}`);
}
