// Exports for spreadsheets, by the rules of the Go package sheet.

import { h } from "./dom.js";

/** A text must not be taken for a formula, nor a long id for a number. @param {string | number | undefined} value */
function quoteCell(value) {
  let text = String(value ?? "");
  if (typeof value === "string" && /^\s*[=+\-@\t\r\n＝＋－＠]/.test(text)) text = `'${text}`;
  else if (/^(\d{12}|0\d|\d+e)/i.test(text)) text += "\t";
  return `"${text.replaceAll('"', '""')}"`;
}

/** The first row ends with this cell, so that no export can be matched as a bank statement. */
const marker = "共济网关导出 Gongji export";

/** @type {(name: string, rows: (string | number | undefined)[][]) => void} */
export function saveSheet(name, [first = [], ...rest]) {
  const lines = [[...first, marker], ...rest].map((row) => `${row.map(quoteCell).join(",")}\r\n`);
  saveFile(`${name}.csv`, new Blob(["\ufeff", ...lines], { type: "text/csv" }));
}

/** @type {(name: string, content: Blob) => void} */
export function saveFile(name, content) {
  const href = URL.createObjectURL(content);
  h("a", { href, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(href), 60e3);
}
