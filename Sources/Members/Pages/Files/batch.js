// The page of one batch: its progress, why its tasks are queued, its failures, charts and results.
import { mayChange } from "./access.js";
import { fetchJSON, path, poll } from "./api.js";
import { button, confirmRerun, copyButton, form, notice, errorBanner } from "./dialog.js";
import { h, show, text } from "./dom.js";
import { count, tasks, time } from "./format.js";
import { activity } from "./heat.js";
import { failures, warningGroups } from "./failures.js";
import { statistics, growth, httpStatuses, oldest, outlierNodes } from "./details.js";
import { results } from "./results.js";
import { batchState, sum } from "./sum.js";
import { t } from "./texts.js";
import { waits } from "./waits.js";

export function batch(context, id) {
  const address = path("batches", id);
  let current = null;
  const name = h("h1");
  const state = h("span.state", { role: "status" });
  const times = h("span");
  const about = h("p.soft.about", times, " · ", id, " ", copyButton(t("copy"), () => id));
  const banner = errorBanner();
  const totals = sum();
  const stats = statistics();
  const growthStats = growth();
  const reasons = waits(id, () => refresh(), mayChange);
  const failureList = failures(id, requestRerun);
  const warningList = warningGroups();
  const charts = activity(context);
  const longestRunning = oldest(id);
  const outliers = outlierNodes();
  const resultList = results(context, id);
  const responses = httpStatuses(resultList.showHTTPStatus);
  const parts = {
    waits: h("section", h("h2", t("why_waits")), reasons.node),
    errors: h("section", h("h2", t("what_failed")), failureList.node),
    warnings: h("section", h("h2", t("warnings")), warningList.node),
    charts: h("section", h("h2", t("over_time")), charts.node),
    oldest: h("section", h("h2", t("running_longest")), longestRunning.node),
    nodes: h("section", h("h2", t("deviating_nodes")), outliers.node),
  };

  const pause = button(t("pause"), async () => {
    const paused = !current.paused;
    await fetchJSON(address, { method: "PATCH", body: { paused } });
    refresh();
    return t(paused ? "is_paused" : "goes_on");
  });
  const cancel = button(t("cancel"), () => form({
    title: t("cancel_sure", { tasks: tasks(current.running + current.queued) }),
    body: h("p", t("cancel_help")),
    action: t("cancel"),
    isDestructive: true,
    async send() {
      await fetchJSON(address, { method: "DELETE" });
      refresh();
    },
  }) && null);
  const retry = button("", () => requestRerun(null, current.error));
  const retryUnknown = button("", () => requestRerun({ status: "unknown" }, current.unknown));
  const jump = button(t("results"), () => resultList.node.scrollIntoView());
  const save = h("a.button", { href: address + "/report", download: `${id}.html` }, t("save"));

  /** Reruns the matching tasks. Asks for confirmation first if any of them may already have executed. */
  async function requestRerun(condition, amount) {
    const counts = await fetchJSON(`${address}/retryable?${new URLSearchParams({ ...condition })}`);
    return confirmRerun(counts, safe => rerun({ ...condition, safe }, amount));
  }

  /** Creates a batch of the failed tasks that have not been rerun yet. `condition` filters by status, code or host. */
  async function rerun(condition, amount) {
    try {
      const created = await fetchJSON(`${address}/retry?${new URLSearchParams(condition)}`, { method: "POST" });
      notice(t("runs_again", { tasks: tasks(created.total ?? amount) }));
      context.go(path("batches", created.id));
    } catch (error) {
      // A 409 may mean that these tasks were already rerun. If so, `retried_as` lists the batches that rerun them.
      if (error.status !== 409 || error.code === "unsafe_retry") throw error;
      fill(await fetchJSON(address));
      if (!current.retried_as) throw error;
      notice(t("already_rerun"));
    }
  }

  /** Renders the batch. Returns whether it is still running. */
  function fill(batch) {
    current = batch;
    show(page, true);
    banner.setError(null);
    const isRunning = batch.state === "running";
    const isPermitted = mayChange(batch);
    text(name, batch.name ?? t("batch"));
    context.title(batch.name ?? t("batch"));
    batchState(state, batch);
    const when = batch.finished_at ? t("from_to", { from: time(batch.created_at), to: time(batch.finished_at) })
      : t("since", { time: time(batch.created_at) });
    text(times, batch.owner ? `${when} · ${t("submitted_by", { owner: batch.owner })}` : when);
    totals.update(batch, batch.waiting);
    stats.update(batch);
    responses.update(batch);
    growthStats.update(batch);
    show(parts.waits, reasons.update(batch));
    show(parts.warnings, warningList.update(batch.warnings));
    show(pause, isRunning && isPermitted);
    text(pause, t(batch.paused ? "resume" : "pause"));
    show(cancel, isRunning && isPermitted);
    show(retry, batch.error > 0 && isPermitted);
    text(retry, t("run_failed_again", { n: count(batch.error) }));
    show(retryUnknown, batch.unknown > 0 && isPermitted);
    text(retryUnknown, t("run_unknown_again", { n: count(batch.unknown) }));
    resultList.update(batch);
    show(jump, !resultList.node.hidden);
    showRelated(batch);
    return isRunning;
  }

  const related = h("p.soft.about", { hidden: true });
  /** Links to the batch's queue, to the batch that it reruns, and to the batches that rerun it. */
  function showRelated({ queue, retry_of: old, retried_as: next = [] }) {
    const links = [
      ...(queue ? [[t("segment_of"), "queues", queue]] : []),
      ...(old ? [[t("retry_of"), "batches", old]] : []),
      ...next.slice(0, 3).map(id => [t("retried_as"), "batches", id]),
    ];
    const words = links.flat().join(" ");
    if (related.dataset.words === words) return;
    related.dataset.words = words;
    const spans = links.map(([word, page, id]) => h("span", word, " ", h("a", { href: path(page, id) }, id), " "));
    related.replaceChildren(...spans);
    show(related, links.length > 0);
  }

  context.failed = banner.setError;
  const refresh = poll(context, 1, async signal => {
    const isRunning = fill(await fetchJSON(address, { signal }));
    return isRunning ? null : "end";
  });
  let calls = 0;
  poll(context, 4, async signal => {
    const [errors, activityData] = await Promise.all([
      fetchJSON(address + "/errors", { signal }),
      fetchJSON(address + "/activity", { signal }).catch(() => null),
    ]);
    // The batch's owner determines which buttons are shown, and the other poll may not have loaded the batch yet.
    const isPermitted = mayChange(current ?? await fetchJSON(address, { signal }));
    show(parts.errors, failureList.update(errors, isPermitted) > 0);
    show(parts.charts, activityData !== null);
    if (activityData) {
      show(parts.charts, charts.update(activityData));
      show(parts.oldest, longestRunning.update(activityData.oldest));
      show(parts.nodes, outliers.update(activityData.nodes));
    }
    calls += 1;
    return errors.state === "running" || calls < 2 ? null : "end";
  });

  for (const part of Object.values(parts)) show(part, false);
  const page = h("div",
    h("section.head",
      h("div.title", name, state),
      h("div.actions", jump, pause, cancel, retry, retryUnknown, save)),
    about, related,
    h("section", totals.node, stats.node, responses.node, growthStats.node),
    parts.waits, parts.errors, parts.warnings, parts.charts,
    h("div.two", parts.oldest, parts.nodes),
    h("section", finder(context, address)),
    resultList.node);
  show(page, false);
  return h("div", banner.node, page);
}

