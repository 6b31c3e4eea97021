package antientropy

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/cas"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

// move is a partition whose range goes from one of three replicas to a node that joins.
type move struct {
	*cluster
	partition string
	id        token.RangeID
	key       []byte // of its Paxos state

	source, stays, gains *node
}

// newClusterOf has an empty node for each member of a catalog.
func newClusterOf(t *testing.T, catalog kit.Catalog) *cluster {
	c := newCluster(t, len(catalog.Layout.Members), nil)
	c.catalog = catalog
	v := catalog.View()
	for _, n := range c.nodes {
		n.close(t)
		n.view, n.fs = v, vfs.NewMem()
		c.open(t, n)
	}
	return c
}

func newMove(t *testing.T) *move {
	c := newClusterOf(t, kit.Cluster(t, kit.Members(3), 3, kit.Rows).Announce(ring.Plan{Join: []ring.Member{kit.Member(4)}}).Advance())
	v := c.nodes[0].view
	nodeOf := func(member uint16) *node {
		return c.nodes[slices.IndexFunc(c.nodes, func(n *node) bool { return n.id == v.Ring.Member(member).ID })]
	}
	transfers := v.Ring.Transfers(0)
	for i := 0; ; i++ {
		partition := fmt.Sprint("p", i)
		tok := token.Of([]byte(partition))
		at := slices.IndexFunc(transfers, func(x ring.Transfer) bool { return x.Range == tok.Range() })
		if at < 0 {
			continue
		}
		x := transfers[at]
		return &move{
			cluster: c, partition: partition, id: x.Range, key: cas.Key(kit.Rows.ID, tok, []byte(partition)),
			source: nodeOf(x.Lost[0]), stays: nodeOf(x.Rest[0]), gains: nodeOf(x.Gained[0]),
		}
	}
}

func (m *move) cutOff(n *node) {
	m.intercept = func(from, to int, _ string, _ []byte) error {
		if from == n.number || to == n.number {
			return refusal(reasonFailed, "it is cut off")
		}
		return nil
	}
}

// loseBlock has the source store a vote, drop it as damaged, and end the gap without it.
func (m *move) loseBlock(t *testing.T, vote []byte) {
	t.Helper()
	m.source.apply(t, vote)
	leaf, _ := record.LeafOf(m.key)
	g := storage.Gap{ID: 1, Stage: storage.Dropping, Ranges: []token.RangeID{m.id}}
	g.Lower, g.Upper = leaf.Bounds()
	if _, err := m.source.Quarantine.Drop(t.Context(), g); err != nil {
		t.Fatal(err)
	}
	if err := m.source.Quarantine.Filled(m.source.Quarantine.All()[0]); err != nil {
		t.Fatal(err)
	}
}

// loseLog has the source store a vote, and start again without the log that has it.
func (m *move) loseLog(t *testing.T, vote []byte) {
	t.Helper()
	n := m.source
	n.close(t)
	m.open(t, n)
	n.apply(t, vote)
	n.close(t)
	dir := n.fs.PathJoin(kit.Store().Dir, "rows")
	names, err := n.fs.List(dir)
	if err != nil {
		t.Fatal(err)
	}
	logs := slices.DeleteFunc(names, func(name string) bool { return !strings.HasSuffix(name, ".log") })
	for _, name := range []string{slices.Max(logs), "STOPPED"} { // with the mark of a clean stop, the store would not open
		if err := n.fs.Remove(n.fs.PathJoin(dir, name)); err != nil {
			t.Fatal(err)
		}
	}
	m.open(t, n)
}

// Two of three replicas have voted. One forgets it, and is to hand the range over while it cannot
// reach the other. The new replica would form a quorum with the third.
func TestNonvotingRangeIsNotHandedOver(t *testing.T) {
	for name, lose := range map[string]func(*move, *testing.T, []byte){"block": (*move).loseBlock, "log": (*move).loseLog} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { handOver(t, lose) })
		})
	}
}

