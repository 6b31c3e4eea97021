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

export interface Member {
  /** The names that lead to the value, joined by dots. */
  name: string;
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
        found.push({ name: [...path, name].join("."), json: value });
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

function kindOf(text: string, next?: string): Token["kind"] {
  if (text.startsWith('"')) {
    return next === ":" ? "key" : "string";
  }
  if (/^[-\d]/.test(text)) {
    return "number";
  }
  return /^[a-z]/.test(text) ? "literal" : "plain";
}
