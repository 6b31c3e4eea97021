// Requests to the node that served the page. Paths are relative, so a proxy may add a prefix.

import { storedTicket, storeTicket } from "./ticket";
import type { CqlResult, Session } from "./types";

/** A response that is an error, or no response at all (status 0). */
export class ApiError extends Error {
  constructor(
    message: string,
    readonly status: number,
    /** Where a query is wrong. */
    readonly position?: Position,
    /** Set if the message ends with advice for the command line. */
    readonly refusal?: Refusal,
  ) {
    super(message);
  }
}

export interface Refusal {
  /** The message without its advice. */
  cause: string;
  reason?: string;
}

/** Both count from 1, and the column counts characters. */
export interface Position {
  line?: number;
  column?: number;
}

export type Query = Record<string, string | number | undefined>;

interface Options {
  query?: Query;
  method?: string;
  headers?: Record<string, string>;
  body?: string;
  signal?: AbortSignal;
  /** How long the request allows the node to work, if that is longer than usual. */
  workMs?: number;
  /** Error statuses that the caller handles. */
  expect?: number[];
  /** The request outlasts its tab. */
  keepalive?: boolean;
}

/**
 * After a login this is the only copy of the password, which is never stored. After a reload it is a ticket.
 * The password is preferred because it also works after the node's restart, and behind a load balancer.
 */
let authorization = storedTicket();
let onLoginLost = () => {};

/** Longer than the node's own timeouts, whose errors say more. */
const responseTimeoutMs = 40_000;

export function whenLoginIsLost(callback: () => void) {
  onLoginLost = callback;
}

/** A text's bytes as characters, which is the form that headers and btoa take. */
export const utf8 = (text: string) => Array.from(new TextEncoder().encode(text), (byte) => String.fromCharCode(byte)).join("");

export function tenantHeader(tenant?: string): Record<string, string> {
  if (tenant && /\p{Cc}/u.test(tenant)) {
    throw new ApiError("The tenant has a control character, which no header can carry. Type its name again.", 400);
  }
  return tenant ? { "X-Scope-OrgID": utf8(tenant) } : {};
}

export async function logIn(user: string, password: string): Promise<Session> {
  const header = `Basic ${btoa(utf8(`${user}:${password}`))}`;
  const response = await request("v1/session", { headers: { Authorization: header }, expect: [401] });
  if (response.status === 401) {
    throw new ApiError("Wrong user name or password.", 401);
  }
  authorization = header;
  return response.json();
}

/** Also renews the ticket, for as long as the page has the password. */
export async function loadSession(signal: AbortSignal): Promise<Session> {
  const sent = authorization;
  const response = await request("v1/session", { signal });
  const ticket = response.headers.get("Dunlin-Ticket");
  // A response that arrives after the logout must not store a ticket.
  if (ticket && authorization === sent) {
    storeTicket(ticket);
  }
  return response.json();
}

export function forgetLogin() {
  authorization = undefined;
  storeTicket(undefined);
}

/** Forgets the login at once, and has the node end its tickets, of which a copied or a closed tab may have one. */
export async function logOut() {
  const ending = request("v1/logout", { method: "POST", expect: [401], keepalive: true });
  forgetLogin();
  // A node refuses the ticket of another node, which therefore stays valid.
  if ((await ending).status === 401) {
    throw new ApiError("The node has ended no ticket.", 401);
  }
}

/** Omits what is empty: the APIs refuse empty parameters. */
export function queryString(query: Query): string {
  const given = Object.entries(query).filter(([, value]) => value !== undefined && value !== "");
  const text = new URLSearchParams(given.map(([name, value]) => [name, String(value)])).toString();
  return text && `?${text}`;
}

export async function request(path: string, options: Options = {}): Promise<Response> {
  const { query = {}, method, body, signal, keepalive, expect = [] } = options;
  const headers = { ...(authorization && { Authorization: authorization }), ...options.headers };
  // The timeout ends with the header, because a tail's body has no end.
  const timeout = new AbortController();
  const timer = setTimeout(() => timeout.abort(), (options.workMs ?? 0) + responseTimeoutMs);
  let response: Response;
  try {
    response = await fetch(path + queryString(query), {
      method,
      headers,
      body,
      keepalive,
      signal: signal ? AbortSignal.any([signal, timeout.signal]) : timeout.signal,
      // Dunlin sets no cookie, but an authenticating proxy may need its own. Without a secure context
      // the node cannot tell a browser, which would respond to its 401 with a prompt of its own.
      credentials: isSecureContext ? "same-origin" : "omit",
      cache: "no-store",
    });
  } catch {
    throw new ApiError(`This node does not respond.${method && method !== "HEAD" ? " The request may have been applied." : ""}`, 0);
  } finally {
    clearTimeout(timer);
  }
  if (response.ok || expect.includes(response.status)) {
    return response;
  }
  if (response.status === 401) {
    onLoginLost();
  }
  const problem: (Position & Partial<Refusal> & { detail?: string }) | null = await response.json().catch(() => null);
  const { detail = `The node responded with status ${response.status}.`, line, column, cause, reason } = problem ?? {};
  throw new ApiError(detail, response.status, { line, column }, cause ? { cause, reason } : undefined);
}

export async function get<T>(path: string, query: Query, signal?: AbortSignal): Promise<T> {
  return (await request(path, { query, signal })).json();
}

export async function post<T>(path: string, body: unknown, signal?: AbortSignal): Promise<T> {
  const headers = { "Content-Type": "application/json" };
  return (await request(path, { method: "POST", headers, body: JSON.stringify(body), signal })).json();
}

export interface Statement {
  statement: string;
  keyspace?: string;
  consistency?: string;
  page_size?: number;
  cursor?: string;
}

export const cql = (statement: Statement, signal?: AbortSignal) => post<CqlResult>("v1/cql", statement, signal);

export function asError(thrown: unknown): Error {
  return thrown instanceof Error ? thrown : new Error(String(thrown));
}
