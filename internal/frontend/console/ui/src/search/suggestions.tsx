// The fields of the search form that suggest what the cluster has. None asks before it is used.

import { useId, useState } from "preact/hooks";
import { get, request, tenantHeader } from "../api";
import { Field } from "../components/controls";
import { useLoad } from "../load";
import { mayList, streamScopes, useSession } from "../permissions";
import { folderOf, lastCharacter } from "../streams/folders";
import { decoded, parseLabelSet, root } from "../streams/labels";
import { labelSelector, quote, unfinished } from "./logql";
import type { Range } from "./range";
import { iso } from "./requests";

interface Input {
  text: string;
  onInput: (text: string) => void;
}

function Suggesting({ label, placeholder, text, options, onInput, onFocus }: Input & { label: string; placeholder: string; options: string[]; onFocus: () => void }) {
  const id = useId();
  return (
    <div class={`term-${label.toLowerCase()}`}>
      <Field label={label}>
        <input list={id} placeholder={placeholder} autocomplete="off" spellcheck={false} autocapitalize="off" value={text} onInput={(e) => onInput(e.currentTarget.value)} onFocus={onFocus} />
      </Field>
      <datalist id={id}>
        {[...new Set(options)].map((option) => (
          <option key={option} value={option} />
        ))}
      </datalist>
    </div>
  );
}

const maxOptions = 1000;

/** Suggests the folders and streams of the folder that is being typed. Pushed streams are found by labels. */
export function StreamsField({ text, onInput }: Input) {
  const session = useSession();
  const [used, setUsed] = useState(false);
  const prefix = folderOf(text);
  const listing = useLoad(used && mayList(session, prefix) ? [prefix] : null, (signal) => get<{ streams: string[] }>("v1/streams", { prefix, limit: maxOptions }, signal));
  const names = listing.data?.streams.filter((name) => folderOf(name) !== prefix || !parseLabelSet(name)) ?? [];
  const options = names.map((name) => prefix + name.slice(prefix.length).replace(/\/.*/s, "/*"));
  return <Suggesting label="Streams" placeholder="All, or shop/*" text={text} options={options} onInput={onInput} onFocus={() => setUsed(true)} />;
}

/** Suggests the next label, or the values of the label that is being typed, among the streams that the matchers before it select. */
export function LabelsField({ text, onInput, tenant, range }: Input & { tenant: string; range?: Range }) {
  const [used, setUsed] = useState(false);
  const { before, matchers, name, operator } = unfinished(text);
  const path = operator ? `label/${name}/values` : "labels";
  const query = { query: labelSelector(matchers), start: range && iso(range.from), end: range && iso(range.to) };
  const listing = useLoad(used && !operator?.endsWith("~") ? [path, query, tenant] : null, async (signal): Promise<{ data?: string[] }> => {
    return (await request(`loki/api/v1/${path}`, { query, headers: tenantHeader(tenant), signal })).json();
  });
  const found = listing.data?.data?.slice(0, maxOptions) ?? [];
  const unused = (label: string) => !matchers.some((matcher) => matcher.name === label);
  const options = operator ? found.map((value) => before + name + operator + quote(value)) : found.filter(unused).map((label) => `${before}${label}=`);
  return <Suggesting label="Labels" placeholder='All, or app="cart"' text={text} options={options} onInput={onInput} onFocus={() => setUsed(true)} />;
}

/** Suggests the tenants that have streams, or those that the user's permissions name. */
export function TenantField({ text, onInput }: Input) {
  const session = useSession();
  const [used, setUsed] = useState(false);
  const listing = useLoad(used && mayList(session, root) ? [] : null, someOfEachTenant);
  const names = listing.data ?? streamScopes(session, "read").map(({ name }) => name);
  const options = names.flatMap((name) => decoded(/^loki\/([^/]*)\//.exec(name)?.[1] ?? "") || []);
  return <Suggesting label="Tenant" placeholder="default" text={text} options={options} onInput={onInput} onFocus={() => setUsed(true)} />;
}

const tenantPages = { requests: 20, streams: 100 };

/** After each page, the rest of its last tenant is skipped. */
async function someOfEachTenant(signal: AbortSignal): Promise<string[]> {
  const names: string[] = [];
  let after: string | undefined;
  for (let i = 0; i === 0 || (after && i < tenantPages.requests); i++) {
    const page = await get<{ streams: string[]; next: string | null }>("v1/streams", { prefix: root, after, limit: tenantPages.streams }, signal);
    names.push(...page.streams);
    after = page.next?.replace(/^(loki\/[^/]*\/).*/s, `$1${lastCharacter}`);
  }
  return names;
}
