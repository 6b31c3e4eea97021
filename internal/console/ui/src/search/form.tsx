import { useRef } from "preact/hooks";
import { get } from "../api";
import { Field, Form, Segments, Select } from "../components/controls";
import { Icon } from "../components/icon";
import { useLoad } from "../load";
import { mayList, useSession } from "../permissions";
import { type Params, useDraft } from "../router";
import { logQuery, parseScope } from "./logql";
import { defaultFrom, formatTime, presets, type Range } from "./range";

const levels = ["one", "local_quorum", "quorum", "all"];
const custom = "custom";

/** The query of a link: its LogQL, or else its filters. */
export function queryOf({ q, streams = "", type, text, case: letterCase }: Params): string {
  return q ?? logQuery({ scope: parseScope(streams), type, text, ignoreCase: letterCase === "any" });
}

interface Props {
  params: Params;
  /** The range that is shown, from which a custom range starts. */
  range?: Range;
  onSearch: (changes: Params) => void;
}

export function SearchForm({ params, range, onSearch }: Props) {
  const [streams, setStreams] = useDraft(params.streams);
  const [text, setText] = useDraft(params.text);
  const [type, setType] = useDraft(params.type);
  const [q, setQ] = useDraft(params.q);
  const [from, setFrom] = useDraft(params.from ?? defaultFrom);
  const [to, setTo] = useDraft(params.to);
  const logql = params.q !== undefined;
  const isCustom = params.to !== undefined || !presets.has(params.from ?? defaultFrom);

  const filters = { streams, text, type };
  const search = (changes: Params = {}) => {
    const times = isCustom && { from: from.trim(), to: to.trim() };
    onSearch({ ...(logql ? { q: q.trim() ? q : queryOf({}) } : filters), ...times, ...changes });
  };
  const chooseRange = (choice: string) => {
    if (choice !== custom) {
      search({ from: choice, to: undefined });
    } else {
      search(range ? { from: formatTime(range.from), to: formatTime(range.to) } : { from: defaultFrom, to: "now" });
    }
  };
  // The filters stay in the link, so that switching back finds them.
  const chooseMode = (mode: string) => search({ q: mode === "LogQL" ? queryOf({ ...filters, case: params.case }) : undefined });

  return (
    <Form class="search-form" onSubmit={search}>
      <header class="page-header">
        <h1>Search</h1>
        <Segments label="Search by" value={logql ? "LogQL" : "Filters"} options={["Filters", "LogQL"]} onChange={chooseMode} />
        <div class="range">
          {isCustom && (
            <>
              <input aria-label="From (UTC)" title="From (UTC)" placeholder="YYYY-MM-DD hh:mm" spellcheck={false} value={from} onInput={(e) => setFrom(e.currentTarget.value)} />
              <input aria-label="Before (UTC)" title="Before (UTC)" placeholder="now" spellcheck={false} value={to} onInput={(e) => setTo(e.currentTarget.value)} />
            </>
          )}
          <Select label="Range" value={isCustom ? custom : (params.from ?? defaultFrom)} options={[...presets.keys(), custom]} describe={(o) => presets.get(o) ?? "Custom (UTC)"} onChange={chooseRange} />
          <Select label="Read level" value={params.r ?? "quorum"} options={levels} describe={(level) => `Read at ${level}`} onChange={(r) => search({ r })} />
        </div>
      </header>
      <div class="card terms">
        {logql ? (
          <Editor text={q} onInput={setQ} onRun={search} />
        ) : (
          <>
            <StreamsField text={streams} onInput={setStreams} />
            <div class="text">
              <Field label="Text">
                <input type="search" placeholder="A word, an id or a phrase" spellcheck={false} autocapitalize="off" value={text} onInput={(e) => setText(e.currentTarget.value)} />
              </Field>
              <button type="button" class="quiet" aria-label="Match case" title="Match case" aria-pressed={params.case !== "any"} onClick={() => search({ case: params.case === "any" ? undefined : "any" })}>
                Aa
              </button>
            </div>
            <Field label="Type">
              <input placeholder="Any" spellcheck={false} autocapitalize="off" value={type} onInput={(e) => setType(e.currentTarget.value)} />
            </Field>
          </>
        )}
        <button class="primary">
          <Icon name="search" />
          Search
        </button>
      </div>
    </Form>
  );
}

function Editor({ text, onInput, onRun }: { text: string; onInput: (text: string) => void; onRun: () => void }) {
  const runOnEnter = (event: KeyboardEvent) => {
    if (event.key === "Enter" && !event.shiftKey && !event.isComposing) {
      event.preventDefault();
      onRun();
    }
  };
  return (
    <textarea
      aria-label="LogQL query"
      title="Enter runs the query, and Shift-Enter begins a new line"
      data-search
      rows={Math.min(text.split("\n").length, 10)}
      spellcheck={false}
      autocapitalize="off"
      value={text}
      onInput={(e) => onInput(e.currentTarget.value)}
      onKeyDown={runOnEnter}
    />
  );
}

/** Suggests the folders and streams of the folder that is being typed. */
function StreamsField({ text, onInput }: { text: string; onInput: (text: string) => void }) {
  const session = useSession();
  const edited = useRef(false);
  const prefix = text.slice(0, text.lastIndexOf("/") + 1);
  const names = useLoad(edited.current && mayList(session, prefix) ? [prefix] : null, (signal) => get<{ streams: string[] }>("v1/streams", { prefix, limit: 1000 }, signal));
  const suggestions = new Set(names.data?.streams.map((name) => prefix + name.slice(prefix.length).replace(/\/.*/s, "/*")));
  const edit = (value: string) => {
    edited.current = true;
    onInput(value);
  };
  return (
    <>
      <Field label="Streams">
        <input list="stream-names" placeholder="All, or shop/*" autocomplete="off" spellcheck={false} autocapitalize="off" value={text} onInput={(e) => edit(e.currentTarget.value)} />
      </Field>
      <datalist id="stream-names">
        {[...suggestions].map((name) => (
          <option key={name} value={name} />
        ))}
      </datalist>
    </>
  );
}
