// The search that follows a click on a label or a field.

import { textOf } from "../json";
import { href, type Params } from "../router";
import type { StoredEvent } from "../streams/events";
import { type Field, fieldsOf, labelName } from "../streams/fields";
import { folderPart, type Label, type LabelSet } from "../streams/labels";
import { equals, labelSelector, matcherList, parseMatchers, parseScope, quote } from "./logql";
import { eventLabels, isOnLabels, type Matcher, pipeline, rewrites, selectors, stageKeywords, unquote } from "./outline";
import { queryOf, tenantOf } from "./params";

/** Longer values would soon fill the 8 KiB of a query. */
const maxValueLength = 1000;

/** The words that no query may use as a label. */
const keywords = [...stageKeywords, "label_replace", "vector", "offset", "bool", "on", "ignoring", "group_left", "group_right"];
export const canName = (label: string) => /^[a-z_]\w*$/i.test(label) && !keywords.includes(label.toLowerCase());

/** Parsers skip arrays and null. Only they can give a field another name. */
export function canFilter(field: Field): boolean {
  const named = field.kind === "json" || field.kind === "logfmt" || canName(field.name);
  return named && field.name !== "" && field.json.length <= maxValueLength && !/^([[{]|null)/.test(field.json);
}

/** A search for all streams that have some labels. */
export const labelSearch = ({ tenant }: LabelSet, labels: Label[]): Params => ({ by: "labels", tenant, labels: matcherList(labels.map(equals)) });

/** Narrows the search that has found an event to the events with the same value of a field. */
export function narrowed(search: Params, event: StoredEvent, field: Field): Params {
  const params = event.set && !isOnLabels(queryOf(search)) ? movedToLabels(search, event.set, field) : search;
  if (field.kind !== "label") {
    return { ...params, tenant: tenantOf(params), q: withFilter(queryOf(params), fieldsOf(event), field) };
  }
  const matcher = equals({ name: field.name, value: textOf(field.json) });
  const including = (matchers: Matcher[]) => [...matchers.filter(({ name }) => name !== matcher.name), matcher];
  if (params.q === undefined) {
    return { ...params, labels: matcherList(including(parseMatchers(params.labels ?? ""))) };
  }
  return { ...params, q: withSelector(params.q, (matchers) => labelSelector(including(matchers))) };
}

export const narrowedLink = (search: Params, event: StoredEvent, field: Field) => href("search", { ...narrowed(search, event, field), event: undefined, around: undefined });

/**
 * Only a selector on labels sees the labels, the metadata and the line of a pushed event. The new search
 * covers the event's tenant, or only its group or its stream if the search by names did.
 */
function movedToLabels(params: Params, set: LabelSet, clicked: Field): Params {
  const within = (names: string) => {
    if (names === set.stream) {
      return clicked.kind === "label" ? [] : set.labels.filter(({ name }) => canName(name)); // one stream's label leads to the other streams with it
    }
    return set.group && names.startsWith(folderPart(set.stream)) ? [set.group] : [];
  };
  if (params.q === undefined) {
    return { ...params, streams: undefined, ...labelSearch(set, within(parseScope(params.streams ?? "").name)) };
  }
  const moved = (matchers: Matcher[]) => {
    const names = matchers.find(({ name, operator }) => name === "stream" && operator.startsWith("="));
    const levels = matchers.filter(({ name }) => name === "type" || name === "detected_level");
    const others = matchers.filter(({ name }) => !eventLabels.includes(name));
    const selector = labelSelector([...within((names && unquote(names.literal)) ?? "").map(equals), ...others]);
    return selector + levels.map(({ operator, literal }) => ` | detected_level${operator}${literal}`).join("");
  };
  return { ...params, tenant: set.tenant, q: withSelector(params.q, moved) };
}

function withSelector(query: string, rewrite: (matchers: Matcher[]) => string): string {
  const { matchers, start, end } = selectors(query)[0]!;
  return query.slice(0, start) + rewrite(matchers) + query.slice(end);
}

/** Adds a filter on one of an event's fields, and the parser that it needs. */
function withFilter(query: string, all: Field[], field: Field): string {
  const { stages, end } = pipeline(query);
  // A field of the event is read before a stage can rewrite the line, or drop the label.
  const later = field.kind === "parsed" ? undefined : stages.find(rewrites);
  const earlier = later ? stages.slice(0, stages.indexOf(later)) : stages;
  const present = new Set(earlier.map(({ tokens }) => compact(tokens.map(({ text }) => text).join(""))));
  const added = filterStages(all, field).filter((stage) => !present.has(compact(stage)));
  if (later) {
    const at = later.tokens[0]!.start;
    return query.slice(0, at) + added.map((stage) => `${stage} `).join("") + query.slice(at);
  }
  return query.slice(0, end) + added.map((stage) => ` ${stage}`).join("") + query.slice(end);
}

/** A stage without the spaces before its first string. */
const compact = (stage: string) => stage.replace(/^[^"`]*/, (start) => start.replaceAll(" ", ""));

function filterStages(all: Field[], field: Field): string[] {
  const filter = (name: string) => `| ${name}=${quote(textOf(field.json))}`;
  if (field.kind === "parsed") {
    return [filter(field.name)];
  }
  if (field.kind === "metadata") {
    const hidden = all.some(({ kind, name }) => kind === "label" && name === field.name);
    return [filter(hidden ? `${field.name}_extracted` : field.name)];
  }
  // A field whose name is taken, or is a keyword, gets a name of its own.
  const others = all.filter(({ kind, name }) => kind !== "parsed" && !(kind === field.kind && name === field.name));
  const taken = [...eventLabels, "__error__", ...others.map(labelName)];
  let name = labelName(field);
  while (taken.includes(name) || !canName(name)) {
    name += "_";
  }
  const source = field.kind === "json" ? jsonPath(field.path) : field.name;
  return [name === labelName(field) ? `| ${field.kind}` : `| ${field.kind} ${name}=${quote(source)}`, filter(name)];
}

const jsonPath = (keys: string[]) => keys.map((key, i) => (/^[a-z_]\w*$/i.test(key) ? (i > 0 ? "." : "") + key : `[${quote(key)}]`)).join("");
