// Finds the selectors and the stages in a query's text. The node alone decides whether a query is valid,
// so these functions accept any text.

export interface Token {
  text: string;
  start: number;
  end: number;
}

const tokenPattern = /"(?:[^"\\]|\\.)*"|`[^`]*`|#.*|[|!][=~]|=~|\w+|\S/g;

export const tokens = (query: string): Token[] =>
  [...query.matchAll(tokenPattern)].filter(([text]) => !text.startsWith("#")).map(({ 0: text, index }) => ({ text, start: index, end: index + text.length }));

export const isString = (text = "") => /^["`]./s.test(text);

/** Returns undefined for an escape that JSON lacks. */
export function unquote(literal: string): string | undefined {
  try {
    return literal.startsWith("`") ? literal.slice(1, -1) : JSON.parse(literal);
  } catch {
    return undefined;
  }
}

/** A log query begins with its selector, and a metric query with a function or a number. */
export const isLogQuery = (query: string) => tokens(query).find(({ text }) => text !== "(")?.text === "{";

const comparisons = [">", "<", "!=", "="];

const mirrored: Record<string, string> = { "<": ">", ">": "<" };

/**
 * Returns how a metric query's first threshold begins, such as ">" for "… >= 1" and for "1 <= …". The label filters within a
 * range function, such as rate, compare single events, and do not count.
 */
export function thresholdOf(query: string): string | undefined {
  const all = tokens(query);
  let depth = 0; // of parentheses within a range function
  for (const [i, { text }] of all.entries()) {
    if (text === "(" && (depth > 0 || /_over_time$|^(bytes_)?rate(_counter)?$|^approx_count_distinct$/i.test(all[i - 1]?.text ?? ""))) {
      depth++;
    } else if (text === ")" && depth > 0) {
      depth--;
    } else if (depth === 0 && comparisons.includes(text)) {
      const numberIsFirst = !all.slice(0, i).some((before) => before.text === "{");
      return numberIsFirst ? (mirrored[text] ?? text) : text;
    }
  }
  return undefined;
}

export interface Matcher {
  name: string;
  operator: string;
  /** The value with its quotes. */
  literal: string;
}

export interface Selector {
  matchers: Matcher[];
  start: number;
  end: number;
}

export function selectors(query: string): Selector[] {
  const all = tokens(query);
  const found: Selector[] = [];
  let open: Selector | undefined;
  all.forEach(({ text, start, end }, i) => {
    if (text === "{") {
      open = { matchers: [], start, end: query.length };
      found.push(open);
    } else if (open && text === "}") {
      open.end = end;
      open = undefined;
    } else if (open && isString(text) && i >= 2) {
      open.matchers.push({ name: all[i - 2]!.text, operator: all[i - 1]!.text, literal: text });
    }
  });
  return found;
}

/** The labels that every event has, pushed or not. */
export const eventLabels = ["stream", "type", "detected_level"];

/** Whether a matcher makes its selector one on labels: it requires a label that only pushed streams have. */
export function requiresLabel({ name, operator, literal }: Matcher): boolean {
  const value = unquote(literal) ?? literal;
  const admitsEmpty = operator.endsWith("~") ? matchesEmpty(value) : value === "";
  return !eventLabels.includes(name) && admitsEmpty === operator.startsWith("!");
}

export const isOnLabels = (query: string) => selectors(query).some(({ matchers }) => matchers.some(requiresLabel));

/** The escapes, classes, starts of groups, repetitions and single characters of a regular expression. */
export const atomsOf = (pattern: string): string[] => pattern.match(/\\[pPx]\{[^}]*\}|\\.|\[(?:\[:\w+:\]|[^\]\\]|\\.)*\]|\(\?[^:)>]*[:)>]|\{[\d,]+\}|./gs) ?? [];

/** RegExp is no help here: an expression from a link can make it backtrack for minutes, even on an empty text. */
function matchesEmpty(pattern: string): boolean {
  // A group's alternatives are lists that say of each item whether it matches the empty text.
  const groups: boolean[][][] = [[[]]];
  const result = (group: boolean[][]) => group.some((items) => items.every(Boolean));
  const items = () => groups.at(-1)!.at(-1)!;
  let repeated = false;
  for (const atom of atomsOf(pattern)) {
    if (/^([*+?]|\{\d.*)$/.test(atom)) {
      const lazy = repeated && atom === "?";
      items().push(items().pop()! || (!lazy && /^([*?]|\{0+\D)/.test(atom)));
      repeated = true;
      continue;
    }
    repeated = false;
    if (atom === "|") {
      groups.at(-1)!.push([]);
    } else if (/^\(.*(?<!\))$/s.test(atom)) {
      groups.push([[]]);
    } else if (atom === ")" && groups.length > 1) {
      const matches = result(groups.pop()!);
      items().push(matches);
    } else {
      items().push(/^([$^]|\\[AzB]|\(\?.*)$/.test(atom));
    }
  }
  return result(groups[0]!);
}

export interface Stage {
  /** A keyword such as "json", or else "filter". */
  kind: string;
  tokens: Token[];
}

/** The words that begin a stage. */
export const stageKeywords = ["json", "logfmt", "unpack", "pattern", "regexp", "unwrap", "label_format", "line_format", "decolorize", "drop", "keep"];

/** Returns a log query's stages, and the offset at which the last of them, or else the selector, ends. */
export function pipeline(query: string): { stages: Stage[]; end: number } {
  let end = selectors(query)[0]?.end ?? query.length;
  const rest = tokens(query).filter(({ start }) => start >= end);
  const stages: Stage[] = [];
  let depth = 0;
  for (const [i, token] of rest.entries()) {
    depth += Number(token.text === "(") - Number(token.text === ")");
    if (depth < 0) {
      depth = 0; // a parenthesis around the query
      continue;
    }
    if (stages.length === 0 || beginsStage(token.text, stages.at(-1)!)) {
      const keyword = rest[i + 1]?.text.toLowerCase() ?? "";
      stages.push({ kind: token.text === "|" && stageKeywords.includes(keyword) ? keyword : "filter", tokens: [] });
    }
    stages.at(-1)!.tokens.push(token);
    end = token.end;
  }
  return { stages, end };
}

/** != and !~ begin a line filter, unless they compare the label before them. */
function beginsStage(text: string, { kind, tokens }: Stage): boolean {
  const compares = ["filter", "drop", "keep"].includes(kind) && /^[a-z_]/i.test(tokens.at(-1)!.text);
  return text.startsWith("|") || (text.startsWith("!") && !compares);
}

/** The stages that change a line or its labels, and let every event pass. */
export const rewrites = ({ kind }: Stage) => ["line_format", "label_format", "decolorize", "drop", "keep"].includes(kind);

/** Whether the stages may make fields that the stored line does not show. */
export const makesFields = (query: string) =>
  pipeline(query).stages.some(({ kind, tokens }) => /^(pattern|regexp|.*_format)$/.test(kind) || (/^(json|logfmt)$/.test(kind) && tokens.some(({ text }) => text === "=")));
