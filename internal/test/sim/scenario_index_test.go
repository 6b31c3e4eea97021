package sim

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/internal/frontend/cql/driver"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
	"github.com/dunlindb/dunlin/internal/node"
)

// indexStory writes random rows to ks.t, and holds indexed queries against what it has written.
type indexStory struct {
	*outage
	cql    cqlClient
	random *rand.Rand
	rows   map[string][2]int // a and b by primary key; 0 is null
	writes int
}

func newIndexStory(o *outage, options string) *indexStory {
	s := &indexStory{outage: o, cql: o.c.newCQLClient(), random: rand.New(rand.NewPCG(1, 2)), rows: map[string][2]int{}}
	s.do(0, wire.Quorum, "CREATE KEYSPACE ks WITH replication = {'class': 'NetworkTopologyStrategy', 'datacenter1': 3}")
	s.do(0, wire.Quorum, "CREATE TABLE ks.t (k int, day timestamp, c int, a int, b int, PRIMARY KEY (k, day, c)) WITH read_repair = 'NONE'"+options)
	return s
}

func (s *indexStory) createIndexes(node int) {
	s.do(node, wire.Quorum, "CREATE INDEX IF NOT EXISTS ON ks.t (a) USING 'sai'")
	s.do(node, wire.Quorum, "CREATE INDEX IF NOT EXISTS ON ks.t (b) USING 'sai'")
}

// do repeats a statement until it succeeds, since a node may just have died.
func (s *indexStory) do(node int, level wire.Consistency, statement string) (rows []string) {
	s.t.Helper()
	var err error
	for range 30 {
		if rows, err = s.cql.do(s.t.Context(), node, level, driver.Query(statement)); err == nil {
			slices.Sort(rows)
			return rows
		}
		time.Sleep(time.Second)
	}
	s.t.Fatalf("%s: %v", statement, err)
	return nil
}

// write changes one cell at a time, so that replicas that miss writes have rows that never were.
func (s *indexStory) write(node, n int) {
	var batch strings.Builder
	for range n {
		k, c, column, value := s.random.IntN(12), s.random.IntN(3), s.random.IntN(2), 1+s.random.IntN(3)
		s.writes++
		key, using := fmt.Sprint(k, " ", c), fmt.Sprint("USING TIMESTAMP ", s.writes)
		where := fmt.Sprintf("WHERE k = %d AND day = '1999-12-2%d' AND c = %[2]d", k, c)
		row := s.rows[key]
		if s.random.IntN(8) == 0 {
			row = [2]int{}
			fmt.Fprintf(&batch, "DELETE FROM ks.t %s %s; ", using, where)
		} else {
			row[column] = value
			fmt.Fprintf(&batch, "UPDATE ks.t %s SET %c = %d %s; ", using, 'a'+column, value, where)
		}
		s.rows[key] = row
	}
	s.do(node, wire.Quorum, "BEGIN UNLOGGED BATCH "+batch.String()+"APPLY BATCH")
}

// mismatch returns the first query whose rows are not those that were written; empty if there is none.
func (s *indexStory) mismatch(node int, level wire.Consistency) string {
	for _, q := range []struct {
		where string
		holds func(a, b int) bool
	}{
		{"a = 1", func(a, _ int) bool { return a == 1 }},
		{"a = 2 AND b = 2", func(a, b int) bool { return a == 2 && b == 2 }},
		{"b > 1 AND a < 3", func(a, b int) bool { return b > 1 && a > 0 && a < 3 }},
	} {
		var want []string
		for key, row := range s.rows {
			if q.holds(row[0], row[1]) {
				want = append(want, key)
			}
		}
		slices.Sort(want)
		if got := s.do(node, level, "SELECT k, c FROM ks.t WHERE "+q.where); !slices.Equal(got, want) {
			return fmt.Sprintf("%s at %s through node %d gives %q, want %q", q.where, level, node, got, want)
		}
	}
	return ""
}

func (s *indexStory) check(nodes ...int) {
	s.t.Helper()
	for _, node := range nodes {
		if wrong := s.mismatch(node, wire.Quorum); wrong != "" {
			s.t.Fatal(wrong)
		}
	}
}

// TestIndexesWhereReplicasDiffer: each replica in turn loses power and misses writes, and nothing
// repairs them. One is away while the indexes are created.
func TestIndexesWhereReplicasDiffer(t *testing.T) {
	skipIfShort(t)
	inBubble(t, func(t *testing.T) {
		s := newIndexStory(newOutage(t, 3, mechanisms{readRepair: true}), "")
		defer s.end()
		s.write(0, 60)
		for away := range 3 {
			s.c.Kill(away, true, 0)
			through := (away + 1) % 3
			s.createIndexes(through)
			s.write(through, 40)
			s.check(through)
			s.c.Start(away)
			s.awaitAlive()
			s.check(0, 1, 2)
		}
		if s.mismatch(2, wire.One) == "" || s.metric(0, "dunlin_replica_indexes_building") > 0 {
			t.Error("the replicas do not differ, or their indexes are not built")
		}
	})
}

