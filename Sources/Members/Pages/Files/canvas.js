// Chart primitives: a canvas that adapts to the pixel density and color scheme and supports pointer and keyboard
// selection, plus axes, scales and a time series chart.
import { h, list, text } from "./dom.js";
import { t } from "./texts.js";

const dark = matchMedia("(prefers-color-scheme: dark)");
let colours = new Map();
dark.addEventListener("change", () => (colours = new Map()));

/** Returns a color from the style sheet. For example, `colour("ok")` reads the custom property `--ok`. */
export function colour(name) {
  if (!colours.has(name)) {
    colours.set(name, getComputedStyle(document.documentElement).getPropertyValue("--" + name).trim());
  }
  return colours.get(name);
}

/**
 * Creates a canvas that repaints itself. `height(width)` returns its height in pixels, and `draw(pen, width, height)`
 * paints it. The optional `cells` makes regions of the canvas selectable:
 * - `at(x, y)` returns the cell at a point, or null.
 * - `move(cell, dx, dy)` returns the cell that an arrow key selects.
 * - `box(cell)` returns the cell's `[x, y, width, height]`.
 * - `tell(cell)` returns the text to show below the canvas. `hint` is shown while no cell is selected.
 * - `open(cell)` handles a click or the Enter key.
 */
export function canvas(context, { label, height, draw, cells }) {
  const surface = h("canvas", { role: "img", "aria-label": label });
  const readout = cells && h("p.readout", { "aria-live": "polite" });
  const node = h("div.canvas", surface, readout);
  let chosen = null;
  let width = 0;

  function paint() {
    width = Math.floor(node.clientWidth);
    if (width === 0) return;
    const tall = Math.ceil(height(width));
    const sharp = devicePixelRatio || 1;
    if (surface.width !== Math.round(width * sharp) || surface.height !== Math.round(tall * sharp)) {
      surface.width = Math.round(width * sharp);
      surface.height = Math.round(tall * sharp);
      surface.style.height = tall + "px";
    }
    const pen = surface.getContext("2d");
    pen.setTransform(sharp, 0, 0, sharp, 0, 0);
    pen.clearRect(0, 0, width, tall);
    draw(pen, width, tall);
    if (chosen !== null) frame(pen, cells.box(chosen));
    if (cells) text(readout, chosen === null ? cells.hint : cells.tell(chosen));
  }

  function frame(pen, box) {
    if (!box) return;
    pen.strokeStyle = colour("text");
    pen.lineWidth = 1.5;
    pen.strokeRect(box[0] - 1, box[1] - 1, box[2] + 2, box[3] + 2);
  }

  function choose(cell) {
    if (cell === chosen) return;
    chosen = cell;
    paint();
  }

  if (cells) listen(surface, cells, choose, () => chosen);
  const observer = new ResizeObserver(() => paint());
  observer.observe(node);
  dark.addEventListener("change", paint);
  context.atEnd(() => {
    observer.disconnect();
    dark.removeEventListener("change", paint);
  });
  return { node, paint, name: label => surface.setAttribute("aria-label", label) };
}

const arrows = { ArrowLeft: [-1, 0], ArrowRight: [1, 0], ArrowUp: [0, -1], ArrowDown: [0, 1] };

function listen(surface, cells, choose, chosen) {
  surface.tabIndex = 0;
  surface.setAttribute("role", "application");
  surface.addEventListener("pointermove", event => choose(cells.at(event.offsetX, event.offsetY)));
  surface.addEventListener("pointerleave", () => choose(null));
  surface.addEventListener("blur", () => choose(null));
  surface.addEventListener("click", event => {
    const cell = cells.at(event.offsetX, event.offsetY);
    if (cell !== null) cells.open?.(cell);
  });
  surface.addEventListener("focus", () => {
    if (surface.matches(":focus-visible")) choose(cells.move(null, 0, 0));
  });
  surface.addEventListener("keydown", event => {
    const step = arrows[event.key];
    if (step) choose(cells.move(chosen(), ...step));
    else if (event.key === "Enter" && chosen() !== null) cells.open?.(chosen());
    else return;
    event.preventDefault();
  });
}

const compact = new Intl.NumberFormat("en-US", { notation: "compact", maximumFractionDigits: 1 });

/** Tick labels as text, spread evenly along a chart's side ("y") or bottom ("x"). */
export function axis(direction) {
  const node = h("ol.axis." + direction, { "aria-hidden": "true" });
  return { node, update: labels => list(node, labels, (_, index) => index, () => h("li", h("span")), setLabel) };
}

const setLabel = (item, label) => text(item.firstChild, label);

/** A scale from zero to a round number at or above `highest`, with its labels from the top down. */
export function roundScale(highest, format) {
  const power = 10 ** Math.floor(Math.log10(Math.max(1, highest)));
  const top = [1, 2, 4, 6, 8, 10].map(factor => factor * power).find(value => value >= highest);
  return { top, labels: [format(top), format(top / 2), "0"] };
}

export const rateScale = highest => roundScale(highest, value => compact.format(value) + "/s");

/** Draws one horizontal line for each label of `roundScale`. */
export function gridLines(pen, width, top, bottom) {
  pen.fillStyle = colour("line");
  for (const y of [top, (top + bottom) / 2, bottom]) pen.fillRect(0, Math.round(y), width, 1);
}

/** A line chart of the last five minutes. `values()` returns a sample for every five seconds, with null for gaps. */
export function timeChart(context, label, values, scale) {
  const [side, bottom] = [axis("y"), axis("x")];
  bottom.update([5, 4, 3, 2, 1].map(n => "−" + t("minutes", { n })).concat(t("now")));
  const chart = canvas(context, {
    label,
    height: () => 96,
    draw(pen, width, height) {
      const all = values();
      const { top, labels } = scale(Math.max(0, ...all));
      side.update(labels);
      gridLines(pen, width, 0, height - 1);
      const step = width / 59;
      const runs = [[]];
      all.forEach((value, index) => {
        if (value === null) runs.push([]);
        else runs.at(-1).push([(60 - all.length + index) * step, height - 1 - (value / top) * (height - 2)]);
      });
      for (const points of runs) {
        // A single point would be invisible, so extend it to a short line.
        if (points.length === 1) points.unshift([points[0][0] - step, points[0][1]]);
        if (points.length) filledLine(pen, points, height);
      }
    },
  });
  return { node: h("div.plot", side.node, chart.node, bottom.node), paint: chart.paint };
}

function filledLine(pen, points, floor) {
  pen.beginPath();
  for (const point of points) pen.lineTo(...point);
  pen.strokeStyle = colour("accent");
  pen.lineWidth = 1.5;
  pen.lineJoin = "round";
  pen.stroke();
  pen.lineTo(points.at(-1)[0], floor);
  pen.lineTo(points[0][0], floor);
  pen.globalAlpha = 0.1;
  pen.fillStyle = colour("accent");
  pen.fill();
  pen.globalAlpha = 1;
}
