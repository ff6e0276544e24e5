// Turns the text or file from the submit form into the body of `POST /batches`. That endpoint accepts either an input
// file or a JSON document of the form `{"tasks":[…]}`. The coordinator itself parses input files (URL lists, tables and
// NDJSON), in the same way as the `ignareo submit` command. So this module only decompresses gzip, and decides whether
// to send the input as a file or as a JSON document.
/* global DecompressionStream */
import { parsed } from "./api.js";
import { t } from "./texts.js";

/** The coordinator's limit for a file or a JSON document. */
const maxInputBytes = 64 << 20;
const tableTypes = { csv: "text/csv", tsv: "text/tab-separated-values", tab: "text/tab-separated-values" };

/**
 * Returns the request body and its media type, as `{ body, type }`, for a Blob or File. An input file is sent as bytes,
 * not as decoded text, because the coordinator detects the encoding.
 */
export async function submission(input) {
  const [first, second] = new Uint8Array(await input.slice(0, 2).arrayBuffer());
  // Every gzip file starts with these two bytes.
  const body = first === 0x1f && second === 0x8b ? await decompressed(input) : input;
  if (body.size > maxInputBytes) throw new Error(t("file_too_large"));
  const extension = /\.(\w+)(\.gz)?$/.exec(input.name?.toLowerCase() ?? "")?.[1];
  const file = { body, type: tableTypes[extension] ?? "application/octet-stream" };
  const start = (await body.slice(0, 1 << 16).text()).trimStart();
  // Send as a file whatever cannot be a JSON document in UTF-8: text that does not start with `{` or `[` (a URL list or
  // a table), data with NUL bytes (such as UTF-16), and a file whose extension marks it as NDJSON.
  if (!/^[{[]/.test(start) || start.includes("\0") || ["ndjson", "jsonl"].includes(extension)) return file;

  const content = (await body.text()).trim();
  // Null unless the entire input is one JSON value, so null for NDJSON with several lines.
  const json = parsed(content);
  // The first record: an array's first element, or else the first line. Null if that line alone is not valid JSON.
  const row = Array.isArray(json) ? json[0] : parsed(content.split("\n", 1)[0]);
  // Two more shapes are sent as a file:
  // - URLs (`hasURL`): `["http://a", …]`, `[{"url":…}, …]`, or one `{"url":…}` per line.
  // - NDJSON tasks (the second condition): one `{"task":…}` per line, even if there is only one line.
  if (hasURL(row) || (row?.task && !Array.isArray(json))) return file;
  // Everything else is sent as a JSON document. `list` is the text of the array to wrap in `{"tasks":…}`:
  // - For an array, such as `[{"task":…}, …]`, it is the input itself.
  // - For a single `{"task":…}` that spans several lines, it is the input in brackets.
  // - For other input, it is falsy and nothing is wrapped. That covers a complete `{"tasks":[…]}` document, and invalid
  //   JSON, which the coordinator rejects.
  // The original text is used instead of reserializing `json`, because JavaScript would round large integers.
  const list = Array.isArray(json) ? content : json?.task && !json.tasks && `[${content}]`;
  return { body: list ? `{"tasks":${list}}` : content, type: "application/json" };
}

/**
 * Whether a record supplies a URL to fetch: it is a string, or an object with a `url`, `link` or `href` field in any
 * letter case. An object with `task` is a task, and one with `tasks` is a complete document, so neither counts.
 */
const hasURL = row => typeof row === "string"
  || (!row?.task && !row?.tasks && Object.keys(row ?? {}).some(name => /^(url|link|href)$/i.test(name)));

/** Decompresses a gzip file. Stops just past the size limit, because a small file can expand a thousandfold. */
async function decompressed(file) {
  const reader = file.stream().pipeThrough(new DecompressionStream("gzip")).getReader();
  const chunks = [];
  for (let size = 0; size <= maxInputBytes;) {
    const { value, done } = await reader.read().catch(() => Promise.reject(new Error(t("bad_gzip"))));
    if (done) break;
    chunks.push(value);
    size += value.length;
  }
  return new Blob(chunks);
}
