// Filters and cursor pagination for a list. Both are kept in the browser's history, so that Back restores the page.
import { h, text } from "./dom.js";
import { t } from "./texts.js";

export const pageSize = 50;
const debounceDelay = 250;

/**
 * `filters` maps query parameter names to form fields. `load({ cursor, signal, report })` renders one page and returns
 * `{ next, note }`. `next` is the next page's cursor, or null. `note` returns the status line; it is a function because
 * totals may grow while the page stays the same. `report` shows a status line during the load.
 */
export function paging(context, filters, load) {
  const query = new URLSearchParams(location.search);
  /** The cursor at which each visited page starts. The last entry is the current page. */
  let cursors = history.state?.cursors ?? [null];
  let nextCursor = null;
  let pending = null;
  let note = null;
  let typing = 0;
  const status = h("span.soft.note", { role: "status" });
  const back = h("button.quiet", { type: "button", onclick: () => goToPage(cursors.slice(0, -1)) }, t("previous"));
  const next = h("button.quiet", { type: "button", onclick: () => goToPage([...cursors, nextCursor]) }, t("next"));
  back.disabled = next.disabled = true;

  async function reload() {
    pending?.abort();
    const { signal } = (pending = new AbortController());
    back.disabled = cursors.length === 1;
    try {
      const page = await load({ cursor: cursors.at(-1), signal, report: words => text(status, words) });
      if (signal.aborted) return;
      nextCursor = page.next;
      note = page.note;
      updateNote();
      status.classList.remove("bad");
    } catch (error) {
      if (signal.aborted) return;
      nextCursor = note = null;
      text(status, error.message).classList.add("bad");
    }
    next.disabled = nextCursor === null;
    pending = null;
  }

  function updateNote() {
    if (note) text(status, cursors.length > 1 ? `${t("page_n", { n: cursors.length })} · ${note()}` : note());
  }

  function goToPage(to) {
    cursors = to;
    nextCursor = note = null;
    next.disabled = true;
    const chosen = new URLSearchParams(Object.entries(filters).map(([name, field]) => [name, field.value.trim()])
      .filter(([, value]) => value));
    history.replaceState({ cursors }, "", location.pathname + (String(chosen) && `?${chosen}`));
    text(status, t("loading"));
    reload();
  }

  for (const [name, field] of Object.entries(filters)) {
    field.value = query.get(name) ?? "";
    const isMenu = field.tagName === "SELECT";
    field.addEventListener(isMenu ? "change" : "input", () => {
      clearTimeout(typing);
      typing = setTimeout(() => goToPage([null]), isMenu ? 0 : debounceDelay);
    });
  }
  context.atEnd(() => {
    clearTimeout(typing);
    pending?.abort();
  });
  return {
    node: h("div.heading.filters", Object.values(filters), status, h("div.pager", back, next)),
    reload,
    updateNote,
    isLoading: () => pending !== null,
    isLastPage: () => nextCursor === null,
  };
}

export const searchField = label => h("input", { type: "search", "aria-label": label, placeholder: label });

/** A drop-down of API values with translated labels. Its first option, labeled `all`, disables the filter. */
export function menu(label, all, values, prefix = "") {
  const options = values.map(value => h("option", { value }, t(prefix + value)));
  return h("select", { "aria-label": label }, h("option", { value: "" }, all), options);
}
