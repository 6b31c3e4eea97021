import { useContext, useEffect, useRef, useState } from "preact/hooks";
import { get } from "./api";
import { refocus } from "./components/controls";
import { Icon } from "./components/icon";
import { Card } from "./components/layout";
import { Empty, Notice } from "./components/states";
import { Consistency } from "./consistency/consistency";
import { capitalize } from "./format";
import { Groups } from "./groups/groups";
import { type LateFailure, LateFailureContext, useLoad } from "./load";
import { Backups } from "./operate/backups";
import { Dropped } from "./operate/dropped";
import { Erasures } from "./operate/erasures";
import { Retention } from "./operate/retention";
import { Running } from "./operate/running";
import { Top } from "./operate/top";
import { Users } from "./operate/users";
import { clusterEveryMs } from "./overview/cluster";
import { NodePage } from "./overview/node";
import { Outage } from "./overview/outage";
import { Overview } from "./overview/overview";
import { useTraffic } from "./overview/traffic";
import { mayErase, seesCluster, useSession } from "./permissions";
import { QueryView } from "./query/query";
import { StatementText } from "./query/results";
import { href, type Params, useRoute } from "./router";
import { SearchView } from "./search/search";
import { streamText } from "./streams/labels";
import { StreamList } from "./streams/list";
import { Stream } from "./streams/stream";
import { ThemeContext } from "./theme";
import type { Session, Status } from "./types";

const views = ["overview", "streams", "search", "groups", "consistency", "query", "users", "top", "running", "backups", "retention", "erasures", "dropped"] as const;

/** The views that need an administrator in a protected cluster. */
const clusterViews = ["overview", "node", "users", "top", "running", "backups", "retention", "dropped"];

const dataViews = ["streams", "search", "groups", "query", "erasures"];

/** The keys of partitions count as data, unless an administrator has logged in. */
const showsData = (view: string, session: Session) => dataViews.includes(view) || (view === "top" && !session.protected);

const titles: Record<string, string> = { query: "CQL", dropped: "Dropped tables", running: "Running queries", top: "Hottest partitions" };
const titleOf = (view: string) => (Object.hasOwn(titles, view) ? titles[view]! : capitalize(view));

