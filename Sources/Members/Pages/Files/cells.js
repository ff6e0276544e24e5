// A grid with one tile per node. A tile's color shows the node's state or problem, and its opacity shows the load.
// Each entry of `live.nodes` is `[slot, state, load, lag]`: the node's index in the arrays of `live`, an index into
// `nodeStates`, the percentage of its capacity in use, and its event loop lag in milliseconds.
import { canvas, color } from "./canvas.js";
import { path } from "./api.js";
import { h, list, text } from "./dom.js";
import { bytes, cores, count, milliseconds, rate } from "./format.js";
import { live, nodeStates } from "./live.js";
import { shortened, textWidth } from "./names.js";
import { t } from "./texts.js";

/** The symbol for each node state and for each severity of a live node's problem, in legend order. */
const symbols = { alive: "", warning: "!", error: "!", slow: "~", draining: "–", suspect: "?", dead: "×", left: "" };
const severities = ["alive", "warning", "error"];
const title = condition => t(condition === "warning" || condition === "error" ? "with_" + condition : condition);
/** Tiles show names only if the cluster has at most this many nodes. */
const maxNamedNodes = 60;
const font = "500 12.5px system-ui, sans-serif";
/** The pixels that padding and the symbol take from the first line of a named tile. */
const reserved = 28;

/** Computes the layout. Named tiles are as wide as the names, at least two per row; other tiles are small squares. */
function grid(width) {
  const amount = live.nodes.length;
  const isNamed = amount <= maxNamedNodes;
  const gap = isNamed ? 6 : 3;
  const fitting = () => Math.min(Math.max(216, widestName() + reserved), 300, Math.floor((width - gap) / 2));
  // Sizes are in pixels. A named tile aims for 216 to 300; a square is 20, or 13 if there are more than 300 nodes.
  const minWidth = isNamed ? fitting() : amount <= 300 ? 20 : 13;
  const columns = Math.max(1, Math.floor((width + gap) / (minWidth + gap)));
  const wide = isNamed ? Math.min(Math.max(240, minWidth), (width + gap) / columns - gap) : minWidth;
  return { columns, gap, wide, tall: isNamed ? 48 : minWidth, isNamed };
}

const widestName = () => Math.ceil(Math.max(0, ...live.names.map(name => textWidth(name ?? "", font))));

export function nodeCells(context) {
  let shape = grid(300);
  const box = slot => {
    const { columns, gap, wide, tall } = shape;
    return [(slot % columns) * (wide + gap), Math.floor(slot / columns) * (tall + gap), wide, tall];
  };
  const chart = canvas(context, {
    label: t("nodes"),
    height(width) {
      shape = grid(width);
      return Math.max(1, Math.ceil(live.nodes.length / shape.columns)) * (shape.tall + shape.gap) + 2;
    },
    draw(ctx) {
      const fits = name => textWidth(name, font) <= shape.wide - reserved;
      const names = shape.isNamed ? live.names.map(name => shortened(name ?? "", live.names, fits)) : [];
      const fastest = Math.max(1, ...live.usage.filter(Boolean).map(usage => usage.rate ?? 0));
      live.nodes.forEach((node, slot) => node && cell(ctx, node, box(slot), names[slot], fastest));
    },
    cells: {
      hint: "",
      at(x, y) {
        const column = Math.floor(x / (shape.wide + shape.gap));
        const slot = Math.floor(y / (shape.tall + shape.gap)) * shape.columns + column;
        return column < shape.columns && live.nodes[slot] ? slot : null;
      },
      move(slot, dx, dy) {
        if (slot === null) return live.nodes.length ? 0 : null;
        const next = slot + dx + dy * shape.columns;
        return live.nodes[next] ? next : slot;
      },
      box,
      describe: slot => describe(live.nodes[slot]),
      open: slot => context.go(path("nodes", live.names[slot])),
    },
  });
  const legend = h("ul.legend");
  return {
    node: h("div", legend, chart.node),
    update() {
      chart.paint();
      const conditions = live.nodes.filter(Boolean).map(conditionOf);
      const words = Object.keys(symbols).map(state => [state, conditions.filter(other => other === state).length])
        .filter(([, value]) => value > 0);
      chart.name(t("nodes") + ": " + words.map(([state, value]) => `${value} ${title(state)}`).join(", "));
      const make = ([state]) => h("li", h("i.node-" + state, { "aria-hidden": "true" }), h("span"));
      list(legend, words, ([state]) => state, make, (item, [state, value]) =>
        text(item.lastChild, `${count(value)} ${title(state)}`));
    },
  };
}

