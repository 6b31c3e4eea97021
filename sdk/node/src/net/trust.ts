// The CA that a client trusts.
import { X509Certificate } from "node:crypto";
import { readFileSync, statSync } from "node:fs";
import https from "node:https";
import { resolve } from "node:path";
import { createSecureContext, type SecureContext } from "node:tls";
import { InputError, messageOf } from "../core/errors.js";

export interface Ca {
  pem: string;
  /** An absolute path, since the program may change its directory. */
  file: string | undefined;
}

export function readCa(source: string | Uint8Array): Ca {
  try {
    const file = typeof source === "string" && !source.includes("-----BEGIN") ? resolve(source) : undefined;
    const bytes = file === undefined ? Buffer.from(source) : readFileSync(file);
    // PowerShell redirects output as UTF-16.
    const pem = new TextDecoder(bytes[0] === 0xff ? "utf-16le" : "utf-8").decode(bytes);
    new X509Certificate(pem); // node:tls would ignore anything else, and then trust nobody
    return { pem, file };
  } catch (cause) {
    throw new InputError(`cannot read the CA (the option ca, or DUNLIN_CA): ${messageOf(cause)}; use the output of "dunlin ca"`, { cause });
  }
}

function isCutOff(pem: string): boolean {
  const afterLastBlock = pem.split(/-----END [A-Z\d ]+-----/).at(-1)!;
  return /^-/m.test(afterLastBlock);
}

export class Trust {
  context: SecureContext;

  constructor(private ca: Ca) {
    this.context = createSecureContext({ ca: ca.pem });
  }

  /** Reads the CA's file again, because the cluster's CA may have been rotated. */
  reload(): void {
    const { file, pem } = this.ca;
    try {
      // A second read of a pipe could block the program.
      const next = file !== undefined && statSync(file).isFile() ? readCa(file) : this.ca;
      if (next.pem !== pem && !isCutOff(next.pem)) {
        this.context = createSecureContext({ ca: next.pem });
        this.ca = next;
      }
    } catch {
      // The file is empty while "dunlin ca rotate > FILE" runs. The old CA stays until the next certificate error.
    }
  }
}

/** Sets the CA as each connection is made. For a request in its queue, an agent reuses the options of an earlier connection. */
export class TlsAgent extends https.Agent {
  constructor(
    options: https.AgentOptions,
    private readonly trust: Trust | undefined,
  ) {
    super(options);
  }

  override createConnection(...[options, done]: Parameters<https.Agent["createConnection"]>) {
    const current = { ...options, secureContext: this.trust?.context };
    return super.createConnection(current, done);
  }
}