// TestIndexesOfSealedRows drops and creates the indexes of a windowed table while its rows are
// written and sealed, and while nodes lose power. A node that is away may miss either change, or both.
func TestIndexesOfSealedRows(t *testing.T) {
	skipIfShort(t)
	inBubble(t, func(t *testing.T) {
		s := newIndexStory(newOutage(t, 3, everyday), " AND windows = {'width': '1d'}")
		defer s.end()
		s.write(0, 200)
		time.Sleep(time.Minute)
		if s.metric(0, "dunlin_storage_sealed_rows_total") == 0 {
			t.Fatal("no row is sealed")
		}
		for range 8 {
			away := s.random.IntN(3)
			through := (away + 1) % 3
			killAt := s.random.IntN(3)
			steps := []func(){
				func() { s.do(through, wire.Quorum, "DROP INDEX IF EXISTS ks.t_a_idx") },
				func() { s.createIndexes(through) },
				func() { s.check(through) },
			}
			for i, step := range steps {
				if i == killAt {
					s.c.Kill(away, true, 0)
				}
				step()
				s.write(through, 20)
			}
			s.c.Start(away)
			s.awaitAlive()
			s.check(away)
			time.Sleep(15 * time.Second)
		}
		// At a quorum one index could cover for another.
		time.Sleep(5 * time.Minute)
		for node := range 3 {
			if wrong := s.mismatch(node, wire.One); wrong != "" {
				t.Error(wrong)
			}
			if s.metric(node, "dunlin_replica_indexes_building") > 0 {
				t.Errorf("node %d has not built its indexes", node)
			}
		}
	})
}

// TestIndexesWhileANodeJoins: moved rows have their entries at the new replica.
func TestIndexesWhileANodeJoins(t *testing.T) {
	skipIfShort(t)
	inBubble(t, func(t *testing.T) {
		s := newIndexStory(newGrowingOf(t, 4, 3, everyday), "")
		defer s.end()
		s.createIndexes(0)
		s.write(0, 100)
		s.c.Enter(3)
		for began := time.Now(); s.members(0) < 4 || s.node(0).View().Ring.Change() != nil; time.Sleep(time.Second) {
			if time.Since(began) > 5*time.Minute {
				t.Fatal("the node does not join")
			}
			s.write(1, 1)
			s.check(2)
		}
		time.Sleep(time.Minute)
		if wrong := s.mismatch(3, wire.One); wrong != "" {
			t.Error(wrong)
		}
	})
}

// TestDamagedIndex: the only replica has a damaged block of entries, and loses nothing.
func TestDamagedIndex(t *testing.T) {
	skipIfShort(t)
	inBubble(t, func(t *testing.T) {
		o := newOutage(t, 1, everyday.with(func(c *node.Config) { c.ReplicationFactor = 1 }))
		defer o.end()
		cql := o.statements()
		cql("CREATE KEYSPACE ks WITH replication = {'class': 'NetworkTopologyStrategy', 'datacenter1': 1}",
			"CREATE TABLE ks.t (k int PRIMARY KEY, v blob)", "CREATE INDEX ON ks.t (v)")
		// An entry has 0xff after each zero of its term, and a row does not.
		value := func(k int) string {
			return fmt.Sprintf("0x%04x%x00%x", k, rotValue(k, 1)[200:210], rotValue(k, 1)[:230])
		}
		const rows = 300
		for k := range rows {
			cql(fmt.Sprintf("INSERT INTO ks.t (k, v) VALUES (%d, %s)", k, value(k)))
		}
		o.restart(0)
		o.c.Stop(0)
		if n, err := o.c.machines[0].disk.Rot("/data/rows", []byte(rotValue(rows/2, 1)[202:210]+"\x00\xff"), 0); err != nil || n == 0 {
			t.Fatalf("%d files are damaged, %v", n, err)
		}
		o.c.Start(0)
		for _, pause := range []time.Duration{2 * time.Minute, 0} {
			for k := 0; k < rows; k += 15 {
				if got := cql("SELECT k FROM ks.t WHERE v = " + value(k)); !slices.Equal(got, []string{fmt.Sprint(k)}) {
					t.Fatalf("the value of row %d gives %v", k, got)
				}
			}
			time.Sleep(pause)
		}
		written := o.metric(0, "dunlin_replica_index_entries_total")
		left := o.metric(0, "dunlin_replica_indexes_building") + o.metric(0, "dunlin_replica_quarantined_ranges")
		if got := cql("SELECT count(*) FROM ks.t"); written < rows || left > 0 || got[0] != fmt.Sprint(rows) {
			t.Errorf("%v entries were written again, %v indexes and ranges are not whole, and there are %v rows", written, left, got)
		}
	})
}

// TestRestoredTableHasItsIndexes restores into another cluster.
func TestRestoredTableHasItsIndexes(t *testing.T) {
	skipIfShort(t)
	inBubble(t, func(t *testing.T) {
		s := newIndexStory(newOutage(t, 3, everyday), "")
		defer s.end()
		b := newBackups(t, s.c, 1)
		defer b.end()
		s.createIndexes(0)
		s.write(0, 100)
		result, err := b.create(t.Context())
		if err == nil {
			err = b.restore(result.Manifest)
		}
		if err != nil {
			t.Fatal(err)
		}
		s.cql = b.target.c.newCQLClient()
		s.check(0)
		if built := s.do(0, wire.One, `SELECT index_name FROM system."IndexInfo"`); len(built) != 2 {
			t.Errorf("built are %v", built)
		}
	})
}
