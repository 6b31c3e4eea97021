// Command clients lets TestClients drive the Go client. program.py and program.mjs do the same for
// the packages in sdk. The programs decide nothing: every scenario and every check is in the test.
//
// A program finds its cluster by the DUNLIN_ variables. Its two last arguments are the number of
// attempts and the seconds for one attempt, where 0 keeps the client's default. A producer, which
// counts no attempts, gets as many seconds. Each line of a program's input is a command in JSON, with
// a number "n". Commands run concurrently. Each line of its output has the number of a command, and
// either an "item" or the command's end: a "result" or an "error".
//
//	op              fields                                         items; result
//	append          stream, data, type, w                          {id}
//	append_many     events, w
//	produce         events, w (sends all, then flushes)
//	append_if       stream, data, last                             {id}
//	append_many_if  stream, events, last                           {id} of the final event
//	read            stream, since, until, desc, limit, r           events
//	query           query, since, until, desc, limit               events
//	query_metric    query                                          [{labels, value}]
//	list_streams    prefix, after, limit, r (always with details)  [{name, events}]
//	delete_stream   stream
//	erase           stream or prefix                               the erasures with its at: [{at, stream, prefix}]
//	put             bucket, key, value, if_match, if_absent, ttl, w
//	put_many        writes: [{bucket, key, value, ttl, delete}], w the kind of each write's error, or ""
//	update          bucket, key, value (keeps the expiry)
//	get             bucket, key, r                                 {value, version, expires}, or null
//	delete          bucket, key, if_match
//	list_keys       bucket, prefix, r                              the keys' names
//	receipts        stream, data, bucket, key                      the replicas of an append, read, put and get
//	tail            stream or prefix, after, limit (of events)     events, and watermarks as {after}
//	consume         group, batch_size, attempts, dead_letter       {call, events}
//	return          call, fail (ends that call of a handler)
//	stop            call (the number of a consume)
//	log             stream, messages (not in Go)
//	flood           stream, data, callers, seconds                 the number of appends
//
// Values are in base64, times in RFC 3339, and ttl in seconds. An error has a "message",
// "may_be_applied", its receipt's "replicas" as [{node, outcome, responded}], and a "kind" that the
// program takes from the error's type and status: login, right, condition, superseded, unavailable,
// invalid, too large, other, or foreign if the error is not one of the package's.
package main
