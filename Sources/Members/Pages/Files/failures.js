// Lists failures in groups of similar errors, each with an example task and a rerun button. Also lists warnings.
import { fetchJSON, curl, path } from "./api.js";
import { button, copyButton } from "./dialog.js";
import { attribute, h, list, show, text } from "./dom.js";
import { count, time } from "./format.js";
import { t } from "./texts.js";

const shownGroups = 5;

/**
 * The failure groups of the batch `id`. `retry({ code, host, status }, count)` reruns all tasks of a group.
 *
 * In a saved report, which is read offline, `retry` is null and `tasks` holds the example tasks by index. For a queue's
 * dead letters (its failed tasks), `id` is null, and each group names the batch that holds its examples. That batch may
 * have been deleted.
 */
export function failures(id, retry, tasks = {}) {
  const groups = h("ol.failures");
  const more = h("p.soft");
  const node = h("div", groups, more);

  function make(group) {
    const index = group.examples?.[0];
    const example = h("p.example");
    const address = index === undefined ? null : path("batches", group.batch ?? id, "tasks", index);
    const item = h("li",
      h("strong.figure"),
      h("div.what", h("p.code"), h("p.message"), example, h("p.soft.small")),
      h("div.actions"));
    const actions = item.lastChild;
    const rerunButton = retry && !group.isRetried && button("", rerun, ".quiet");
    // By default the coordinator reruns only tasks with the status `error`. A group does not report its tasks' status,
    // so this fetches the group's example task, and also requests its status if that is `unknown` or `cancelled`. For
    // dead letters (`id` is null), the example may have been deleted, so `unknown` is always requested.
    async function rerun() {
      const { state } = !id ? { state: "unknown" } : address ? await fetchJSON(address) : {};
      const status = ["unknown", "cancelled"].includes(state) && `error,${state}`;
      return retry({ ...conditionOf(group), ...(status && { status }) }, item.alike);
    }
    if (rerunButton) actions.append(rerunButton);
    if (address) open(example, actions, address, index);
    item.again = rerunButton;
    return item;
  }

  async function open(line, actions, address, index) {
    const link = h("a", { href: address }, t("task_n", { n: count(index) }));
    line.append(retry ? link : link.textContent);
    try {
      const { task } = retry ? await fetchJSON(address) : tasks[index];
      line.append(" ", h("code", brief(task)));
      actions.append(copyButton(t("copy_curl"), () => curl(task)));
    } catch (error) {
      // The group is still useful without its example.
      if (error.status === 404) line.remove();
    }
  }

  function fill(item, group) {
    const [amount, details] = item.children;
    const [code, message] = details.children;
    const seen = details.lastChild;
    item.alike = group.alike;
    text(amount, count(group.count));
    const hosts = group.hosts
      ? t("n_hosts", { n: count(group.hosts) + (group.hosts >= 1000 ? "+" : ""), top: group.top_hosts.join(", ") })
      : group.host;
    const state = group.isRetried && t("being_retried");
    text(code, [group.code, group.http_status, hosts, state].filter(Boolean).join(" · "));
    text(message, group.message);
    const nodes = group.nodes?.length ?? 0;
    text(seen, t("seen", {
      first: time(group.first_at), last: time(group.last_at),
      nodes: nodes === 1 ? group.nodes[0] : t("n_nodes", { n: nodes >= 10 ? "10+" : nodes }),
    }));
    if (!item.again) return;
    // The row already shows the host, so the full condition goes in the button's tooltip.
    const values = { n: count(group.alike), code: group.code, host: group.host };
    text(item.again, t(group.host ? "again_here" : "again_code", values));
    attribute(item.again, "title", group.host && t("again_code_host", values));
    show(item.again, group.hasButton);
  }

  function update(response, mayRetry = false) {
    // A rerun selects tasks by error code and host, not by message, so it can cover several groups. `alike` counts the
    // tasks in all of them, and only the largest group with that code and host gets the button. A group without a
    // `host` covers its code on every host.
    const isAlike = (group, other) => group.code === other.code && (!group.host || group.host === other.host);
    const shown = response.groups.slice(0, shownGroups).map((group, index, all) => ({
      ...group,
      alike: response.groups.filter(other => isAlike(group, other)).reduce((sum, other) => sum + other.count, 0),
      hasButton: mayRetry && all.findIndex(other => other.code === group.code && other.host === group.host) === index,
    }));
    // `failing` groups recent failed attempts whose tasks are still being retried, so they get no rerun button.
    const failing = (response.failing ?? []).slice(0, shownGroups).map(group => ({ ...group, isRetried: true }));
    const key = group => [group.isRetried, group.code, group.host, group.http_status, group.message].join("\n");
    list(groups, [...failing, ...shown], key, make, fill);
    const remaining = response.failed - shown.reduce((sum, group) => sum + group.count, 0);
    const others = count(response.groups.length - shown.length);
    const command = id ? "ignareo errors ID" : `ignareo queue ${response.name} errors`;
    text(more, remaining > 0 ? t("more_failures", { n: count(remaining), groups: others, command }) : "");
    show(more, remaining > 0);
    return response.failed + failing.length;
  }
  return { node, update };
}

/** Warnings by code, each with its count and an example. */
export function warningGroups() {
  const node = h("ol.failures");
  function update(counts = {}) {
    const groups = Object.entries(counts);
    list(node, groups, ([code]) => code,
      ([code, { example }]) => h("li", h("strong.figure"), h("div.what", h("p.code", code), h("p.message", example))),
      (item, [, group]) => text(item.firstChild, count(group.count)));
    return groups.length > 0;
  }
  return { node, update };
}

const conditionOf = ({ code, host }) => (host ? { code, host } : { code });

/** A one-line summary of a task: `GET http://…` if it has a URL, otherwise its type and arguments. */
export function brief(task) {
  if (!task) return "";
  const args = task.args ?? {};
  if (typeof args.url === "string") return `${args.method ?? "GET"} ${args.url}`;
  const words = JSON.stringify(args) ?? "";
  return `${task.task ?? ""} ${words.length > 160 ? words.slice(0, 160) + "…" : words}`;
}
