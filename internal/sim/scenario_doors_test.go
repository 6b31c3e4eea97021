package sim

import (
	"testing"
	"testing/synctest"
	"time"
)

// TestARowWithoutAValueIsNoKey for HTTP, however CQL has made it.
func TestARowWithoutAValueIsNoKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newCQLStory(t, 3, 3, everyday)
		defer s.end()
		for _, statement := range []string{"DELETE value FROM dunlin.kv", "UPDATE dunlin.kv USING TTL 1 SET value = 0x01"} {
			s.must(Op{Kind: Put, Key: "k", Value: "v", Level: "all", Stamped: true})
			s.run("%s WHERE bucket = %s AND key = 'k'", statement, s.run("SELECT bucket FROM dunlin.kv")[0])
			time.Sleep(2 * time.Second)
			if got := s.must(Op{Kind: Get, Key: "k", Level: "all"}); got.Present {
				t.Errorf("after %s it is %q", statement, got.Value)
			}
		}
	})
}
