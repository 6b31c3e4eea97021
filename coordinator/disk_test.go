package coordinator

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/storage"
)

// TestFullDiskIsNamed, with its node, whatever the replica's release and whatever the others say.
func TestFullDiskIsNamed(t *testing.T) {
	for release, refusal := range map[string]wire.Verdict{
		"this":                     wire.VerdictFor(wire.Failed, &storage.DiskFullError{Dir: "/data"}),
		"that rewords the message": {Reason: wire.ReasonDiskFull, Detail: "out of space"},
	} {
		refusal.Code = wire.Failed
		synctest.Test(t, func(t *testing.T) {
			cl := newCluster(t, 3, 3, nil)
			cl.nodes[1].behave(func(n *node) { n.refuses = &refusal })
			cl.nodes[2].behave(func(n *node) {
				n.refuses = &wire.Verdict{Code: wire.Failed, Detail: "something else"}
				n.delay = time.Millisecond
			})
			res, err := cl.nodes[0].write(t, WriteOptions{}, func(w *Write) { put(t, w, "p", 1, "v") })
			err = errors.Join(err, resErr(res))
			e, ok := errors.AsType[*quorum.UnavailableError](err)
			if !ok || !e.DiskFull || !e.Sent || !strings.Contains(e.Error(), "node "+cl.nodes[1].id.String()+": "+refusal.Detail) {
				t.Errorf("a replica of release %s: %v", release, err)
			}
			time.Sleep(time.Minute)
		})
	}
}

// TestFullDiskOfTheBatchLogIsNamed: CQL reports a full disk, in place of a timeout, by LogError.DiskFull.
func TestFullDiskOfTheBatchLogIsNamed(t *testing.T) {
	for name, c := range map[string]struct {
		refusal wire.Verdict
		full    bool
	}{
		"by its reason":   {wire.Verdict{Code: wire.Failed, Reason: wire.ReasonDiskFull, Detail: "out of space"}, true},
		"another failure": {wire.Verdict{Code: wire.Failed, Detail: "the hint store has failed"}, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			cl := newCluster(t, 3, 3, nil)
			for _, n := range cl.nodes {
				n.behave(func(n *node) { n.refuses = &c.refusal })
			}
			coordinator := cl.nodes[0].coordinator
			w, err := begin(coordinator, WriteOptions{}, twoTables...)
			if err != nil {
				t.Fatal(err)
			}
			_, err = coordinator.CommitLogged(t.Context(), w)
			if e, ok := errors.AsType[*LogError](err); !ok || e.DiskFull != c.full {
				t.Errorf("%s: got %#v, want a LogError whose DiskFull is %t", name, err, c.full)
			}
			time.Sleep(time.Minute)
		})
	}
}
