// The hosts page: the request rate, limit and latency of each target host, and which hosts are throttling requests.
// Each row is a key: a group of tasks that share a limit, usually those for one host.
import { mayChange } from "./access.js";
import { ask, path, poll } from "./api.js";
import { changeLimit, trouble } from "./dialog.js";
import { h, list, show, table, text } from "./dom.js";
import { count, limit, milliseconds, rate } from "./format.js";
import { live } from "./live.js";
import { t } from "./texts.js";

const onePage = 50;
/** Cells with these texts are dimmed, because they need no attention. */
const nothing = ["0", "0 / 0", t("no_limit")];

export function hosts(context) {
  const numbers = ["started", "allowed", "running", "waiting", "p50", "p99", "failed", "refused"];
  const { node, body, make } = table(t("hosts"), {
    key: t("host_or_key"), started: t("started_per_s"), allowed: t("allowed"), running: t("running"),
    waiting: t("waiting"), p50: "p50", p99: "p99", failed: t("failures_min"), refused: t("refused_min"), actions: "",
  }, { numbers, wide: ["running", "p50", "p99", "failed", "refused"] });
  const verdict = h("h1");
  const range = h("span.soft");
  const problem = trouble();
  const none = h("section.empty", h("h2", t("no_hosts")), h("p", t("no_hosts_how")),
    h("div.command", h("pre", "ignareo submit urls.txt --limit 5/s")));
  /** The cursor at which each visited page starts. The last entry is the current page. */
  const pages = [""];
  let following = null;

  function begin() {
    const made = make();
    made.parts.actions.append(h("button.quiet", { type: "button", onclick: () => changeLimit({
      key: made.host.key, allowed: made.host.allowed, batch: made.host.batch, done: refresh,
    }) }, t("change")));
    return made;
  }
  function fill(made, host) {
    made.host = host;
    const { parts } = made;
    text(parts.key, host.key);
    text(parts.started, rate(host.started_per_s));
    text(parts.allowed, limit(host.allowed));
    text(parts.running, count(host.running));
    text(parts.waiting, count(host.waiting));
    text(parts.p50, milliseconds(host.p50_ms));
    text(parts.p99, milliseconds(host.p99_ms));
    text(parts.failed, count(host.failures_per_min));
    text(parts.refused, `${count(host.status_429_per_min)} / ${count(host.status_503_per_min)}`);
    const refusals = (host.status_429_per_min ?? 0) + (host.status_503_per_min ?? 0);
    parts.refused.classList.toggle("bad", refusals > 0);
    parts.failed.classList.toggle("bad", host.failures_per_min > 0);
    // A limit can be changed only if the host has one and still has running or queued tasks.
    const hasLimit = Boolean(host.allowed && host.running + host.waiting > 0);
    show(parts.actions.firstChild, hasLimit && mayChange(live.batches.rows.get(host.batch)));
    for (const part of Object.values(parts)) part.classList.toggle("calm", nothing.includes(part.textContent));
  }

  const refresh = poll(context, 2, async signal => {
    const after = pages.at(-1);
    const query = new URLSearchParams({ limit: onePage, ...(after && { after }) });
    const answer = await ask(`${path("hosts")}?${query}`, { signal });
    following = answer.next;
    problem.says(null);
    show(none, answer.count === 0);
    show(page, answer.count > 0);
    const braked = answer.hosts.filter(isBraking);
    const held = answer.hosts.filter(host => host.waiting > 0);
    text(verdict, braked.length ? t("brake_us", { hosts: names(braked) })
      : held.length ? t("limits_hold", { hosts: names(held) }) : t("nobody_brakes"));
    list(body, answer.hosts, host => host.key, begin, fill);
    const first = (pages.length - 1) * onePage;
    text(range, t("range", { from: count(first + 1), to: count(first + answer.hosts.length), n: count(answer.count) }));
    back.disabled = pages.length === 1;
    next.disabled = !following;
  });
  const back = h("button.quiet", { type: "button", onclick: () => pages.pop() && refresh() }, t("previous"));
  const next = h("button.quiet", { type: "button", onclick: () => pages.push(following) && refresh() }, t("next"));
  context.failed = problem.says;
  context.title(t("hosts"));
  const page = h("div",
    h("section.verdict", verdict),
    h("section", h("div.heading", h("h2", t("hosts")), range, h("div.pager", back, next)), node));
  show(page, false);
  show(none, false);
  return h("div", problem.node, none, page);
}

/** Any 429 response means throttling. An occasional 503 is just an error, so 503s count only above 5% of requests. */
function isBraking({ started_per_s: started, status_429_per_min: limited, status_503_per_min: busy }) {
  return limited > 0 || busy > Math.max(1, started * 60 * 0.05);
}

function names(hosts) {
  const first = hosts.slice(0, 2).map(host => host.key).join(", ");
  return hosts.length > 2 ? t("and_more", { first, n: hosts.length - 2 }) : first;
}
