// The table of batches, for the overview and for the list of all batches.
import { caller } from "./access.js";
import { path } from "./api.js";
import { attribute, h, list, table, text } from "./dom.js";
import { count, rate, share, span, time } from "./format.js";
import { batchState, segments } from "./sum.js";
import { t } from "./texts.js";

export const shortID = id => "…" + id.slice(-8);

/** The event stream's rows have no `created_at`, but a UUIDv7 starts with its time (RFC 9562, section 5.7). */
const createdAt = batch => batch.created_at ?? parseInt(batch.id.replace("-", "").slice(0, 12), 16);

const titles = {
  name: "name", created: "submitted", owner: "owner", total: "tasks", progress: "progress", done: "done", rate: "rate",
  eta: "time_left", reason: "waits_for", errors: "errors",
};

/** `names` lists the columns; those in `wide` are hidden on narrow screens. Only a secured cluster has owners. */
export function batchTable(names, wide) {
  const shown = names.filter(name => caller || name !== "owner");
  const columns = Object.fromEntries(shown.map(name => [name, t(titles[name])]));
  const numbers = ["total", "done", "rate", "eta"].filter(name => name in columns);
  const { node, body, make } = table(t("batches"), columns, { numbers, wide });
  function makeRow() {
    const row = make();
    row.parts.name.append(h("a"), " ", h("small"));
    row.parts.progress.append(h("div.bar.small", { role: "img" }));
    return row;
  }
  function fill({ parts }, batch) {
    const [link, state] = parts.name.children;
    attribute(link, "href", path("batches", batch.id));
    text(link, batch.name ?? shortID(batch.id));
    batchState(state, batch);
    segments(parts.progress.firstChild, batch);
    for (const [name, value] of Object.entries(cells(batch))) if (parts[name]) text(parts[name], value);
    if (parts.owner) attribute(parts.owner, "title", batch.owner);
    parts.errors?.classList.toggle("bad", batch.error > 0);
  }
  return { node, update: rows => list(body, rows, batch => batch.id, makeRow, fill) };
}

function cells(batch) {
  const ended = batch.total - batch.running - batch.queued;
  const isRunning = batch.state === "running";
  const grows = isRunning && batch.added > 0;
  return {
    created: time(createdAt(batch)),
    owner: batch.owner,
    total: count(batch.total),
    done: grows ? `${count(ended)} / ${count(batch.total)}+` : share(ended, batch.total),
    rate: isRunning ? rate(batch.rate_per_s) : "",
    eta: grows ? t("total_grows") : isRunning ? span(batch.eta_s) : "",
    reason: isRunning && batch.waiting_for ? t("reason_" + batch.waiting_for) : "",
    errors: batch.error ? `${count(batch.error)} · ${batch.errors_top ?? t("errors")}` : "",
  };
}
