// The finance office's month in steps: review, download the list, upload the statement, approve.

import { drawOffers, drawSummary, sayRequested } from "../acts.js";
import { Answer, callNode } from "../api.js";
import { h } from "../dom.js";
import { drawField, drawForm, drawGuarded, drawNote, drawSection, explainObstacle } from "../parts.js";
import { saveFile } from "../sheet.js";
import { redraw, sessionAddress } from "../state.js";
import { formatMoney, formatTime, nameRegion, say, t } from "../words.js";
import { drawReview } from "./moneyreview.js";

/** @typedef {import("../dom.js").Child} Child */
/** @typedef {{ refused?: api.Problems, done?: api.ActSummary }} Match Without either, it waits for approval. */

const statementMax = 8 << 20; // as admin.StatementMax
const matchPath = "/admin/v1/clearing/match";
const mappingKey = `bank mapping ${sessionAddress}`;

/** @type {Answer<api.PaymentList>} */
const list = new Answer();
/** @type {Answer<Match>} */
const match = new Answer();
/** The statement in base64, for as long as it has a question. It may name persons, so it is never stored. */
let statement = "";
/** The rows of that statement to keep as open entries. @type {number[] | undefined} */
let keep;

const refresh = () => dispatchEvent(new Event("refresh"));
const findInput = () => /** @type {HTMLInputElement | null} */ (document.getElementById("statement"));
/** @param {{ busy: boolean }} call */
const explainWait = (call) => explainObstacle({ roles: ["operator"] }) || (call.busy ? t("处理中…", "Working…") : "");

/** The second click of a double click does nothing. @type {(event: Event, onlyNew: boolean) => Promise<void>} */
async function downloadList(event, onlyNew) {
  if (list.busy || (event instanceof MouseEvent && event.detail > 1)) return;
  if (await list.take(callNode("POST", `/admin/v1/clearing/instruct?format=xlsx&only_new=${onlyNew}`))) {
    const { file, region, at, copy } = /** @type {api.PaymentList} */ (list.value);
    const name = `payments-${region}-${formatTime(at).replace(/\D/g, "")}${copy ? "-COPY" : ""}.xlsx`;
    if (file) saveFile(name, new Blob([Uint8Array.from(atob(String(file)), (c) => c.charCodeAt(0))]));
  }
  refresh();
}

function offerCopy() {
  return [
    drawNote(
      "unknown",
      t(
        "没有新的款项，未生成文件。未付的指令都已在此前的清单中。",
        "Nothing is new, so there is no file. The unpaid orders are on earlier lists.",
      ),
    ),
    drawGuarded(
      "button",
      { id: "copy", onclick: (event) => downloadList(event, false) },
      t("清单丢失，下载副本", "The list is lost: download a copy"),
      explainWait(list),
    ),
  ];
}

/** @param {api.PaymentList} l */
function drawList(l) {
  const payments = l.payments ?? [];
  const leftOut = l.left_out?.map((why) => drawNote("warn", t("未列入：", "Left out: "), say(why)));
  if (l.copy && payments.length === 0) return [offerCopy(), leftOut];
  const total = formatMoney(l.total);
  return [
    payments.length === 0
      ? drawNote(
          "unknown",
          t("目前没有可支付的划款，未生成文件。", "No transfer can be paid now, so there is no file."),
        )
      : h(
          "p",
          {},
          t(`已下载 ${payments.length} 笔，合计 ${total}。`, `Downloaded ${total} (transfers: ${payments.length}).`),
          l.number && h("small", {}, t("清单编号：", "List number: "), `${l.number} · ${formatTime(l.at)}`),
        ),
    l.copy &&
      drawNote(
        "down",
        t(
          "副本：只可支付从未提交给银行的行。不得用副本重付退汇：请上传对账单并认定退回。",
          "COPY: pay a row only if the bank has never had it. Never use a copy to repay a return: upload the statement, and record the return.",
        ),
      ),
    payments
      .filter((p) => p.account_changed)
      .map((p) =>
        drawNote(
          "down",
          t(
            `账户已变更：${nameRegion(p.payee)}的账号现为 ${p.account}。付款前请电话核实。`,
            `ACCOUNT CHANGED: ${nameRegion(p.payee)} now has the account ${p.account}. Verify it by phone before you pay.`,
          ),
        ),
      ),
    l.warnings?.map((why) => drawNote("warn", say(why))),
    leftOut,
  ];
}

function drawDownload() {
  return [
    h(
      "p.muted",
      {},
      t("按清单付款，并将参考码填入银行附言。", "Pay the list, and put each reference in the bank's remark field."),
    ),
    drawGuarded(
      "button",
      { id: "instruct", onclick: (event) => downloadList(event, true) },
      t("下载付款清单", "Download the list"),
      explainWait(list),
    ),
    h("div.stack", { role: "status" }, list.error && drawNote("down", list.error), list.value && drawList(list.value)),
  ];
}

/** @type {(file: File) => Promise<string>} */
function readFile(file) {
  return new Promise((resolve, reject) => {
    if (file.size > statementMax)
      throw new Error(
        t("对账单超过 8 MiB，请缩短导出期间。", "The statement is larger than 8 MiB. Export a shorter period."),
      );
    const reader = new FileReader();
    reader.onload = () => resolve(String(reader.result).split(",")[1] ?? "");
    reader.onerror = () =>
      reject(new Error(t("无法读取文件，请重新选择。", "The file cannot be read. Choose it again.")));
    reader.readAsDataURL(file);
  });
}

