// Brings what is shown up to date in place. Elements stay, so they keep their focus, selection and scroll position.

/** Gives an element new children. An old child stays if a new one has its tag and its data-key, and takes the new child's content.
 * @param {Element} old @param {Element} next holds the new children */
export function patch(old, next) {
  const unused = Map.groupBy(old.childNodes, identity);
  const children = Array.from(next.childNodes, (child) => {
    const had = unused.get(identity(child))?.shift();
    if (had) update(had, child);
    return had ?? child;
  });
  for (const gone of [...unused.values()].flat()) gone.remove();
  arrange(old, children);
}

/** Reports whether a node has the focus or a part of the selection. @param {Node} node */
export const inUse = (node) => node.contains(document.activeElement) || isSelected(node);

/** @param {Node} node */
function isSelected(node) {
  const selection = getSelection();
  return !selection.isCollapsed && selection.containsNode(node, true);
}

/** @param {Node} node */
const identity = (node) => `${node.nodeName} ${node.dataset?.key ?? ""}`;

/** @param {Node} old @param {Node} next */
function update(old, next) {
  if (old.nodeType === Node.TEXT_NODE) {
    // Selected text waits for a refresh at which it's no longer selected.
    if (old.data !== next.data && !isSelected(old)) old.data = next.data;
    return;
  }
  for (const name of old.getAttributeNames()) {
    const isUsers = name === "open"; // of <details>
    if (!isUsers && !next.hasAttribute(name)) old.removeAttribute(name);
  }
  for (const { name, value } of next.attributes) {
    if (old.getAttribute(name) !== value) old.setAttribute(name, value);
  }
  old.onclick = next.onclick;
  patch(old, next);
}

/** Puts children in order. A node that is moved loses focus and selection, so the others move around one that is in use.
 * @param {Element} parent @param {Node[]} children */
function arrange(parent, children) {
  children.forEach((child, i) => {
    while (parent.childNodes[i] !== child) {
      if (inUse(child)) parent.append(parent.childNodes[i]);
      else parent.insertBefore(child, parent.childNodes[i] ?? null);
    }
  });
}