func handOver(t *testing.T, lose func(m *move, t *testing.T, vote []byte)) {
	m := newMove(t)
	vote := record.AppendEntry(nil, m.key, cas.Promise(hlc.FromTime(time.Now())))
	m.stays.apply(t, vote)
	lose(m, t, vote)
	m.cutOff(m.stays)
	complete := func() bool { return !m.gains.verified(m.id, m.source.number).IsZero() }
	resume := func() {
		verified := func(id token.RangeID, after time.Time) bool {
			return m.source.ae.VerifiedByAll(m.source.view, id, after)
		}
		if err := m.source.ResumeVoting(verified); err != nil {
			t.Fatal(err)
		}
	}

	// Equal roots would verify the range, then equal sums, then a session.
	stop := m.start(t)
	time.Sleep(30 * time.Second)
	if complete() {
		t.Error("an idle range is complete without the vote")
	}
	for row := range 30 {
		entry := kit.Rows.Entry(m.partition, row, 1, "v")
		m.source.apply(t, entry)
		m.gains.apply(t, entry)
		time.Sleep(time.Second)
		resume()
	}
	stop()
	if complete() {
		t.Fatal("a range that is being written is complete without the vote")
	}

	// The new replica hears of the vote only through the source, which cannot verify the range with it.
	m.intercept = func(from, to int, _ string, _ []byte) error {
		if from != m.source.number && to != m.source.number {
			return refusal(reasonFailed, "it is cut off")
		}
		return nil
	}
	m.source.close(t)
	m.open(t, m.source) // it forgets what it has verified
	m.until(t, 5*time.Minute, func() bool {
		resume()
		return complete()
	})
	if state, err := m.gains.engine.Get(m.key); state == nil {
		t.Errorf("the range is complete without the vote: %v", err)
	}
}

// Two keyspaces move in opposite directions between two nodes, neither of which votes.
func TestNonvotingNodesSwapARange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		members := kit.Members(2)
		members[1].Datacenter = "west"
		moves := func(from, to ring.Member) ring.Placement {
			p := schema.Builtin(1, from.Datacenter).Keyspaces[0].Replication
			p.Next = &schema.Builtin(1, to.Datacenter).Keyspaces[0].Replication
			return p
		}
		other := kit.Days
		other.Keyspace = "other"
		catalog := kit.Cluster(t, members, 1, kit.Rows).Announce(ring.Plan{})
		catalog.Schema.Keyspaces[0].Replication = moves(members[0], members[1])
		catalog.Schema.Keyspaces = append(catalog.Schema.Keyspaces, schema.Keyspace{Name: other.Keyspace, Replication: moves(members[1], members[0])})
		catalog.Schema.Tables = append(catalog.Schema.Tables, &other.Table)
		c := newClusterOf(t, catalog.Advance())

		tok := token.Of([]byte("p"))
		for _, n := range c.nodes {
			m := &move{cluster: c, source: n}
			m.loseLog(t, record.AppendEntry(nil, cas.Key(kit.Rows.ID, tok, []byte("p")), cas.Promise(hlc.FromTime(time.Now()))))
		}
		c.until(t, 2*time.Minute, func() bool {
			return !slices.ContainsFunc(c.nodes, func(n *node) bool { return !n.ae.VerifiedByAll(n.view, tok.Range(), time.Time{}) })
		})
	})
}

// A change that has flipped cannot be aborted. It must end without the replica that the operator has given up.
func TestNonvotingSourceDoesNotWaitForAGivenUpReplica(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMove(t)
		flipped := m.catalog.Advance()
		v := flipped.WithLayout(flipped.Layout.GiveUp(m.stays.id)).View()
		for _, n := range m.nodes {
			n.close(t)
			n.view = v
			m.open(t, n)
		}
		m.loseLog(t, record.AppendEntry(nil, m.key, cas.Promise(hlc.FromTime(time.Now()))))
		m.cutOff(m.stays)
		m.until(t, 2*time.Minute, func() bool { return !m.gains.verified(m.id, m.source.number).IsZero() })
		if m.source.ae.VerifiedByAll(v, m.id, time.Time{}) {
			t.Error("the source may vote, though a replica that may come back has not verified the range")
		}
	})
}
