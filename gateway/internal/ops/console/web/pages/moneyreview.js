// The top of the Money page: what is owed, what is paid, and the one next step.

import { h } from "../dom.js";
import { drawNote, drawTable } from "../parts.js";
import { formatMoney, t } from "../words.js";
import { drawCell, listOwnTransfers, parseFen } from "./moneybank.js";

/** @type {(transfers: api.ClearingTransfer[], choose: (x: api.ClearingTransfer) => bigint) => { yuan: string }} */
function addUp(transfers, choose) {
  const sum = transfers.map(choose).reduce((all, fen) => all + (fen > 0n ? fen : 0n), 0n);
  const digits = String(sum).padStart(3, "0");
  return { yuan: `${digits.slice(0, -2)}.${digits.slice(-2)}` };
}

/** @param {api.Clearing} c */
function drawTotals(c) {
  const own = listOwnTransfers(c).filter((x) => x.state !== "do_not_pay" && x.peer !== c.region);
  const earlier = own.filter((x) => c.unconfirmed?.includes(x));
  const month = own.filter((x) => !earlier.includes(x));
  const sides = [
    { name: t("本区应付", "To pay"), transfers: month.filter((x) => !x.incoming) },
    { name: t("本区应收", "To collect"), transfers: month.filter((x) => x.incoming) },
    { name: t("其他月份应付", "To pay for other months"), transfers: earlier.filter((x) => !x.incoming) },
    { name: t("其他月份应收", "To collect for other months"), transfers: earlier.filter((x) => x.incoming) },
  ].filter((side) => side.transfers.length > 0);
  if (sides.length === 0)
    return h("p", {}, t("本区没有应付或应收的划款。", "This region has nothing to pay or collect."));
  return drawTable(
    [t("方向", "Direction"), t("金额", "Owed"), t("已付或已收", "Paid"), t("尚差", "Remaining")],
    sides.map(({ name, transfers }) =>
      [
        t(`${name}（${transfers.length} 笔）`, `${name} (transfers: ${transfers.length})`),
        addUp(transfers, (x) => parseFen(x.amount)),
        addUp(transfers, (x) => parseFen(x.settled)),
        addUp(transfers, (x) => parseFen(x.amount) - parseFen(x.settled)),
      ].map(drawCell),
    ),
  );
}

/** The node chooses the step, as it does for the command. @param {api.Clearing} c */
function describeStep(c) {
  const listable = formatMoney(addUp(listOwnTransfers(c), (x) => parseFen(x.listable)).yuan);
  const ifLost = t(
    "如清单在交给银行之前丢失，请再次点击“下载付款清单”；得不到副本的，请在“更多”的“付款指令”中取消该指令，再下载新的清单。",
    " If a list was lost before the bank got it, press Download the list again. If that offers no copy, cancel the order under More, and download a new list.",
  );
  /** @type {Record<string, string>} */
  const steps = {
    dispute: t(
      "请导出争议的证据，并联系联盟办公室。",
      "Export the proofs of the dispute, and contact the federation authority.",
    ),
    overordered: t(
      "有划款的指令超过其金额。请通知银行停止执行未付的指令，再在“付款指令”中将其取消。",
      "A transfer's orders exceed its amount. Stop the unpaid one at the bank, and cancel it under Orders.",
    ),
    instruct: t(`请下载付款清单，并按清单支付 ${listable}。`, `Download the payment list, and pay its ${listable}.`),
    decide: t(
      "请向银行核实下面每笔待处理流水，选择其性质并提交。",
      "Ask the bank about each open entry below, choose what it is, and submit your decisions.",
    ),
    copied: t(
      "清单的副本可能已经支付。如果最新的对账单已经匹配，且银行既未支付也未收到副本，请在“付款指令”中确认副本未付。",
      "A copy of the list may have been paid. If a current statement is matched, and the bank has neither paid nor received a copy, confirm that under Orders.",
    ),
    possibly_paid: t(
      "部分划款可能已经支付。请上传最新的对账单。如银行没有其他扣款，也没有待执行的指令，请在“付款指令”中取消推定指令。",
      "Some transfers may already have been paid. Upload a current statement. If the bank has no other debit and no pending order, cancel the assumed order under Orders.",
    ),
    differs: t(
      "有划款的流水与其金额不符。请向银行核实。同一笔流水被认定了两次的，请在“更多”中冲正；多付的款项是补足途中扣收的手续费的，由付款方在原指令处点击“途中扣费”；确属多付的须退回，然后上传新的对账单。",
      "A transfer's entries differ from its amount. Ask the bank. If one row was counted twice, reverse it under More. If an excess has made up a fee that was deducted on the way, the payer presses Fee deducted at the first order. Otherwise have any excess returned, and upload a new statement.",
    ),
    held: t(
      "有划款暂不能支付。请点击“下载付款清单”查看原因。",
      "A transfer cannot be paid yet. Press Download the list to see why.",
    ),
    short: t(
      "有划款只收到一部分。请上传最新的对账单。如差额是银行扣收的手续费，请付款方登记，其下一份付款清单将补足差额。",
      "A transfer has arrived only in part. Upload a current statement. If a bank has kept a fee, ask the payer to record it. The payer's next list then has the difference.",
    ),
    match:
      t(
        "银行划款后，请上传其对账单。如该笔款项所在的行被跳过，请填写其行号后重新上传。",
        "When the bank has moved the money, upload its statement. If the payment's row is skipped, upload it again with that row's number.",
      ) + (listOwnTransfers(c).some((x) => x.orders?.some((o) => o.state === "unpaid")) ? ifLost : ""),
    do_not_pay: t(
      "请勿支付“不得付款的批次”，处理方法见该表。",
      "Pay none of the rounds that must not be paid. Their table says what to do.",
    ),
    wait_for_payee: t(
      "请等待收款方确认到账。如迟迟未确认，请向收款方和银行查询款项去向。如银行确认途中扣收了手续费，请在“更多”的“付款指令”中点击“途中扣费”。",
      "Wait for the payee to confirm the transfer. If it does not, ask the payee and the bank where the money is. If the bank confirms that a fee was deducted on the way, press Fee deducted under More.",
    ),
    wait_for_clearing: t(
      "该月尚未清算，请等待月度清算。",
      "This month is not cleared yet. Wait for the monthly clearing.",
    ),
    none: t("没有未了结的划款。", "No transfer is open."),
  };
  return steps[c.next_step ?? ""];
}

/** A waiting request comes first, because the statement does not show its effect yet.
 * @type {(c: api.Clearing, isWaiting: boolean) => HTMLElement} */
export function drawReview(c, isWaiting) {
  const step = isWaiting
    ? t("请另一名操作员在“复核”中批准申请。", "Have another operator approve the request under Approve.")
    : describeStep(c);
  const isCalm = !isWaiting && ["none", "wait_for_payee", "wait_for_clearing"].includes(c.next_step ?? "");
  return h(
    "div.stack",
    { id: "step-review" },
    drawTotals(c),
    step && drawNote(isCalm ? "good" : "warn", h("b", {}, t("下一步：", "Next step: ")), step),
  );
}
