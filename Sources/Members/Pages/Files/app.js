// The dashboard's entry point: the page header, the connection indicator, and client-side routing.
import { caller, logOut, may } from "./access.js";
import { path, route } from "./api.js";
import { h, show, text } from "./dom.js";
import { count, time } from "./format.js";
import { live, start, watch } from "./live.js";
import { isChinese, t } from "./texts.js";
import { overview } from "./overview.js";
import { batch } from "./batch.js";
import { batches } from "./batches.js";
import { task } from "./task.js";
import { nodes } from "./nodes.js";
import { hosts } from "./hosts.js";
import { queue } from "./queue.js";
import { queues } from "./queues.js";
import { submit } from "./submit.js";
import { button, notices } from "./dialog.js";

/** Each route has a path pattern, a view, and the path of the navigation link to highlight. */
const routes = [
  [/^\/$/, overview, path()],
  [/^\/batches$/, batches, path("batches")],
  [/^\/batches\/([^/]+)$/, batch, path("batches")],
  [/^\/batches\/([^/]+)\/tasks\/([^/]+)$/, task, path("batches")],
  [/^\/queues$/, queues, path("queues")],
  [/^\/queues\/([^/]+)$/, queue, path("queues")],
  [/^\/nodes$/, nodes, path("nodes")],
  [/^\/nodes\/([^/]+)$/, nodes, path("nodes")],
  [/^\/hosts$/, hosts, path("hosts")],
];

const main = h("main", { id: "main", tabindex: "-1" });
const links = [
  h("a", { href: path() }, t("overview")),
  ...["batches", "queues", "nodes", "hosts"].map(name => h("a", { href: path(name) }, t(name))),
];
const state = h("span.live", { role: "status" });
const lastUpdate = h("time");

function header() {
  const submitButton = may("submit")
    && h("button.first", { type: "button", onclick: () => submit(go) }, t("submit_batch"));
  const userLabel = caller && `${caller.name} · ${caller.role}`;
  const account = caller
    && h("div.account", h("span", { title: userLabel }, userLabel), button(t("log_out"), logOut, ".quiet"));
  return h("header.top",
    h("a.skip", { href: "#main" }, t("skip")),
    h("a.mark", { href: path(), "aria-label": "Ignareo" }, h("span.logo", { "aria-hidden": "true" }), "Ignareo"),
    h("nav", { "aria-label": t("pages") }, links),
    h("div.end", state, lastUpdate, submitButton),
    account);
}

function showState() {
  const isBroken = live.state === "broken";
  document.body.classList.toggle("broken", isBroken);
  state.className = "live " + live.state;
  const silentSeconds = Math.round((performance.now() - live.lastFrameAt) / 1000);
  // Screen readers announce each change of `state`, so the ticking seconds are in a separate element.
  text(state, isBroken ? t("no_news") : live.state === "live" ? t("live") : t("connecting"));
  text(lastUpdate, isBroken ? t("for_seconds", { n: count(silentSeconds) }) : live.at ? time(live.at) : "");
}

/** The cleanup callbacks of the current view. */
let cleanups = [];
/**
 * Replaces the current view with the view for the URL. A view is a function that takes a context and the path
 * parameters, and returns an element. The view registers cleanup callbacks with `context.atEnd`.
 */
function render(isFirst) {
  for (const cleanup of cleanups) cleanup();
  cleanups = [];
  const address = route(location.pathname);
  const [pattern, view, navPath] = routes.find(([pattern]) => pattern.test(address)) ?? [/(.*)/, unknown, ""];
  const names = address.match(pattern).slice(1).map(decoded);
  const context = {
    atEnd: cleanup => cleanups.push(cleanup),
    watch: body => cleanups.push(watch(body)),
    go,
    title: name => (document.title = name ? `${name} · Ignareo` : "Ignareo"),
  };
  context.title("");
  main.replaceChildren(view(context, ...names));
  for (const link of links) {
    if (link.getAttribute("href") === navPath) link.setAttribute("aria-current", "page");
    else link.removeAttribute("aria-current");
  }
  if (isFirst) return;
  main.focus({ preventScroll: true });
  scrollTo(0, 0);
}

function decoded(text) {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}

function unknown() {
  return h("section.empty", h("h1", t("no_page")), h("p", h("a", { href: path() }, t("to_overview"))));
}

function go(address) {
  history.pushState(null, "", address);
  render(false);
}

/** Handles a click on an internal link without a page load, which keeps the event stream open. */
function handleLinkClick(event) {
  const link = event.target.closest?.("a[href]");
  if (!link || event.defaultPrevented || event.button !== 0 || event.ctrlKey || event.metaKey || event.shiftKey) return;
  if (link.origin !== location.origin || link.hasAttribute("download") || link.target || link.hash) return;
  if (!routes.some(([pattern]) => pattern.test(route(link.pathname)))) return;
  event.preventDefault();
  go(link.pathname + link.search);
}

document.documentElement.lang = isChinese ? "zh" : "en";
document.body.append(header(), main, notices);
document.addEventListener("click", handleLinkClick);
addEventListener("popstate", () => render(false));
watch(showState);
showState();
start();
render(true);
show(lastUpdate, true);
