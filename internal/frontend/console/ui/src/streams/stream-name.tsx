// A stream's name, and a pushed stream's labels in its place.

import { type Label, type LabelSet, parseLabelSet, ranked, streamText } from "./labels";

interface ChipProps extends Label {
  /** The search that a click starts. */
  href?: string;
  /** Keeps the chips of a long table out of the keyboard's way. An opened event has them all again. */
  skipped?: boolean;
}

/** The text beyond this length would be cut off anyway. */
const maxShownLength = 1000;

export function Chip({ name, value, href, skipped }: ChipProps) {
  const shown = value.slice(0, maxShownLength);
  const content = (
    <>
      <bdi class="key">{name}=</bdi>
      <bdi>{shown}</bdi>
    </>
  );
  if (!href) {
    return <span class="chip">{content}</span>;
  }
  return (
    <a class="chip" href={href} title={`Filter by ${name}=${shown}`} tabIndex={skipped ? -1 : undefined} onClick={(click) => click.stopPropagation()}>
      {content}
    </a>
  );
}

export const Tenant = ({ set }: { set: LabelSet }) => (set.tenant ? <bdi class="chip tenant" title="Tenant">{set.tenant}</bdi> : null);

/** The name of an ordinary stream, or the tenant and the first labels of a pushed stream. */
export function StreamName({ stream, most = 3 }: { stream: string; most?: number }) {
  const set = parseLabelSet(stream);
  if (!set) {
    return <span class="name">{stream}</span>;
  }
  return (
    <span class="labels" title={streamText(stream)}>
      <Tenant set={set} />
      <FirstLabels labels={ranked(set.labels)} most={most} />
    </span>
  );
}

export function FirstLabels({ labels, most, link }: { labels: Label[]; most: number; link?: (label: Label) => string | undefined }) {
  return (
    <>
      {labels.slice(0, most).map((label) => (
        <Chip key={label.name} {...label} href={link?.(label)} skipped />
      ))}
      {labels.length > most && <small>+{labels.length - most}</small>}
    </>
  );
}
