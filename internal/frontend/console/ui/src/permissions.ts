// What the console offers a user. This only spares them refusals: the node checks every request.

import { createContext } from "preact";
import { useContext } from "preact/hooks";
import type { Grant, Session } from "./types";

export const SessionContext = createContext<Session>({ protected: true });
export const useSession = () => useContext(SessionContext);

export interface StreamScope {
  name: string;
  prefix: boolean;
}

export const seesCluster = (s: Session) => !s.protected || !!s.administrator;

const coversTable = (on: string, table: string) => ["keyspace:*", "keyspace:dunlin", `table:dunlin.${table}`].includes(on);

function scopes(s: Session, right: Grant["right"]): string[] {
  if (seesCluster(s)) {
    return ["keyspace:*"];
  }
  const includes = (g: Grant) => g.right === right || (g.right === "write" && right === "append");
  return [...new Set((s.grants ?? []).filter(includes).map((g) => g.on))];
}

/** Follows access.ParseScope. */
function streamScope(on: string): StreamScope[] {
  const [, kind, name = ""] = /^(keyspace|table|bucket|stream|prefix):(.+)$/s.exec(on) ?? [];
  switch (kind) {
    case "keyspace":
    case "table":
      return coversTable(on, "events") ? [{ name: "", prefix: true }] : [];
    case "bucket":
      return [];
    case "stream":
    case "prefix":
      return [{ name, prefix: kind === "prefix" }];
    default:
      return [on.endsWith("*") ? { name: on.slice(0, -1), prefix: true } : { name: on, prefix: false }];
  }
}

export const streamScopes = (s: Session, right: Grant["right"]) => scopes(s, right).flatMap(streamScope);

export function mayOnStream(s: Session, right: Grant["right"], stream: string): boolean {
  return streamScopes(s, right).some(({ name, prefix }) => (prefix ? stream.startsWith(name) : stream === name));
}

export const mayErase = (s: Session) => streamScopes(s, "write").length > 0;

export function mayList(s: Session, prefix: string): boolean {
  return streamScopes(s, "read").some((scope) => scope.prefix && prefix.startsWith(scope.name));
}

/** The bucket's name must have no star and no backslash, which a grant escapes. */
export function mayOnBucket(s: Session, right: Grant["right"], bucket: string): boolean {
  const name = `bucket:${bucket}`;
  const covers = (on: string) => on === name || (/^bucket:.*\*$/s.test(on) && name.startsWith(on.slice(0, -1)));
  return scopes(s, right).some((on) => coversTable(on, "kv") || covers(on));
}
