// The overview's headline and the list below it: the cluster's problems, the most severe first.
import { path } from "./api.js";
import { shortID } from "./batchtable.js";
import { attribute, h, list, show, text } from "./dom.js";
import { expiry } from "./expiry.js";
import { count, limit, since, span, tasks } from "./format.js";
import { live, nodeStates } from "./live.js";
import { storageProblems } from "./storage.js";
import { t } from "./texts.js";

/** Kinds of problems by level, in order. The user asked for a limit, and upgrades take time: both only inform. */
const levels = {
  bad: [
    "journal", "expired", "dead", "unreachable", "ejected", "impaired", "task_type", "where", "errors", "retries",
    "host_down", "expiry_bad",
  ],
  warn: ["suspect", "node", "degraded", "storage", "dns", "silent", "unknown", "expiry_warn", "failed"],
  info: ["limit", "outdated"],
};
const order = Object.values(levels).flat();
/** A kind that only a newer coordinator knows is a warning. */
const rank = ({ kind }) => order.indexOf(order.includes(kind) ? kind : levels.warn.at(-1));
const levelOf = problem => Object.keys(levels).find(level => levels[level].includes(order[rank(problem)]));

export function problems() {
  const sign = h("i.sign", { "aria-hidden": "true" });
  const headline = h("span");
  const items = h("ol.problems");
  function update(isEmpty) {
    const found = [
      ...reported(), ...nodeProblems(), ...outcomeProblems(), ...certificateProblems(), ...outdated(),
      ...storageProblems(live.storage),
    ];
    found.sort((a, b) => rank(a) - rank(b));
    const worst = found.find(problem => levelOf(problem) !== "info");
    sign.className = "sign " + (worst ? levelOf(worst) : "good");
    const title = worst && (worst.words ?? t("headline_" + worst.kind, values(withAllStuck(worst, found))));
    text(headline, title ?? calmHeadline(isEmpty, found.some(({ kind }) => kind === "limit")));
    list(items, found, identity, () => h("li", h("p"), h("a")), fill);
    show(items, found.length > 0);
  }
  return { node: h("section.verdict", h("h1", sign, headline), items), update };
}

/** "Cannot run" counts every task type and tag that lacks a node. */
function withAllStuck(worst, found) {
  const stuck = found.filter(({ kind }) => kind === "task_type" || kind === "where");
  return stuck.includes(worst) ? { ...worst, tasks: stuck.reduce((sum, { tasks }) => sum + tasks, 0) } : worst;
}

function calmHeadline(isEmpty, isLimited) {
  if (isEmpty) return t(live.nodes.some(node => node?.[1] === 0) ? "ready" : "ready_no_nodes");
  return t(isLimited ? "well_limited" : live.tasks.running + live.tasks.queued ? "well" : "well_done");
}

/** A node with a `problem` has the texts of its state. */
const reported = () =>
  live.problems.map(problem => (problem.node && problem.text ? { ...problem, kind: problem.state } : problem));

/** The coordinator reports a node only while it holds tasks. One entry for each state keeps the list short. */
function nodeProblems() {
  const known = live.problems.filter(problem => problem.state === "suspect").map(problem => problem.node);
  return ["dead", "suspect"].flatMap(kind => {
    const names = live.nodes.filter(node => node && nodeStates[node[1]] === kind).map(([index]) => live.names[index])
      .filter(name => kind === "dead" || !known.includes(name));
    return names.length ? [{ kind, names }] : [];
  });
}

/** Tasks of running and recently finished batches that did not succeed: the headline must not hide them. */
function outcomeProblems() {
  const { unknown, error, running, queued } = live.tasks;
  const problem = (kind, status, tasks) => {
    const batch = live.batches.order.find(batch => batch[status] > 0);
    return { kind, tasks, batch: batch?.id, name: batch?.name };
  };
  const isReported = live.problems.some(({ kind }) => kind === "errors");
  return [
    unknown > 0 && problem("unknown", "unknown", unknown),
    error > 0 && running + queued === 0 && !isReported && problem("failed", "error", error),
  ].filter(Boolean);
}

/** The coordinator reports the certificate that expires first among all live members. */
function certificateProblems() {
  const certificate = live.cluster?.certificate;
  const state = certificate && expiry(certificate);
  if (!state?.level) return [];
  return [{ kind: state.hasExpired ? "expired" : "expiry_" + state.level, node: certificate.member, ...state }];
}

/** The coordinator names the first few of the nodes that lack features of its release. */
function outdated() {
  const nodes = live.cluster?.outdated;
  return nodes ? [{ kind: "outdated", names: nodes.names, total: nodes.count }] : [];
}

/** The sentence about those nodes; empty if there are none. */
export const outdatedText = () => outdated().map(problem => t("problem_outdated", values(problem))).join("");

const identity = ({ kind, key, node, type, code, batch, http_status: status }) =>
  [kind, key ?? node ?? type ?? code ?? batch, status].join();

/** The placeholders of a problem's texts. */
function values(problem) {
  const { names = [], total = names.length } = problem;
  const first = names.slice(0, 3).join(", ");
  return {
    ...problem,
    tasks: tasks(problem.tasks ?? 0),
    nodes: total === 1 ? t("one_node") : t("n_nodes", { n: count(total) }),
    names: total > 3 ? t("and_more", { first, n: count(total - 3) }) : first,
    code: [problem.code, problem.http_status].filter(Boolean).join(" "),
    limit: limit(problem),
    state: problem.state ? t(problem.state) : "",
    tags: Object.entries(problem.tags ?? {}).map(pair => pair.join("=")).join(", "),
    host: problem.host ? t("at_host", { host: problem.host }) : "",
    count: count(problem.per_minute),
    age: problem.since ? since(problem.since) : "",
    end: problem.ends_in_s ? t("about", { time: span(problem.ends_in_s) }) : "",
  };
}

function fill(item, problem) {
  const [words, link] = item.children;
  const [target, label] = destination(problem) ?? [];
  item.className = levelOf(problem);
  text(words, problem.detail ?? t("problem_" + problem.kind, values(problem)));
  attribute(link, "href", target);
  show(text(link, label), Boolean(target));
}

function destination(problem) {
  if (problem.kind === "outdated") return [path("nodes"), t("see_node")];
  if (problem.names) return [`${path("nodes")}?state=${problem.kind}`, t("see_node")];
  if (problem.node) return [path("nodes", problem.node), t("see_node")];
  const batch = problem.batch ? { id: problem.batch, name: problem.name } : failingBatch(problem);
  return batch && [path("batches", batch.id), t("see_batch", { name: batch.name ?? shortID(batch.id) })];
}

/** Failures are counted over all batches. The link goes to the newest batch whose most frequent error is this one. */
function failingBatch({ code, host }) {
  const cause = host ? `${code} at ${host}` : code;
  return code ? live.batches.order.find(batch => batch.errors_top === cause) : undefined;
}
