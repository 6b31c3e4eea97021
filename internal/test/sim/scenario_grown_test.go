package sim

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/internal/frontend/cql/driver"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
)

// TestARowThatHasGrown is read at a quorum through a replica that has missed it. Beyond what nodes
// send each other the error says what to do, and that helps.
func TestARowThatHasGrown(t *testing.T) {
	skipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		s := newCQLStory(t, 2, 2, mechanisms{readRepair: true})
		defer s.end()
		s.run("CREATE TABLE ks.grown (p int PRIMARY KEY, n int, m map<int, text>)")
		grow := func(from, to int) {
			s.c.Stop(1)
			for i := from; i < to; i++ {
				s.ask(0, wire.One, fmt.Sprintf("UPDATE ks.grown SET n = %d, m[%[1]d] = '%s' WHERE p = 0", i, strings.Repeat("v", 1e6)))
				time.Sleep(100 * time.Millisecond)
			}
			s.c.Start(1)
			time.Sleep(10 * time.Second)
		}
		grow(0, 16)
		if got := s.ask(1, wire.Quorum, "SELECT m FROM ks.grown WHERE p = 0"); len(got)/1e6 != 16 {
			t.Errorf("a read has %d bytes", len(got))
		}
		grow(16, 31)
		if got := s.ask(1, wire.Quorum, "SELECT n FROM ks.grown"); got != "30" {
			t.Errorf("a scan has %s", got)
		}
		grow(31, 38)
		for _, text := range []string{"SELECT n FROM ks.grown WHERE p = 0", "SELECT n FROM ks.grown"} {
			_, err := s.cql.do(t.Context(), 1, wire.Quorum, driver.Query(text))
			if e, ok := errors.AsType[*wire.Error](err); !ok || e.Code != wire.CodeInvalid || !strings.Contains(e.Message, "largest collection") {
				t.Errorf("%s: %v", text, err)
			}
		}
		s.run("UPDATE ks.grown SET m = {} WHERE p = 0")
		if got := s.ask(1, wire.Quorum, "SELECT n FROM ks.grown WHERE p = 0"); got != "37" {
			t.Errorf("without the collection: %s", got)
		}
	})
}
