// A clerk's decisions about open bank entries and orders. They are collected, and submitted for one approval.

import { drawAct } from "../acts.js";
import { h } from "../dom.js";
import { drawField, drawNote } from "../parts.js";
import { redraw, state, stored } from "../state.js";
import { formatMoney, nameRegion, t } from "../words.js";

/** @typedef {api.BankEntry | api.BankOrder} Item */
/** @typedef {{ id: string, label: string, amount?: string }} Target */

/** A choice lasts as long as the tab. It is one operator's, and lapses if the amount or the state changes. @param {Item} item */
const nameChoice = (item) =>
  `decision ${state.caller?.operator} ${item.id} ${item.amount} ${"state" in item ? item.state + item.paid : ""}`;
/** @type {(item: Item) => api.BankDecision | null} */
const readChoice = (item) => JSON.parse(stored.get(nameChoice(item)) ?? "null");

/** Reads the choice again, because a field keeps its first handler. @type {(item: Item, edit: (d: api.BankDecision) => unknown) => void} */
function editChoice(item, edit) {
  const d = readChoice(item) ?? { id: item.id, as: "" };
  edit(d);
  if (d.as) stored.set(nameChoice(item), JSON.stringify(d));
  else stored.remove(nameChoice(item));
  redraw();
}

/** @type {(as: string, e: api.BankEntry) => string} */
export const nameDecision = (as, e) =>
  ({
    payment: t(e.incoming ? "收款" : "付款", "Payment"),
    return: t("退回", "Return"),
    other: t("其他业务", "Other business"),
  })[as] ?? as;

/** A second click takes the choice back. @type {(item: Item, as: string, label: string) => HTMLElement} */
export function drawChoice(item, as, label) {
  const chosen = readChoice(item)?.as === as;
  const onclick = () => editChoice(item, (d) => Object.assign(d, { as: chosen ? "" : as, of: [], fee: "" }));
  return h("button", { id: `${as}-${item.id}`, type: "button", "aria-pressed": String(chosen), onclick }, label);
}

/** @param {api.BankOrder} o a paid order */
export function drawFeeChoice(o) {
  const d = readChoice(o);
  /** @param {Event} event */
  const oninput = (event) => editChoice(o, (now) => Object.assign(now, { amount: findField(event).value.trim() }));
  const label = t("收款方实收的金额", "Amount that the payee has received");
  return h(
    "div.stack",
    { id: `decide-${o.id}-${o.paid}` },
    drawChoice(o, "arrived", t("途中扣费", "Fee deducted")),
    d?.as === "arrived" && drawField(label, "arrived", { value: d.amount, inputmode: "decimal", oninput }),
  );
}

/** @type {(e: api.BankEntry, own: api.ClearingTransfer[]) => Target[]} */
function listPayable(e, own) {
  const transfers = own.filter((x) => !!x.incoming === e.incoming && x.state !== "do_not_pay");
  const unpaid = transfers.flatMap((x) => x.orders?.filter((o) => o.state === "unpaid") ?? []);
  const lists = new Set(unpaid.flatMap((o) => o.list ?? []));
  return [
    ...[...lists].map((id) => ({ id, label: t("整份付款清单", "The whole payment list") })),
    ...transfers.flatMap((x) => [
      { id: x.reference ?? "", label: `${nameRegion(x.peer ?? "")} ${x.round}`, amount: x.amount },
      ...listOrders(x.orders?.[1] ? x.orders : []),
    ]),
  ];
}

/** The orders that the bank may still execute come first. @type {(orders: api.BankOrder[]) => Target[]} */
function listOrders(orders) {
  const labels = {
    unpaid: t("未付的指令", "Unpaid order"),
    paid: t("已付的指令", "Order that is already paid"),
    canceled: t("已取消的指令", "Canceled order"),
  };
  return Object.entries(labels).flatMap(([status, label]) =>
    orders.filter((o) => o.state === status).map((o) => ({ ...o, label })),
  );
}

/** @param {Target} x */
const nameTarget = (x) => [x.label, x.amount && formatMoney(x.amount), x.id].filter(Boolean).join(" · ");
/** @param {Event} event */
const findField = (event) => /** @type {HTMLInputElement} */ (event.target);

