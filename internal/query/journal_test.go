package query

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/coordinator/rows"
	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/ring/token"
)

// journal is a workload like real logs, and its model. Most events are written once and on time, so
// that most rows lie in one run and take the shortcuts of a search. The few other writes aim at those rows.
//
// The model keeps each write with the replica that has missed it, and so knows what any replicas show.
type journal struct {
	*cluster
	*rand.Rand
	streams   []string
	keys      []modelKey // of all events so far
	spared    int        // so many of the first keys are never disturbed
	changes   map[modelKey][]change
	trims     map[string][]trim
	timestamp int64 // of the last write
	// lagging is the node that misses a write now and then; nobody: the replicas stay equal.
	lagging int
}

const nobody = -1

// change is a write to one row. A part that is nil is left as it was.
type change struct {
	timestamp int64
	expires   int64 // a Unix second; 0: never
	insert    bool  // the row exists even without cells
	deletes   bool  // the row
	typ, data *string
	missedBy  int
}

// removed stands for the tombstone of a cell.
const removed = "\x00"

// trim deletes the events of a stream that precede an id.
type trim struct {
	timestamp int64
	before    event.ID
	missedBy  int
}

// Streams under api/ have only JSON objects, and the first of them has several packs in a run.
// Those under app/ have all kinds of lines.
func newJournal(c *cluster, r *rand.Rand) *journal {
	j := &journal{cluster: c, Rand: r, changes: map[modelKey][]change{}, trims: map[string][]trim{}, lagging: nobody}
	j.streams = slices.Concat([]string{"api/0", "api/0", "api/0", "api/1", "api/2", "app/0", "app/0", "app/1"},
		neighbours("api/0", "api/n", 2), neighbours("app/1", "app/n", 1))
	return j
}

// neighbours returns names whose events share their packs with those of a stream.
func neighbours(stream, prefix string, count int) (names []string) {
	for i := 0; len(names) < count; i++ {
		name := fmt.Sprint(prefix, i)
		if token.Of([]byte(name)).Range() == token.Of([]byte(stream)).Range() {
			names = append(names, name)
		}
	}
	return names
}

func (j *journal) nextTimestamp() int64 {
	j.timestamp = max(j.timestamp+10, time.Now().UnixMicro())
	return j.timestamp
}

func (j *journal) drawMiss(odds int) int {
	if j.IntN(odds) == 0 {
		return j.lagging
	}
	return nobody
}

// send queues a fragment for all nodes but one. Each of the three nodes is a replica of every row.
func (j *journal) send(key, fragment []byte, missedBy int) {
	for i, n := range j.nodes {
		if i != missedBy {
			n.pending = append(n.pending, [2][]byte{key, fragment})
		}
	}
}

func (j *journal) apply(key modelKey, c change) {
	j.changes[key] = append(j.changes[key], c)
	var row record.Row
	var ttl uint32
	if c.expires != 0 {
		ttl = uint32(c.expires - time.Now().Unix())
	}
	if c.insert {
		row.Liveness = record.Live(c.timestamp, ttl, c.expires)
	}
	if c.deletes {
		row.Deletion = record.Deletion{Timestamp: c.timestamp, Seconds: time.Now().Unix()}
	}
	for column, value := range map[uint16]*string{schema.EventsType: c.typ, schema.EventsData: c.data} {
		switch {
		case value == nil:
		case *value == removed:
			row.Cells = append(row.Cells, record.Cell{Column: column, Timestamp: c.timestamp, Tombstone: true, Expiry: time.Now().Unix()})
		default:
			row.Cells = append(row.Cells, record.Cell{Column: column, Timestamp: c.timestamp, TTL: ttl, Expiry: c.expires, Value: []byte(*value)})
		}
	}
	j.send(j.rowKey(key.stream, key.id), row.Append(nil), c.missedBy)
}

// insertion draws the write of a whole event.
func (j *journal) insertion(stream string) change {
	c := change{timestamp: j.nextTimestamp(), insert: true, data: new(drawLine(j.Rand, stream)), missedBy: nobody}
	if j.IntN(30) > 0 {
		c.typ = new(pick(j.Rand, modelTypes...))
	}
	return c
}

func (j *journal) add(stream string, at time.Time, c change) {
	key := modelKey{stream, event.KeyID(at, fmt.Append(nil, len(j.keys)))}
	j.keys = append(j.keys, key)
	j.apply(key, c)
}

