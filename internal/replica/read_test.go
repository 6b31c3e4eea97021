package replica

import (
	"context"
	"testing"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

func TestReadLimits(t *testing.T) {
	f := start(t, 1, func(c *Config, _ *storage.Config) { c.MaxRows, c.MaxBytes = 50, 2000 })
	var entries [][]byte
	for i := range 100 {
		entries = append(entries, entry("p", i))
	}
	f.mustApply(t, group(entries...))
	for _, test := range []struct {
		rows, bytes, live int
		more              bool
	}{
		{10, 0, 10, true}, {0, 0, 50, true}, {1000, 0, 50, true}, {0, 1, 1, true}, {0, 1 << 30, 50, true},
	} {
		a := f.Read(t.Context(), peer, &wire.ReadRequest{
			Version: 1, Table: kit.Rows.ID, Partition: []byte("p"), MaxRows: test.rows, MaxBytes: test.bytes,
		})
		if a.Verdict.Code != wire.OK || a.Live != test.live || a.More != test.more {
			t.Errorf("rows %d, bytes %d: %d live, more %t, %+v", test.rows, test.bytes, a.Live, a.More, a.Verdict)
		}
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if a := f.Read(ctx, peer, &wire.ReadRequest{Version: 1, Table: kit.Rows.ID}); a.Verdict.Code != wire.Expired {
		t.Errorf("a read that nobody waits for: %+v", a.Verdict)
	}
}

// TestDigest: equal for equal content, whatever way it came about; different for
// any difference, deletions included.
func TestDigest(t *testing.T) {
	a, b := start(t, 1, nil), start(t, 3, nil)
	digests := func() (x, y record.Digest) {
		q := &wire.ReadRequest{Version: 1, Table: kit.Rows.ID, Partition: []byte("p"), Digest: true}
		ra, rb := a.Read(t.Context(), peer, q), b.Read(t.Context(), peer, q)
		if ra.Verdict.Code != wire.OK || rb.Verdict.Code != wire.OK || ra.Rows != nil || ra.Head != nil {
			t.Fatalf("%+v, %+v", ra, rb)
		}
		return ra.Digest, rb.Digest
	}
	if x, y := digests(); x != y {
		t.Error("digests of nothing differ")
	}
	one, two := entry("p", 1), entry("p", 2)
	a.mustApply(t, group(one, two))
	b.mustApply(t, group(two))
	if x, y := digests(); x == y {
		t.Error("a missing row is not seen")
	}
	b.mustApply(t, group(one))
	b.mustApply(t, group(one, two))
	if x, y := digests(); x != y {
		t.Error("equal content has different digests")
	}
	deleted := record.Row{Deletion: record.Deletion{Timestamp: 5, Seconds: 1}}
	a.mustApply(t, group(record.AppendEntry(nil, kit.Rows.Key("p", 1), deleted.Append(nil))))
	if x, y := digests(); x == y {
		t.Error("a deletion that hides nothing is not seen")
	}
	b.mustApply(t, group(record.AppendEntry(nil, kit.Rows.Key("p", 1), deleted.Append(nil))))
	head := record.Head{Deletion: record.Deletion{Timestamp: 1, Seconds: 1}}
	shape := record.Shape{Table: kit.Rows.ID}
	a.mustApply(t, group(record.AppendEntry(nil, shape.AppendHeadKey(nil, token.Of([]byte("p")), []byte("p")), head.Append(nil))))
	if x, y := digests(); x == y {
		t.Error("a partition's deletion is not seen")
	}
}

// TestCorruptDataIsNotServed: a fragment that cannot be decoded fails reads,
// and digests that meet it, and is counted; its range is in quarantine from
// then on, and the rest is served, of the range too.
func TestCorruptDataIsNotServed(t *testing.T) {
	f := start(t, 1, nil)
	f.mustApply(t, group(entry("good", 1), record.AppendEntry(nil, kit.Rows.Key("bad", 1), []byte("no fragment"))))
	bad := &wire.ReadRequest{Version: 1, Table: kit.Rows.ID, Partition: []byte("bad")}
	for i, digest := range []bool{false, true} {
		bad.Digest = digest
		a := f.Read(t.Context(), peer, bad)
		if a.Verdict.Code != wire.Failed || a.Rows != nil {
			t.Errorf("digest %t: %+v", digest, a)
		}
		if got := testutil.ToFloat64(f.metrics.corrupt); int(got) != i+1 {
			t.Errorf("%v corrupt reads counted after %d", got, i+1)
		}
		if g := f.Quarantine.All(); len(g) != 1 || g[0].Stage != storage.Undecodable {
			t.Errorf("gaps: %+v", g)
		}
	}
	if got := f.count(t, kit.Rows.ID, "good"); got != 1 {
		t.Errorf("%d good rows", got)
	}
}
