// A batch's activity charts: a bar chart of task outcomes, and below it a latency heat map with one row per host. Each
// column covers a few seconds. Marks flag events, such as a node's death or a pause.
import { axis, canvas, color, gridLines, rateScale } from "./canvas.js";
import { h, list, show, text } from "./dom.js";
import { clockTime, count, milliseconds, share, time } from "./format.js";
import { nameFitter } from "./names.js";
import { outcomes } from "./sum.js";
import { t } from "./texts.js";

const rowHeight = 20;
/** The pixels above the bars that are reserved for the dots on top of the event marks. */
const headroom = 18;
const finalOutcomes = outcomes.slice(0, 4);

/** Some tasks have neither a host nor a rate limit key. */
const nameOf = host => host?.host ?? t("no_host_named");

/** Maps a latency in milliseconds to a logarithmic scale from 0 (1 ms or less) to 1 (100 s or more). */
const depth = value => Math.min(1, Math.max(0, Math.log10(Math.max(value, 1)) / 5));

function heatColor(value) {
  // The style sheet defines five colors, `--heat-0` to `--heat-4`. Blend the two that are nearest to the latency.
  const position = depth(value) * 4;
  const step = Math.min(3, Math.floor(position));
  return `color-mix(in oklab, ${color("heat-" + (step + 1))} ${(position - step) * 100}%, ${color("heat-" + step)})`;
}

export function activity(context) {
  // The response to `GET /batches/{id}/activity`. It covers `columns` intervals of `column_s` seconds, ending at
  // `until`. An entry of `outcomes` is `[column, ok, error, cancelled, unknown]`, with a task count for each status. An
  // entry of a host's `cells` is `[column, p50, p90, count, failures]`, with latencies in milliseconds.
  let data = { column_s: 10, columns: 90, until: null, hosts: [], outcomes: [], marks: [] };
  // The first visible column, and the number of tasks in a bar of full height.
  let first = 0;
  let top = 1;
  const columns = () => data.columns - first;
  const x = (column, width) => ((column - first) * width) / columns();
  const timeOf = column =>
    new Date(Date.parse(data.until) - (data.columns - column) * data.column_s * 1000).toISOString();

  const outcomeChart = canvas(context, {
    label: t("outcomes_chart"),
    height: () => 92,
    draw: (ctx, width, height) => drawOutcomes(ctx, width, height, data, top, column => x(column, width), columns()),
    cells: {
      hint: "",
      at: px => columnAt(px, outcomeChart),
      move: (column, dx) => clamp(column === null ? data.columns - 1 : column + dx),
      box: column => [x(column, outcomeChart.node.clientWidth), 18, outcomeChart.node.clientWidth / columns(), 73],
      describe: column => outcomeWords(column),
    },
  });
  // A heat map cell is encoded as row * 1000 + column.
  const heatMap = canvas(context, {
    label: t("heat_chart"),
    height: () => Math.max(1, data.hosts.length) * rowHeight,
    draw: (ctx, width) => drawHosts(ctx, width, data, column => x(column, width), columns()),
    cells: {
      hint: "",
      at(px, py) {
        const line = Math.floor(py / rowHeight);
        const column = columnAt(px, heatMap);
        return column !== null && data.hosts[line] ? line * 1000 + column : null;
      },
      move(cell, dx, dy) {
        if (!data.hosts.length) return null;
        const [line, column] = cell === null ? [0, data.columns - 1] : [Math.floor(cell / 1000), cell % 1000];
        return Math.min(data.hosts.length - 1, Math.max(0, line + dy)) * 1000 + clamp(column + dx);
      },
      box(cell) {
        const wide = heatMap.node.clientWidth;
        return [x(cell % 1000, wide), Math.floor(cell / 1000) * rowHeight + 1, wide / columns(), rowHeight - 3];
      },
      describe: cell => hostWords(data.hosts[Math.floor(cell / 1000)], cell % 1000),
    },
  });
  const clamp = column => Math.min(data.columns - 1, Math.max(first, column));
  const columnAt = (px, chart) => {
    const column = first + Math.floor((px / chart.node.clientWidth) * columns());
    return column >= first && column < data.columns ? column : null;
  };

  function outcomeWords(column) {
    const found = data.outcomes.find(entry => entry[0] === column);
    const words = found
      ? finalOutcomes.map((name, index) => [found[index + 1], t(name)]).filter(([value]) => value)
      : [];
    const summary = words.map(([value, name]) => `${count(value)} ${name}`).join(", ");
    return `${time(timeOf(column))} · ${summary || t("nothing_ended")}`;
  }
  function hostWords(host, column) {
    const cell = host?.cells.find(entry => entry[0] === column);
    const when = `${nameOf(host)} · ${time(timeOf(column))}`;
    if (!cell) return `${when} · ${t("nothing_sent")}`;
    const [, p50, p90, amount, failures] = cell;
    const failed = failures ? ` · ${t("failed_share", { share: share(failures, amount) })}` : "";
    return `${when} · ${count(amount)} · p50 ${milliseconds(p50)} · p90 ${milliseconds(p90)}${failed}`;
  }

  const names = h("ol.hosts");
  const others = h("p.soft.others");
  const marks = h("ul.marks");
  const [rates, times, hostTimes] = [axis("y"), axis("x"), axis("x")];
  const scale = h("div.scale", { "aria-hidden": "true" },
    h("span", `${t("p90_latency")} 1 ms`, h("i"), "100 s"),
    h("span", h("span.line"), t("share_failed")), h("span", h("span.none"), t("nothing_sent")));
  const node = h("div.activity",
    h("div.side", h("span", t("finished_tasks")), rates.node), outcomeChart.node, times.node, marks,
    h("div.names", names), heatMap.node,
    hostTimes.node, scale, others);
  const fitHosts = nameFitter(context, names, "li");

  function update(next) {
    data = next;
    const all = [data.outcomes, ...data.hosts.map(host => host.cells)].flatMap(cells => cells.map(cell => cell[0]));
    // Skip leading empty columns, so that a short batch also fills the chart's width, but show at least 12 columns.
    first = Math.max(0, Math.min(data.columns - 12, Math.min(...all) - 1));
    const make = host => h("li", { title: nameOf(host) }, nameOf(host));
    list(names, data.hosts, (host, index) => `${nameOf(host)} ${index}`, make);
    fitHosts();
    text(others, data.other_hosts ? t("other_hosts", { n: count(data.other_hosts) }) : "");
    list(marks, data.marks.slice(-4), mark => mark.at + mark.kind + (mark.node ?? ""), mark => h("li",
      h("time", time(mark.at)), " ", t("mark_" + mark.kind, { node: mark.node ?? "" })));
    show(marks, data.marks.length > 0);
    const labels = [0, 1, 2, 3, 4].map(quarter => clockTime(timeOf(first + (columns() * quarter) / 4)));
    times.update(labels);
    hostTimes.update(labels);
    const sums = data.outcomes.map(entry => entry.slice(1).reduce((sum, value) => sum + value, 0));
    const range = rateScale(Math.max(0, ...sums) / data.column_s);
    top = range.top * data.column_s;
    rates.update(range.labels);
    outcomeChart.paint();
    heatMap.paint();
    return all.length > 0;
  }
  return { node, update };
}