export function Shell({ onLogOut, onToggleTheme }: { onLogOut: () => void; onToggleTheme: () => void }) {
  const session = useSession();
  const theme = useContext(ThemeContext);
  const allowed = (name: string) => (name === "erasures" ? mayErase(session) : !clusterViews.includes(name) || seesCluster(session));
  const offered = views.filter(allowed);
  const route = useRoute();
  const view = route.view || offered[0]!;
  // Polled here, so that the charts keep their history while another view is open.
  const traffic = useTraffic(seesCluster(session));
  // The node responds from its own state, so this is cheap enough for every view.
  const status = useLoad(seesCluster(session) ? [] : null, (signal) => get<Status>("v1/status", {}, signal), clusterEveryMs);
  // Only a narrow screen hides the menu.
  const [menuOpen, setMenuOpen] = useState(false);
  const main = useRef<HTMLElement>(null);
  const [lateFailures, setLateFailures] = useState<LateFailure[]>([]);
  // Each view's link leads back to where the user left it.
  const lastParams = useRef(new Map<string, Params>()).current;
  lastParams.set(view, route.params);

  const subject = route.params.stream === undefined ? titleOf(view) : streamText(route.params.stream);
  useEffect(() => {
    document.title = `${subject} · ${session.cluster ?? "Dunlin"}`;
    scrollTo(0, 0);
  }, [subject, session.cluster]);
  // A link to a stream, or back, goes away with its view, and takes the keyboard's focus along.
  const firstSubject = useRef<string | undefined>(subject);
  useEffect(() => {
    if (subject !== firstSubject.current) {
      firstSubject.current = undefined;
      refocus(main.current);
    }
  }, [subject]);
  useEffect(() => {
    addEventListener("keydown", focusSearchOnSlash);
    return () => removeEventListener("keydown", focusSearchOnSlash);
  }, []);

  function content() {
    const { params } = route;
    if (clusterViews.includes(view) && !seesCluster(session)) {
      return <Refused title="This view is for administrators" />;
    }
    if (session.data_refused && showsData(view, session)) {
      return <Refused title="Data is not available from here" reason={`${capitalize(session.data_refused)}.`} />;
    }
    switch (view) {
      case "overview":
        return <Overview params={params} traffic={traffic} />;
      case "node":
        return <NodePage id={params.id ?? ""} traffic={traffic} />;
      case "users":
        return <Users params={params} />;
      case "top":
        return <Top params={params} status={status.data} />;
      case "running":
        return <Running />;
      case "backups":
        return <Backups status={status} />;
      case "retention":
        return <Retention />;
      case "dropped":
        return <Dropped />;
      case "consistency":
        return <Consistency params={params} status={status.data} />;
    }
    if (!dataViews.includes(view)) {
      return <Refused title="There is no such page" />;
    }
    if (view === "search") {
      return <SearchView params={params} />;
    }
    if (view === "groups") {
      return <Groups params={params} />;
    }
    if (view === "query") {
      return <QueryView params={params} status={status} />;
    }
    const members = status.data?.members ?? [];
    if (view === "erasures") {
      return allowed(view) ? <Erasures params={params} members={members} /> : <Refused title="This view is for users who may delete events" />;
    }
    return params.stream ? <Stream key={params.stream} name={params.stream} params={params} members={members} /> : <StreamList params={params} />;
  }

  return (
    <div class="shell">
      <button class="skip" onClick={() => main.current?.focus()}>
        Skip to content
      </button>
      <header class={menuOpen ? "sidebar open" : "sidebar"}>
        <a class="brand" href="#/">
          <img src="console/icon.svg" alt="" width={32} height={32} />
          <span>
            <strong>Dunlin</strong>
            <small title={`Served by ${location.host}`}>{session.cluster ? `Cluster: ${session.cluster}` : "Not a member yet"}</small>
          </span>
        </a>
        <button class="menu" aria-expanded={menuOpen} onClick={() => setMenuOpen(!menuOpen)}>
          <Icon name={menuOpen ? "close" : "menu"} />
          Menu
        </button>
        <nav aria-label="Views" onClick={() => setMenuOpen(false)}>
          {offered.map((name) => (
            <a key={name} class={name === "users" ? "apart" : undefined} href={href(name, name === view ? {} : lastParams.get(name))} aria-current={name === (view === "node" ? "overview" : view) ? "page" : undefined}>
              <Icon name={name} />
              {titleOf(name)}
            </a>
          ))}
        </nav>
        <footer>
          <button onClick={onToggleTheme}>
            <Icon name={theme === "dark" ? "sun" : "moon"} />
            {theme === "dark" ? "Light theme" : "Dark theme"}
          </button>
          {session.user && (
            <button onClick={onLogOut}>
              <Icon name="logout" />
              Log out
            </button>
          )}
          <p>
            <Icon name={session.user ? "user" : "unlocked"} />
            <span class="clip">{session.user ?? "Authentication is off"}</span>
          </p>
        </footer>
      </header>
      <main ref={main} tabIndex={-1}>
        {view !== "overview" && <Outage status={status} />}
        {lateFailures.map((failure, i) => (
          <LateFailureNotice key={i} failure={failure} onDismiss={() => setLateFailures((all) => all.filter((other) => other !== failure))} />
        ))}
        <LateFailureContext.Provider value={(failure) => setLateFailures((all) => [...all, failure])}>{content()}</LateFailureContext.Provider>
      </main>
    </div>
  );
}

function LateFailureNotice({ failure: { action, error }, onDismiss }: { failure: LateFailure; onDismiss: () => void }) {
  return (
    <Notice tone="critical">
      This failed after you had left its page:
      <StatementText text={action} />
      {capitalize(error.message)}{" "}
      <button type="button" class="link" onClick={onDismiss}>
        Dismiss
      </button>
    </Notice>
  );
}

function Refused({ title, reason = "Choose another view from the menu." }: { title: string; reason?: string }) {
  return (
    <Card>
      <Empty icon="locked" title={title}>
        {reason}
      </Empty>
    </Card>
  );
}

function focusSearchOnSlash(event: KeyboardEvent) {
  const typing = event.target instanceof Element && event.target.matches("input, textarea, select");
  const search = document.querySelector<HTMLInputElement>("input[type=search], [data-search]");
  if (event.key === "/" && !event.ctrlKey && !event.metaKey && !typing && search) {
    event.preventDefault();
    search.select();
  }
}
