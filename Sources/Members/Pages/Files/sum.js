// Shows task counts by state, as an equation that adds up to the total and as a proportional bar.
import { h, list, show, text } from "./dom.js";
import { count, tasks } from "./format.js";
import { t } from "./texts.js";

export const outcomes = ["ok", "error", "cancelled", "unknown", "running", "queued"];
/** The reasons why a task can be queued: the API's `waiting_for` values. */
export const reasons = [
  "capacity", "connection", "limit", "backoff", "delay", "paused",
  "dns", "host_down", "node_suspect", "where", "task_type",
];

/** Renders a batch's state into `node`. `done` means only that the batch has ended; green requires all tasks `ok`. */
export function batchState(node, batch) {
  const word = batch.paused ? "paused" : batch.state;
  const flaws = word === "done" ? ["unknown", "error", "cancelled"].filter(name => batch[name] > 0) : [];
  // The CSS class. A batch that is done but has tasks that are not `ok` gets "unknown" if any outcome is unknown,
  // "error" if every task failed, and otherwise "partial". Warnings alone also give "partial".
  const level = !flaws.length ? word : batch.unknown ? "unknown" : batch.error === batch.total ? "error" : "partial";
  const warned = batch.warning_count ?? Object.values(batch.warnings ?? {}).reduce((all, one) => all + one.count, 0);
  node.className = "state " + (level === "done" && warned ? "partial" : level);
  const notes = flaws.map(name => t("n_" + name, { n: count(batch[name]) }));
  if (warned) notes.push(t("n_warnings", { n: count(warned) }));
  return text(node, [t("state_" + word), ...notes].join(", "));
}

export function sum() {
  const total = h("dd");
  const terms = {};
  const parts = outcomes.map(name => {
    const value = h("dd");
    const node = h("div." + name, h("dt", h("i." + name, { "aria-hidden": "true" }), t(name)), value);
    terms[name] = { node, value };
    return node;
  });
  const check = h("span.check");
  const numbers = h("dl.sum", h("div.total", h("dt", t("tasks")), total), parts);
  const bar = h("div.bar", { role: "img" });
  const waits = h("ul.waits", { "aria-label": t("waits_for") });
  const node = h("div.totals", numbers, check, bar, waits);

  function update(counts, waiting = {}) {
    text(total, count(counts.total));
    for (const name of outcomes) {
      text(terms[name].value, count(counts[name]));
      terms[name].node.classList.toggle("none", !counts[name]);
    }
    const addsUp = outcomes.reduce((sum, name) => sum + counts[name], 0) === counts.total;
    text(check, addsUp ? "✓" : "≠");
    check.title = addsUp ? t("adds_up") : t("adds_up_not");
    segments(bar, counts, waiting);
    const held = reasons.filter(name => waiting?.[name] > 0);
    list(waits, held, name => name, name => h("li", h("i." + name, { "aria-hidden": "true" }), h("span")),
      (item, name) => text(item.lastChild, t("held_" + name, { tasks: count(waiting[name]) })));
    show(waits, held.length > 0);
  }
  return { node, update };
}

/** Fills `bar` with one proportional segment per task state or wait reason. Every nonzero count stays visible. */
export function segments(bar, counts, waiting = {}) {
  const parts = outcomes.slice(0, 5).map(name => [name, counts[name]]);
  const held = reasons.map(name => [name, waiting?.[name] ?? 0]);
  const remaining = counts.queued - held.reduce((sum, [, value]) => sum + value, 0);
  const shown = [...parts, ...held, ["queued", remaining]].filter(([, value]) => value > 0);
  list(bar, shown, ([name]) => name, ([name]) => h("span." + name),
    (part, [, value]) => (part.style.flexGrow = value / Math.max(1, counts.total)));
  const words = outcomes.filter(name => counts[name]).map(name => `${count(counts[name])} ${t(name)}`);
  bar.setAttribute("aria-label", `${tasks(counts.total)}: ${words.join(", ")}`);
}