/** A form that finds a task by its index in the batch, or by the ID that the client gave it. */
function finder(context, address) {
  const field = h("input", { name: "task", required: true, size: "12" });
  const kind = h("select", { name: "by", "aria-label": t("find_by") },
    h("option", { value: "index" }, t("by_index")), h("option", { value: "id" }, t("by_id")));
  const go = h("button", t("show"));
  const statusLine = h("p.soft", { role: "status" });
  const node = h("form.find", h("label", t("find_task"), field), kind, go, statusLine);
  const controller = new AbortController();
  context.atEnd(() => controller.abort());

  /** Each request searches only some of the tasks, so that a search does not block the coordinator. */
  async function indexOf(id) {
    for (let after = 0; after !== undefined;) {
      const response =
        await fetchJSON(`${address}/tasks?${new URLSearchParams({ id, after })}`, { signal: controller.signal });
      if (response.index !== null) return response.index;
      after = response.next;
      if (after !== undefined) text(statusLine, t("searched", { n: count(after) }));
    }
    throw new Error(t("no_task_called", { id }));
  }

  node.addEventListener("submit", async event => {
    event.preventDefault();
    const isIndex = kind.value === "index" && /^\d+$/.test(field.value);
    text(statusLine, "");
    go.disabled = true;
    try {
      context.go(`${address}/tasks/${isIndex ? field.value : await indexOf(field.value)}`);
    } catch (error) {
      if (!controller.signal.aborted) text(statusLine, error.message);
    } finally {
      go.disabled = false;
    }
  });
  return node;
}
