// Charts of a cluster member's throughput, CPU, memory and disks. The coordinator keeps no history, so the page
// collects the samples.
import { rateScale, roundScale, timeChart } from "./canvas.js";
import { h, list, show, text } from "./dom.js";
import { bytes, cores, rate } from "./format.js";
import { t } from "./texts.js";

/** Members take a sample every five seconds. */
const period = 5000;
const maxSamples = 60;
const coreScale = highest => roundScale(highest, String);
/** A member that is throttled by its quota reaches the top of its chart. */
const quotaScale = quota => () => ({ top: quota, labels: [String(quota), String(quota / 2), "0"] });
const byteScale = highest => roundScale(Math.max(1000, highest), value => bytes(value).replace(".0", ""));

export function resourceCharts(context) {
  const charts = h("div.resources");
  const node = h("section", { hidden: true }, charts, h("p.soft.small", t("history_note")));

  function makeChart({ title, scale }) {
    const samples = new Map();
    const chart = timeChart(context, title, () => series(samples), scale);
    const now = h("strong.figure");
    const made = h("div", h("div.heading", h("h2", title), now), chart.node);
    made.add = ({ value, words }) => {
      if (value !== null) samples.set(currentSlot(), value);
      for (const slot of samples.keys()) if (slot <= currentSlot() - maxSamples) samples.delete(slot);
      text(now, words);
      chart.paint();
    };
    return made;
  }

  /** A chart stays after its metric is no longer reported, because the minutes before a crash may explain the crash. */
  const known = new Map();
  function update(member) {
    for (const [title, metric] of known) known.set(title, { ...metric, value: null, words: "–" });
    for (const metric of metricsOf(member)) known.set(metric.title, metric);
    show(node, known.size > 0);
    list(charts, [...known.values()], metric => metric.title, makeChart, (chart, metric) => chart.add(metric));
  }
  return { node, update };
}

const currentSlot = () => Math.floor(performance.now() / period);

/** Returns the samples in order, with null for gaps. Gaps occur because a hidden tab does not poll. */
function series(samples) {
  const first = currentSlot() - maxSamples + 1;
  return Array.from({ length: maxSamples }, (_, index) => samples.get(first + index) ?? null);
}

function metricsOf({ rate_per_s: speed, resources }) {
  const throughput = { title: t("throughput"), value: speed, words: rate(speed), scale: rateScale };
  const metrics = speed === undefined ? [] : [throughput];
  if (!resources) return metrics;
  const { memory_bytes: used, memory_limit_bytes: total, stores } = resources;
  const size = (title, value, whole) =>
    ({ title, value, words: t("part_of", { part: bytes(value), whole: bytes(whole) }), scale: byteScale });
  return [
    ...metrics,
    cpuMetric(resources),
    size(t("memory"), used, total),
    ...Object.entries(stores).map(([name, disk]) => size(t("store_free", { name }), disk.free_bytes, disk.total_bytes)),
  ];
}

/**
 * The CPU quota is the limit only if it does not exceed the member's cores. Samples are clamped to the quota, because a
 * sample that covers a partial quota period can exceed it.
 */
function cpuMetric({ cpu, cpu_limit: limit, cpu_quota: quota }) {
  const isBound = quota <= limit;
  return {
    title: t("cpu"),
    value: isBound ? Math.min(cpu, quota) : cpu,
    words: t("cores_of", { part: cores(cpu), whole: isBound ? quota : limit }),
    scale: isBound ? quotaScale(quota) : coreScale,
  };
}
