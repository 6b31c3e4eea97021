openapi: 3.1.0
info:
  title: Dunlin HTTP API
  version: "1"
  summary: Event streams, keys and values, and bulk ingest.
  description: |
    Any node serves any request.

    **Consistency levels.** `w` and `r` set how many replicas must acknowledge a write or respond to a read: `one`, `two`, `three`,
    `quorum` (the default), `all`, or a number. If R + W > N, a read sees every acknowledged write.
    `local_one` and `local_quorum` count only replicas in the coordinator's datacenter, so they keep working when it is partitioned from the others.
    A `local_quorum` read sees the `local_quorum` writes of the same datacenter. `each_quorum` needs a majority in every datacenter.
    If a keyspace has no replicas in the local datacenter, `local_quorum` means `quorum` and `local_one` means `one`.

    **Conditions.** A `PUT` or `DELETE` of a value, and an append to one stream, take `If-Match` or `If-None-Match`. The conditional writes of
    a key or stream are linearizable, together with reads at `r=serial`. They need a majority of the replicas, and `w` must be `quorum`,
    `each_quorum` or `all`; with `w=local_quorum` and `r=local_serial`, the majority and the guarantee are those of one datacenter.
    A condition that does not hold gives 412 with the current version. Other writes refuse these headers. A read of a value takes them too.
    Conditions by date are ignored, but a write with `If-Unmodified-Since` and no `If-Match` gets 501.

    **Times.** Requests may use any unambiguous spelling: RFC 3339, common log formats, a plain date, or Unix time. The size of a Unix time
    gives its unit: seconds below 10^11, milliseconds below 10^14, microseconds below 10^17, otherwise nanoseconds. Fractions are allowed.
    A time without a zone is UTC, unless `tz` is set. An ambiguous time, such as `20260314` or `01/02/2026`, is refused unless `time_format`
    is set; the error gives both readings. Responses use the shortest RFC 3339 form, with a precision of 100 ns.
    A query returns a pushed line with every nanosecond.

    **Encodings.** Event bodies are UTF-8, unless a byte order mark or the `charset` of their `Content-Type` says otherwise. Lines may end with CR.
    gzip and zstd are detected even without a `Content-Encoding` header.

    **Errors** are `application/problem+json` (RFC 9457). Unknown parameters and fields are refused. Over HTTP/2, a node at its
    request limit may send an error without a body.

    **Bodies.** An operation without a `requestBody` refuses a body with 400, unless it is empty or `{}`. A write refuses `Content-Range`.

    **Responses** may gain fields in later releases. For NDJSON and server-sent events, `x-line-schema` describes each line.
    Any write may get the header `Dunlin-Warnings`, a JSON array of strings, such as that its `Idempotency-Key` has no effect.
    Any read, query or tail that begins before a retention cutoff gets the header `Dunlin-Cutoff`, with the latest such cutoff in
    RFC 3339. The first of its `Dunlin-Warnings` then names each cutoff and its cause. A query has both only on its first page.

    **Queries** under `/loki` follow Grafana Loki's HTTP API, and ignore unknown parameters. A prefix such as `/r/one` before `/loki` sets `r`.
    With either method they need `read` on some stream, and cover only the streams that the user may read.

    **Tenants.** On every route, `X-Scope-OrgID` hides the streams of other tenants, and `dunlin/refused`. Queries, lists and tails of many
    streams leave them out. Other requests get 403 if their stream, prefix or consumer group could reach a hidden stream.

    **Ordering.** Responses carry a `Dunlin-Clock` header, unless the node's clock is skewed. Send the last value back with your next request,
    to any node, and that request gets a timestamp later than everything you have seen. This does not affect other clients' writes.

    **Timestamps.** The later write wins: if an acknowledging replica holds a newer timestamp, the node writes once more, above it.
    A node never raises `Dunlin-Timestamp`, but reports the newer timestamp in `Dunlin-Superseded`. If you set `Dunlin-Timestamp`, do not take it from your own clock: take `Dunlin-Clock` from the response
    to a request without a body, such as `HEAD /v1/openapi.yaml`, and add the time elapsed since. A timestamp more than 5 s behind
    the node's clock is accepted, but newer writes shadow it; the response then has a `Dunlin-Behind` header.

    **Names** may be any UTF-8. In a path, write `/` as `%2F`. Many proxies decode paths and resolve `..`, so a name could address a different
    resource. Behind a proxy, or if your users choose the names, pass them in the query: `/v1/stream?stream=` and `/v1/kv?bucket=&key=`.

    **Tail, do not poll.** Polling a stream with `after=` can miss events: they are sorted by event time, so one that arrives late may sort
    before an id that you have already seen. Use `GET /v1/events` or `/v1/streams/{stream}/tail`.
security: [{login: []}, {}]
servers:
  - url: http://127.0.0.1:7480
tags:
  - {name: events, description: "Append, read, tail and delete events."}
  - {name: streams, description: "List, delete and erase streams."}
  - {name: values, description: Keys and values.}
  - {name: groups, description: Consumer groups.}
  - {name: queries, description: "Search and count events, with Loki's API."}
  - {name: shippers, description: Take logs in the formats of log shippers.}
  - {name: service, description: "Health checks, versions and this document."}
