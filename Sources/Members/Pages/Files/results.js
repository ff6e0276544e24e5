// A batch's results in order of completion: one page at a time, filtered by status and text, with download links.
import { parsed, path } from "./api.js";
import { attribute, h, list, show, table, text } from "./dom.js";
import { count, milliseconds } from "./format.js";
import { readLines } from "./lines.js";
import { nameFitter } from "./names.js";
import { menu, pageSize, paging, searchField } from "./paging.js";
import { outcomes } from "./sum.js";
import { t } from "./texts.js";

const statuses = outcomes.slice(0, 4);
/** A page ends early after so many characters, so that large values or a rare search term cannot stall it. */
const pageBudget = 32 << 20;
const searchBudget = 256 << 20;
const previewLength = 200;
const refreshPause = 3000;

export function results(context, id) {
  const address = path("batches", id, "results");
  const filters = { find: searchField(t("search_results")), status: menu(t("status"), t("any_status"), statuses) };
  const { node, body, make } = table(t("results"), {
    task: t("task"), status: t("status"), value: t("value_or_error"), node: t("node"), time: t("duration"),
  }, { numbers: ["time"], wide: ["node", "time"] });
  const amount = h("span.soft");
  const formats = { csv: "CSV", ndjson: "NDJSON" };
  const links = Object.entries(formats).map(([format, name]) => h("a", { download: `${id}.${format}` }, name));
  const download = h("p.download", amount, links);
  let batch = null;
  const fitNodes = nameFitter(context, node, "td.node div", () => Object.keys(batch?.nodes ?? {}));
  let loaded = { count: null, at: -Infinity };

  const total = (status = "") => (status ? batch[status] : statuses.reduce((sum, name) => sum + batch[name], 0));

  function draw(rows) {
    list(body, rows, result => result.seq, result => {
      const made = make();
      const { parts } = made;
      parts.task.append(h("a", { href: path("batches", id, "tasks", result.index) }, String(result.index)));
      if (result.id) parts.task.append(" ", h("small", result.id));
      parts.status.append(h("span.state." + result.status, t(result.status)));
      for (const { code, message } of result.warnings) {
        parts.status.append(" ", h("small.state.partial", { title: message }, code));
      }
      parts.value.append(h("code", result.preview));
      parts.node.append(h("div", { title: result.node ?? "" }));
      text(parts.time, milliseconds(result.duration));
      return made;
    });
    show(node, rows.length > 0);
    fitNodes();
  }

  /** The downloads follow the status filter. The text search runs in the browser, so it does not apply to them. */
  function offerDownloads() {
    const status = filters.status.value;
    text(amount, t("download", { n: count(total(status)), status: status && ` (${t(status)})` }));
    Object.keys(formats).forEach((format, index) =>
      attribute(links[index], "href", `${address}?${new URLSearchParams({ format, ...(status && { status }) })}`));
    show(download, total(status) > 0);
  }

  const pages = paging(context, filters, async ({ cursor, signal, report }) => {
    const status = filters.status.value;
    // The lines are searched as they are, so the term needs JSON's escapes.
    const term = JSON.stringify(filters.find.value.trim().toLowerCase()).slice(1, -1);
    const rows = [];
    let last = cursor ?? 0;
    const searched = () => t("searched_results", { n: count(last), all: count(total()) });
    offerDownloads();
    const query = new URLSearchParams({ after: last, ...(status && { status }) });
    const isComplete = total(status) === 0 || await readLines(`${address}?${query}`, signal, (lines, size) => {
      for (const line of lines) {
        if (term && !line.toLowerCase().includes(term)) continue;
        // One match more than fits shows that there is a next page.
        if (rows.length === pageSize) return false;
        rows.push(rowOf(line));
        last = rows.at(-1).seq;
      }
      last = Number(/\d+/.exec(lines.at(-1)));
      if (term) report(searched());
      if (term && rows.length) draw(rows);
      return size < (term ? searchBudget : pageBudget);
    });
    draw(rows);
    const note = () => !term ? t("n_of_m", { n: count(rows.length), m: count(Math.max(rows.length, total(status))) })
      : [t("n_matches", { n: count(rows.length) }), ...(isComplete ? [] : [searched()])].join(" · ");
    return { next: isComplete ? null : last, note };
  });

  const section = h("section.results", h("div.heading", h("h2", t("results")), download), pages.node, node);
  show(node, false);

  /** New results can only extend the last page. A search is not repeated for them: it may read the whole batch. */
  function update(next) {
    batch = next;
    show(section, total() > 0);
    offerDownloads();
    pages.updateNote();
    const current = total(filters.status.value);
    // The update that reports the batch's end is the last one, so it must not be skipped.
    const isDue = batch.state !== "running" || (!pages.isLoading() && performance.now() - loaded.at > refreshPause);
    const isStale = current !== loaded.count && isDue && !filters.find.value && pages.isLastPage();
    if (total() === 0 || (loaded.count !== null && !isStale)) return;
    pages.reload();
    loaded = { count: current, at: performance.now() };
  }
  return { node: section, update };
}

/** Only what the table shows, so that a page does not keep large values in memory. */
function rowOf(line) {
  const result = parsed(line) ?? truncated(line);
  const { seq, index, id, status, value, error, node, duration_ms: duration, warnings = [] } = result;
  const words = error ? `${error.code}: ${error.message}` : JSON.stringify(value) ?? t("large_value");
  return { seq, index, id: shorten(id ?? ""), status, node, duration, warnings, preview: shorten(words) };
}

const shorten = words => (words.length > previewLength ? words.slice(0, previewLength) + "…" : words);

/** The fields that precede the value, from a line that `readLines` has cut off. */
function truncated(line) {
  const start = /^\{"seq":\d+,"index":\d+(,"id":"([^"\\]|\\.)*")?/.exec(line)[0];
  const status = /"status":"(ok|error|cancelled|unknown)","(value|error)":/.exec(line)?.[1];
  return { ...JSON.parse(start + "}"), status: status ?? "ok" };
}
