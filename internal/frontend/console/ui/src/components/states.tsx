import type { ComponentChildren } from "preact";
import { capitalize } from "../format";
import type { Loaded } from "../load";
import { Icon, type IconName } from "./icon";
import type { Tone } from "./layout";

export function Notice({ tone, children }: { tone: Exclude<Tone, "neutral">; children: ComponentChildren }) {
  return (
    <div class={`notice ${tone}`} role={tone === "critical" ? "alert" : "status"}>
      <Icon name={tone} />
      <div>{children}</div>
    </div>
  );
}

export function ErrorNotice({ error, retry }: { error?: Error; retry?: () => void }) {
  if (!error) {
    return null;
  }
  return (
    <Notice tone="critical">
      {capitalize(error.message)}{" "}
      {retry && (
        <button type="button" class="link" onClick={retry}>
          Try again
        </button>
      )}
    </Notice>
  );
}

export function Empty({ icon, title, children }: { icon: IconName; title: string; children?: ComponentChildren }) {
  return (
    <div class="empty">
      <Icon name={icon} />
      <h3>{title}</h3>
      {children && <p>{children}</p>}
    </div>
  );
}

export function Loading() {
  return (
    <div class="loading" role="status" aria-label="Loading">
      <span />
      <span />
      <span />
    </div>
  );
}

/** Shows what was loaded, below the error of the last attempt. */
export function Await<T>({ loaded, children }: { loaded: Loaded<T>; children: (data: T) => ComponentChildren }) {
  return (
    <>
      <ErrorNotice error={loaded.error} retry={loaded.reload} />
      {loaded.data !== undefined ? children(loaded.data) : !loaded.error && <Loading />}
    </>
  );
}
