package backlog

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/coordinator/rows"
	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/consumers/cursor"
	"github.com/dunlindb/dunlin/internal/consumers/group"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
)

const day = 24 * time.Hour

var now = time.Date(2026, 6, 1, 0, 0, 0, 0, time.UTC)

func ago(d time.Duration) hlc.Timestamp { return hlc.FromTime(now.Add(-d)) }

// burst is some copies of an event. They share a key, which keeps large backlogs cheap.
type burst struct {
	coordinator.Changed
	key    []byte
	id     token.RangeID
	copies int
}

// events is a Source. A page ends after pageRows events, or the rest of their burst.
type events struct {
	t       *testing.T
	table   *schema.TableView
	bursts  []burst
	stalled token.Set
	read    int
}

const pageRows = 1000

func newEvents(t *testing.T) *events {
	return &events{t: t, table: kit.Cluster(t, kit.Members(1), 1).View().Builtin(schema.EventsTable)}
}

// add stores events of an age, by their own time, that were written some time ago.
func (e *events) add(stream, kind string, count int, age, written time.Duration) {
	for ; count > 0; count -= pageRows {
		b := burst{id: token.Of([]byte(stream)).Range(), copies: min(count, pageRows)}
		b.Partition, b.Place = []byte(stream), ago(written)
		b.Suffix = rows.EventSuffix(e.table, event.LineID(now.Add(-age), uint32(len(e.bursts)), 0))
		b.Row.Row.Cells = []record.Cell{{Column: schema.EventsType, Value: []byte(kind)}}
		key, err := e.table.Shape.AppendRowKey(nil, token.Of(b.Partition), b.Partition, b.Suffix)
		if err != nil {
			e.t.Fatal(err)
		}
		b.key = key
		at, _ := slices.BinarySearchFunc(e.bursts, key, func(b burst, key []byte) int { return bytes.Compare(b.key, key) })
		e.bursts = slices.Insert(e.bursts, at, b)
	}
}

func (e *events) spread(streams, each int, kind string) {
	for i := range streams {
		e.add(fmt.Sprint("g/", i), kind, each, time.Hour, time.Hour)
	}
}

func (e *events) Changes(_ context.Context, q *coordinator.ChangesRequest) (*coordinator.ChangesPage, error) {
	page := &coordinator.ChangesPage{Mark: q.To, Standing: map[token.RangeID][]ring.NodeID{}}
	if q.To == 0 {
		page.Mark = ago(0)
	}
	var from []byte
	if q.From != nil {
		from = q.From.Key
		if k, _ := record.ParseKey(from); len(k.Partition) > 0 && !bytes.HasPrefix(k.Partition, q.Prefix) {
			return nil, &coordinator.CursorError{Reason: "it belongs to a different request"}
		}
	}
	for id := range q.Ranges.And(e.stalled).All() {
		page.Standing[id] = nil
	}
	ranges := q.Ranges.Without(e.stalled)
	for i := range e.bursts {
		b := &e.bursts[i]
		if !ranges.Has(b.id) || b.Place <= q.After || b.Place > page.Mark || bytes.Compare(b.key, from) <= 0 || !bytes.HasPrefix(b.Partition, q.Prefix) {
			continue
		}
		for range b.copies {
			page.Rows = append(page.Rows, b.Changed)
		}
		if len(page.Rows) >= pageRows {
			page.Next = &coordinator.Bookmark{Key: b.key}
			break
		}
	}
	e.read += len(page.Rows)
	return page, nil
}

// List has only the first page, in any order.
func (e *events) List(_ context.Context, q *coordinator.ListRequest) (*coordinator.ListResult, error) {
	if !e.stalled.Empty() {
		return nil, errStalled
	}
	list := &coordinator.ListResult{}
	listed := map[string]bool{}
	for _, b := range e.bursts {
		if !bytes.HasPrefix(b.Partition, q.Prefix) || listed[string(b.Partition)] {
			continue
		}
		if len(listed) == q.MaxRows {
			list.Next = b.Partition
			break
		}
		listed[string(b.Partition)] = true
		list.Partitions = append(list.Partitions, coordinator.Listed{Name: b.Partition})
	}
	return list, nil
}

