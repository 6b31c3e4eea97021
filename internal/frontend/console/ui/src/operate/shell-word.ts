/** Quotes text for a POSIX shell, so that a pasted command does only what it shows. */
export function shellWord(text: string): string {
  return /^[\w./:@+,=-]+$/.test(text) ? text : `'${text.replaceAll("'", String.raw`'\''`)}'`;
}

/** As shellWord, for a path or URL that must not be read as a flag. */
export const shellLocation = (text: string) => shellWord(text.startsWith("-") ? `./${text}` : text);
