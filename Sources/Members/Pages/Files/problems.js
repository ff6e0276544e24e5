// Displays the coordinator's list of problems: the overview's headline, and the list below it.
import { fetchJSON, path, poll } from "./api.js";
import { shortID } from "./batchtable.js";
import { attribute, h, list, show, text } from "./dom.js";
import { expiry } from "./expiry.js";
import { bytes, count, limit, span, tasks, time } from "./format.js";
import { live, nodeCounts, nodeStates } from "./live.js";
import { chineseProblems } from "./problemtexts.js";
import { interpolate, isChinese, t } from "./texts.js";

const levels = { error: "bad", warning: "warn", info: "info" };

export function problems(context) {
  const sign = h("i.sign", { "aria-hidden": "true" });
  const headline = h("span");
  const items = problemList();
  /** The full list, or null until the user requests it. The event stream carries only the worst problems. */
  let fullList = null;
  const more = h("button.quiet.more", { type: "button", onclick: showAll });

  function showAll() {
    fullList = live.problems;
    poll(context, 3, async signal => {
      ({ problems: fullList } = await fetchJSON(path("problems"), { signal }));
    });
  }

  function update(isEmpty) {
    const worst = live.problems.find(({ severity }) => severity !== "info");
    sign.className = "sign " + (worst ? levels[worst.severity] : "good");
    text(headline, worst ? headlineOf(worst) : healthyHeadline(isEmpty));
    items.update(fullList && live.problemsOmitted ? fullList : live.problems);
    show(text(more, t("more_problems", { n: count(live.problemsOmitted) })), live.problemsOmitted > 0 && !fullList);
  }
  return { node: h("section.verdict", h("h1", sign, headline), items.node, more), update };
}

/** `update(found)` takes entries of `GET /problems`. */
export function problemList({ hasLinks = true } = {}) {
  const node = h("ol.problems", { hidden: true });
  function fill(item, problem) {
    const [words, link] = item.children;
    const [target, label] = (hasLinks && destination(problem)) || [];
    item.className = levels[problem.severity];
    write(words, description(problem));
    attribute(link, "href", target);
    show(text(link, label), Boolean(target));
  }
  function update(found) {
    list(node, found, identity, () => h("li", h("p"), h("a")), fill);
    show(node, found.length > 0);
  }
  return { node, update };
}

/** Renders a message, showing the commands in backticks as code. */
function write(paragraph, words) {
  if (paragraph.dataset.words === words) return;
  paragraph.dataset.words = words;
  paragraph.replaceChildren(...words.split("`").map((part, index) => (index % 2 ? h("code", part) : part)));
}

function healthyHeadline(isEmpty) {
  // `isEmpty` means that the cluster has no batches or tasks. `node[1]` is the node's state, and 0 is "alive".
  if (isEmpty) return t(live.nodes.some(node => node?.[1] === 0) ? "ready" : "ready_no_nodes");
  const isLimited = live.problems.some(({ kind }) => kind === "limit");
  return t(isLimited ? "well_limited" : live.tasks.running + live.tasks.queued ? "well" : "well_done");
}

/** The problem's key in `chineseProblems`. */
function topic({ kind, state, cause, queue, in_doubt: isInDoubt }) {
  if (kind === "node") return state;
  if (kind === "failed" && queue) return "failed_in_queue";
  return kind === "queue_full" ? `full_${cause}` : isInDoubt ? "in_doubt" : kind;
}

function headlineOf(problem) {
  if (problem.kind === "certificate") return expiryOf(problem).words;
  if (topic(problem) === "failed_in_queue") return t("headline_dead_letters", values(problem));
  const isStuck = ({ kind }) => kind === "task_type" || kind === "where";
  // Tasks are stuck if no live node supports their type (`task_type`) or has the tags that they require (`where`). Both
  // kinds have the headline "… cannot run", so it counts the tasks of all such problems. Likewise, a headline about a
  // node's state, such as "dead", counts all nodes in that state (`total`).
  const alike = isStuck(problem) ? live.problems.filter(isStuck) : [problem];
  const total = Math.max(1, nodeCounts()[nodeStates.indexOf(problem.state)] ?? 0);
  const summary = { ...problem, total, tasks: alike.reduce((sum, { tasks }) => sum + tasks, 0) };
  return t("headline_" + (problem.kind === "node" ? problem.state : problem.kind), values(summary));
}

const expiryOf = ({ node: member, certificate: kind, expires_at }) => expiry({ member, kind, expires_at });

/** A problem's text. The coordinator's messages are in English, so Chinese texts are built here. */
function description(problem) {
  const end = problem.ends_in_s ? t("about", { time: span(problem.ends_in_s) }) : "";
  const start = problem.severity === "info" ? "" : ` · ${t("since", { time: time(problem.since) })}`;
  if (isChinese && problem.kind === "certificate") return expiryOf(problem).detail;
  const chinese = isChinese && chineseProblems[topic(problem)];
  const english = problem.message.replace(/^./, first => first.toUpperCase());
  return (chinese ? interpolate(chinese, values(problem)) : english) + end + start;
}

const identity = ({ kind, key, type, code, subject, batch, http_status: status }) =>
  [kind, key ?? type ?? code ?? subject, kind === "schedule" ? batch : status].join();

/** The values for the placeholders in a problem's texts. */
function values(problem) {
  const { total = 0, queue, batch, secrets = [] } = problem;
  return {
    ...problem,
    tasks: tasks(problem.tasks ?? 0),
    nodes: total === 1 ? t("one_node") : t("n_nodes", { n: count(total) }),
    code: [problem.code, problem.http_status].filter(Boolean).join(" "),
    limit: limit(problem),
    tags: Object.entries(problem.tags ?? {}).map(pair => pair.join("=")).join(", "),
    host: problem.host ? t("at_host", { host: problem.host }) : "",
    count: count(problem.per_minute),
    target: queue ? t("see_queue", { name: queue }) : batch && batchLabel(problem),
    resume: [queue ? `ignareo queue ${queue} resume` : `ignareo resume ${batch}`, ...secrets].join(" --secret "),
    errors: queue ? `ignareo queue ${queue} errors` : batch ? `ignareo errors ${batch}` : "ignareo top",
    reason: problem.text ? t("because", { text: problem.text }) : "",
    keep: bytes(problem.limit_bytes),
  };
}

const batchLabel = ({ batch, name }) => t("see_batch", { name: name ?? shortID(batch) });

/** The `[path, label]` of a problem's link, if it has one. */
function destination(problem) {
  const { kind, state, node, queue, batch } = problem;
  if (state === "dead") return [`${path("nodes")}?state=dead`, t("see_node")];
  if (node) return [path("nodes", node), t("see_node")];
  // Other kinds link to the segment (the batch that stores the queue's tasks), whose page shows why tasks are queued.
  const isOfQueue = queue && ["queue_full", "paused", "dead_letters", "errors", "failed", "unknown"].includes(kind);
  if (isOfQueue) return [path("queues", queue), t("see_queue", { name: queue })];
  return batch && [path("batches", batch), queue ? t("see_segment", { name: queue }) : batchLabel(problem)];
}
