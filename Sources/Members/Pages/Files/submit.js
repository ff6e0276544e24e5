// The form that submits a batch, from typed text or from a file.
import { fetchJSON, path } from "./api.js";
import { form } from "./dialog.js";
import { h, show, text } from "./dom.js";
import { submission } from "./input.js";
import { t } from "./texts.js";

/** `first` is the initial text. */
export function submit(go, first = "") {
  const field = h("textarea", {
    name: "tasks", rows: "8", required: true, spellcheck: "false",
    placeholder: "https://shop.example/1\nshop.example/2\n# a comment",
  });
  const name = h("input", { name: "name", maxlength: "200", autocomplete: "off" });
  const rate = h("input", { name: "rate", type: "number", min: "0.00001", max: "1000000", step: "any" });
  const attempts = h("input", { name: "attempts", type: "number", min: "1", max: "1000", value: "1" });
  const file = h("input.hidden", { type: "file", onchange: showFile });
  const chosen = h("span.soft");
  const remove = h("button.quiet", { type: "button", hidden: true, onclick: removeFile }, t("remove_file"));

  /** A file replaces the text. It is not copied into the field, which cannot hold other encodings or many lines. */
  function showFile() {
    const [picked] = file.files;
    field.disabled = Boolean(picked);
    show(remove, Boolean(picked));
    text(chosen, picked?.name);
    name.placeholder = picked?.name ?? "";
  }
  function removeFile() {
    file.value = "";
    showFile();
  }

  field.value = first;
  form({
    title: t("submit_batch"),
    body: [
      h("label", t("tasks_field"), field),
      h("div.under", h("span", chosen, remove), h("label.file", file, t("from_file"))),
      h("div.fields",
        h("label", t("name_field"), name),
        h("label", t("rate_each_host"), rate),
        h("label", t("attempts_field"), attempts)),
    ],
    action: t("submit"),
    async send() {
      const query = new URLSearchParams();
      const title = name.value.trim() || name.placeholder;
      if (title) query.set("name", title);
      if (Number(attempts.value) > 1) query.set("attempts", attempts.value);
      if (rate.value) {
        query.set("key", "@host");
        query.set("limit", JSON.stringify({ rate_per_s: Number(rate.value) }));
      }
      const content = await submission(file.files[0] ?? new Blob([field.value]));
      const batch = await fetchJSON(`${path("batches")}?${query}`, { method: "POST", ...content });
      go(path("batches", batch.id));
    },
  }).classList.add("broad");
}
