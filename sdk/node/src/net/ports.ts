// DUNLIN_NODE may name any default port of a node, and a port forward may have the same number. A probe tells
// them apart. It sends no credentials, and needs no TLS, since the HTTP, admin and CQL listeners also take plain text.
import net from "node:net";
import tls from "node:tls";
import { Scope } from "../core/scope.js";
import { defaultPort } from "./config.js";

const ports = { internode: 7481, gossip: 7482, admin: 7483, cql: 9042 };
const probeMs = 2000;
const responseBytesMax = 1024;
/** The gossip listener explains itself after the first byte of TLS. More bytes would cause a reset. */
const tlsFirstByte = "\x16";
/** An internode certificate has the serial number 1, an Ed25519 signature, and an empty issuer. */
const internodeCertificate = Buffer.from("020101300506032b65703000", "hex");

type Target = Pick<net.TcpNetConnectOpts, "host" | "port" | "lookup" | "autoSelectFamily">;

/** Returns the default port that a port may stand for. The nodes of "dunlin dev" have ports in steps of 10. */
export function basePort(port: number): number | undefined {
  return Object.values(ports).find((base) => port >= base && port < base + 500 && (port - base) % 10 === 0);
}

/** Returns the port for HTTP requests, or undefined without proof: a dead port forward refuses or closes connections too. */
export async function findHttpPort(parent: Scope, target: Target, base: number): Promise<number | undefined> {
  const scope = new Scope(parent).endAfter(probeMs, undefined);
  try {
    const isOther = await probe(scope, target, base);
    if (isOther === undefined) {
      return undefined;
    }
    return isOther ? Number(defaultPort) + target.port - base : target.port;
  } finally {
    scope.end();
  }
}

/** Reports whether the port is another listener of Dunlin, if that can be known. */
async function probe(scope: Scope, target: Target, base: number): Promise<boolean | undefined> {
  const response = await ask(scope, target, "GET / HTTP/1.0\r\n\r\n");
  if (response) {
    // A listener at another listener's number is behind a forward, so its HTTP port is unknown.
    return (base === ports.admin && isFrom("admin", response)) || (base === ports.cql && isFrom("cql", response));
  }
  const closedSilently = response === "" && !scope.ended;
  if (closedSilently && base === ports.gossip) {
    return isFrom("gossip", (await ask(scope, target, tlsFirstByte)) ?? "") || undefined;
  }
  if (closedSilently && base === ports.internode) {
    return (await certificateOf(scope, target))?.includes(internodeCertificate);
  }
  return undefined;
}

/** Returns the start of the response, or undefined without a connection. */
async function ask(scope: Scope, target: Target, question: string): Promise<string | undefined> {
  let response: string | undefined;
  const socket = net.connect(target, () => {
    response = "";
    socket.write(question);
  });
  socket.on("data", (chunk) => {
    response = (response ?? "") + chunk.toString("latin1");
    if (response.length >= responseBytesMax) {
      socket.destroy();
    }
  });
  await closed(scope, socket);
  return response;
}

async function certificateOf(scope: Scope, target: Target): Promise<Buffer | undefined> {
  let certificate: Buffer | undefined;
  // The certificate only identifies the kind of listener, and this connection carries no data.
  const socket = tls.connect({ ...target, rejectUnauthorized: false }, () => {
    certificate = socket.getPeerCertificate().raw;
    socket.destroy();
  });
  await closed(scope, socket);
  return certificate;
}

function closed(scope: Scope, socket: net.Socket): Promise<unknown> {
  socket.on("error", () => {}); // what has come before the error counts
  scope.onEnd(() => socket.destroy());
  return new Promise((resolve) => socket.once("close", resolve));
}

// The listeners offer nothing else by which to know them.
const listenerTexts = {
  admin: "This is the admin port of a Dunlin node",
  gossip: "this port is for gossip",
  cql: "the lowest supported version is 3 and the greatest is 5",
};

/** Reports whether a response to a probe comes from a certain listener of a node. */
function isFrom(listener: keyof typeof listenerTexts, response: string): boolean {
  return response.includes(listenerTexts[listener]);
}
