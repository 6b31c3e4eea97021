package soak

import (
	"bytes"
	"fmt"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/bench/eventgen"
)

const (
	streamsPerWriter = 16
	microsPerSecond  = 1_000_000
)

// plan determines every event of a run. Its functions are part of the ledger's format.
//
// Events have numbers from 0, in the order of their times. Consecutive events form a batch, and the
// batches go round the writers and the streams. With 2 writers, 32 streams and batches of 10, event
// 335 is in batch 33, which writer 1 appends to stream 1. The event's position in that stream is 15.
type plan struct {
	Load
	Seed  uint64    `json:"seed"`
	Start time.Time `json:"start"` // a whole second
}

func (p *plan) id() string     { return fmt.Sprintf("%012x", p.Seed&(1<<48-1)) }
func (p *plan) prefix() string { return "soak/" + p.id() + "/" }

// name is that of the run's consumer group, and of its bucket.
func (p *plan) name() string { return "soak-" + p.id() }

func (p *plan) streams() int64 { return p.Clients * streamsPerWriter }
func (p *plan) batches() int64 { return ceilDiv(p.Rate*int64(p.Duration/time.Second), p.Batch) }
func (p *plan) events() int64  { return p.batches() * p.Batch }

func (p *plan) streamName(stream int64) string {
	return string(eventgen.AppendStreamName([]byte(p.prefix()), int(stream)))
}

// locate returns an event's stream, and its position there.
func (p *plan) locate(n int64) (stream, position int64) {
	batch := n / p.Batch
	return batch % p.streams(), batch/p.streams()*p.Batch + n%p.Batch
}

// number is the inverse of locate.
func (p *plan) number(stream, position int64) int64 {
	return (position/p.Batch*p.streams()+stream)*p.Batch + position%p.Batch
}

// below counts a stream's events whose numbers are below n.
func (p *plan) below(stream, n int64) int64 {
	round := p.streams() * p.Batch
	return n/round*p.Batch + min(max(n%round-stream*p.Batch, 0), p.Batch)
}

// offset is the time from Start to an event. A metric query covers (from, to], so the added
// microsecond gives each of its seconds exactly the events from second × Rate on.
func (p *plan) offset(n int64) time.Duration {
	micros := n/p.Rate*microsPerSecond + n%p.Rate*microsPerSecond/p.Rate
	return time.Duration(micros+1) * time.Microsecond
}

// firstAt is the number of the first event whose time is not before t.
func (p *plan) firstAt(t time.Time) int64 {
	micros := max(t.Sub(p.Start).Microseconds()-1, 0)
	return micros/microsPerSecond*p.Rate + ceilDiv(micros%microsPerSecond*p.Rate, microsPerSecond)
}

func (p *plan) eventID(n int64) event.ID {
	return event.LineID(p.Start.Add(p.offset(n)), uint32(n), uint32(p.Seed))
}

func (p *plan) event(n int64) client.Event {
	stream, _ := p.locate(n)
	data, kind := eventgen.Logs{Seed: p.Seed}.AppendDataIn(make([]byte, 0, 256), n, int(stream))
	return client.Event{Stream: p.streamName(stream), ID: p.eventID(n).String(), Type: kind, Data: data}
}

// identify finds the number of an event that was read. The defect is unexpected if the plan has no
// such id in that stream, and then the number means nothing.
func (p *plan) identify(got *client.Event) (int64, defect) {
	id, err := event.ParseID(got.ID)
	if err != nil {
		return 0, unexpected
	}
	n := p.firstAt(id.Time())
	if n >= p.events() {
		return 0, unexpected
	}
	switch want := p.event(n); {
	case got.ID != want.ID || got.Stream != want.Stream:
		return 0, unexpected
	case got.Type != want.Type || !bytes.Equal(got.Data, want.Data):
		return n, altered
	}
	return n, intact
}

func ceilDiv(a, b int64) int64 { return (a + b - 1) / b }
