// The page of one batch: its progress, why its tasks are queued, its failures, charts and results.
import { mayChange } from "./access.js";
import { ask, path, poll } from "./api.js";
import { button, confirmRerun, copyButton, form, notice, trouble } from "./dialog.js";
import { h, show, text } from "./dom.js";
import { count, tasks, time } from "./format.js";
import { activity } from "./heat.js";
import { failures, warningGroups } from "./failures.js";
import { figures, growth, httpStatuses, oldest, strangers } from "./details.js";
import { results } from "./results.js";
import { batchState, sum } from "./sum.js";
import { t } from "./texts.js";
import { waits } from "./waits.js";

export function batch(context, id) {
  const address = path("batches", id);
  let now = null;
  const name = h("h1");
  const state = h("span.state", { role: "status" });
  const times = h("span");
  const about = h("p.soft.about", times, " · ", id, " ", copyButton(t("copy"), () => id));
  const problem = trouble();
  const totals = sum();
  const facts = figures();
  const grown = growth();
  const reasons = waits(id, () => refresh(), mayChange);
  const broken = failures(id, again);
  const warned = warningGroups();
  const charts = activity(context);
  const long = oldest(id);
  const odd = strangers();
  const listed = results(context, id);
  const responses = httpStatuses(listed.showHTTPStatus);
  const parts = {
    waits: h("section", h("h2", t("why_waits")), reasons.node),
    errors: h("section", h("h2", t("what_failed")), broken.node),
    warnings: h("section", h("h2", t("warnings")), warned.node),
    charts: h("section", h("h2", t("over_time")), charts.node),
    oldest: h("section", h("h2", t("running_longest")), long.node),
    nodes: h("section", h("h2", t("deviating_nodes")), odd.node),
  };

  const pause = button(t("pause"), async () => {
    const paused = !now.paused;
    await ask(address, { method: "PATCH", body: { paused } });
    refresh();
    return t(paused ? "is_paused" : "goes_on");
  });
  const cancel = button(t("cancel"), () => form({
    title: t("cancel_sure", { tasks: tasks(now.running + now.queued) }),
    body: h("p", t("cancel_help")),
    action: t("cancel"),
    isGrave: true,
    async send() {
      await ask(address, { method: "DELETE" });
      refresh();
    },
  }) && null);
  const retry = button("", () => again(null, now.error));
  const retryUnknown = button("", () => again({ status: "unknown" }, now.unknown));
  const jump = button(t("results"), () => listed.node.scrollIntoView());
  const save = h("a.button", { href: address + "/report", download: `${id}.html` }, t("save"));

  /** Reruns the matching tasks. Asks for confirmation first if any of them may already have executed. */
  async function again(condition, amount) {
    const send = () => rerun(condition, amount);
    const counts = await ask(`${address}/retryable?${new URLSearchParams({ ...condition, new: true })}`);
    return counts.may_have_executed > 0 ? confirmRerun(counts, send) : send();
  }

  /** Creates a batch of the failed tasks that have not been rerun yet. `condition` filters by status, code or host. */
  async function rerun(condition, amount) {
    try {
      const query = new URLSearchParams({ ...condition, new: true });
      const made = await ask(`${address}/retry?${query}`, { method: "POST" });
      notice(t("runs_again", { tasks: tasks(made.total ?? amount) }));
      context.go(path("batches", made.id));
    } catch (error) {
      if (error.status !== 409) throw error;
      fill(await ask(address));
      if (!now.retried_as) throw error;
      notice(t("already_rerun"));
    }
  }

  /** Renders the batch. Returns whether it is still running. */
  function fill(batch) {
    now = batch;
    show(page, true);
    problem.says(null);
    const isRunning = batch.state === "running";
    const isPermitted = mayChange(batch);
    text(name, batch.name ?? t("batch"));
    context.title(batch.name ?? t("batch"));
    batchState(state, batch);
    const when = batch.finished_at ? t("from_to", { from: time(batch.created_at), to: time(batch.finished_at) })
      : t("since", { time: time(batch.created_at) });
    text(times, batch.owner ? `${when} · ${t("submitted_by", { owner: batch.owner })}` : when);
    totals.update(batch, batch.waiting);
    facts.update(batch);
    responses.update(batch);
    grown.update(batch);
    show(parts.waits, reasons.update(batch));
    show(parts.warnings, warned.update(batch.warnings));
    show(pause, isRunning && isPermitted);
    text(pause, t(batch.paused ? "resume" : "pause"));
    show(cancel, isRunning && isPermitted);
    show(retry, batch.error > 0 && isPermitted);
    text(retry, t("run_failed_again", { n: count(batch.error) }));
    show(retryUnknown, batch.unknown > 0 && isPermitted);
    text(retryUnknown, t("run_unknown_again", { n: count(batch.unknown) }));
    listed.update(batch);
    show(jump, !listed.node.hidden);
    relatives(batch);
    return isRunning;
  }

  const family = h("p.soft.about", { hidden: true });
  /** Links to the batch's queue, to the batch that it reruns, and to the batches that rerun it. */
  function relatives({ queue, retry_of: old, retried_as: next = [] }) {
    const links = [
      ...(queue ? [[t("segment_of"), "queues", queue]] : []),
      ...(old ? [[t("retry_of"), "batches", old]] : []),
      ...next.slice(0, 3).map(id => [t("retried_as"), "batches", id]),
    ];
    const words = links.flat().join(" ");
    if (family.dataset.words === words) return;
    family.dataset.words = words;
    const made = links.map(([word, page, id]) => h("span", word, " ", h("a", { href: path(page, id) }, id), " "));
    family.replaceChildren(...made);
    show(family, links.length > 0);
  }

  context.failed = problem.says;
  const refresh = poll(context, 1, async signal => {
    const isRunning = fill(await ask(address, { signal }));
    return isRunning ? null : "end";
  });
  let calls = 0;
  poll(context, 4, async signal => {
    const [errors, work] = await Promise.all([
      ask(address + "/errors", { signal }),
      ask(address + "/activity", { signal }).catch(() => null),
    ]);
    // The batch's owner determines which buttons are shown, and the other poll may not have loaded the batch yet.
    const isPermitted = mayChange(now ?? await ask(address, { signal }));
    show(parts.errors, broken.update(errors, isPermitted) > 0);
    show(parts.charts, work !== null);
    if (work) {
      show(parts.charts, charts.update(work));
      show(parts.oldest, long.update(work.oldest));
      show(parts.nodes, odd.update(work.nodes));
    }
    calls += 1;
    return errors.state === "running" || calls < 2 ? null : "end";
  });

  for (const part of Object.values(parts)) show(part, false);
  const page = h("div",
    h("section.head",
      h("div.title", name, state),
      h("div.actions", jump, pause, cancel, retry, retryUnknown, save)),
    about, family,
    h("section", totals.node, facts.node, responses.node, grown.node),
    parts.waits, parts.errors, parts.warnings, parts.charts,
    h("div.two", parts.oldest, parts.nodes),
    h("section", finder(context, address)),
    listed.node);
  show(page, false);
  return h("div", problem.node, page);
}

