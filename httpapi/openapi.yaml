openapi: 3.1.0
info:
  title: Dunlin HTTP API
  version: "1"
  summary: Events by stream, keys and values, bulk ingest.
  description: |
    Any node answers any request. Levels (`w`, `r`) say how many replicas must acknowledge a write or answer a read:
    `one two three quorum all` or a number; `quorum` by default, and R + W > N reads see all acknowledged writes.
    In a cluster of several datacenters `local_one` and `local_quorum` count the replicas in the datacenter of the node that is asked, and
    go on when it is cut off: what a `local_quorum` write stored, `local_quorum` reads in the same datacenter see. `each_quorum` needs a
    majority in every datacenter. Where a keyspace has no replicas in the datacenter, `local_quorum` is `quorum` and `local_one` is `one`.

    Times in requests may be written in any way that names one instant: RFC 3339, what loggers write, a plain date, or Unix time, whose unit
    its size tells: below 10^11 seconds, below 10^14 milliseconds, below 10^17 microseconds, else nanoseconds, all with a fraction if need be.
    Without a zone they are in UTC, or in `tz`. What has two plausible readings, such as `20260314` or `01/02/2026`, is refused with both, unless
    `time_format` decides. In answers they are the shortest RFC 3339 (to 100 ns).

    Bodies of events may have a byte order mark, be in UTF-16 or in the `charset` of their `Content-Type`, end their lines with CR, and be
    compressed by gzip or zstd without a header that says so.

    Unknown parameters and fields are refused. Errors are `application/problem+json` (RFC 9457).

    Answers carry `Dunlin-Clock`, unless the node's own clock is off. A client that sends the last one back with its next request
    has that request stamped after everything it has seen, whichever node it asks; other clients' writes are not moved by it.

    The last write wins. A client that stamps its writes itself (`Dunlin-Timestamp`) must not use its own clock for that: take
    `Dunlin-Clock` of an answer to any request without a body, such as `HEAD /v1/openapi.yaml`, and add the time since. A timestamp
    more than 5 s behind the node's clock is accepted, but newer writes hide it: the answer says so in `Dunlin-Behind`.

    Names may be any UTF-8; `/` in a path is `%2F`. Where there may be a proxy, or names come from your users, give them in the query:
    `/v1/stream?stream=` and `/v1/kv?bucket=&key=`. Many proxies decode paths and resolve `..`, so that a name could lead elsewhere.

    Polling a stream with `after=` can miss events: an event's place is its own time, so one that arrives late may lie
    before an id that was already seen. To follow events use `GET /v1/events` or `/v1/streams/{stream}/tail`.
security: [{login: []}, {}]
servers:
  - url: http://127.0.0.1:7480
