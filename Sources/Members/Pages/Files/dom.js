// Makes and changes elements. Texts of others become text nodes, never markup.

/** h("a.wide", {href: "/"}, "text", node, [more]): strings are text, functions under `on…` are listeners. */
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

/** Touches the document only where something differs: an unchanged text keeps its selection. */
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

/** One child an item behind the `first` ones, reused by key, so that focus and selection stay where they are. */
export function list(parent, items, keyOf, make, fill, first = 0) {
  const known = parent.known ?? (parent.known = new Map());
  const kept = new Set();
  items.forEach((item, place) => {
    let key = keyOf(item, place);
    // Two that are called the same are two all the same.
    while (kept.has(key)) key += "·";
    kept.add(key);
    let node = known.get(key);
    if (!node) {
      node = make(item);
      known.set(key, node);
    }
    const there = parent.children[first + place] ?? null;
    if (there !== node) parent.insertBefore(node, there);
    fill?.(node, item, place);
  });
  for (const [key, node] of known) {
    if (kept.has(key)) continue;
    node.remove();
    known.delete(key);
  }
}

/** A table row whose cells are found by name: row(["name"]).parts.name */
export function row(names, wide = []) {
  const cells = {};
  const node = h("tr", names.map(name => (cells[name] = h("td." + name + (wide.includes(name) ? ".wide" : "")))));
  node.parts = cells;
  return node;
}

/** A table with a heading a column; `numbers` are set to the right, `wide` ones are left out on a phone. */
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
