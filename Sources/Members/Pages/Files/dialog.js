// Modal forms, confirmation dialogs, action buttons, and the notices that report an action's outcome.
import { fetchJSON, path } from "./api.js";
import { h, show, text } from "./dom.js";
import { tasks } from "./format.js";
import { t } from "./texts.js";

export const notices = h("div.notices", { role: "status", "aria-live": "polite" });

export function notice(message, isError = false) {
  const node = h("p" + (isError ? ".bad" : ""), message);
  notices.replaceChildren(node);
  setTimeout(() => node.remove(), isError ? 12000 : 5000);
}

/** A banner for a view whose request failed. `setError(error)` shows it, and `setError(null)` hides it. */
export function errorBanner() {
  const words = h("span");
  const node = h("p.trouble", { role: "alert", hidden: true }, words, " ", h("a", { href: path() }, t("to_overview")));
  return { node, setError: error => text(words, error?.message) && show(node, Boolean(error)) };
}

/** Opens a modal form. If `send` throws, the dialog stays open and shows the error below the form. */
export function form({ title, body, action, isDestructive = false, send }) {
  const problem = h("p.problem", { role: "alert" });
  const submitButton = h("button" + (isDestructive ? ".grave" : ".first"), { type: "submit" }, action);
  const close = h("button", { type: "button", onclick: () => dialog.close() }, t("back"));
  const content = h("form", h("h2", { id: "title" }, title), body, problem, h("div.actions", close, submitButton));
  const dialog = h("dialog", { "aria-labelledby": "title" }, content);
  content.addEventListener("submit", async event => {
    event.preventDefault();
    if (submitButton.disabled) return;
    submitButton.disabled = true;
    text(problem, "");
    try {
      await send();
      dialog.close();
    } catch (error) {
      text(problem, error.message);
    } finally {
      submitButton.disabled = false;
    }
  });
  dialog.addEventListener("close", () => dialog.remove());
  document.body.append(dialog);
  dialog.showModal();
  return dialog;
}

/**
 * Calls `send` with the query parameter `safe`, after asking for confirmation if a task could be sent twice. `counts`
 * is from a `retryable` route. With `safe`, the coordinator refuses such a task that has failed since.
 */
export function confirmRerun(counts, send) {
  // `in_doubt` counts dead letters that may have been retried already, without a record in the journal.
  const risky = Math.max(counts.may_have_executed, counts.in_doubt);
  if (risky === 0) return send(true);
  const title = t("rerun_sure", { tasks: tasks(counts.tasks) });
  const body = h("p", t("rerun_help", { tasks: tasks(risky) }));
  form({ title, body, action: t("rerun_anyway"), isDestructive: true, send: () => send(false) });
}

/** A button that ignores clicks while `act` is running. If `act` returns a string, that is shown as a notice. */
export function button(name, act, classes = "") {
  const node = h("button" + classes, { type: "button" }, name);
  node.addEventListener("click", async () => {
    if (node.getAttribute("aria-busy")) return;
    node.setAttribute("aria-busy", "true");
    try {
      const message = await act();
      if (typeof message === "string") notice(message);
    } catch (error) {
      notice(error.message, true);
    } finally {
      node.removeAttribute("aria-busy");
    }
  });
  return node;
}

export function copyButton(name, getText) {
  return button(name, async () => {
    await copy(getText());
    return t("copied");
  }, ".quiet");
}

async function copy(content) {
  // The Clipboard API is available only over HTTPS or on localhost.
  if (navigator.clipboard) return navigator.clipboard.writeText(content);
  const area = h("textarea.hidden", { readonly: true });
  area.value = content;
  document.body.append(area);
  area.select();
  const isDone = document.execCommand("copy");
  area.remove();
  if (!isDone) throw new Error(t("not_copied"));
}

/**
 * Opens a form that changes the rate and concurrency limits of `key` (a group of tasks, usually those for one host).
 * The new limits apply to the batch's tasks that have not been sent yet.
 */
export function changeLimit({ key, allowed, batch, done }) {
  const rate = h("input", { type: "number", min: "0.00001", max: "1000000", step: "any", name: "rate" });
  const concurrency = h("input", { type: "number", min: "1", step: "1", name: "concurrency" });
  const auto = h("input", { type: "checkbox", name: "auto" });
  auto.checked = Boolean(allowed?.auto);
  rate.value = allowed?.rate_per_s ?? "";
  concurrency.value = allowed?.concurrency ?? "";
  form({
    title: t("limit_of", { key }),
    body: [
      h("div.fields",
        h("label", t("rate_field"), rate),
        h("label", t("concurrency_field"), concurrency)),
      h("label.toggle", auto, t("auto_field")),
      h("p.soft", t("limit_help")),
    ],
    action: t("change_limit"),
    send: async () => {
      const next = auto.checked ? { auto: true, outage_timeout_s: allowed?.outage_timeout_s } : {};
      if (rate.value) next.rate_per_s = Number(rate.value);
      if (concurrency.value) next.concurrency = Number(concurrency.value);
      const limits = { [key]: Object.keys(next).length ? next : null };
      await fetchJSON(path("batches", batch), { method: "PATCH", body: { limits } });
      notice(t("limit_changed", { key }));
      done?.();
    },
  });
}
