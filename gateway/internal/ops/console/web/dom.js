// Builds elements, and brings a page up to date in place. A string is always text, never markup.

/** @typedef {Node | string | number | false | null | undefined | Children} Child */
/** @typedef {{ [index: number]: Child, length: number }} Children */
/** @typedef {Record<string, string | boolean | undefined | ((event: Event) => unknown)>} Attributes */

/**
 * Makes an element.
 * @param {string} name with its classes, as "p.muted"
 * @param {Attributes} attributes
 * @param {Child[]} children
 */
export function h(name, attributes = {}, ...children) {
  const [tag = "div", ...classes] = name.split(".");
  const element = document.createElement(tag);
  if (classes.length > 0) element.className = classes.join(" ");
  for (const [key, value] of Object.entries(attributes)) {
    if (typeof value === "function") Object.assign(element, { [key]: value });
    else if (value) element.setAttribute(key, value === true ? "" : value);
  }
  appendChild(element, children);
  return element;
}

/** @type {(parent: Element, child: Child) => void} */
function appendChild(parent, child) {
  if (Array.isArray(child)) for (const each of child) appendChild(parent, each);
  else if (child instanceof Node) parent.append(child);
  else if (child || child === 0) parent.append(String(child));
}

/**
 * Makes an element like another. What is alike stays, and with it the focus, the selection, what was typed, and the
 * place of a screen reader. Elements with different ids are never alike.
 * @type {(old: Node, next: Node) => void}
 */
export function patchNode(old, next) {
  if (old instanceof Text && next instanceof Text) {
    if (old.data !== next.data) old.data = next.data;
  } else if (
    old instanceof HTMLElement &&
    next instanceof HTMLElement &&
    old.tagName === next.tagName &&
    old.id === next.id
  ) {
    patchAttributes(old, next);
    if (!old.tagName.includes("-")) patchChildren(old, next); // a custom element draws itself
  } else {
    old.parentNode?.replaceChild(next, old);
  }
}

/** @type {(old: HTMLElement, next: HTMLElement) => void} */
function patchAttributes(old, next) {
  for (const name of old.getAttributeNames()) {
    if (!next.hasAttribute(name) && name !== "open") old.removeAttribute(name);
  }
  for (const { name, value } of next.attributes) {
    if (old.getAttribute(name) !== value) old.setAttribute(name, value);
  }
  old.onclick = next.onclick;
  old.onsubmit = next.onsubmit;
}

/** @type {(old: HTMLElement, next: HTMLElement) => void} */
function patchChildren(old, next) {
  const present = [...old.childNodes];
  const wanted = [...next.childNodes];
  for (const [i, child] of wanted.entries()) {
    if (present[i]) patchNode(present[i], child);
    else old.append(child);
  }
  for (const child of present.slice(wanted.length)) child.remove();
}
