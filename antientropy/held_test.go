package antientropy

import (
	"strings"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/antientropy/internal/message"
	"github.com/dunlindb/dunlin/coordinator/pace"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/test/kit"
)

// fill writes rows of a size to the partition p.
func (n *node) fill(t *testing.T, rows, size int) {
	value := strings.Repeat("v", size)
	for i := range rows {
		n.apply(t, kit.Rows.Entry("p", i, 1, value))
	}
}

// grow adds elements of a megabyte to one row of the partition p.
func (n *node) grow(t *testing.T, from, to byte) {
	for i := from; i < to; i++ {
		row := record.Row{Cells: []record.Cell{{Column: 3, Path: []byte{i}, Timestamp: 1, Value: make([]byte, 1e6)}}}
		n.apply(t, record.AppendEntry(nil, kit.Rows.Key("p", 2), row.Append(nil)))
	}
}

// TestAnswersAreNotHeldTooLong: to pay for one answer would take longer than its call may, in every session.
func TestAnswersAreNotHeldTooLong(t *testing.T) {
	long(t)
	usual := DefaultConfig()
	for name, s := range map[string]struct {
		background, urgent int // the second node joins if urgent is set, at the least pace
		write              func(t *testing.T, a, b *node)
	}{
		"many rows are compared": {background: usual.BackgroundBytes / 32, write: func(t *testing.T, a, b *node) {
			a.fill(t, 2700, 1<<10)
			b.fill(t, 2699, 1<<10)
		}},
		"a page at a small rate": {background: 4 << 10, write: func(t *testing.T, a, _ *node) { a.fill(t, 2000, 1<<10) }},
		"a large row is offered": {background: usual.BackgroundBytes, write: func(t *testing.T, _, b *node) { b.grow(t, 0, 13) }},
		"a join at a small rate": {background: usual.BackgroundBytes, urgent: 64 << 10, write: func(t *testing.T, a, _ *node) { a.fill(t, 2000, 1<<10) }},
		"a joiner has one cell more": {background: usual.BackgroundBytes, urgent: usual.UrgentBytes, write: func(t *testing.T, a, b *node) {
			a.grow(t, 0, 15)
			b.grow(t, 15, 16)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(cfg *Config) { cfg.BackgroundBytes, cfg.UrgentBytes = s.background, max(s.urgent, 1) }, func(t *testing.T, c *cluster, a, b *node) {
				if s.urgent > 0 {
					c.secondJoins(t)
				}
				for _, n := range c.nodes {
					n.ae.cfg.PieceTime = 0 // pieces are short, as where reading takes time
					n.ae.throttle.pace = func() float64 { return pace.DefaultConfig().Least }
				}
				s.write(t, a, b)
				var err error
				for range 3 {
					of := shared{b.view.Ring.PlacementName(0), rangeOf("p")}
					if err = b.ae.converge(t.Context(), b.view, task{peer: &peer{id: a.id}, of: of, urgent: s.urgent > 0}); err == nil {
						if a.shows(t, kit.Rows, "p") != b.shows(t, kit.Rows, "p") {
							t.Error("the two differ")
						}
						return
					}
					time.Sleep(time.Hour) // no debt is left
				}
				t.Errorf("the third session: %v", err)
			})
		})
	}
}

// TestLargeOfferOverASlowLine: each piece of a row fits a call, but not all of them together.
func TestLargeOfferOverASlowLine(t *testing.T) {
	long(t)
	bubble(t, nil, func(t *testing.T, c *cluster, a, b *node) {
		c.secondJoins(t)
		a.grow(t, 0, 15)
		b.grow(t, 15, 16)
		c.intercept = func(_, _ int, kind string, _ []byte) error {
			if kind == message.Piece {
				time.Sleep(4 * time.Second)
			}
			return nil
		}
		if err := b.session(t, a); err != nil {
			t.Error(err)
		}
	})
}
