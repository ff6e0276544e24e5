// Formats numbers, sizes and times for display, in the browser's language.
import { isChinese, t } from "./texts.js";

const integerFormat = new Intl.NumberFormat("en-US", { maximumFractionDigits: 0 });
const decimalFormat = new Intl.NumberFormat("en-US", { minimumFractionDigits: 1, maximumFractionDigits: 1 });
const clock = new Intl.DateTimeFormat("en-GB", { hour: "2-digit", minute: "2-digit", second: "2-digit" });
const day = new Intl.DateTimeFormat(isChinese ? "zh-CN" : "en-GB", { day: "numeric", month: "short" });

export const count = value => (value === null || value === undefined ? "–" : integerFormat.format(value));
export const tasks = value => t(value === 1 ? "one_task" : "n_tasks", { n: count(value) });

export function rate(value) {
  if (value === null || value === undefined) return "–";
  return (value >= 100 || Number.isInteger(value) ? integerFormat : decimalFormat).format(value) + "/s";
}

/** Formats a percentage. Rounding never produces 0 or 100; those appear only when exact. */
export function share(part, total) {
  if (!total) return "–";
  const percent = (part / total) * 100;
  if (percent === 0 || percent === 100) return percent + " %";
  return decimalFormat.format(Math.min(99.9, Math.max(0.1, percent))) + " %";
}

/** Formats a size in decimal units, as the CLI does. */
export function bytes(value) {
  if (value === null || value === undefined) return "–";
  const units = ["B", "kB", "MB", "GB", "TB"];
  const power = Math.min(units.length - 1, Math.floor(Math.log10(Math.max(1, value)) / 3));
  return `${(power ? decimalFormat : integerFormat).format(value / 1000 ** power)} ${units[power]}`;
}

export const cores = value => (value === null || value === undefined ? "–" : value.toFixed(2));

export function milliseconds(value) {
  if (value === null || value === undefined) return "–";
  if (value < 10) return (value < 0.05 ? "0" : decimalFormat.format(value)) + " ms";
  if (value < 1000) return integerFormat.format(value) + " ms";
  return span(value / 1000);
}

/** Formats a duration, such as 0.4 s, 58 s, 13 min, 3.2 h or 4 days. */
export function span(seconds) {
  if (seconds === null || seconds === undefined) return "–";
  if (seconds < 10 && !Number.isInteger(seconds)) return t("seconds", { n: decimalFormat.format(seconds) });
  if (seconds < 100) return t("seconds", { n: integerFormat.format(seconds) });
  if (seconds < 100 * 60) return t("minutes", { n: integerFormat.format(seconds / 60) });
  if (seconds < 48 * 3600) return t("hours", { n: decimalFormat.format(seconds / 3600) });
  return t("days", { n: integerFormat.format(seconds / 86400) });
}

/** Formats the time elapsed since a timestamp, rounded to seconds because tenths would change too fast to read. */
export const since = text => span(Math.max(0, Math.round((Date.now() - Date.parse(text)) / 1000)));

export const clockTime = text => clock.format(new Date(text));

/** Formats the time of day, with the date unless that is today. */
export function time(text) {
  const date = new Date(text);
  if (Number.isNaN(date.getTime())) return "–";
  const isToday = date.toDateString() === new Date().toDateString();
  return isToday ? clock.format(date) : `${day.format(date)}, ${clock.format(date)}`;
}

/** Formats a rate and concurrency limit, such as `5/s, 2 concurrent`. */
export function limit(value) {
  if (!value || (!value.rate_per_s && !value.concurrency && !value.auto)) return t("no_limit");
  const concurrency = value.concurrency && t("at_a_time", { n: count(value.concurrency) });
  return [value.auto && t("auto_limit"), value.rate_per_s && rate(value.rate_per_s), concurrency]
    .filter(Boolean).join(", ");
}
