// The nodes page and the page of a single node: each cluster member's state and load, and the evidence for any problem,
// such as which members suspect it of having failed.
import { may } from "./access.js";
import { fetchJSON, path, poll } from "./api.js";
import { nodeCells } from "./cells.js";
import { form, notice, errorBanner } from "./dialog.js";
import { attribute, h, list, show, table, text } from "./dom.js";
import { expiry } from "./expiry.js";
import { bytes, cores, count, milliseconds, rate, since, span } from "./format.js";
import { live, nodeCounts } from "./live.js";
import { resourceCharts } from "./resources.js";
import { t } from "./texts.js";

const pageSize = 50;
const states = ["alive", "suspect", "dead", "left"];
const orders = ["trouble", "name", "cpu", "memory"];
const columns = () => ({
  name: t("name"), state: t("state"), running: t("running"), queued: t("queued"), rate: t("rate"),
  cpu: t("cpu"), memory: t("memory"), disk: t("disk_free"), failed: t("failed"), lag: t("loop_lag"),
  rtt: t("round_trip"), actions: "",
});

/** The member's most important condition, as one word. */
export function condition(member) {
  if (member.state !== "alive") return member.state;
  return member.slow ? "slow" : member.draining ? "draining" : member.ejected ? "ejected" : "alive";
}

export function nodes(context, name) {
  const cells = nodeCells(context);
  const headline = h("h1");
  const banner = errorBanner();
  const search = h("input", { type: "search", "aria-label": t("find_node"), placeholder: t("find_node") });
  // The page accepts the same query parameters as the API, such as /nodes?state=dead.
  const params = new URLSearchParams(location.search);
  const state = h("select", { "aria-label": t("state") }, h("option", { value: "" }, t("any_state")),
    states.map(word => h("option", { value: word }, t(word))));
  state.value = params.get("state") ?? "";
  const order = h("select", { "aria-label": t("order") },
    orders.map(word => h("option", { value: word }, t("order_" + word))));
  order.value = orders.includes(params.get("order")) ? params.get("order") : orders[0];
  const charts = resourceCharts(context);
  const wide = ["running", "queued", "rate", "disk", "failed", "lag", "rtt"];
  const numbers = [...wide, "cpu", "memory"];
  const { node, body, make } = table(t("nodes"), columns(), { numbers, wide });
  // Each member has its own `tbody`, with its row and, below that, a row of details about its health.
  const groups = body.parentNode;
  body.remove();
  const range = h("span.soft");
  // The cursor at which each visited page starts. The last entry is the current page.
  let pages = [""];
  let nextCursor = null;
  search.value = name ?? params.get("find") ?? "";

  const back = h("button.quiet", { type: "button", onclick: () => pages.pop() && refresh() }, t("previous"));
  const next = h("button.quiet", { type: "button", onclick: () => pages.push(nextCursor) && refresh() }, t("next"));
  search.addEventListener("input", choose);
  state.addEventListener("change", choose);
  order.addEventListener("change", choose);
  /** Stores the filters in the URL, so that the Back button restores them. */
  function choose() {
    const chosen = { find: search.value.trim(), state: state.value, order: order.selectedIndex > 0 && order.value };
    for (const [key, value] of Object.entries(chosen)) {
      if (value) params.set(key, value);
      else params.delete(key);
    }
    if (!name) history.replaceState(null, "", path("nodes") + (String(params) && `?${params}`));
    pages = [""];
    refresh();
  }

  function makeRow(member) {
    const row = make();
    const { parts } = row;
    parts.name.append(h("a", { href: path("nodes", member.name) }, member.name), h("small"));
    parts.state.append(h("span.state"));
    parts.running.append(h("span"), h("span.wide.soft"));
    parts.actions.append(
      h("button.quiet", { type: "button", onclick: () => drain(member.name) }, t("drain")));
    row.evidence = h("div.evidence");
    row.under = h("tr.more", h("td", { colspan: Object.keys(parts).length }, row.evidence));
    const group = h("tbody", row);
    group.row = row;
    return group;
  }

  function fillRow(group, member) {
    const row = group.row;
    const { parts } = row;
    const word = condition(member);
    const tags = Object.entries(member.tags ?? {}).map(pair => pair.join("="));
    if (member.role !== "node") tags.unshift(t(member.standby ? "role_standby" : "role_" + member.role));
    text(parts.name.children[1], tags.join(" · "));
    parts.state.firstChild.className = "state " + word;
    text(parts.state.firstChild, t(word));
    text(parts.running.firstChild, count(member.running));
    text(parts.running.lastChild, member.capacity ? ` / ${count(member.capacity)}` : "");
    text(parts.queued, count(member.queued));
    text(parts.rate, member.rate_per_s === undefined ? "–" : rate(member.rate_per_s));
    const free = Object.values(member.resources?.stores ?? {}).map(store => store.free_bytes);
    text(parts.cpu, cores(member.resources?.cpu));
    text(parts.memory, bytes(member.resources?.memory_bytes));
    text(parts.disk, bytes(free.length ? Math.min(...free) : null));
    text(parts.failed, count(member.failed));
    text(parts.lag, milliseconds(member.loop_lag_ms));
    text(parts.rtt, milliseconds(member.rtt_ms));
    const canDrain = may("operate") && member.role === "node" && member.state === "alive" && !member.draining;
    show(parts.actions.firstChild, canDrain);
    const lines = evidence(member, name === member.name);
    list(row.evidence, lines, ([kind], index) => kind + index, ([kind]) => h("p." + kind), (line, [, words, link]) => {
      if (!link) return text(line, words);
      if (!line.firstChild) line.append(h("a", { target: "_blank", rel: "noreferrer" }, words));
      attribute(line.firstChild, "href", link);
    });
    if (lines.length && !row.under.isConnected) group.append(row.under);
    else if (!lines.length) row.under.remove();
  }

  /** Fetches the one member that the URL's path names, or else a page of the members that match the filters. */
  async function load(signal) {
    if (name && search.value === name && !state.value) {
      const member = await fetchJSON(path("nodes", name), { signal });
      text(headline, t("node_is", { node: name, state: t(condition(member)) }));
      charts.update(member);
      return { nodes: [member], count: 1 };
    }
    show(charts.node, false);
    const query = new URLSearchParams([...params, ["limit", pageSize]]);
    query.set("order", order.value);
    if (pages.at(-1)) query.set("after", pages.at(-1));
    const response = await fetchJSON(`${path("nodes")}?${query}`, { signal });
    text(headline, healthSummary(response));
    return response;
  }

  const refresh = poll(context, 2, async signal => {
    const response = await load(signal);
    nextCursor = response.next;
    show(page, true);
    banner.setError(null);
    list(groups, response.nodes, member => member.name, makeRow, fillRow, 2);
    const first = (pages.length - 1) * pageSize;
    const [from, to] = [response.nodes.length && first + 1, first + response.nodes.length];
    text(range, t("range", { from: count(from), to: count(to), n: count(response.count) }));
    back.disabled = pages.length === 1;
    next.disabled = !nextCursor;
  });
  function drain(name) {
    form({
      title: t("drain_sure", { node: name }),
      body: h("p", t("drain_help")),
      action: t("drain"),
      async send() {
        await fetchJSON(path("nodes", name, "drain"), { method: "POST" });
        notice(t("drains", { node: name }));
        refresh();
      },
    });
  }
  context.failed = banner.setError;
  context.watch(() => cells.update());
  context.title(name ?? t("nodes"));

  const tiles = h("section", cells.node);
  const members = h("section.members", h("div.heading", search, state, order, range, h("div.pager", back, next)), node);
  const page = h("div",
    h("section.verdict", headline),
    name ? [members, charts.node, tiles] : [tiles, members]);
  show(page, false);
  return h("div", banner.node, page);
}

