// Describes elements as values, and changes the document to match them.
//
// All text reaches the document here, as text nodes and attributes, never as markup. Elements stay
// in place across updates, so the focus, a selection and the scroll position survive.

const SHAPES = new Set(['svg', 'path', 'rect', 'line', 'text', 'title']);
const TEXT_ATTRIBUTES = new Set(['title', 'aria-label']);

// Control characters, invisible ones, and those that change the direction of text.
export const UNSEEN = /[\0-\x08\x0b-\x1f\x7f-\x9f\u061c\u200b\u200e\u200f\u2028-\u202e\u2060-\u2069\ufeff]/g;

export const escapeCharacter = character => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;
export const visible = text => String(text).replaceAll('\r\n', '\n').replace(UNSEEN, escapeCharacter);

const flatten = children => children.flat(Infinity).filter(child => child || child === 0);

// h('td.number', {title: 'all'}, 3). The attribute `key` identifies an element among its siblings.
export function h(selector, ...children) {
  const [tag, ...classes] = selector.split('.');
  const first = children[0];
  const attributes = first?.constructor === Object && !first.tag ? {...children.shift()} : {};
  attributes.class = [...classes, attributes.class].filter(Boolean).join(' ') || undefined;
  return {tag, attributes, children: flatten(children)};
}

function create(wanted) {
  if (!wanted.tag) return document.createTextNode('');
  if (!SHAPES.has(wanted.tag)) return document.createElement(wanted.tag);
  return document.createElementNS('http://www.w3.org/2000/svg', wanted.tag);
}

function setAttribute(element, name, value) {
  if (name === 'key') return;
  if (name.startsWith('on')) element[name] = value;
  else if (name === 'value' && element.matches('input, textarea')) {
    if (element !== document.activeElement) element.value = value ?? '';
  } else if (value === undefined || value === false) element.removeAttribute(name);
  else if (TEXT_ATTRIBUTES.has(name)) element.setAttribute(name, visible(value));
  else element.setAttribute(name, value === true ? '' : value);
}

const shown = new WeakMap(); // for each node: {identity, wanted}

function update(node, wanted, identity) {
  const before = shown.get(node)?.wanted;
  shown.set(node, {identity, wanted});
  if (before === wanted) return;
  if (!wanted.tag) {
    node.data = visible(wanted);
    return;
  }
  for (const name in {...before?.attributes, ...wanted.attributes}) {
    if (before?.attributes[name] !== wanted.attributes[name]) setAttribute(node, name, wanted.attributes[name]);
  }
  updateChildren(node, wanted.children);
}

function updateChildren(parent, children) {
  const old = new Map([...parent.childNodes].map(node => [shown.get(node)?.identity ?? node, node]));
  const seen = new Map();
  const nodes = children.map(wanted => {
    const kind = wanted.tag ? `${wanted.tag} ${wanted.attributes.key ?? ''}` : 'text';
    seen.set(kind, (seen.get(kind) ?? 0) + 1);
    const identity = `${seen.get(kind)} ${kind}`;
    const node = old.get(identity) ?? create(wanted);
    old.delete(identity);
    update(node, wanted, identity);
    return node;
  });
  for (const node of old.values()) node.remove();
  let place = parent.firstChild;
  for (const node of nodes) {
    if (node === place) place = place.nextSibling;
    else parent.insertBefore(node, place);
  }
}

export function show(parent, ...children) {
  const focused = document.activeElement;
  updateChildren(parent, flatten(children));
  // An element that moves loses the focus.
  if (focused !== document.activeElement && parent.contains(focused)) focused.focus({preventScroll: true});
}

let painter = () => {};
let isDue = false;

export function paintWith(paint) {
  painter = paint;
}

// Paints the page again. Several calls before the next frame paint once.
export function repaint() {
  if (isDue) return;
  isDue = true;
  requestAnimationFrame(() => {
    isDue = false;
    painter();
  });
}
