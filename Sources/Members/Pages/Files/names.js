// Shortens names so that they stay distinct: host-10-0-3-17-7947 may differ from the others only in its middle.
import { text } from "./dom.js";

const ruler = document.createElement("canvas").getContext("2d");

export function textWidth(words, font) {
  if (ruler.font !== font) ruler.font = font;
  return ruler.measureText(words).width;
}

/** Truncates `name` until `fits` accepts it, keeping the part where it differs from the most similar of `others`. */
export function shortened(name, others, fits) {
  if (fits(name)) return name;
  /** The length of the prefix that `name` shares with `other`, at most the index of the last character of `name`. */
  const agreement = other => {
    let length = 0;
    while (length < name.length - 1 && name[length] === other[length]) length += 1;
    return length;
  };
  const agreements = others.filter(other => other && other !== name).map(agreement);
  // Without others to compare with, the end of a name is more likely to identify it than its start.
  const distinct = agreements.length ? Math.max(...agreements) : name.length - 1;
  const label = (start, end) => (start > 0 ? "…" : "") + name.slice(start, end) + (end < name.length ? "…" : "");
  // Start with only the distinguishing character, at index `distinct`. While the label fits, extend it to the end of
  // that word (6 characters at most), then to the left, then further to the right.
  let [start, end] = [distinct, distinct + 1];
  while (/\w/.test(name[end] ?? "") && fits(label(start, end + 1)) && end < distinct + 6) end += 1;
  // Keep the last one or two characters if possible, because an ellipsis in their place would be about as wide.
  if (name.length - end <= 2 && fits(label(start, name.length))) end = name.length;
  while (start > 0 && fits(label(start - 1, end))) start -= 1;
  while (end < name.length && fits(label(start, end + 1))) end += 1;
  return label(start, end);
}

/**
 * Shortens the text of each element in `container` that matches `selector` to fit the element's width. The width must
 * not depend on the text, and `title` must hold the full name. Returns a function to call after the elements change.
 */
export function nameFitter(context, container, selector, otherNames = () => []) {
  function fit() {
    const elements = [...container.querySelectorAll(selector)];
    const names = [...elements.map(element => element.title), ...otherNames()];
    // Read all widths first, because reading a width after a change would force another layout.
    const labels = elements.map(element => {
      const { fontWeight, fontSize, fontFamily } = getComputedStyle(element);
      const [font, width] = [`${fontWeight} ${fontSize} ${fontFamily}`, element.clientWidth];
      return shortened(element.title, names, label => width === 0 || textWidth(label, font) < width - 1);
    });
    elements.forEach((element, index) => text(element, labels[index]));
  }
  const observer = new ResizeObserver(fit);
  observer.observe(container);
  context.atEnd(() => observer.disconnect());
  return fit;
}
