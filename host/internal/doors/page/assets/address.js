// The page's address: #VIEW, #VIEW?QUERY, #tools=PATH or #code=CODE=VIEW.
//
// The query holds a view's search and filters, so they outlast a reload, and can be passed on as a link.

/** @returns {{view: string, parts: string[], query: Record<string, string>}} parts follow the view's name after "=" */
export function address() {
  const [, path, query] = /^#?([^?]*)\??(.*)$/s.exec(location.hash);
  const [view, ...parts] = path.split("=");
  return { view, parts, query: Object.fromEntries(new URLSearchParams(query)) };
}

/** Encodes the values that aren't empty. @param {Record<string, any>} values */
export const queryOf = (values) => String(new URLSearchParams(Object.entries(values).filter(([, value]) => value)));

/** @param {string} view @param {Record<string, any>} query */
export const hashOf = (view, query) => `#${[view, queryOf(query)].filter(Boolean).join("?")}`;

/** Changes the query of the view that is shown, without a step in the browser's history. @param {Record<string, string>} changes */
export function amend(changes) {
  const { view, query } = address();
  history.replaceState(null, "", `#${view}?${queryOf({ ...query, ...changes })}`.replace(/\?$/, ""));
}
