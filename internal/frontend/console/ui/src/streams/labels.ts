// The names of pushed streams, as package labelset writes them: loki/TENANT/GROUP/{app="cart",namespace="prod"}

export interface Label {
  name: string;
  value: string;
}

export interface LabelSet {
  /** The stream's name. */
  stream: string;
  /** Empty for lines that were pushed without a tenant. */
  tenant: string;
  /** The label that GROUP repeats. */
  group?: Label;
  labels: Label[];
}

export const root = "loki/";
const defaultTenant = "default";
export const noGroup = "-";
const groupLabels = ["namespace", "k8s_namespace_name", "job"];

/** Escapes all but the unreserved characters of RFC 3986. */
const encoded = (text: string) => encodeURIComponent(text).replace(/[!'()*]/g, (c) => `%${c.charCodeAt(0).toString(16).toUpperCase()}`);

/** The text of a TENANT or a GROUP, or undefined if no push writes such a segment. */
export function decoded(segment: string): string | undefined {
  try {
    const text = decodeURIComponent(segment);
    return encoded(text) === segment ? text : undefined;
  } catch {
    return undefined;
  }
}

const namePattern = /^loki\/([^/]+)\/([^/]+)\/\{(.+)\}$/s;
const labelPattern = /([a-z_]\w*)=("(?:[^"\\]|\\.)+")(?:,(?!$)|$)/gisy;

/** Returns undefined for an ordinary stream, which includes every name that the node would not select by labels. */
export function parseLabelSet(stream: string): LabelSet | undefined {
  const [, tenantSegment = "", groupSegment, list = ""] = namePattern.exec(stream) ?? [];
  const matches = [...list.matchAll(labelPattern)];
  const tenant = decoded(tenantSegment);
  if (!tenant || matches.map(([text]) => text).join("") !== list) {
    return undefined;
  }
  try {
    const labels = matches.map(([, name, literal]): Label => ({ name: name!, value: JSON.parse(literal!) }));
    const group = groupLabels.flatMap((name) => labels.filter((label) => label.name === name))[0];
    const ascending = labels.every(({ name }, i) => i === 0 || labels[i - 1]!.name < name);
    return ascending && groupSegment === segmentOf(group) ? { stream, tenant: tenant === defaultTenant ? "" : tenant, group, labels } : undefined;
  } catch {
    return undefined; // an escape that no push writes
  }
}

function segmentOf(group?: Label): string {
  if (!group) {
    return noGroup;
  }
  return group.value === noGroup ? "%2D" : encoded(group.value);
}

/** The part of a name in which a "/" ends a folder. Labels such as filename="/var/log/a" make no folders. */
export const folderPart = (name: string) => /^loki\/[^/]+\/[^/]+\/(?=\{)/.exec(name)?.[0] ?? name;

/** The labels that say most about a stream, in the usual setups of Kubernetes, Docker and OpenTelemetry. */
const leading = ["app", "service_name", "job", "container", "k8s_container_name", "pod", "k8s_pod_name", "host", "instance"];

/** The most telling labels first. A service_name that only repeats another label comes last. */
export function ranked(labels: Label[]): Label[] {
  const rank = (label: Label) => {
    if (label.name === "service_name" && labels.some((other) => other !== label && other.value === label.value)) {
      return leading.length + 1;
    }
    return leading.includes(label.name) ? leading.indexOf(label.name) : leading.length;
  };
  return labels.toSorted((a, b) => rank(a) - rank(b));
}

/** The names of the labels that have one value in all sets, and so tell none of them apart. */
export function sharedNames([first, ...others]: LabelSet[]): string[] {
  const inAll = ({ name, value }: Label) => others.every(({ labels }) => labels.some((label) => label.name === name && label.value === value));
  return first?.labels.filter(inAll).map(({ name }) => name) ?? [];
}

/** The labels that tell a set from others come first. */
export const distinctFirst = ({ labels }: LabelSet, shared: string[]) => ranked(labels).toSorted((a, b) => Number(shared.includes(a.name)) - Number(shared.includes(b.name)));

export const labelText = ({ name, value }: Label) => `${name}=${JSON.stringify(value)}`;

/** A stream's name as plain text: for a label set, its labels and its tenant. */
export function streamText(stream: string): string {
  const set = parseLabelSet(stream);
  return set ? ranked(set.labels).map(labelText).join(", ") + (set.tenant && ` (tenant ${set.tenant})`) : stream;
}
