package antientropy

import (
	"strings"
	"testing"

	"github.com/dunlindb/dunlin/internal/kit"
)

// TestFewRowsOfManyLeaves: to find them all takes longer than a call may, though they fit one answer.
func TestFewRowsOfManyLeaves(t *testing.T) {
	for ahead := range 2 {
		bubble(t, func(cfg *Config) { cfg.CalmBytes = 16 << 10 }, func(t *testing.T, c *cluster, a, b *node) {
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
