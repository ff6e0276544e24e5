// The entry point of a saved report: a single HTML file with a batch's page and data, for offline reading. The
// coordinator concatenates this module and its imports into one script, so their top-level names must be unique.
import { statistics, httpStatuses, oldest, outlierNodes } from "./details.js";
import { h, text } from "./dom.js";
import { failures, warningGroups } from "./failures.js";
import { time } from "./format.js";
import { activity } from "./heat.js";
import { batchState, sum } from "./sum.js";
import { isChinese, t } from "./texts.js";
import { waits } from "./waits.js";

const { at, batch, errors, examples, activity: activityData } = JSON.parse(document.getElementById("data").textContent);

/** A section with a heading, or null if there is nothing to show. */
function part(title, { node, update }, data) {
  return data && update(data) ? h("section", h("h2", t(title)), node) : null;
}

function page() {
  const totals = sum();
  const stats = statistics();
  const responses = httpStatuses(null);
  const until = batch.finished_at ?? at ?? activityData?.until;
  totals.update(batch, batch.waiting);
  stats.update(batch);
  responses.update(batch);
  return h("main",
    h("section.head", h("div.title", h("h1", batch.name ?? t("batch")), batchState(h("span"), batch))),
    h("p.soft.about", `${t("from_to", { from: time(batch.created_at), to: time(until) })} · ${batch.id}`),
    h("section", totals.node, stats.node, responses.node),
    part("why_waits", waits(batch.id), batch),
    part("what_failed", failures(batch.id, null, examples), errors),
    part("warnings", warningGroups(), batch.warnings),
    part("over_time", activity({ atEnd() {} }), activityData),
    h("div.two",
      part("running_longest", oldest(null), activityData?.oldest),
      part("deviating_nodes", outlierNodes(), activityData?.nodes)));
}

document.documentElement.lang = isChinese ? "zh" : "en";
text(document.querySelector("title"), batch.name ?? t("batch"));
document.body.append(page());