/** @type {(e: api.BankEntry, d: api.BankDecision, targets: Target[]) => import("../dom.js").Child} */
function drawTargets(e, d, targets) {
  const [shares, isReturn] = [d.of ?? [], d.as === "return"];
  const others = isReturn && shares.length > 0 ? [] : targets.filter((x) => !shares.some((s) => s.id === x.id));
  /** @param {Event} event */
  const onchange = (event) => {
    const id = findField(event).value;
    findField(event).value = ""; // so that no refresh can shift a selection
    if (id) editChoice(e, (now) => now.of?.push({ id }));
  };
  const chosen = shares.map(({ id, amount }, i) => {
    const target = targets.find((x) => x.id === id) ?? { id, label: "" };
    /** @param {Event} event */
    const oninput = (event) => {
      const value = findField(event).value.trim();
      editChoice(e, (now) =>
        isReturn ? Object.assign(now, { fee: value }) : now.of?.splice(i, 1, { id, amount: value }),
      );
    };
    const label = isReturn
      ? t("银行扣收的手续费（差额在收款方则填 0）", "Fee that the bank kept (0 if the payee has the difference)")
      : t("金额（默认为未付部分）", "Amount (by default, the unpaid rest)");
    return h(
      "div.fields",
      { id: `${d.as}-${e.id}-${i}-${id}` },
      h("b", {}, nameTarget(target)),
      (isReturn ? target.amount !== e.amount : !!target.amount) &&
        drawField(label, "amount", { value: isReturn ? d.fee : amount, inputmode: "decimal", oninput }),
      h("button", { type: "button", onclick: () => editChoice(e, (now) => now.of?.splice(i, 1)) }, t("移除", "Remove")),
    );
  });
  const prompt = isReturn
    ? t("选择被退回的付款…", "Choose the returned payment…")
    : t("添加划款或清单…", "Add a transfer or a list…");
  const options = others.map((x) => h("option", { value: x.id }, nameTarget(x)));
  return [
    chosen,
    others.length > 0 && h("select", { "aria-label": prompt, onchange }, h("option", { value: true }, prompt), options),
    targets.length === 0 &&
      drawNote(
        "down",
        t(
          "没有可选项。如为退回，请先匹配原付款；否则请查看其他月份。",
          "There is nothing to choose. For a return, match its payment first. Otherwise, show another month.",
        ),
      ),
  ];
}

/** @type {(e: api.BankEntry, c: api.Clearing, own: api.ClearingTransfer[]) => HTMLElement} */
export function drawChoices(e, c, own) {
  const d = readChoice(e);
  const listReturnable = () => (c.returnable?.[e.id] ?? []).map((s) => ({ ...s, label: nameRegion(s.peer ?? "") }));
  const caution = {
    return: t(
      "付款方将再次支付所欠的款项。仅当收款方或银行退回款项时才选此项，财政拨款不是退回。",
      "The payer will pay what it owes again. Choose this only if the payee or the bank sent the money back. Funding is not a return.",
    ),
    other: t(
      "该流水将不计入清算。如它可能是某笔划款的付款或退回，请先向银行核实。",
      "The entry will not count. If it may be a transfer's payment or return, ask the bank first.",
    ),
  }[d?.as ?? ""];
  return h(
    "div.stack.decision",
    { id: `decide-${e.id}-${e.amount}` },
    h(
      "div.buttons",
      {},
      ["payment", "return", "other"].map((as) => drawChoice(e, as, nameDecision(as, e))),
    ),
    caution && drawNote("warn", caution),
    d && d.as !== "other" && drawTargets(e, d, d.as === "return" ? listReturnable() : listPayable(e, own)),
  );
}

/** Submits the choices about the items, in their order. @param {Item[]} items */
export function drawSubmission(items) {
  const decisions = items.flatMap((item) => readChoice(item) ?? []);
  const unfinished = decisions.some((d) =>
    d.as === "arrived" ? !d.amount : ["payment", "return"].includes(d.as) && !d.of?.length,
  );
  return drawAct({
    name: "assign",
    label: t(`提交决定（${decisions.length}）`, `Submit the decisions (${decisions.length})`),
    subject: "",
    effect: t(
      "所选决定将一并生效。被退回或取消的指令会再次列入付款清单，因此只有银行确认不会执行的指令才可取消。",
      "The decisions take effect together. A returned or canceled order appears on the next payment list, so cancel an order only if the bank confirms that it will never execute it.",
    ),
    path: "/admin/v1/clearing/assign",
    body: JSON.stringify({ decisions }),
    two: true,
    obstacle: unfinished || decisions.length === 0 ? t("请先完成选择。", "Complete your choices first.") : "",
    done: () => items.map(nameChoice).forEach(stored.remove),
  });
}