/** `top` is the number of tasks in a bar of full height. */
function drawOutcomes(ctx, width, height, data, top, x, columns) {
  const plotHeight = height - 1 - headroom;
  const gap = width / columns > 4 ? 1 : 0;
  gridLines(ctx, width, headroom, height - 1);
  for (const [column, ...values] of data.outcomes) {
    let y = height - 1;
    values.forEach((value, index) => {
      if (!value) return;
      // The minimum height keeps a single failure among thousands of tasks visible.
      const tall = Math.max(index ? 2 : 1, (value / top) * plotHeight);
      ctx.fillStyle = color("fill-" + finalOutcomes[index]);
      ctx.fillRect(x(column), y - tall, width / columns - gap, tall);
      y -= tall;
    });
  }
  const start = Date.parse(data.until) - data.columns * data.column_s * 1000;
  for (const mark of data.marks) {
    const position = x((Date.parse(mark.at) - start) / 1000 / data.column_s);
    if (position < 0 || position > width) continue;
    ctx.fillStyle = color(mark.kind === "node_died" ? "error" : "text");
    ctx.fillRect(Math.round(position), 6, 1, height - 6);
    ctx.beginPath();
    ctx.arc(Math.round(position) + 0.5, 6, 3.5, 0, 7);
    ctx.fill();
  }
}

function drawHosts(ctx, width, data, x, columns) {
  const wide = width / columns;
  const gap = wide > 4 ? 1 : 0;
  data.hosts.forEach((host, line) => {
    const y = line * rowHeight + 1;
    ctx.fillStyle = color("panel");
    ctx.fillRect(0, y, width, rowHeight - 3);
    for (const [column, , p90] of host.cells) {
      ctx.fillStyle = heatColor(p90);
      ctx.fillRect(x(column), y, wide - gap, rowHeight - 3);
    }
    ctx.fillStyle = color("error");
    // A thin line marks failures. The larger the share that failed, the higher the line is in its cell.
    for (const [column, , , amount, failures] of host.cells) {
      if (!failures) continue;
      const tall = Math.max(2, (failures / amount) * (rowHeight - 3));
      ctx.fillRect(x(column), y + rowHeight - 3 - tall, wide - gap, 2);
    }
  });
}
