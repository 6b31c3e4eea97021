// The thread of rescue.ts. An event that was in flight has its id and its timestamp, so it takes effect once.
import { workerData } from "node:worker_threads";
import { Scope } from "../core/scope.js";
import { Cluster } from "../net/cluster.js";
import { orderedLimits } from "./batcher.js";
import { Outbox } from "./outbox.js";
import type { RescueJob } from "./rescue.js";
import { Sender } from "./sender.js";

async function send({ config, nodes, w, events, stored }: RescueJob["backlogs"][number]): Promise<void> {
  const sender = new Sender(new Cluster({ ...config, nodes: nodes.map((href) => new URL(href)), parseData: JSON.parse }));
  const patience = { persist: () => true, outlastsGateway: true };
  const outbox = new Outbox(orderedLimits, (batch) => sender.send(new Scope(), batch, { w, patience }));
  events.forEach((event, i) => outbox.add(i, event, (failure) => Atomics.store(stored, i, failure === undefined ? 1 : 0)));
  await outbox.settledBelow(events.length);
}

const { backlogs, signs } = workerData as RescueJob;

function sign(index: number): void {
  Atomics.store(signs, index, 1);
  Atomics.notify(signs, index);
}

sign(0);
void Promise.allSettled(backlogs.map(send)).then(() => sign(1));
