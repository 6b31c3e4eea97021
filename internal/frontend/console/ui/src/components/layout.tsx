import type { ComponentChildren } from "preact";

export type Tone = "good" | "warning" | "critical" | "info" | "neutral";

interface Section {
  title?: ComponentChildren;
  note?: ComponentChildren;
  actions?: ComponentChildren;
  children?: ComponentChildren;
}

export function PageHeader({ title, note, actions }: Section) {
  return (
    <header class="page-header">
      <div>
        <h1>{title}</h1>
        {note && <p class="hint">{note}</p>}
      </div>
      <div class="actions">{actions}</div>
    </header>
  );
}

export function Card({ title, note, actions, children }: Section) {
  return (
    <section class="card">
      {title && (
        <header>
          <div>
            <h2>{title}</h2>
            {note && <p class="hint">{note}</p>}
          </div>
          <div class="actions">{actions}</div>
        </header>
      )}
      {children}
    </section>
  );
}

export function Badge({ tone = "neutral", title, children }: { tone?: Tone; title?: string; children: ComponentChildren }) {
  return (
    <span class={`badge ${tone}`} title={title}>
      {children}
    </span>
  );
}

/** A bar that illustrates a figure, which has to stand beside it as text. */
export function Meter({ share, tone = "info" }: { share: number; tone?: Tone }) {
  return (
    <span class={`meter ${tone}`} aria-hidden="true">
      <span style={{ width: `${Math.min(share, 1) * 100}%` }} />
    </span>
  );
}

export const Missing = () => <span class="muted">–</span>;

/** One of the large numbers in a <dl class="card figures">. */
export function Figure({ label, value, tone, children }: { label: string; value: string; tone?: Tone; children?: ComponentChildren }) {
  return (
    <div>
      <dt>{label}</dt>
      <dd class={tone ? `value toned ${tone}` : "value"}>{value}</dd>
      <dd class="hint clip">{children}</dd>
    </div>
  );
}

/** One row of a <dl class="facts">. */
export function Fact({ label, children }: { label: string; children: ComponentChildren }) {
  return (
    <div>
      <dt>{label}</dt>
      <dd>{children}</dd>
    </div>
  );
}
