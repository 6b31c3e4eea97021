//go:build linux

package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/dunlindb/dunlin/antientropy/tree"
	"github.com/dunlindb/dunlin/coordinator/rows"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

// checkSums opens a copy of a stopped node's directory with this version's storage engine. The sums
// that the release has stored with its sealed runs must stand in for the rows, and equal their hash.
// No response of a node would show a lost or wrong sum: anti-entropy reads the rows then.
func (r *releaseCluster) checkSums(where string, stopped *node) {
	if r.level() < release04 {
		return
	}
	cfg := storage.DefaultConfig()
	cfg.Dir = r.t.TempDir()
	r.must(os.CopyFS(cfg.Dir, os.DirFS(stopped.dir)))
	engine := kit.Open(r.t, vfs.Default, cfg)
	defer func() { r.must(engine.Close()) }()

	// The first stream is left out. It has a tombstone, and the sums count both versions of that row.
	var ranges token.Set
	for stream := 1; stream < sealedStreams; stream++ {
		ranges.Add(token.Of(rows.StreamPartition(fmt.Append(nil, "sealed/", stream))).Range())
	}
	summed := 0
	for leaf := range r.windowLeaves(engine) {
		if leaf.Table != schema.EventsTable || !ranges.Has(leaf.Range) {
			continue
		}
		sum, known, err := engine.Sealed.SumLeaf(leaf, 0)
		r.must(err)
		if read := r.hashRows(engine, leaf); known && sum.Read == 0 && sum.Equal(&read) {
			summed += int(sum.Keys)
		}
	}
	if want := sealedEvents - sealedEvents/sealedStreams; summed < want {
		r.t.Errorf("%s: %s has correct sums for %d sealed events, want at least %d", where, stopped.host, summed, want)
	}
}

func (r *releaseCluster) windowLeaves(engine *storage.Engine) map[record.Leaf]bool {
	cursor, err := engine.Cursor(nil, nil)
	r.must(err)
	leaves := map[record.Leaf]bool{}
	for more := cursor.Seek(nil); more; more = cursor.Next() {
		if leaf, ok := record.LeafOf(cursor.Key()); ok && leaf.Space == record.SpaceWindows {
			leaves[leaf] = true
		}
	}
	r.must(cursor.Close())
	return leaves
}

func (r *releaseCluster) hashRows(engine *storage.Engine, leaf record.Leaf) (content record.LeafContent) {
	whole := tree.Limits{Rows: 1 << 30, Time: time.Hour}
	_, err := tree.NewWalker(engine).Walk(tree.Span{Leaf: leaf}, tree.Form{}, whole, func(_, _ []byte, sum record.Digest, counts bool) bool {
		if counts {
			content.Add(sum)
		}
		return true
	})
	r.must(err)
	return content
}

// buildSynopses has all nodes rewrite the runs that the release has sealed, and reads their events.
func (r *releaseCluster) buildSynopses(n *node) {
	out, err := exec.Command(binary, "synopses", "build", "--data-dir", n.dir).CombinedOutput()
	if err != nil {
		r.t.Fatalf("synopses build: %v\n%s", err, out)
	}
	r.t.Logf("synopses build:\n%s", out)
	for _, n := range r.nodes {
		if left := awaitMetric(n, "dunlin_storage_missing_synopses_bytes"); left != 0 {
			r.t.Errorf("%s still has %v bytes without synopses", n.host, left)
		}
	}
	if r.releaseHasFeatures() {
		r.checkSealed("the runs have synopses", n)
	}
}
