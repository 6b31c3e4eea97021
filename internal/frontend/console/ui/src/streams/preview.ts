// What a table shows of an event's data in one line.

import { type Member, textOf, unescaped } from "../json";
import type { StoredEvent } from "./events";
import { contentOf } from "./fields";

export interface Part {
  /** Absent for the message, and for data that is shown whole. */
  name?: string;
  text: string;
}

const messageNames = ["message", "msg", "body", "log"];
const maxParts = 12;
const previewLength = 400;
/** How far into a text a match still shows in a narrow column, and how much is kept before a later one. */
const visibleLength = 48;
const leadLength = 24;

/** The start of a text, or the part around its first match. */
export function excerpt(text: string, pattern?: RegExp): string {
  const at = pattern ? text.search(pattern) : -1;
  return at > visibleLength ? `…${text.slice(at - leadLength, at + previewLength)}` : text.slice(0, previewLength);
}

/** A value without its escapes, unless only its stored spelling has a match. */
export function readable(json: string, pattern?: RegExp): string {
  const text = json.startsWith('"') ? textOf(json) : unescaped(json);
  const stored = json.startsWith('"') ? json.slice(1, -1) : json;
  return pattern && text.search(pattern) < 0 && stored.search(pattern) >= 0 ? stored : text;
}

/** A formatted line, or a pushed line as it was sent and then its metadata, or else the preview of the data. */
export function previewOf(event: StoredEvent, hidden: string[], pattern?: RegExp): Part[] {
  if (event.line !== undefined) {
    return [{ text: excerpt(event.line, pattern) }];
  }
  const { line, fields } = contentOf(event);
  if (!event.set) {
    return preview(event.data, event.data.startsWith("{") ? fields.filter(({ kind }) => kind === "json") : [], hidden, pattern);
  }
  const metadata = fields.filter(({ kind, name }) => kind === "metadata" && !hidden.includes(name)).slice(0, maxParts);
  return [{ text: excerpt(line, pattern) }, ...metadata.map(({ name, json }) => ({ name, text: excerpt(textOf(json), pattern) }))];
}

/** A log record's message and then its other fields, except that a field with a match comes first. */
export function preview(data: string, fields: Member[], hidden: string[], pattern?: RegExp): Part[] {
  const matches = (text: string) => !!pattern && text.search(pattern) >= 0;
  const whole = [{ text: excerpt(readable(data, pattern), pattern) }];
  const message = fields.find(({ name, json }) => messageNames.includes(name) && json.startsWith('"'));
  if (!message) {
    return whole;
  }
  const all = [message, ...fields.filter((field) => field !== message)].map(({ name, json }) => ({ name, text: readable(json, pattern) }));
  const matching = all.find(({ text }) => matches(text));
  if (!matching && matches(readable(data, pattern))) {
    return whole; // the match is in a name, or spans JSON's punctuation
  }
  const ordered = matching ? [matching, ...all.filter((part) => part !== matching)] : all;
  return ordered
    .filter(({ name }) => !hidden.includes(name))
    .slice(0, maxParts)
    .map(({ name, text }) => ({ name: name === message.name ? undefined : name, text: excerpt(text, pattern) }));
}
