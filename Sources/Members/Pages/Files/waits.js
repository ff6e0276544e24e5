// Explains why a batch's tasks are queued: one row per reason, with the task count, the expected end and the remedy.
import { fetchJSON, path } from "./api.js";
import { button, changeLimit } from "./dialog.js";
import { h, list, show, text } from "./dom.js";
import { count, limit, span, time } from "./format.js";
import { reasons } from "./sum.js";
import { t } from "./texts.js";

/** `mayChange(batch)` returns whether the user may change a limit. A saved (offline) report passes only `id`. */
export function waits(id, refresh = null, mayChange = () => false) {
  const rows = h("ul.reasons");
  let keyLimit = null; // The rate or concurrency limit that delays the batch's last queued task, if known.
  let isLoading = false;

  function make(reason) {
    const made = h("li", h("strong.figure"), h("p"), h("div.actions"));
    if (reason === "limit" && refresh) {
      made.lastChild.append(button(t("change_limit"), () => {
        if (!keyLimit) throw new Error(t("limit_unknown"));
        changeLimit({ key: keyLimit.key, allowed: keyLimit, batch: id, done: refresh });
      }));
    }
    return made;
  }

  async function loadLimit(batch) {
    if (isLoading || !refresh || batch.last_in_line === undefined) return;
    isLoading = true;
    try {
      const response = await fetchJSON(path("batches", id, "tasks", batch.last_in_line));
      keyLimit = response.limit ?? null;
    } catch {
      keyLimit = null; // The task may have finished in the meantime.
    } finally {
      isLoading = false;
    }
  }

  function sentence(reason, batch) {
    if (reason === "capacity" && batch.storage_full) return t("why_storage");
    if (reason === "limit" && keyLimit) {
      const end = keyLimit.eta_s ? t("about", { time: span(keyLimit.eta_s) }) : "";
      return t("why_limit_last", { key: keyLimit.key, limit: limit(keyLimit), end });
    }
    if (batch.unreachable_nodes && ["task_type", "where"].includes(reason)) {
      const [{ node, cause }] = batch.unreachable_nodes;
      return t("why_unreachable", { node, cause });
    }
    const until = batch.until && batch.waiting_for === reason ? t("until", { time: time(batch.until) }) : "";
    const types = batch.missing_task_types?.join(", ") ?? "";
    const words = t("why_" + reason, { until, types });
    return batch.detail && batch.waiting_for === reason ? `${words} ${batch.detail}` : words;
  }

  function update(batch) {
    loadLimit(batch);
    const held = reasons.filter(reason => batch.waiting?.[reason] > 0)
      .sort((a, b) => batch.waiting[b] - batch.waiting[a]);
    list(rows, held, reason => reason, make, (item, reason) => {
      text(item.firstChild, count(batch.waiting[reason]));
      text(item.children[1], sentence(reason, batch));
      show(item.lastChild, mayChange(batch));
    });
    show(rows, held.length > 0);
    return held.length > 0;
  }
  return { node: rows, update };
}
