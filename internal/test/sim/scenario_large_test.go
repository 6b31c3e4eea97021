package sim

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/internal/frontend/cql/driver"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
)

// grow adds elements of a megabyte to a list, one by one.
func (s *cqlStory) grow(table string, elements int) {
	for range elements {
		r := driver.Query(fmt.Sprintf("UPDATE ks.%s SET l = l + [?] WHERE p = 1", table), make([]byte, 1e6))
		if _, err := s.cql.do(s.t.Context(), 0, wire.One, r); err != nil {
			s.t.Fatal(err)
		}
	}
}

// TestReadsRepairRowsThatOutgrowWrites, and so do scans.
func TestReadsRepairRowsThatOutgrowWrites(t *testing.T) {
	skipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		s := newCQLStory(t, 2, 2, mechanisms{})
		defer s.end()
		s.run("CREATE TABLE ks.t (p int PRIMARY KEY, l list<blob>)")
		s.run("CREATE TABLE ks.u (p int, c int, l list<blob> STATIC, PRIMARY KEY (p, c))")
		s.c.Kill(1, true, 0)
		time.Sleep(5 * time.Second)
		s.grow("t", 5)
		s.grow("u", 5)
		s.c.Start(1)
		time.Sleep(10 * time.Second)
		for table, where := range map[string]string{"t": " WHERE p = 1", "u": ""} {
			stored := func() int {
				v := s.node(0).View().TableNamed("ks", table)
				_, cells := s.onDisk(v, 1)
				return cells[v.ColumnNamed("l").ID]
			}
			before := stored()
			if got := s.ask(0, wire.All, "SELECT collection_count(l) FROM ks."+table+where); got != "5" || before != 0 || stored() != 5 {
				t.Errorf("%s has %s elements; at the second replica %d, and then %d", table, got, before, stored())
			}
		}
	})
}
