// Streams as folders, which end at each "/". The API lists only streams, in the order of their names.

import { href } from "../router";
import type { StreamSummary } from "../types";
import { decoded, folderPart, noGroup, root } from "./labels";

/** A stream, or a folder of several. */
export interface Entry extends StreamSummary {
  /** The number of streams in a folder. Absent for a stream. */
  streams?: number;
  /** Some of the folder's streams were not read, so its figures are lower bounds. */
  partial?: boolean;
}

export interface StreamPage {
  streams: StreamSummary[];
  next: string | null;
}

/** A name that ends in "*" would be read as a prefix. */
export const streamLink = (stream: string) => href("streams", { stream, exact: stream.endsWith("*") ? 1 : undefined });

/** The folder that a prefix is in, or that it names. */
export const folderOf = (prefix: string) => prefix.slice(0, folderPart(prefix).lastIndexOf("/") + 1);

/** The folders that lead to a name. The tenant and the group of pushed streams are shown decoded. */
export function folders(name: string): { prefix: string; text: string }[] {
  const parts = folderOf(name).match(/[^/]*\//g) ?? [];
  return parts.map((part, i) => {
    const text = parts[0] === root && i <= 2 ? decoded(part.slice(0, -1)) : undefined;
    return { prefix: parts.slice(0, i + 1).join(""), text: text ? `${text}/` : part };
  });
}

/** What a folder of pushed streams stands for. */
export function folderKind(folder: string): string | undefined {
  const [, tenant, group] = /^loki\/([^/]+)\/(?:([^/]+)\/)?$/.exec(folder) ?? [];
  if (group) {
    return group === noGroup ? "no namespace or job" : undefined;
  }
  return tenant && "tenant";
}

/** The folder directly in a parent that contains a stream, if the stream is that deep. */
function childFolder(parent: string, stream: string): string | undefined {
  const slash = folderPart(stream).indexOf("/", parent.length);
  return slash < 0 ? undefined : stream.slice(0, slash + 1);
}

const lastTime = ({ last }: StreamSummary) => Date.parse(last) || 0;

export function total(name: string, parts: Entry[]): Entry {
  return {
    stream: name,
    streams: parts.reduce((sum, part) => sum + (part.streams ?? 1), 0),
    events: parts.reduce((sum, part) => sum + part.events, 0),
    bytes: parts.reduce((sum, part) => sum + part.bytes, 0),
    last: parts.reduce((a, b) => (lastTime(b) > lastTime(a) ? b : a)).last,
    about: parts.some((part) => part.about),
    partial: parts.some((part) => part.partial),
  };
}

/** The first pages are read whole. After each further page, the rest of its last folder is skipped. */
const wholePages = 3;
const maxPages = 8;
export const streamsPerPage = 1000;
/** Sorts after the names in a folder, in practice. A name beyond it is still listed, in that folder. */
export const lastCharacter = "\u{10FFFF}";

/** Lists a prefix with a limited number of requests. next is set if entries are left. */
export async function listEntries(prefix: string, cursor: string | undefined, readPage: (after?: string) => Promise<StreamPage>) {
  const parent = folderOf(prefix);
  const groups = new Map<string, StreamSummary[]>();
  const skipped = new Set<string>();
  let next = cursor;
  for (let pages = 1; pages === 1 || (next && pages <= maxPages); pages++) {
    const page = await readPage(next);
    for (const summary of page.streams) {
      const name = childFolder(parent, summary.stream) ?? summary.stream;
      groups.set(name, groups.get(name) ?? []).get(name)!.push(summary);
    }
    next = page.next ?? undefined;
    const folder = next && childFolder(parent, next);
    if (folder && pages >= wholePages && !next!.startsWith(folder + lastCharacter)) {
      skipped.add(folder);
      next = folder + lastCharacter;
    }
  }
  // A folder of one stream would only cost a click.
  const entries = [...groups].map(([name, all]): Entry => (all.length === 1 && !skipped.has(name) ? all[0]! : { ...total(name, all), partial: skipped.has(name) }));
  return { entries, next, complete: !cursor && !next && skipped.size === 0 };
}

const measures: Record<string, (entry: Entry) => number> = { events: (e) => e.events, size: (e) => e.bytes, last: lastTime };

/** The greatest first. By name, folders come before streams. */
export function sorted(entries: Entry[], by = "name"): Entry[] {
  const measure = Object.hasOwn(measures, by) ? measures[by]! : (entry: Entry) => Number(entry.streams !== undefined);
  return entries.toSorted((a, b) => measure(b) - measure(a));
}
