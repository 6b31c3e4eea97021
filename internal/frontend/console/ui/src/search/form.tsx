import { Field, Form, Segments, Select } from "../components/controls";
import { Icon } from "../components/icon";
import { type Params, useDraft } from "../router";
import { isLogQuery, isOnLabels } from "./outline";
import { modeOf, modes, queryOf, tenantOf } from "./params";
import { allTime, defaultFrom, formatTime, presets, type Range } from "./range";
import { LabelsField, StreamsField, TenantField } from "./suggestions";

const levels = ["one", "local_quorum", "quorum", "all"];
const custom = "custom";

interface Props {
  params: Params;
  /** The range that is shown, from which a custom range starts. */
  range?: Range;
  onSearch: (changes: Params) => void;
}

export function SearchForm({ params, range, onSearch }: Props) {
  const [streams, setStreams] = useDraft(params.streams);
  const [labels, setLabels] = useDraft(params.labels);
  const [tenant, setTenant] = useDraft(params.tenant);
  const [text, setText] = useDraft(params.text);
  const [type, setType] = useDraft(params.type);
  const [q, setQ] = useDraft(params.q);
  const [from, setFrom] = useDraft(params.from ?? defaultFrom);
  const [to, setTo] = useDraft(params.to);
  const mode = modeOf(params);
  const logs = isLogQuery(params.q ?? "{");
  const live = logs && params.mode === "live";
  const isCustom = params.to !== undefined || !presets.has(params.from ?? defaultFrom);
  // A tenant also limits a selector on names, so the field stays for as long as a tenant is set.
  const hasTenant = mode === "Labels" || (mode === "LogQL" && (isOnLabels(q) || !!params.tenant || !!tenant));

  const filters = { streams, labels, text, type };
  const search = (changes: Params = {}) => {
    const times = isCustom && { from: from.trim(), to: to.trim() };
    onSearch({ ...(mode === "LogQL" ? { q: q.trim() ? q : queryOf({}) } : filters), tenant: tenant.trim(), ...times, ...changes });
  };
  const chooseRange = (choice: string) => {
    if (choice !== custom) {
      search({ from: choice, to: undefined });
    } else {
      search(range && params.from !== allTime ? { from: formatTime(range.from), to: formatTime(range.to) } : { from: defaultFrom, to: "now" });
    }
  };
  const chooseMode = (chosen: string) => {
    if (chosen !== "LogQL") {
      search({ q: undefined, by: chosen === "Labels" ? "labels" : undefined });
      return;
    }
    const drafted = { ...params, ...filters, tenant: tenant.trim() };
    try {
      search({ q: queryOf(drafted), tenant: tenantOf(drafted) });
    } catch {
      search({ q: `{${labels}}` }); // labels that cannot be read: the editor shows where they are wrong
    }
  };

  return (
    <Form class="search-form" onSubmit={search}>
      <header class="page-header">
        <h1>Search</h1>
        <Segments label="Search by" value={mode} options={modes} onChange={chooseMode} />
        <div class="range">
          {isCustom && !live && (
            <>
              <input aria-label="From (UTC)" title="From (UTC)" placeholder="YYYY-MM-DD hh:mm" spellcheck={false} value={from} onInput={(e) => setFrom(e.currentTarget.value)} />
              <input aria-label="Before (UTC)" title="Before (UTC)" placeholder="now" spellcheck={false} value={to} onInput={(e) => setTo(e.currentTarget.value)} />
            </>
          )}
          {!live && <Select label="Range" value={isCustom ? custom : (params.from ?? defaultFrom)} options={[...presets.keys(), custom]} describe={(o) => presets.get(o) ?? "Custom (UTC)"} onChange={chooseRange} />}
          <Select label="Read level" value={params.r ?? "quorum"} options={levels} describe={(level) => `Read at ${level}`} onChange={(r) => search({ r })} />
          {logs && (
            <button type="button" title="Follow the matching events as they arrive" aria-pressed={live} onClick={() => search({ mode: live ? undefined : "live" })}>
              <Icon name="running" />
              Live
            </button>
          )}
        </div>
      </header>
      <div class="card terms">
        {hasTenant && <TenantField text={tenant} onInput={setTenant} />}
        {mode === "LogQL" ? (
          <Editor text={q} onInput={setQ} onRun={search} />
        ) : (
          <>
            {mode === "Labels" ? <LabelsField text={labels} onInput={setLabels} tenant={tenant.trim()} range={range} /> : <StreamsField text={streams} onInput={setStreams} />}
            <div class="text">
              <Field label="Text">
                <input type="search" placeholder="A word, an id or a phrase" spellcheck={false} autocapitalize="off" value={text} onInput={(e) => setText(e.currentTarget.value)} />
              </Field>
              <button type="button" class="quiet word" aria-label="Whole word" title="Whole word" aria-pressed={!!params.word} onClick={() => search({ word: params.word ? undefined : "1" })}>
                <u>ab</u>
              </button>
              <button type="button" class="quiet" aria-label="Match case" title="Match case" aria-pressed={params.case !== "any"} onClick={() => search({ case: params.case === "any" ? undefined : "any" })}>
                Aa
              </button>
            </div>
            <Field label={mode === "Labels" ? "Level" : "Type"}>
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
