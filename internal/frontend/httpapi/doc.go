// Package httpapi is the HTTP frontend: event streams, keys and values, and bulk ingest, as JSON
// over HTTP/1.1 and HTTP/2. TLS is the listener's job (package certs).
//
// An event is one row of dunlin.events, a value one row of dunlin.kv; this package
// makes those rows and reads them back, and the coordinator does the rest. The
// contract is openapi.yaml, which every node serves and a test keeps equal to the
// routes.
//
// API admits each request, and serves events, streams and tails. Erasures, groups, values and
// queries have a handler type each. They share a requestReader and a rowStore, and none points to API.
//
// Invariants:
//   - A write is answered only when its level is reached. Every answer carries
//     Dunlin-Clock, and every error is application/problem+json, made in one place. Only
//     the routes of OTLP send their errors as google.rpc.Status, as it requires, and /loki as plain text.
//   - No page of another site can use a node that its reader can reach: unknown names
//     of the node, foreign origins and Content-Types that need no preflight are refused.
//   - Nothing that is not understood is ignored: unknown parameters, fields and
//     conditions are refused by name. Only Loki's queries ignore unknown parameters, as their clients expect.
//   - A write with If-Match or If-None-Match is one Update of the coordinator, and needs
//     the permission to read too. Its Decide may run several times, and keeps all in its answer.
//   - Bulk ingest takes constant memory however long its body is: a few chunks of
//     it, and a bounded number of batches on their way. What cannot be stored fast
//     enough is not read.
//   - Connections, requests, and the bytes of bodies and answers are bounded. Clients
//     that keep this node waiting lose their places to others.
//
// Goroutines: net/http's, one a connection. A bulk request has two more, which
// read its body and write its answers, and one for each batch on its way; it ends
// after all of them. A query may have one that reports its progress.
// Run owns the server and waits for its requests.
package httpapi
