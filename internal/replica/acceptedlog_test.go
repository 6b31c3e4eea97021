package replica

import (
	"errors"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

// acceptDamage starts a replica as an operator does whose start was refused.
func acceptDamage(t *testing.T, fs vfs.FS) *fixture {
	t.Helper()
	env := storage.Env{FS: fs, Logger: kit.Logger(), Registerer: prometheus.NewRegistry(), Simulated: true, Fatal: func(err error) { t.Error(err) }}
	_, err := storage.Open(kit.Store(), env)
	damaged, ok := errors.AsType[*storage.DamagedLogsError](err)
	if !ok {
		t.Fatalf("a start with a damaged log: %v", err)
	}
	env.AcceptDamagedLogs, env.Registerer = damaged.Logs, prometheus.NewRegistry()
	engine, err := storage.Open(kit.Store(), env)
	if err != nil {
		t.Fatal(err)
	}
	return over(t, DefaultConfig(), engine)
}

// The lost batch has the record of a leaf, and the next batch has only a row of that leaf.
func TestAcceptedLogPutsAllRowsInDoubt(t *testing.T) {
	f, fs := restarted(t, nil)
	f.mustApply(t, group(kit.Rows.Entry("other", 1, 10, "intact")))
	f.mustApply(t, group(kit.Rows.Entry("p", 1, 10, "the damaged value")))
	f.mustApply(t, group(kit.Rows.Entry("p", 2, 10, "intact")))
	f.stop(t)
	damageLog(t, fs, []byte("the damaged value"))
	acceptDamage(t, fs).stop(t)

	f = newFixture(t, fs, 2, nil)
	defer f.stop(t)
	doubted := map[record.Leaf]bool{}
	for _, g := range f.Quarantine.All() {
		doubted[g.Leaf] = g.Stage == storage.Doubted && g.Incomplete && g.LostLog
	}
	for _, partition := range []string{"other", "p"} {
		if leaf, _ := record.LeafOf(kit.Rows.Key(partition, 2)); !doubted[leaf] {
			t.Errorf("after a restart, the rows of %s are not in doubt", partition)
		}
	}
	for id := range token.RangeID(token.Ranges) {
		if _, abstains := f.Abstentions.Until(id); !abstains || !f.Abstentions.LostLog(id) {
			t.Fatalf("the replica votes, or is a witness, in range %d", id)
		}
	}

	f.endDoubt(t)
	if rows := f.count(t, kit.Rows.ID, "p"); rows != 1 || f.Abstentions.LostLog(0) {
		t.Errorf("after the doubt, the partition has %d rows, and a lost log is reported: %t", rows, f.Abstentions.LostLog(0))
	}
}

// endDoubt does what anti-entropy does for a sole replica.
func (f *fixture) endDoubt(t *testing.T) {
	t.Helper()
	verified := func(token.RangeID, time.Time) bool { return true }
	if err := errors.Join(f.Quarantine.Advance(f.Quarantine.All()), f.Quarantine.Advance(f.Quarantine.All()), f.ResumeVoting(verified)); err != nil {
		t.Fatal(err)
	}
}

// The mark of the clean stop follows the lost total in the log, and is readable.
func TestShardsEndWithAnAcceptedLog(t *testing.T) {
	f, fs := restarted(t, nil)
	var other shardSink
	other.merge(t, f.add(t, 10, 1))
	last := f.add(t, 20, 2)
	other.merge(t, last)
	f.stop(t)
	_, fragment, _, _ := record.NextEntry(last)
	damageLog(t, fs, fragment)

	f = acceptDamage(t, fs)
	defer f.stop(t)
	f.endDoubt(t)
	other.merge(t, f.add(t, 30, 4))
	other.expect(t, 7, 2)
}
