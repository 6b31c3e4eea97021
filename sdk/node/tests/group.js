// A mock consumer group with one worker.
import { cluster, range } from "./mock.js";

export const eventId = (i) => `${String(i).padStart(8, "0")}-e787-11f0-8080-808080808080`;

/**
 * Runs a worker on a group whose parts each have the events 0 to count-1. A cursor is the number of events before it.
 * A test may change `rows`, which are the group's parts, and the fields of `group`.
 *
 * `track(row)` may change each committed row. With `old`, the nodes run release 0.6. `types` has the events' types by
 * number, and `more` is further text in their data.
 */
export async function start(t, handler, { count = 8, parts = 1, row = {}, judge, old = false, track, types = {}, more = "", ...options } = {}) {
  const rows = range(parts).map((i) => ({ part: i + 1, token: "9007199254740993", after: "0", ...row }));
  const group = { refusal: undefined, syncs: [], letters: [], errors: [] };

  function sync(call) {
    const request = JSON.parse(call.body);
    group.syncs.push(request);
    if (group.page) {
      return call.page(group.page);
    }
    if (group.refusal) {
      return call.refuse(group.refusal);
    }
    for (const { release, ...commit } of request.parts) {
      const stored = rows.find(({ part, token }) => part === commit.part && token === commit.token);
      Object.assign(stored ?? {}, { stall: undefined, trial: undefined, released: release }, structuredClone(commit));
      track?.(stored ?? {});
    }
    const granted = rows.filter((stored) => !stored.released);
    call.json({ prefix: "", type: "", r: "all", of: parts, valid_seconds: 3600, sync_seconds: 0.005, counts_dead_letters: !old, parts: granted });
  }

  function tail(call) {
    const step = Number(call.query.batch ?? count);
    for (let i = Number(call.query.after); i < count; i++) {
      const type = types[i] ? `"type":"${types[i]}",` : "";
      call.write([`{"stream":"s",${type}"id":"${eventId(i)}","time":"2026-01-02T03:04:05Z","data":{"i":${i},"n":9007199254740993, "f":1.0${more}}}`]);
      if ((i + 1 - Number(call.query.after)) % step === 0 || i + 1 === count) {
        call.write([{ after: String(i + 1) }]);
      }
    }
  }

  function append(call) {
    // The text, and what the group's row held when the letter came.
    group.letters.push(...call.events.map((event) => ({ ...event, text: call.body, begun: rows[0].dead_letters?.begun })));
    call.acknowledge(judge);
  }

  const routes = { "/v1/groups/g/sync": sync, "/v1/events": tail, "/v1/stream/events": append };
  const { db, calls, until } = await cluster(t, (call) => routes[call.path](call), { attempts: 1 });
  const controller = new AbortController();
  const running = db.consume("g", handler, { signal: controller.signal, onError: (error) => group.errors.push(error.message), ...options });
  const stop = () => (controller.abort(), running);
  const finish = () => until(() => rows.every(({ after }) => after === String(count))).then(stop);
  return Object.assign(group, { db, calls, rows, until, running, stop, finish });
}

export const numbers = (events) => events.map((event) => event.data.i);
export const failOn = (bad, handled = []) => (events) => {
  if (numbers(events).some((i) => bad.includes(i))) {
    events[0].data.n = "changed";
    throw new Error("no such customer");
  }
  handled.push(...numbers(events));
};
