// Languages, times and amounts. All times are Beijing's, as the business day is.

import { alarmLabels } from "./alarms_gen.js";
import { state } from "./state.js";

/** @type {(zh: string, en: string) => string} */
export const t = (zh, en) => (state.english ? en : zh);

/** @param {api.Words} words */
export const say = (words) => t(words.zh, words.en);

/** The node's time: the browser's clock may be wrong. */
export function readClock() {
  return state.overview ? Date.parse(state.overview.at) + Date.now() - state.received : Date.now();
}

/** @param {string | number | undefined} at */
export function formatTime(at) {
  const ms = new Date(at ?? 0).getTime();
  return ms > 0 ? new Date(ms + 8 * 3600e3).toISOString().slice(0, 19).replace("T", " ") : "—";
}

/** @param {number} ms */
export function formatSpan(ms) {
  const s = Math.max(0, Math.floor(ms / 1000));
  if (s < 120) return `${s} ${t("秒", "s")}`;
  if (s < 7200) return `${Math.floor(s / 60)} ${t("分钟", "min")}`;
  if (s < 172800) return `${Math.floor(s / 3600)} ${t("小时", "h")}`;
  return `${Math.floor(s / 86400)} ${t("天", "days")}`;
}

/** @param {string} at */
export const formatAge = (at) => formatSpan(readClock() - Date.parse(at));

/** @param {string | undefined} at */
export const formatAgo = (at) => (at ? formatAge(at) + t("前", " ago") : "—");

/** @param {string | undefined} at */
export function formatSince(at) {
  if (!at) return "";
  const time = formatTime(at).slice(5, 16);
  return t(`自 ${time} 起，已 ${formatAge(at)}`, `since ${time}, for ${formatAge(at)}`);
}

/** The sign comes first, as in -¥1,659.50. @param {string | undefined} yuan */
export const formatMoney = (yuan) => (yuan ? yuan.replace(/\B(?=(\d{3})+\.)/g, ",").replace(/^[-+]?/, "$&¥") : "—");

/** @param {string} code */
export function nameRegion(code) {
  const o = state.overview;
  return (o && [o, ...o.neighbours].find((r) => r.region === code)?.name) || code;
}

/** @param {api.Step} step */
export const nameOwner = (step) => say(step.who).replace(step.region, nameRegion).replace(" 的", "的");

export const terms = new Map(
  Object.entries({
    payment: "支付",
    hold: "冻结",
    refund: "退费",
    premium: "代缴",
    wallet: "钱包",
    backing_hold: "额度冻结",
    top_up: "追加额度",
    wallet_return: "额度退回",
    grant: "授权",
    unknown_person: "查无此人",
    other_name: "姓名不符",
    number_changed: "证件号码已变更",
    lookup_fails: "查询失败",
    notice: "通知",
    act: "双人操作",
    requested: "已申请",
    asked: "已申请",
    held: "已冻结",
    placed: "已冻结",
    capturing: "扣款中",
    captured: "已扣款",
    releasing: "解冻中",
    released: "已解冻",
    declined: "未受理",
    expired: "已过期",
    in_doubt: "存疑",
    abandoning: "放弃中",
    undoing: "撤销中",
    refunded: "已退费",
    failed: "失败",
    failing: "发送失败",
    pending: "待复核",
    waiting: "等待中",
    unknown: "未知",
    done: "完成",
    hold_request: "冻结请求",
    hold_answer: "冻结响应",
    capture: "扣款指令",
    release: "解冻指令",
    outcome: "处理结果",
    enquiry: "询问",
    enquiry_answer: "询问响应",
    refund_answer: "退费响应",
    rejected: "驳回",
    observer: "观察员",
    operator: "操作员",
    security_officer: "安全管理员",
    auditor: "审计员",
    patient: "使用人",
    payer: "共济人",
    alarm: "告警",
    irregular: "异常项",
    cancelled_capture: "已取消支付的扣款",
    suspense: "挂账款项",
  }),
);

/** English labels for the API words that are unclear when they are only split at underscores. */
const englishTerms = new Map(
  Object.entries({
    act: "approval request",
    asked: "requested",
    top_up: "top-up",
    cancelled_capture: "capture of a canceled payment",
    suspense: "suspense item",
    hold_answer: "hold response",
    enquiry: "inquiry",
    enquiry_answer: "inquiry response",
    refund_answer: "refund response",
  }),
);

for (const [name, label] of Object.entries(alarmLabels)) {
  terms.set(name, label.zh);
  englishTerms.set(name, label.en);
}

/** The label for a word of the API. An unknown word is shown as it is. @param {string} word */
export const nameTerm = (word) => t(terms.get(word) ?? word, englishTerms.get(word) ?? word.replaceAll("_", " "));
