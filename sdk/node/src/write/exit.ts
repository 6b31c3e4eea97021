// Tells the producers that hold events of the program's end. One listener serves all, since Node warns of more than ten.

export interface Holder {
  /** The event loop has nothing left but background work. */
  onIdle(): void;
  /** The program exits now, so only synchronous calls have an effect. */
  onExit(): void;
}

export const holders = new Set<Holder>();
let exiting = false;

export function isExiting(): boolean {
  return exiting;
}

function reportExit(): void {
  exiting = true;
  holders.forEach((holder) => holder.onExit());
}

export function watchExit(): void {
  if (!process.listeners("exit").includes(reportExit)) {
    process.on("exit", reportExit);
    process.on("beforeExit", () => holders.forEach((holder) => holder.onIdle()));
  }
}
