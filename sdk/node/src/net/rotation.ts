// Which node gets the next attempt. The file does no I/O.

const avoidMinMs = 1000;
const avoidMaxMs = 60_000;
/**
 * A node that has failed is avoided for a multiple of the time that the failure has cost. A dead node refuses
 * a connection at once, but each new try of a node that hangs stalls a caller for a whole timeout.
 */
const avoidFactor = 10;
const probePauseMs = 1000;

export class Rotation<Node> {
  readonly #avoidUntilMs = new Map<Node, number>();
  /** The silent nodes, with the time of their next probe. Callers avoid them until they respond, however long that takes. */
  readonly #silent = new Map<Node, number>();

  constructor(
    public nodes: readonly Node[],
    private turn: number,
  ) {}

  /** Returns the next node that a request has not tried in its round. Nodes that have failed lately come later, and silent nodes last. */
  pick(nowMs: number, tried?: ReadonlySet<Node>): Node {
    const inTurn = [...this.nodes.slice(this.turn), ...this.nodes.slice(0, this.turn)].filter((node) => !tried?.has(node));
    const responsive = inTurn.filter((node) => !this.#silent.has(node));
    const well = responsive.find((node) => (this.#avoidUntilMs.get(node) ?? 0) <= nowMs);
    const picked = well ?? responsive[0] ?? inTurn[0] ?? this.pick(nowMs); // the untried nodes may be gone
    this.turn = this.nodes.indexOf(picked) + 1;
    return picked;
  }

  /** Takes the nodes after a name has been resolved. The same nodes keep their order, which resolvers shuffle. */
  replace(nodes: readonly Node[], turn: number): void {
    const gone = this.nodes.filter((node) => !nodes.includes(node));
    gone.forEach((node) => this.#avoidUntilMs.delete(node));
    gone.forEach((node) => this.#silent.delete(node));
    if (gone.length > 0 || nodes.length !== this.nodes.length) {
      this.nodes = nodes;
      this.turn = turn;
    }
  }

  failed(node: Node, nowMs: number, waitedMs: number): void {
    this.#avoidUntilMs.set(node, nowMs + Math.min(Math.max(avoidFactor * waitedMs, avoidMinMs), avoidMaxMs));
  }

  fellSilent(node: Node, nowMs: number): void {
    if (this.nodes.includes(node) && !this.#silent.has(node)) {
      this.#silent.set(node, nowMs + probePauseMs);
    }
  }

  /** Returns the nodes whose probe is due. The caller must report each result to `probed`. */
  takeProbes(nowMs: number, picked: Node): Node[] {
    const due = [...this.#silent].flatMap(([node, dueMs]) => (node !== picked && dueMs <= nowMs ? [node] : []));
    due.forEach((node) => this.#silent.set(node, Infinity));
    return due;
  }

  /** A response ends the silence, but not the time that `failed` has set: a node may hang only on real requests. */
  probed(node: Node, nowMs: number, responded: boolean): void {
    if (responded) {
      this.#silent.delete(node);
    } else if (this.#silent.has(node)) {
      this.#silent.set(node, nowMs + probePauseMs);
    }
  }

  responded(node: Node): void {
    this.#silent.delete(node);
    this.#avoidUntilMs.delete(node);
  }
}
