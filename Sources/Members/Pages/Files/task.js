// The page of one task: its state, why it is queued, a timeline of its attempts, and its result.
import { may, mayChange } from "./access.js";
import { fetchJSON, curl, isUnredacted, path, poll } from "./api.js";
import { button, confirmRerun, copyButton, notice, errorBanner } from "./dialog.js";
import { h, list, show, text } from "./dom.js";
import { count, limit, milliseconds, since, span, time } from "./format.js";
import { t } from "./texts.js";

const maxShownLength = 100_000;

export function task(context, id, index) {
  const address = path("batches", id, "tasks", index);
  let current = null;
  const title = h("h1", t("task_n", { n: index }));
  const state = h("span.state", { role: "status" });
  const sentence = h("p.sentence");
  const banner = errorBanner();
  const attempts = h("ol.attempts");
  const taskText = h("pre");
  const resultText = h("pre");
  const result = h("section", h("h2", t("result")), resultText);
  const [trace, printed] = [h("pre"), h("pre")];
  const traceback = h("section", h("h2", t("traceback")), trace);
  const output = h("section", h("h2", t("last_output")), printed);
  const warned = h("div");
  const warnings = h("section", h("h2", t("warnings")), warned);
  const tries = h("section", h("h2", t("attempts")), attempts);
  const rerunButton = button(t("run_again"), async () => {
    const copy = () => rerun(path("batches"), { name: t("task_n", { n: index }), tasks: [current.task] });
    // A task can run again in two ways: as a copy, submitted as an unrelated batch, or as a retry of its own batch. A
    // retry covers only tasks that did not succeed, and were not retried yet.
    if (current.state === "ok") return copy();
    const [batch, query] = [path("batches", id), new URLSearchParams({ index, status: current.state })];
    const counts = await fetchJSON(`${batch}/retryable?${query}`);
    if (counts.tasks === 0) return t("already_rerun");
    // Prefer a retry to a copy: the coordinator records a retry, so no other client reruns the task.
    const send = mayChange(await fetchJSON(batch)) ? safe => rerun(`${batch}/retry?${query}&safe=${safe}`) : copy;
    return confirmRerun(counts, send);
  });
  async function rerun(route, body) {
    const made = await fetchJSON(route, { method: "POST", body });
    notice(t("runs_again", { tasks: t("one_task") }));
    context.go(path("batches", made.id));
  }
  const actions = h("div.actions", rerunButton, copyButton(t("copy_curl"), () => curl(current.task)));
  const page = h("div",
    h("p.crumb", h("a", { href: path("batches", id) }, t("to_batch"))),
    h("section.head",
      h("div.title", title, state),
      actions),
    sentence, warnings, tries, traceback, output, result,
    h("section", h("h2", t("task")), taskText));
  context.title(t("task_n", { n: index }));
  show(page, false);

  poll(context, 1, async signal => {
    current = await fetchJSON(address, { signal });
    show(page, true);
    banner.setError(null);
    const hasEnded = Boolean(current.result);
    state.className = "state " + current.state;
    text(state, t(current.state));
    text(sentence, describeState(current));
    list(warned, current.result?.warnings ?? [], ({ code }) => code,
      ({ code, message }) => h("p", `${code}: ${message}`));
    show(warnings, warned.children.length > 0);
    drawAttempts(attempts, current.attempts);
    show(tries, current.attempts.length > 0);
    text(taskText, JSON.stringify(current.task, null, 2));
    const { traceback: frames, ...error } =
      current.result?.error ?? current.attempts.findLast(one => one.error)?.error ?? {};
    text(trace, frames ?? "");
    show(traceback, Boolean(frames));
    text(printed, current.result?.worker?.output ?? "");
    show(output, Boolean(current.result?.worker?.output));
    const outcome = current.result?.error ? error : current.result?.value;
    text(resultText, truncate(JSON.stringify(outcome, null, 2) ?? ""));
    show(result, outcome !== undefined);
    // Uploaded code belongs to its batch, so a new batch could not run the task.
    show(actions, current.task?.task !== "python.call");
    show(rerunButton, hasEnded && may("submit") && isUnredacted(current.task));
    return hasEnded ? "end" : null;
  });
  context.failed = banner.setError;
  return h("div", banner.node, page);
}

/** Truncates long text, because many megabytes would freeze the page. The API still returns the full value. */
function truncate(words) {
  if (words.length <= maxShownLength) return words;
  return `${words.slice(0, maxShownLength)}\n… ${t("cut_off", { n: count(words.length) })}`;
}

/** Describes the task's state in one sentence. */
function describeState(task) {
  const { result, attempts, limit: keyLimit } = task;
  if (result) {
    const values = { time: milliseconds(result.duration_ms), node: result.node ?? "–", n: count(result.attempts) };
    const words = t(result.attempts === 1 ? "ended_once" : "ended_after", values);
    return result.error ? `${result.error.code}: ${result.error.message}. ${words}` : words;
  }
  const last = attempts.at(-1);
  if (task.state === "running" && last) {
    return t("runs_on", { node: last.node, time: since(last.sent_at ?? last.started_at) });
  }
  if (keyLimit) {
    const end = keyLimit.eta_s ? t("about", { time: span(keyLimit.eta_s) }) : "";
    return t("why_limit_at", { key: keyLimit.key, limit: limit(keyLimit), ahead: count(keyLimit.ahead), end });
  }
  if (!task.waiting_for) return t("waits_turn");
  const until = task.until ? t("until", { time: time(task.until) }) : "";
  return t("why_" + task.waiting_for, { until, types: task.task?.task ?? "" });
}

function drawAttempts(parent, attempts) {
  const spans = attempts.map(attempt => {
    const start = Date.parse(attempt.started_at ?? attempt.sent_at);
    return [start, attempt.ended_at ? Date.parse(attempt.ended_at) : Date.now()];
  });
  const from = Math.min(...spans.map(([start]) => start));
  const length = Math.max(1, Math.max(...spans.map(([, end]) => end)) - from);
  list(parent, attempts, (attempt, index) => index,
    () => h("li", h("span.which"), h("span.track", h("span")), h("span.took"), h("span.why")),
    (item, attempt, index) => {
      const [which, track, took, detail] = item.children;
      const [start, end] = spans[index];
      const part = track.firstChild;
      part.className = attempt.error ? "error" : attempt.ended_at ? "ok" : "running";
      part.style.left = ((start - from) / length) * 100 + "%";
      part.style.width = Math.max(0.4, ((end - start) / length) * 100) + "%";
      text(which, `${attempt.attempt} · ${attempt.node}`);
      text(took, milliseconds(attempt.duration_ms ?? end - start));
      const error = attempt.error;
      text(detail, `${time(new Date(start).toISOString())}${error ? ` · ${error.code}: ${error.message}` : ""}`);
    });
}
