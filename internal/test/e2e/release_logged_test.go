//go:build linux

package e2e

import (
	"encoding/json"
	"fmt"
	"slices"

	"github.com/dunlindb/dunlin/client"
)

// This file has the unsealed rows that TestUpgradeFromRelease adds for releases from 0.6 on. Those
// leave such rows in the write-ahead log, where the next binary must find them.

// loggedEvents are far more than the writers append while a node restarts.
const loggedEvents = 2000

// The loggedEvents are sent in batches that are too small for a block. One large batch follows them.
const smallBatch, largeBatch = 20, 500

func (r *releaseCluster) releaseLogsRows() bool {
	return r.level() >= release06
}

// switchOver is restart for a node that has unsealed rows. After a stop, Pebble has pointers to
// those rows. After a crash, only the log has them.
func (r *releaseCluster) switchOver(n *node, program string, crash bool) {
	r.t.Helper()
	r.appendLogged(n)
	if crash {
		n.kill()
	} else {
		r.stop(n)
	}
	r.start(n, program)
	// A start seals the rows that it finds. Rows that anti-entropy had to bring back would wait for a later seal.
	await(r.t, upgradePatience, n.host+" to seal the rows that the other version has logged", func() bool {
		return awaitMetric(n, "dunlin_storage_sealed_rows_total") >= loggedEvents
	})
}

// appendLogged writes a new stream to all running nodes, and proves that one of them has it only in its log.
func (r *releaseCluster) appendLogged(n *node) {
	r.t.Helper()
	const sealed, unlogged = "dunlin_storage_sealed_rows_total", "dunlin_storage_unlogged_rows_total"
	sealedBefore, unloggedBefore := awaitMetric(n, sealed), awaitMetric(n, unlogged)

	stream := fmt.Sprint("logged/", r.loggedStreams)
	r.loggedStreams++
	events := make([]client.Event, loggedEvents+largeBatch)
	for i := range events {
		events[i] = client.Event{Stream: stream, Data: loggedData(stream, i)}
	}
	c := connect(r.t, uint64(30+r.loggedStreams), n)
	batches := slices.Collect(slices.Chunk(events[:loggedEvents], smallBatch))
	for _, batch := range append(batches, events[loggedEvents:]) {
		_, err := c.AppendBatch(r.t.Context(), batch, fmt.Sprint(len(r.running())))
		r.must(err)
	}

	sealedSince, unloggedSince := awaitMetric(n, sealed)-sealedBefore, awaitMetric(n, unlogged)-unloggedBefore
	unsealedBytes := awaitMetric(n, "dunlin_storage_unsealed_bytes")
	mostlyLogged := unloggedSince < loggedEvents/10 // the writers' retries go through the memtable
	if sealedSince != 0 || !mostlyLogged || unsealedBytes < float64(loggedEvents*len(events[0].Data)) {
		r.t.Fatalf("%s does not hold %s in its log: it has sealed %.0f rows, sent %.0f through the memtable, and has %.0f bytes unsealed",
			n.host, stream, sealedSince, unloggedSince, unsealedBytes)
	}
	r.t.Logf("%s has %.0f bytes of unsealed rows", n.host, unsealedBytes)
}

func loggedData(stream string, i int) json.RawMessage {
	return fmt.Appendf(nil, `"%s %064d"`, stream, i)
}

// checkLogged reads the streams of appendLogged through one node.
func (r *releaseCluster) checkLogged(where string, n *node) {
	c := connect(r.t, 22, n)
	for s := range r.loggedStreams {
		stream := fmt.Sprint("logged/", s)
		missing := map[string]bool{}
		for i := range loggedEvents + largeBatch {
			missing[string(loggedData(stream, i))] = true
		}
		for got, err := range c.Events(r.t.Context(), stream, client.ReadOptions{Level: "all"}) {
			r.must(err)
			if !missing[string(got.Data)] {
				r.t.Fatalf("%s: %s has the altered or doubled event %s", where, stream, got.Data)
			}
			delete(missing, string(got.Data))
		}
		if len(missing) > 0 {
			r.t.Errorf("%s: %s lacks %d events", where, stream, len(missing))
		}
	}
}
