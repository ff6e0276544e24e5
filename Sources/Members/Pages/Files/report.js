// A batch as one file: the page of a batch with its data inside, for reading without a cluster. The coordinator puts
// this file and those that it imports into one script, so no two of them may name the same thing at their top level.
import { figures, httpStatuses, oldest, strangers } from "./details.js";
import { h, text } from "./dom.js";
import { failures, warningGroups } from "./failures.js";
import { time } from "./format.js";
import { activity } from "./heat.js";
import { batchState, sum } from "./sum.js";
import { isChinese, t } from "./texts.js";
import { waits } from "./waits.js";

const { at, batch, errors, examples, activity: work } = JSON.parse(document.getElementById("data").textContent);

/** A heading over what there is to show. */
function part(title, { node, update }, data) {
  return data && update(data) ? h("section", h("h2", t(title)), node) : null;
}

function page() {
  const totals = sum();
  const facts = figures();
  const responses = httpStatuses(null);
  const until = batch.finished_at ?? at ?? work?.until;
  totals.update(batch, batch.waiting);
  facts.update(batch);
  responses.update(batch);
  return h("main",
    h("section.head", h("div.title", h("h1", batch.name ?? t("batch")), batchState(h("span"), batch))),
    h("p.soft.about", `${t("from_to", { from: time(batch.created_at), to: time(until) })} · ${batch.id}`),
    h("section", totals.node, facts.node, responses.node),
    part("why_waits", waits(batch.id), batch),
    part("what_failed", failures(batch.id, null, examples), errors),
    part("warnings", warningGroups(), batch.warnings),
    part("over_time", activity({ atEnd() {} }), work),
    h("div.two",
      part("running_longest", oldest(null), work?.oldest),
      part("deviating_nodes", strangers(), work?.nodes)));
}

document.documentElement.lang = isChinese ? "zh" : "en";
text(document.querySelector("title"), batch.name ?? t("batch"));
document.body.append(page());
