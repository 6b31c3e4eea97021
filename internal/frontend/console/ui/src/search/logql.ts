// Writes the LogQL that the console sends. Only the node parses it.

import type { Position } from "../api";
import type { Label } from "../streams/labels";
import { atomsOf, isOnLabels, isString, type Matcher, pipeline, requiresLabel, rewrites, tokens, unquote } from "./outline";

/** JSON's escapes are a subset of LogQL's. */
export const quote = (text: string) => JSON.stringify(text);

export const escapePattern = (text: string) => text.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&");

/** Backticks keep a pattern's backslashes readable. */
const quotePattern = (pattern: string) => (pattern.includes("\\") && !/[`\r\n]/.test(pattern) ? `\`${pattern}\`` : quote(pattern));

/** One stream, or all whose names begin with a prefix. */
export interface Scope {
  name: string;
  prefix: boolean;
}

/** Reads "shop/*" and "shop/" as prefixes, no text as all streams, and any other text as a name. */
export function parseScope(text: string): Scope {
  return { name: text.replace(/\*$/, ""), prefix: /^$|[*/]$/.test(text) };
}

export interface Filters {
  /** Of a pushed line, the level. */
  type?: string;
  text?: string;
  ignoreCase?: boolean;
  /** The text must not be part of a longer word or id. */
  wholeWord?: boolean;
}

export function logQuery({ scope, ...filters }: Filters & { scope: Scope }): string {
  const pattern = scope.name ? `${escapePattern(scope.name)}.*` : ".+";
  const matchers = [scope.prefix ? `stream=~${quotePattern(pattern)}` : `stream=${quote(scope.name)}`];
  if (filters.type) {
    matchers.push(`type=${quote(filters.type)}`);
  }
  return `{${matchers.join(", ")}}${lineFilter(filters)}`;
}

export function labelQuery(matchers: Matcher[], filters: Filters): string {
  const level = filters.type ? ` | detected_level=${quote(filters.type)}` : "";
  return labelSelector(matchers) + lineFilter(filters) + level;
}

// A dot or a hyphen joins the parts of an id, but may also end a sentence. In stored JSON, a word can follow the escape \n.
const wordStart = String.raw`(?:^|[^\pL\pN_.-]|\\[nrt])[.-]*(?:`;
const wordEnd = String.raw`)[.-]*(?:$|[^\pL\pN_.-])`;

function lineFilter({ text, ignoreCase, wholeWord }: Filters): string {
  if (!text) {
    return "";
  }
  // The table shows a message without JSON's escapes, and a selector on labels searches a line only as it was sent.
  const spellings = [...new Set([text, JSON.stringify(text).slice(1, -1)])];
  const anySpelling = spellings.map(escapePattern).join("|");
  const pattern = wholeWord ? wordStart + anySpelling + wordEnd : anySpelling;
  if (ignoreCase) {
    return ` |~ ${quotePattern(`(?i)${pattern}`)}`;
  }
  // The plain filter comes first, because it lets the search skip packs.
  const contains = ` |= ${spellings.map(quote).join(" or ")}`;
  return wholeWord ? `${contains} |~ ${quotePattern(pattern)}` : contains;
}

export const equals = ({ name, value }: Label): Matcher => ({ name, operator: "=", literal: quote(value) });

export const matcherList = (matchers: Matcher[]) => matchers.map(({ name, operator, literal }) => name + operator + literal).join(", ");

/** Every pushed stream has a service_name. */
const anyPushed: Matcher = { name: "service_name", operator: "=~", literal: '".+"' };

/** A selector on labels, even if the matchers alone, such as stream="stdout", would select by names. */
export function labelSelector(matchers: Matcher[]): string {
  const given = matchers.filter((matcher) => matcherList([matcher]) !== matcherList([anyPushed]));
  return `{${matcherList(given.some(requiresLabel) ? given : [anyPushed, ...given])}}`;
}

const matcherPattern = /[\s,{]*([a-z_]\w*)\s*(=~|!~|!=|=(?!~))\s*("(?:[^"\\]|\\.)*"|`[^`]*`|[^\s,"`{}]+)/gisy;

function leadingMatchers(text: string): (Matcher & { end: number })[] {
  return [...text.matchAll(matcherPattern)].map(({ 0: whole, 1: name, 2: operator, 3: value, index }) => ({
    name: name!,
    operator: operator!,
    literal: isString(value) ? value! : quote(value!),
    end: index + whole.length,
  }));
}

/** Reads what a user has typed as labels. Braces, commas and the quotes of a simple value are optional. */
export function parseMatchers(text: string): Matcher[] {
  const matchers = leadingMatchers(text);
  const rest = text.slice(matchers.at(-1)?.end).replace(/^[\s,{}]+/, "");
  if (rest) {
    throw new Error(`The labels cannot be read from ${quote(rest)} on. Write them as app="cart", pod=~"cart-.*".`);
  }
  return matchers;
}

/** Splits labels that are being typed into the finished matchers, and the start of the last one. */
export function unfinished(text: string): { before: string; matchers: Matcher[]; name?: string; operator?: string } {
  const matchers = leadingMatchers(text).filter(({ end }) => end < text.length);
  const end = matchers.at(-1)?.end ?? 0;
  const [, separator = "", name, operator] = /^([\s,{]*)(?:(\w+)(=~|!~|!=|=))?/.exec(text.slice(end))!;
  return { before: text.slice(0, end) + separator, matchers, name, operator };
}

/** The label that has an event's type. On labels, "type" is whatever a shipper has sent by that name. */
export const typeLabel = (query: string) => (isOnLabels(query) ? "detected_level" : "type");

/** Counts a log query's events by their typeLabel. */
export function countQuery(query: string, rangeMs: number): string {
  const { stages } = pipeline(query);
  // The stages after the last filter or parser change no count, and might remove the type.
  const last = stages[stages.findLastIndex((stage) => !rewrites(stage)) + 1];
  const counted = tokens(query)[0]?.text === "(" ? query : query.slice(0, last?.tokens[0]!.start);
  // The line break ends a comment. A log query shows events that a stage fails on, so they count too.
  return `sum by (${typeLabel(query)}) (count_over_time(${counted}\n| drop __error__ [${rangeMs}ms]))`;
}

/**
 * The parts of a regular expression that have no repetition and no group. A browser backtracks
 * where the node does not, so a whole expression from a link could freeze the tab.
 */
function simpleParts(pattern: string): string[] {
  const parts: string[][] = [[]];
  for (const atom of atomsOf(pattern)) {
    if (/^([*+?]|\{\d.*)$/.test(atom)) {
      parts.at(-1)!.pop();
    }
    if (/^([*+?|()]|\{\d)/.test(atom)) {
      parts.push([]);
    } else {
      parts.at(-1)!.push(atom);
    }
  }
  return parts.map((part) => part.join(""));
}

/** Returns an expression that finds the text of a query's line filters, or undefined if it has none. */
export function highlighter(query: string): RegExp | undefined {
  const parts: string[] = [];
  let flags = "g";
  let operator = "";
  for (const { text } of tokens(query)) {
    // A text with an escape that JSON lacks is not highlighted.
    const value = (isString(text) && unquote(text)) || "";
    if (!isString(text)) {
      operator = text.toLowerCase() === "or" ? operator : text;
    } else if (operator === "|=") {
      parts.push(escapePattern(value));
    } else if (operator === "|~") {
      parts.push(...simpleParts(value.replace(wordStart, "").replace(wordEnd, "")));
      flags = value.startsWith("(?i)") ? "gi" : flags;
    }
  }
  const longestFirst = parts.filter((part) => !/^[$^]*$/.test(part)).sort((a, b) => b.length - a.length);
  try {
    return longestFirst.length > 0 ? new RegExp(longestFirst.join("|"), flags) : undefined;
  } catch {
    return undefined; // syntax that only the node knows
  }
}

/** Returns the offset in a query that the node's error names, by its line and its column in characters. */
export function errorOffset(query: string, { line = 1, column }: Position = {}): number | undefined {
  if (!column) {
    return undefined;
  }
  const lines = query.split("\n").slice(0, line);
  const characters = [...lines.pop()!].slice(0, column - 1);
  return [...lines, characters.join("")].join("\n").length;
}
