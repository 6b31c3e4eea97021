package life

import (
	"cmp"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/test/remains"
	"github.com/dunlindb/dunlin/internal/test/sim/disk"
)

// erasure is a deleted stream, a prefix or the matches of a query, whose bytes the operator waits to be gone.
type erasure struct {
	stream  string
	prefix  bool
	at      int64
	markers []string

	query, tenant string
	began         int64 // of the query's search
	unsearched    bool  // that search has left out some place

	recorded bool // the cluster has taken it over, and so covers dead letters
	ended    bool // the cluster has done its part
}

// covers reports whether the erasure may delete events of a stream.
func (e *erasure) covers(stream string) bool {
	switch {
	case e.query != "":
		return strings.HasPrefix(stream, journalPrefix)
	case e.prefix:
		return strings.HasPrefix(stream, e.stream)
	}
	return stream == e.stream
}

func (w *world) erase() { w.eraseStream(w.drawStream()) }

// eraseStream does what "stream erase" does.
func (w *world) eraseStream(stream string) {
	partition := w.tables[eventsTable].partitions[stream]
	e := &erasure{stream: stream, markers: slices.Concat(markersOf(partition), secretsOf(partition))}
	r := w.streamRequest(http.MethodDelete, e.stream, "")
	got := w.deleteWholeStream(r, e.stream, w.tables[eventsTable].promiseOf(w.settings.quorum()))
	var written client.Appended
	if got.status != http.StatusOK || !w.decode(got, got.body, &written) {
		return
	}
	e.at = written.Timestamp
	w.awaitErasure(e)
}

// erasePrefix does what "stream erase --prefix" does.
func (w *world) erasePrefix() {
	w.eraseAll(oneOf(w.draw, "web/", "web/*", "web/1", "orders", "*", "none"))
	w.aside(w.eraseTenant)
}

func (w *world) eraseTenant() {
	w.lastBatch = nil // a retry would bring erased lines back
	tenant := w.drawTenant()
	prefix := tenantPrefix(tenant) + oneOf(w.draw, "", "p/")
	w.eraseAll(prefix)
	w.beginErasure(prefix, tenant)
}

// beginErasure asks for an erasure's timestamp. The erasures of a life take the true time instead, which the
// model can compare with its writes.
func (w *world) beginErasure(prefix, tenant string) {
	r := new(erasure).request("begin", map[string]any{"prefix": prefix})
	withTenant(r, tenant)
	r.needsAllMembers = true
	got := w.send(r)
	if got.status == http.StatusConflict { // a wrong clock has stamped an event
		return
	}
	var began struct {
		At       int64
		Complete bool
	}
	if w.expect(got, http.StatusOK) && w.decode(got, got.body, &began) && (began.At == 0 || !began.Complete) {
		w.violate(BrokenPromise, "the erasure of a prefix has no timestamp of all members: %s", got)
	}
}

func (w *world) eraseAll(prefix string) {
	e := &erasure{stream: prefix, prefix: true, at: w.now().UnixMicro()}
	streams, listed := w.storedStreams(e.stream)
	if !listed {
		return
	}
	for name, partition := range w.tables[eventsTable].partitions {
		if strings.HasPrefix(name, e.stream) {
			e.markers = slices.Concat(e.markers, markersOf(partition), secretsOf(partition))
		}
	}
	for _, stream := range streams {
		r := w.streamRequest(http.MethodDelete, stream, "")
		r.header.Set("Dunlin-Timestamp", strconv.FormatInt(e.at, 10))
		if w.deleteWholeStream(r, stream, w.tables[eventsTable].promiseOf(w.settings.quorum())).status != http.StatusOK {
			return
		}
	}
	w.mayDeleteMissed(e, streams)
	w.awaitErasure(e)
}

// mayDeleteMissed lets the cluster delete the events of an erasure that its tombstones have not reached: those
// of a stream that was only in hints, or that a backup has.
func (w *world) mayDeleteMissed(e *erasure, except []string) {
	at := time.UnixMicro(e.at)
	old := func(_ string, r *row) coverage {
		// The model notes a write's time after its response.
		if slices.ContainsFunc(r.versions, func(v version) bool { return v.value != "" && v.written.Before(at.Add(time.Second)) }) {
			return perhaps
		}
		return outside
	}
	tables := []*table{w.tables[eventsTable]}
	for _, copied := range w.offline {
		if copied.name == eventsTable {
			tables = append(tables, copied.table)
		}
	}
	for _, t := range tables {
		for _, stream := range t.names() {
			if e.query == "" && e.covers(stream) && !slices.Contains(except, stream) {
				t.delete(stream, old, version{written: w.now()})
			}
		}
	}
}

