// The page of one queue: its problems and statistics, its dead letters (failed tasks that are kept for a retry), and
// its segments (the batches that store its tasks).
import { mayChange } from "./access.js";
import { fetchJSON, path, poll } from "./api.js";
import { button, confirmRerun, notice, errorBanner } from "./dialog.js";
import { attribute, h, list, show, table, text } from "./dom.js";
import { failures } from "./failures.js";
import { bytes, count, tasks, time } from "./format.js";
import { problemList } from "./problems.js";
import { pauseButton, queueStatistics, queueState } from "./queues.js";
import { sum } from "./sum.js";
import { t } from "./texts.js";

const shownSegments = 20;
/** Grouping dead letters requires a full scan, so the page waits this multiple of a scan's duration before the next. */
const scanPauseFactor = 10;

export function queue(context, name) {
  const state = h("span.state", { role: "status" });
  const about = h("p.soft.about");
  const problem = errorBanner();
  const problemItems = problemList({ hasLinks: false });
  const totals = sum();
  const stats = h("dl.statistics");
  const pause = pauseButton(() => refresh());
  const dead = deadLetters(context, name, () => refresh());
  const segments = segmentTable();

  function fill(queue, listed) {
    const problems = listed.problems.filter(problem => problem.queue === name);
    queueState(state, queue, listed);
    const notes = [t("since", { time: time(queue.created_at) }), queue.owner, queue.hold && t("queue_held")];
    text(about, notes.filter(Boolean).join(" · "));
    problemItems.update(problems);
    totals.update(queue);
    const { oldest, unacknowledged, refusals, dead: deadCount } = queueStatistics(queue);
    const dropped = count(queue.dead_letters_dropped ?? 0);
    const values = { oldest, unacknowledged, refusals, dead: deadCount, dropped };
    list(stats, Object.entries(values), ([key]) => key, ([key]) => h("div", h("dt", t("column_" + key)), h("dd")),
      (item, [, value]) => text(item.lastChild, value));
    pause.update(queue);
    dead.update(queue);
    segments.update(queue.segments);
  }

  context.failed = error => problem.setError(error.status === 404 ? new Error(t("no_queue", { name })) : error);
  context.title(name);
  const refresh = poll(context, 2, async signal => {
    const [queue, listed] =
      await Promise.all([fetchJSON(path("queues", name), { signal }), fetchJSON(path("problems"), { signal })]);
    fill(queue, listed);
    problem.setError(null);
    show(page, true);
  });
  const page = h("div", { hidden: true },
    h("section.head", h("div.title", h("h1", name), state), h("div.actions", pause.node, dead.buttons)),
    about, problemItems.node, h("section", totals.node, stats), dead.node, segments.node);
  return h("div", problem.node, page);
}

/** The groups of a queue's dead letters, and the buttons that retry them. `done` is called after a retry. */
function deadLetters(context, name, done) {
  const groups = failures(null, retry);
  const node = h("section", { hidden: true }, h("h2", t("column_dead")), groups.node);
  const [failed, unknown] = ["error", "unknown"].map(status => button("", () => retry({ status })));
  failed.hidden = unknown.hidden = true;
  const controller = new AbortController();
  context.atEnd(() => controller.abort());
  /** The counts at the last scan, and the earliest time for the next. */
  let scanned = null;
  let nextScan = 0;

  async function update(queue) {
    const counts = [queue.dead_letters, queue.error, queue.unknown].join();
    if (counts === scanned || performance.now() < nextScan) return;
    const start = performance.now();
    nextScan = Infinity;
    try {
      const none = { failed: 0, unknown: 0, groups: [] };
      const address = path("queues", name, "errors");
      fill(queue.dead_letters ? await fetchJSON(address, { signal: controller.signal, scans: true }) : none,
        mayChange(queue));
      scanned = counts;
    } catch (error) {
      if (!controller.signal.aborted) notice(error.message, true);
    }
    nextScan = performance.now() + scanPauseFactor * (performance.now() - start);
  }

  function fill(errors, isPermitted) {
    const others = errors.failed - errors.unknown;
    show(node, groups.update(errors, isPermitted) > 0);
    show(text(failed, t("retry_failed", { n: count(others) })), isPermitted && others > 0);
    show(text(unknown, t("retry_unknown", { n: count(errors.unknown) })), isPermitted && errors.unknown > 0);
  }

  async function retry(condition) {
    const query = new URLSearchParams(condition);
    const counts = await fetchJSON(`${path("queues", name, "retryable")}?${query}`, { scans: true });
    if (counts.tasks === 0) return t("nothing_to_retry");
    return confirmRerun(counts, async safe => {
      query.set("safe", safe);
      const result = await fetchJSON(`${path("queues", name, "retry")}?${query}`, { method: "POST", scans: true });
      const values = { tasks: tasks(result.retried), n: count(result.left), reason: result.reason };
      notice(t(result.left ? "retried_left" : "runs_again", values), result.left > 0);
      done();
    });
  }
  return { node, buttons: [failed, unknown], update };
}

/** A table of the newest segments. Each links to its batch page, which shows the tasks and results. */
function segmentTable() {
  const columns = { name: t("name"), total: t("tasks"), size: t("size") };
  const { node, body, make } = table(t("segments"), columns, { numbers: ["total", "size"] });
  const shown = h("span.soft");
  function makeRow() {
    const row = make();
    row.parts.name.append(h("a"), " ", h("small"));
    return row;
  }
  function fill({ parts }, segment) {
    const [link, state] = parts.name.children;
    attribute(text(link, t("segment_n", { n: segment.number })), "href", path("batches", segment.batch));
    text(state, t("state_" + segment.state));
    text(parts.total, count(segment.total));
    text(parts.size, bytes(segment.bytes));
  }
  function update(segments) {
    const newest = segments.slice(-shownSegments).reverse();
    list(body, newest, segment => segment.batch, makeRow, fill);
    text(shown, t("n_of_m", { n: count(newest.length), m: count(segments.length) }));
  }
  return { node: h("section", h("div.heading", h("h2", t("segments")), shown), node), update };
}
