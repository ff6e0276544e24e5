// Reads an NDJSON response line by line in bounded memory, however long the response or a line is.
/* global TextDecoderStream */
import { networkFailed, request } from "./api.js";

/** A line is truncated after about this many characters, because a result can be as large as 64 MiB. */
const maxLineLength = 1 << 20;

/**
 * Calls `onLines(lines, size)` with the complete lines of each chunk and the number of characters read so far. Cancels
 * the request as soon as `onLines` returns false. Returns whether the response was read to its end.
 */
export async function readLines(address, signal, onLines) {
  const response = await request(address, { signal, cache: "no-store" });
  const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
  let partial = "";
  let size = 0;
  for (;;) {
    const { value, done } = await reader.read().catch(networkFailed);
    signal.throwIfAborted();
    if (done) return true;
    size += value.length;
    const lines = value.split("\n");
    lines[0] = partial.length < maxLineLength ? partial + lines[0] : partial;
    partial = lines.pop();
    if (lines.length && !onLines(lines, size)) {
      reader.cancel().catch(() => {});
      return false;
    }
  }
}
