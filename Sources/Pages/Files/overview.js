// Is all well? If not, what first?
import { path } from "./api.js";
import { rateLine } from "./canvas.js";
import { nodeCells } from "./cells.js";
import { copyButton, trouble } from "./dialog.js";
import { h, list, row, show, table, text } from "./dom.js";
import { count, limit, rate, share, since, span, tasks } from "./format.js";
import { live } from "./live.js";
import { segments, sum } from "./sum.js";
import { submit } from "./submit.js";
import { t } from "./texts.js";

export function overview(context) {
  const sign = h("i.sign", { "aria-hidden": "true" });
  const verdict = h("span");
  const problems = h("ol.problems");
  const totals = sum();
  const line = rateLine(context, t("rate_chart"), () => live.rates);
  const now = h("strong.figure");
  const ends = h("span.soft");
  const cells = nodeCells(context);
  const batches = batchTable();
  const first = empty(context);
  const work = h("div",
    h("section", { "aria-label": t("tasks") }, totals.node),
    h("section", h("div.heading", h("h2", t("throughput")), now, ends), line.node),
    h("section", h("div.heading", h("h2", t("batches")), batches.shown), batches.node));
  const problem = trouble();
  const page = h("div",
    h("section.verdict", h("h1", sign, verdict), problems),
    first, work,
    h("section", h("div.heading", h("h2", t("nodes")), h("a", { href: "/nodes" }, t("all_nodes"))), cells.node));
  show(page, false);

  context.watch(() => {
    problem.says(live.tasks ? null : new Error(t("unreachable")));
    show(page, live.tasks !== null);
    if (!live.tasks) return;
    const isEmpty = live.batches.count === 0 && !live.tasks.total;
    show(first, isEmpty);
    show(work, !isEmpty);
    tell(sign, verdict, isEmpty);
    list(problems, live.problems, identity,
      () => h("li", h("p"), h("a")), fillProblem);
    show(problems, live.problems.length > 0);
    if (!isEmpty) {
      totals.update(live.tasks, live.waiting);
      text(now, rate(live.rate));
      const left = live.tasks.running + live.tasks.queued;
      text(ends, left ? t("last_5_min") : t("nothing_left"));
      line.paint();
      batches.update();
    }
    cells.update();
  });
  return h("div", problem.node, page);
}

const identity = ({ kind, key, node, type, code, batch, http_status: status }) =>
  [kind, key ?? node ?? type ?? code ?? batch, status].join();

function tell(sign, verdict, isEmpty) {
  const amount = live.problems.length;
  // Failures hold nothing up.
  const holding = live.problems.filter(problem => !problem.code && problem.tasks > 0);
  const held = holding.reduce((sum, problem) => sum + problem.tasks, 0);
  // One that is suspected or dead may hold nothing up, and is still to be looked at.
  const ill = live.nodes.filter(node => node?.[1] === 3 || node?.[1] === 4).length;
  sign.className = "sign " + (amount || ill ? "bad" : "good");
  const holders = holding.length;
  if (held) text(verdict, t(holders === 1 ? "one_holds" : "n_hold", { n: holders, tasks: tasks(held) }));
  else if (amount) text(verdict, t(amount === 1 ? "one_trouble" : "n_troubles", { n: amount }));
  else if (ill) text(verdict, t(ill === 1 ? "one_ill" : "n_ill", { n: ill, all: live.nodes.filter(Boolean).length }));
  else if (isEmpty) text(verdict, t(live.nodes.some(node => node?.[1] === 0) ? "ready" : "ready_no_nodes"));
  else if (live.tasks.running + live.tasks.queued) text(verdict, t("well"));
  else text(verdict, t("well_done"));
}

