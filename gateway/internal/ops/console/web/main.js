// The frame around the pages, and the start.

import { callNode, dropSession, enterSession, followEvents } from "./api.js";
import { h, patchNode } from "./dom.js";
import { audit } from "./pages/audit.js";
import { citizen } from "./pages/citizen.js";
import { cluster } from "./pages/cluster.js";
import { ends } from "./pages/ends.js";
import { find } from "./pages/find.js";
import { manual } from "./pages/manual.js";
import { money } from "./pages/money.js";
import { neighbours } from "./pages/neighbours.js";
import { now } from "./pages/now.js";
import { recovery } from "./pages/recovery.js";
import { traffic } from "./pages/traffic.js";
import { work } from "./pages/work.js";
import { drawCommand, drawMark, drawNote, drawTrouble, linkNode, linkRunbook } from "./parts.js";
import { saveSheet } from "./sheet.js";
import { hasRole, isOld, prefersEnglish, readAddress, state, stored } from "./state.js";
import { formatSpan, formatTime, nameTerm, say, t } from "./words.js";

/** @type {import("./state.js").Page[]} */
const pages = [now, recovery, traffic, find, citizen, work, neighbours, cluster, money, ends, audit, manual];
const touchEvery = 60e3;
const sessionIdle = 15 * 60e3;
const root = document.documentElement;
let touched = Date.now();

const findPage = () => pages.find((p) => p.id === readAddress().page) ?? now;
const focusTitle = () => document.querySelector("h1")?.focus();

function maySee() {
  const { roles } = findPage();
  return !roles || hasRole(...roles);
}

/** @type {(id: string, label: string, onclick: () => unknown) => HTMLElement} */
const drawButton = (id, label, onclick) => h("button", { id, type: "button", onclick }, label);

function drawApp() {
  const o = state.overview;
  root.lang = t("zh-CN", "en");
  root.dataset.theme =
    localStorage.getItem("theme") ?? (matchMedia("(prefers-color-scheme: dark)").matches ? "dark" : "light");
  const title = [findPage().title(), o?.name, t("共济网关", "Gongji Gateway")].filter(Boolean).join(" · ");
  if (document.title !== title) document.title = title;
  const app = h("div", { id: "app" }, drawSide(o), drawContent(o));
  patchNode(/** @type {HTMLElement} */ (document.getElementById("app")), app);
}

/** @param {api.Overview | undefined} o */
function drawContent(o) {
  if (findPage() !== manual) return o ? drawMain(o) : drawDoor();
  return h("main", { id: manual.id }, h("h1", { tabindex: "-1" }, manual.title()), manual.draw());
}

/** @param {api.Overview | undefined} o */
function drawSide(o) {
  const dark = root.dataset.theme === "dark";
  const who = state.caller;
  /** @type {(name: string, value: string) => () => void} */
  const choose = (name, value) => () => {
    localStorage.setItem(name, value);
    state.english = prefersEnglish();
    state.notice = "";
    if (name === "language" && findPage() === manual) manual.translate();
    drawApp();
  };
  return h(
    "header.side",
    {},
    drawButton("skip", t("跳到正文", "Skip to content"), focusTitle),
    h(
      "div.brand",
      {},
      h("img", { src: "icon.svg", alt: true }),
      h("div", {}, h("b", {}, t("共济网关", "Gongji Gateway")), h("small", {}, o && `${o.name} · ${o.node}`)),
    ),
    h(
      "nav",
      {},
      (o ? pages.filter((page) => page !== recovery || o.recovery) : [now, manual]).map((page) => drawLink(page, o)),
    ),
    h(
      "div.settings",
      {},
      h("small", {}, who?.operator && `${who.operator} · ${nameTerm(who.role)}`),
      drawButton("language", t("English", "中文"), choose("language", t("en", "zh"))),
      drawButton("theme", dark ? t("浅色", "Light") : t("深色", "Dark"), choose("theme", dark ? "light" : "dark")),
      who?.operator && drawButton("logout", t("退出", "Log out"), logOut),
    ),
  );
}

async function logOut() {
  await callNode("DELETE", "/admin/v1/sessions").catch(() =>
    alert(
      t(
        "未能结束会话，仅本标签页已退出。请稍后执行 gateway logout。",
        "The session could not be ended. Only this tab is logged out. Run gateway logout later.",
      ),
    ),
  );
  stored.set("left", "yes");
  dropSession();
}

/** @type {(page: import("./state.js").Page, o?: api.Overview) => HTMLElement} */
function drawLink(page, o) {
  const worst = o?.troubles.find((trouble) => trouble.page === page.id);
  return h(
    "a",
    { href: `#/${page.id}`, "aria-current": page === findPage() && "page" },
    page.title(),
    worst && drawMark(worst.level),
  );
}

