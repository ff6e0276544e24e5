// Small sections of a batch's page: statistics, longest-running attempts, and outlier nodes.
import { path } from "./api.js";
import { h, list, show, table, text } from "./dom.js";
import { count, milliseconds, rate, share, span } from "./format.js";
import { t } from "./texts.js";

export function statistics() {
  const names = ["rate", "left", "p50", "p90", "p99", "max", "retried"];
  const values = {};
  const node = h("dl.statistics", names.map(name => h("div", h("dt", t("figure_" + name)), (values[name] = h("dd")))));
  function update(batch) {
    const isRunning = batch.state === "running";
    text(values.rate, rate(batch.rate_per_s));
    text(values.left, !isRunning ? "–" : batch.added ? t("total_grows") : span(batch.eta_s));
    for (const name of ["p50", "p90", "p99", "max"]) text(values[name], milliseconds(batch.duration_ms?.[name]));
    text(values.retried, count(batch.retried));
  }
  return { node, update };
}

/** Shows how many tasks were added by results (as in a crawl), and how many were skipped for each reason. */
export function growth() {
  const node = h("dl.statistics.growth", { hidden: true });
  function update({ added = 0, skipped = {} }) {
    const reasons = Object.entries(skipped).sort(([, left], [, right]) => right - left);
    const entries = [[t("figure_added"), added], ...reasons.map(([reason, n]) => [t("figure_skipped", { reason }), n])];
    list(node, entries, ([label]) => label, ([label]) => h("div", h("dt", label), h("dd")),
      (item, [, amount]) => text(item.lastChild, count(amount)));
    show(node, added > 0 || reasons.length > 0);
  }
  return { node, update };
}

/**
 * Shows result counts by HTTP status. A crawl counts a 404 as `ok`, so no other counter reveals it. A click on a count
 * calls `choose(code)`.
 */
export function httpStatuses(choose) {
  const node = h("dl.statistics.statuses", { hidden: true });
  function makeItem([code]) {
    const amount = choose ? h("button.quiet", { type: "button", onclick: () => choose(code) }) : h("span");
    return h("div" + (code >= 400 ? ".bad" : ""), h("dt", `HTTP ${code}`), h("dd", amount));
  }
  function update({ http_statuses: counts = {} }) {
    const entries = Object.entries(counts);
    list(node, entries, ([code]) => code, makeItem,
      (item, [, amount]) => text(item.lastChild.firstChild, count(amount)));
    show(node, entries.length > 0);
  }
  return { node, update };
}

/** A table of running attempts, longest first, which reveals a hung task before it times out. */
export function oldest(id) {
  const { node, body, make } = table(t("running_longest"), {
    task: t("task"), host: t("host"), node: t("node"), time: t("running_for"),
  }, { numbers: ["time"], wide: ["host"] });
  function makeRow(entry) {
    const row = make();
    const title = t("task_n", { n: count(entry.index) });
    row.parts.task.append(id ? h("a", { href: path("batches", id, "tasks", entry.index) }, title) : title);
    if (entry.id) row.parts.task.append(" ", h("small", entry.id));
    return row;
  }
  function update(entries = []) {
    list(body, entries.slice(0, 10), entry => entry.index, makeRow, ({ parts }, entry) => {
      text(parts.host, entry.host ?? "");
      text(parts.node, entry.node);
      text(parts.time, span(entry.running_s));
    });
    return entries.length > 0;
  }
  return { node, update };
}

/** A table of per-node statistics, outliers first. */
export function outlierNodes() {
  const { node, body, make } = table(t("deviating_nodes"), {
    node: t("node"), tasks: t("tasks"), mean: t("mean"), errors: t("failed"),
  }, { numbers: ["tasks", "mean", "errors"] });
  function update(entries = []) {
    list(body, entries.slice(0, 10), entry => entry.node, make, ({ parts }, entry) => {
      text(parts.node, entry.node);
      text(parts.tasks, count(entry.tasks));
      text(parts.mean, milliseconds(entry.mean_ms));
      text(parts.errors, entry.error_percent ? share(entry.error_percent, 100) : "0 %");
    });
    return entries.length > 0;
  }
  return { node, update };
}
