// A batch's results in order of completion: one page at a time, filtered by statuses and text, with download links.
import { path } from "./api.js";
import { attribute, h, list, show, text } from "./dom.js";
import { count } from "./format.js";
import { readLines } from "./lines.js";
import { live } from "./live.js";
import { menu, pageSize, paging, searchField } from "./paging.js";
import { resultTable, rowOf } from "./resulttable.js";
import { outcomes } from "./sum.js";
import { t } from "./texts.js";

const statuses = outcomes.slice(0, 4);
/** A page stops loading after this many characters, so that large values or a rare search term cannot stall it. */
const pageBudget = 32 << 20;
const searchBudget = 256 << 20;
const refreshInterval = 3000;

export function results(context, id) {
  const address = path("batches", id, "results");
  const filters = {
    find: searchField(t("search_results")),
    status: menu(t("status"), t("any_status"), statuses),
    http: menu(t("http_status"), t("any_http_status"), []),
  };
  const { node, draw } = resultTable(context, id, () => [...Object.keys(batch?.nodes ?? {}), ...live.names]);
  const omitted = h("p.soft.small.omitted");
  const amount = h("span.soft");
  const formats = { csv: "CSV", ndjson: "NDJSON" };
  const links = Object.entries(formats).map(([format, name]) => h("a", { download: `${id}.${format}` }, name));
  const download = h("p.download", amount, links);
  let batch = null;
  // The number of results that matched the status filter when `update` last reloaded the page, and the time of that
  // reload. `count` is null before the first load.
  let loaded = { count: null, at: -Infinity };

  const total = (status = "") => (status ? batch[status] : statuses.reduce((sum, name) => sum + batch[name], 0));

  /** The number of results that match the status filter, without a crawl's setup tasks (such as for robots.txt). */
  function listable() {
    const status = filters.status.value;
    return total(status) - (status === "" || status === "ok" ? batch.setup_results ?? 0 : 0);
  }

  /** Fills the HTTP status menu. A status from the URL must be in the menu even before the batch has loaded. */
  function offerHTTPStatuses(codes) {
    list(filters.http, codes, String, code => h("option", { value: code }, `HTTP ${code}`), null, 1);
    show(filters.http, codes.length > 0);
  }
  const given = new URLSearchParams(location.search).getAll("http").filter(code => /^\d{3}$/.test(code));
  offerHTTPStatuses(given);

  /** The downloads follow the status filter. The other filters run in the browser, so they do not apply. */
  function offerDownloads() {
    const status = filters.status.value;
    text(amount, t("download", { n: count(total(status)), status: status && ` (${t(status)})` }));
    Object.keys(formats).forEach((format, index) =>
      attribute(links[index], "href", `${address}?${new URLSearchParams({ format, ...(status && { status }) })}`));
    show(download, total(status) > 0);
  }

  const pages = paging(context, filters, async ({ cursor, signal, report }) => {
    const status = filters.status.value;
    // The search runs on raw JSON lines, so the term must be JSON-escaped.
    const term = JSON.stringify(filters.find.value.trim().toLowerCase()).slice(1, -1);
    const http = filters.http.value;
    const isSearch = Boolean(term || http);
    const rows = [];
    // The sequence number (`seq`) of the last result that was examined. The next page starts after it.
    let last = cursor ?? 0;
    const searched = () => t("searched_results", { n: count(last), all: count(total()) });
    offerDownloads();
    const query = new URLSearchParams({ after: last, ...(status && { status }) });
    const isComplete = total(status) === 0 || await readLines(`${address}?${query}`, signal, (lines, size) => {
      for (const line of lines) {
        // Reject lines by substring first, to avoid parsing them. `"status":404` could also occur elsewhere in a line,
        // so the HTTP status is checked again after parsing.
        if ((term && !line.toLowerCase().includes(term)) || (http && !line.includes(`"status":${http}`))) continue;
        const row = rowOf(line);
        if (row.isSetup || (http && String(row.http) !== http)) continue;
        // A match beyond the page size means that there is a next page.
        if (rows.length === pageSize) return false;
        rows.push(row);
        last = rows.at(-1).seq;
      }
      // Advance past lines that did not match, too. Each line starts with `{"seq":N`, so its first number is `seq`.
      last = Number(/\d+/.exec(lines.at(-1)));
      if (isSearch) report(searched());
      if (isSearch && rows.length) draw(rows);
      return size < (isSearch ? searchBudget : pageBudget);
    });
    draw(rows);
    const note = () => !isSearch ? t("n_of_m", { n: count(rows.length), m: count(Math.max(rows.length, listable())) })
      : [t("n_matches", { n: count(rows.length) }), ...(isComplete ? [] : [searched()])].join(" · ");
    return { next: isComplete ? null : last, note };
  });

  const section = h("section.results", h("div.heading", h("h2", t("results")), download), pages.node, node,
    omitted);
  show(node, false);

  /**
   * Reloads only the last page, which new results can extend. A search is not repeated, because it may read the whole
   * batch.
   */
  function update(next) {
    batch = next;
    show(section, total() > 0);
    offerDownloads();
    offerHTTPStatuses([...new Set([...Object.keys(batch.http_statuses ?? {}), ...given])].sort());
    show(text(omitted, t("setup_omitted", { n: count(batch.setup_results) })), batch.setup_results > 0);
    pages.updateNote();
    const current = total(filters.status.value);
    // The update that reports the batch's end is the last one, so it must not be skipped.
    const isDue = batch.state !== "running" || (!pages.isLoading() && performance.now() - loaded.at > refreshInterval);
    const isSearch = filters.find.value || filters.http.value;
    // The page is stale if the result count has changed and new results would appear on it.
    const isStale = current !== loaded.count && isDue && !isSearch && pages.isLastPage();
    if (total() === 0 || (loaded.count !== null && !isStale)) return;
    pages.reload();
    loaded = { count: current, at: performance.now() };
  }

  function showHTTPStatus(code) {
    [filters.find.value, filters.status.value, filters.http.value] = ["", "", code];
    filters.http.dispatchEvent(new window.Event("change"));
    section.scrollIntoView();
  }
  return { node: section, update, showHTTPStatus };
}