/** A form that finds a task by its index in the batch, or by the ID that the client gave it. */
function finder(context, address) {
  const field = h("input", { name: "task", required: true, size: "12" });
  const kind = h("select", { name: "by", "aria-label": t("find_by") },
    h("option", { value: "index" }, t("by_index")), h("option", { value: "id" }, t("by_id")));
  const go = h("button", t("show"));
  const said = h("p.soft", { role: "status" });
  const node = h("form.find", h("label", t("find_task"), field), kind, go, said);
  const left = new AbortController();
  context.atEnd(() => left.abort());

  /** Each request searches only some of the tasks, so that a search does not block the coordinator. */
  async function indexOf(id) {
    for (let after = 0; after !== undefined;) {
      const answer = await ask(`${address}/tasks?${new URLSearchParams({ id, after })}`, { signal: left.signal });
      if (answer.index !== null) return answer.index;
      after = answer.next;
      if (after !== undefined) text(said, t("searched", { n: count(after) }));
    }
    throw new Error(t("no_task_called", { id }));
  }

  node.addEventListener("submit", async event => {
    event.preventDefault();
    const isIndex = kind.value === "index" && /^\d+$/.test(field.value);
    text(said, "");
    go.disabled = true;
    try {
      context.go(`${address}/tasks/${isIndex ? field.value : await indexOf(field.value)}`);
    } catch (error) {
      if (!left.signal.aborted) text(said, error.message);
    } finally {
      go.disabled = false;
    }
  });
  return node;
}