/** A node's key in `symbols`: its state or, if it is alive (state 0), the severity of its problem, if any. */
const conditionOf = ([slot, state]) => (state === 0 ? severities[live.usage[slot]?.severity ?? 0] : nodeStates[state]);

/** Formats the node's task rate, CPU and memory usage, omitting values that the node does not report. */
function usageTexts(slot) {
  const usage = live.usage[slot] ?? {};
  if (usage.cores === undefined) return usage.rate === undefined ? [] : [rate(usage.rate)];
  const memory = bytes(Math.round(usage.memory / 1e6) * 1e6).replace(".0", "");
  return [rate(usage.rate), `${t("cpu")} ${cores(usage.cores)}`, memory];
}

function describe(node) {
  if (!node) return "";
  const [slot, state, load, lag] = node;
  const words = [live.names[slot], title(conditionOf(node)), ...usageTexts(slot)];
  // States 4 and 5 are "dead" and "left". Such nodes have no current load or lag.
  if (state < 4) words.push(t("load_of", { n: load }), t("lag_of", { time: milliseconds(lag) }));
  return words.join(" · ");
}

/**
 * Draws one tile. `label` is the node's name, or undefined for a small square. `fastest` is the highest task rate of
 * any node.
 */
function cell(ctx, node, [x, y, wide, tall], label, fastest) {
  const [slot, , load] = node;
  const condition = conditionOf(node);
  // A condition that has a symbol needs attention, so its tile is opaque whatever the load.
  const isStrong = symbols[condition] !== "";
  // A node can run thousands of tasks at once, so `load` understates the activity of a node whose tasks are short.
  const activity = Math.min(1, Math.max(load / 100, (live.usage[slot]?.rate ?? 0) / fastest));
  const opacity = label === undefined ? 0.14 + 0.86 * activity : 0.1 + 0.24 * activity;
  ctx.fillStyle = color("panel");
  ctx.beginPath();
  ctx.roundRect(x, y, wide, tall, label === undefined ? 2 : 5);
  ctx.fill();
  ctx.globalAlpha = isStrong ? 1 : condition === "left" ? 0.25 : opacity;
  ctx.fillStyle = color("node-" + condition);
  ctx.fill();
  ctx.globalAlpha = 1;
  ctx.fillStyle = color(isStrong ? "on-strong" : "text");
  ctx.textBaseline = "middle";
  ctx.textAlign = "center";
  ctx.font = `700 ${label === undefined ? Math.round(tall * 0.8) : 14}px system-ui, sans-serif`;
  const center = label === undefined ? [x + wide / 2, y + tall / 2 + 0.5] : [x + wide - 11, y + 15];
  if (isStrong) ctx.fillText(symbols[condition], ...center);
  if (label !== undefined) caption(ctx, label, usageTexts(slot), title(condition), [x, y, wide]);
}

/** Draws the node's name, and below it the statistics that fit, or the state if there are no statistics. */
function caption(ctx, label, texts, state, [x, y, wide]) {
  ctx.textAlign = "start";
  ctx.font = "11.5px system-ui, sans-serif";
  while (texts.length > 1 && ctx.measureText(texts.join(" · ")).width > wide - 12) texts.pop();
  ctx.fillText(texts.join(" · ") || state, x + 8, y + 34);
  ctx.textAlign = "left";
  ctx.font = font;
  ctx.fillText(label, x + 8, y + 15);
}