// appendSpread spreads events over a span before a time. Some share their time with the next event.
// Events of api/2 expire, and those of other streams almost never.
func (j *journal) appendSpread(events int, span time.Duration, end time.Time, expires int64) {
	at := end.Add(-span)
	for range events {
		if j.IntN(8) > 0 {
			at = at.Add((span / time.Duration(events)).Truncate(time.Millisecond))
		}
		stream := pick(j.Rand, j.streams...)
		if j.IntN(10) == 0 { // in a run that will soon be merged, only such small packs have synopses
			stream = fmt.Sprint("app/rare", j.IntN(20))
		}
		c := j.insertion(stream)
		c.missedBy = j.drawMiss(200)
		if stream == "api/2" && j.IntN(2) == 0 || j.IntN(400) == 0 {
			c.expires = expires
		}
		j.add(stream, at, c)
	}
}

// disturb makes one write of those that a shortcut must not overlook.
func (j *journal) disturb(expires int64) {
	key := pick(j.Rand, j.keys[j.spared:]...)
	c := j.insertion(key.stream)
	c.missedBy = j.drawMiss(3)
	bare := change{timestamp: c.timestamp, missedBy: c.missedBy}
	switch j.IntN(12) {
	case 0: // a late event at the time of another
		j.add(pick(j.Rand, key.stream, "api/1"), key.id.Time(), change{timestamp: c.timestamp, insert: true, data: new(drawLine(j.Rand, "api/")), missedBy: c.missedBy})
		return
	case 1: // a late event, or one from the future
		j.add(key.stream, time.Now().Add(pick(j.Rand, -9*24*time.Hour, -5*time.Hour, -time.Hour, time.Hour)), c)
		return
	case 2: // an overwrite that loses
		c.timestamp = j.changes[key][0].timestamp - int64(len(j.changes[key]))
	case 3:
		c.expires = expires
	case 4:
		bare.typ = new(pick(j.Rand, "WARN", "audit", removed))
		c = bare
	case 5:
		bare.data = c.data
		c = bare
	case 6: // the row outlasts its data
		if key.stream[:4] == "app/" {
			bare.data, bare.expires = pick(j.Rand, c.data, new(removed)), expires
			c = bare
		}
	case 7, 8, 9:
		bare.deletes = true
		c = bare
	}
	j.apply(key, c)
}

// trimStream deletes the events before an id, or with the greatest id the whole stream.
func (j *journal) trimStream(stream string, before event.ID) {
	t := trim{timestamp: j.nextTimestamp(), before: before, missedBy: j.drawMiss(2)}
	j.trims[stream] = append(j.trims[stream], t)
	head := record.Head{Deletion: record.Deletion{Timestamp: t.timestamp, Seconds: time.Now().Unix()}}
	if before != event.LastID(event.MaxTime) {
		head = record.Head{Ranges: []record.RangeTombstone{{End: rows.EventSuffix(j.table, before), Deletion: head.Deletion}}}
	}
	j.send(j.table.Shape.AppendHeadKey(nil, token.Of([]byte(stream)), []byte(stream)), head.Append(nil), t.missedBy)
}

// shown returns the events in order. They are those of one node, or with nobody those of any quorum.
func (j *journal) shown(node int) (events []Event) {
	order := func(a, b modelKey) int { return cmp.Or(a.id.Compare(b.id), cmp.Compare(a.stream, b.stream)) }
	for _, key := range slices.SortedFunc(maps.Keys(j.changes), order) {
		if ev, visible := j.merge(key, node); visible {
			events = append(events, ev)
		}
	}
	return events
}

// merge lets the newest write of each part of a row win, unless a delete is newer.
func (j *journal) merge(key modelKey, node int) (ev Event, visible bool) {
	has := func(missedBy int) bool { return node == nobody || missedBy != node }
	changes := slices.DeleteFunc(slices.Clone(j.changes[key]), func(c change) bool { return !has(c.missedBy) })
	for _, t := range j.trims[key.stream] {
		if has(t.missedBy) && key.id.Compare(t.before) < 0 {
			changes = append(changes, change{timestamp: t.timestamp, deletes: true})
		}
	}
	slices.SortFunc(changes, func(a, b change) int { return cmp.Compare(a.timestamp, b.timestamp) })
	var inserted bool
	for _, c := range changes {
		live := c.expires == 0 || time.Now().Unix() < c.expires
		set := func(cell *[]byte, value *string) {
			if value != nil && live && *value != removed {
				*cell = []byte(*value)
			} else if value != nil {
				*cell = nil
			}
		}
		if c.deletes {
			ev, inserted = Event{}, false
		}
		if c.insert {
			inserted = live
		}
		set(&ev.Type, c.typ)
		set(&ev.Data, c.data)
	}
	ev.ID, ev.Stream = key.id, []byte(key.stream)
	return ev, inserted || ev.Type != nil || ev.Data != nil
}
