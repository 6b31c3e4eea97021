package antientropy

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/antientropy/internal/message"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/test/kit"
)

// TestFewRowsOfManyLeaves: to find them all takes longer than a call may, though they fit one answer.
func TestFewRowsOfManyLeaves(t *testing.T) {
	for ahead := range 2 {
		bubble(t, func(cfg *Config) { cfg.BackgroundBytes = 16 << 10 }, func(t *testing.T, c *cluster, a, b *node) {
			for day := range 40 {
				for _, n := range c.nodes {
					n.apply(t, kit.Days.Entry("p", 1+day, 1, strings.Repeat("v", 8<<10)))
				}
				c.nodes[ahead].apply(t, kit.Days.Entry(inOneRange(1)[0], 1+day, 1, "v"))
			}
			if err := a.session(t, b); err != nil {
				t.Errorf("node %d is ahead: %v", ahead, err)
			}
			c.checkEqual(t)
		})
	}
}

// TestPartitionSlowerThanTheFence: its first rows would be refused, in every session, if they waited
// for its last ones.
func TestPartitionSlowerThanTheFence(t *testing.T) {
	for way := range 2 {
		bubble(t, smallPages, func(t *testing.T, c *cluster, a, b *node) {
			behind, ahead := c.nodes[way], c.nodes[1-way]
			for i, row := range mutation(kit.Rows, "p", 1, false, 700, 1) {
				if ahead.apply(t, row); i%6 != 0 {
					behind.apply(t, row)
				}
			}
			c.intercept = func(_, _ int, kind string, _ []byte) error {
				if kind != message.Rows {
					return nil
				}
				time.Sleep(c.cfg.CallTimeout / 2)
				return behind.Fence.Raise(t.Context(), hlc.FromTime(time.Now().Add(-c.cfg.Purge.Lag)))
			}
			if err := a.session(t, b); err != nil {
				t.Errorf("way %d: %v", way, err)
			}
			c.checkEqual(t)
		})
	}
}

// TestSessionsThatBreakOff: the line never holds until all of a range is compared. Each session
// still mends some leaves, which the next one need not read.
func TestSessionsThatBreakOff(t *testing.T) {
	bubble(t, smallPages, func(t *testing.T, c *cluster, a, b *node) {
		for _, p := range inOneRange(24) {
			a.apply(t, mutation(kit.Rows, p, 1, false, 50, 1)...)
			b.apply(t, mutation(kit.Rows, p, 1, false, 51, 1)...)
		}
		c.intercept = func(_, _ int, kind string, _ []byte) error {
			if kind != message.Compare {
				return nil
			}
			if time.Sleep(time.Second); time.Now().Second() == 0 {
				return errors.New("the line is cut")
			}
			return nil
		}
		c.run(t, 20*time.Minute)
		c.checkEqual(t)
	})
}
