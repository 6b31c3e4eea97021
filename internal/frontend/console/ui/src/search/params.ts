// What the parameters of the Search view's URL ask for.

import type { Params } from "../router";
import { type Filters, labelQuery, logQuery, parseMatchers, parseScope, type Scope } from "./logql";
import type { Search } from "./requests";

export const modes = ["Names", "Labels", "LogQL"] as const;
export type Mode = (typeof modes)[number];

/** The filters of the other modes stay in a link, so that switching back finds them. */
export function modeOf({ q, by }: Params): Mode {
  if (q !== undefined) {
    return "LogQL";
  }
  return by === "labels" ? "Labels" : "Names";
}

/** The query of a link: its LogQL, or else its filters. It throws if the labels cannot be read. */
export function queryOf(params: Params): string {
  const { q, streams = "", labels = "", type, text } = params;
  const filters = { type, text, ignoreCase: params.case === "any", wholeWord: !!params.word };
  return q ?? (params.by === "labels" ? labelQuery(parseMatchers(labels), filters) : logQuery({ scope: parseScope(streams), ...filters }));
}

/** The search of a stream or a prefix. The filters cannot name a stream that looks like a prefix. */
export function scopeSearch(scope: Scope, filters: Pick<Filters, "type" | "text"> = {}): Params {
  const streams = scope.prefix ? `${scope.name}*` : scope.name;
  return parseScope(streams).prefix === scope.prefix ? { streams, ...filters } : { q: logQuery({ scope, ...filters }) };
}

/** The filters by names have no field for the tenant, so no tenant may narrow them unseen. */
export const tenantOf = (params: Params) => (modeOf(params) === "Names" ? undefined : params.tenant);

export const searchOf = (params: Params): Search => ({ query: queryOf(params), tenant: tenantOf(params), r: params.r });