paths:
  /:
    get:
      summary: Say what answers here, for people and health checks.
      responses:
        "200":
          description: This is Dunlin, and it takes requests.
          content:
            application/json:
              schema:
                type: object
                required: [service, version, api]
                properties:
                  service: {const: dunlin}
                  version: {type: string}
                  api: {type: string, description: the path of this document}
  /v1/streams/{stream}/events:
    parameters: [{$ref: "#/components/parameters/stream"}]
    post:
      summary: Append one event (JSON), or many (NDJSON).
      description: |
        `application/json`: one event; the answer is 201. `application/x-ndjson`: bulk, see `POST /v1/events`; lines need no
        `stream`.

        An event without `id` gets one made from its `time` (default: now). The same `id`, or the same `key` and `time`, is
        the same event: writing it again changes nothing, so clients that retry should send one of them. For those that cannot there is
        `key=line`.

        CloudEvents become events whose `data` is the CloudEvent in its JSON form. `source` and `id` make the id together with `time`, so that one that
        is delivered twice is stored once. Sent to `/v1/events`, `source` is the stream. The answer is 204, or as for `/v1/ingest`.
        In binary mode the body is in `data` if it is one JSON value or UTF-8 text and `Content-Type` says so or is missing; else it is in `data_base64`.
      parameters: &write
        - {$ref: "#/components/parameters/w"}
        - {$ref: "#/components/parameters/sloppy"}
        - {$ref: "#/components/parameters/timeout"}
        - {$ref: "#/components/parameters/receipt"}
        - {$ref: "#/components/parameters/ack"}
        - {$ref: "#/components/parameters/key"}
        - {$ref: "#/components/parameters/sender"}
        - {$ref: "#/components/parameters/time_format"}
        - {$ref: "#/components/parameters/tz"}
        - {$ref: "#/components/parameters/clock"}
        - {$ref: "#/components/parameters/timestamp"}
      requestBody: &eventBody
        required: true
        content:
          application/json: {schema: {$ref: "#/components/schemas/NewEvent"}}
          application/x-ndjson: {schema: {type: string, description: a NewEvent on each line}}
          application/cloudevents+json: {schema: {type: object, description: "a CloudEvent; or any type, with its attributes in headers Ce-*"}}
          application/cloudevents-batch+json: {schema: {type: array, description: CloudEvents}}
      responses: &appended
        "201": {$ref: "#/components/responses/Appended"}
        "204": {$ref: "#/components/responses/CloudEvents"}
        "200": {$ref: "#/components/responses/Bulk"}
        default: {$ref: "#/components/responses/Problem"}
    options: &webhook
      summary: The handshake of CloudEvents' webhooks. It needs the right to append.
      parameters: [{name: WebHook-Request-Origin, in: header, schema: {type: string}}]
      responses:
        "200":
          description: The sender may deliver here.
          headers:
            WebHook-Allowed-Origin: {description: the origin that asked, schema: {type: string}}
            WebHook-Allowed-Rate: {schema: {const: "*"}}
        default: {$ref: "#/components/responses/Problem"}
    get:
      summary: Read a page of events, by time.
      description: |
        `from` is inclusive, `to` and `after` are exclusive; all of them hold whatever the order. A page ends at `limit` events, at
        about 4 MiB, or when half of its time is over. `next` is the `cursor` of the next one, whose other parameters must be the
        same; null is the end. A page may have few events, or none, and a next one: much was deleted there. With
        `Accept: application/x-ndjson` the answer has an event on each line, and `next` is in the header `Dunlin-Next`.
      parameters: &readEvents
        - {name: from, in: query, schema: {$ref: "#/components/schemas/Time"}}
        - {name: to, in: query, schema: {$ref: "#/components/schemas/Time"}}
        - {$ref: "#/components/parameters/time_format"}
        - {$ref: "#/components/parameters/tz"}
        - {name: after, in: query, description: an event's id, schema: {type: string, format: uuid}}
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
          headers: {Dunlin-Next: {description: the cursor of the next page (NDJSON only), schema: {type: string}}}
          content:
            application/json:
              schema:
                type: object
                required: [events, next]
                properties:
                  events: {type: array, items: {$ref: "#/components/schemas/Event"}}
                  next: {type: [string, "null"]}
                  receipt: {$ref: "#/components/schemas/Receipt"}
            application/x-ndjson: {schema: {type: string, description: an Event on each line}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/stream/events:
    parameters: [{$ref: "#/components/parameters/streamQuery"}]
    post: {summary: "The sibling of POST /v1/streams/{stream}/events.", parameters: *write, requestBody: *eventBody, responses: *appended}
    options: *webhook
    get: {summary: "The sibling of GET /v1/streams/{stream}/events.", parameters: *readEvents, responses: *events}
  /v1/streams/{stream}/events/{id}:
    parameters:
      - {$ref: "#/components/parameters/stream"}
      - {$ref: "#/components/parameters/id"}
    get:
      summary: Read one event.
      parameters: &read
        - {$ref: "#/components/parameters/r"}
        - {$ref: "#/components/parameters/timeout"}
        - {$ref: "#/components/parameters/receipt"}
        - {$ref: "#/components/parameters/clock"}
      responses: &event
        "200":
          description: The event.
          content: {application/json: {schema: {$ref: "#/components/schemas/Event"}}}
        default: {$ref: "#/components/responses/Problem"}
    delete:
      summary: Delete one event.
      description: &notErased It is hidden at once, and its space is freed later. That is no erasure, since its bytes may stay in files and logs.
      parameters: &delete
        - {$ref: "#/components/parameters/w"}
        - {$ref: "#/components/parameters/sloppy"}
        - {$ref: "#/components/parameters/timeout"}
        - {$ref: "#/components/parameters/receipt"}
        - {$ref: "#/components/parameters/clock"}
        - {$ref: "#/components/parameters/timestamp"}
      responses: &written
        "200": {$ref: "#/components/responses/Written"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/stream/events/{id}:
    parameters:
      - {$ref: "#/components/parameters/streamQuery"}
      - {$ref: "#/components/parameters/id"}
    get: {summary: "The sibling of GET /v1/streams/{stream}/events/{id}.", parameters: *read, responses: *event}
    delete: {summary: "The sibling of DELETE /v1/streams/{stream}/events/{id}.", parameters: *delete, responses: *written}
  /v1/streams/{stream}:
    parameters: [{$ref: "#/components/parameters/stream"}]
    delete:
      summary: Delete a stream, or its events before a time.
      description: |
        The delete hides what was written until now, whatever the time of the events: a stream that is deleted and loaded again shows
        all its events. Their bytes may stay in files and logs until `…/erased` says otherwise.

        A deletion with `before` replaces those that reach less far; those that reach farther stay beside it until they are purged,
        about a quarter of an hour later. Where 1000 of them do it is refused with 409 `conflict`: delete before a later time, or try again later.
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
      responses: *written
  /v1/stream:
    parameters: [{$ref: "#/components/parameters/streamQuery"}]
    delete: {summary: "The sibling of DELETE /v1/streams/{stream}.", parameters: *deleteStream, responses: *written}
  /v1/streams/{stream}/erased:
    parameters: [{$ref: "#/components/parameters/stream"}]
    get: &erased
      summary: Tell whether the events of a deleted stream are gone from all disks.
      description: |
        A deletion hides events at once. Nodes drop them when none could bring them back, some 20 minutes later, and rewrite the files that still
        have them **while somebody asks here**: ask every few seconds until `waiting` is empty. A node that is down keeps it waiting, and is named.
        What was written since the deletion stays. It speaks of members' files: not of backups, nor of blocks that a file system has freed.
      parameters:
        - {name: at, in: query, required: true, description: "`timestamp` of the answer to the deletion", schema: {type: integer}}
        - {$ref: "#/components/parameters/timeout"}
      responses:
        "200":
          description: The nodes that may still have something.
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
                        why: {type: string, description: for people}
        default: {$ref: "#/components/responses/Problem"}
  /v1/stream/erased:
    parameters: [{$ref: "#/components/parameters/streamQuery"}]
    get: *erased
  /v1/streams:
    get:
      summary: List streams in order of name.
      description: |
        What was deleted, or has left by retention, is gone from the list at once. As few live nodes are asked as hold all streams, one
        replica for each, so a stream whose first event was stored just now may be missed. A page ends at `limit` names, or when half of its
        time is over: it may have few, or none, and a next one. Null is the end.
      parameters:
        - {name: prefix, in: query, description: "begins the names that are wanted, such as harbour/", schema: {type: string}}
        - {name: after, in: query, description: "`next` of the page before, or any name: the list goes on after it", schema: {type: string}}
        - {name: cursor, in: query, description: "another name for `after`", schema: {type: string}}
        - {name: details, in: query, description: "1: objects instead of names", schema: {enum: [0, 1]}}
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
                  next: {type: [string, "null"], description: "`after` of the next page"}
        default: {$ref: "#/components/responses/Problem"}
  /v1/events:
    post:
      summary: Append many events to any streams (bulk).
      description: |
        NDJSON, an event with its `stream` on each line; blank lines are skipped. The body may be of any length: it is stored as it comes,
        as fast as replicas take it. A bad line fails alone, but after 10,000 in a row the rest is not read. Bodies may be compressed
        (`Content-Encoding: gzip` or `zstd`), to no less than a 200th once they have more than 1 MiB.

        There are three forms of answer:

        - By default one summary, when all is read. Its status is 200 only if **all** lines are stored; 422 if some lines are bad and the rest
          is stored; 503, 429 or 504 if any line may be tried again; 400 if the body broke off.
        - `Accept: application/x-ndjson`: status 200, and a line for each line, in order.
        - `ack=errors`: status 200, a line for each error, and `{"through":N}` (all lines up to N are decided) every 1,000 lines or every second.

        A client that asks for lines must read them while it sends: one that does not for 10 s is cut off. When this node has as many
        requests as it takes, one that is silent may end with 429, so that others are served: what was read of it is stored.
      parameters: *write
      requestBody:
        required: true
        content:
          application/x-ndjson: {schema: {type: string, description: "a NewEvent with `stream` on each line"}}
          application/cloudevents+json: {schema: {type: object, description: "a CloudEvent, whose `source` is the stream"}}
          application/cloudevents-batch+json: {schema: {type: array, description: CloudEvents}}
      responses:
        "200": {$ref: "#/components/responses/Bulk"}
        "204": {$ref: "#/components/responses/CloudEvents"}
        default: {$ref: "#/components/responses/Problem"}
    options: *webhook
    head:
      summary: Answers 200 to programs that try whether they can send events here.
      responses: {"200": {description: This node takes requests.}}
    get:
      summary: Follow the events of many streams, as they are written.
      description: |
        A line for each event, and from time to time (at least every 10 s) a line with a mark. After `complete: T` you have every event that
        was acknowledged with a `Dunlin-Clock` up to T, at a level that overlaps yours (W + R > N), unless it was deleted or retired. No such
        event will be acknowledged later with a timestamp up to T.

        `after` of the last mark is where to go on, at any node: what came before it does not come again. What came since may. Marks are
        about a second behind the clock. Between two marks the events of one stream are in the order of their times, those of different streams in none.

        The answer has no end, unless `wait` is given. It ends when its node stops: go on at another one. With `Accept: text/event-stream` the
        same comes as server-sent events: marks are events of the type `mark`, and their `id` is the cursor, so browsers go on by themselves.
        Since a browser gives up at any status but 200, such a request gets 200 in place of 429, 503 and 504: one event of the type `problem`, a `retry`
        time, and the end of the response.
      parameters:
        - {name: prefix, in: query, description: what the streams' names begin with, schema: {type: string}}
        - name: part
          in: query
          description: |
            such as `2/8`: the second of eight parts of all streams, of which each is in one. So eight readers share the work. If their number changes,
            give each new reader the cursors of all old ones as `after`, with commas.
          schema: {type: string, pattern: "^[1-9][0-9]*/[1-9][0-9]*$"}
        - &tailType {name: type, in: query, description: only events of this type, schema: {type: string}}
        - &tailAfter
          name: after
          in: query
          description: |
            where to begin: `after` of a mark, a time (of writing, not the events' own), `start`, or `now`. The header `Last-Event-ID` comes before it.
          schema: {type: string, default: now}
        - &timeFormat {$ref: "#/components/parameters/time_format"}
        - &tz {$ref: "#/components/parameters/tz"}
        - &tailWait
          name: wait
          in: query
          description: |
            such as 30s: one answer, which ends as soon as there is something, or with a mark alone when this time has passed
          schema: {type: string}
        - &tailLevel
          name: r
          in: query
          description: |
            how many replicas must have told of all events before a mark. `all` also has what was written at `one`, and stands still while a replica is
            away; `one` goes on with a single replica, and misses what that one has missed
          schema: {$ref: "#/components/schemas/Level"}
        - {$ref: "#/components/parameters/clock"}
      responses: &tail
        "200":
          description: Events and marks.
          content:
            application/x-ndjson: {schema: {type: string, description: "an Event with its `stream`, or a Mark, on each line"}}
            text/event-stream: {schema: {type: string, description: the same as server-sent events}}
        default: {$ref: "#/components/responses/Problem"}
  /v1/ingest:
    post:
      summary: Take what programs that ship events send, as it is.
      description: |
        JSON of any form: objects one after the other, on lines or not, or in arrays; `Content-Type` does not matter. Each object is an event and
        becomes its `data`, whole. The parameters name the fields of it that tell the rest; `a.b` is the field of that name, or `b` inside `a`.

        A line that is no JSON is one refusal, whole, and costs no other line. A byte that is not UTF-8 becomes U+FFFD, a raw control character
        or an unknown escape is escaped, and `NaN` and the infinities become strings; such events are stored, and counted in `repaired`.

        - 200: the body was read to its end, and every object is decided. What is no event is in the stream `dunlin/refused` with its reason, for
          a week: up to 8 KiB of what is no JSON or too large, and 100 MiB a day and node. `cut` and `not_kept` count what is beyond that.
        - 503: keep all of it and send it again, also when a parameter is wrong, and `detail` says so. With `key` that stores nothing twice.
        - 400: the compressed body is damaged, and would be the next time. What came before the damage is stored and counted.

        Bodies may be compressed: gzip, zstd, deflate (with zlib's header or without), snappy (up to 16 MiB unless it is framed); to no less than
        a 200th once they have more than 64 MiB. `docs/ingest.md` has configurations for many programs.
      parameters:
        - {name: stream, in: query, description: "the events' stream; with `stream_field`, of events without that field", schema: {$ref: "#/components/schemas/Name"}}
        - {name: stream_field, in: query, description: the field that names the stream, schema: {type: string}}
        - {name: time, in: query, description: "the field with the time; events without it have that of their arrival, and count in `time_missing`", schema: {type: string}}
        - {$ref: "#/components/parameters/time_format"}
        - {$ref: "#/components/parameters/tz"}
        - {name: type, in: query, description: the field with the type, schema: {type: string}}
        - name: key
          in: query
          description: |
            `line`: a request that is repeated as it was stores nothing twice. Or up to 13 fields, with commas, which together tell an event from all
            others of its time, such as `host,file,offset`: then nothing is stored twice whatever the batches and the sender's address. If the last one
            is a whole number, events of one instant are in its order. Events without time, or without one of the fields, are counted in `may_double`.
            An event with the time and the key of one of the 4,096 before it in the request, but other content, is refused.
          schema: {type: string}
        - {$ref: "#/components/parameters/sender"}
        - {$ref: "#/components/parameters/w"}
        - {$ref: "#/components/parameters/sloppy"}
        - {$ref: "#/components/parameters/timeout"}
      requestBody:
        required: true
        content: {"*/*": {schema: {description: "JSON objects, in any form"}}}
      responses:
        "200": {$ref: "#/components/responses/Bulk"}
        default: {$ref: "#/components/responses/Problem"}
    head:
      summary: Answers 200 to programs that try whether they can send events here.
      responses: {"200": {description: This node takes requests.}}
  /v1/logs:
    post:
      summary: Take log records from OpenTelemetry (OTLP over HTTP).
      description: |
        The stream is the resource's `service.name`, the type the event's name or the severity. `data` has the body, the attributes, the resource, the
        scope and the trace, in plain JSON. A request may have up to 64 MiB, after decompression.

        A request that is repeated byte for byte stores nothing twice, unless it has only one record: that cannot be told from the next equal one.

        Values are repaired as for `/v1/ingest`. Names in snake_case, plain JSON in the place of an `AnyValue`, and several requests in one body are
        read too, and JSON is told from protobuf by the content. Members of a record that cannot be read are kept in `data.unreadable`. A record whose
        time cannot be read, or would be recent only in another unit than nanoseconds, is refused; so is content without any record.

        `partial_success` counts what is in `dunlin/refused`; its message also counts what was repaired, and what was cut or not kept there.
        400: the request cannot be decoded. 413: it is too large. Nothing is stored of either. All else is 503: send it again.
      parameters:
        - {$ref: "#/components/parameters/time_format"}
        - {$ref: "#/components/parameters/tz"}
        - {$ref: "#/components/parameters/sender"}
        - {$ref: "#/components/parameters/w"}
        - {$ref: "#/components/parameters/sloppy"}
        - {$ref: "#/components/parameters/timeout"}
      requestBody:
        required: true
        content:
          application/x-protobuf: {schema: {description: ExportLogsServiceRequest}}
          application/json: {schema: {description: "the same in OTLP's JSON"}}
      responses:
        "200":
          description: ExportLogsServiceResponse, in the form of the request.
          content:
            application/x-protobuf: {schema: {}}
            application/json: {schema: {type: object}}
        default:
          description: google.rpc.Status, in the form of the request.
          content:
            application/x-protobuf: {schema: {}}
            application/json: {schema: {type: object, properties: {code: {type: integer}, message: {type: string}}}}
  /v1/streams/{stream}/tail:
    parameters: [{$ref: "#/components/parameters/stream"}]
    get:
      summary: Follow the events of a stream, as they are written.
      description: As `GET /v1/events`, for one stream.
      parameters: &tailStream [*tailType, *tailAfter, *timeFormat, *tz, *tailWait, *tailLevel, {$ref: "#/components/parameters/clock"}]
      responses: *tail
  /v1/stream/tail:
    parameters: [{$ref: "#/components/parameters/streamQuery"}]
    get: {summary: "The sibling of GET /v1/streams/{stream}/tail.", parameters: *tailStream, responses: *tail}
  /v1/kv/{bucket}/{key}:
    parameters:
      - {name: bucket, in: path, required: true, schema: {$ref: "#/components/schemas/Name"}}
      - {name: key, in: path, required: true, schema: {$ref: "#/components/schemas/Name"}}
    put: &putValue
      summary: Store a value with its Content-Type.
      description: The last write wins. `If-Match` and `If-None-Match` are refused with 501, until there are conditional writes.
      parameters:
        - {name: ttl, in: query, description: "time to live, rounded up to seconds, such as 90s or 24h", schema: {type: string}}
        - {$ref: "#/components/parameters/w"}
        - {$ref: "#/components/parameters/sloppy"}
        - {$ref: "#/components/parameters/timeout"}
        - {$ref: "#/components/parameters/receipt"}
        - {$ref: "#/components/parameters/clock"}
        - {$ref: "#/components/parameters/timestamp"}
      requestBody:
        required: true
        content: {"*/*": {schema: {description: any bytes}}}
      responses: *written
    get: &getValue
      summary: Read a value.
      parameters:
        - {$ref: "#/components/parameters/r"}
        - {$ref: "#/components/parameters/timeout"}
        - {$ref: "#/components/parameters/receipt"}
        - {$ref: "#/components/parameters/clock"}
        - {name: If-None-Match, in: header, schema: {type: string}}
      responses:
        "200":
          description: The value, as it was stored.
          headers:
            ETag: {description: changes with the value, schema: {type: string}}
            Dunlin-Timestamp: {description: "when it was written, in microseconds since 1970", schema: {type: integer}}
          content: {"*/*": {schema: {description: any bytes}}}
        "304": {description: The value is the one named in If-None-Match.}
        default: {$ref: "#/components/responses/Problem"}
    delete: &deleteValue
      summary: Delete a key.
      description: *notErased
      parameters: *delete
      responses: *written
  /v1/kv:
    parameters:
      - {name: bucket, in: query, required: true, schema: {$ref: "#/components/schemas/Name"}}
      - {name: key, in: query, required: true, schema: {$ref: "#/components/schemas/Name"}}
    put: *putValue
    get: *getValue
    delete: *deleteValue
  /v1/keys:
    get:
      summary: List keys.
      description: |
        Keys come in token order, which is not the order of their names. Every listing scans all buckets. A page ends at `limit` keys, or when
        half of its timeout has passed, so it may be short or empty: continue until `next` is null. Needs `read` on `table:dunlin.kv`.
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
        default: {$ref: "#/components/responses/Problem"}
  /v1/openapi.yaml:
    get:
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
        In a protected cluster all that reads or writes needs TLS (else 403, `no-tls`), a login (401, `no-login`) and a right (403, `no-right`).
        GET needs `read`. POST needs `append`, or `write` with `Dunlin-Timestamp`. PUT, DELETE and `…/erased` need `write`.
        A bulk request ends before the first line that is not allowed. Programs that ship events get 503 for all three.
  headers:
    behind:
      description: |
        milliseconds that the request's `Dunlin-Timestamp` lies behind the node's clock, if that is more than 5 s: the write is stored,
        and hidden by newer ones
      schema: {type: integer}
  parameters:
    stream: {name: stream, in: path, required: true, schema: {$ref: "#/components/schemas/Name"}}
    streamQuery: {name: stream, in: query, required: true, schema: {$ref: "#/components/schemas/Name"}}
    id: {name: id, in: path, required: true, schema: {type: string, format: uuid}}
    w: {name: w, in: query, description: "how many replicas must acknowledge; any: one replica, or one hint on disk", schema: {$ref: "#/components/schemas/Level"}}
    sloppy: {name: sloppy, in: query, description: "true: other nodes may hold the write for replicas that are not alive, and count towards w; reads do not ask them", schema: {enum: ["true", "false"]}}
    r: {name: r, in: query, description: how many replicas must answer, schema: {$ref: "#/components/schemas/Level"}}
    timeout: {name: timeout, in: query, description: "deadline, such as 500ms or 5s (writes: 5s, reads: 10s); of a bulk body, for each batch of lines", schema: {type: string}}
    receipt: {name: receipt, in: query, description: "say which replicas answered; in the header Dunlin-Receipt where a body has no place for it", schema: {enum: [0, 1]}}
    ack: {name: ack, in: query, description: "bulk only: answer errors and progress", schema: {enum: [errors]}}
    key:
      name: key
      in: query
      description: |
        line: a request that is repeated whole stores nothing twice. Events without `id` and `key` get an id made from their time, their
        line in the request, its text, and the sender. Those without `time` are stored again: the answer counts them as `may_double`.
      schema: {enum: [line]}
    sender:
      name: sender
      in: query
      description: |
        with `key=line`: who sends, such as the host's name, so that the same line of two hosts stays two events. By default the first
        address in `X-Forwarded-For`, else the one that the request came from. Name it where several senders share an address (behind a
        proxy without that header, or NAT), and where a sender may come back with another one.
      schema: {type: string}
    time_format:
      name: time_format
      in: query
      description: |
        how the request's times are written, where that is not evident. A unit of Unix time: `s`, `ms`, `us`, `ns`, or `unix` for the one that
        the size tells. Another form of number: `ticks`, `filetime`, `spreadsheet`, `julian`, `digits` (20260314). The order of day and month: `dmy`,
        `mdy`. Or a layout as strftime, Java or Go has it: `%d.%m.%Y %H:%M`, `dd.MM.yyyy HH:mm`, `02.01.2006 15:04`.
      schema: {type: string}
    tz: {name: tz, in: query, description: "the zone of times that have none, such as Europe/Berlin or -05:00", schema: {type: string, default: UTC}}
    limit: {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 10000, default: 100}}
    cursor: {name: cursor, in: query, description: "`next` of the page before", schema: {type: string}}
    clock: {name: Dunlin-Clock, in: header, description: the last one that this client was answered with, schema: {type: integer}}
    timestamp: {name: Dunlin-Timestamp, in: header, description: "write timestamp in microseconds since 1970; retries of a write may repeat that of its first answer", schema: {type: integer}}
  schemas:
    Name: {type: string, minLength: 1, maxLength: 1024, description: UTF-8 of 1 to 1024 bytes}
    Level: {type: string, examples: [one, quorum, all, local_quorum, each_quorum, "2"], default: quorum}
    Time: {type: string, description: "RFC 3339, Unix time, or another spelling of one instant", examples: ["2026-01-02T03:04:05.678Z", "2026-01-02", "1767323045", "1767323045678"]}
    Stream:
      type: object
      description: a stream as one replica has it
      required: [stream, last, events, bytes, about]
      properties:
        stream: {$ref: "#/components/schemas/Name"}
        last: {type: string, description: "the time of its last event; empty if no replica can read them at present"}
        events: {type: integer}
        bytes: {type: integer, description: of its events, before they are compressed}
        about: {type: boolean, description: "events and bytes are estimates, from the sizes of files: it has too many to count"}
    NewEvent:
      type: object
      required: [data]
      additionalProperties: false
      properties:
        id: {type: [string, "null"], format: uuid, description: a timeuuid (version 1); its time is the event's}
        time: {anyOf: [{$ref: "#/components/schemas/Time"}, {type: number, description: Unix time}, {type: "null"}]}
        key: {type: [string, "null"], minLength: 1, maxLength: 1024, description: makes the id together with time, which it needs}
        seq:
          type: [integer, "null"]
          minimum: 0
          description: |
            place among the events of the same time, such as Kafka's offset, of which the last 32 bits count; it goes with `key`, and is part of
            what makes the id. Without it events with a key are in no order within one instant. It leaves 26 bits of the id to the key,
            or more if it is below 2^27: leave it out where strangers choose keys, since they could find one that replaces somebody else's event.
        type: {type: [string, "null"], description: null is none}
        data: {description: any JSON value; it is kept byte for byte}
        stream: {anyOf: [{$ref: "#/components/schemas/Name"}, {type: "null"}]}
    Event:
      type: object
      required: [id, time, data]
      properties:
        id: {type: string, format: uuid}
        time: {type: string, format: date-time}
        type: {type: string}
        data: {}
    Mark:
      type: object
      required: [after]
      properties:
        complete: {type: string, format: date-time, description: the time up to which everything has come; not there before that is known}
        after: {type: string, description: where to go on}
        waiting:
          description: what stands still, since too few replicas answer; the rest goes on
          type: object
          required: [nodes, ranges]
          properties:
            nodes: {type: array, items: {type: string, format: uuid}, description: those that do not answer}
            ranges: {type: integer, description: "of 1024, among which streams are divided"}
    Receipt:
      type: object
      properties:
        catalog_version: {type: integer}
        timestamp: {type: integer}
        latency_ms: {type: number}
        replicas:
          type: array
          items: {type: object, properties: {node: {type: string, format: uuid}, outcome: {type: string}}}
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
        detail: {type: string}
        field: {type: string, description: what of the request is wrong}
        limit: {type: integer, description: bytes that would be accepted}
        need: {type: integer, description: replicas that the level needs}
        alive: {type: integer, description: replicas that can be asked}
        got: {type: integer, description: replicas that answered in time}
        datacenter: {type: string, description: "where they are too few, if the level counts by datacenter"}
        may_have_applied: {type: boolean, description: the write may be stored, or yet be}
        disk_full: {type: boolean, description: "with `unavailable`: a replica has refused the write because its disk is full"}
        retry_after: {type: integer, description: seconds}
    Summary:
      type: object
      required: [accepted, failed, errors]
      properties:
        accepted: {type: integer}
        failed: {type: integer}
        refused: {type: integer, description: "of `/v1/ingest`: those that are no events, and are in the stream `dunlin/refused`"}
        cut: {type: integer, description: "those refused of which `dunlin/refused` has only the first 8 KiB"}
        not_kept: {type: integer, description: "those refused that are not in `dunlin/refused`, since it has reached its limit for the day"}
        repaired: {type: integer, description: "those accepted that had a bad byte, a raw control character or NaN"}
        time_missing: {type: integer, description: "those accepted that lack the field named in `time`, and have the time of their arrival"}
        may_double: {type: integer, description: "with `key=line`: events that have no time, and are stored again if the request is repeated"}
        errors:
          type: array
          maxItems: 100
          items:
            type: object
            properties:
              line: {type: integer}
              id: {type: string, format: uuid, description: "the id that the line's event was given"}
              error: {$ref: "#/components/schemas/Problem"}
        error: {$ref: "#/components/schemas/Problem", description: why the body was not read to its end}
  responses:
    Appended:
      description: The event is stored.
      headers: {Dunlin-Behind: {$ref: "#/components/headers/behind"}}
      content:
        application/json:
          schema:
            type: object
            properties:
              id: {type: string, format: uuid}
              time: {type: string, format: date-time}
              may_double: {type: boolean, description: "with `key=line`: the event has no time, so it is stored again if the request is repeated"}
              timestamp: {type: integer, description: "of the write, in microseconds since 1970"}
              behind_ms: {type: integer, description: as the header Dunlin-Behind}
              acks: {type: integer}
              replicas: {type: integer}
              receipt: {$ref: "#/components/schemas/Receipt"}
    Written:
      description: The write is stored.
      headers: {Dunlin-Behind: {$ref: "#/components/headers/behind"}}
      content:
        application/json:
          schema:
            type: object
            properties:
              timestamp: {type: integer, description: "of the write, in microseconds since 1970"}
              behind_ms: {type: integer, description: as the header Dunlin-Behind}
              acks: {type: integer}
              replicas: {type: integer}
              receipt: {$ref: "#/components/schemas/Receipt"}
    CloudEvents:
      description: Every CloudEvent is decided. The headers have the counts of a Summary that are not 0.
      headers:
        Dunlin-Accepted: &count {schema: {type: integer}}
        Dunlin-Refused: *count
        Dunlin-Cut: *count
        Dunlin-Not-Kept: *count
        Dunlin-Repaired: *count
        Dunlin-Time-Missing: *count
        Dunlin-May-Double: *count
    Bulk:
      description: What became of the lines.
      headers: {Dunlin-Behind: {$ref: "#/components/headers/behind"}}
      content:
        application/json: {schema: {$ref: "#/components/schemas/Summary"}}
        application/x-ndjson:
          schema:
            type: string
            examples:
              - |
                {"line":1,"id":"a5d06a00-0000-11f1-8000-000000000000","status":"ok"}
                {"line":2,"status":"error","error":{"type":"urn:dunlin:problem:bad-input","title":"The request is not valid","status":400,"detail":"data is missing: give any JSON value","field":"data"}}
    Problem:
      description: What is wrong.
      headers: {Retry-After: {description: "seconds (429 and 503)", schema: {type: integer}}}
      content:
        application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}
