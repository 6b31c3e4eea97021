import type { ComponentChildren } from "preact";
import { useEffect, useMemo, useState } from "preact/hooks";
import { Icon } from "../components/icon";
import { Badge, Card } from "../components/layout";
import { Empty, ErrorNotice, Notice } from "../components/states";
import { plural, shortId, timestamp } from "../format";
import { useVisible } from "../load";
import { EventTable, type Presentation } from "./event-table";
import type { Source } from "./events";
import { type Feed, follow, isFinal, isStalled, maxEvents, newFeed } from "./feed";

const renderEveryMs = 250;

/** A busy stream has more events than can be rendered, so rendering follows a timer. */
function useFeed(source: Source, active: boolean): Feed {
  // eslint-disable-next-line react-hooks/exhaustive-deps -- another selection starts an empty feed
  const feed = useMemo(() => newFeed(source, active), [JSON.stringify(source)]);
  const [, setRenders] = useState(0);
  useEffect(() => {
    if (!active) {
      return;
    }
    const controller = new AbortController();
    void follow(feed, controller.signal);
    const timer = setInterval(() => {
      if (feed.changed) {
        feed.changed = false;
        setRenders((n) => n + 1);
      }
    }, renderEveryMs);
    return () => {
      controller.abort();
      clearInterval(timer);
    };
  }, [feed, active]);
  return feed;
}

/** Children are the controls that filter the tail. */
export function Tail({ source, table, children }: { source: Source; table: Presentation; children?: ComponentChildren }) {
  const [paused, setPaused] = useState(false);
  const [opened, setOpened] = useState<string>();
  // Browsers allow six connections to a host, which hidden tabs must not use up.
  const visible = useVisible();
  const feed = useFeed(source, visible && !paused);
  const events = [...feed.events.values()].reverse();
  const { complete, waiting } = feed.watermark ?? {};
  const open = (id?: string) => {
    setOpened(id);
    setPaused(true); // or the event would scroll away while it is read
  };
  return (
    <Card>
      <div class="toolbar centered">
        <State feed={feed} paused={paused} />
        <span class="hint grow" title="Every event that was acknowledged at quorum until then has been delivered">
          {complete ? `Watermark: complete up to ${timestamp(complete)} UTC` : "No watermark yet"}
        </span>
        {children}
        <button onClick={() => setPaused(!paused)}>
          <Icon name={paused ? "play" : "pause"} />
          {paused ? "Resume" : "Pause"}
        </button>
      </div>
      <ErrorNotice error={feed.error} />
      {waiting && <Notice tone="warning">The watermark waits for nodes that do not respond: {waiting.nodes.map(shortId).join(", ")}.</Notice>}
      {events.length > 0 && <EventTable events={events} {...table} opened={opened} onOpen={open} />}
      {events.length === 0 && !feed.error && (
        <Empty icon="streams" title="Waiting for events">
          {isStalled(feed) ? "The tail is stalled. Events that are stored meanwhile appear once it goes on." : "New events appear here about a second after they are stored."}
        </Empty>
      )}
      {events.length > 0 && (
        <footer class="pager hint">{events.length === maxEvents ? `The last ${maxEvents} events` : plural(events.length, "event")}, latest arrival first</footer>
      )}
    </Card>
  );
}

function State({ feed, paused }: { feed: Feed; paused: boolean }) {
  if (isFinal(feed.error)) {
    return <Badge tone="critical">Stopped</Badge>;
  }
  if (paused) {
    return <Badge>Paused</Badge>;
  }
  if (!feed.connected) {
    return <Badge tone="warning">Connecting</Badge>;
  }
  return isStalled(feed) ? <Badge tone="warning">Stalled</Badge> : <Badge tone="good">Live</Badge>;
}
