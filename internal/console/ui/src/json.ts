// Events are stored byte for byte. JSON.parse would round large numbers, reorder keys and drop
// duplicates, so their data is only ever tokenized. All input here is valid JSON.

export interface Token {
  kind: "key" | "string" | "number" | "literal" | "plain";
  text: string;
}

const tokenPattern = /"[^"\\]*(?:\\.[^"\\]*)*"|[{}[\],:]|[^\s{}[\],:"]+/g;
const opens = (text?: string) => text === "{" || text === "[";
const closes = (text?: string) => text === "}" || text === "]";

/** Returns the text of one member of an object. */
export function rawMember(object: string, name: string): string | undefined {
  const key = JSON.stringify(name);
  let depth = 0;
  let previous = "";
  let start: number | undefined;
  for (const { 0: text, index } of object.matchAll(tokenPattern)) {
    if (depth === 1 && start !== undefined && (text === "," || text === "}")) {
      return object.slice(start, index).trim();
    }
    if (depth === 1 && text === ":" && previous === key) {
      start = index + 1;
    }
    depth += Number(opens(text)) - Number(closes(text));
    previous = text;
  }
  return undefined;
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

function kindOf(text: string, next?: string): Token["kind"] {
  if (text.startsWith('"')) {
    return next === ":" ? "key" : "string";
  }
  if (/^[-\d]/.test(text)) {
    return "number";
  }
  return /^[a-z]/.test(text) ? "literal" : "plain";
}
