// One cell a node: its colour is the state, its depth the load.
import { canvas, colour } from "./canvas.js";
import { path } from "./api.js";
import { h, list, text } from "./dom.js";
import { count, milliseconds } from "./format.js";
import { live, nodeCounts, nodeStates } from "./live.js";
import { t } from "./texts.js";

const signs = ["", "~", "–", "?", "×", ""];
const named = 60;
const font = "500 12.5px system-ui, sans-serif";
/** The part of a named cell that its padding and its load take. */
const reserved = 62;
const ruler = document.createElement("canvas").getContext("2d");

/** A few nodes get cells as wide as their names, at least two in a row; a thousand are small squares. */
function grid(width) {
  const amount = live.nodes.length;
  const isNamed = amount <= named;
  const gap = isNamed ? 6 : 3;
  const fitting = () => Math.max(132, Math.min(widestName() + reserved, 300, Math.floor((width - gap) / 2)));
  const least = isNamed ? fitting() : amount <= 300 ? 20 : 13;
  const columns = Math.max(1, Math.floor((width + gap) / (least + gap)));
  const wide = isNamed ? Math.min(Math.max(200, least), (width + gap) / columns - gap) : least;
  return { columns, gap, wide, tall: isNamed ? 34 : least, isNamed };
}

function widestName() {
  ruler.font = font;
  return Math.ceil(Math.max(0, ...live.names.map(name => ruler.measureText(name ?? "").width)));
}

export function nodeCells(context) {
  let shape = grid(300);
  const box = place => {
    const { columns, gap, wide, tall } = shape;
    return [(place % columns) * (wide + gap), Math.floor(place / columns) * (tall + gap), wide, tall];
  };
  const chart = canvas(context, {
    label: t("nodes"),
    height(width) {
      shape = grid(width);
      return Math.max(1, Math.ceil(live.nodes.length / shape.columns)) * (shape.tall + shape.gap) + 2;
    },
    draw(pen) {
      ruler.font = font;
      const fits = name => ruler.measureText(name).width <= shape.wide - reserved;
      const names = shape.isNamed ? live.names.map(name => shortened(name ?? "", fits)) : [];
      live.nodes.forEach((node, place) => node && cell(pen, node, box(place), names[place]));
    },
    cells: {
      hint: "",
      at(x, y) {
        const column = Math.floor(x / (shape.wide + shape.gap));
        const place = Math.floor(y / (shape.tall + shape.gap)) * shape.columns + column;
        return column < shape.columns && live.nodes[place] ? place : null;
      },
      move(place, dx, dy) {
        if (place === null) return live.nodes.length ? 0 : null;
        const next = place + dx + dy * shape.columns;
        return live.nodes[next] ? next : place;
      },
      box,
      tell: place => tell(live.nodes[place]),
      open: place => context.go(path("nodes", live.names[place])),
    },
  });
  const legend = h("ul.legend");
  return {
    node: h("div", legend, chart.node),
    update() {
      chart.paint();
      const counts = nodeCounts();
      const words = nodeStates.map((state, place) => [state, counts[place]]).filter(([, value]) => value > 0);
      chart.name(t("nodes") + ": " + words.map(([state, value]) => `${value} ${t(state)}`).join(", "));
      const make = ([state]) => h("li", h("i." + state, { "aria-hidden": "true" }), h("span"));
      list(legend, words, ([state]) => state, make, (item, [state, value]) =>
        text(item.lastChild, `${count(value)} ${t(state)}`));
    },
  };
}

function tell(node) {
  if (!node) return "";
  const [place, state, load, lag] = node;
  const words = [live.names[place], t(nodeStates[state])];
  if (state < 4) words.push(t("load_of", { n: load }), t("lag_of", { time: milliseconds(lag) }));
  return words.join(" · ");
}

function cell(pen, [, state, load], [x, y, wide, tall], label) {
  const isNamed = label !== undefined;
  const name = "node-" + nodeStates[state];
  pen.fillStyle = colour("panel");
  pen.beginPath();
  pen.roundRect(x, y, wide, tall, isNamed ? 5 : 2);
  pen.fill();
  pen.globalAlpha = state === 5 ? 0.25 : state === 0 ? 0.14 + 0.0086 * Math.min(100, load) : 1;
  pen.fillStyle = colour(name);
  if (isNamed && state === 0) {
    // The part that works, from the left.
    pen.save();
    pen.clip();
    pen.globalAlpha = 0.1;
    pen.fillRect(x, y, wide, tall);
    pen.globalAlpha = 0.28;
    pen.fillRect(x, y, (wide * Math.min(100, load)) / 100, tall);
    pen.restore();
  } else {
    pen.fill();
  }
  pen.globalAlpha = 1;
  const isStrong = state > 0 && state < 5;
  pen.fillStyle = colour(isStrong ? "on-strong" : "text");
  pen.textBaseline = "middle";
  if (isNamed) {
    pen.font = font;
    pen.textAlign = "left";
    pen.fillText(label, x + 8, y + tall / 2 + 1);
    pen.textAlign = "right";
    pen.fillText([signs[state], state < 4 && load + "%"].filter(Boolean).join(" "), x + wide - 7, y + tall / 2 + 1);
  } else if (isStrong) {
    pen.font = `700 ${Math.round(tall * 0.8)}px system-ui, sans-serif`;
    pen.textAlign = "center";
    pen.fillText(signs[state], x + wide / 2, y + tall / 2 + 0.5);
  }
}

/** Keeps the part that tells a name from the most similar ones: host-10-0-3-17-7947 may differ only in its middle. */
function shortened(name, fits) {
  if (fits(name)) return name;
  const agreement = other => [...name].findIndex((character, index) => character !== other[index]);
  const distinct = Math.max(0, ...live.names.filter(other => other && other !== name).map(agreement));
  const label = (start, end) => (start > 0 ? "…" : "") + name.slice(start, end) + (end < name.length ? "…" : "");
  let [start, end] = [distinct, distinct + 1];
  while (/\w/.test(name[end] ?? "") && fits(label(start, end + 1)) && end < distinct + 6) end += 1;
  while (start > 0 && fits(label(start - 1, end))) start -= 1;
  while (end < name.length && fits(label(start, end + 1))) end += 1;
  return label(start, end);
}
