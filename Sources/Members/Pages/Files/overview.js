// The home page: the cluster's problems, its task counts and throughput, recent batches, and the nodes.
import { may } from "./access.js";
import { path } from "./api.js";
import { batchTable } from "./batchtable.js";
import { rateScale, timeChart } from "./canvas.js";
import { nodeCells } from "./cells.js";
import { copyButton, errorBanner } from "./dialog.js";
import { h, show, text } from "./dom.js";
import { count, rate } from "./format.js";
import { live } from "./live.js";
import { problems } from "./problems.js";
import { storageText } from "./storage.js";
import { sum } from "./sum.js";
import { submit } from "./submit.js";
import { t } from "./texts.js";

export function overview(context) {
  const headline = problems(context);
  const totals = sum();
  const line = timeChart(context, t("rate_chart"), () => live.rates, rateScale);
  const now = h("strong.figure");
  const idle = h("span.soft", t("nothing_left"));
  const cells = nodeCells(context);
  const wide = ["created", "owner", "rate", "reason", "errors"];
  const batches = batchTable(["name", "created", "owner", "progress", "done", "rate", "eta", "reason", "errors"], wide);
  const shown = h("span.soft");
  const storage = h("p.soft.storage");
  const first = empty(context);
  const more = page => h("a", { href: path(page) }, t("all_" + page));
  const toQueues = more("queues");
  const work = h("div",
    h("section", { "aria-label": t("tasks") }, totals.node),
    h("section.throughput", h("div.heading", h("h2", t("throughput")), now, idle), line.node),
    h("section", h("div.heading", h("h2", t("batches")), shown, toQueues, more("batches")), batches.node, storage));
  const banner = errorBanner();
  const page = h("div",
    headline.node, first, work,
    h("section", h("div.heading", h("h2", t("nodes")), more("nodes")), cells.node));
  show(page, false);

  context.watch(() => {
    banner.setError(live.tasks ? null : new Error(t("unreachable")));
    show(page, live.tasks !== null);
    if (!live.tasks) return;
    const isEmpty = live.batches.count === 0 && !live.tasks.total;
    show(first, isEmpty && may("submit"));
    show(work, !isEmpty);
    headline.update(isEmpty);
    if (!isEmpty) {
      totals.update(live.tasks, live.waiting);
      text(now, rate(live.rate));
      show(idle, live.tasks.running + live.tasks.queued === 0);
      line.paint();
      const rows = live.batches.order.slice(0, 20);
      batches.update(rows);
      show(batches.node, rows.length > 0);
      show(toQueues, live.segments > 0);
      text(shown, t("n_of_m", { n: count(rows.length), m: count(live.batches.count - live.segments) }));
      show(text(storage, live.storage && storageText(live.storage)), Boolean(live.storage));
    }
    cells.update();
  });
  return h("div", banner.node, page);
}

/** The empty state, which explains how to submit the first batch. */
function empty(context) {
  const address = location.origin + path("healthz");
  const command = `printf '%s\\n' ${address} > urls.txt\nignareo submit urls.txt`;
  return h("section.empty",
    h("p", t("first_batch_how")),
    h("div.command", h("pre", command), copyButton(t("copy"), () => command)),
    h("p", h("button", { type: "button", onclick: () => submit(context.go, address) }, t("submit_here"))));
}
