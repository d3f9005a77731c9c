// The dashboard's script is these files one after the other, in one scope and in the order of CMakeLists.txt: dom, words, requests,
// known, link, attention, list, cause, activity, plans, round, releases, history, actions, page. Every text that came from outside becomes a text node,
// never markup: names of parties are whatever somebody called them.
'use strict';

// h('p', {class: 'quiet'}, 'text', node, ...): strings become text nodes; null, false and undefined nothing.
function h(tag, attributes, ...children) {
  const node = document.createElement(tag);
  for (const [name, value] of Object.entries(attributes || {})) {
    if (value !== null && value !== undefined && value !== false) node.setAttribute(name, value === true ? '' : String(value));
  }
  for (const child of children.flat(Infinity)) {
    if (child === null || child === undefined || child === false) continue;
    node.append(child instanceof Node ? child : document.createTextNode(String(child)));
  }
  return node;
}

const by = (id) => document.getElementById(id);
const keyOf = (node) => (node.nodeType === Node.ELEMENT_NODE ? node.getAttribute('data-key') : null);

// Makes `old` look like `fresh` and touches only what differs: focus, a selection of text, and a click that has begun stay. So nodes
// carry no listeners: what a click does is named by data-do, and done in page.js.
function morph(old, fresh) {
  if (old.isEqualNode(fresh)) return;
  if (old.nodeName !== fresh.nodeName || keyOf(old) !== keyOf(fresh)) {
    old.replaceWith(fresh);
    return;
  }
  if (old.nodeType !== Node.ELEMENT_NODE) {
    old.data = fresh.data;
    return;
  }
  if (old.nodeName === 'DETAILS') fresh.open = old.open;  // only the reader opens or closes a fold
  for (const name of old.getAttributeNames()) if (!fresh.hasAttribute(name)) old.removeAttribute(name);
  for (const name of fresh.getAttributeNames()) {
    if (old.getAttribute(name) !== fresh.getAttribute(name)) old.setAttribute(name, fresh.getAttribute(name));
  }
  fill(old, [...fresh.childNodes]);
}

// The children of `parent` as `nodes` say. One with a data-key is found again wherever it has moved to.
function fill(parent, nodes) {
  const keyed = new Map();
  for (const child of parent.childNodes) if (keyOf(child)) keyed.set(keyOf(child), child);
  let at = parent.firstChild;
  for (const node of nodes) {
    const key = keyOf(node);
    const kept = key ? keyed.get(key) : at && !keyOf(at) && at.nodeName === node.nodeName ? at : null;
    if (!kept) {
      parent.insertBefore(node, at);
      continue;
    }
    if (kept === at) at = at.nextSibling;
    else parent.insertBefore(kept, at);
    morph(kept, node);
  }
  while (at) {
    const next = at.nextSibling;
    at.remove();
    at = next;
  }
}

// Exactly these nodes, in this order; those that stand right already are not touched.
function place(parent, nodes) {
  let at = parent.firstChild;
  for (const node of nodes) {
    if (node === at) at = at.nextSibling;
    else parent.insertBefore(node, at);
  }
  while (at) {
    const next = at.nextSibling;
    at.remove();
    at = next;
  }
}

function pill(text, tone) {
  return h('span', {class: 'pill', 'data-tone': tone}, h('span', {class: 'dot', 'aria-hidden': 'true'}), text);
}

// Where the page did not come by HTTPS or from this machine, a browser has no clipboard for it, and the old way still works.
async function copy(text) {
  try {
    await navigator.clipboard.writeText(text);
    return true;
  } catch {
    const area = h('textarea', {class: 'visually-hidden', readonly: true, 'aria-hidden': 'true'});
    area.value = text;
    (document.querySelector('dialog[open]') || document.body).append(area);
    area.select();
    const done = document.execCommand('copy');
    area.remove();
    return done;
  }
}
