package restore

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/backup"
	"github.com/dunlindb/dunlin/internal/backup/protocol"
	"github.com/dunlindb/dunlin/internal/backup/rowchunk"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/query/survey"
)

// clockMargin is far more than the clocks of two nodes may differ.
const clockMargin = time.Minute

// erasedRows is what the erasures of streams cover in one table of a backup: the streams' rows up to each
// erasure's timestamp, and the dead letters and refused records of those.
//
// A row cannot be judged alone. Only a large letter says whose data lies beside it, and a letter that is newer
// than the erasure depends on its event. So search reads the table before the restore sends any of it.
type erasedRows struct {
	streams  map[string]protocol.Erasure // the latest, by name
	prefixes []protocol.Erasure
	// lacksUntil is Restore.lacksErasedUntil.
	lacksUntil time.Time

	// Consecutive records mostly have one stream.
	lastStream string
	lastAt     int64

	// Set by search.
	found   map[string]int64          // the part of all erased streams that has covered rows
	copies  map[eventKey]int64        // the timestamps of the copies to leave out
	pending map[eventKey][]storedCopy // the copies that follow their event, by that event
}

type eventKey struct {
	stream string
	id     event.ID
}

type storedCopy struct {
	eventKey
	written int64
	// outlasted says that the copy was stored after the erasure had ended. If the backup lacks its event, that
	// was a later one, which a plain delete or retention has taken.
	outlasted bool
}

// newErasedRows returns nil if no erasure is one of streams.
func newErasedRows(listed []protocol.Erasure, lacksUntil time.Time) *erasedRows {
	e := &erasedRows{
		streams: map[string]protocol.Erasure{}, lacksUntil: lacksUntil,
		found: map[string]int64{}, copies: map[eventKey]int64{}, pending: map[eventKey][]storedCopy{},
	}
	for _, erasure := range listed {
		switch {
		case erasure.Stream != "" && erasure.At > e.streams[erasure.Stream].At:
			e.streams[erasure.Stream] = erasure
		case erasure.Prefix != "":
			e.prefixes = append(e.prefixes, erasure)
		}
	}
	if len(e.streams) == 0 && len(e.prefixes) == 0 {
		return nil
	}
	return e
}

// erasureOf returns the latest erasure of a stream, or the zero value.
func (e *erasedRows) erasureOf(stream string) protocol.Erasure {
	latest := e.streams[stream]
	for _, p := range e.prefixes {
		if p.At > latest.At && strings.HasPrefix(stream, p.Prefix) {
			latest = p
		}
	}
	return latest
}

// erasedAt returns the timestamp up to which a stream is erased, or 0.
func (e *erasedRows) erasedAt(stream string) int64 { return e.erasureOf(stream).At }

// streamOf returns a record's stream, and its erasedAt.
func (e *erasedRows) streamOf(r *rowchunk.Record) (stream string, erasedAt int64) {
	if len(r.Partition) != 1 { // a node refuses such a record
		return "", 0
	}
	if string(r.Partition[0]) != e.lastStream {
		e.lastStream = string(r.Partition[0])
		e.lastAt = e.erasedAt(e.lastStream)
	}
	return e.lastStream, e.lastAt
}

// search finds the erased streams and the copies. Each call of read visits all records of the table.
func (e *erasedRows) search(read func(visit func(*rowchunk.Record)) error) error {
	if err := read(e.examine); err != nil {
		return err
	}
	if len(e.pending) == 0 {
		return nil
	}
	if err := read(e.judgeCopiesOf); err != nil {
		return err
	}
	for _, copies := range e.pending {
		e.leaveOut(slices.DeleteFunc(copies, func(c storedCopy) bool { return c.outlasted }))
	}
	return nil
}

func (e *erasedRows) examine(r *rowchunk.Record) {
	stream, at := e.streamOf(r)
	if at != 0 && writtenAfter(r, at) != r {
		e.found[stream] = at
	}
	_, id, err := backup.EventKey(r)
	if err != nil { // a static row is no copy
		return
	}
	typ, data := cellOf(r, schema.EventsType), cellOf(r, schema.EventsData)
	// A letter may lie within another, so that it is a copy of events in several erased streams.
	var judged []string
	isUnjudged := func(origin string) bool { return e.erasedAt(origin) != 0 && !slices.Contains(judged, origin) }
	for {
		c := survey.CopyOf(isUnjudged, stream, id, typ, data)
		if c == nil {
			return
		}
		judged = append(judged, c.Stream)
		e.noteCopy(c, eventKey{stream, id}, r.Newest())
	}
}

