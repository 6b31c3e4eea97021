// The package as a transport, which pino runs in a worker thread.
import { Writable } from "node:stream";
import { connect } from "./client.js";
import { checkOptions } from "./core/input.js";
import { connectOptionNames, type ConnectOptions } from "./net/config.js";
import { LineSplitter } from "./net/lines.js";
import { writeStderr } from "./write/exit.js";
import { lingerMs, type LogOptions } from "./write/logs.js";
import { forEver } from "./write/producer.js";

export interface TransportOptions extends ConnectOptions, Omit<LogOptions, "fallback"> {
  /** The stream of all lines; `"logs"` by default. */
  stream?: string | undefined;
}

/** pino adds these options to the user's. */
const pinoOption = /^(\$.*|pino.*|dedupe|levels)$/;

/** Serves `pino({transport: {target: "dunlindb", options: {stream: "logs/shop"}}})`. Lines that cannot be stored go to stderr. */
export function transport(options: TransportOptions = {}): NodeJS.WritableStream {
  const given: TransportOptions = Object.fromEntries(Object.entries(options).filter(([name]) => !pinoOption.test(name)));
  checkOptions(given, ["stream", "type", "w", "bufferBytes", "retryFor", ...connectOptionNames]);
  // With retryFor, the destination does not take an idle thread for the end of the program.
  const { stream = "logs", type, w, bufferBytes, retryFor = forEver, ...connection } = given;
  const db = connect(connection);
  const destination = db.logDestination(stream, { type, w, bufferBytes, retryFor, fallback: { write: writeStderr } });
  const splitter = new LineSplitter(); // pino's chunks may end within a line
  const take = (chunk: Buffer) => splitter.push(chunk).forEach((line) => destination.write(line));
  const writable = new Writable({
    write(chunk: Buffer, _encoding, done) {
      take(chunk);
      done();
    },
    destroy(error, done) {
      take(Buffer.from("\n"));
      const drained = destination.close({ signal: AbortSignal.timeout(lingerMs) });
      drained.then(() => db.close()).then(() => done(error), done);
    },
  });
  // An error of a flush would end pino's thread, and stderr has the failed lines.
  return Object.assign(writable, { flush: (done: () => void) => destination.flush(() => done()) });
}
