// The testnet's setup, the language, and the words for amounts, times and the API's codes.

/** @type {api.Setup} */
export const setup = await (await fetch("demo/setup")).json();

const chosen = new URLSearchParams(location.search).get("lang") ?? navigator.language;
export const language = { english: !chosen.startsWith("zh") };

export function switchLanguage() {
  language.english = !language.english;
  history.replaceState(null, "", language.english ? "?lang=en" : "?lang=zh");
}

/** @type {(zh: string, en: string) => string} */
export const t = (zh, en) => (language.english ? en : zh);

/** @type {Record<string, [string, string]>} */
const terms = {
  spouse: ["配偶", "Spouse"],
  parent: ["父母", "Parent"],
  child: ["子女", "Child"],
  sibling: ["兄弟姐妹", "Sibling"],
  virtual_limit: ["医保钱包", "Wallet"],
  balance: ["直接扣款", "Direct debit"],
  outpatient: ["门诊", "Outpatient"],
  inpatient: ["住院", "Inpatient"],
  drug: ["药店购药", "Pharmacy"],
  pending: ["待定", "Pending"],
  paid: ["已支付", "Paid"],
  not_paid: ["未支付", "Not paid"],
  already_paid: ["此前已付", "Already paid"],
  reversed: ["已冲正", "Reversed"],
  refund_failed: ["退费失败", "Refund failed"],
  requested: ["处理中", "Requested"],
  held: ["已冻结", "Held"],
  placed: ["已冻结", "Held"],
  declined: ["未受理", "Declined"],
  capturing: ["扣款中", "Capturing"],
  captured: ["已扣款", "Captured"],
  releasing: ["解冻中", "Releasing"],
  released: ["已解冻", "Released"],
  expired: ["已过期", "Expired"],
  in_doubt: ["存疑", "In doubt"],
  abandoning: ["放弃中", "Abandoning"],
  capture_failed: ["扣款失败", "Capture failed"],
  done: ["已完成", "Done"],
  failed: ["失败", "Failed"],
  suspended: ["已暂停", "Suspended"],
  payment: ["支付", "Payment"],
  hold: ["冻结", "Hold"],
  top_up: ["追加额度", "Top-up"],
  wallet_return: ["钱包余额退回", "Returned from the wallet"],
  balance_insufficient: ["可用金额不足", "Not enough money available"],
  annual_quota: ["年度共济额度", "Annual quota"],
  retained_floor: ["最低留存", "Minimum balance"],
  visit_limit: ["单次就诊限额", "Visit limit"],
  payment_limit: ["单笔限额", "Limit per payment"],
  per_payment_limit: ["单笔限额", "Limit per payment"],
  monthly_limit: ["每月限额", "Monthly limit"],
  grant_monthly_limit: ["每月限额", "Monthly limit"],
  annual_limit: ["每年限额", "Annual limit"],
  grant_annual_limit: ["每年限额", "Annual limit"],
  region_unreachable: ["统筹区不可达", "Region unreachable"],
  core_unavailable: ["核心系统不可用", "Core system unavailable"],
  hold_request: ["请求冻结", "Hold request"],
  hold_answer: ["冻结结果", "Hold response"],
  capture: ["扣款指令", "Capture"],
  release: ["解冻指令", "Release"],
  outcome: ["执行结果", "Outcome"],
  enquiry: ["询问", "Enquiry"],
  enquiry_answer: ["询问结果", "Enquiry response"],
  refund: ["退费", "Refund"],
  refund_answer: ["退费结果", "Refund response"],
  leader: ["主节点", "Leader"],
  follower: ["从节点", "Follower"],
  candidate: ["选举中", "Electing"],
};

/** New codes may be added to the API, so an unknown code is shown as it is. @param {string} code */
export const term = (code) => t(...(terms[code] ?? [code, code]));

/** @param {string} code */
export function regionName(code) {
  const region = setup.regions.find((r) => r.code === code);
  return region ? t(region.name_zh, region.name) : code;
}

/** @param {string} code */
export function institutionName(code) {
  const found = setup.institutions.find((i) => i.code === code);
  return found ? t(found.name, `${regionName(found.region)} sample ${found.kind}`) : code;
}

/** A form has a value that cannot be sent. */
export class InputError extends Error {
  /** @param {string} zh @param {string} en */
  constructor(zh, en) {
    super(en);
    this.problem = { detail: en, detail_zh: zh };
  }
}

/** Amounts are calculated in whole fen, never as fractions. @param {string} text as the API or a user writes it */
export function toFen(text) {
  const [, yuan, fen = ""] =
    text
      .normalize("NFKC")
      .trim()
      .match(/^(\d{1,9})(?:\.(\d{1,2}))?$/) ?? [];
  if (!yuan) {
    throw new InputError(
      "金额无效。请输入最多九位整数、两位小数的数字，例如 200.00。",
      "The amount is not valid. Enter up to nine digits and two decimal places, such as 200.00.",
    );
  }
  return Number(yuan) * 100 + Number(fen.padEnd(2, "0"));
}

/** Returns an amount in the format of the API. @param {number} fen */
export const toYuan = (fen) => `${Math.floor(fen / 100)}.${String(fen % 100).padStart(2, "0")}`;

/** Accepts spaces and full-width digits, and verifies the check digit (GB 11643). @param {string} text */
export function toIdNumber(text) {
  const number = text.normalize("NFKC").replace(/\s/g, "").toUpperCase();
  const sum = [...number].reduce((total, digit) => (2 * total + (digit === "X" ? 10 : Number(digit))) % 11, 0);
  if (!/^\d{17}[\dX]$/.test(number) || sum !== 1) {
    throw new InputError("身份证号无效，请对照证件核对。", "The identity number is invalid. Compare it with the card.");
  }
  return number;
}

/** @param {string | undefined} yuan */
export const money = (yuan) => (yuan ? `¥${yuan.replace(/\B(?=(\d{3})+\.)/g, ",")}` : "—");

/** Returns Beijing time, which decides the business day, as YYYY-MM-DD HH:MM:SS.mmm. @param {string | number} at */
export const beijingTime = (at) =>
  new Date(new Date(at).getTime() + 8 * 3600e3).toISOString().slice(0, 23).replace("T", " ");

/** By how many milliseconds the testnet's clock is ahead of the browser's. */
export const clock = { ahead: Date.parse(setup.now) - Date.now() };

export const beijingDay = (daysAgo = 0) => beijingTime(Date.now() + clock.ahead - daysAgo * 86400e3).slice(0, 10);
