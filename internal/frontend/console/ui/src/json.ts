// Events are stored byte for byte. JSON.parse would round large numbers, reorder keys and drop
// duplicates, so their data is only ever tokenized. All input here is valid JSON.

export interface Token {
  kind: "key" | "string" | "number" | "literal" | "plain";
  text: string;
}

const tokenPattern = /"[^"\\]*(?:\\.[^"\\]*)*"|[{}[\],:]|[^\s{}[\],:"]+/g;
const opens = (text?: string) => text === "{" || text === "[";
const closes = (text?: string) => text === "}" || text === "]";

/** Yields the name and the value's text of each member of an object. */
function* entries(object: string): Generator<[string, string]> {
  let depth = 0;
  let previous = "";
  let member: { key: string; start: number } | undefined;
  for (const { 0: text, index } of object.matchAll(tokenPattern)) {
    if (depth === 1 && member && (text === "," || text === "}")) {
      yield [JSON.parse(member.key), object.slice(member.start, index).trim()];
    }
    if (depth === 1 && text === ":") {
      member = { key: previous, start: index + 1 };
    }
    depth += Number(opens(text)) - Number(closes(text));
    previous = text;
  }
}

/** Returns the text of one member of an object. */
export function rawMember(object: string, name: string): string | undefined {
  for (const [key, value] of entries(object)) {
    if (key === name) {
      return value;
    }
  }
  return undefined;
}

/** Returns the texts of the elements of an array that has exactly two. */
export function pair(json: string): [string, string] | undefined {
  const commas: number[] = [];
  let depth = 0;
  for (const { 0: text, index } of json.startsWith("[") ? json.matchAll(tokenPattern) : []) {
    depth += Number(opens(text)) - Number(closes(text));
    if (depth === 1 && text === ",") {
      commas.push(index);
    }
  }
  return commas.length === 1 ? [json.slice(1, commas[0]).trim(), json.slice(commas[0]! + 1, -1).trim()] : undefined;
}

export interface Member {
  /** The names that lead to the value, joined by dots. */
  name: string;
  path: string[];
  /** The value as it is stored. */
  json: string;
}

const maxMembers = 200;
const maxMemberDepth = 4;

/** Returns the first members of an object and of the objects in it. Other values have none. */
export function members(json: string): Member[] {
  const found: Member[] = [];
  const collect = (object: string, path: string[]) => {
    for (const [name, value] of entries(object)) {
      if (found.length === maxMembers) {
        return;
      }
      if (/^\{\s*"/.test(value) && path.length + 1 < maxMemberDepth) {
        collect(value, [...path, name]);
      } else {
        found.push({ name: [...path, name].join("."), path: [...path, name], json: value });
      }
    }
  };
  if (json.startsWith("{")) {
    collect(json, []);
  }
  return found;
}

/** A string's text, or any other value as it is stored. */
export const textOf = (json: string): string => (json.startsWith('"') ? JSON.parse(json) : json);

const escapePattern = /\\(?:u[\da-f]{4}|.)/gi;

/** JSON with the escapes in its strings decoded. Each escape becomes one UTF-16 code unit. */
export const unescaped = (json: string): string => json.replace(escapePattern, (escape) => JSON.parse(`"${escape}"`));

/** The start and end of each match in JSON: of its decoded form, or else of the JSON as it is stored. */
export function* matchesInJSON(json: string, pattern: RegExp): Generator<[number, number]> {
  const decoded = unescaped(json);
  if (decoded === json || decoded.search(pattern) < 0) {
    yield* matchesIn(json, pattern);
    return;
  }
  const escapes = json.matchAll(escapePattern);
  let next = escapes.next().value;
  let shift = 0; // how much longer the stored form is, up to the next escape
  const storedOffset = (offset: number) => {
    while (next && next.index < offset + shift) {
      shift += next[0].length - 1;
      next = escapes.next().value;
    }
    return offset + shift;
  };
  for (const [start, end] of matchesIn(decoded, pattern)) {
    yield [storedOffset(start), storedOffset(end)];
  }
}

/** The start and end of each match that is not empty. */
export function* matchesIn(text: string, pattern: RegExp): Generator<[number, number]> {
  for (const { 0: match, index } of text.matchAll(pattern)) {
    if (match) {
      yield [index, index + match.length];
    }
  }
}

/** Keeps the output linear in the size of deeply nested input. */
const maxIndent = 24;

/** Lays a value out on several lines. */
export function indent(json: string): Token[] {
  const texts = json.match(tokenPattern) ?? [];
  const tokens: Token[] = [];
  let depth = 0;
  const newline = () => tokens.push({ kind: "plain", text: "\n" + "  ".repeat(Math.min(depth, maxIndent)) });
  texts.forEach((text, i) => {
    if (closes(text) && !opens(texts[i - 1])) {
      depth--;
      newline();
    }
    tokens.push({ kind: kindOf(text, texts[i + 1]), text: text === ":" ? ": " : text });
    if (opens(text) && !closes(texts[i + 1])) {
      depth++;
      newline();
    } else if (text === ",") {
      newline();
    }
  });
  return tokens;
}

const maxTexts = 10;

/** The first strings that have several lines, such as stack traces, each with the last key before it. */
export function multilineTexts(tokens: Token[]): { name?: string; text: string }[] {
  const found: { name?: string; text: string }[] = [];
  let name: string | undefined;
  for (const token of tokens) {
    if (token.kind === "key") {
      name = textOf(token.text);
    }
    // A line of a container's log ends with a line break, and is still one line.
    const text = token.kind === "string" && token.text.includes("\\") ? textOf(token.text).trimEnd() : "";
    if (text.includes("\n") && found.length < maxTexts) {
      found.push({ name, text });
    }
  }
  return found;
}

function kindOf(text: string, next?: string): Token["kind"] {
  if (text.startsWith('"')) {
    return next === ":" ? "key" : "string";
  }
  if (/^[-\d]/.test(text)) {
    return "number";
  }
  return /^[a-z]/.test(text) ? "literal" : "plain";
}
