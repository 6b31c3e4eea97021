package coordinator

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring/token"
)

// names lists the test table page by page.
func (n *node) names(t *testing.T, cl *cluster, page int, prefix string) (all []string, err error) {
	t.Helper()
	req := &ListRequest{Table: cl.current().Table(kit.Rows.ID), MaxRows: page, Prefix: []byte(prefix), Timeout: time.Second}
	for more := true; more; {
		result, err := n.coordinator.List(t.Context(), req)
		if err != nil {
			return all, err
		}
		if len(result.Partitions) > page {
			t.Fatalf("%d names in a page of %d", len(result.Partitions), page)
		}
		for _, p := range result.Partitions {
			all = append(all, string(p.Name))
		}
		req.After, more = result.Next, result.Next != nil
	}
	return all, nil
}

// TestListPages: nodes that are dead, hang or refuse do not keep names from the list, as long as
// others have their ranges.
func TestListPages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cl := newCluster(t, 5, 3, nil)
		n := cl.nodes[0]
		var want []string
		res, err := n.write(t, WriteOptions{Level: quorum.All}, func(w *Write) {
			for i := range 300 {
				want = append(want, fmt.Sprintf("p%03d", i))
				put(t, w, want[i], 1, "v")
			}
		})
		if err = errors.Join(err, resErr(res)); err != nil {
			t.Fatal(err)
		}
		check := func(when string) {
			t.Helper()
			for _, page := range []int{1000, 300, 50, 7} {
				if got, err := n.names(t, cl, page, ""); err != nil || !slices.Equal(got, want) {
					t.Errorf("%s, pages of %d: %d names, %v", when, page, len(got), err)
				}
			}
			if got, err := n.names(t, cl, 7, "p12"); err != nil || !slices.Equal(got, want[120:130]) {
				t.Errorf("%s, with a prefix: %q, %v", when, got, err)
			}
		}
		check("all are well")
		cl.nodes[2].behave(func(n *node) { n.hangs = true })
		cl.nodes[3].behave(func(n *node) { n.refuses = &wire.Verdict{Code: wire.Failed} })
		check("one hangs and one refuses")
		cl.nodes[1].behave(func(n *node) { n.dead = true })
		var unavailable *quorum.UnavailableError
		var timeout *quorum.TimeoutError
		if _, err := n.names(t, cl, 300, ""); !errors.As(err, &unavailable) && !errors.As(err, &timeout) {
			t.Errorf("without the replicas of some ranges: %v", err)
		}
		for _, other := range cl.nodes[1:4] {
			other.behave(func(n *node) { n.dead, n.hangs, n.refuses = false, false, nil })
		}
		cl.nodes[0].behave(func(n *node) { n.unread = token.AllRanges() })
		check("one cannot read")
		for _, other := range cl.nodes {
			other.behave(func(n *node) { n.unread = token.AllRanges() })
		}
		check("none can read")
	})
}

// TestListAtQuorum: a replica that has missed a partition does not keep it from the list.
func TestListAtQuorum(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cl := newCluster(t, 3, 3, nil)
		behind := cl.nodes[0]
		behind.behave(func(n *node) { n.refuses = &wire.Verdict{Code: wire.Failed} })
		res, err := cl.nodes[1].write(t, WriteOptions{}, func(w *Write) { put(t, w, "missed", 1, "v") })
		if err = errors.Join(err, resErr(res)); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		behind.behave(func(n *node) { n.refuses = nil })
		list := func(level quorum.Level) (names int, err error) {
			result, err := behind.coordinator.List(t.Context(), &ListRequest{Table: cl.current().Table(kit.Rows.ID), Level: &level, Timeout: time.Second})
			if err != nil {
				return 0, err
			}
			return len(result.Partitions), nil
		}
		if names, err := list(quorum.One); names != 0 || err != nil {
			t.Fatalf("the replica that is behind lists %d names, %v", names, err)
		}
		cl.nodes[1].behave(func(n *node) { n.hangs = true })
		if names, err := list(quorum.Quorum); names != 1 || err != nil {
			t.Errorf("a quorum lists %d names, %v", names, err)
		}
		if _, err := list(quorum.All); !errors.As(err, new(*quorum.TimeoutError)) {
			t.Errorf("all replicas, of which one hangs: %v", err)
		}
		cl.nodes[1].behave(func(n *node) { n.hangs, n.dead = false, true })
		cl.nodes[2].behave(func(n *node) { n.unread = token.AllRanges() })
		if _, err := list(quorum.Quorum); !errors.As(err, new(*quorum.UnavailableError)) {
			t.Errorf("with one replica dead and one unreadable: %v", err)
		}
	})
}