// backlog is that of a group of the prefix g/ whose parts are all at the start.
func (e *events) backlog(parts int) *Backlog {
	start := cursor.At(0, cursor.Part{})
	b := &Backlog{Source: e, Events: e.table, Now: now, Deadline: time.Now().Add(time.Hour)}
	b.Group = group.New(client.GroupConfig{Prefix: "g/", Parts: parts}, "", start.String(), group.Stamp{Now: now})
	for i := range parts {
		b.Parts = append(b.Parts, i)
	}
	return b
}

// moveTo puts all cursors at a time or, with a key, into the slice from the start to that time.
func moveTo(b *Backlog, to hlc.Timestamp, key []byte) {
	for i := range b.Group.Parts {
		c := cursor.At(0, cursor.Part{Number: i + 1, Of: len(b.Group.Parts)})
		c.Read(0, to, key, token.Set{})
		b.Group.Parts[i].After = c.String()
	}
}

func TestCount(t *testing.T) {
	const unknown = "unknown"
	for _, c := range []struct {
		name        string
		parts       int
		prepare     func(*events, *Backlog)
		accuracy    string
		least, most int64
	}{
		{"an idle prefix needs no walk", 8, func(e *events, b *Backlog) {
			e.add("other", "", 10, 0, time.Hour)
			b.Deadline = time.Time{}
		}, client.WaitingCounted, 0, 0},
		{"one append", 64, func(e *events, _ *Backlog) { e.add("g/1", "", 20_000, 0, time.Hour) }, client.WaitingCounted, 20_000, 20_000},
		{"one huge append", 8, func(e *events, _ *Backlog) { e.add("g/1", "", 1e6, 0, time.Hour) }, client.WaitingAtLeast, 50_000, 1e6},
		{"many streams", 8, func(e *events, _ *Backlog) { e.spread(2000, 500, "") }, client.WaitingEstimated, 5e5, 2e6},
		{"a few large streams", 8, func(e *events, _ *Backlog) { e.spread(20, 40_000, "") }, client.WaitingAtLeast, 50_000, 8e5},
		{"a huge stream in the sample", 8, func(e *events, _ *Backlog) {
			e.spread(2000, 1, "")
			for i := 0; ; i++ {
				if name := fmt.Sprint("g/huge", i); token.Of([]byte(name)).Range() == 2*rangeStride%token.Ranges {
					e.add(name, "", 40_000, 0, time.Hour)
					e.add("g/1", "", 40_000, 0, time.Hour)
					return
				}
			}
		}, client.WaitingAtLeast, 50_000, 82_000},
		{"a type", 8, func(e *events, b *Backlog) {
			e.spread(2000, 500, "other")
			e.spread(2000, 5, "wanted")
			b.Group.Config.Type = "wanted"
		}, client.WaitingEstimated, 5000, 20_000},
		{"a type that the count does not reach", 8, func(e *events, b *Backlog) {
			e.spread(2000, 500, "other")
			b.Group.Config.Type = "wanted"
		}, unknown, 0, 0},
		{"handled events", 8, func(e *events, b *Backlog) {
			e.spread(100, 100, "")
			e.add("g/1", "", 7, 0, time.Second)
			moveTo(b, ago(time.Minute), nil)
		}, client.WaitingCounted, 7, 7},
		{"the middle of a slice", 3, func(e *events, b *Backlog) {
			e.spread(100, 10, "")
			moveTo(b, ago(time.Minute), e.bursts[59].key)
			e.add(string(e.bursts[0].Partition), "", 7, time.Hour, time.Second) // before the key, after the slice
		}, client.WaitingCounted, 407, 407},
		{"one part of many", 64, func(e *events, b *Backlog) {
			e.spread(6400, 1000, "")
			b.Parts = []int{17}
		}, client.WaitingEstimated, 50_000, 200_000},
		{"a range without replicas", 8, func(e *events, _ *Backlog) { e.stalled.Add(5) }, unknown, 0, 0},
		{"no time", 8, func(e *events, b *Backlog) {
			e.spread(1, 1, "")
			b.Deadline = time.Time{}
		}, unknown, 0, 0},
		{"a watermark that trails", 8, func(e *events, b *Backlog) {
			e.add("g/1", "", 1, 0, -time.Second)
			b.Now = now.Add(5 * time.Second)
		}, unknown, 0, 0},
		{"a damaged cursor", 8, func(_ *events, b *Backlog) { b.Group.Parts[1].After += "~x" }, unknown, 0, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			e := newEvents(t)
			b := e.backlog(c.parts)
			c.prepare(e, b)
			got := b.Count(t.Context())
			if got == nil {
				got = &client.GroupWaiting{Accuracy: unknown}
			}
			if got.Accuracy != c.accuracy || got.Events < c.least || got.Events > c.most {
				t.Errorf("%s %d, want %s %d to %d", got.Accuracy, got.Events, c.accuracy, c.least, c.most)
			}
			if e.read > countRowsMax+2*pageRows {
				t.Errorf("the count has read %d events", e.read)
			}
		})
	}
}

