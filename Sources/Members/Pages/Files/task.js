// The page of one task: its state, why it is queued, a timeline of its attempts, and its result.
import { may, mayChange } from "./access.js";
import { ask, curl, isWhole, path, poll } from "./api.js";
import { button, confirmRerun, copyButton, notice, trouble } from "./dialog.js";
import { h, list, show, text } from "./dom.js";
import { count, limit, milliseconds, since, span, time } from "./format.js";
import { t } from "./texts.js";

const SHOWN = 100_000;

export function task(context, id, index) {
  const address = path("batches", id, "tasks", index);
  let now = null;
  const title = h("h1", t("task_n", { n: index }));
  const state = h("span.state", { role: "status" });
  const sentence = h("p.sentence");
  const problem = trouble();
  const attempts = h("ol.attempts");
  const asked = h("pre");
  const answered = h("pre");
  const result = h("section", h("h2", t("result")), answered);
  const [trace, printed] = [h("pre"), h("pre")];
  const traceback = h("section", h("h2", t("traceback")), trace);
  const output = h("section", h("h2", t("last_output")), printed);
  const warned = h("div");
  const warnings = h("section", h("h2", t("warnings")), warned);
  const tries = h("section", h("h2", t("attempts")), attempts);
  const again = button(t("run_again"), async () => {
    const copy = () => rerun(path("batches"), { name: t("task_n", { n: index }), tasks: [now.task] });
    if (now.state === "ok") return copy();
    const [batch, query] = [path("batches", id), new URLSearchParams({ index, status: now.state, new: true })];
    const counts = await ask(`${batch}/retryable?${query}`);
    if (counts.tasks === 0) return t("already_rerun");
    // Prefer a retry to a copy: the coordinator records a retry, so no other client reruns the task.
    const send = mayChange(await ask(batch)) ? () => rerun(`${batch}/retry?${query}`) : copy;
    return counts.may_have_executed > 0 ? confirmRerun(counts, send) : send();
  });
  async function rerun(route, body) {
    const made = await ask(route, { method: "POST", body });
    notice(t("runs_again", { tasks: t("one_task") }));
    context.go(path("batches", made.id));
  }
  const actions = h("div.actions", again, copyButton(t("copy_curl"), () => curl(now.task)));
  const page = h("div",
    h("p.crumb", h("a", { href: path("batches", id) }, t("to_batch"))),
    h("section.head",
      h("div.title", title, state),
      actions),
    sentence, warnings, tries, traceback, output, result,
    h("section", h("h2", t("task")), asked));
  context.title(t("task_n", { n: index }));
  show(page, false);

  poll(context, 1, async signal => {
    now = await ask(address, { signal });
    show(page, true);
    problem.says(null);
    const hasEnded = Boolean(now.result);
    state.className = "state " + now.state;
    text(state, t(now.state));
    text(sentence, told(now));
    list(warned, now.result?.warnings ?? [], ({ code }) => code, ({ code, message }) => h("p", `${code}: ${message}`));
    show(warnings, warned.children.length > 0);
    drawAttempts(attempts, now.attempts);
    show(tries, now.attempts.length > 0);
    text(asked, JSON.stringify(now.task, null, 2));
    const { traceback: frames, ...error } = now.result?.error ?? now.attempts.findLast(one => one.error)?.error ?? {};
    text(trace, frames ?? "");
    show(traceback, Boolean(frames));
    text(printed, now.result?.worker?.output ?? "");
    show(output, Boolean(now.result?.worker?.output));
    const came = now.result?.error ? error : now.result?.value;
    text(answered, beginning(JSON.stringify(came, null, 2) ?? ""));
    show(result, came !== undefined);
    // Uploaded code belongs to its batch, so a new batch could not run the task.
    show(actions, now.task?.task !== "python.call");
    show(again, hasEnded && may("submit") && isWhole(now.task));
    return hasEnded ? "end" : null;
  });
  context.failed = problem.says;
  return h("div", problem.node, page);
}

/** Truncates long text, because many megabytes would freeze the page. The API still returns the full value. */
function beginning(words) {
  return words.length <= SHOWN ? words : `${words.slice(0, SHOWN)}\n… ${t("cut_off", { n: count(words.length) })}`;
}

/** Describes the task's state in one sentence. */
function told(task) {
  const { result, attempts, limit: line } = task;
  if (result) {
    const values = { time: milliseconds(result.duration_ms), node: result.node ?? "–", n: count(result.attempts) };
    const words = t(result.attempts === 1 ? "ended_once" : "ended_after", values);
    return result.error ? `${result.error.code}: ${result.error.message}. ${words}` : words;
  }
  const last = attempts.at(-1);
  if (task.state === "running" && last) {
    return t("runs_on", { node: last.node, time: since(last.sent_at ?? last.started_at) });
  }
  if (line) {
    const end = line.eta_s ? t("about", { time: span(line.eta_s) }) : "";
    return t("why_limit_at", { key: line.key, limit: limit(line), ahead: count(line.ahead), end });
  }
  if (!task.waiting_for) return t("waits_turn");
  const until = task.until ? t("until", { time: time(task.until) }) : "";
  return t("why_" + task.waiting_for, { until, types: task.task?.task ?? "" });
}

function drawAttempts(parent, attempts) {
  const spans = attempts.map(attempt => {
    const begin = Date.parse(attempt.started_at ?? attempt.sent_at);
    return [begin, attempt.ended_at ? Date.parse(attempt.ended_at) : Date.now()];
  });
  const from = Math.min(...spans.map(([begin]) => begin));
  const length = Math.max(1, Math.max(...spans.map(([, end]) => end)) - from);
  list(parent, attempts, (attempt, place) => place,
    () => h("li", h("span.which"), h("span.track", h("span")), h("span.took"), h("span.why")),
    (item, attempt, place) => {
      const [which, track, took, why] = item.children;
      const [begin, end] = spans[place];
      const part = track.firstChild;
      part.className = attempt.error ? "error" : attempt.ended_at ? "ok" : "running";
      part.style.left = ((begin - from) / length) * 100 + "%";
      part.style.width = Math.max(0.4, ((end - begin) / length) * 100) + "%";
      text(which, `${attempt.attempt} · ${attempt.node}`);
      text(took, milliseconds(attempt.duration_ms ?? end - begin));
      const error = attempt.error;
      text(why, `${time(new Date(begin).toISOString())}${error ? ` · ${error.code}: ${error.message}` : ""}`);
    });
}
