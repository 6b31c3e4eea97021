import type { ComponentChildren } from "preact";
import { useEffect, useId, useRef, useState } from "preact/hooks";
import { type Paging, presentView, useDraft } from "../router";
import { Icon } from "./icon";

/** Gives an element the keyboard's focus, if the one that had it was removed. */
export function refocus(element: HTMLElement | null | undefined) {
  if (document.activeElement === document.body) {
    element?.focus({ preventScroll: true });
  }
}

export function Form({ onSubmit, children, class: className }: { onSubmit: () => unknown; class: string; children: ComponentChildren }) {
  const submit = (event: Event) => {
    event.preventDefault();
    onSubmit();
  };
  return (
    <form class={className} onSubmit={submit}>
      {children}
    </form>
  );
}

export function Field({ label, children }: { label: string; children: ComponentChildren }) {
  return (
    <label class="field">
      <span>{label}</span>
      {children}
    </label>
  );
}

interface Choice {
  label: string;
  value: string;
  options: readonly string[];
  describe?: (option: string) => string;
  onChange: (value: string) => void;
}

/** A link may name a value that is not among the usual options. */
const including = (options: readonly string[], value: string) => (options.includes(value) ? options : [...options, value]);

export function Select({ label, value, options, describe = String, onChange }: Choice) {
  return (
    <Field label={label}>
      <select aria-label={label} value={value} onChange={(e) => onChange(e.currentTarget.value)}>
        {including(options, value).map((option) => (
          <option key={option} value={option}>
            {describe(option)}
          </option>
        ))}
      </select>
    </Field>
  );
}

/** Radio buttons that look like one control. */
export function Segments({ label, value, options, describe = String, onChange }: Choice) {
  const name = useId();
  return (
    <div class="segments" role="radiogroup" aria-label={label}>
      {including(options, value).map((option) => (
        <label key={option}>
          <input type="radio" name={name} checked={option === value} onChange={() => onChange(option)} />
          {describe(option)}
        </label>
      ))}
    </div>
  );
}

const searchDelayMs = 200;

/** Reports its text when typing pauses. */
export function Search({ label, value = "", onSearch }: { label: string; value?: string; onSearch: (text: string) => void }) {
  const [text, setText] = useDraft(value);
  const latest = useRef(onSearch);
  latest.current = onSearch;
  useEffect(() => {
    if (text === value) {
      return;
    }
    const view = presentView();
    const timer = setTimeout(() => presentView() === view && latest.current(text), searchDelayMs);
    return () => clearTimeout(timer);
  }, [text, value]);
  return (
    <div class="search">
      <Icon name="search" />
      <input type="search" aria-label={label} placeholder={label} spellcheck={false} value={text} onInput={(e) => setText(e.currentTarget.value)} />
      <kbd aria-hidden="true">/</kbd>
    </div>
  );
}

/** Its buttons are never disabled, which would take the keyboard's focus from them. */
export function Pager({ paging, children }: { paging: Paging; children: ComponentChildren }) {
  const button = (label: string, go?: () => void) => (
    <button type="button" aria-disabled={!go} onClick={go}>
      {label}
    </button>
  );
  return (
    <footer class="pager">
      <span class="hint">{children}</span>
      <div class="actions">
        {button("First", paging.first)}
        {button("Previous", paging.previous)}
        {button("Next", paging.next)}
      </div>
    </footer>
  );
}

/** Text with a button that copies it. Children, if any, are the same text with highlighting. */
export function Code({ text, children }: { text: string; children?: ComponentChildren }) {
  const [copied, setCopied] = useState(false);
  const block = useRef<HTMLPreElement>(null);
  const copy = async () => {
    try {
      await navigator.clipboard.writeText(text);
      setCopied(true);
    } catch {
      getSelection()?.selectAllChildren(block.current!); // pages without TLS have no clipboard
    }
  };
  return (
    <div class="code">
      <pre ref={block}>{children ?? text}</pre>
      <button type="button" class="quiet" aria-label={copied ? "Copied" : "Copy"} title="Copy" onClick={copy} onBlur={() => setCopied(false)}>
        <Icon name={copied ? "check" : "copy"} />
      </button>
    </div>
  );
}
