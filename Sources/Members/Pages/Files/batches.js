// The page that lists the retained batches, newest first, searchable by name, ID and owner. It omits segments (the
// batches that store a queue's tasks).
import { fetchJSON, path } from "./api.js";
import { batchTable } from "./batchtable.js";
import { h, show } from "./dom.js";
import { count } from "./format.js";
import { live } from "./live.js";
import { menu, pageSize, paging, searchField } from "./paging.js";
import { t } from "./texts.js";

/** The most batches that one page of a search examines, because the coordinator reads finished batches from disk. */
const searchBudget = 2000;
const searchStep = 200;
const refreshInterval = 3000;

export function batches(context) {
  const filters = {
    find: searchField(t("search_batches")),
    state: menu(t("state"), t("any_state"), ["running", "done", "cancelled"], "state_"),
  };
  const listed = batchTable(["name", "created", "owner", "total", "progress", "done"], ["total", "done"]);

  const pages = paging(context, filters, async ({ cursor, signal, report }) => {
    const term = filters.find.value.trim().toLowerCase();
    const state = filters.state.value;
    const matches = batch => [batch.name, batch.id, batch.owner].some(words => words?.toLowerCase().includes(term));
    let [rows, after, examined] = [[], cursor, 0];
    do {
      const limit = term ? searchStep : pageSize;
      const query = { limit, segments: false, ...(state && { state }), ...(after && { after }) };
      const page = await fetchJSON(`${path("batches")}?${new URLSearchParams(query)}`, { signal });
      rows.push(...page.batches.filter(matches));
      after = page.next ?? null;
      examined += query.limit;
      if (term && after) report(t("searched_batches", { n: count(examined) }));
    } while (after && rows.length < pageSize && examined < searchBudget);
    if (rows.length > pageSize) [rows, after] = [rows.slice(0, pageSize), rows[pageSize - 1].id];
    listed.update(rows);
    show(listed.node, rows.length > 0);
    const n = count(rows.length);
    const cutOff = after && rows.length < pageSize ? ` · ${t("searched_batches", { n: count(examined) })}` : "";
    const note = () => (term || state ? t("n_matches", { n }) + cutOff : t("n_of_m", { n, m: count(total(rows)) }));
    return { next: after, note };
  });

  // A search is not refreshed, because it may read thousands of batches.
  const timer = setInterval(() => {
    if (!document.hidden && !filters.find.value && !pages.isLoading()) pages.reload();
  }, refreshInterval);
  context.atEnd(() => clearInterval(timer));
  context.watch(pages.updateNote);
  context.title(t("batches"));
  show(listed.node, false);
  pages.reload();
  return h("div.batches", h("section.head", h("h1", t("batches"))), h("section", pages.node, listed.node));
}

/** The number of batches, without segments. Null until the event stream has reported it. */
const total = rows => (live.tasks ? Math.max(live.batches.count - live.segments, rows.length) : null);
