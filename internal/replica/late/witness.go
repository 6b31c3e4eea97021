package late

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/panics"
)

// Call is the kind of the control call that asks a replica about events. Its body is the keys of
// notes of one table, each after its length, and followed by the timestamp of the write that the caller
// shows. The response has a testimony for each.
const Call = "late.witness"

const callTimeout = 5 * time.Second

// testimony is what a replica knows of an event's ingest time.
type testimony = byte

const (
	unknown  testimony = iota // it has not responded, or may have lost the event to damage
	missed                    // it lacks the event, or has a note
	received                  // it has the event without a note, or with a later ingest time
)

// Respond answers a Call.
func (r *Resolver) Respond(ctx context.Context, body []byte) (response []byte, err error) {
	panics.Recoverable(func() { response, err = r.respond(ctx, body) }) // it only reads
	return response, err
}

func (r *Resolver) respond(ctx context.Context, body []byte) ([]byte, error) {
	var notes []note
	var written []int64
	for d := (wire.Decoder{B: body}); len(d.B) > 0; {
		n, err := parseNote(d.Bytes())
		written = append(written, int64(d.Uint64()))
		if err != nil || d.Bad || len(notes) == pageNotes || (len(notes) > 0 && n.table != notes[0].table) {
			return nil, errors.New("late: the request is malformed")
		}
		notes = append(notes, n)
	}
	said := slices.Repeat([]testimony{missed}, len(notes))
	lacking := make([]bool, len(notes))
	err := eachRow(ctx, r.env.Notes.Engine, notes, func(i int, _ []byte, row *record.Row) bool {
		lacking[i] = lacking[i] || !hasReceived(row, written[i], notes[i].ingested)
		said[i] = received
		return true
	})
	if err == nil {
		err = r.env.Notes.awaitStaged(ctx) // a row may be readable a moment before its note
	}
	for i := 0; i < len(notes) && err == nil; i++ {
		var noted bool
		noted, err = r.env.Notes.has(&notes[i])
		if noted || lacking[i] {
			said[i] = missed
		}
		if r.env.InQuarantine(notes[i].token.Range()) {
			said[i] = unknown
		}
	}
	if err != nil {
		return nil, fmt.Errorf("late: look up events: %w", err)
	}
	return said, nil
}

// shownWrites returns for each note the timestamp of the write that this replica shows. If it cannot
// be read, that is one which no witness has.
func (r *Resolver) shownWrites(ctx context.Context, notes []note) []int64 {
	written := slices.Repeat([]int64{math.MinInt64}, len(notes))
	err := eachRow(ctx, r.env.Notes.Engine, notes, func(i int, _ []byte, row *record.Row) bool {
		written[i] = max(written[i], row.Liveness.Timestamp)
		return true
	})
	if err != nil {
		return slices.Repeat([]int64{math.MaxInt64}, len(notes))
	}
	return written
}

// ask returns the testimonies on some notes, by replica and note. This node's are missed.
func (r *Resolver) ask(ctx context.Context, v *schema.View, replicas []uint16, notes []note) [][]testimony {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	var body []byte
	for i, written := range r.shownWrites(ctx, notes) {
		body = binary.BigEndian.AppendUint64(wire.AppendBytes(body, notes[i].key()), uint64(written))
	}
	said := make([][]testimony, len(replicas))
	var asking sync.WaitGroup
	for i, member := range replicas {
		said[i] = make([]testimony, len(notes))
		switch id := v.Ring.Member(member).ID; {
		case id == r.env.Notes.Self:
			said[i] = slices.Repeat([]testimony{missed}, len(notes))
		case r.env.Alive(id):
			asking.Go(func() {
				if response, err := r.env.Ask(ctx, id, Call, body); err == nil && len(response) == len(notes) {
					said[i] = response
				}
			})
		}
	}
	asking.Wait()
	return said
}
