package coordinator

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring/token"
)

// countingBuilder counts how often rows are packed.
type countingBuilder struct {
	BlockBuilder
	builds int
}

func (b *countingBuilder) Build(view *schema.View, entries []byte) wire.Packing {
	b.builds++
	return b.BlockBuilder.Build(view, entries)
}

func TestAWriteIsPackedAgainOnlyForANewIngestTime(t *testing.T) {
	for name, c := range map[string]struct {
		waits   time.Duration
		earlier hlc.Timestamp // the earlier write's ingest time, from this one's first
		moves   hlc.Timestamp // the ingest time, unless that has become old
		builds  int
	}{
		"the earlier write has kept its time": {waits: 10 * time.Millisecond, earlier: -1, builds: 1},
		"the earlier write has moved":         {waits: 10 * time.Millisecond, earlier: 5000, moves: 5001, builds: 2},
		"the write has aged in the queue":     {waits: 300 * time.Millisecond, earlier: -1, builds: 1},
		"the wait exceeds the timeout":        {waits: time.Minute, earlier: -1, builds: 2},
	} {
		synctest.Test(t, func(t *testing.T) {
			p, coordinator := packingTap(t, 3)
			builder := &countingBuilder{BlockBuilder: coordinator.env.Blocks}
			coordinator.env.Blocks = builder
			w, err := begin(coordinator, WriteOptions{Level: quorum.All}, denseEvents(200)...)
			if err != nil {
				t.Fatal(err)
			}
			defer w.Release()
			first := w.Place()
			w.Pack()
			time.Sleep(c.waits)
			w.Follow(first + c.earlier)
			w.KeepPlace()
			result, err := coordinator.Commit(t.Context(), w)
			if err != nil || result.Err() != nil || builder.builds != c.builds {
				t.Fatalf("%s: %d builds, %v, %v", name, builder.builds, err, resErr(result))
			}
			want := first + c.moves
			if c.waits == time.Minute {
				want = hlc.FromTime(time.Now())
			}
			for _, g := range p.seen {
				entries, packed := unpack(t, g.Group)
				if g.Place != want || packed != 200 {
					t.Errorf("%s: a group with %d packed rows has the ingest time %d, want %d", name, packed, g.Place, want)
				}
				_, fragment, _, _ := record.NextEntry([]byte(entries[0]))
				if got := record.Latest(fragment); c.builds > 1 && got != int64(want) {
					t.Errorf("%s: its block has the ingest time %d, want %d", name, got, want)
				}
			}
		})
	}
}

// The next write of a sequence must follow the second round, since a tombstone has hidden the first.
func TestASecondRoundMovesTheIngestTime(t *testing.T) {
	n := newReplicas(t, 3, 3, nil).nodes[0]
	ahead := hlc.FromTime(time.Now().Add(4 * time.Second))
	for _, opts := range []WriteOptions{{Level: quorum.All, Timestamp: ahead}, orderedQuorum} {
		w, err := n.coordinator.NewWrite(t.Context(), opts)
		if err != nil {
			t.Fatal(err)
		}
		event := kit.Event{Stream: "s", Timestamp: int64(w.Timestamp()), Data: "1"}
		key, fragment, _, _ := record.NextEntry(event.Entries(1)[0])
		if _, err := w.Add(w.View().Table(schema.EventsTable), token.Of([]byte("s")), key, fragment); err != nil {
			t.Fatal(err)
		}
		first := w.Place()
		result, err := n.coordinator.Commit(t.Context(), w)
		if err != nil || result.Err() != nil {
			t.Fatal(err, resErr(result))
		}
		if opts.Ordered && (result.Timestamp(0) <= ahead || w.Place() <= first) {
			t.Errorf("the write has the timestamp %d, and its ingest time has gone from %d to %d", result.Timestamp(0), first, w.Place())
		}
		w.Release()
	}
}
