// Formats the journal's size and its limit, which the coordinator's `--keep` flag sets.
import { bytes } from "./format.js";
import { t } from "./texts.js";

/** A local cluster has no limit. */
export function storageText({ running_bytes: running, finished_bytes: finished, limit_bytes: limit }) {
  const sizes = { running: bytes(running), finished: bytes(finished), limit: bytes(limit) };
  return t(limit ? "storage_limited" : "storage", sizes);
}
