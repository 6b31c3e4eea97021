// A view's state is in the URL's fragment, which browsers do not send to servers.
// Any site can link to it, so no view may write, or run a statement, because of its URL.

import { useEffect, useRef, useState } from "preact/hooks";
import { type Query, queryString } from "./api";

export type Params = Record<string, string | undefined>;

export interface Route {
  view: string;
  params: Params;
}

function current(): Route {
  const [, view = "", query = ""] = /^#\/?([^?]*)\??(.*)$/.exec(location.hash) ?? [];
  return { view, params: Object.fromEntries(new URLSearchParams(query)) };
}

export function href(view: string, params: Query = {}): string {
  return `#/${view}${queryString(params)}`;
}

/** Changes some parameters of the present view. */
export function update(changes: Query, entry: "push" | "replace" = "push") {
  const { view, params } = current();
  const target = href(view, { ...params, ...changes });
  if (target !== location.hash) {
    history[entry === "push" ? "pushState" : "replaceState"](null, "", target);
    dispatchEvent(new HashChangeEvent("hashchange"));
  }
}

/** Is update for a caller that may run after the user has left its view, such as a timer. It then changes nothing. */
export function updateView(view: string, changes: Query, entry?: "push" | "replace") {
  if (presentView() === view) {
    update(changes, entry);
  }
}

export const presentView = () => current().view;

export function useRoute(): Route {
  const [route, setRoute] = useState(current);
  useEffect(() => {
    const follow = () => setRoute(current());
    follow();
    addEventListener("hashchange", follow);
    return () => removeEventListener("hashchange", follow);
  }, []);
  return route;
}

/** An input's text, which starts from a parameter and follows it when the user navigates. */
export function useDraft(value = ""): [string, (text: string) => void] {
  const [draft, setDraft] = useState({ from: value, text: value });
  if (draft.from !== value) {
    setDraft({ from: value, text: value });
  }
  return [draft.from === value ? draft.text : value, (text) => setDraft({ from: value, text })];
}

export interface Paging {
  first?: () => void;
  previous?: () => void;
  next?: () => void;
}

/** Pages by the parameter "cursor". Cursors only lead forward, so the way back is remembered. */
export function usePaging(cursor: string | undefined, next: string | null | undefined): Paging {
  const before = useRef(new Map<string, string | undefined>()).current;
  const go = (to: string | undefined) => {
    update({ cursor: to });
    scrollTo(0, 0);
  };
  const paging: Paging = {};
  if (cursor) {
    paging.first = () => go(undefined);
  }
  if (cursor && before.has(cursor)) {
    paging.previous = () => go(before.get(cursor));
  }
  if (next) {
    paging.next = () => {
      before.set(next, cursor);
      go(next);
    };
  }
  return paging;
}