/** The answers are remembered only once the node has accepted a file with them. @type {(mapping: string) => Promise<Match>} */
async function sendStatement(mapping) {
  try {
    const answer = await callNode("POST", matchPath, "", { file: statement, mapping, keep });
    if (mapping) localStorage.setItem(mappingKey, mapping);
    statement = "";
    findInput()?.form?.reset();
    return answer.title ? { done: answer } : {};
  } catch (error) {
    const refused = /** @type {api.Problems | undefined} */ (/** @type {Error} */ (error).cause);
    if (!refused?.question) statement = "";
    if (refused?.problems) return { refused };
    throw error;
  }
}

/** @param {Promise<Match>} call */
async function awaitMatch(call) {
  match.clear();
  await match.take(call);
  refresh();
}

/** @param {Record<string, string>} values */
function uploadStatement(values) {
  const file = findInput()?.files?.[0];
  if (!file || explainWait(match)) return;
  awaitMatch(
    readFile(file).then(async (content) => {
      statement = content;
      keep = values.keep?.match(/\d+/g)?.map(Number);
      const saved = localStorage.getItem(mappingKey) ?? "";
      const first = await sendStatement(saved);
      if (!saved || !first.refused || first.refused.question) return first;
      statement = content; // the saved answers may belong to another format
      return sendStatement("");
    }),
  );
}

/** A statement's text is never searched for links. @type {(level: string, text: string) => HTMLElement} */
const drawQuote = (level, text) => drawNote(level, h("span", {}, text.charAt(0).toUpperCase() + text.slice(1)));

function dropStatement() {
  statement = "";
  match.clear();
  findInput()?.form?.reset();
  redraw();
}

/** @param {api.Problems} refused */
function drawRefusal({ problems, question }) {
  const notes = problems.map((p) => drawQuote(question ? "warn" : "down", t(p.reason_zh, p.reason)));
  return [
    question ? notes[0] : notes, // the others come back if the answer does not settle them
    question && [
      h("b", {}, say(question.text)),
      h(
        "div.buttons",
        { id: "answers" },
        question.answers.map((a) =>
          h(
            "button",
            { type: "button", onclick: () => match.busy || awaitMatch(sendStatement(a.mapping)) },
            say(a.meaning),
            a.proposed && t("（建议）", " (proposed)"),
          ),
        ),
        h(
          "button",
          { id: "wrong-file", type: "button", onclick: dropStatement },
          t("选错了文件", "This is the wrong file"),
        ),
      ),
    ],
  ];
}

/** @param {Match} m */
function drawMatch(m) {
  if (m.refused) return drawRefusal(m.refused);
  if (!m.done) return undefined; // the button says that the request is waiting, for as long as it does
  return [
    drawNote("good", t("已完成：", "Done: "), say(m.done.title)),
    m.done.facts?.map((fact) => h("p", {}, say(fact))),
  ];
}

/** @param {boolean} isRequested an uploaded statement is waiting for approval */
function drawUpload(isRequested) {
  const forget = () => {
    localStorage.removeItem(mappingKey);
    redraw();
  };
  return [
    drawForm(
      uploadStatement,
      h(
        "label",
        {},
        t("银行导出的原始对账单", "The statement as the bank exported it"),
        h("input", { id: "statement", type: "file", required: true }),
      ),
      drawField(
        t(
          "需要保留的其他行在表格中的行号，如批量付款或退回（可选）",
          "Spreadsheet numbers of other rows to keep, such as a batch or a return (optional)",
        ),
        "keep",
        { placeholder: "12, 15", pattern: "[0-9,，、 ]*" },
      ),
      h(
        "div.buttons",
        {},
        drawGuarded(
          "button",
          { id: "match", type: "submit" },
          t("上传并匹配", "Upload and match"),
          explainWait(match) || (isRequested ? sayRequested() : ""),
        ),
        localStorage.getItem(mappingKey) &&
          h(
            "button",
            { id: "forget", type: "button", onclick: forget },
            t("清除已保存的回答", "Forget the saved answers"),
          ),
      ),
    ),
    h(
      "div.stack",
      { role: "status" },
      match.error && drawQuote("down", match.error),
      match.value && drawMatch(match.value),
    ),
  ];
}

/** @param {api.Work} work */
const listRequests = (work) =>
  work.items.filter((item) => item.kind === "act" && item.target?.startsWith("/admin/v1/clearing/"));

/** @param {api.Work} work */
function drawApprovals(work) {
  const acts = listRequests(work);
  return [
    acts.length === 0 &&
      h(
        "p.muted",
        {},
        t(
          "没有待复核的清算申请。新的流水和决定须由另一名操作员批准。",
          "No clearing request is waiting. Another operator must approve new entries and decisions.",
        ),
      ),
    acts.map((item) =>
      h(
        "div",
        { id: item.id },
        say(item.next.cause),
        item.summary && drawSummary(item.summary),
        drawOffers(item.next, item.id),
      ),
    ),
    work.more && h("a", { href: "#/work" }, t("其余申请见“未结事项”。", "See Open work for further requests.")),
  ];
}

/** @type {(c: api.Clearing, work: api.Work) => HTMLElement} */
export function drawMonth(c, work) {
  const isRequested = listRequests(work).some((item) => item.target === matchPath);
  /** @type {(id: string, title: string, body: Child) => HTMLElement} */
  const drawStep = (id, title, body) => h("div.card", { id: `step-${id}` }, h("h3", {}, title), body);
  return drawSection(
    t(`${c.month} 月度清算`, `Monthly clearing for ${c.month}`),
    h(
      "div.stack",
      {},
      drawReview(c, listRequests(work).length > 0),
      h(
        "div.cards",
        {},
        drawStep("list", t("1. 下载付款清单", "1. Download the payment list"), drawDownload()),
        drawStep("upload", t("2. 上传银行对账单", "2. Upload the bank statement"), drawUpload(isRequested)),
      ),
      drawStep("approve", t("3. 复核", "3. Approve"), drawApprovals(work)),
    ),
  );
}
