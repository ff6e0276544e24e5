// Chart primitives: a canvas that adapts to the pixel density and color scheme and supports pointer and keyboard
// selection, plus axes, scales and a time series chart.
import { h, list, text } from "./dom.js";
import { t } from "./texts.js";

const dark = matchMedia("(prefers-color-scheme: dark)");
let colors = new Map();
dark.addEventListener("change", () => (colors = new Map()));

/** Returns a color from the style sheet. For example, `color("ok")` reads the custom property `--ok`. */
export function color(name) {
  if (!colors.has(name)) {
    colors.set(name, getComputedStyle(document.documentElement).getPropertyValue("--" + name).trim());
  }
  return colors.get(name);
}

/**
 * Creates a canvas that repaints itself. `height(width)` returns its height in pixels, and `draw(ctx, width, height)`
 * paints it. The optional `cells` makes regions of the canvas selectable:
 * - `at(x, y)` returns the cell at a point, or null.
 * - `move(cell, dx, dy)` returns the cell that an arrow key selects.
 * - `box(cell)` returns the cell's `[x, y, width, height]`.
 * - `describe(cell)` returns the text to show below the canvas. `hint` is shown while no cell is selected.
 * - `open(cell)` handles a click or the Enter key.
 */
export function canvas(context, { label, height, draw, cells }) {
  const surface = h("canvas", { role: "img", "aria-label": label });
  const readout = cells && h("p.readout", { "aria-live": "polite" });
  const node = h("div.canvas", surface, readout);
  let selected = null;
  let width = 0;

  function paint() {
    width = Math.floor(node.clientWidth);
    if (width === 0) return;
    const pixelHeight = Math.ceil(height(width));
    const pixelRatio = devicePixelRatio || 1;
    if (surface.width !== Math.round(width * pixelRatio) || surface.height !== Math.round(pixelHeight * pixelRatio)) {
      surface.width = Math.round(width * pixelRatio);
      surface.height = Math.round(pixelHeight * pixelRatio);
      surface.style.height = pixelHeight + "px";
    }
    const ctx = surface.getContext("2d");
    ctx.setTransform(pixelRatio, 0, 0, pixelRatio, 0, 0);
    ctx.clearRect(0, 0, width, pixelHeight);
    draw(ctx, width, pixelHeight);
    if (selected !== null) frame(ctx, cells.box(selected));
    if (cells) text(readout, selected === null ? cells.hint : cells.describe(selected));
  }

  function frame(ctx, box) {
    if (!box) return;
    ctx.strokeStyle = color("text");
    ctx.lineWidth = 1.5;
    ctx.strokeRect(box[0] - 1, box[1] - 1, box[2] + 2, box[3] + 2);
  }

  function select(cell) {
    if (cell === selected) return;
    selected = cell;
    paint();
  }

  if (cells) listen(surface, cells, select, () => selected);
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

function listen(surface, cells, select, selected) {
  surface.tabIndex = 0;
  surface.setAttribute("role", "application");
  surface.addEventListener("pointermove", event => select(cells.at(event.offsetX, event.offsetY)));
  surface.addEventListener("pointerleave", () => select(null));
  surface.addEventListener("blur", () => select(null));
  surface.addEventListener("click", event => {
    const cell = cells.at(event.offsetX, event.offsetY);
    if (cell !== null) cells.open?.(cell);
  });
  surface.addEventListener("focus", () => {
    if (surface.matches(":focus-visible")) select(cells.move(null, 0, 0));
  });
  surface.addEventListener("keydown", event => {
    const step = arrows[event.key];
    if (step) select(cells.move(selected(), ...step));
    else if (event.key === "Enter" && selected() !== null) cells.open?.(selected());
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
export function gridLines(ctx, width, top, bottom) {
  ctx.fillStyle = color("line");
  for (const y of [top, (top + bottom) / 2, bottom]) ctx.fillRect(0, Math.round(y), width, 1);
}

/** A line chart of the last five minutes. `values()` returns a sample for every five seconds, with null for gaps. */
export function timeChart(context, label, values, scale) {
  const [side, bottom] = [axis("y"), axis("x")];
  bottom.update([5, 4, 3, 2, 1].map(n => "−" + t("minutes", { n })).concat(t("now")));
  const chart = canvas(context, {
    label,
    height: () => 96,
    draw(ctx, width, height) {
      const all = values();
      const { top, labels } = scale(Math.max(0, ...all));
      side.update(labels);
      gridLines(ctx, width, 0, height - 1);
      const step = width / 59;
      const runs = [[]];
      all.forEach((value, index) => {
        if (value === null) runs.push([]);
        else runs.at(-1).push([(60 - all.length + index) * step, height - 1 - (value / top) * (height - 2)]);
      });
      for (const points of runs) {
        // A single point would be invisible, so extend it to a short line.
        if (points.length === 1) points.unshift([points[0][0] - step, points[0][1]]);
        if (points.length) filledLine(ctx, points, height);
      }
    },
  });
  return { node: h("div.plot", side.node, chart.node, bottom.node), paint: chart.paint };
}

function filledLine(ctx, points, floor) {
  ctx.beginPath();
  for (const point of points) ctx.lineTo(...point);
  ctx.strokeStyle = color("accent");
  ctx.lineWidth = 1.5;
  ctx.lineJoin = "round";
  ctx.stroke();
  ctx.lineTo(points.at(-1)[0], floor);
  ctx.lineTo(points[0][0], floor);
  ctx.globalAlpha = 0.1;
  ctx.fillStyle = color("accent");
  ctx.fill();
  ctx.globalAlpha = 1;
}
