package survey

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/storage"
)

// oneName is a store that has the partition "web/a" while its node says that rows are left.
type oneName struct {
	*node
	undeleted bool
}

func (s *oneName) StoredNames(context.Context, uint32, []byte, []byte, int) ([][]byte, error) {
	if !s.left {
		return nil, nil
	}
	return [][]byte{[]byte("web/a")}, nil
}

func (s *oneName) NamesSpan(uint32, []byte) storage.Span { return storage.Span{} }

func (s *oneName) Undeleted(context.Context, uint32, []byte, hlc.Timestamp) (bool, error) {
	return s.undeleted, nil
}

// TestPrefixErased: the whole table is wiped, since a name may be gone before its bytes are.
func TestPrefixErased(t *testing.T) {
	n := newNodes(t)[0]
	store := &oneName{node: n}
	var wiped []storage.Span
	n.env.Names = store
	n.env.Wipe = func(_ context.Context, spans []storage.Span) error {
		wiped = spans
		return nil
	}
	d := DeletedPrefix{Table: 1, Prefix: []byte("web/"), At: hlc.FromTime(time.Unix(100, 0))}
	look := func() []Waiting {
		if len(n.lookAtPrefix(d)) == 0 {
			t.Error("erased without a check")
		}
		if _, err := n.Step(t.Context()); err != nil {
			t.Error(err)
		}
		return n.lookAtPrefix(d)
	}
	if got := look(); got[0].Why != whyHorizon {
		t.Errorf("before the horizon: %+v", got)
	}
	n.horizon = 100
	if got := look(); got[0].Why != whyRows || got[0].Missed != "" {
		t.Errorf("with deleted rows: %+v", got)
	}
	store.undeleted = true
	if got := look(); got[0].Missed != "web/a" || wiped != nil {
		t.Errorf("with rows that were not deleted: %+v, and %v are wiped", got, wiped)
	}
	n.left = false
	hasWindow := func(s storage.Span) bool { return storage.Gaps{s}.Has(record.AppendWindowPrefix(nil, d.Table, 7)) }
	if got := look(); len(got) > 0 || !slices.ContainsFunc(wiped, hasWindow) {
		t.Errorf("without a name: %+v, and %v are wiped", got, wiped)
	}
}

// tableNames is a store with partitions by table. Only "web/a" has events from before the deletion.
type tableNames struct {
	*oneName
	stored map[uint32][]string
}

func (s *tableNames) StoredNames(_ context.Context, table uint32, _, after []byte, _ int) (names [][]byte, _ error) {
	for _, name := range s.stored[table] {
		if name > string(after) {
			names = append(names, []byte(name))
		}
	}
	return names, nil
}

func (s *tableNames) Left(_ context.Context, table uint32, name []byte, _ hlc.Timestamp) (bool, []storage.Span, error) {
	return string(name) == "web/a" && slices.Contains(s.stored[table], "web/a"), nil, nil
}

// TestPrefixFollowsAMerge: a stream that the erasure has missed in a truncated table is merged into
// the present one, before the name of a newer stream. Then the truncated table is forgotten.
func TestPrefixFollowsAMerge(t *testing.T) {
	undo := schema.Undo{Now: time.Unix(50, 0), Window: time.Hour, Mergeable: true}
	cluster := kit.Cluster(t, kit.Members(3), 3)
	cluster = cluster.WithSchema(undo.Truncate("dunlin", "events")(cluster.Schema))
	old, present := uint32(schema.EventsTable), cluster.View().Builtin(schema.EventsTable).ID
	n := newNodes(t)[0]
	store := &tableNames{&oneName{n, true}, map[uint32][]string{old: {"web/a"}, present: {"web/z"}}}
	n.env.View = func() *schema.View { return cluster.View() }
	n.env.Names, n.env.Store, n.horizon = store, store, 100
	d := DeletedPrefix{Table: present, Prefix: []byte("web/"), At: hlc.FromTime(time.Unix(100, 0))}
	missesIt := func(when string) {
		n.lookAtPrefix(d)
		if _, err := n.Step(t.Context()); err != nil {
			t.Fatal(err)
		}
		if got := n.lookAtPrefix(d); len(got) == 0 || got[0].Missed != "web/a" {
			t.Errorf("%s, the erasure waits for %+v", when, got)
		}
	}
	missesIt("before the merge")
	store.stored = map[uint32][]string{present: {"web/a", "web/z"}}
	cluster = cluster.WithSchema(schema.Forget(old)(cluster.Schema))
	missesIt("after the merge")
}

// TestErasuresAreCheckedAgainAfterAMove: a node that had nothing gets a range with a stream that was
// not deleted, while the client still waits for another node.
func TestErasuresAreCheckedAgainAfterAMove(t *testing.T) {
	cluster := kit.Cluster(t, kit.Members(3), 3)
	n := newNodes(t)[0]
	n.env.View = func() *schema.View { return cluster.View() }
	n.env.Names = &oneName{n, true}
	n.horizon, n.left = 100, false
	at := hlc.FromTime(time.Unix(100, 0))
	look := func() (ofStream, ofPrefix []Waiting) {
		for range 2 {
			ofStream = n.look(t.Context(), Deleted{Table: 1, Partition: []byte("web/a"), At: at})
			ofPrefix = n.lookAtPrefix(DeletedPrefix{Table: 1, Prefix: []byte("web/"), At: at})
			if _, err := n.Step(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		return ofStream, ofPrefix
	}
	if ofStream, ofPrefix := look(); len(ofStream)+len(ofPrefix) > 0 {
		t.Fatalf("without rows, the node waits for %+v and %+v", ofStream, ofPrefix)
	}
	cluster, n.left = cluster.Move(), true
	if ofStream, ofPrefix := look(); len(ofStream) == 0 || len(ofPrefix) == 0 {
		t.Errorf("with the rows of another node, it waits for %+v and %+v", ofStream, ofPrefix)
	}
}

// TestPrefixNeedsAllMembers: the other two members do not know the requests, like those of release 0.3.
func TestPrefixNeedsAllMembers(t *testing.T) {
	n := newNodes(t)[0]
	n.env.Names = &oneName{node: n}
	if page, err := n.StoredNames(t.Context(), NameQuery{Table: 1, Prefix: []byte("web/"), Most: 10}); !errors.As(err, new(*UnaskedError)) {
		t.Errorf("listed %q, %v", page.Names, err)
	}
	if waiting, err := n.PrefixErased(t.Context(), DeletedPrefix{Table: 1, Prefix: []byte("web/"), At: 1}); len(waiting) != 3 {
		t.Errorf("waits for %+v, %v", waiting, err)
	}
}
