// The hosts page: the request rate, limit and latency of each target host, and which hosts are throttling requests.
// Each row is a key: a group of tasks that share a limit, usually those for one host.
import { mayChange } from "./access.js";
import { fetchJSON, path, poll } from "./api.js";
import { changeLimit, errorBanner } from "./dialog.js";
import { h, list, show, table, text } from "./dom.js";
import { count, limit, milliseconds, rate } from "./format.js";
import { live } from "./live.js";
import { t } from "./texts.js";

const pageSize = 50;
/** Cells with these texts are dimmed, because they need no attention. */
const dimmedTexts = ["0", "0 / 0", t("no_limit")];

export function hosts(context) {
  const numbers = ["started", "allowed", "running", "waiting", "p50", "p99", "failed", "refused"];
  const { node, body, make } = table(t("hosts"), {
    key: t("host_or_key"), started: t("started_per_s"), allowed: t("allowed"), running: t("running"),
    waiting: t("waiting"), p50: "p50", p99: "p99", failed: t("failures_min"), refused: t("refused_min"), actions: "",
  }, { numbers, wide: ["running", "p50", "p99", "failed", "refused"] });
  const headline = h("h1");
  const range = h("span.soft");
  const banner = errorBanner();
  const none = h("section.empty", h("h2", t("no_hosts")), h("p", t("no_hosts_how")),
    h("div.command", h("pre", "ignareo submit urls.txt --limit 5/s")));
  /** The cursor at which each visited page starts. The last entry is the current page. */
  const pages = [""];
  let nextCursor = null;

  function makeRow() {
    const row = make();
    row.parts.actions.append(h("button.quiet", { type: "button", onclick: () => changeLimit({
      key: row.host.key, allowed: row.host.allowed, batch: row.host.batch, done: refresh,
    }) }, t("change")));
    return row;
  }
  function fill(row, host) {
    row.host = host;
    const { parts } = row;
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
    for (const part of Object.values(parts)) part.classList.toggle("calm", dimmedTexts.includes(part.textContent));
  }

  const refresh = poll(context, 2, async signal => {
    const after = pages.at(-1);
    const query = new URLSearchParams({ limit: pageSize, ...(after && { after }) });
    const response = await fetchJSON(`${path("hosts")}?${query}`, { signal });
    nextCursor = response.next;
    banner.setError(null);
    show(none, response.count === 0);
    show(page, response.count > 0);
    const throttling = response.hosts.filter(isThrottling);
    const limited = response.hosts.filter(host => host.waiting > 0);
    text(headline, throttling.length ? t("brake_us", { hosts: names(throttling) })
      : limited.length ? t("limits_hold", { hosts: names(limited) }) : t("nobody_brakes"));
    list(body, response.hosts, host => host.key, makeRow, fill);
    const first = (pages.length - 1) * pageSize;
    text(range,
      t("range", { from: count(first + 1), to: count(first + response.hosts.length), n: count(response.count) }));
    back.disabled = pages.length === 1;
    next.disabled = !nextCursor;
  });
  const back = h("button.quiet", { type: "button", onclick: () => pages.pop() && refresh() }, t("previous"));
  const next = h("button.quiet", { type: "button", onclick: () => pages.push(nextCursor) && refresh() }, t("next"));
  context.failed = banner.setError;
  context.title(t("hosts"));
  const page = h("div",
    h("section.verdict", headline),
    h("section", h("div.heading", h("h2", t("hosts")), range, h("div.pager", back, next)), node));
  show(page, false);
  show(none, false);
  return h("div", banner.node, none, page);
}

/** Any 429 response means throttling. An occasional 503 is just an error, so 503s count only above 5% of requests. */
function isThrottling({ started_per_s: started, status_429_per_min: limited, status_503_per_min: busy }) {
  return limited > 0 || busy > Math.max(1, started * 60 * 0.05);
}

function names(hosts) {
  const first = hosts.slice(0, 2).map(host => host.key).join(", ");
  return hosts.length > 2 ? t("and_more", { first, n: hosts.length - 2 }) : first;
}