func TestABacklogThatFillsTheFirstRangeHasALargeBound(t *testing.T) {
	seen := sample{ranges: 1, streams: map[string]int{}}
	for i := range 100 {
		seen.streams[fmt.Sprint(i)] = 500
	}
	if events, accuracy := conclude(sample{}, seen, token.Ranges); events != 26e6 || accuracy != client.WaitingAtLeast {
		t.Errorf("%s %d", accuracy, events)
	}
}

func TestLoses(t *testing.T) {
	for _, c := range []struct {
		name    string
		prepare func(*events, *Backlog)
		want    string
	}{
		{"an old event", func(e *events, _ *Backlog) { e.add("g/a/1", "", 1, 10*day, 10*day) }, "loses"},
		{"an old event that was just loaded", func(e *events, b *Backlog) {
			e.add("g/a/1", "", 1, 400*day, time.Second)
			moveTo(b, ago(time.Minute), nil)
		}, "loses"},
		{"an old event that was handled", func(e *events, b *Backlog) {
			e.add("g/a/1", "", 1, 10*day, time.Hour)
			moveTo(b, ago(time.Minute), nil)
		}, "safe"},
		{"an old event that was handled within a slice", func(e *events, b *Backlog) {
			e.add("g/a/1", "", 1, 30*day, time.Hour)
			e.add("g/b", "", 1, 20*day, time.Hour)
			moveTo(b, ago(time.Minute), e.bursts[1].key)
		}, "safe"},
		{"an old event after another rule's stream within a slice", func(e *events, b *Backlog) {
			e.add("g/b", "", 1, 30*day, time.Hour)
			e.add("g/a/1", "", 1, 20*day, time.Hour)
			moveTo(b, ago(time.Minute), e.bursts[0].key)
		}, "loses"},
		{"an old event after pages of the same window", func(e *events, b *Backlog) {
			e.add("g/a/1", "other", 3*pageRows, 3*day+time.Hour, time.Hour)
			e.add("g/a/1", "wanted", 1, 3*day+time.Second, time.Hour)
			b.Group.Config.Type = "wanted"
		}, "loses"},
		{"an old event after pages of an exception", func(e *events, _ *Backlog) {
			e.add("g/a/kept/1", "", 3*pageRows, 30*day, time.Hour)
			e.add("g/a/1", "", 1, 3*day+time.Second, time.Hour)
		}, "loses"},
		{"an event at the cutoff", func(e *events, _ *Backlog) { e.add("g/a/1", "", 1, 3*day, 3*day) }, "safe"},
		{"an exception", func(e *events, _ *Backlog) { e.add("g/a/kept/1", "", 1, 10*day, 10*day) }, "safe"},
		{"another type", func(e *events, b *Backlog) {
			e.add("g/a/1", "other", 1, 10*day, 10*day)
			b.Group.Config.Type = "wanted"
		}, "safe"},
		{"a large backlog of later windows", func(e *events, _ *Backlog) { e.add("g/a/1", "", 100*pageRows, -7*day, time.Hour) }, "safe"},
		{"a range without replicas", func(e *events, _ *Backlog) { e.stalled.Add(5) }, "unfinished"},
		{"a watermark that trails", func(e *events, b *Backlog) {
			e.add("g/a/1", "", 1, 10*day, -time.Second)
			b.Now = now.Add(5 * time.Second)
		}, "unfinished"},
		{"no time", func(e *events, b *Backlog) {
			e.add("g/a/1", "", 1, 0, time.Hour)
			b.Deadline = time.Time{}
		}, "unfinished"},
	} {
		t.Run(c.name, func(t *testing.T) {
			e := newEvents(t)
			b := e.backlog(4)
			c.prepare(e, b)
			expiry := RuleExpiry("g/a/", now.Add(-3*day), schema.StreamRules{{Prefix: "g/"}, {Prefix: "g/a/"}, {Prefix: "g/a/kept/"}})
			got := "safe"
			switch loses, err := b.Loses(t.Context(), &expiry); {
			case loses:
				got = "loses"
			case err != nil:
				got = "unfinished"
			}
			if got != c.want || e.read > 5*pageRows {
				t.Errorf("%s after %d events, want %s", got, e.read, c.want)
			}
		})
	}
}

