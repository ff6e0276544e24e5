// The page that lists all queues by name, with statistics that reveal a stuck consumer or a backlog.
import { mayChange } from "./access.js";
import { fetchJSON, path } from "./api.js";
import { button, form } from "./dialog.js";
import { attribute, h, list, show, table, text } from "./dom.js";
import { bytes, count, span } from "./format.js";
import { pageSize, paging } from "./paging.js";
import { problemList } from "./problems.js";
import { t } from "./texts.js";

const refreshInterval = 2000;
const shownProblems = 5;

/** A queue's formatted statistics, by column name. */
export const queueStatistics = queue => ({
  queued: count(queue.queued),
  running: count(queue.running),
  oldest: queue.oldest_task_s ? span(queue.oldest_task_s) : "–",
  unacknowledged: bytes(queue.unacknowledged_bytes),
  refusals: count(queue.refusals),
  dead: count(queue.dead_letters),
});

/**
 * Renders a queue's state into `node`. `listed` is the response to `GET /problems`. If that response is truncated, a
 * queue without an entry may still be full, so the queue is not shown as open.
 */
export function queueState(node, queue, listed) {
  const problems = listed.problems.filter(problem => problem.queue === queue.name);
  const full = problems.find(({ kind }) => kind === "queue_full");
  const isStopped = problems.some(({ kind, severity }) => kind === "paused" && severity === "error");
  const words = [full && "queue_full", queue.paused && (isStopped ? "queue_stopped" : "queue_paused")].filter(Boolean);
  const isError = isStopped || full?.severity === "error";
  node.className = "state " + (isError ? "error" : full ? "partial" : queue.paused ? "paused" : "running");
  show(node, words.length > 0 || listed.omitted === 0);
  text(node, words.length ? words.map(word => t(word)).join(", ") : t("queue_open"));
}

/** A button that pauses or resumes the queue last passed to `update`, and then calls `done`. */
export function pauseButton(done, classes) {
  let queue = null;
  async function send(paused) {
    await fetchJSON(path("queues", queue.name), { method: "PATCH", body: { paused } });
    done();
    return t(paused ? "is_paused" : "goes_on");
  }
  // `in_doubt` means that another coordinator may have run the queue's tasks. Resuming then ends those tasks as
  // `unknown`, so it needs confirmation.
  const confirm = () => form({
    title: t("resume_sure", queue), body: h("p", queue.stop_reason), action: t("resume"), isDestructive: true,
    send: () => send(false),
  });
  const node = button("", () => (queue.in_doubt ? confirm() : send(!queue.paused)), classes);
  function update(latest) {
    queue = latest;
    show(text(node, t(queue.paused ? "resume" : "pause")), mayChange(queue));
  }
  return { node, update };
}

export function queues(context) {
  const numbers = Object.keys(queueStatistics({}));
  const columns = { name: t("name"), ...Object.fromEntries(numbers.map(name => [name, t("column_" + name)])) };
  const wide = ["running", "unacknowledged", "refusals", "actions"];
  const { node, body, make } = table(t("queues"), { ...columns, actions: "" }, { numbers, wide });
  const problemItems = problemList();
  const others = h("p.soft.about", { hidden: true });
  const none = h("section.empty", { hidden: true }, h("h2", t("no_queues")), h("p", t("no_queues_how")),
    h("div.command", h("pre", "ignareo queue orders create")));

  function makeRow() {
    const row = make();
    row.pause = pauseButton(() => pages.reload(), ".quiet");
    row.parts.name.append(h("a"), " ", h("small"));
    row.parts.actions.append(row.pause.node);
    return row;
  }

  function fill({ parts, pause }, queue, listed) {
    const [link, state] = parts.name.children;
    attribute(text(link, queue.name), "href", path("queues", queue.name));
    queueState(state, queue, listed);
    for (const [name, value] of Object.entries(queueStatistics(queue))) text(parts[name], value);
    parts.dead.classList.toggle("bad", queue.dead_letters > 0);
    pause.update(queue);
  }

  const pages = paging(context, {}, async ({ cursor, signal }) => {
    const query = new URLSearchParams({ limit: pageSize, ...(cursor && { after: cursor }) });
    const [page, found] =
      await Promise.all([fetchJSON(`${path("queues")}?${query}`, { signal }), fetchJSON(path("problems"), { signal })]);
    list(body, page.queues, queue => queue.name, makeRow, (row, queue) => fill(row, queue, found));
    const problems = found.problems.filter(problem => problem.queue);
    problemItems.update(problems.slice(0, shownProblems));
    const remaining = problems.length - shownProblems;
    show(text(others, t("other_problems", { n: count(remaining) })), remaining > 0);
    const isEmpty = page.queues.length === 0 && !cursor;
    show(none, isEmpty);
    show(listed, !isEmpty);
    return { next: page.next ?? null, note: () => t("n_queues", { n: count(page.queues.length) }) };
  });
  const listed = h("section.queues", pages.node, node);

  const timer = setInterval(() => {
    if (!document.hidden && !pages.isLoading()) pages.reload();
  }, refreshInterval);
  context.atEnd(() => clearInterval(timer));
  context.title(t("queues"));
  pages.reload();
  return h("div", h("section.head", h("h1", t("queues"))), problemItems.node, others, none, listed);
}
