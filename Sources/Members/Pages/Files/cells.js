// One cell a node: its colour is the state, its depth the load.
import { canvas, colour } from "./canvas.js";
import { path } from "./api.js";
import { h, list, text } from "./dom.js";
import { count, milliseconds } from "./format.js";
import { live, nodeCounts, nodeStates } from "./live.js";
import { t } from "./texts.js";

const signs = ["", "~", "–", "?", "×", ""];
const named = 48;

/** A few nodes have room for their names; a thousand are small squares. */
function grid(width) {
  const amount = live.nodes.length;
  const isNamed = amount <= named;
  const gap = isNamed ? 6 : 3;
  const least = isNamed ? 132 : amount <= 300 ? 20 : 13;
  const columns = Math.max(1, Math.floor((width + gap) / (least + gap)));
  const wide = isNamed ? Math.min(200, (width + gap) / columns - gap) : least;
  return { columns, gap, wide, tall: isNamed ? 34 : least, isNamed };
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
    draw: pen => live.nodes.forEach((node, place) => node && cell(pen, node, box(place), shape.isNamed)),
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

function cell(pen, [place, state, load], [x, y, wide, tall], isNamed) {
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
    pen.font = "500 12.5px system-ui, sans-serif";
    pen.textAlign = "left";
    const sign = signs[state] ? signs[state] + " " : "";
    pen.fillText(shortened(pen, sign + (live.names[place] ?? ""), wide - 56), x + 10, y + tall / 2 + 1);
    pen.textAlign = "right";
    if (state < 4) pen.fillText(load + " %", x + wide - 9, y + tall / 2 + 1);
  } else if (isStrong) {
    pen.font = `700 ${Math.round(tall * 0.8)}px system-ui, sans-serif`;
    pen.textAlign = "center";
    pen.fillText(signs[state], x + wide / 2, y + tall / 2 + 0.5);
  }
}

function shortened(pen, name, room) {
  // The names of a fleet usually differ only at the end.
  const elided = kept => name.slice(0, Math.floor(kept / 2)) + "…" + name.slice(-Math.ceil(kept / 2));
  if (pen.measureText(name).width <= room) return name;
  let kept = name.length - 1;
  while (kept > 1 && pen.measureText(elided(kept)).width > room) kept -= 1;
  return elided(kept);
}