function drawDoor() {
  if (!state.locked)
    return h("main", {}, h("p.empty", {}, state.refusal || t("正在连接节点…", "Connecting to the node…")));
  if (location.hash.startsWith("#/")) stored.set("wanted", location.hash);
  return h(
    "main",
    { id: "door" },
    h(
      "div.card",
      {},
      h("h1", { tabindex: "-1" }, t("登录控制台", "Log in to the console")),
      state.notice && drawNote("warn", state.notice),
      h(
        "p.muted",
        {},
        t(
          "尚未登录，或会话已结束。密钥和口令不会进入浏览器。",
          "You are not logged in, or your session has expired. Your key and passphrase never enter the browser.",
        ),
      ),
      h(
        "ol",
        {},
        h(
          "li",
          {},
          t("在终端登录（已登录可跳过）", "Log in from a terminal (skip this if you are already logged in)"),
          drawCommand(
            "gateway login --admin URL --name NAME --key DIR --key-passphrase-file FILE --passphrase-file FILE",
          ),
        ),
        h(
          "li",
          {},
          t("获取一次性地址，在一分钟内打开", "Get a one-time address and open it within one minute"),
          drawCommand("gateway console --admin URL"),
        ),
      ),
      h(
        "p",
        {},
        h("a", { href: "#/manual" }, t("查看告警处理手册（无需登录）", "Read the runbooks (no login is needed)")),
      ),
    ),
  );
}

/** @param {api.Overview} o */
function drawMain(o) {
  const page = findPage();
  const age = formatSpan(Date.now() - (page.answer?.received || state.received));
  const roles = page.roles?.map(nameTerm).join(t("或", " or "));
  const covered = o.troubles.filter((trouble) => page.covers?.includes(trouble.code));
  const save = () => {
    if (page.isCut?.(o)) {
      state.notice = t(
        "列表不完整，因此未导出。请缩小范围，或先处理已列出的事项。",
        "Nothing was exported, because the list is incomplete. Narrow it, or resolve the listed items first.",
      );
      return drawApp();
    }
    saveSheet(`gongji-${o.region}-${page.id}-${formatTime(o.at).replace(/\D/g, "")}`, page.listRows(o));
  };
  return h(
    isOld() ? "main.old" : "main",
    { id: page.id },
    h(
      "header.top",
      {},
      h("h1", { tabindex: "-1" }, page.title()),
      h("small.judgement", {}, drawMark(isOld() ? "down" : "good"), t(`${age}前更新`, `Updated ${age} ago`)),
      maySee() && drawButton("export", t("导出", "Export"), save),
    ),
    h("div", { role: "alert" }, drawAlert(o)),
    h("div", { role: "status" }, state.notice && drawNote("unknown", state.notice)),
    h(
      "div.stack",
      {},
      o.troubles
        .filter((trouble) => trouble.page === page.id && !page.covers?.includes(trouble.code))
        .map((trouble) => drawTrouble(trouble)),
      covered.map((trouble) =>
        h("div.judgement.covered", {}, drawMark(trouble.level), say(trouble.title), linkRunbook(trouble)),
      ),
    ),
    h(
      "div.stack",
      {},
      maySee()
        ? page.draw(o)
        : h("p.card.empty", {}, t(`本页仅限${roles}查看。`, `This page requires the role ${roles}.`)),
    ),
    h("small", {}, t("时间均为北京时间。", "All times are Beijing time.")),
    h("div.unseen", { role: "status" }, say(o.troubles[0]?.title ?? o.pay.why)),
  );
}

/** @param {api.Overview} o */
function drawAlert(o) {
  const time = formatTime(isOld() ? o.at : o.state_at);
  if (isOld()) {
    return drawNote(
      "down",
      t(
        `节点 ${o.node} 无响应，以下是 ${time} 的旧数据。正在重连，也可改用：`,
        `Node ${o.node} is not responding. The data shown is from ${time}. Retrying. You can also use:`,
      ),
      o.nodes.filter((n) => n.id !== o.node).map((n) => [" ", linkNode(n, n.id) || n.id]),
      h("small", {}, state.refusal),
    );
  }
  if (o.leader && o.recovery && o.recovery.stage !== "finished" && ![now, recovery].includes(findPage())) {
    return drawNote(
      "down",
      t(
        "本统筹区正在进行灾后恢复，不受理支付，此处的数据可能不完整。",
        "The region is in recovery. It accepts no payments, and the data shown may be incomplete. ",
      ),
      h("a", { href: "#/recovery" }, recovery.title()),
    );
  }
  return (
    !o.leader &&
    drawNote(
      "warn",
      t(
        `没有主节点：业务数据截至 ${time}，节点状态是实时的。`,
        `There is no leader. Payments are shown as of ${time}, and node status is live.`,
      ),
    )
  );
}

function loadPage() {
  if (findPage() === manual || (state.overview && maySee())) findPage().load?.();
  drawApp();
}

// Only a person keeps the session alive: the events do not count as its use.
function noteUse() {
  state.used = Date.now();
  if (!state.caller?.operator || state.used - touched < touchEvery) return;
  touched = state.used;
  callNode("GET", "/admin/v1/whoami").catch(drawApp);
}

await enterSession();
for (const name of ["keydown", "pointerdown", "wheel"]) addEventListener(name, noteUse, { passive: true });
addEventListener("redraw", drawApp);
addEventListener("refresh", () => (findPage() === manual ? drawApp() : loadPage()));
addEventListener("overview", () => {
  findPage().follow?.();
  drawApp();
});
addEventListener("hashchange", () => {
  if (location.hash.startsWith("#code=")) return location.reload();
  state.notice = "";
  loadPage();
  if (!readAddress().query.has("at")) focusTitle(); // The manual moves the focus to the linked heading.
});
setInterval(() => {
  // Without events nobody says that the session has ended, and persons must not stay on the screen.
  if (state.overview && findPage().roles && Date.now() - state.received > sessionIdle) location.reload();
  if (!document.hidden) drawApp();
}, 1000);
loadPage();
followEvents();