// mayHaveErasedLetter reports whether an erasure may have deleted a dead letter of a stream.
func (w *world) mayHaveErasedLetter(stream string) bool {
	return slices.ContainsFunc(w.allErasures, func(e *erasure) bool { return e.covers(stream) })
}

// storedStreams lists what an erasure has to delete. A stream with an event that any replica must have is among them.
func (w *world) storedStreams(prefix string) (names []string, ok bool) {
	r := newRequest(http.MethodGet, "/v1/prefix/streams")
	r.query.Set("prefix", prefix)
	r.needsAllMembers = true
	w.withPageSize(r, 4)
	began := w.now()
	for {
		var page struct {
			Streams []string
			Next    string
		}
		r.to = nil
		if !w.fetch(r, &page) {
			return nil, false
		}
		names = append(names, page.Streams...)
		if page.Next == "" {
			break
		}
		r.query.Set("after", page.Next)
	}
	// A tombstone is enough to be listed, also that of a stream that was never written.
	written := slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		return strings.HasPrefix(name, prefix) && w.tables[eventsTable].partitions[name] == nil
	})
	w.checkStreamList(written, "", prefix, w.reader(w.settings.Replicas, began))
	return names, true
}

// awaitErasure hands an erasure to the cluster, and leaves it alone until the list shows its end. Only then
// does it ask as --wait does, because those requests would drive the erasure too.
func (w *world) awaitErasure(e *erasure) {
	w.allErasures = append(w.allErasures, e)
	if !w.handOver(e) {
		return
	}
	w.erasures = append(w.erasures, e)
	w.later("erasing a stream", 0, func() bool {
		if !slices.Contains(w.erasures, e) {
			return true
		}
		return (!e.recorded || e.ended || w.hasEnded(e)) && w.isErased(e)
	})
}

// handOver reports false if the command would fail.
func (w *world) handOver(e *erasure) bool {
	body := map[string]any{"stream": e.stream, "at": e.at}
	if e.prefix {
		body = map[string]any{"prefix": e.stream, "at": e.at}
	}
	if e.query != "" {
		body = map[string]any{"query": e.query, "began": e.began, "at": e.at, "unsearched": e.unsearched}
	}
	for !e.recorded {
		r := e.request("finish", body)
		r.needsAllMembers = e.query != ""
		got := w.send(r)
		var step struct{ Erasure *client.Erasure }
		if !w.expect(got, http.StatusOK) || !w.decode(got, got.body, &step) {
			return false
		}
		e.recorded = step.Erasure != nil
	}
	return true
}

// hasEnded searches all files if the erasure is listed as erased.
func (w *world) hasEnded(e *erasure) bool {
	state := w.listedState(e)
	e.ended = state != "" && state != client.ErasureRunning
	if state == client.ErasureErased {
		w.searchErased(e)
		w.happened("erasure by the cluster")
	}
	return e.ended
}

// listedState does what "erasure list --at" does. It returns "" if the erasure is not listed.
func (w *world) listedState(e *erasure) string {
	r := newRequest(http.MethodGet, "/v1/erasures")
	r.query.Set("at", strconv.FormatInt(cmp.Or(e.began, e.at), 10))
	withTenant(r, e.tenant)
	r.polls = true
	var list struct{ Erasures []client.Erasure }
	if !w.fetch(r, &list) {
		return ""
	}
	// A member that is cut off may know nothing. The chore's patience notices an erasure that is lost.
	i := slices.IndexFunc(list.Erasures, func(listed client.Erasure) bool {
		if e.query != "" {
			return listed.Stream+listed.Prefix == ""
		}
		return listed.Stream+listed.Prefix == e.stream && (listed.Prefix != "") == e.prefix
	})
	if i < 0 {
		return ""
	}
	return list.Erasures[i].State
}

