// Checks of arguments, for callers without types. A mistake must not turn into another valid request.
import { InputError, show } from "./errors.js";

/** A consistency level, or a number of replicas. The default is `quorum`. */
export type Level = "one" | "two" | "three" | "quorum" | "all" | "local_one" | "local_quorum" | "each_quorum" | number;

export interface CallOptions {
  /** Ends the call with an `AbortError`. An aborted write may still be stored. */
  signal?: AbortSignal | undefined;
}

export interface WriteOptions extends CallOptions {
  /** How many replicas must acknowledge. `any` also accepts a hint. */
  w?: Level | "any" | undefined;
}

export function invalid(what: string, value: unknown, advice: string): InputError {
  return new InputError(`${what} is ${show(value)}: ${advice}`);
}

/** Refuses unknown options: a misspelled condition would make a write unconditional. */
export function checkOptions<T extends object>(options: T, known: readonly (keyof T & string)[]): void {
  if (typeof options !== "object" || options === null) {
    // The value is not shown: the argument of connect may be a URL with a password.
    throw new InputError(`the options are not an object: give an object with some of ${known.join(", ")}`);
  }
  for (const name in options) {
    if (!known.includes(name)) {
      throw new InputError(`${show(name)} is unknown here: the names are ${known.join(", ")}`);
    }
  }
}

/**
 * The rule for every name: it is a string, and is sent as its UTF-8. Nothing else is converted, because a URL and
 * JSON would convert it differently. Lone surrogates are refused, because UTF-8 would turn different strings into one.
 */
export function checkText(what: string, value: unknown): string {
  if (typeof value !== "string") {
    throw invalid(what, value, "give a string");
  }
  if (!value.isWellFormed()) {
    throw invalid(what, value, "it has a lone surrogate, which UTF-8 cannot encode; toWellFormed() replaces it");
  }
  return value;
}

export function optionalText(what: string, value: unknown): string | undefined {
  return value === undefined ? undefined : checkText(what, value);
}

export function checkName(what: string, value: unknown): string {
  if (value === "") {
    throw invalid(what, value, "give a name of 1 to 1,024 bytes");
  }
  return checkText(what, value);
}

/** A group's name goes into a path, where a proxy would resolve "..". */
export function checkGroup(group: unknown): string {
  const name = checkText("group", group);
  if (!/^[A-Za-z0-9][\w.-]{0,63}$/.test(name)) {
    throw invalid("group", group, 'give up to 64 letters, digits, "_", "." and "-", beginning with a letter or a digit');
  }
  return name;
}

/** A text such as "false" would count as true. */
export function checkFlag(what: string, value: unknown): boolean {
  if (value !== undefined && typeof value !== "boolean") {
    throw invalid(what, value, "give true or false");
  }
  return value === true;
}

export function checkInteger(what: string, value: unknown, min: number, max = Infinity): number {
  if (typeof value !== "number" || !Number.isInteger(value) || value < min || value > max) {
    throw invalid(what, value, max === Infinity ? `give an integer from ${min} on` : `give an integer from ${min} to ${max}`);
  }
  return value;
}

/** Converts each item before it takes the next, since a generator may reuse its object or buffer. */
export function mapList<T, U>(what: string, list: Iterable<T>, convert: (item: T) => U): U[] {
  if (typeof list === "string" || typeof list?.[Symbol.iterator] !== "function") {
    throw invalid(what, list, "give an array");
  }
  return Array.from(list, convert);
}

export function checkCallback<F>(what: string, value: F | undefined): F | undefined {
  if (value !== undefined && typeof value !== "function") {
    throw invalid(what, value, "give a function");
  }
  return value;
}

/** The node checks the level itself, and names the valid ones. */
export function levelText(what: string, level: unknown): string | undefined {
  return typeof level === "number" ? String(level) : optionalText(what, level);
}

/** Returns a header's value with one character for each byte of UTF-8, as node:http sends it. */
export function headerText(what: string, value: unknown): string {
  const text = checkText(what, value);
  if (/\p{Cc}/u.test(text)) {
    throw invalid(what, value, "remove its control characters");
  }
  return Buffer.from(text).toString("latin1");
}

/** Undoes `headerText` for a header of a response. */
export function textOfHeader(value: string): string {
  return Buffer.from(value, "latin1").toString();
}
