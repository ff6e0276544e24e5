// The journal's size compared with --keep.
import { bytes, share } from "./format.js";
import { t } from "./texts.js";

/** As in the alert rules for Prometheus. */
const warningShare = 0.8;

function sizes({ running_bytes: running, finished_bytes: finished, limit_bytes: limit }) {
  return { running: bytes(running), finished: bytes(finished), limit: bytes(limit ?? 0), share: share(running, limit) };
}

/** A local cluster has no limit. */
export const storageText = storage => t(storage.limit_bytes ? "storage_limited" : "storage", sizes(storage));

export function storageProblems(storage) {
  if (!(storage?.running_bytes > warningShare * storage?.limit_bytes)) return [];
  return [{ kind: "storage", detail: t("problem_storage", sizes(storage)) }];
}
