import { hasStatus, InputError } from "../core/errors.js";
import { type CallOptions, checkOptions, checkText, headerText, type Level, levelText } from "../core/input.js";
import type { Scope } from "../core/scope.js";
import { type Duration, durationMs, endOfTime, formatTime, type Ticks, type Time } from "../core/time.js";
import { performance } from "../core/timers.js";
import { type Cluster, encodeForm, ndjson, type Request } from "../net/cluster.js";
import { SilenceError } from "../net/exchange.js";
import type { StoredEvent } from "./event.js";
import { boundText, decodePage, isNdjson, paged, type RangeOptions } from "./pages.js";
import { pageWarnings, warner, type WarningOptions } from "./warnings.js";

interface CommonOptions extends CallOptions, WarningOptions {
  r?: Level | undefined;
  /** The X-Scope-OrgID with which lines were pushed. */
  tenant?: string | undefined;
  /** The limit on a page of a log query, or on a whole metric query; 30 s by default. After it comes a 504, and no retry. */
  timeout?: Duration | undefined;
}

export interface QueryOptions extends CommonOptions, RangeOptions {}

export interface MetricOptions extends CommonOptions {
  /** The time of the first point, or an age such as `"1h"`. It needs `step`. */
  since?: Time | undefined;
  /** The latest time of a point; by default now. */
  until?: Time | undefined;
  /** The distance between points. Without it, the only point is at `until`. */
  step?: Duration | undefined;
}

export interface Series {
  labels: Record<string, string>;
  /** In time order. A point without events is absent. A division by zero gives NaN or an infinity. */
  points: { time: Date; value: number }[];
}

const noSeries = "the result has no series: for a log query, call query";

const commonNames = ["r", "tenant", "timeout", "onWarning", "signal"] as const;

export function tenantHeader(tenant: string | undefined): Record<string, string> {
  return tenant === undefined ? {} : { "X-Scope-OrgID": headerText("tenant", tenant) };
}

/**
 * A query may run far longer than the client's timeout, and yet a node that hangs must be left soon. A node
 * that works sends a 102 response each second, so only silence ends an attempt.
 */
function queryRequest(cluster: Cluster, route: string, form: Record<string, string | undefined>, options: CommonOptions): Request {
  const limitMs = Math.ceil(durationMs("timeout", options.timeout ?? "30s"));
  let silenceMs = cluster.config.timeoutMs;
  let startedMs = 0;
  return {
    method: "POST",
    path: `/loki/api/v1/${route}`,
    // With this Accept, errors are problems in JSON, and the results of metric queries stay JSON.
    headers: { "Content-Type": "application/x-www-form-urlencoded", Accept: ndjson, ...tenantHeader(options.tenant) },
    body: encodeForm({ ...form, timeout: `${limitMs}ms`, progress: "1", r: levelText("r", options.r) }),
    unpooled: true,
    timeoutMs: () => {
      startedMs = performance.now();
      return silenceMs;
    },
    mayRetry: (error) => {
      if (error instanceof SilenceError) {
        // The cause may be a proxy that drops 102 responses. Then only patience helps.
        silenceMs = Math.min(2 * silenceMs, limitMs + cluster.config.timeoutMs);
      }
      const usedUpTime = hasStatus(error, 504) && performance.now() - startedMs >= limitMs;
      return !usedUpTime; // another node would need as long
    },
  };
}

export function query<T>(cluster: Cluster, scope: Scope, now: Ticks, logql: string, options: QueryOptions): AsyncGenerator<StoredEvent<T>> {
  checkOptions(options, ["since", "until", "desc", "limit", ...commonNames]);
  const warn = warner(options);
  const form = {
    query: checkText("the query", logql),
    start: boundText("since", options.since, now) ?? formatTime(0n),
    end: boundText("until", options.until, now) ?? formatTime(endOfTime),
    direction: options.desc ? "backward" : "forward",
  };
  return paged(scope, 5000, options.limit, (cursor, limit) =>
    cluster.send(scope, queryRequest(cluster, "query_range", { ...form, cursor, limit }, options), (response) => {
      if (response.headers["content-type"]?.startsWith("application/json")) {
        throw new InputError("the result has no events: for a metric query, call queryMetric");
      }
      const page = decodePage<T>(cluster.config, response);
      pageWarnings(response).forEach(warn);
      return page;
    }),
  );
}

export async function queryMetric(cluster: Cluster, scope: Scope, now: Ticks, logql: string, options: MetricOptions): Promise<Series[]> {
  checkOptions(options, ["since", "until", "step", ...commonNames]);
  if ((options.since === undefined) !== (options.step === undefined)) {
    throw new InputError("give both since and step for a series of points, or neither for one point; the query's range, such as [1h], says what a point covers");
  }
  const warn = warner(options);
  const query = checkText("the query", logql);
  const start = boundText("since", options.since, now);
  const end = boundText("until", options.until, now) ?? formatTime(now);
  // Without align=0, a query on labels has its points at multiples of the step.
  const request =
    options.step === undefined
      ? queryRequest(cluster, "query", { query, time: end }, options)
      : queryRequest(cluster, "query_range", { query, start, end, step: String(durationMs("step", options.step) / 1000), align: "0" }, options);
  const sent = cluster.send(scope, request, (response) => {
    if (isNdjson(response)) {
      throw new InputError(noSeries);
    }
    const body = JSON.parse(response.body.toString()) as MetricBody;
    const series = decodeSeries(body);
    body.warnings?.forEach(warn);
    return series;
  });
  return await sent.catch((cause: unknown) => {
    // The node's advice names a route, which is no call of this client.
    const isLogQuery = hasStatus(cause, 400) && cause.problem.reason === "log_query";
    throw isLogQuery ? new InputError(noSeries, { cause }) : cause;
  });
}

type Sample = [seconds: number, value: string];

/** The JSON of Prometheus. */
interface MetricBody {
  data:
    | { resultType: "scalar"; result: Sample }
    | { resultType: "vector" | "matrix"; result: { metric: Record<string, string>; value?: Sample; values?: Sample[] }[] };
  warnings?: string[];
}

function decodeSeries({ data }: MetricBody): Series[] {
  const point = ([seconds, value]: Sample) => ({ time: new Date(Math.round(seconds * 1000)), value: Number(value.replace("Inf", "Infinity")) });
  if (data.resultType === "scalar") {
    return [{ labels: {}, points: [point(data.result)] }];
  }
  return data.result.map(({ metric, value, values = [] }) => ({ labels: metric, points: (value ? [value] : values).map(point) }));
}
