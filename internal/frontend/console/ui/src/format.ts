// Numbers and times are written the same way in every locale, as the command line writes them.

const significant = (n: number, digits = 3) => String(Number(n.toPrecision(digits)));

export const count = (n: number) => Math.round(n).toLocaleString("en-US");

export const plural = (n: number, noun: string) => `${count(n)} ${noun}${n === 1 ? "" : "s"}`;

export const compact = (n: number) => n.toLocaleString("en-US", { notation: "compact", maximumSignificantDigits: 3 });

/** A value of the user's data. A fraction loses only the digits that a sum of floats gets wrong. */
export const exact = (n: number) => n.toLocaleString("en-US", { maximumSignificantDigits: Number.isInteger(n) ? 21 : 15 });

export const percent = (share: number) => `${significant(share * 100)}%`;

export function bytes(n: number): string {
  const units = ["B", "KiB", "MiB", "GiB", "TiB", "PiB"];
  const power = Math.min(Math.floor(Math.log2(Math.max(n, 1)) / 10), units.length - 1);
  const value = n / 1024 ** power;
  return `${value >= 100 || power === 0 ? Math.round(value) : significant(value)} ${units[power]}`;
}

export function latency(seconds: number): string {
  return seconds >= 1 ? `${significant(seconds)} s` : `${significant(seconds * 1000, seconds < 0.01 ? 2 : 3)} ms`;
}

/** A length of time in its two largest units. */
export function duration(seconds: number): string {
  const s = Math.max(0, Math.round(seconds));
  const parts = [`${Math.floor(s / 86400)}d`, `${Math.floor(s / 3600) % 24}h`, `${Math.floor(s / 60) % 60}m`, `${s % 60}s`];
  const nonzero = (part: string) => !part.startsWith("0");
  const first = parts.findIndex(nonzero);
  return first < 0 ? "0s" : parts.slice(first, first + 2).filter(nonzero).join(" ");
}

/** A retention period. It is never rounded up, which would promise more time than the data has. */
export const period = (seconds: number) => (seconds % 86400 === 0 ? plural(seconds / 86400, "day") : duration(seconds));

export const since = (time: string) => duration((Date.now() - Date.parse(time)) / 1000);

/** An RFC 3339 time in UTC, to the millisecond, so that a column of them aligns. */
export function timestamp(time: string): string {
  const date = new Date(time);
  return Number.isNaN(date.getTime()) ? time : date.toISOString().replace("T", " ").replace("Z", "");
}

export const clock = (unixSeconds: number) => new Date(unixSeconds * 1000).toISOString().slice(11, 19);

export const shortId = (id: string) => id.slice(0, 8);

export const capitalize = (text: string) => text.charAt(0).toUpperCase() + text.slice(1);
