// Builds elements, and changes the page as little as possible to match them.
// Strings become text nodes, so no name from the cluster is ever read as markup.

/** @typedef {Node | string | null | undefined | false} Child */
/** @typedef {Record<string, string | number | null | undefined | false>} Attributes */

const SVG_TAGS = new Set(["svg", "path", "rect"]);

/**
 * Returns a new element. Attributes and children that are null or false are left out.
 * @param {string} tag
 * @param {Attributes} [attributes]
 * @param {Child[]} children
 */
export function element(tag, attributes = {}, ...children) {
  const made = SVG_TAGS.has(tag)
    ? document.createElementNS("http://www.w3.org/2000/svg", tag)
    : document.createElement(tag);
  for (const [name, value] of Object.entries(attributes)) {
    if (typeof value === "string" || typeof value === "number") made.setAttribute(name, `${value}`);
  }
  made.append(...nodesOf(children));
  return made;
}

/** @param {Child[]} children */
function nodesOf(children) {
  return children.flatMap((child) =>
    !child ? [] : [typeof child === "string" ? document.createTextNode(child) : child]);
}

/** @param {string} id */
export function byId(id) {
  const found = document.getElementById(id);
  if (!found) throw new Error(`the page has no element "${id}"`);
  return found;
}

/**
 * Makes the content of `parent` equal to `children`. Nodes that are there already stay, and with
 * them the focus and the selection. The attribute `data-key` identifies the items of a list.
 * @param {Element} parent
 * @param {Child[]} children
 */
export function update(parent, ...children) {
  const wanted = nodesOf(children);
  const names = namesOf(wanted);
  const present = [...parent.childNodes];
  const kept = new Map(namesOf(present).map((name, i) => [name, present[i]]));
  const needed = new Set(names);
  for (const [name, node] of kept) if (!needed.has(name)) node.remove();

  // A node that moves loses the focus and the selection, so its neighbours move instead.
  const anchor = getSelection()?.isCollapsed ? document.activeElement : getSelection()?.anchorNode;
  let next = parent.firstChild;
  wanted.forEach((node, i) => {
    const old = kept.get(names[i]);
    if (old) copy(node, old);
    if (old && (old === next || old.contains(anchor ?? null))) next = old.nextSibling;
    else parent.insertBefore(old ?? node, next);
  });
}

/**
 * Returns a unique name for each node: its type, its key, and how many such nodes precede it.
 * @param {Node[]} nodes
 */
function namesOf(nodes) {
  /** @type {Map<string, number>} */
  const counts = new Map();
  return nodes.map((node) => {
    const kind = `${node.nodeName} ${node instanceof Element ? node.getAttribute("data-key") : ""}`;
    counts.set(kind, (counts.get(kind) ?? 0) + 1);
    return `${counts.get(kind)} ${kind}`;
  });
}

/**
 * @param {Node} source
 * @param {Node} target
 */
function copy(source, target) {
  if (source.isEqualNode(target)) return;
  if (!(source instanceof Element && target instanceof Element)) {
    target.textContent = source.textContent;
    return;
  }
  for (const name of target.getAttributeNames()) {
    if (!source.hasAttribute(name)) target.removeAttribute(name);
  }
  for (const { name, value } of source.attributes) {
    if (target.getAttribute(name) !== value) target.setAttribute(name, value);
  }
  update(target, ...source.childNodes);
}

/**
 * Returns a function that gives the value of a group of radio buttons.
 * @param {string} id
 * @param {() => void} onChange
 */
export function choice(id, onChange) {
  const group = byId(id);
  group.addEventListener("change", onChange);
  return () => [...group.querySelectorAll("input")].find((input) => input.checked)?.value ?? "";
}

/**
 * Returns the present value of a variable of theme.css.
 * @param {string} name
 */
export function themed(name) {
  return getComputedStyle(document.documentElement).getPropertyValue(`--${name}`).trim();
}
