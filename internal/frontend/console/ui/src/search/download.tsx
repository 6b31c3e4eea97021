import { useState } from "preact/hooks";
import { Icon } from "../components/icon";
import { ErrorNotice, Notice } from "../components/states";
import { count, plural } from "../format";
import { type LogSearch, readLines } from "./requests";
import { useTask } from "./states";

/** The file is built in the tab's memory. */
const maxEvents = 100_000;
const maxCharacters = 100_000_000;
const pageSize = 5000;
/** The browser reads the file after the click has returned. */
const keepFileMs = 60_000;

/** JSON.stringify leaves three characters at which some readers of NDJSON end a line. */
const escapeSeparators = (json: string) => json.replace(/[\u0085\u2028\u2029]/g, (c) => `\\u${c.charCodeAt(0).toString(16).padStart(4, "0")}`);

export function save(name: string, lines: string[]) {
  const link = document.createElement("a");
  link.href = URL.createObjectURL(new Blob(lines.flatMap((line) => [escapeSeparators(line), "\n"]), { type: "application/x-ndjson" }));
  link.download = name;
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), keepFileMs);
}

/** Saves a search's events as the node sends them. A search that fails midway saves nothing. */
async function download(logs: LogSearch, onProgress: (events: number) => void, signal: AbortSignal) {
  const all: string[] = [];
  let characters = 0;
  let cursor: string | undefined;
  do {
    const { lines, next } = await readLines(logs, pageSize, cursor, signal);
    all.push(...lines);
    characters += lines.reduce((total, line) => total + line.length, 0);
    cursor = next;
    onProgress(all.length);
  } while (cursor && all.length < maxEvents && characters < maxCharacters);
  save(cursor ? "events-partial.ndjson" : "events.ndjson", all);
  return { events: all.length, partial: !!cursor };
}

export function DownloadEvents({ logs }: { logs: LogSearch }) {
  const [progress, setProgress] = useState<number>();
  const task = useTask(progress !== undefined, (signal) => download(logs, setProgress, signal));
  const busy = progress !== undefined && !task.data && !task.error && !task.canceled;
  const start = () => {
    setProgress(0);
    task.reload();
  };
  return (
    <>
      <button class="quiet" title="Save all matching events as NDJSON" onClick={busy ? task.cancel : start}>
        <Icon name={busy ? "close" : "download"} />
        {busy ? `Cancel (${count(progress)})` : "Download"}
      </button>
      <ErrorNotice error={task.error} />
      {task.data?.partial && (
        <Notice tone="warning">
          The file has only the first {plural(task.data.events, "event")}. For more, use <code>dunlin query --limit 0</code>.
        </Notice>
      )}
    </>
  );
}
