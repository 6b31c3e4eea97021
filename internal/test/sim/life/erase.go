package life

import (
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
	prefix := w.drawTenantPrefix()
	w.eraseAll(prefix)
	w.beginErasure(prefix)
}

// beginErasure asks for an erasure's timestamp. The erasures of a life take the true time instead, which the
// model can compare with its writes.
func (w *world) beginErasure(prefix string) {
	if w.settings.Release != 0 && !w.upgraded {
		return
	}
	r := new(erasure).request("begin", map[string]any{"prefix": prefix})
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
	w.awaitErasure(e)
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

func (w *world) awaitErasure(e *erasure) {
	w.erasures = append(w.erasures, e)
	w.later("erasing a stream", 0, func() bool { return !slices.Contains(w.erasures, e) || w.isErased(e) })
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
		// A stream that was only in hints is missed. The command fails then, and promises nothing.
		return slices.ContainsFunc(progress.Waiting, func(waiting client.Waiting) bool { return waiting.Missed != "" })
	}
	e.markers = slices.DeleteFunc(e.markers, w.mayHaveCopy)
	for _, m := range w.members() {
		for _, file := range w.cluster.Disk(m.index).Files(dataDir) {
			if held := markersIn(e.markers, w.decoded(file)...); len(held) > 0 {
				w.violate(WrongData, "%.40q is reported as erased, and %s of machine %d has its events %v", e.stream, file.Path, m.index, held)
			}
		}
	}
	w.happened("erasure")
	return true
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
