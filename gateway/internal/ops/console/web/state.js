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
 * @property {(o: api.Overview) => boolean | undefined} [isCut] whether a limit has left rows out
 */

/** The address of the node's admin API. Behind a reverse proxy, it can have a path prefix. */
export const nodeAddress = new URL("..", import.meta.url).href.slice(0, -1);

/** The command gateway console shows all nodes of a region below one path, so that they share the session. */
const localRegion = nodeAddress.match(/^(http:\/\/127\.0\.0\.1:\d+\/local\/\d{6})\/[^/]+$/)?.[1];
export const isForwarded = !!localRegion;
export const sessionAddress = localRegion ?? nodeAddress;

/** The tab's session storage for this node. Several nodes or regions can share an origin behind a proxy. */
export const stored = {
  /** @param {string} name */
  get: (name) => sessionStorage.getItem(`${name} ${sessionAddress}`),
  /** @type {(name: string, value: string) => void} */
  set: (name, value) => sessionStorage.setItem(`${name} ${sessionAddress}`, value),
  /** @param {string} name */
  remove: (name) => sessionStorage.removeItem(`${name} ${sessionAddress}`),
};

/** A saved choice wins. Without one, the console is in Chinese only if the browser is. */
export const prefersEnglish = () => !(localStorage.getItem("language") ?? navigator.language).startsWith("zh");

export const state = {
  english: prefersEnglish(),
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

const oldAfter = 8e3; // an event may wait some seconds for a node that hangs

export const isOld = () => Date.now() - state.received > oldAfter;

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
    if (value && !/\d{15}|\d{6}-\d{8}-\d{3}/.test(value.normalize("NFKC").replace(/[\s\p{Cf}]/gu, "")))
      query.set(name, value);
  }
  history.replaceState(null, "", `#/${readAddress().page}${String(query) && `?${query}`}`);
}
