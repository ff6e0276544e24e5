// Helpers that create and update DOM elements. Strings always become text nodes, never markup, which prevents XSS.

/**
 * Creates an element, as in `h("a.wide", { href: "/" }, "text", node, [children])`. Strings become text, objects become
 * attributes, and attributes named `on…` become event listeners.
 */
export function h(name, ...parts) {
  const [tag, ...classes] = name.split(".");
  const node = document.createElement(tag);
  if (classes.length) node.className = classes.join(" ");
  for (const part of parts.flat(Infinity)) {
    if (part === null || part === undefined || part === false) continue;
    if (part instanceof Node) node.append(part);
    else if (typeof part === "object") attributes(node, part);
    else node.append(String(part));
  }
  return node;
}

function attributes(node, members) {
  for (const [key, value] of Object.entries(members)) {
    if (key.startsWith("on")) node.addEventListener(key.slice(2), value);
    else if (value === true) node.setAttribute(key, "");
    else if (value !== false && value !== null && value !== undefined) node.setAttribute(key, value);
  }
}

/** Sets the node's text only if it differs, so that the user's selection survives an update. */
export function text(node, value) {
  const next = value === null || value === undefined ? "" : String(value);
  if (node.textContent !== next) node.textContent = next;
  return node;
}

export function attribute(node, name, value) {
  const next = value === null || value === undefined || value === false ? null : String(value);
  if (node.getAttribute(name) === next) return;
  if (next === null) node.removeAttribute(name);
  else node.setAttribute(name, next);
}

export function show(node, isShown) {
  if (node.hidden === isShown) node.hidden = !isShown;
}

/**
 * Renders one child of `parent` per item, after the `first` existing children. Children are reused by key, which
 * preserves focus and selection. `make` creates a child, and `fill` updates it.
 */
export function list(parent, items, keyOf, make, fill, first = 0) {
  const known = parent.known ?? (parent.known = new Map());
  const usedKeys = new Set();
  items.forEach((item, index) => {
    let key = keyOf(item, index);
    // Items with duplicate keys still get separate children.
    while (usedKeys.has(key)) key += "·";
    usedKeys.add(key);
    let node = known.get(key);
    if (!node) {
      node = make(item);
      known.set(key, node);
    }
    const current = parent.children[first + index] ?? null;
    if (current !== node) parent.insertBefore(node, current);
    fill?.(node, item, index);
  });
  for (const [key, node] of known) {
    if (usedKeys.has(key)) continue;
    node.remove();
    known.delete(key);
  }
}

/** Creates a table row whose cells are accessible by name, as in `row(["name"]).parts.name`. */
export function row(names, wide = []) {
  const cells = {};
  const node = h("tr", names.map(name => (cells[name] = h("td." + name + (wide.includes(name) ? ".wide" : "")))));
  node.parts = cells;
  return node;
}

/**
 * Creates a table. `columns` maps names to headings. The columns in `numbers` are right-aligned, and those in `wide`
 * are hidden on narrow screens. The returned `make` creates a row.
 */
export function table(caption, columns, { numbers = [], wide = [] } = {}) {
  const body = h("tbody");
  const heads = Object.entries(columns).map(([name, title]) => {
    const classes = [name, numbers.includes(name) && "number", wide.includes(name) && "wide"].filter(Boolean);
    return h("th." + classes.join("."), { scope: "col" }, title);
  });
  const node = h("div.scroll", h("table", h("caption.hidden", caption), h("thead", h("tr", heads)), body));
  const make = () => {
    const made = row(Object.keys(columns), wide);
    for (const name of numbers) made.parts[name].classList.add("number");
    return made;
  };
  return { node, body, make };
}
