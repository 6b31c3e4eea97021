// The line of an event and its named values, as a query sees them.

import { type Member, members, pair, textOf } from "../json";
import type { StoredEvent } from "./events";
import { ranked } from "./labels";

/** "json" and "logfmt" are in the line. "parsed" is any other field that the query's stages have made. */
export type Kind = "label" | "metadata" | "json" | "logfmt" | "parsed";

export interface Field extends Member {
  kind: Kind;
}

export interface Content {
  /** Of a pushed event, the line as it was sent. */
  line: string;
  fields: Field[];
}

export const textField = (kind: Kind, name: string, value: string): Field => ({ kind, name, path: [name], json: JSON.stringify(value) });

/** The name that a parser gives to a field. */
export const labelName = ({ path }: Member) => path.join("_").replace(/\W/gu, "_").replace(/^\d/, "_$&");

const cache = new WeakMap<StoredEvent, Content>();

export function contentOf(event: StoredEvent): Content {
  if (!cache.has(event)) {
    cache.set(event, read(event));
  }
  return cache.get(event)!;
}

export const fieldsOf = (event: StoredEvent) => contentOf(event).fields;

function read({ set, data, parsed = {} }: StoredEvent): Content {
  const [value, metadata] = set ? splitData(data) : [data];
  const line = textOf(value);
  const own = [
    ...ranked(set?.labels ?? []).map(({ name, value }) => textField("label", name, value)),
    ...members(metadata ?? "").map((member): Field => ({ ...member, kind: "metadata" })),
    ...(value.startsWith("{") ? jsonFields(value) : textFields(line)),
  ];
  const known = new Set(own.flatMap((field) => ["", "_extracted"].map((suffix) => `${labelName(field)}${suffix}=${textOf(field.json)}`)));
  const added = Object.entries(parsed).filter(([name, text]) => !name.startsWith("__") && !known.has(`${name}=${text}`));
  return { line, fields: [...own, ...added.slice(0, maxFields).map(([name, text]) => textField("parsed", name, text))] };
}

/** Follows labelset.SplitData: a line with metadata is stored as [line, {…}]. */
function splitData(data: string): [line: string, metadata?: string] {
  const [line = "", metadata = ""] = pair(data) ?? [];
  return /^["{]/.test(line) && metadata.startsWith("{") ? [line, metadata] : [data];
}

const jsonFields = (object: string) => members(object).map((member): Field => ({ ...member, kind: "json" }));

const maxFields = 200;
/** A longer text is rarely a record, and reading 2,000 of them would make the page slow. */
const maxParsedLength = 64 << 10;

/** The fields of a text that is a JSON object, or else its pairs of logfmt. */
function textFields(line: string): Field[] {
  if (line.length > maxParsedLength) {
    return [];
  }
  if (/^\s*\{/.test(line) && isJSON(line)) {
    return jsonFields(line.trim());
  }
  const words = line.match(/(?:[^\s"]|"(?:[^"\\]|\\.)*"?)+/gs) ?? [];
  return words.flatMap(logfmtField).slice(0, maxFields);
}

/** Only a plain pair counts, so that a sentence or a URL yields no field. */
function logfmtField(word: string): Field[] {
  const [, name, value = ""] = /^([a-z_@][\w.@-]*)=(".*"|[^"=]+)$/is.exec(word) ?? [];
  const quoted = value.startsWith('"');
  return !name || (quoted && !isJSON(value)) ? [] : [textField("logfmt", name, quoted ? textOf(value) : value)];
}

function isJSON(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}
