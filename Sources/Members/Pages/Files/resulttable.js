// A page of results as a table. HTTP responses get columns for their status and their extracted fields.
import { parsed, path } from "./api.js";
import { h, list, show, table, text } from "./dom.js";
import { milliseconds } from "./format.js";
import { nameFitter } from "./names.js";
import { t } from "./texts.js";

const previewLength = 200;
/** The most extracted fields that get their own column. Further fields share the value column. */
const fieldLimit = 5;
/** The values of `value.crawl` that mark a crawl's results that are not pages. The results list omits those. */
const setupKinds = ["robots", "sitemap", "moved", "skipped"];
const bodies = ["json", "body", "body_base64"];
/**
 * Metadata properties that the table hides and the task's page shows. The groups describe an HTTP response, a crawled
 * page, a page of a paginated listing, and a download. A group applies only if the value has the group's first two
 * properties, because other jobs may extract a field named `location` or `page`.
 */
const metadata = [
  ["status", "url", "http_version", "headers", "bytes", "timing_ms", ...bodies],
  ["content_type", "location", "truncated", "crawl_links", "crawl.links", "follow_matches"],
  ["page", "listing", "page_end", "page_note"],
  ["bytes", "sha256"],
];

/** `nodeNames()` returns all known node names, so that shortened names stay distinct. */
export function resultTable(context, id, nodeNames) {
  const node = h("div", { hidden: true });
  const fitters = [nameFitter(context, node, "td.node div", nodeNames), nameFitter(context, node, "td.task small")];
  let current = { layout: null };

  function draw(rows) {
    const fields = [...new Set(rows.flatMap(row => [...row.fields.keys()]))].slice(0, fieldLimit);
    const columns = {
      task: t("task"),
      status: t("status"),
      ...(rows.some(row => row.http) && { http: "HTTP" }),
      ...Object.fromEntries(fields.map((name, index) => ["field" + index, name])),
      ...(rows.some(row => remainder(row, fields)) && { value: t("value_or_error") }),
      node: t("node"),
      time: t("duration"),
    };
    // The table is rebuilt only when its columns change, so that focus and selection survive new results.
    if (current.layout !== JSON.stringify(columns)) {
      const made = table(t("results"), columns, { numbers: ["time"], wide: ["node", "time"] });
      current = { layout: JSON.stringify(columns), ...made };
      node.replaceChildren(made.node);
    }
    list(current.body, rows, row => row.seq, row => filled(current.make(), row, fields, id));
    show(node, rows.length > 0);
    for (const fit of fitters) fit();
  }
  return { node, draw };
}

function filled(made, row, fields, id) {
  const { parts } = made;
  const link = h("a", { href: path("batches", id, "tasks", row.index) }, String(row.index));
  parts.task.append(h("div", link, row.label && h("small", { title: row.label })));
  parts.status.append(h("span.state." + row.status, t(row.status)));
  for (const { code, message } of row.warnings) {
    parts.status.append(" ", h("small.state.partial", { title: message }, code));
  }
  if (parts.http) text(parts.http, row.http).classList.toggle("bad", row.http >= 400);
  fields.forEach((name, index) => {
    const cell = text(parts["field" + index], row.fields.get(name));
    cell.title = cell.textContent;
    cell.dataset.field = name;
  });
  if (remainder(row, fields)) parts.value.append(h("code", remainder(row, fields)));
  parts.node.append(h("div", { title: row.node ?? "" }));
  text(parts.time, milliseconds(row.duration));
  return made;
}

/** The part of a result that has no column of its own. */
function remainder(row, fields) {
  const others = [...row.fields].filter(([name]) => !fields.includes(name)).map(pair => pair.join(": "));
  return shorten([...others, row.preview].filter(Boolean).join(" · "));
}

/** Parses a result line and keeps only what the table shows, so that large values do not stay in memory. */
export function rowOf(line) {
  const result = parsed(line) ?? truncated(line);
  const { seq, index, id, status, value, error, node, duration_ms: duration, warnings = [] } = result;
  const isResponse = Number.isInteger(value?.status) && typeof value.url === "string" && "http_version" in value;
  const words = error ? `${error.code}: ${error.message}` : isResponse ? bodyOf(value) : JSON.stringify(value);
  const fields = isResponse ? extracted(value) : [];
  return {
    seq, index, status, node, duration, warnings,
    label: shorten(id ?? (isResponse ? value.url : error?.http?.url) ?? ""),
    http: isResponse ? value.status : error?.http?.status ?? result.http,
    fields: new Map(fields.map(([name, field]) => [name, shorten(plain(field))])),
    preview: shorten(words ?? t("large_value")),
    isSetup: setupKinds.includes(value?.crawl),
  };
}

function extracted(response) {
  const hidden = metadata.filter(([first, second]) => first in response && second in response).flat();
  return Object.entries(response).filter(([name]) => !hidden.includes(name));
}

/** The response body as text. For a redirect in a crawl, this is the redirect's target. */
function bodyOf(response) {
  const target = "content_type" in response ? response.location : null;
  return plain(bodies.map(name => response[name]).find(body => body !== undefined) ?? target ?? null);
}

const plain = value => (value === null ? "" : typeof value === "string" ? value : JSON.stringify(value));
const shorten = words => (words.length > previewLength ? words.slice(0, previewLength) + "…" : words);

/** Recovers the fields that precede the value from a line that `readLines` has truncated. */
function truncated(line) {
  const start = /^\{"seq":\d+,"index":\d+(,"id":"([^"\\]|\\.)*")?/.exec(line)[0];
  const status = /"status":"(ok|error|cancelled|unknown)","(value|error)":/.exec(line)?.[1];
  const http = /"value":\{"status":(\d{3}),"url":/.exec(line)?.[1];
  return { ...JSON.parse(start + "}"), status: status ?? "ok", http: http && Number(http) };
}