func (w *world) checkRequest(e *erasure) *request {
	if e.query != "" {
		return e.request("check", map[string]any{"query": e.query, "began": e.began, "at": e.at})
	}
	r := w.streamRequest(http.MethodGet, e.stream, "/erased")
	if e.prefix {
		r = newRequest(http.MethodGet, "/v1/prefix/erased")
		r.query.Set("prefix", e.stream)
	}
	r.query.Set("at", strconv.FormatInt(e.at, 10))
	if w.chance(2) {
		r.query.Set("timeout", "5s")
	}
	return r
}

// isErased asks whether an erasure is over. If it is complete, isErased searches all files for the stream's events.
func (w *world) isErased(e *erasure) bool {
	r := w.checkRequest(e)
	r.needsAllMembers = true
	r.polls = true
	var progress struct {
		Erased  bool
		Waiting []client.Waiting
	}
	if !w.fetch(r, &progress) {
		return false
	}
	if !progress.Erased {
		// A match that was only in a hint is missed. The command then begins again.
		return slices.ContainsFunc(progress.Waiting, func(waiting client.Waiting) bool { return waiting.Missed != "" })
	}
	e.ended = true
	w.searchErased(e)
	w.happened("erasure")
	return true
}

// searchErased searches all files for an erasure's events, also in dead letters.
func (w *world) searchErased(e *erasure) {
	markers := slices.DeleteFunc(slices.Clone(e.markers), func(marker string) bool {
		kind, copied := w.copied.Load(marker)
		if refused, _ := kind.(bool); copied && !refused && e.recorded {
			w.happened("erased event that a handler has failed on")
			return false
		}
		return copied // a shipper may send a refused record again at any time
	})
	for _, m := range w.members() {
		for _, file := range w.cluster.Disk(m.index).Files(dataDir) {
			if held := markersIn(markers, w.decoded(file)...); len(held) > 0 {
				w.violate(WrongData, "%.40q is reported as erased, and %s of machine %d has its events %v", e.stream, file.Path, m.index, held)
			}
		}
	}
}

// decoded returns a file as it is, and once more for each form in which it stores bytes.
func (w *world) decoded(file disk.File) (forms []disk.File) {
	texts, err := remains.Decode(file.Path, file.Content)
	if err != nil {
		w.violate(BrokenPromise, "a file cannot be searched for erased events: %v", err)
	}
	for _, text := range texts {
		forms = append(forms, disk.File{Path: file.Path, Content: text.Bytes})
	}
	return forms
}

// reclaimPatience is the minute that the manual promises, and time for a node to notice its disk.
const reclaimPatience = 90 * time.Second

// freeSpace follows the manual for a full disk: it deletes the largest stream, and expects the full
// node to free that stream's space. The node must have measured its disk.
func (w *world) freeSpace(m *machine) {
	t := w.table(eventsTable)
	by := w.reader(w.settings.Replicas, w.now())
	var largest string
	var markers []string
	for _, stream := range t.names() {
		live := map[string]*row{}
		for key, r := range t.partitions[stream] {
			if !r.mayShow("", by) {
				live[key] = r
			}
		}
		if all := markersOf(live); len(all) > len(markers) {
			largest, markers = stream, all
		}
	}
	before := len(markersIn(markers, w.rowFiles(m)...))
	if before < 1000 { // a smaller stream is not worth a compaction
		return
	}
	r := w.streamRequest(http.MethodDelete, largest, "")
	r.query.Set("w", "all")
	r.needs = w.settings.Replicas
	got := w.deleteWholeStream(r, largest, t.promiseOf(w.settings.Replicas))
	if got.status != http.StatusOK || t.sloppy { // a hint may have counted for the full node
		return
	}
	started, deleted := m.started, time.Now()
	w.later("waiting for a full node to free a stream", reclaimPatience, func() bool {
		if time.Since(deleted) < reclaimPatience { // the schedule was behind the clock
			return false
		}
		if !w.isFull(m) || m.down || m.damaged || m.started != started || w.tables[eventsTable] != t {
			return true
		}
		if after := len(markersIn(markers, w.rowFiles(m)...)); after > before/2 {
			w.violate(SlowWork, "the full machine %d still has %d of %d events of %.40q, %s after its delete", m.index, after, before, largest, reclaimPatience)
		}
		w.happened("space freed on a full disk")
		return true
	})
}