paths:
  /:
    get:
      operationId: getService
      tags: [service]
      summary: Identify the service. Also serves as a health check.
      responses:
        "200":
          description: The node is serving requests.
          content:
            application/json:
              schema:
                type: object
                required: [service, version, api]
                properties:
                  service: {const: dunlin}
                  version: {type: string}
                  api: {type: string, description: the path of this document}
                  cluster:
                    type: object
                    description: With authentication on, only for a request with valid credentials.
                    required: [name, id]
                    properties: {name: {type: string}, id: {type: string}}
                  size_limit:
                    type: boolean
                    description: Whether any table has a size limit in force, so that writes can cost old rows. Present when `cluster` is.
  /v1/streams/{stream}/events:
    parameters: [{$ref: "#/components/parameters/stream"}]
    post:
      operationId: appendEvents
      tags: [events]
      summary: Append one event (JSON), or many (NDJSON).
      description: |
        `application/json` appends one event and returns 201. `application/x-ndjson` is a bulk request, as for `POST /v1/events`, except that
        lines need no `stream`.

        An event without an `id` gets one derived from its `time` (default: now). Events with the same `id`, or the same `key` and `time`, are
        the same event, so writing it again changes nothing. Clients that retry should send one of these, or else a `time` with `Idempotency-Key` or `key=line`.

        A CloudEvent is stored as an event whose `data` is its JSON form. The id is derived from `source`, `id` and `time`, so a CloudEvent
        that is delivered twice is stored once. On `/v1/events`, `source` names the stream. Success is 204; errors are as for `/v1/ingest`.
        In binary mode, the body goes into `data` if it is one JSON value or UTF-8 text and `Content-Type` says so or is missing.
        Otherwise it goes into `data_base64`.

        **With a condition**, the stream's version is the id of its last event. JSON or NDJSON, up to 1,000 events and 2 MiB, is then stored whole
        or not at all; 201 names the last event. Events without `id` and `time` get ids above the last one. Other ids must rise from it (else 400).
        An event with a `key` may have its predecessor's time only if both have a `seq`, which must rise.
        A repeated request gets 200 if its events are stored, provided that each has an `id`, or a `time` with a `key` or an `Idempotency-Key`.
        With the header `Dunlin-Retry: 1`, it gets 409 with `may_have_applied` if its events are missing and the stream has had a delete since its last event.
        A conditional append takes no `ack`, `key` or `receipt` parameter.
      parameters: &append
        - {$ref: "#/components/parameters/ifMatch"}
        - {$ref: "#/components/parameters/ifNoneMatch"}
        - {$ref: "#/components/parameters/conditional"}
        - {$ref: "#/components/parameters/w"}
        - {$ref: "#/components/parameters/sloppy"}
        - {$ref: "#/components/parameters/timeout"}
        - {$ref: "#/components/parameters/receipt"}
        - {$ref: "#/components/parameters/ack"}
        - {$ref: "#/components/parameters/key"}
        - {$ref: "#/components/parameters/sender"}
        - {$ref: "#/components/parameters/time_format"}
        - {$ref: "#/components/parameters/tz"}
        - {$ref: "#/components/parameters/year"}
        - {$ref: "#/components/parameters/clock"}
        - {$ref: "#/components/parameters/timestamp"}
        - {$ref: "#/components/parameters/idempotencyKey"}
      requestBody: &eventBody
        required: true
        content:
          application/json: {schema: {$ref: "#/components/schemas/NewEvent"}}
          application/x-ndjson: {schema: {type: string, format: binary}, x-line-schema: {$ref: "#/components/schemas/NewEvent"}}
          application/cloudevents+json: {schema: {type: object, description: "a CloudEvent; in binary mode, any media type with the attributes in Ce-* headers"}}
          # With `items`, openapi-python-client generates an append that always fails.
          application/cloudevents-batch+json: {schema: {type: array, description: CloudEvents}}
      responses: &appended
        "201":
          description: The event is stored, or all events of a conditional append are.
          headers: &writeHeaders
            ETag: {description: "after a conditional write: the new version", schema: {type: string}}
            Dunlin-Expires: {description: "after a conditional put of a value: when it expires, or `never`", schema: {type: string}}
            Dunlin-Timestamp: {$ref: "#/components/headers/timestamp"}
            Dunlin-Behind: {$ref: "#/components/headers/behind"}
            Dunlin-Superseded: {$ref: "#/components/headers/superseded"}
          content: {application/json: {schema: {$ref: "#/components/schemas/Appended"}}}
        "200":
          description: "`Appended` if an earlier request has stored this conditional append. Otherwise the outcome of a bulk request's lines."
          headers: *writeHeaders
          content:
            application/json: {schema: {oneOf: [{$ref: "#/components/schemas/Appended"}, {$ref: "#/components/schemas/Summary"}]}}
            application/x-ndjson: {schema: {type: string}, x-line-schema: {$ref: "#/components/schemas/LineResult"}}
        "204": {$ref: "#/components/responses/CloudEvents"}
        "422": {$ref: "#/components/responses/InvalidLines"}
        "412": {$ref: "#/components/responses/ConditionFailed"}
        default: {$ref: "#/components/responses/BulkError"}
    options:
      operationId: validateStreamWebhook
      tags: [events]
      summary: CloudEvents webhook validation. Requires the append permission.
      parameters: [{name: WebHook-Request-Origin, in: header, schema: {type: string}}]
      responses: &webhookAllowed
        "200":
          description: The sender is allowed to deliver events.
          headers:
            WebHook-Allowed-Origin: {description: the requesting origin, schema: {type: string}}
            WebHook-Allowed-Rate: {schema: {const: "*"}}
        default: {$ref: "#/components/responses/Problem"}
    get:
      operationId: readEvents
      tags: [events]
      summary: Read a page of events, by time.
      description: |
        `from` is inclusive; `to` and `after` are exclusive. This holds in either order. A page ends at `limit` events, at about 4 MiB,
        or after half of the timeout. Pass `next` as `cursor`, with the other parameters unchanged, until it is null. A page can be short,
        or even empty, and still have a successor, for example where many events were deleted.
        With `Accept: application/x-ndjson`, the response has one event per line, and `next` is in the `Dunlin-Next` header.
      parameters: &readEvents
        - {name: from, in: query, schema: {$ref: "#/components/schemas/Time"}}
        - {name: to, in: query, schema: {$ref: "#/components/schemas/Time"}}
        - {$ref: "#/components/parameters/time_format"}
        - {$ref: "#/components/parameters/tz"}
        - {name: after, in: query, description: return only events after this id, schema: {type: string, format: uuid}}
        - {name: order, in: query, schema: {enum: [asc, desc], default: asc}}
        - {$ref: "#/components/parameters/limit"}
        - {$ref: "#/components/parameters/cursor"}
        - {$ref: "#/components/parameters/r"}
        - {$ref: "#/components/parameters/timeout"}
        - {$ref: "#/components/parameters/receipt"}
        - {$ref: "#/components/parameters/clock"}
      responses: &events
        "200":
          description: A page of events.
          headers:
            Dunlin-Next: {description: the cursor of the next page (NDJSON only), schema: {type: string}}
            Dunlin-Receipt: {$ref: "#/components/headers/receipt"}
          content:
            application/json: {schema: {$ref: "#/components/schemas/EventPage"}}
            application/x-ndjson: {schema: {type: string}, x-line-schema: {$ref: "#/components/schemas/Event"}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/stream/events:
    parameters: [{$ref: "#/components/parameters/streamQuery"}]
    post:
      operationId: appendEventsByQuery
      tags: [events]
      summary: Append events, with the stream name in the query.
      parameters: *append
      requestBody: *eventBody
      responses: *appended
    options:
      operationId: validateStreamWebhookByQuery
      tags: [events]
      summary: CloudEvents webhook validation.
      parameters: [{name: WebHook-Request-Origin, in: header, schema: {type: string}}]
      responses: *webhookAllowed
    get:
      operationId: readEventsByQuery
      tags: [events]
      summary: Read a page of events, with the stream name in the query.
      parameters: *readEvents
      responses: *events
  /v1/streams/{stream}/events/{id}:
    parameters:
      - {$ref: "#/components/parameters/stream"}
      - {$ref: "#/components/parameters/id"}
    get:
      operationId: getEvent
      tags: [events]
      summary: Read one event.
      parameters: &read
        - {$ref: "#/components/parameters/r"}
        - {$ref: "#/components/parameters/timeout"}
        - {$ref: "#/components/parameters/receipt"}
        - {$ref: "#/components/parameters/clock"}
      responses: &event
        "200":
          description: The event.
          headers: {Dunlin-Receipt: {$ref: "#/components/headers/receipt"}}
          content: {application/json: {schema: {$ref: "#/components/schemas/Event"}}}
        default: {$ref: "#/components/responses/Problem"}
    delete:
      operationId: deleteEvent
      tags: [events]
      summary: Delete one event.
      description: &notErased Reads stop returning it at once, and its space is reclaimed later. This is not erasure, because its bytes may remain in data files and logs.
      parameters: &delete
        - {$ref: "#/components/parameters/w"}
        - {$ref: "#/components/parameters/sloppy"}
        - {$ref: "#/components/parameters/timeout"}
        - {$ref: "#/components/parameters/receipt"}
        - {$ref: "#/components/parameters/clock"}
        - {$ref: "#/components/parameters/timestamp"}
      responses:
        "200": {$ref: "#/components/responses/Written"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/stream/events/{id}:
    parameters:
      - {$ref: "#/components/parameters/streamQuery"}
      - {$ref: "#/components/parameters/id"}
    get:
      operationId: getEventByQuery
      tags: [events]
      summary: Read one event, with the stream name in the query.
      parameters: *read
      responses: *event
    delete:
      operationId: deleteEventByQuery
      tags: [events]
      summary: Delete one event, with the stream name in the query.
      parameters: *delete
      responses:
        "200": {$ref: "#/components/responses/Written"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/streams/{stream}:
    parameters: [{$ref: "#/components/parameters/stream"}]
    delete:
      operationId: deleteStream
      tags: [streams]
      summary: Delete a stream, or its events before a time.
      description: |
        The delete covers everything written so far, regardless of event time. Events written afterwards are visible, so a stream can be
        deleted and loaded again. The deleted bytes may remain in data files and logs until `…/erased` reports that they are gone.

        The request is refused if it has `tz` or `time_format` without `before`, an empty `before`, or a `before` without a year that
        would lie in the future. Each delete leaves a line in the audit log.

        A delete with `before` replaces pending deletes with an earlier `before`. Those with a later one remain until tombstone GC, about
        15 minutes later. If 1,000 of them are pending, the request is refused with 409 `conflict`: delete up to a later time, or retry later.
      parameters: &deleteStream
        - {name: before, in: query, description: delete only events before this time, schema: {$ref: "#/components/schemas/Time"}}
        - {$ref: "#/components/parameters/time_format"}
        - {$ref: "#/components/parameters/tz"}
        - {$ref: "#/components/parameters/w"}
        - {$ref: "#/components/parameters/sloppy"}
        - {$ref: "#/components/parameters/timeout"}
        - {$ref: "#/components/parameters/receipt"}
        - {$ref: "#/components/parameters/clock"}
        - {$ref: "#/components/parameters/timestamp"}
      responses:
        "200": {$ref: "#/components/responses/Written"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/stream:
    parameters: [{$ref: "#/components/parameters/streamQuery"}]
    delete:
      operationId: deleteStreamByQuery
      tags: [streams]
      summary: Delete a stream or its older events, with the stream name in the query.
      parameters: *deleteStream
      responses:
        "200": {$ref: "#/components/responses/Written"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/streams/{stream}/erased:
    parameters: [{$ref: "#/components/parameters/stream"}]
    get:
      operationId: checkStreamErased
      tags: [streams]
      summary: Check whether the events of a deleted stream are gone from all disks.
      description: |
        A delete hides events at once. Nodes drop them when no replica can resurrect them, about 20 minutes later, and then rewrite their files.
        After `/v1/erasure/finish` they do that by themselves. Otherwise poll this route every few seconds until `waiting` is empty:
        once the events are gone, it hands the erasure to the cluster, which deletes their dead letters and refused records. A node that is down stays in `waiting`.
        Events written after the delete are kept. The check covers the members' files, not backups or blocks that the file system has freed.
      parameters: &erased
        - {name: at, in: query, required: true, description: "the `timestamp` from the response to the delete", schema: {type: integer}}
        - {$ref: "#/components/parameters/timeout"}
      responses: &waiting
        "200":
          description: The nodes that may still hold deleted events.
          content:
            application/json:
              schema:
                type: object
                required: [erased, waiting]
                properties:
                  erased: {type: boolean}
                  waiting:
                    type: array
                    items:
                      type: object
                      required: [node, why]
                      properties:
                        node: {type: string}
                        why: {type: string, description: a human-readable reason}
                        missed: {type: string, description: "for a prefix, a stream that was not deleted; for a query, the id of such an event: waiting does not help"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/stream/erased:
    parameters: [{$ref: "#/components/parameters/streamQuery"}]
    get:
      operationId: checkStreamErasedByQuery
      tags: [streams]
      summary: Check an erasure, with the stream name in the query.
      parameters: *erased
      responses: *waiting
  /v1/prefix/streams:
    get:
      operationId: listStoredStreams
      tags: [streams]
      summary: List the streams that the erasure of a prefix has to delete.
      description: |
        Lists every stream of which any member stores anything, in `dunlin.events` or in its copies that are kept for undo, including deleted streams.
        The status is 503 unless all members respond. It needs `write` and `read` on the prefix.
        To erase a prefix, take `at` from `/v1/erasure/begin`, then list the streams, delete each with that value as `Dunlin-Timestamp`, and call `/v1/erasure/finish`.
      parameters:
        - {$ref: "#/components/parameters/erasePrefix"}
        - {name: after, in: query, description: "`next` from the previous page", schema: {type: string}}
        - {$ref: "#/components/parameters/limit"}
      responses:
        "200":
          description: A page of names, in order.
          content:
            application/json:
              schema:
                type: object
                required: [streams, next]
                properties:
                  streams: {type: array, items: {type: string}}
                  next: {type: [string, "null"], description: "pass this as `after` for the next page"}
                  warning: {type: string, description: "present if nothing was found, and `prefix` ends with a star, which is no wildcard"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/prefix/erased:
    get:
      operationId: checkPrefixErased
      tags: [streams]
      summary: Check whether all events that were written under a prefix up to a time are gone from all disks.
      description: |
        Poll it like `/v1/stream/erased`. Each member finds the streams itself, so one that was not deleted is reported in `missed`.
        After `/v1/erasure/finish`, the cluster deletes such a stream instead. At the end each member rewrites the files that may hold deleted events of any stream. It needs `write` and `read` on the prefix.
      parameters:
        - {$ref: "#/components/parameters/erasePrefix"}
        - {name: at, in: query, required: true, description: "the `Dunlin-Timestamp` of the deletes", schema: {type: integer}}
      responses: *waiting
  /v1/erasure/begin:
    post:
      operationId: beginErasure
      tags: [streams]
      summary: Get the timestamp of an erasure from all members.
      description: |
        The timestamp covers each member's clock, and each event that a member stores of the stream or the prefix. The route changes nothing.
        Send `at` as the `Dunlin-Timestamp` of the erasure's deletes, and ignore their `Dunlin-Superseded` if `complete` is true.
        For an erasure by a query, send `{}`, and use `at` as `began`.

        The `Dunlin-Clock` of any response can serve instead.
        The erasure then spares what was written after that node's time, which is behind if the node was paused.

        A stream needs `write`, and a prefix `write` and `read`. Except for a stream, the status is 503 unless all members respond.
        It is 409 if an event's timestamp is more than `clock.max_skew` ahead of all clocks.
      parameters: [{$ref: "#/components/parameters/tenant"}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                stream: {type: string}
                prefix: {type: string, description: not together with `stream`}
      responses:
        "200":
          description: The erasure's timestamp.
          content:
            application/json:
              schema:
                type: object
                required: [at, complete]
                properties:
                  at: {type: integer, description: microseconds since 1970}
                  complete: {type: boolean, description: all members have responded}
        default: {$ref: "#/components/responses/Problem"}
  /v1/erasure/search:
    post:
      operationId: searchErasure
      tags: [events]
      summary: List the events that an erasure by a query has to delete.
      description: |
        Each member searches its own store, in `dunlin.events` and in its copies that are kept for undo. The status is 503 unless all members respond.
        An event comes at least once for each member that has it: keep the match with the greatest `timestamp`. A page can be empty: continue until `next` is null.
        Then send the matches to `/v1/erasure/delete`, and call `/v1/erasure/finish`.

        It needs `write` and `read` on every stream that the selector may match. No node logs, lists or stores the query, and no error quotes it.

        A query that probably matches more than it is meant to gets 400, with the reason `wide_erasure` and the deliberate spelling. Any page can show such a mistake, so read all pages before the first delete.
        Line filters also find text that JSON has escaped.
      parameters: [{$ref: "#/components/parameters/tenant"}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [query, began]
              properties:
                query: {type: string, description: a LogQL log query}
                from: {type: string, description: "RFC 3339, inclusive; all times count without it"}
                to: {type: string, description: "RFC 3339, exclusive"}
                metadata: {type: boolean, description: "positive line filters also search the structured metadata, which a selector on pushed labels otherwise hides from them. The status is 501 while a member runs release 0.8"}
                began: {type: integer, description: "`at` from `/v1/erasure/begin`, taken before the first page"}
                cursor: {type: string, description: "`next` from the previous page"}
      responses:
        "200":
          description: A page of matches, in no order.
          content:
            application/json:
              schema:
                type: object
                required: [matches, unsearched, next, warnings]
                properties:
                  matches:
                    type: array
                    items: &storedMatch
                      type: object
                      required: [table, stream, id, timestamp]
                      properties:
                        table: {type: integer}
                        undo: {type: boolean, description: the table is a copy that is kept for undo}
                        stream: {type: string}
                        id: {type: string}
                        timestamp: {type: integer, description: of the tombstone that deletes this version of the event}
                        error: {type: string, description: "the label `__error__`: the event may match only because a filter could not be applied"}
                        line: {type: string, description: "the first 300 characters, for a few matches of each page"}
                  unsearched:
                    type: array
                    description: where members may have further matches, such as in hints
                    items:
                      type: object
                      required: [node, why]
                      properties:
                        node: {type: string}
                        why: {type: string}
                  next: {type: [string, "null"]}
                  warnings:
                    type: array
                    description: on the last page, what the query probably does not mean, and the likely causes if no page had a match
                    items:
                      type: object
                      required: [text, redacted]
                      properties:
                        text: {type: string, description: may quote the query and events}
                        redacted: {type: string, description: quotes neither}
        default: {$ref: "#/components/responses/Problem"}
  /v1/erasure/delete:
    post:
      operationId: deleteErasure
      tags: [events]
      summary: Delete up to 1,000 matches of a search, at a quorum.
      description: A later version of an event stays. It needs `write` on each stream, and can be repeated.
      parameters: [{$ref: "#/components/parameters/tenant"}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [matches]
              properties:
                matches: {type: array, maxItems: 1000, items: *storedMatch}
      responses:
        "200":
          description: The matches are deleted.
          content:
            application/json:
              schema:
                type: object
                required: [at]
                properties:
                  at: {type: integer, description: "for `/v1/erasure/check`"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/erasure/finish:
    post:
      operationId: finishErasure
      tags: [streams]
      summary: Hand an erasure to the cluster, after its deletes.
      description: |
        The cluster deletes the events' dead letters and refused records, in any stream, and any events of the stream or prefix up to `at` that still lack a tombstone.
        It then rewrites the files of all members, also across restarts and outages. `/v1/erasures` shows how far it is. The request can be repeated.

        Send `stream` or `prefix`, or else the query, the times and `began` of a search. The rights are those of `/v1/erasure/begin`, or of the search.
        No node stores a query, so its copies are searched within these requests: repeat the request while the response has `more`.
        Each query needs its own `began`. The status is 409 once the erasure with that value has ended.
        If a member is down meanwhile, the erasure has `unsearched`.
      parameters: [{$ref: "#/components/parameters/tenant"}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [at]
              properties:
                stream: {type: string}
                prefix: {type: string}
                query: {type: string}
                from: {type: string}
                to: {type: string}
                metadata: {type: boolean}
                began: {type: integer}
                at: {type: integer, description: "the timestamp of the deletes; for a query, as for `/v1/erasure/check`"}
                unsearched: {type: boolean, description: "true if any page of the search had `unsearched`"}
      responses:
        "200":
          description: The recorded erasure, or a request to call again.
          content:
            application/json:
              schema:
                type: object
                properties:
                  more: {type: boolean}
                  erasure: &erasure
                    type: object
                    required: [at, state, waiting]
                    properties:
                      stream: {type: string}
                      prefix: {type: string}
                      user: {type: string, description: who has begun an erasure by a query}
                      tenant: {type: string, description: of an erasure by a query}
                      at: {type: integer, description: "the timestamp of the deletes; for a query, `began`"}
                      state: {enum: [running, erased, incomplete], description: "`incomplete`: the search could not see some place, or the deletes may have been lost or undone since, so repeat the erasure"}
                      ended: {type: string}
                      unsearched: {type: boolean, description: "the erasure ends as `incomplete`, unless `/v1/erasure/check` confirms it"}
                      restored: {type: boolean, description: "the erasure ends as `incomplete`, because a restore may have brought events back"}
                      waiting:
                        type: array
                        items:
                          type: object
                          required: [node, why]
                          properties:
                            node: {type: string}
                            why: {type: string}
        default: {$ref: "#/components/responses/Problem"}
  /v1/erasures:
    get:
      operationId: listErasures
      tags: [streams]
      summary: List the running erasures, and those that have ended in the last week.
      description: |
        The list has what the responding members know, oldest first. It leaves out the streams and prefixes that the caller may not erase.
        An erasure by a query is shown to its user, and to whoever may write all streams.
      parameters:
        - {name: at, in: query, description: "list only the erasures with this `at`", schema: {type: integer}}
        - {$ref: "#/components/parameters/tenant"}
      responses:
        "200":
          description: The erasures.
          content:
            application/json:
              schema:
                type: object
                required: [erasures]
                properties:
                  erasures: {type: array, items: *erasure}
        default: {$ref: "#/components/responses/Problem"}
  /v1/erasure/check:
    post:
      operationId: checkErasure
      tags: [events]
      summary: Check whether all matches that were written up to a time are gone from all disks.
      description: |
        Poll it like `/v1/stream/erased`, with the query, the times and `began` of the search, and with the same rights.
        Each member runs the query itself, so a match or a copy that was not deleted is reported in `missed`.
        Each member also drops overwritten and deleted versions, and then rewrites the files that may hold deleted events of any stream.
      parameters: [{$ref: "#/components/parameters/tenant"}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [query, began, at]
              properties:
                query: {type: string}
                from: {type: string}
                to: {type: string}
                metadata: {type: boolean}
                began: {type: integer}
                at: {type: integer, description: "the greatest of `began` and of each `at` that a delete has returned"}
      responses: *waiting
  /v1/streams:
    get:
      operationId: listStreams
      tags: [streams]
      summary: List streams in order of name.
      description: |
        Streams that were deleted or dropped by retention leave the list at once. By default one replica of each range is read, so a stream that
        was created a moment ago may be missing. With `r=quorum` none is, but one that was deleted a moment ago may be listed.
        A page ends at `limit` names, or after half of the timeout. It can be short, or even empty,
        and still have a successor: continue until `next` is null.
      parameters:
        - {name: prefix, in: query, description: "list only names with this prefix, such as harbour/", schema: {type: string}}
        - {name: after, in: query, description: "list names after this one, usually `next` from the previous page", schema: {type: string}}
        - {name: cursor, in: query, description: "an alias of `after`", schema: {type: string}}
        - {name: details, in: query, description: "1 returns objects instead of names", schema: {enum: [0, 1]}}
        - {name: r, in: query, description: "how many replicas of each range must respond (default: one)", schema: {$ref: "#/components/schemas/Level"}}
        - {$ref: "#/components/parameters/limit"}
        - {$ref: "#/components/parameters/timeout"}
      responses:
        "200":
          description: A page of streams.
          content:
            application/json:
              schema:
                type: object
                required: [streams, next]
                properties:
                  streams:
                    type: array
                    items:
                      anyOf:
                        - {type: string}
                        - {$ref: "#/components/schemas/Stream"}
                  next: {type: [string, "null"], description: "pass this as `after` for the next page"}
                  warning: {type: string, description: "present if nothing was found, and `prefix` ends with a star, which is no wildcard"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/events:
    post:
      operationId: appendBulk
      tags: [events]
      summary: Append many events to any streams (bulk).
      description: |
        The body is NDJSON: one event per line, each with a `stream`. Blank lines are skipped. The body may be of any length, because it is
        stored as it arrives, as fast as replicas accept it. An invalid line fails alone, but after 10,000 in a row the rest is not read.
        Bodies may be compressed (`Content-Encoding: gzip` or `zstd`). Beyond 1 MiB, the compression ratio may be at most 200.

        The response has one of three forms. `Accept` selects none:

        - By default, one summary at the end. The status is 200 only if **all** lines are stored; 422 if some lines are invalid and the rest
          are stored; 503, 429 or 504 if any line can be retried; 400 if the body was truncated.
        - With `ack=each`, status 200 and one response line for each input line, in order. A stored line has `timestamp`, `acks` and `replicas`, like the response to a single append.
        - With `ack=errors`, status 200, one line for each error, and `{"through":N}` every 1,000 lines or every second. It means that every
          line up to N has been stored or reported as an error. It also has `"rate_limited":true` after each second that the user's write rate limit has cost.

        With `ack`, the client must read the response while it sends; it is disconnected if it does not read for 10 s.
        When the node is at its request limit, it may end an idle request with 429. The lines read until then are stored.
      parameters:
        - {$ref: "#/components/parameters/w"}
        - {$ref: "#/components/parameters/sloppy"}
        - {$ref: "#/components/parameters/timeout"}
        - {$ref: "#/components/parameters/receipt"}
        - {$ref: "#/components/parameters/ack"}
        - {$ref: "#/components/parameters/key"}
        - {$ref: "#/components/parameters/sender"}
        - {$ref: "#/components/parameters/time_format"}
        - {$ref: "#/components/parameters/tz"}
        - {$ref: "#/components/parameters/year"}
        - {$ref: "#/components/parameters/clock"}
        - {$ref: "#/components/parameters/timestamp"}
        - {$ref: "#/components/parameters/idempotencyKey"}
      requestBody:
        required: true
        content:
          application/x-ndjson: {schema: {type: string, format: binary}, x-line-schema: {$ref: "#/components/schemas/NewEvent"}}
          application/cloudevents+json: {schema: {type: object, description: "a CloudEvent, whose `source` is the stream"}}
          application/cloudevents-batch+json: {schema: {type: array, description: CloudEvents}}
      responses:
        "200":
          description: The outcome of the lines.
          headers: {Dunlin-Behind: {$ref: "#/components/headers/behind"}, Dunlin-Superseded: {$ref: "#/components/headers/superseded"}}
          content:
            application/json: {schema: {$ref: "#/components/schemas/Summary"}}
            application/x-ndjson: {schema: {type: string}, x-line-schema: {$ref: "#/components/schemas/LineResult"}}
        "204": {$ref: "#/components/responses/CloudEvents"}
        "422": {$ref: "#/components/responses/InvalidLines"}
        default: {$ref: "#/components/responses/BulkError"}
    options:
      operationId: validateWebhook
      tags: [events]
      summary: CloudEvents webhook validation.
      parameters: [{name: WebHook-Request-Origin, in: header, schema: {type: string}}]
      responses: *webhookAllowed
    head:
      operationId: probeEvents
      tags: [events]
      summary: Health check for log shippers.
      responses: {"200": {description: The node is serving requests.}}
    get:
      operationId: tailStreams
      tags: [events]
      summary: Tail many streams.
      description: |
        Each line is an event or a watermark (a `Mark`). Watermarks come at least every 10 s. After `complete: T`, you have received every event
        that was acknowledged with a `Dunlin-Clock` up to T, provided that R + W > N and the event has not been deleted or dropped by retention.
        No such event will be acknowledged later. Every other stored event comes too, but perhaps after that watermark. After an undrop, a merge
        or a restore of the events, the tail goes back by itself, and `complete` with it.

        To resume, on any node, pass the last watermark's `after`. Events after that watermark come again. Events before it do not, on this
        connection or from that cursor, unless they were written again: recognise those by `stream` and `id`. `docs/reference/tail.md` names the rare exceptions.
        Watermarks lag the clock by about a second. Events come in the order of writing, unless the tail is over a minute behind: see `order`.
        Between two watermarks, the events of one stream are sorted by event time.

        Without `wait`, the response continues until the node stops or distrusts its clock: resume on another node. With `Accept: text/event-stream`, it is server-sent
        events. Watermarks have the type `mark` and the cursor as their `id`, so browsers resume automatically. A browser gives up at any status
        but 200, so 429, 503 and 504 are sent as status 200 with one event of type `problem` and a `retry` time, and the response ends.
      parameters:
        - {name: prefix, in: query, description: tail only streams with this prefix, schema: {type: string}}
        - name: query
          in: query
          description: |
            a LogQL log query, in place of `prefix` and `type`: only its matches come, each as in the NDJSON of `/loki/api/v1/query_range`, and
            for the tenant of `X-Scope-OrgID`. Streams that the user may not read are left out. A node serves 32 such tails.
          schema: {type: string}
        - {name: parsed, in: query, description: "with `query`: as for `/loki/api/v1/query_range`", schema: {enum: [0, 1]}}
        - name: part
          in: query
          description: |
            `2/8` selects the second of eight disjoint sets of streams, so that eight consumers can share the work. To change the number of
            consumers, pass all the old cursors to each new consumer in `after`, separated by commas.
          schema: {type: string, pattern: "^[1-9][0-9]*/[1-9][0-9]*$"}
        - {$ref: "#/components/parameters/tailType"}
        - {$ref: "#/components/parameters/tailAfter"}
        - {$ref: "#/components/parameters/tailOrder"}
        - {$ref: "#/components/parameters/time_format"}
        - {$ref: "#/components/parameters/tz"}
        - {$ref: "#/components/parameters/tailBatch"}
        - {$ref: "#/components/parameters/tailWait"}
        - {$ref: "#/components/parameters/tailLevel"}
        - {$ref: "#/components/parameters/clock"}
      responses: &tail
        "200":
          description: Events and watermarks.
          content:
            application/x-ndjson:
              schema: {type: string}
              x-line-schema: {oneOf: [{$ref: "#/components/schemas/MatchedEvent"}, {$ref: "#/components/schemas/Mark"}]}
            text/event-stream:
              schema: {type: string}
              x-line-schema: {oneOf: [{$ref: "#/components/schemas/MatchedEvent"}, {$ref: "#/components/schemas/Mark"}, {$ref: "#/components/schemas/Problem"}]}
        default: {$ref: "#/components/responses/Problem"}
  /v1/ingest:
    post:
      operationId: ingestJson
      tags: [shippers]
      summary: Ingest arbitrary JSON from log shippers.
      description: |
        Accepts JSON objects in any layout: concatenated, one per line, or in arrays. `Content-Type` is ignored. Each object becomes the `data`
        of one event. The parameters name the fields that hold its stream, time, type and key; `a.b` is the field of that name, or `b` inside `a`.

        A line that is not JSON is refused as a whole, and does not affect other lines. A byte that is not UTF-8 becomes text such as `\xFC`,
        or U+FFFD in a stream's name. Raw control characters and unknown escapes are escaped,
        and `NaN` and infinities become strings. Such events are stored, and counted in `repaired`.

        - 200: the whole body was read, and every object was stored or refused. Refused records are kept with the reason in the stream `dunlin/refused`
          for a week: a JSON object within `limits.event_bytes` whole, and the first 8 KiB of anything else. `cut` counts the truncated ones.
        - 503: send the whole request again; none of its records is in `dunlin/refused`. With `key`, a retry stores no duplicates. These also return 503,
          and `detail` says why: a wrong parameter (but `receipt=1` returns 400), several records of which each lacks a usable time, and a refused
          record of a user who has added 100 MiB to `dunlin/refused` through this node today.
        - 400: the compressed body is corrupt, so a retry would fail too. Events before the damage are stored and counted.

        A response has less than 4 KB with its headers, so `errors` lists only the first few. The counts are complete.

        Bodies may be compressed with gzip, zstd, deflate (with or without the zlib header) or snappy (up to 16 MiB unless framed). Beyond 64 MiB,
        the compression ratio may be at most 200. `docs/shippers.md` has configurations for common shippers.
      parameters:
        - {name: stream, in: query, description: "the stream to append to; with `stream_field`, the default for events without that field", schema: {$ref: "#/components/schemas/Name"}}
        - {name: stream_field, in: query, description: the field that names the stream, schema: {type: string}}
        - {name: time, in: query, description: "the field that holds the event time; events without it get their arrival time, and are counted in `time_missing`. A request with several records gets 503 if none has a usable time", schema: {type: string}}
        - {$ref: "#/components/parameters/time_format"}
        - {$ref: "#/components/parameters/tz"}
        - {$ref: "#/components/parameters/year"}
        - {name: type, in: query, description: "the field that holds the event type; events without it are counted in `type_missing`", schema: {type: string}}
        - name: records
          in: query
          description: |
            the field that holds an array of records, such as `Records` in CloudTrail's files. Each element becomes an event, and the array may have any length.
            The object's other fields are dropped, and may take 64 KiB. An object without this array is one record.
          schema: {type: string}
        - name: key
          in: query
          description: |
            deduplicates retries. With `line`, a request that is repeated unchanged is stored once. Or list up to 13 comma-separated fields that together
            identify an event among those with the same time, such as `host,file,offset`: this works regardless of batching and the sender's address.
            If the last field is an integer, it orders events with the same time. Events that lack a time or one of the fields are counted in `may_double`.
            An event is refused if one of the previous 4,096 in the request has the same time and key but different content.
          schema: {type: string}
        - {$ref: "#/components/parameters/sender"}
        - {$ref: "#/components/parameters/w"}
        - {$ref: "#/components/parameters/sloppy"}
        - {$ref: "#/components/parameters/timeout"}
        - {$ref: "#/components/parameters/idempotencyKey"}
      requestBody:
        required: true
        content:
          application/json: {schema: {description: "an object, or an array of objects"}}
          "*/*": {schema: {type: string, format: binary, description: "JSON objects, in any form"}}
      responses:
        "200":
          description: Every object is stored or refused.
          headers: {Dunlin-Behind: {$ref: "#/components/headers/behind"}, Dunlin-Superseded: {$ref: "#/components/headers/superseded"}}
          content: {application/json: {schema: {$ref: "#/components/schemas/Summary"}}}
        default: {$ref: "#/components/responses/BulkError"}
    head:
      operationId: probeIngest
      tags: [shippers]
      summary: Health check for log shippers.
      responses: {"200": {description: The node is serving requests.}}
  /v1/logs:
    post:
      operationId: ingestOtlp
      tags: [shippers]
      summary: Ingest OpenTelemetry logs (OTLP over HTTP).
      description: |
        The stream is the resource's `service.name`. The type is the event name, or else the severity text. `data` holds the body, severity number, attributes,
        resource, scope and trace context as plain JSON. A request may have up to 64 MiB, after decompression.

        A request that is repeated byte for byte is stored once, unless it has only one record: that cannot be distinguished from a new, identical record.

        Values are repaired as for `/v1/ingest`. Also accepted: snake_case names, plain JSON instead of an `AnyValue`, and several requests in one body.
        JSON or protobuf is detected from the content. Record fields that cannot be decoded are kept in `data.unreadable`. A record whose
        time is invalid, or is recent only in a unit other than nanoseconds, is refused. So is a body with content but no records.

        `partial_success` counts the refused records, which go to `dunlin/refused`. Its message also counts those that were repaired or truncated.
        400 means that the request cannot be decoded or has `receipt=1`, and 413 that it is too large; nothing is stored in either case. Every other error is 503: retry.
      parameters:
        - {$ref: "#/components/parameters/time_format"}
        - {$ref: "#/components/parameters/tz"}
        - {$ref: "#/components/parameters/sender"}
        - {$ref: "#/components/parameters/w"}
        - {$ref: "#/components/parameters/sloppy"}
        - {$ref: "#/components/parameters/timeout"}
      requestBody: &otlpRequest
        required: true
        content:
          application/x-protobuf: {schema: {description: ExportLogsServiceRequest}}
          application/json: {schema: {description: "the same in OTLP's JSON"}}
      responses: &otlpResponses
        "200":
          description: ExportLogsServiceResponse, in the encoding of the request.
          content:
            application/x-protobuf: {schema: {}}
            application/json:
              schema:
                title: OtlpResult
                type: object
                properties:
                  partialSuccess: {type: object, properties: {rejectedLogRecords: {type: string}, errorMessage: {type: string}}}
        default:
          description: google.rpc.Status, in the encoding of the request.
          headers: {Retry-After: {$ref: "#/components/headers/retryAfter"}}
          content:
            application/x-protobuf: {schema: {}}
            application/json: {schema: {type: object, properties: {code: {type: integer}, message: {type: string}}}}
  /otlp/v1/logs:
    post:
      operationId: pushOtlp
      tags: [shippers]
      summary: Ingest OpenTelemetry logs as Loki does.
      description: |
        Requests and responses are those of `/v1/logs`. Streams, levels and retries are those of `/loki/api/v1/push`.

        The body is the line. These attributes of the resource are labels: `service.name`, `service.namespace`, `service.instance.id`, `container.name`,
        `deployment.environment`, `deployment.environment.name`, `cloud.region`, `cloud.availability_zone`, and `k8s.KIND.name` for cluster, namespace, pod,
        container, deployment, replicaset, statefulset, daemonset, job and cronjob. All other attributes and fields are structured metadata, with nested
        names joined by `_`. A record without a time gets its arrival time, and a retry stores it again.
      parameters:
        - {$ref: "#/components/parameters/pushTenant"}
        - {$ref: "#/components/parameters/time_format"}
        - {$ref: "#/components/parameters/tz"}
        - {$ref: "#/components/parameters/sender"}
        - {$ref: "#/components/parameters/w"}
        - {$ref: "#/components/parameters/sloppy"}
        - {$ref: "#/components/parameters/timeout"}
      requestBody: *otlpRequest
      responses: *otlpResponses
  /loki/api/v1/push:
    post:
      operationId: pushLines
      tags: [shippers]
      summary: Ingest lines from Loki's shippers.
      description: |
        Each set of labels is the stream `loki/TENANT/GROUP/{name="value",…}`, on which the caller needs `append`. GROUP is the first present of the labels
        `namespace`, `k8s_namespace_name` and `job`, or `-`. An event's type is the detected level. Its `data` is the line, or `[line, metadata]`.
        A request may have up to 64 MiB, after decompression. JSON or snappy is detected from the content, and either may also be in gzip or zstd.

        A label or metadata with an empty value is left out. In a name, `_` replaces each character that a query cannot spell.
        A byte that is not UTF-8 becomes text such as `\xFC`. In a label it becomes U+FFFD, and each line gets the metadata `NAME_original` with that text.
        A repeated name of metadata becomes `NAME_2`. A missing `service_name` is derived from the other labels.
        If the name would exceed `limits.key_bytes`, the longest labels move into each line's metadata, and the label `__overflow__` lists them. Selectors still find them.

        A line is identified by its stream, time, text, metadata and position among the request's lines of that stream and nanosecond. So a retry stores
        nothing twice, even if it has grown, or has been split between two nanoseconds of a stream. Entries may come in any order.

        These are refused, and go to `dunlin/refused`: a malformed entry, a line over `limits.event_bytes`, a time before 1991 or the retention cutoff or beyond
        `events.max_future`, a label with two values, labels whose stream's name cannot be shortened to `limits.key_bytes`, and more than 1,024 names of metadata.
      parameters:
        - {$ref: "#/components/parameters/pushTenant"}
        - {$ref: "#/components/parameters/sender"}
        - {$ref: "#/components/parameters/w"}
        - {$ref: "#/components/parameters/sloppy"}
        - {$ref: "#/components/parameters/timeout"}
      requestBody:
        required: true
        content:
          application/x-protobuf: {schema: {description: "PushRequest in one block of snappy, with or without Content-Encoding"}}
          application/json:
            schema: {type: object, required: [streams], description: "Streams may also have `labels` and `entries`, as in Loki's first API."}
            example: {streams: [{stream: {app: cart}, values: [["1767323045000000000", "level=info msg=paid", {trace_id: 4bf92f35}]]}]}
      responses:
        "204": {description: Every line is stored.}
        "200":
          description: Some lines are refused and kept in `dunlin/refused`, and the others are stored.
          content: {application/json: {schema: {$ref: "#/components/schemas/Summary"}}}
        "400":
          description: The request cannot be decoded, and nothing is stored.
          content: {text/plain: {schema: {type: string}}}
        "413": {description: "The request is too large, or has labels of over 2 KiB that, counted for each line, exceed 45 times its size. Nothing is stored.", content: {text/plain: {schema: {type: string}}}}
        "503": {description: "Any other error, also if none of several lines has a usable time, or `dunlin/refused` has no room: send the request again.", headers: {Retry-After: {$ref: "#/components/headers/retryAfter"}}, content: {text/plain: {schema: {type: string}}}}
  /v1/streams/{stream}/tail:
    parameters: [{$ref: "#/components/parameters/stream"}]
    get:
      operationId: tailStream
      tags: [events]
      summary: Tail a stream.
      description: Like `GET /v1/events`, for one stream.
      parameters: &tailStream
        - {$ref: "#/components/parameters/tailType"}
        - {$ref: "#/components/parameters/tailAfter"}
        - {$ref: "#/components/parameters/tailOrder"}
        - {$ref: "#/components/parameters/time_format"}
        - {$ref: "#/components/parameters/tz"}
        - {$ref: "#/components/parameters/tailBatch"}
        - {$ref: "#/components/parameters/tailWait"}
        - {$ref: "#/components/parameters/tailLevel"}
        - {$ref: "#/components/parameters/clock"}
      responses: *tail
  /v1/stream/tail:
    parameters: [{$ref: "#/components/parameters/streamQuery"}]
    get:
      operationId: tailStreamByQuery
      tags: [events]
      summary: Tail a stream, with the stream name in the query.
      parameters: *tailStream
      responses: *tail
  /v1/groups:
    get:
      operationId: listGroups
      tags: [groups]
      summary: List the consumer groups that the caller may use.
      parameters: [{$ref: "#/components/parameters/timeout"}]
      responses:
        "200":
          description: The groups by name, without `positions`.
          content: {application/json: {schema: {type: object, required: [groups], properties: {groups: {type: array, items: {$ref: "#/components/schemas/Group"}}}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/groups/{group}:
    parameters: [{$ref: "#/components/parameters/group"}]
    put:
      operationId: createGroup
      tags: [groups]
      summary: Create a consumer group.
      description: |
        Needs `read` on the prefix. All later requests need it too, and are open only to the creator, the `users` and administrators.
        If the group exists with the same settings, apart from `from`, it keeps its cursors. Other settings get 409.
        So does a group beyond the limits: 256 in the cluster, and 32 for each creator who is no administrator.
      parameters: [{$ref: "#/components/parameters/timeout"}]
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/GroupConfig"}}}}
      responses:
        "200":
          description: The group, and whether this request has created it.
          content: {application/json: {schema: {$ref: "#/components/schemas/CreatedGroup"}}}
        default: {$ref: "#/components/responses/Problem"}
    get:
      operationId: getGroup
      tags: [groups]
      summary: Show a consumer group's parts, lag, waiting events, stalls and dead letters.
      parameters: [{$ref: "#/components/parameters/timeout"}]
      responses:
        "200":
          description: The group.
          content: {application/json: {schema: {$ref: "#/components/schemas/Group"}}}
        default: {$ref: "#/components/responses/Problem"}
    patch:
      operationId: changeGroup
      tags: [groups]
      summary: Change a consumer group's users, lease or dead-letter streams.
      description: |
        Only the creator and administrators may. Each worker keeps its lease until its next sync.
      parameters: [{$ref: "#/components/parameters/timeout"}]
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/GroupChange"}}}}
      responses:
        "200":
          description: The group after the change.
          content: {application/json: {schema: {$ref: "#/components/schemas/Group"}}}
        default: {$ref: "#/components/responses/Problem"}
    delete:
      operationId: dropGroup
      tags: [groups]
      summary: Drop a consumer group. No event is deleted.
      description: Only the group's creator and administrators may drop it.
      parameters: [{$ref: "#/components/parameters/timeout"}]
      responses:
        "200":
          description: The last state of the group.
          content: {application/json: {schema: {$ref: "#/components/schemas/Group"}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/groups/{group}/seek:
    parameters: [{$ref: "#/components/parameters/group"}]
    post:
      operationId: seekGroup
      tags: [groups]
      summary: Move a consumer group's cursors.
      description: The parts get new tokens, so running workers continue from the new cursors after their next sync.
      parameters: [{$ref: "#/components/parameters/timeout"}]
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/GroupSeek"}}}}
      responses:
        "200":
          description: The group after the seek.
          content: {application/json: {schema: {$ref: "#/components/schemas/Group"}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/groups/{group}/resume:
    parameters: [{$ref: "#/components/parameters/group"}]
    post:
      operationId: resumeGroup
      tags: [groups]
      summary: Give a new budget of dead letters to the parts that wait at their limit.
      parameters: [{$ref: "#/components/parameters/timeout"}]
      requestBody:
        required: true
        content: {application/json: {schema: {type: object, properties: {part: {type: integer, minimum: 0, description: "default, or 0: all parts"}}}}}
      responses:
        "200":
          description: The parts that were waiting. They have new tokens.
          content: {application/json: {schema: {type: object, required: [parts], properties: {parts: {type: array, items: {type: integer}}}}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/groups/{group}/pause:
    parameters: [{$ref: "#/components/parameters/group"}]
    post:
      operationId: pauseGroup
      tags: [groups]
      summary: Stop a consumer group's deliveries.
      description: |
        At their next sync, the workers are asked to give up their parts, and then stand by. A pause replaces an earlier one.
      parameters: [{$ref: "#/components/parameters/timeout"}]
      requestBody:
        required: true
        content: {application/json: {schema: {type: object, properties: {seconds: {type: integer, minimum: 0, maximum: 31536000, description: "default, or 0: until the group is unpaused"}}}}}
      responses:
        "200":
          description: The paused group.
          content: {application/json: {schema: {$ref: "#/components/schemas/Group"}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/groups/{group}/unpause:
    parameters: [{$ref: "#/components/parameters/group"}]
    post:
      operationId: unpauseGroup
      tags: [groups]
      summary: End a consumer group's pause.
      parameters: [{$ref: "#/components/parameters/timeout"}]
      requestBody: {required: true, content: {application/json: {schema: {type: object}}}}
      responses:
        "200":
          description: The group, with a warning if it was not paused.
          content: {application/json: {schema: {$ref: "#/components/schemas/Group"}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/groups/{group}/forget:
    parameters: [{$ref: "#/components/parameters/group"}]
    post:
      operationId: forgetDeadLetters
      tags: [groups]
      summary: Give some events a new dead letter at their next failure.
      description: A replay sends this first, with the keys of its letters. No dead letter is deleted.
      parameters: [{$ref: "#/components/parameters/timeout"}]
      requestBody:
        required: true
        content: {application/json: {schema: {type: object, required: [keys], properties: {keys: {type: array, minItems: 1, maxItems: 1000, items: {type: string}}}}}}
      responses:
        "200":
          description: The group no longer knows these keys.
          content: {application/json: {schema: {type: object}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/groups/{group}/sync:
    parameters: [{$ref: "#/components/parameters/group"}]
    post:
      operationId: syncGroup
      tags: [groups]
      summary: Commit a worker's cursors, renew its lease, and learn its parts.
      description: |
        The worker tails each listed part with `GET /v1/events`, and stops a tail whose token is no longer listed: that part's commit was ignored.
        It stops all tails `valid_seconds` after it sent the last request that succeeded.
        A request is safe to repeat. One whose `seq` is below the worker's last gets 409. A dropped group gives 404.
      parameters: [{$ref: "#/components/parameters/timeout"}]
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/GroupSync"}}}}
      responses:
        "200":
          description: All parts that the worker owns.
          content: {application/json: {schema: {$ref: "#/components/schemas/GroupGrants"}}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/kv/{bucket}/{key}:
    parameters:
      - {name: bucket, in: path, required: true, schema: {$ref: "#/components/schemas/Name"}}
      - {name: key, in: path, required: true, schema: {$ref: "#/components/schemas/Name"}}
    put:
      operationId: putValue
      tags: [values]
      summary: Store a value with its Content-Type.
      description: Without a condition, the last write wins. With one, the response has the new `ETag` and `Dunlin-Expires`. A value without `ttl` or `expires` is permanent, even if the one that it replaces was not.
      parameters: &putValue
        - {$ref: "#/components/parameters/ifMatch"}
        - {$ref: "#/components/parameters/ifNoneMatch"}
        - {$ref: "#/components/parameters/conditional"}
        - {name: ttl, in: query, description: "time to live, rounded up to seconds, such as 90s or 24h", schema: {type: string}}
        - name: expires
          in: query
          description: "in place of `ttl`: the time at which the value expires, rounded up to a second, or `never`. A past time is refused. Pass a read's `Dunlin-Expires` to keep an expiry"
          schema: {type: string}
        - {$ref: "#/components/parameters/w"}
        - {$ref: "#/components/parameters/sloppy"}
        - {$ref: "#/components/parameters/timeout"}
        - {$ref: "#/components/parameters/receipt"}
        - {$ref: "#/components/parameters/clock"}
        - {$ref: "#/components/parameters/timestamp"}
      requestBody: &valueBody
        required: true
        content: &anyBytes
          application/octet-stream: {schema: {type: string, format: binary}}
          "*/*": {schema: {type: string, format: binary}}
      responses:
        "200": {$ref: "#/components/responses/Written"}
        "412": {$ref: "#/components/responses/ConditionFailed"}
        default: {$ref: "#/components/responses/Problem"}
    get:
      operationId: getValue
      tags: [values]
      summary: Read a value.
      parameters: &getValue
        - {$ref: "#/components/parameters/r"}
        - {$ref: "#/components/parameters/timeout"}
        - {$ref: "#/components/parameters/receipt"}
        - {$ref: "#/components/parameters/clock"}
        - {name: If-Match, in: header, description: "`*`, or ETags; 412 unless one is the value's. Weak tags never match", schema: {type: string}}
        - {name: If-None-Match, in: header, description: "`*`, or ETags, also weak ones; 304 if one is the value's", schema: {type: string}}
      responses: &value
        "200":
          description: The value, as it was stored.
          headers: &valueHeaders
            ETag: {description: changes with the value, schema: {type: string}}
            Dunlin-Expires: {description: "when the value expires, in RFC 3339, or `never`. A node of release 0.8 omits it for all values", schema: {type: string}}
            Dunlin-Receipt: {$ref: "#/components/headers/receipt"}
            Dunlin-Timestamp: {description: "when it was written, in microseconds since 1970", schema: {type: integer}}
          content: *anyBytes
        "304": {description: The value's ETag matches If-None-Match., headers: *valueHeaders}
        "412": {$ref: "#/components/responses/ConditionFailed"}
        default: {$ref: "#/components/responses/Problem"}
    delete:
      operationId: deleteValue
      tags: [values]
      summary: Delete a key.
      description: *notErased
      parameters: &deleteValue
        - {$ref: "#/components/parameters/ifMatch"}
        - {$ref: "#/components/parameters/ifNoneMatch"}
        - {$ref: "#/components/parameters/conditional"}
        - {$ref: "#/components/parameters/w"}
        - {$ref: "#/components/parameters/sloppy"}
        - {$ref: "#/components/parameters/timeout"}
        - {$ref: "#/components/parameters/receipt"}
        - {$ref: "#/components/parameters/clock"}
        - {$ref: "#/components/parameters/timestamp"}
      responses:
        "200": {$ref: "#/components/responses/Written"}
        "412": {$ref: "#/components/responses/ConditionFailed"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/kv:
    parameters:
      - {name: bucket, in: query, required: true, schema: {$ref: "#/components/schemas/Name"}}
      - {name: key, in: query, required: true, schema: {$ref: "#/components/schemas/Name"}}
    put:
      operationId: putValueByQuery
      tags: [values]
      summary: Store a value, with its names in the query.
      parameters: *putValue
      requestBody: *valueBody
      responses:
        "200": {$ref: "#/components/responses/Written"}
        "412": {$ref: "#/components/responses/ConditionFailed"}
        default: {$ref: "#/components/responses/Problem"}
    get:
      operationId: getValueByQuery
      tags: [values]
      summary: Read a value, with its names in the query.
      parameters: *getValue
      responses: *value
    delete:
      operationId: deleteValueByQuery
      tags: [values]
      summary: Delete a key, with its names in the query.
      parameters: *deleteValue
      responses:
        "200": {$ref: "#/components/responses/Written"}
        "412": {$ref: "#/components/responses/ConditionFailed"}
        default: {$ref: "#/components/responses/Problem"}
  /loki/api/v1/query_range:
    get:
      operationId: queryRange
      tags: [queries]
      summary: Search events, or evaluate a metric query over time.
      parameters:
        - {$ref: "#/components/parameters/logql"}
        - {$ref: "#/components/parameters/start"}
        - {$ref: "#/components/parameters/end"}
        - {$ref: "#/components/parameters/since"}
        - {name: step, in: query, description: "the distance between points, as seconds or a duration; default: about 250 points", schema: {type: string}}
        - {name: direction, in: query, description: "the order of events, by id and then by stream", schema: {enum: [backward, forward], default: backward}}
        - {name: limit, in: query, description: events in a page, schema: {type: integer, minimum: 1, maximum: 5000, default: 100}}
        - {name: cursor, in: query, description: Dunlin-Next of the previous page, schema: {type: string}}
        - {name: align, in: query, description: "0 keeps a metric's points at `start` plus multiples of `step`, also for a selector on labels", schema: {enum: [0, 1], default: 1}}
        - {name: parsed, in: query, description: "1 gives each event in NDJSON the object `parsed`, with the labels that the stages have made", schema: {enum: [0, 1], default: 0}}
        - {name: expires, in: query, description: "has no effect: NDJSON always has the field `expires`", schema: {enum: [0, 1], default: 0}}
        - {$ref: "#/components/parameters/encodingFlags"}
        - {$ref: "#/components/parameters/tenant"}
        - {$ref: "#/components/parameters/r"}
        - {$ref: "#/components/parameters/queryTimeout"}
        - {$ref: "#/components/parameters/progress"}
      responses: &rangeResult
        "200":
          description: |
            `data.resultType` is `streams` or `matrix`. With `Accept: application/x-ndjson`, a log query returns one event a line, with its
            `stream`, with `line` after a `line_format`, and with `__error__` if a stage could not process it. Such a page ends at 4 MiB.
            In Loki's form, a page over 16 MiB is a 400, and `warnings` names the likely causes of an empty or surprising result.
          headers:
            Dunlin-Warnings: {description: "with the first page of NDJSON: those causes, as a JSON array of strings", schema: {type: string}}
            Dunlin-Next: {description: "`cursor` of the next page, if more events may match", schema: {type: string}}
            Dunlin-Expires: {description: "always 1: events in NDJSON have their TTLs", schema: {type: string}}
            Dunlin-Examined: {$ref: "#/components/headers/examined"}
          content:
            application/json: {schema: {$ref: "#/components/schemas/RangeResponse"}}
            application/x-ndjson: {schema: {type: string}, x-line-schema: {$ref: "#/components/schemas/MatchedEvent"}}
        default: {$ref: "#/components/responses/QueryError"}
    post:
      operationId: queryRangeByForm
      tags: [queries]
      summary: &asGet The same as GET, with the parameters in a form.
      requestBody: {$ref: "#/components/requestBodies/Form"}
      responses: *rangeResult
  /v1/query/metrics:
    get:
      operationId: scrapeQuery
      tags: [queries]
      summary: Evaluate a metric query now, as a gauge that Prometheus can scrape.
      description: |
        The request fails if the result would be incomplete: if replicas are missing, the time is up, the result exceeds `query.max_series`,
        the query's range begins before a retention cutoff, or the caller may read none of a selector's streams. It also fails
        for a mistake that is evident from the query's text, such as `stream="orders/*"`. Other parameters are refused.
      parameters:
        - {name: name, in: query, required: true, description: of the gauge, schema: {type: string, maxLength: 200, pattern: "^[a-zA-Z_:][a-zA-Z0-9_:]*$"}}
        - {name: tenant, in: query, description: "in place of the header `X-Scope-OrgID`, with which it must agree", schema: {type: string, minLength: 1, maxLength: 150}}
        - {$ref: "#/components/parameters/logql"}
        - {$ref: "#/components/parameters/tenant"}
        - {$ref: "#/components/parameters/r"}
        - {$ref: "#/components/parameters/queryTimeout"}
        - {name: X-Prometheus-Scrape-Timeout-Seconds, in: header, description: "the query ends shortly before this time, or at `timeout` if that is earlier", schema: {type: number}}
      responses:
        "200":
          description: One gauge in Prometheus' text format. The query's warnings, if any, are comments, and the gauge `dunlin_scrape_warnings` has their number.
          headers: {Dunlin-Examined: {$ref: "#/components/headers/examined"}}
          content: {text/plain: {schema: {type: string}}}
        default: {$ref: "#/components/responses/Problem"}
  /loki/api/v1/query:
    get:
      operationId: queryInstant
      tags: [queries]
      summary: Evaluate a metric query at one time.
      parameters:
        - {$ref: "#/components/parameters/logql"}
        - {name: time, in: query, description: "default: now", schema: {type: string}}
        - {$ref: "#/components/parameters/tenant"}
        - {$ref: "#/components/parameters/r"}
        - {$ref: "#/components/parameters/queryTimeout"}
        - {$ref: "#/components/parameters/progress"}
      responses: &instantResult
        "200":
          description: A vector or a scalar.
          headers: {Dunlin-Examined: {$ref: "#/components/headers/examined"}}
          content: {application/json: {schema: {$ref: "#/components/schemas/InstantResponse"}}}
        default: {$ref: "#/components/responses/QueryError"}
    post:
      operationId: queryInstantByForm
      tags: [queries]
      summary: *asGet
      requestBody: {$ref: "#/components/requestBodies/Form"}
      responses: *instantResult
  /loki/api/v1/tail:
    get:
      operationId: tailQuery
      tags: [queries]
      summary: Follow a log query over a WebSocket.
      description: |
        Each message is `{"streams": […], "dropped_entries": []}`, with streams as in `query_range`. First come the newest `limit` matches since
        `start`, the oldest first. Then comes every match that is acknowledged later, whatever its time. A slow client falls behind, and no
        line is dropped. The node pings every 20 s, and disconnects a client that reads or answers nothing for a minute. Its close frame has a
        reason, and the code 1001 (the node stops), 1008 (a right is lost, or the query is at fault), 1013 (try again) or 1011.
      parameters:
        - {$ref: "#/components/parameters/logql"}
        - {name: start, in: query, description: "Unix time or RFC 3339; default: an hour ago", schema: {type: string}}
        - {name: limit, in: query, description: the most earlier matches, schema: {type: integer, minimum: 1, maximum: 5000, default: 100}}
        - {name: delay_for, in: query, description: "seconds that new lines wait, to be sorted with those of slower senders", schema: {type: integer, minimum: 0, maximum: 5, default: 0}}
        - {$ref: "#/components/parameters/encodingFlags"}
        - {$ref: "#/components/parameters/tailLevel"}
      responses:
        "101": {description: The WebSocket.}
        default: {$ref: "#/components/responses/QueryError"}
  /loki/api/v1/labels:
    get:
      operationId: listLabels
      tags: [queries]
      summary: List the names of labels.
      description: |
        For a selector on labels, those of the label sets that have an event in the times. For any other selector, `detected_level`, `stream`
        and `type`, or with `categorize-labels` only `stream`. Without a selector, this route and the next three describe both kinds of streams,
        but only label sets to a tenant that has some, or to a user who can read no other stream outside `dunlin/`.
      parameters: &listLabels
        - {$ref: "#/components/parameters/encodingFlags"}
        - {$ref: "#/components/parameters/selector"}
        - {$ref: "#/components/parameters/start"}
        - {$ref: "#/components/parameters/end"}
        - {$ref: "#/components/parameters/since"}
        - {$ref: "#/components/parameters/tenant"}
        - {$ref: "#/components/parameters/fresh"}
        - {$ref: "#/components/parameters/r"}
        - {$ref: "#/components/parameters/queryTimeout"}
        - {$ref: "#/components/parameters/progress"}
      responses: &labels
        "200":
          description: The names.
          headers: {Dunlin-Examined: {$ref: "#/components/headers/examined"}}
          content: {application/json: {schema: {$ref: "#/components/schemas/NameList"}}}
        default: {$ref: "#/components/responses/QueryError"}
    post:
      operationId: listLabelsByForm
      tags: [queries]
      summary: *asGet
      requestBody: {$ref: "#/components/requestBodies/Form"}
      responses: *labels
  /loki/api/v1/label/{name}/values:
    parameters: [{name: name, in: path, required: true, schema: {type: string}}]
    get:
      operationId: listLabelValues
      tags: [queries]
      summary: List the values of a label.
      description: |
        Of label sets, the values in those that have an event in the times, up to 8 MiB. Of ordinary streams, for `stream` up to 10,000 names,
        whatever the times and types of their events, and for other labels the values in the newest 5,000 events.
      parameters:
        - {$ref: "#/components/parameters/selector"}
        - {$ref: "#/components/parameters/start"}
        - {$ref: "#/components/parameters/end"}
        - {$ref: "#/components/parameters/since"}
        - {$ref: "#/components/parameters/tenant"}
        - {$ref: "#/components/parameters/fresh"}
        - {$ref: "#/components/parameters/r"}
        - {$ref: "#/components/parameters/queryTimeout"}
        - {$ref: "#/components/parameters/progress"}
      responses: &labelValues
        "200":
          description: The values. `warnings` says if there may be more.
          headers: {Dunlin-Examined: {$ref: "#/components/headers/examined"}}
          content: {application/json: {schema: {$ref: "#/components/schemas/NameList"}}}
        default: {$ref: "#/components/responses/QueryError"}
    post:
      operationId: listLabelValuesByForm
      tags: [queries]
      summary: *asGet
      requestBody: {$ref: "#/components/requestBodies/Form"}
      responses: *labelValues
  /loki/api/v1/series:
    get:
      operationId: listSeries
      tags: [queries]
      summary: List sets of labels.
      description: |
        The label sets that have an event in the times, up to 8 MiB. Of ordinary streams, the sets in the newest 5,000 events of each selector.
        A `start` that equals `end` means the millisecond from that time.
      parameters:
        - {$ref: "#/components/parameters/encodingFlags"}
        - {name: "match[]", in: query, description: "selectors; `match` is an alias", schema: {type: array, maxItems: 8, items: {type: string}}}
        - {$ref: "#/components/parameters/start"}
        - {$ref: "#/components/parameters/end"}
        - {$ref: "#/components/parameters/since"}
        - {$ref: "#/components/parameters/tenant"}
        - {$ref: "#/components/parameters/fresh"}
        - {$ref: "#/components/parameters/r"}
        - {$ref: "#/components/parameters/queryTimeout"}
        - {$ref: "#/components/parameters/progress"}
      responses: &series
        "200":
          description: The sets. `warnings` says if there may be more.
          headers: {Dunlin-Examined: {$ref: "#/components/headers/examined"}}
          content: {application/json: {schema: {$ref: "#/components/schemas/SeriesList"}}}
        default: {$ref: "#/components/responses/QueryError"}
    post:
      operationId: listSeriesByForm
      tags: [queries]
      summary: *asGet
      requestBody: {$ref: "#/components/requestBodies/Form"}
      responses: *series
  /loki/api/v1/detected_labels:
    get:
      operationId: detectLabels
      tags: [queries]
      summary: Count the values of each label in the sets that `series` lists.
      parameters: &selectorParameters
        - {$ref: "#/components/parameters/selector"}
        - {$ref: "#/components/parameters/start"}
        - {$ref: "#/components/parameters/end"}
        - {$ref: "#/components/parameters/since"}
        - {$ref: "#/components/parameters/tenant"}
        - {$ref: "#/components/parameters/fresh"}
        - {$ref: "#/components/parameters/r"}
        - {$ref: "#/components/parameters/queryTimeout"}
        - {$ref: "#/components/parameters/progress"}
      responses: &detectedLabels
        "200":
          description: The labels.
          headers: {Dunlin-Examined: {$ref: "#/components/headers/examined"}}
          content: {application/json: {schema: {$ref: "#/components/schemas/DetectedLabels"}}}
        default: {$ref: "#/components/responses/QueryError"}
    post:
      operationId: detectLabelsByForm
      tags: [queries]
      summary: *asGet
      requestBody: {$ref: "#/components/requestBodies/Form"}
      responses: *detectedLabels
  /loki/api/v1/label:
    get: {operationId: listLabelsAtOldPath, tags: [queries], summary: An older path of `labels`., parameters: *listLabels, responses: *labels}
    post:
      operationId: listLabelsAtOldPathByForm
      tags: [queries]
      summary: *asGet
      requestBody: {$ref: "#/components/requestBodies/Form"}
      responses: *labels
  /loki/api/v1/index/stats:
    get:
      operationId: getIndexStats
      tags: [queries]
      summary: Count the streams of a selector, their events, and the bytes of the lines.
      description: |
        Up to 5,000 streams are counted. More than 100,000 events are estimated from the newest part of the time range, with a warning, and
        are a 400 if that part is much emptier than the rest.
      parameters: *selectorParameters
      responses: &stats
        "200":
          description: The counts.
          headers: {Dunlin-Examined: {$ref: "#/components/headers/examined"}}
          content: {application/json: {schema: {$ref: "#/components/schemas/IndexStats"}}}
        default: {$ref: "#/components/responses/QueryError"}
    post:
      operationId: getIndexStatsByForm
      tags: [queries]
      summary: *asGet
      requestBody: {$ref: "#/components/requestBodies/Form"}
      responses: *stats
  /loki/api/v1/index/volume:
    get:
      operationId: getVolume
      tags: [queries]
      summary: Add up the bytes of lines by labels. This scans the events, as `bytes_over_time` does.
      parameters: &volumeParameters
        - {$ref: "#/components/parameters/selector"}
        - {name: targetLabels, in: query, description: "labels, with commas between them, which a line must have; default: the labels in the selector", schema: {type: string}}
        - {name: aggregateBy, in: query, description: "a sum for each combination of values, or for each of at most 8 labels", schema: {enum: [series, labels], default: series}}
        - {name: limit, in: query, description: "the largest sums to return, of which there are at most 1,000", schema: {type: integer, minimum: 1, default: 100}}
        - {name: step, in: query, description: "for `volume_range`, as for `query_range`", schema: {type: string}}
        - {$ref: "#/components/parameters/start"}
        - {$ref: "#/components/parameters/end"}
        - {$ref: "#/components/parameters/since"}
        - {$ref: "#/components/parameters/tenant"}
        - {$ref: "#/components/parameters/fresh"}
        - {$ref: "#/components/parameters/r"}
        - {$ref: "#/components/parameters/queryTimeout"}
        - {$ref: "#/components/parameters/progress"}
      responses: &volume
        "200":
          description: A vector, with the largest sum first.
          headers: {Dunlin-Examined: {$ref: "#/components/headers/examined"}}
          content: {application/json: {schema: {$ref: "#/components/schemas/InstantResponse"}}}
        default: {$ref: "#/components/responses/QueryError"}
    post:
      operationId: getVolumeByForm
      tags: [queries]
      summary: *asGet
      requestBody: {$ref: "#/components/requestBodies/Form"}
      responses: *volume
  /loki/api/v1/index/volume_range:
    get:
      operationId: getVolumeRange
      tags: [queries]
      summary: The same for each step. A point lies at a multiple of `step`, and covers the step before it.
      parameters: *volumeParameters
      responses: &volumeRange
        "200":
          description: A matrix.
          headers: {Dunlin-Examined: {$ref: "#/components/headers/examined"}}
          content: {application/json: {schema: {$ref: "#/components/schemas/RangeResponse"}}}
        default: {$ref: "#/components/responses/QueryError"}
    post:
      operationId: getVolumeRangeByForm
      tags: [queries]
      summary: *asGet
      requestBody: {$ref: "#/components/requestBodies/Form"}
      responses: *volumeRange
  /loki/api/v1/drilldown-limits:
    get:
      operationId: getDrilldownLimits
      tags: [queries]
      summary: Tell Logs Drilldown the limits of queries, and that there are no patterns. Needs no login.
      responses:
        "200":
          description: The limits.
          content: {application/json: {schema: {$ref: "#/components/schemas/DrilldownLimits"}}}
  /loki/api/v1/status/buildinfo:
    get:
      operationId: getBuildInfo
      tags: [service]
      summary: Name the version of Dunlin, in Loki's form. Needs no login.
      responses:
        "200":
          description: Only `version` and `goVersion` have a value.
          content: {application/json: {schema: {$ref: "#/components/schemas/BuildInfo"}}}
  /ready:
    get:
      operationId: getReady
      tags: [service]
      summary: The health check of Loki's shippers. Needs no login.
      responses:
        "200": {description: The node is ready., content: {text/plain: {schema: {type: string}}}}
        "503": {description: "The node is not ready. `/ready` on the admin port says why.", content: {text/plain: {schema: {type: string}}}}
  /loki/api/v1/detected_fields:
    get:
      operationId: detectFields
      tags: [queries]
      summary: Describe the fields of the newest events, which are structured metadata, and JSON or logfmt.
      parameters: &fieldParameters
        - {$ref: "#/components/parameters/tenant"}
        - {$ref: "#/components/parameters/fresh"}
        - {$ref: "#/components/parameters/selector"}
        - {$ref: "#/components/parameters/start"}
        - {$ref: "#/components/parameters/end"}
        - {$ref: "#/components/parameters/since"}
        - {name: line_limit, in: query, description: events to examine, schema: {type: integer, minimum: 1, maximum: 5000, default: 1000}}
        - {name: limit, in: query, description: fields or values to return, schema: {type: integer, minimum: 1, maximum: 1000000, default: 1000}}
        - {$ref: "#/components/parameters/r"}
        - {$ref: "#/components/parameters/queryTimeout"}
        - {$ref: "#/components/parameters/progress"}
      responses: &fields
        "200":
          description: The fields.
          headers: {Dunlin-Examined: {$ref: "#/components/headers/examined"}}
          content: {application/json: {schema: {$ref: "#/components/schemas/DetectedFields"}}}
        default: {$ref: "#/components/responses/QueryError"}
    post:
      operationId: detectFieldsByForm
      tags: [queries]
      summary: *asGet
      requestBody: {$ref: "#/components/requestBodies/Form"}
      responses: *fields
  /loki/api/v1/detected_field/{name}/values:
    parameters: [{name: name, in: path, required: true, schema: {type: string}}]
    get:
      operationId: listFieldValues
      tags: [queries]
      summary: List the values of a field in the newest events.
      parameters: *fieldParameters
      responses: &fieldValues
        "200":
          description: The values.
          headers: {Dunlin-Examined: {$ref: "#/components/headers/examined"}}
          content: {application/json: {schema: {$ref: "#/components/schemas/FieldValues"}}}
        default: {$ref: "#/components/responses/QueryError"}
    post:
      operationId: listFieldValuesByForm
      tags: [queries]
      summary: *asGet
      requestBody: {$ref: "#/components/requestBodies/Form"}
      responses: *fieldValues
  /v1/read:
    post:
      operationId: readMany
      tags: [events, values]
      summary: Read many events and values.
      description: |
        Each item is read as by a `GET` of its own, with the same rights, and has its own status. The items are not read at one moment.
        The response waits for the slowest item. With `Accept: application/x-ndjson` it has a result on each line.

        Once the results reach 4 MiB, the other items get the status 503. An item that has not started after 2 s, or after `timeout`,
        gets 504. Ask for those again.
      parameters:
        - {$ref: "#/components/parameters/r"}
        - {$ref: "#/components/parameters/timeout"}
        - {$ref: "#/components/parameters/clock"}
        - {$ref: "#/components/parameters/tenant"}
      requestBody:
        required: true
        description: At most 1 MiB.
        content:
          application/json:
            schema:
              type: object
              required: [reads]
              properties:
                reads:
                  type: array
                  maxItems: 256
                  items:
                    type: object
                    description: "`stream` and `id` of an event, or `bucket` and `key` of a value"
                    properties: {stream: {type: string}, id: {type: string}, bucket: {type: string}, key: {type: string}}
      responses:
        "200":
          description: A result for each item, in the order of the request.
          content:
            application/json:
              schema:
                type: object
                required: [results]
                properties:
                  results: {type: array, items: {$ref: "#/components/schemas/ReadResult"}}
            application/x-ndjson:
              schema: {$ref: "#/components/schemas/ReadResult"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/write:
    post:
      operationId: writeMany
      tags: [values]
      summary: Put and delete many values.
      description: |
        Each item is written as by a `PUT` or `DELETE` of its own, with the same rights, and has its own status. The items are not atomic,
        and take no conditions. The status is 200 even if all items have failed. A request that names a key twice is refused whole.
      parameters:
        - {$ref: "#/components/parameters/w"}
        - {$ref: "#/components/parameters/sloppy"}
        - {$ref: "#/components/parameters/timeout"}
        - {$ref: "#/components/parameters/receipt"}
        - {$ref: "#/components/parameters/clock"}
        - {$ref: "#/components/parameters/timestamp"}
      requestBody:
        required: true
        description: At most 2 MiB.
        content:
          application/json:
            schema:
              type: object
              required: [writes]
              properties:
                writes: {type: array, maxItems: 256, items: {$ref: "#/components/schemas/WriteItem"}}
      responses:
        "200":
          description: A result for each item, in the order of the request.
          headers:
            Dunlin-Timestamp: {$ref: "#/components/headers/timestamp"}
            Dunlin-Behind: {$ref: "#/components/headers/behind"}
            Dunlin-Superseded: {description: the greatest `superseded` of the results, schema: {type: integer}}
          content:
            application/json:
              schema:
                type: object
                required: [results]
                properties:
                  results: {type: array, items: {$ref: "#/components/schemas/WriteResult"}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/keys:
    get:
      operationId: listKeys
      tags: [values]
      summary: List keys.
      description: |
        Keys come in token order, which is not the order of their names. Every listing scans all buckets. A page ends at `limit` keys, or when
        half of its timeout has passed, so it may be short or empty: continue until `next` is null. Needs `read` on the bucket, or without `bucket` on `bucket:*`.
      parameters:
        - {name: bucket, in: query, description: "only this bucket; default: all buckets", schema: {$ref: "#/components/schemas/Name"}}
        - {name: prefix, in: query, description: only keys that start with this, schema: {type: string}}
        - {$ref: "#/components/parameters/cursor"}
        - {$ref: "#/components/parameters/limit"}
        - {$ref: "#/components/parameters/r"}
        - {$ref: "#/components/parameters/timeout"}
      responses:
        "200":
          description: A page of keys.
          content:
            application/json:
              schema:
                type: object
                required: [keys, next]
                properties:
                  keys:
                    type: array
                    items: {type: object, required: [bucket, key], properties: {bucket: {type: string}, key: {type: string}}}
                  next: {type: [string, "null"], description: "`cursor` of the next page"}
                  warning: {type: string, description: "present if nothing was found, and `prefix` ends with a star, which is no wildcard"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/openapi.yaml:
    get:
      operationId: getOpenapi
      tags: [service]
      summary: This document.
      responses:
        "200":
          description: OpenAPI 3.1.
          content: {application/yaml: {schema: {type: string}}}
components:
  securitySchemes:
    login:
      type: http
      scheme: basic
      description: |
        In a protected cluster, every read and write needs TLS (otherwise 403 `no-tls`), credentials (401 `no-login`) and a permission (403 `no-right`).
        GET needs `read`. POST needs `append`, or `write` if it sets `Dunlin-Timestamp`. PUT, DELETE and `…/erased` need `write`. A condition also needs `read`.
        A bulk request ends before the first line that is not permitted. The endpoints for log shippers return 503 for all three errors.
  headers:
    behind:
      description: |
        how many milliseconds the request's `Dunlin-Timestamp` is behind the node's clock, if more than 5 s. The write is stored,
        but newer writes shadow it.
      schema: {type: integer}
    superseded:
      description: |
        a newer timestamp that a replica holds, and to which the request's `Dunlin-Timestamp` has lost. The write is stored, but has not
        taken full effect. To make it win, send it once more with a higher timestamp. Do not do so if an earlier attempt may have
        been applied: the newer write may have followed that attempt, and would be undone.
      schema: {type: integer}
    timestamp: {description: "the write timestamp, in microseconds since 1970", schema: {type: integer}}
    receipt: {description: "with `receipt=1`: a Receipt, as JSON", schema: {type: string}}
    examined: {description: how many events the query has examined, schema: {type: integer}}
    retryAfter: {description: "seconds (429 and 503)", schema: {type: integer}}
  parameters:
    group: {name: group, in: path, required: true, schema: {type: string, pattern: "^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$"}}
    stream: {name: stream, in: path, required: true, schema: {$ref: "#/components/schemas/Name"}}
    streamQuery: {name: stream, in: query, required: true, schema: {$ref: "#/components/schemas/Name"}}
    id: {name: id, in: path, required: true, schema: {type: string, format: uuid}}
    w: {name: w, in: query, description: "write consistency level: how many replicas must acknowledge. `any` needs one replica, or one hint on disk", schema: {$ref: "#/components/schemas/Level"}}
    sloppy: {name: sloppy, in: query, description: "sloppy quorum: other nodes may store hints for replicas that are down, and count toward `w`. Reads do not see hints. `false` does not override a table that is set to be sloppy", schema: {enum: ["true", "false"]}}
    r: {name: r, in: query, description: "read consistency level: how many replicas must respond. A read of one value or stream also takes `serial` and `local_serial`, which make each page linearizable", schema: {$ref: "#/components/schemas/Level"}}
    timeout: {name: timeout, in: query, description: "deadline, such as 500ms or 5s (default: 5s for writes, 10s for reads); in a bulk request it applies to each batch of lines", schema: {type: string}}
    receipt: {name: receipt, in: query, description: "report which replicas responded, in the body or, if that has no field for it, in the Dunlin-Receipt header", schema: {enum: [0, 1]}}
    ack: {name: ack, in: query, description: "bulk only: instead of a summary, stream errors and progress, or the result of each line", schema: {enum: [errors, each]}}
    key:
      name: key
      in: query
      description: |
        With `line`, a request that is repeated whole is stored once. Events without `id` and `key` get an id derived from their time, line number,
        text and sender. Events without `time` are stored again; the response counts them in `may_double`.
      schema: {enum: [line]}
    sender:
      name: sender
      in: query
      description: |
        With `key=line`, identifies the sender, for example by host name, so that identical lines from two hosts remain two events. The default is
        the first address in `X-Forwarded-For`, or else the client's address. Set it if senders share an address (NAT, or a proxy without
        that header), or if a sender's address can change.
      schema: {type: string}
    idempotencyKey:
      name: Idempotency-Key
      in: header
      description: |
        A request that is repeated unchanged, by the same user and with the same value, is stored once, **if its events have a `time`**.
        Events without `id` and `key` get an id derived from their time, line number and text, the user and this value. No node stores the value,
        so it never expires. Do not use a value twice: if two such requests begin with the same line, their equal lines are stored once.
        Requests whose events have the same time have no defined order. Records that `/v1/ingest` refuses are kept in `dunlin/refused` once for each successful try.

        **An event that a retry would store again is refused**: one with neither an id nor a time, and with `If-Match: *` one whose time is not after that
        of the stream's last event. A single append gets 400, a line of a bulk request fails alone, and a shipper's whole request gets 503.
        Where the header has no effect and a retry stores no duplicate, as beside the `key` parameter, the response has `warnings`.
      schema: {type: string}
    time_format:
      name: time_format
      in: query
      description: |
        the format of the request's times, if it is ambiguous. A Unix time unit: `s`, `ms`, `us`, `ns`, or `unix` to infer it from the size.
        Another numeric form: `ticks`, `filetime`, `spreadsheet`, `julian`, `digits` (20260314). The order of day and month: `dmy`, `mdy`.
        Or a strftime, Java or Go layout: `%d.%m.%Y %H:%M`, `dd.MM.yyyy HH:mm`, `02.01.2006 15:04`.
      schema: {type: string}
    year: {name: year, in: query, description: "for NDJSON and /v1/ingest: the year of the body's first time without one. Later times stay in sequence; default: each gets the latest year that is not in the future", schema: {type: integer, minimum: 1970, maximum: 2199}}
    tz: {name: tz, in: query, description: "the time zone for times without one, such as Europe/Berlin or -05:00; default: UTC. A time in the hour that autumn repeats gets its first pass and a warning; with a key, or as a bound, it is refused", schema: {type: string}}
    limit: {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 10000, default: 100}}
    cursor: {name: cursor, in: query, description: "`next` from the previous page", schema: {type: string}}
    logql: {name: query, in: query, required: true, description: "LogQL, of at most 8 KiB", schema: {type: string}}
    selector: {name: query, in: query, description: "a log query; default: all streams", schema: {type: string}}
    tenant: {name: X-Scope-OrgID, in: header, description: "the tenant whose label sets are read; it grants nothing", schema: {type: string, default: default}}
    fresh: {name: Cache-Control, in: header, description: "A node repeats an expensive response for up to 30 s, and says so in `warnings`. This header asks for a new one", schema: {enum: [no-cache]}}
    start: {name: start, in: query, description: "Unix time or RFC 3339, inclusive; default: `since` before `end`, or before now if that is earlier. For NDJSON, 1970-01-01 is an open start, which gets no warning of a retention cutoff, unless `bounded=1` is added", schema: {type: string}}
    end: {name: end, in: query, description: "exclusive for events, inclusive for points; default: now", schema: {type: string}}
    since: {name: since, in: query, description: "a duration; default: 1h for queries, 6h for labels and fields", schema: {type: string}}
    queryTimeout: {name: timeout, in: query, description: "seconds or a duration, at most 1h", schema: {type: string, default: 30s}}
    progress: {name: progress, in: query, description: "send a 102 response each second, with the headers Dunlin-Examined and Dunlin-Progress (0 to 1)", schema: {enum: [0, 1]}}
    clock: {name: Dunlin-Clock, in: header, description: the last Dunlin-Clock that this client received, schema: {type: integer}}
    timestamp: {name: Dunlin-Timestamp, in: header, description: "write timestamp in microseconds since 1970; a retry may reuse the timestamp of the first response", schema: {type: integer}}
    ifMatch:
      name: If-Match
      in: header
      description: "write only if the current version is one of these, each in double quotes: a value's ETag, or the id of a stream's last event. `*` is any"
      schema: {type: string}
    ifNoneMatch:
      name: If-None-Match
      in: header
      description: "with `*`, write only if the key does not exist, or the stream has no events. With versions, only if the current one is none of them"
      schema: {type: string}
    conditional:
      name: conditional
      in: query
      description: with 1, the request is refused if no condition arrives, or the node would ignore it. A proxy may remove the header
      schema: {enum: [1]}
    encodingFlags:
      name: X-Loki-Response-Encoding-Flags
      in: header
      description: |
        Gives each entry a third element, with the event's id and the parsed labels. That element also has `type` and
        `detected_level`, which `labels` and `series` then leave out, and a metric's `start` and `end` move outward to multiples of `step`.
      schema: {enum: [categorize-labels]}
    pushTenant:
      name: X-Scope-OrgID
      in: header
      description: The tenant, of at most 150 bytes. It chooses the prefix `loki/TENANT/`, and grants nothing. A placeholder such as `${TENANT}` is refused.
      schema: {type: string, default: default}
    erasePrefix: {name: prefix, in: query, required: true, description: "must not be empty; a star is no wildcard", schema: {type: string}}
    tailType: {name: type, in: query, description: only events of this type, schema: {type: string}}
    tailAfter:
      name: after
      in: query
      description: |
        where to start: a watermark's `after`, an ingest time (not an event time), `start`, or `now`. The `Last-Event-ID` header takes precedence.
        `settled` begins with a watermark for the time of the request: a read or a query after it finds every event that the tail leaves out.
      schema: {type: string, default: now}
    tailOrder:
      name: order
      in: query
      description: |
        `time` delivers a backlog by id and then by stream, and sorts the events between two watermarks so. `ingest` delivers a backlog one stream
        after another. Default: the order of the cursor in `after`, or `ingest`.
      schema: {enum: [ingest, time]}
    tailBatch:
      name: batch
      in: query
      description: |
        the most events between two watermarks, also in a backlog or within one large append. Watermarks may come sooner: at least one for each
        256 KiB of events or so. With `wait`, the response has at most so many events.
      schema: {type: integer, minimum: 1}
    tailWait:
      name: wait
      in: query
      description: |
        long polling, such as 30s: the response ends with its only watermark, as soon as it has events, or else after this time
      schema: {type: string}
    tailLevel:
      name: r
      in: query
      description: |
        how many replicas must have reported all their events before a watermark is sent; by default `each_quorum`. At that level, `quorum`
        and `all`, every stored event comes. `local_quorum` can miss the events of other datacenters, and `one` those that its replica missed.
      schema: {$ref: "#/components/schemas/Level"}
  requestBodies:
    Form:
      description: Any query parameters of the same path's GET. These are the usual ones.
      content:
        application/x-www-form-urlencoded:
          schema:
            type: object
            properties:
              query: {type: string}
              start: {type: string}
              end: {type: string}
              since: {type: string}
              time: {type: string}
              step: {type: string}
              direction: {type: string}
              limit: {type: integer}
              cursor: {type: string}
              r: {type: string}
              timeout: {type: string}
  schemas:
    GroupConfig: # has no `default`, which openapi-typescript takes for `required`
      type: object
      properties:
        prefix: {type: string, description: "of the streams, without a star; empty: all streams"}
        type: {type: string, description: only events of this type}
        parts: {type: integer, minimum: 1, maximum: 64, description: "default: 8"}
        from: {type: string, writeOnly: true, description: "`start` (the default), `now`, or an ingest time"}
        order: {enum: [ingest, time], description: "as for a tail; absent for the default, `ingest`. The group's cursors carry it, so workers need not pass it"}
        r: {enum: [each_quorum, quorum, local_quorum, all], description: "default: each_quorum"}
        lease_seconds: {type: integer, minimum: 15, maximum: 600, description: "default: 30"}
        users: {type: array, maxItems: 32, items: {type: string}, description: users and roles that may use the group}
    GroupChange:
      type: object
      description: A setting that is left out stays.
      minProperties: 1
      properties:
        users: {type: array, maxItems: 32, items: {type: string}, description: replaces all of the group's users}
        lease_seconds: {type: integer, minimum: 15, maximum: 600}
        dead_letter_streams: {type: array, maxItems: 8, items: {type: string}, description: "replaces the streams in which dead letters are counted"}
    GroupProgress:
      type: object
      description: Of a part, or the worst values of a group's parts.
      properties:
        complete: {type: string, format: date-time, description: the committed watermark}
        lag_seconds: {type: number, description: "its age; for a cursor at `start`, the time since it was put there"}
        progress_age_seconds: {type: number, description: time since the cursor has changed}
    Group:
      allOf: [{$ref: "#/components/schemas/GroupConfig"}, {$ref: "#/components/schemas/GroupProgress"}]
      required: [name]
      properties:
        name: {type: string}
        creator: {type: string}
        workers: {type: integer}
        unowned_parts: {type: integer}
        stalled_parts: {type: integer, description: "parts that have a `stall`; absent if none has"}
        waiting:
          type: object
          description: |
            The events after the committed cursors. It is missing if their number is unknown, and in the response to a change.
            In the list of groups, a part that has a worker and is less than 15 s behind counts as 0.
          required: [events, accuracy, counted_at]
          properties:
            events: {type: integer}
            accuracy: {enum: [counted, estimated, at_least]}
            counted_at: {type: string, format: date-time}
        overtaken:
          type: object
          description: Events expired while the group was behind. It stays for 7 days, or until a seek of all parts.
          required: [at, before, confirmed, message]
          properties:
            at: {type: string, format: date-time, description: when that last happened}
            before: {type: string, format: date-time, description: the retention cutoff}
            confirmed: {type: boolean, description: "false: the group may have lost nothing"}
            message: {type: string}
        pause:
          type: object
          description: The group delivers no events. Its running batches have ended once `unowned_parts` equals `parts`.
          required: [since]
          properties:
            since: {type: string, format: date-time}
            until: {type: string, format: date-time, description: absent for a pause without an end}
            warning: {type: string, description: when retention can delete waiting events}
        retention_seconds: {type: integer, description: "the shortest retention period of the group's streams; absent if unlimited"}
        dead_letters: {$ref: "#/components/schemas/DeadLetterReport"}
        warnings: {type: array, items: {type: string}, description: "after a PUT, a PATCH or a seek: of settings that are probably mistakes, or of a position before a retention cutoff"}
        unreadable: {type: string, description: "why the group's row cannot be decoded; then only `name` has a meaning"}
        positions: {type: array, items: {$ref: "#/components/schemas/GroupPosition"}}
    DeadLetterReport:
      type: object
      description: Where a group's dead letters are, and how many wait. The response to a change lacks it.
      required: [streams]
      properties:
        streams: {type: array, items: {type: string}}
        count:
          type: object
          description: The letters that the streams have now. It is missing if the number of waiting letters is unknown.
          required: [written, waiting, replayed, dismissed, failed, accuracy, oldest_age_seconds, counted_at]
          properties:
            written: {type: integer, description: the sum of the next four}
            waiting: {type: integer}
            replayed: {type: integer}
            dismissed: {type: integer}
            failed: {type: integer, description: "letters whose events have failed in a replay, and so have a newer letter"}
            accuracy: {enum: [counted, at_least]}
            oldest: {type: string, format: date-time, description: the first failure of the event that has waited longest}
            oldest_age_seconds: {type: number}
            retention_seconds: {type: integer, description: "of the streams with waiting letters; absent if unlimited"}
            counted_at: {type: string, format: date-time}
        unnamed: {type: boolean, description: "a worker has written letters to a stream that is not among `streams`"}
        advice: {type: string, description: "why `count` is missing or incomplete, and what to do"}
        newest:
          type: array
          maxItems: 100
          description: Waiting letters of the streams that the caller may read, newest first. The list of groups lacks it.
          items:
            type: object
            required: [id, time, error, stream, event_id]
            properties:
              id: {type: string}
              time: {type: string, format: date-time}
              error: {type: string}
              stream: {type: string, description: "of the failed event; empty if the letter is malformed"}
              event_id: {type: string}
              dead_letter_stream: {type: string}
    GroupPosition:
      allOf:
        - {$ref: "#/components/schemas/GroupProgress"}
        - type: object
          required: [part, after]
          properties:
            part: {type: integer}
            worker: {type: string}
            after: {type: string}
            stall: {allOf: [{$ref: "#/components/schemas/GroupStall"}, {type: object, properties: {advice: {type: string, description: what to do}}}]}
    CreatedGroup:
      allOf: [{$ref: "#/components/schemas/Group"}, {type: object, required: [created], properties: {created: {type: boolean}}}]
    GroupStall:
      type: object
      description: Why a part's cursor does not move. The texts are the worker's. A text that is too long is cut, and ends with `…`.
      required: [reason, since, attempts, stream, id, events]
      properties:
        reason:
          type: string
          description: |
            `running`: the handler has not returned. `failing`: it fails on the batch. `bad_event`: it fails on this one event.
            `dead_letter_limit`: the part has spent its budget. `dead_letter_refused`: the dead letter cannot be appended.
            `retry_later`: the handler has asked for that. `crashed`: a worker has died during the batch.
        since: {type: string, format: date-time, description: when the first attempt began}
        attempts: {type: integer}
        error: {type: string, description: "the last error; 1 KiB of it is stored"}
        stream: {type: string, description: of the batch's first event}
        id: {type: string, description: of the batch's first event}
        events: {type: integer, description: in the batch}
    GroupDeadLetters:
      type: object
      description: What a part's next owner needs to know of its dead letters. A seek removes it.
      properties:
        in_a_row: {type: integer, description: dead letters since the handler last succeeded}
        begun:
          type: array
          maxItems: 8
          description: Dead letters that may have been appended. Commit the key and time before the append, so that another attempt writes the same event.
          items:
            type: object
            required: [key, time]
            properties:
              key: {type: string, maxLength: 64, description: "a character that JSON may escape, such as `<`, counts as up to six"}
              time: {type: string, format: date-time}
    GroupSeek:
      type: object
      required: [to]
      properties:
        to: {type: string, description: "`start`, `now`, an ingest time, or a cursor of `part`"}
        part: {type: integer, minimum: 1, description: "default: all parts"}
    GroupSync:
      type: object
      required: [worker, seq]
      properties:
        worker: {type: string, maxLength: 128, description: new for each start of a process}
        seq: {type: integer, minimum: 1, description: rises with each new request of the worker}
        stopping: {type: boolean, description: "the worker is finishing its batches: grant it no more parts"}
        leave: {type: boolean, description: release all parts after the commits}
        valid_seconds:
          type: number
          description: |
            That of the last response that the worker has received; needs `protocol` 2. It matters when the lease is shortened:
            without it, a worker that misses the response may work on after its parts have moved.
        dead_letter: {type: string, description: "the worker's dead-letter stream, or empty if it has none; needs `counts_dead_letters`"}
        budget:
          type: object
          description: |
            The dead letters that each part may write within a period, or in a row; needs `tracks_failures`. The node then decides on each begun letter.
            The grant lacks a letter that is over the budget, and has an earlier time for an event that has a recent letter. Continue with the grant's `dead_letters`.
          required: [letters, period_seconds]
          properties:
            letters: {type: integer, minimum: 1}
            period_seconds: {type: integer, minimum: 1, maximum: 2592000}
        parts:
          type: array
          items:
            type: object
            required: [part, token, after]
            properties:
              part: {type: integer}
              token: {type: string}
              after: {type: string, description: of the last watermark whose events have all been handled}
              release: {type: boolean}
              stall: {$ref: "#/components/schemas/GroupStall", description: "needs `protocol` 2. A commit without it removes the stored stall if it moves the cursor"}
              dead_letters: {$ref: "#/components/schemas/GroupDeadLetters", description: "needs `protocol` 2. A commit without it changes nothing"}
              recovered: {type: string, description: "the grant's `held`, once the handler has succeeded on that event. It renews the part's budget"}
              trial:
                type: object
                description: While the grant has `crash`, commit each batch here before you call the handler, and leave it out once the handler has returned.
                required: [key, stream, id, events]
                properties:
                  key: {type: string, description: "of the first event, as for its dead letter"}
                  stream: {type: string, description: of the first event}
                  id: {type: string, description: of the first event}
                  events: {type: integer}
    GroupGrants:
      type: object
      required: [prefix, type, r, of, valid_seconds, sync_seconds, parts]
      properties:
        prefix: {type: string}
        type: {type: string}
        r: {type: string}
        of: {type: integer, description: "the number of parts, for `part=PART/OF`"}
        valid_seconds: {type: number}
        sync_seconds: {type: number, description: when the next request is due}
        protocol: {type: integer, description: "always 2: the request's `stall` and `dead_letters` were stored"}
        tracks_failures: {type: boolean, description: "always true: the node takes `budget`, `recovered` and `trial`"}
        counts_dead_letters: {type: boolean, description: "always true: the node takes `dead_letter`"}
        warnings: {type: array, items: {type: string}, description: "for the worker's log; a warning keeps its text while it holds"}
        parts:
          type: array
          items:
            type: object
            required: [part, token, after]
            properties:
              part: {type: integer}
              token: {type: string, description: a decimal 64-bit fencing token that rises with each grant of the part}
              after: {type: string, description: the committed cursor}
              give_up: {type: boolean, description: "finish the batch, and send the part with `release`"}
              stall: {$ref: "#/components/schemas/GroupStall"}
              dead_letters: {$ref: "#/components/schemas/GroupDeadLetters"}
              held: {type: string, description: the key of the event whose dead letter the budget has refused}
              crash:
                type: object
                description: An earlier owner's lease has ended without a release. The object is empty if that owner had no `trial`.
                properties:
                  key: {type: string, description: of the trial}
                  events: {type: integer, description: "of the trial. Try so many events one by one"}
                  count: {type: integer, description: the owners in a row that have died with the event of `key` alone}
    Name: {type: string, minLength: 1, maxLength: 1024, description: UTF-8 of 1 to 1024 bytes}
    Level: {type: string, examples: [one, quorum, all, local_quorum, each_quorum, "2"]}
    Time: {type: string, description: "RFC 3339, Unix time, or another unambiguous format", examples: ["2026-01-02T03:04:05.678Z", "2026-01-02", "1767323045", "1767323045678"]}
    Stream:
      type: object
      description: a stream as seen by one replica
      required: [stream, last, events, bytes, about]
      properties:
        stream: {$ref: "#/components/schemas/Name"}
        last: {type: string, description: "the time of its last event; empty if no replica can currently read its events"}
        events: {type: integer}
        bytes: {type: integer, description: the uncompressed size of its events}
        about: {type: boolean, description: "true if events and bytes are estimated from file sizes, because the stream is too large to count"}
    NewEvent:
      type: object
      required: [data]
      additionalProperties: false
      properties:
        id: {type: [string, "null"], format: uuid, description: a timeuuid (version 1); it contains the event time}
        time: {anyOf: [{$ref: "#/components/schemas/Time"}, {type: number, description: Unix time}, {type: "null"}]}
        key: {type: [string, "null"], minLength: 1, maxLength: 1024, description: "an idempotency key: the id is derived from key and time, so time is required"}
        seq:
          type: [integer, "null"]
          minimum: 0
          description: |
            orders events with the same time, for example a Kafka offset. Only the low 32 bits count. It requires `key`, and becomes part of the id.
            Without it, keyed events with the same time have no defined order. It leaves 26 bits of the id for the key (more if it is below 2^27),
            so omit it if untrusted users choose keys: they could find a collision that overwrites someone else's event.
        expires:
          type: [string, "null"]
          format: date-time
          description: |
            when the event is deleted, rounded up to seconds, and at most 20 years ahead. It needs the permission `--write`.
            An event whose time has passed is stored for up to a second.
        type: {type: [string, "null"], description: null means no type}
        data: {description: any JSON value; stored byte for byte}
        stream: {anyOf: [{$ref: "#/components/schemas/Name"}, {type: "null"}]}
    Event:
      type: object
      required: [id, time, data]
      properties:
        id: {type: string, format: uuid}
        time: {type: string, format: date-time}
        expires: {type: string, format: date-time, description: "when the event's TTL ends, if it has one"}
        type: {type: string}
        data: {}
    ReadResult:
      type: object
      required: [status]
      properties:
        status: {type: integer, description: "that of a `GET` of the item; with 200 there is `event` or `value`, and otherwise `error`"}
        event: {$ref: "#/components/schemas/Event"}
        value:
          type: object
          required: [data, content_type, timestamp, version]
          properties:
            data: {type: string, description: the bytes in base64}
            content_type: {type: string}
            timestamp: {type: integer, description: "of the write, in microseconds"}
            expires: {type: [string, "null"], format: date-time, description: "when the value expires; null: never. A node of release 0.8 omits it for all values"}
            version: {type: string, description: the ETag without its quotes}
        error: {$ref: "#/components/schemas/Problem"}
        warning: {type: string, description: present if a missing event lies before a cutoff of retention}
    WriteItem:
      type: object
      description: A put has `data`. A delete has `delete`, and no other field but the names.
      required: [bucket, key]
      properties:
        bucket: {type: string}
        key: {type: string}
        data: {type: string, description: "the bytes in base64, with padding"}
        content_type: {type: string}
        ttl: {type: string, description: "time to live, such as 90s or 24h"}
        expires: {type: [string, "null"], description: "in place of `ttl`: the time at which the value expires. A past time is refused"}
        delete: {type: boolean}
    WriteResult:
      type: object
      required: [status]
      properties:
        status: {type: integer, description: "that of a `PUT` or `DELETE` of the item; with any but 200 there is only `error`"}
        timestamp: {type: integer, description: "the write timestamp, in microseconds since 1970"}
        acks: {type: integer}
        replicas: {type: integer}
        superseded: {type: integer, description: "what the header `Dunlin-Superseded` of a `PUT` or `DELETE` would say"}
        receipt: {$ref: "#/components/schemas/Receipt"}
        error: {$ref: "#/components/schemas/Problem"}
    EventPage:
      type: object
      required: [events, next]
      properties:
        events: {type: array, items: {$ref: "#/components/schemas/Event"}}
        next: {type: [string, "null"]}
        receipt: {$ref: "#/components/schemas/Receipt"}
    MatchedEvent:
      description: An event of a tail or of a log query.
      allOf:
        - {$ref: "#/components/schemas/Event"}
        - type: object
          required: [stream]
          properties:
            stream: {type: string}
            line: {type: string, description: "after a `line_format`"}
            parsed: {$ref: "#/components/schemas/Labels", description: "with `parsed=1`"}
            __error__: {type: string, description: why a stage could not process the event}
    Written:
      type: object
      required: [timestamp, acks, replicas]
      properties:
        timestamp: {type: integer, description: "the write timestamp, in microseconds since 1970"}
        behind_ms: {type: integer, description: the same as the Dunlin-Behind header}
        acks: {type: integer, description: 0 for a conditional append that an earlier request has stored}
        replicas: {type: integer}
        receipt: {$ref: "#/components/schemas/Receipt"}
        warnings: {$ref: "#/components/schemas/Warnings"}
    Appended:
      allOf:
        - {$ref: "#/components/schemas/Written"}
        - type: object
          required: [id, time]
          properties:
            id: {type: string, format: uuid, description: "of the event, or of the last event of a conditional append"}
            time: {type: string, format: date-time}
            may_double: {type: boolean, description: "with `key=line`: the event has no time, so a retry stores it again"}
    Warnings: {type: array, items: {type: string}, description: "for people: what in the request has no effect, or the likely causes of a surprising result"}
    Mark:
      type: object
      required: [after]
      properties:
        complete: {type: string, format: date-time, description: all events up to this ingest time have been delivered; absent until that is known}
        after: {type: string, description: "the cursor to resume from: keep all of it"}
        warning: {type: string, description: "in the first watermark, if `after` is before a retention cutoff; or if `prefix` ends with a star, which is no wildcard, and no stream has that prefix"}
        waiting:
          description: present if some ranges are stalled because too few replicas respond; the others continue
          type: object
          required: [nodes, ranges]
          properties:
            nodes: {type: array, items: {type: string, format: uuid}, description: the nodes that do not respond}
            ranges: {type: integer, description: "how many of the 1,024 token ranges are stalled"}
        uncovered:
          description: >-
            present if events have replicas in several datacenters, and some quorum writes need not overlap with the tail's level.
            Those events can come after their watermark, and at a local level never. The default, `r=each_quorum`, covers all quorum writes
          type: object
          required: [levels]
          properties:
            levels: {type: array, items: {type: string, enum: [each_quorum, quorum, local_quorum]}, description: the write levels that `complete` does not cover}
            datacenters: {type: array, items: {type: string}, description: "for local_quorum, the datacenters through whose nodes such writes are not covered"}
    Receipt:
      type: object
      properties:
        catalog_version: {type: integer}
        timestamp: {type: integer}
        latency_ms: {type: number}
        replicas:
          type: array
          items:
            type: object
            properties:
              node: {type: string, format: uuid}
              outcome: {type: string, description: "`ok`, `pending`, `dead`, `not asked`, `hinted`, or why the replica has failed. Later releases may add values"}
              latency_ms: {type: number, description: "when the replica responded, from the start of the request; absent if it has not"}
        repaired: {type: boolean}
        hinted: {type: boolean}
    Problem:
      type: object
      required: [type, title, status, detail]
      properties:
        type:
          enum: &problems
            - urn:dunlin:problem:bad-input
            - urn:dunlin:problem:not-found
            - urn:dunlin:problem:conflict
            - urn:dunlin:problem:condition-failed
            - urn:dunlin:problem:method-not-allowed
            - urn:dunlin:problem:too-large
            - urn:dunlin:problem:media-type
            - urn:dunlin:problem:forbidden
            - urn:dunlin:problem:no-login
            - urn:dunlin:problem:no-tls
            - urn:dunlin:problem:no-right
            - urn:dunlin:problem:unknown-host
            - urn:dunlin:problem:not-implemented
            - urn:dunlin:problem:overloaded
            - urn:dunlin:problem:unavailable
            - urn:dunlin:problem:timeout
            - urn:dunlin:problem:skewed
            - urn:dunlin:problem:not-serving
            - urn:dunlin:problem:canceled
            - urn:dunlin:problem:internal
        title: {type: string}
        status: {type: integer}
        detail: {type: string, description: "for people: any release may reword it"}
        reason: {type: string, description: "tells apart problems of one type. `log_query`: a log query was sent to the route for instant queries. Later releases may add values"}
        field: {type: string, description: the invalid part of the request}
        line: {type: integer, description: "the line of an error in a query, from 1"}
        column: {type: integer, description: "the column of an error in a query, in characters from 1"}
        limit: {type: integer, description: the size limit in bytes}
        need: {type: integer, description: replicas required by the consistency level}
        alive: {type: integer, description: replicas that are up}
        got: {type: integer, description: replicas that responded in time}
        datacenter: {type: string, description: "the datacenter with too few replicas, if the level counts by datacenter"}
        may_have_applied: {type: boolean, description: the write may have been applied or may still be applied}
        rate_limited: {type: boolean, description: "with `overloaded`: the user is over its write rate limit on this node"}
        disk_full: {type: boolean, description: "with `unavailable`: a replica has refused the write because its disk is full"}
        retry_after: {type: integer, description: seconds}
        version: {type: string, description: "with `condition-failed`: the current version, without quotes; absent if nothing is stored"}
        receipt: {$ref: "#/components/schemas/Receipt", description: "if too few replicas have served the request: which of them responded, and when"}
    Summary:
      type: object
      required: [accepted, failed, errors]
      properties:
        accepted: {type: integer}
        failed: {type: integer}
        refused: {type: integer, description: "for `/v1/ingest`: invalid records, which go to the stream `dunlin/refused`"}
        cut: {type: integer, description: "refused records that were truncated to 8 KiB in `dunlin/refused`"}
        repaired: {type: integer, description: "accepted events that had an invalid byte, a raw control character or NaN"}
        time_missing: {type: integer, description: "accepted events that lacked the field named in `time`, and got their arrival time"}
        type_missing: {type: integer, description: "accepted events that lacked the field named in `type`, and have no type"}
        warnings: {$ref: "#/components/schemas/Warnings"}
        may_double: {type: integer, description: "with `key`: events that have no time, and are stored again if the request is repeated"}
        superseded_lines:
          type: array
          maxItems: 65536
          items: {type: integer}
          description: "the accepted lines that `Dunlin-Superseded` is about, unless they are too many. Send only these with a higher timestamp"
        errors:
          type: array
          maxItems: 100
          items:
            type: object
            properties:
              line: {type: integer}
              id: {type: string, format: uuid, description: "the id assigned to the line's event"}
              error: {$ref: "#/components/schemas/Problem"}
        error: {$ref: "#/components/schemas/Problem", description: why the body was not read to its end}
    LineResult:
      description: A line of the NDJSON response to a bulk request.
      oneOf: [{$ref: "#/components/schemas/LineStored"}, {$ref: "#/components/schemas/LineFailed"}, {$ref: "#/components/schemas/LinesDecided"}]
    LineStored:
      type: object
      required: [line, id, status]
      properties:
        line: {type: integer, description: "of the request, from 1"}
        id: {type: string, format: uuid}
        status: {type: string, enum: [ok]}
        timestamp: {type: integer}
        acks: {type: integer}
        replicas: {type: integer}
        superseded: {type: integer, description: "the same as the Dunlin-Superseded header, for this event"}
        may_double: {type: boolean, description: a retry stores the event again}
        receipt: {$ref: "#/components/schemas/Receipt"}
        warnings: {$ref: "#/components/schemas/Warnings"}
    LineFailed:
      type: object
      required: [status, error]
      properties:
        line: {type: integer, description: "absent if the error has ended the request"}
        id: {type: string, format: uuid}
        status: {type: string, enum: [error]}
        error: {$ref: "#/components/schemas/Problem"}
    LinesDecided:
      type: object
      required: [through]
      properties:
        through: {type: integer, description: "with `ack=errors`: each line up to this one is stored, or was reported as an error"}
        may_double: {type: integer, description: how many of those lines a retry stores again}
        superseded: {type: integer, description: "the same as the Dunlin-Superseded header, for those lines"}
        rate_limited: {type: boolean}
        warnings: {$ref: "#/components/schemas/Warnings"}
    RangeResponse:
      type: object
      required: [status, data]
      properties:
        status: {type: string, enum: [success]}
        data:
          oneOf: [{$ref: "#/components/schemas/StreamsResult"}, {$ref: "#/components/schemas/MatrixResult"}]
          discriminator: {propertyName: resultType, mapping: {streams: "#/components/schemas/StreamsResult", matrix: "#/components/schemas/MatrixResult"}}
        warnings: {$ref: "#/components/schemas/Warnings"}
    InstantResponse:
      type: object
      required: [status, data]
      properties:
        status: {type: string, enum: [success]}
        data:
          oneOf: [{$ref: "#/components/schemas/VectorResult"}, {$ref: "#/components/schemas/ScalarResult"}]
          discriminator: {propertyName: resultType, mapping: {vector: "#/components/schemas/VectorResult", scalar: "#/components/schemas/ScalarResult"}}
        warnings: {$ref: "#/components/schemas/Warnings"}
    StreamsResult:
      type: object
      required: [resultType, result]
      properties:
        resultType: {type: string, enum: [streams]}
        encodingFlags: {type: array, items: {type: string}, description: "those of `X-Loki-Response-Encoding-Flags`"}
        result:
          type: array
          items:
            title: LogStream
            type: object
            required: [stream, values]
            properties:
              stream: {$ref: "#/components/schemas/Labels"}
              values: {type: array, items: {$ref: "#/components/schemas/LogEntry"}}
        stats: {$ref: "#/components/schemas/QueryStats"}
    LogEntry:
      type: array
      description: The time in nanoseconds since 1970, and the line. With `categorize-labels`, the line's other labels follow.
      examples: [["1767323045000000000", "level=info msg=paid"]]
      minItems: 2
      maxItems: 3
      prefixItems: [{type: string, pattern: "^[0-9]+$"}, {type: string}]
      items: {oneOf: [{type: string}, {$ref: "#/components/schemas/EntryLabels"}]}
    EntryLabels:
      type: object
      required: [structuredMetadata, parsed]
      properties:
        structuredMetadata: {$ref: "#/components/schemas/Labels"}
        parsed: {$ref: "#/components/schemas/Labels"}
    MatrixResult:
      type: object
      required: [resultType, result]
      properties:
        resultType: {type: string, enum: [matrix]}
        result:
          type: array
          items:
            title: Series
            type: object
            required: [metric, values]
            properties:
              metric: {$ref: "#/components/schemas/Labels"}
              values: {type: array, items: {$ref: "#/components/schemas/Point"}}
        stats: {$ref: "#/components/schemas/QueryStats"}
    VectorResult:
      type: object
      required: [resultType, result]
      properties:
        resultType: {type: string, enum: [vector]}
        result:
          type: array
          items:
            title: Sample
            type: object
            required: [metric, value]
            properties:
              metric: {$ref: "#/components/schemas/Labels"}
              value: {$ref: "#/components/schemas/Point"}
        stats: {$ref: "#/components/schemas/QueryStats"}
    ScalarResult:
      type: object
      required: [resultType, result]
      properties:
        resultType: {type: string, enum: [scalar]}
        result: {$ref: "#/components/schemas/Point"}
        stats: {$ref: "#/components/schemas/QueryStats"}
    Point:
      type: array
      description: The time in seconds since 1970, and the value as text, which may be `NaN`, `+Inf` or `-Inf`.
      examples: [[1767225600.5, "17"]]
      minItems: 2
      maxItems: 2
      prefixItems: [{type: number}, {type: string}]
      items: {oneOf: [{type: number}, {type: string}]} # for generators that lack prefixItems
    Labels: {type: object, additionalProperties: {type: string}}
    QueryStats:
      type: object
      description: Absent from volumes.
      required: [summary]
      properties:
        summary:
          type: object
          required: [totalLinesProcessed, totalEntriesReturned, execTime]
          properties:
            totalLinesProcessed: {type: integer, description: events examined}
            totalEntriesReturned: {type: integer, description: events or series}
            execTime: {type: number, description: seconds}
    NameList:
      type: object
      required: [status, data]
      properties:
        status: {type: string, enum: [success]}
        data: {type: array, items: {type: string}}
        warnings: {$ref: "#/components/schemas/Warnings"}
    SeriesList:
      type: object
      required: [status, data]
      properties:
        status: {type: string, enum: [success]}
        data: {type: array, items: {$ref: "#/components/schemas/Labels"}}
        warnings: {$ref: "#/components/schemas/Warnings"}
    DetectedLabels:
      type: object
      required: [detectedLabels]
      properties:
        detectedLabels:
          type: array
          items: {title: DetectedLabel, type: object, required: [label, cardinality], properties: {label: {type: string}, cardinality: {type: integer}}}
        warnings: {$ref: "#/components/schemas/Warnings"}
    DetectedFields:
      type: object
      required: [fields, limit]
      properties:
        fields:
          type: array
          items:
            title: DetectedField
            type: object
            required: [label, type, cardinality, parsers]
            properties:
              label: {type: string}
              type: {type: string, examples: [string, int, float, boolean, duration, bytes]}
              cardinality: {type: integer}
              parsers: {type: [array, "null"], items: {type: string}, description: null for structured metadata}
              jsonPath: {type: array, items: {type: string}}
        limit: {type: integer}
        warnings: {$ref: "#/components/schemas/Warnings"}
    FieldValues:
      type: object
      required: [values, limit]
      properties:
        values: {type: array, items: {type: string}}
        limit: {type: integer}
        warnings: {$ref: "#/components/schemas/Warnings"}
    IndexStats:
      type: object
      required: [streams, chunks, entries, bytes]
      properties:
        streams: {type: integer}
        chunks: {type: integer, description: always 0}
        entries: {type: integer}
        bytes: {type: integer}
        warnings: {$ref: "#/components/schemas/Warnings"}
    DrilldownLimits:
      type: object
      required: [version, pattern_ingester_enabled, limits]
      properties:
        version: {type: string}
        pattern_ingester_enabled: {type: boolean}
        limits: {type: object, description: "by the names of Loki's settings, such as `max_query_series`"}
    BuildInfo:
      type: object
      required: [version, goVersion]
      properties:
        version: {type: string}
        goVersion: {type: string}
        revision: {type: string}
        branch: {type: string}
        buildDate: {type: string}
        buildUser: {type: string}
  responses:
    Written:
      description: The write is stored.
      headers: *writeHeaders
      content: {application/json: {schema: {$ref: "#/components/schemas/Written"}}}
    QueryError:
      description: Plain text, unless the request accepts `application/problem+json` or `application/x-ndjson`. 409 if an administrator has canceled the query.
      headers: {Retry-After: {$ref: "#/components/headers/retryAfter"}}
      content:
        text/plain: {schema: {type: string}}
        application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}
    ConditionFailed:
      description: The condition does not hold, and nothing was written.
      headers: {ETag: {description: "the current version, if something is stored", schema: {type: string}}}
      content:
        application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}
    CloudEvents:
      description: Every CloudEvent was stored or refused. The headers carry the non-zero counts of a Summary.
      headers:
        Dunlin-Accepted: {schema: {type: integer}}
        Dunlin-Refused: {schema: {type: integer}}
        Dunlin-Cut: {schema: {type: integer}}
        Dunlin-Repaired: {schema: {type: integer}}
        Dunlin-Time-Missing: {schema: {type: integer}}
        Dunlin-Type-Missing: {schema: {type: integer}}
        Dunlin-May-Double: {schema: {type: integer}}
    InvalidLines:
      description: Some lines are invalid, and the others are stored.
      headers: {Dunlin-Behind: {$ref: "#/components/headers/behind"}, Dunlin-Superseded: {$ref: "#/components/headers/superseded"}}
      content: {application/json: {schema: {$ref: "#/components/schemas/Summary"}}}
    BulkError:
      description: A problem, or else a summary as `application/json` if the node has begun to read the lines. The summary's `accepted` lines are stored.
      headers: &errorHeaders
        Retry-After: {$ref: "#/components/headers/retryAfter"}
        Dunlin-Timestamp: {$ref: "#/components/headers/timestamp"}
        Dunlin-Behind: {$ref: "#/components/headers/behind"}
        Dunlin-Superseded: {$ref: "#/components/headers/superseded"}
      content:
        # Generated clients decode every error by the first schema.
        application/json: {schema: {oneOf: [{$ref: "#/components/schemas/Problem"}, {$ref: "#/components/schemas/Summary"}]}}
        application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}
    Problem:
      description: An error.
      headers: *errorHeaders
      content:
        application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}
