package survey

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/hlc"
	"github.com/dunlindb/dunlin/record"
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
	var wiped storage.Gaps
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
	if got := look(); len(got) > 0 || !wiped.Has(record.AppendWindowPrefix(nil, d.Table, 7)) {
		t.Errorf("without a name: %+v, and %v are wiped", got, wiped)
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