func (e *erasedRows) noteCopy(c *survey.Copy, key eventKey, written int64) {
	erasure := e.erasureOf(c.Stream)
	outlasted := erasure.Ended != 0 && (written > erasure.Ended || e.lacksUntil.After(time.UnixMicro(erasure.Ended)))
	copies := []storedCopy{{key, written, outlasted}}
	if dataID, err := event.ParseID(c.DataID); err == nil {
		// The data was written before its letter, but perhaps through a node whose clock is ahead.
		copies = append(copies, storedCopy{eventKey{key.stream, dataID}, written + clockMargin.Microseconds(), outlasted})
	}
	switch c.Fate(written, erasure.At) {
	case survey.CopyErased:
		e.leaveOut(copies)
	case survey.CopyFollowsEvent:
		id, _ := event.ParseID(c.ID) // CopyOf has checked it
		origin := eventKey{c.Stream, id}
		e.pending[origin] = append(e.pending[origin], copies...)
	case survey.CopySpared:
	}
}

func (e *erasedRows) leaveOut(copies []storedCopy) {
	for _, c := range copies {
		e.copies[c.eventKey] = max(e.copies[c.eventKey], c.written)
	}
}

// judgeCopiesOf gives the pending copies of an event the fate of that event.
func (e *erasedRows) judgeCopiesOf(r *rowchunk.Record) {
	stream, at := e.streamOf(r)
	_, id, err := backup.EventKey(r)
	if at == 0 || err != nil {
		return
	}
	key := eventKey{stream, id}
	if writtenAfter(r, at) == nil {
		e.leaveOut(e.pending[key])
	}
	delete(e.pending, key)
}

// remainder returns what the erasures leave of a record, or nil. The receiver may be nil.
func (e *erasedRows) remainder(r *rowchunk.Record) *rowchunk.Record {
	if e == nil {
		return r
	}
	stream, at := e.streamOf(r)
	_, id, err := backup.EventKey(r)
	if err == nil {
		at = max(at, e.copies[eventKey{stream, id}])
	}
	if at == 0 {
		return r
	}
	return writtenAfter(r, at)
}

// writtenAfter returns what a tombstone leaves of a record: the record itself, a part of it, or nil.
func writtenAfter(r *rowchunk.Record, tombstone int64) *rowchunk.Record {
	isCovered := func(c rowchunk.Cell) bool { return c.Timestamp <= tombstone }
	losesMarker := r.HasMarker && r.Marker.Timestamp <= tombstone
	if !losesMarker && !slices.ContainsFunc(r.Cells, isCovered) {
		return r
	}
	left := *r
	left.HasMarker = r.HasMarker && !losesMarker
	left.Cells = slices.DeleteFunc(slices.Clone(r.Cells), isCovered)
	isValue := func(c rowchunk.Cell) bool { return c.Column != rowchunk.IngestColumn }
	if !left.HasMarker && !slices.ContainsFunc(left.Cells, isValue) {
		return nil
	}
	return &left
}

func cellOf(r *rowchunk.Record, column uint16) []byte {
	for i := range r.Cells {
		if r.Cells[i].Column == column {
			return r.Cells[i].Value
		}
	}
	return nil
}

// tombstones returns the deletes that remove all that search has found from a table. The receiver may be nil.
func (e *erasedRows) tombstones() (all []protocol.Erased) {
	if e == nil {
		return nil
	}
	for _, stream := range slices.Sorted(maps.Keys(e.found)) {
		all = append(all, protocol.Erased{Stream: []byte(stream), Timestamp: e.found[stream]})
	}
	for key, written := range e.copies {
		all = append(all, protocol.Erased{Stream: []byte(key.stream), ID: key.id.String(), Timestamp: written})
	}
	return all
}

// findErased searches the job's table for the rows that the listed erasures cover.
func (j *job) findErased(ctx context.Context) error {
	if !j.source.Definition.AppendOnly || j.erasures == nil {
		return nil
	}
	j.erased = newErasedRows(j.erasures.Listed, j.lacksErasedUntil())
	if j.erased == nil {
		return nil
	}
	j.progress.step("searching " + j.source.Name() + " for erased events")
	return j.erased.search(func(visit func(*rowchunk.Record)) error {
		visitor := backup.Visitor{Record: func(r *rowchunk.Record) error {
			visit(r)
			return nil
		}}
		return j.repo.ReadRecords(ctx, j.repo.Chunks(ctx, j.manifest, j.source), visitor)
	})
}

// deleteErased deletes what findErased has found, in case it was sent before its erasure began. Such an
// erasure is still running, and removes the bytes once the restore has ended.
func (j *job) deleteErased(ctx context.Context) error {
	for some := range slices.Chunk(j.erased.tombstones(), protocol.MaxErased) {
		request := protocol.EraseRequest{Table: j.id, Erased: some}
		if err := call(ctx, j.cluster, protocol.ErasePath, &request, new(struct{})); err != nil {
			return err
		}
	}
	return nil
}
