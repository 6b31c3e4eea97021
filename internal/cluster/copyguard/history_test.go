package copyguard

import (
	"crypto/ed25519"
	"slices"
	"strings"
	"testing"

	"github.com/google/uuid"
	"pgregory.net/rapid"

	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/ring"
)

// life takes steps, some of them in new starts, and returns the history after each.
func life(t *rapid.T, h history, branch byte, steps int) (all []history) {
	start := uuid.UUID{branch}
	for i := range steps {
		if rapid.Bool().Draw(t, "restart") {
			start = uuid.UUID{branch, 1, byte(i)}
		}
		h = h.advanced(start)
		all = append(all, h)
	}
	return all
}

// TestHistories: a node contains every step that it has taken. A copy never contains a later step
// of the original, until it has been accepted in more starts than a history holds.
func TestHistories(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		original := life(t, nil, 1, rapid.IntRange(2, 150).Draw(t, "steps"))
		last := original[len(original)-1]
		for _, h := range original {
			if got := last.relationTo(h.head()); got != contains || len(h) > historyMax {
				t.Fatalf("%v to its own step %v: %v", last, h.head(), got)
			}
		}
		at := rapid.IntRange(0, len(original)-2).Draw(t, "copied at")
		copies := life(t, original[at], 2, rapid.IntRange(0, historyMax-1).Draw(t, "steps of the copy"))
		for _, h := range append(copies, original[at]) {
			if h.relationTo(last.head()) == contains {
				t.Fatalf("the copy %v contains %v", h, last.head())
			}
		}
		for _, h := range copies {
			if last.relationTo(h.head()) == behind {
				t.Fatalf("the original %v is behind its copy's %v", last, h.head())
			}
		}
	})
}

func TestLineageEncoding(t *testing.T) {
	key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	public := ring.Key(key.Public().(ed25519.PublicKey))
	rapid.Check(t, func(t *rapid.T) {
		all := append([]history{nil}, life(t, nil, 1, rapid.IntRange(0, 100).Draw(t, "steps"))...)
		h := all[len(all)-1]
		text := sign(h, key).encode()
		got, err := decodeLineage(text)
		if err != nil || !slices.Equal(got.history, h) || !got.mark().signedBy(public) {
			t.Fatalf("%v became %v: %v", h, got.history, err)
		}
		if _, err := decodeLineage(text[:len(text)-rapid.IntRange(1, 31).Draw(t, "cut")]); err == nil {
			t.Fatal("a lineage that is cut was read")
		}
		forged := got.mark()
		forged.Number++
		if forged.signedBy(public) {
			t.Fatal("a step that was never taken has a signature")
		}
	})
}

func TestLongestHistoryFitsInAHello(t *testing.T) {
	long := strings.Repeat("x", 255)
	h := wire.Hello{
		ClusterName: long,
		Addresses:   ring.Addresses{Internode: long, Gossip: long, HTTP: long, Admin: long, CQL: long},
		Lineage:     lineage{history: make(history, historyMax)}.encode(),
		Refused:     &wire.ControlError{Kind: kindCopy, Text: strings.Repeat("x", wire.DetailMax)},
	}
	if _, err := h.Encode(); err != nil {
		t.Error(err)
	}
}
