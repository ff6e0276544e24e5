// Turns what the user typed or chose into the body of `POST /batches`. The coordinator reads URL lists, tables and
// NDJSON with the code of `ignareo submit`, so this file only recognizes JSON documents and gzip.
/* global DecompressionStream */
import { parsed } from "./api.js";
import { t } from "./texts.js";

/** The coordinator's limit for a file or a JSON document. */
const maxInputBytes = 64 << 20;
const tableTypes = { csv: "text/csv", tsv: "text/tab-separated-values", tab: "text/tab-separated-values" };

/** `{ body, type }` for a Blob or File. Its bytes are not decoded: the coordinator detects the encoding. */
export async function submission(input) {
  const [first, second] = new Uint8Array(await input.slice(0, 2).arrayBuffer());
  const body = first === 0x1f && second === 0x8b ? await decompressed(input) : input;
  if (body.size > maxInputBytes) throw new Error(t("file_too_large"));
  const extension = /\.(\w+)(\.gz)?$/.exec(input.name?.toLowerCase() ?? "")?.[1];
  const file = { body, type: tableTypes[extension] ?? "application/octet-stream" };
  const start = (await body.slice(0, 1 << 16).text()).trimStart();
  if (!/^[{[]/.test(start) || start.includes("\0") || ["ndjson", "jsonl"].includes(extension)) return file;

  const content = (await body.text()).trim();
  const json = parsed(content);
  const row = Array.isArray(json) ? json[0] : parsed(content.split("\n", 1)[0]);
  if (hasURL(row) || (row?.task && !Array.isArray(json))) return file;
  // Send the original text instead of reserializing it, because JavaScript would round large integers.
  const list = Array.isArray(json) ? content : json?.task && !json.tasks && `[${content}]`;
  return { body: list ? `{"tasks":${list}}` : content, type: "application/json" };
}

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