/** The headline, which counts all nodes. The event stream supplies the unhealthy nodes that are not on this page. */
function healthSummary({ cluster: { alive, suspect, dead }, nodes }) {
  const hasExpired = ({ certificate_expires_at: at }) => at && expiry({ kind: "member", expires_at: at }).hasExpired;
  // Nodes on this page that have a problem or an expired certificate. Slow, suspect and dead nodes are counted below.
  const faulty = nodes.filter(member => member.role === "node" && ["alive", "ejected"].includes(condition(member)))
    .filter(member => member.problem || hasExpired(member)).map(member => member.name);
  // Nodes with a problem that are not on this page. An entry of `live.nodes` starts with the node's slot (its index in
  // `live.usage` and `live.names`) and its state, where 0 is "alive" and 1 is "slow".
  const unlisted = live.nodes.filter(node => node?.[1] === 0 && live.usage[node[0]]?.severity)
    .map(([slot]) => live.names[slot]).filter(name => !nodes.some(member => member.name === name));
  const slow = live.nodes.length ? nodeCounts()[1] : 0;
  const unhealthy = slow + suspect + dead + faulty.length + unlisted.length;
  const textKey = unhealthy === 1 ? "one_ill" : unhealthy ? "n_ill" : alive ? "all_nodes_well" : "no_nodes";
  return t(textKey, { n: count(unhealthy || alive), all: count(alive + suspect + dead) });
}

/**
 * The details about a member's health, as `[kind, text, link]` lines. `kind` is a CSS class: "against" for a sign of
 * failure, "for" for a sign of life. General information is included only on the member's own page.
 */
function evidence(member, isOwnPage) {
  const lines = [];
  const word = condition(member);
  if (word === "dead") {
    lines.push(["against", t("dead_since", { time: since(member.since) })], ["advice", t("dead_advice")]);
  } else if (member.suspected_by?.length) {
    const by = member.suspected_by.slice(0, 5).join(", ");
    lines.push(["against", t("suspected_by", { nodes: by, time: since(member.since) })]);
  }
  if (member.dead_in_s !== undefined) {
    lines.push(["against", t("dead_in", { time: span(Math.round(member.dead_in_s)) })]);
  }
  // A suspect member is probably alive if it has responded since it became suspect (`member.since`). `last_answer_s` is
  // the age of its last HTTP response, in seconds; if that is absent, the comparison is false. `live.at` is the
  // coordinator's time, which is used because the browser's clock may be wrong.
  if (member.last_answer_s * 1000 < Date.parse(live.at) - Date.parse(member.since)) {
    const nodes = (member.suspected_by ?? []).slice(0, 5).join(", ");
    lines.push(["for", t("responded", { time: span(member.last_answer_s), nodes })]);
  }
  if (member.problem) lines.push(["advice", member.problem]);
  for (const [kind, at] of [["member", member.certificate_expires_at], ["ca", member.ca_expires_at]]) {
    const { level, detail } = at ? expiry({ member: member.name, kind, expires_at: at }) : {};
    if (level || (at && isOwnPage)) lines.push([level ? "against" : "advice", detail]);
  }
  if (!isOwnPage) return lines;
  const details = [member.http && `HTTP ${member.http}`, member.gossip && `gossip ${member.gossip}`, member.version];
  lines.push(["advice", details.filter(Boolean).join(" · ")]);
  if (member.task_types) lines.push(["advice", `${t("task_types")}: ${member.task_types.join(", ")}`]);
  if (member.role === "node" && member.state === "alive" && member.http) {
    lines.push(["link", t("its_tasks"), `${location.protocol}//${member.http}/tasks?state=running&limit=100`]);
  }
  return lines;
}