/** A sentence a problem, with its numbers and its expected end. */
function fillProblem(item, problem) {
  const [words, link] = item.children;
  const end = problem.ends_in_s ? t("about", { time: span(problem.ends_in_s) }) : "";
  const age = problem.since ? since(problem.since) : "";
  text(words, t("problem_" + problem.kind, {
    ...problem,
    tasks: tasks(problem.tasks ?? 0),
    code: [problem.code, problem.http_status].filter(Boolean).join(" "),
    limit: limit(problem),
    state: problem.state ? t(problem.state) : "",
    tags: typeof problem.tags === "object" ? Object.entries(problem.tags).map(pair => pair.join("=")).join(", ")
      : problem.tags,
    host: problem.host ? t("at_host", { host: problem.host }) : "",
    count: count(problem.per_minute),
    age,
    end,
  }));
  const isNode = problem.kind === "node";
  const batch = problem.batch ? { id: problem.batch, name: problem.name } : brokenSo(problem);
  const target = isNode ? path("nodes", problem.node) : batch ? path("batches", batch.id) : null;
  show(link, target !== null);
  if (target && link.getAttribute("href") !== target) link.setAttribute("href", target);
  text(link, isNode ? t("see_node") : t("see_batch", { name: batch?.name ?? shortID(batch?.id ?? "") }));
}

/** Failures are counted over all batches: the newest one that broke most often so shows them. */
function brokenSo({ code, host }) {
  const cause = host ? `${code} at ${host}` : code;
  return code ? live.batches.order.find(batch => batch.errors_top === cause) : undefined;
}

export const shortID = id => "…" + id.slice(-8);

function batchTable() {
  const wide = ["rate", "reason", "errors"];
  const { node, body, make } = table(t("batches"), {
    name: t("name"), progress: t("progress"), done: t("done"), rate: t("rate"), eta: t("time_left"),
    reason: t("waits_for"), errors: t("errors"),
  }, { numbers: ["done", "rate", "eta"], wide });
  const shown = h("span.soft");
  function begin() {
    const made = make();
    made.parts.name.append(h("a"), h("small"));
    made.parts.progress.append(h("div.bar.small", { role: "img" }));
    return made;
  }
  function fill({ parts }, batch) {
    const [link, state] = parts.name.children;
    const address = path("batches", batch.id);
    if (link.getAttribute("href") !== address) link.setAttribute("href", address);
    text(link, batch.name ?? shortID(batch.id));
    const word = batch.paused ? "paused" : batch.state;
    state.className = "state " + word;
    text(state, t("state_" + word));
    segments(parts.progress.firstChild, batch);
    const ended = batch.total - batch.running - batch.queued;
    const isRunning = batch.state === "running";
    const grows = isRunning && batch.added > 0;
    text(parts.done, grows ? `${count(ended)} / ${count(batch.total)}+` : share(ended, batch.total));
    text(parts.rate, isRunning ? rate(batch.rate_per_s) : "");
    const left = batch.eta_s === null || batch.eta_s === undefined ? "–" : span(batch.eta_s);
    text(parts.eta, grows ? t("total_grows") : isRunning ? left : "");
    text(parts.reason, isRunning && batch.waiting_for ? t("reason_" + batch.waiting_for) : "");
    text(parts.errors, batch.error ? `${count(batch.error)} · ${batch.errors_top ?? t("errors")}` : "");
    parts.errors.classList.toggle("bad", batch.error > 0);
  }
  return {
    node, shown,
    update() {
      const rows = live.batches.order.slice(0, 20);
      list(body, rows, batch => batch.id, begin, fill);
      text(shown, t("n_of_m", { n: count(rows.length), m: count(live.batches.count) }));
    },
  };
}

/** Nothing was ever submitted: what to do next. */
function empty(context) {
  const address = location.origin + "/healthz";
  const command = `printf '%s\\n' ${address} > urls.txt\nignareo submit urls.txt`;
  return h("section.empty",
    h("p", t("first_batch_how")),
    h("div.command", h("pre", command), copyButton(t("copy"), () => command)),
    h("p", h("button", { type: "button", onclick: () => submit(context.go, address) }, t("submit_here"))));
}
