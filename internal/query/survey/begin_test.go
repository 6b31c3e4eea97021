package survey

import (
	"bytes"
	"context"
	"errors"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/storage"
)

func TestBegin(t *testing.T) {
	const second, now = 1_000_000, 1_800_000_000_000_000
	const year = 365 * 24 * 3600 * second
	nodes := newNodes(t)
	// The first node was paused, and the last one does not trust its clock.
	clocks := []hlc.Timestamp{now - 15*second, now, 0}
	stored := []storage.NewestWrite{{Partition: []byte("soon/1"), Timestamp: now + 3*second}, {Partition: []byte("far/1"), Timestamp: now + year}}
	for i, n := range nodes {
		n.env.Timestamps = &Timestamps{
			Clock: func() hlc.Timestamp { return clocks[i] }, MaxSkew: 5 * time.Second,
			Newest: func(_ context.Context, q storage.NewestRequest) (storage.NewestWrite, error) {
				for _, w := range stored {
					selected := bytes.HasPrefix(w.Partition, q.Prefix) && (len(q.Partition) == 0 || bytes.Equal(w.Partition, q.Partition))
					if i == 2 && selected && w.Timestamp > q.After {
						return w, nil
					}
				}
				return storage.NewestWrite{}, nil
			},
		}
	}
	for _, c := range []struct {
		partition, prefix string
		down              bool
		want              Beginning
		fails             any
	}{
		{want: Beginning{now, true}},
		{partition: "other", want: Beginning{now, true}},
		{prefix: "other", want: Beginning{now, true}},
		{partition: "soon/1", want: Beginning{now + 3*second, true}},
		{prefix: "soon/", want: Beginning{now + 3*second, true}},
		{partition: "far/1", fails: new(*AheadError)},
		{prefix: "far/", fails: new(*AheadError)},
		{partition: "soon/1", down: true, want: Beginning{now, false}},
		{prefix: "soon/", down: true, fails: new(*UnaskedError)},
		{down: true, fails: new(*UnsearchedError)},
	} {
		nodes[2].down = c.down
		got, err := nodes[0].Begin(t.Context(), Scope{Table: schema.EventsTable, Partition: []byte(c.partition), Prefix: []byte(c.prefix)})
		if got != c.want || (c.fails == nil) != (err == nil) || (err != nil && !errors.As(err, c.fails)) {
			t.Errorf("%+v: got %+v, %v", c, got, err)
		}
	}
	if _, err := nodes[2].Begin(t.Context(), Scope{Table: schema.EventsTable}); !errors.Is(err, ErrNoClock) {
		t.Errorf("a node without a clock has begun an erasure: %v", err)
	}
}