func TestExpiries(t *testing.T) {
	type rules = schema.StreamRules
	table := newEvents(t).table
	floor, err := table.Shape.WindowAt(now)
	if err != nil {
		t.Fatal(err)
	}
	at := func(days int64) int64 { return table.Shape.WindowStart(floor).Unix() + days*86400 }
	for _, c := range []struct {
		name      string
		was, next rules
		floorRise uint32
		want      string
	}{
		{"no change", rules{{Prefix: "a/", Cutoff: at(1)}}, rules{{Prefix: "a/", Cutoff: at(1)}}, 0, ""},
		{"midnight", rules{{Prefix: "a/", Cutoff: at(1)}, {Prefix: "a/x/"}}, rules{{Prefix: "a/", Cutoff: at(2)}, {Prefix: "a/x/"}}, 0, "a/* 2 [a/x/]"},
		{"a dropped exception", rules{{Prefix: "a/", Cutoff: at(1)}, {Prefix: "a/x/"}}, rules{{Prefix: "a/", Cutoff: at(1)}}, 0, "a/x/* 1 []"},
		{"a dropped rule", rules{{Prefix: "a/", Cutoff: at(1)}}, nil, 0, ""},
		{"the table's cutoff passes a rule's", rules{{Prefix: "a/", Cutoff: at(1)}}, rules{{Prefix: "a/", Cutoff: at(2)}}, 1, "* 7 []"},
	} {
		was, next := *table.Table, *table.Table
		was.Floor, was.StreamRules = floor, c.was
		next.Floor, next.StreamRules = floor+c.floorRise, c.next
		var got []string
		for _, e := range Expiries(&was, &next) {
			got = append(got, fmt.Sprint(e.Prefix, "* ", (e.Before.Unix()-at(0))/86400, e.Except))
			if e.InForce(&was) || !e.InForce(&next) {
				t.Errorf("%s: %v must be in force only after the change", c.name, e)
			}
		}
		if strings.Join(got, ", ") != c.want {
			t.Errorf("%s: %q, want %q", c.name, got, c.want)
		}
	}
}
