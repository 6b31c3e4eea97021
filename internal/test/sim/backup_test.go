package sim

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/access"
	dunlin "github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/backup"
	"github.com/dunlindb/dunlin/internal/backup/create"
	"github.com/dunlindb/dunlin/internal/backup/objstore"
	"github.com/dunlindb/dunlin/internal/backup/remote"
	"github.com/dunlindb/dunlin/internal/backup/restore"
	"github.com/dunlindb/dunlin/internal/backup/rowchunk"
	"github.com/dunlindb/dunlin/internal/node"
)

// inBubble runs a test of backups in virtual time. The process's shared zstd codecs make their
// channels at their first use, which must be outside: a channel belongs to the bubble that made it.
func inBubble(t *testing.T, test func(*testing.T)) {
	check := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	var encoder rowchunk.Encoder
	encoder.Add(&rowchunk.Record{})
	chunk, err := encoder.Finish(nil)
	check(err)
	check(new(rowchunk.Decoder).Reset(chunk))
	repo := backup.Open(objstore.Dir(t.TempDir()))
	for range 2 { // the second reads the index of the first
		writer, err := repo.Begin(t.Context(), backup.Options{})
		check(err)
		check(writer.Add(t.Context(), backup.Segment{}))
		check(writer.Flush(t.Context()))
	}
	synctest.Test(t, test)
}

// administrator runs the commands' code against a simulated cluster.
type administrator struct {
	c      *Cluster
	client *client
	login  dunlin.Login
	only   []int // if set, the only machines that it can log in to
}

func newAdministrator(t *testing.T, c *Cluster) *administrator {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	change := access.Change{Kind: access.AddUser, Name: "backup", Grants: []access.Grant{access.Administer()}}
	added, err := c.machines[0].boot.node.(*node.Node).Credentials.ChangeUser(ctx, dunlin.UserChange{Change: change})
	if err != nil {
		t.Fatal(err)
	}
	login := dunlin.Login{User: change.Name, Password: added.Secret, Insecure: true}
	return &administrator{c: c, client: newClient(c.client(210), c.addresses()), login: login}
}

func (a *administrator) connect(ctx context.Context) (*remote.Cluster, error) {
	cfg := remote.Config{Login: a.login, Transport: a.client.http.Transport}
	for i, address := range a.c.addresses() {
		if a.only == nil || slices.Contains(a.only, i) {
			cfg.URLs = append(cfg.URLs, "http://"+netip.AddrPortFrom(address, adminPort).String())
		}
	}
	if a.only != nil {
		cfg.Key = func(url string) string {
			if slices.Contains(cfg.URLs, url) {
				return ""
			}
			return "a wrong key"
		}
	}
	return remote.Connect(ctx, cfg)
}

// backups makes backups of one cluster, and restores them into another of a different size.
type backups struct {
	t      *testing.T
	source *administrator
	repo   *backup.Repository
	opts   create.Options
	target *outage
	admin  *administrator // of the target
}

// newBackups starts the target cluster, which end stops. Segments are tiny, so that a few rows make many.
func newBackups(t *testing.T, source *Cluster, targetNodes int) *backups {
	b := &backups{t: t, source: newAdministrator(t, source), repo: backup.Open(objstore.Dir(t.TempDir()))}
	b.opts.SegmentSize = 1 << 10
	b.target = newOutage(t, targetNodes, everyday.with(func(c *node.Config) { c.ReplicationFactor = min(targetNodes, 3) }))
	b.admin = newAdministrator(t, b.target.c)
	return b
}

func (b *backups) end() { b.target.end() }

func (b *backups) create(ctx context.Context) (*create.Result, error) {
	cluster, err := b.source.connect(ctx)
	if err != nil {
		return nil, err
	}
	defer cluster.Close()
	return create.Create(ctx, cluster, b.repo, b.opts)
}

// restore replaces the target's tables with those of a backup.
func (b *backups) restore(m *backup.Manifest) error {
	ctx := b.t.Context()
	cluster, err := b.admin.connect(ctx)
	if err != nil {
		return err
	}
	defer cluster.Close()
	replication := map[string]int{"datacenter1": min(len(b.target.c.machines), 3)}
	r, err := restore.Prepare(ctx, b.repo, m, cluster, restore.Options{Replace: true, Replication: replication})
	if err != nil {
		return err
	}
	_, err = r.Run(ctx)
	return err
}

// errBackup wraps the failure of a backup, which breaks no promise.
var errBackup = errors.New("the backup failed")

// prove makes a backup, restores it, and judges what the target then has. To the checkers a backup
// is a read of every key and stream at each_quorum, which began when the backup did.
func (b *backups) prove(ctx context.Context, w *workload) (*create.Result, error) {
	b.t.Helper()
	began := w.cluster.Elapsed()
	result, err := b.create(ctx)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errBackup, err)
	}
	if err := b.restore(result.Manifest); err != nil {
		b.t.Errorf("restore the backup that began at %s: %v", began, err)
		return result, nil
	}
	var reads []Op
	for _, read := range everything(w.history.Ops()) {
		b.target.client.read(b.t.Context(), &read)
		if read.Result != OK {
			b.t.Errorf("the restored cluster does not respond: %v: %s", read, read.Detail)
		}
		read.Level = "each_quorum"
		read.Call = began
		read.Return = w.cluster.Elapsed()
		w.noteWritten(&read)
		reads = append(reads, read)
	}
	w.history.awaitInFlight()
	writes := slices.DeleteFunc(slices.Clone(w.history.Ops()), func(o Op) bool { return o.Kind == Get || o.Kind == List })
	for i, v := range Check(append(writes, reads...)) {
		if i < 5 {
			b.t.Errorf("the backup that began at %s: %s", began, v)
		}
	}
	return result, nil
}

// mustProve is prove for a backup that has to succeed.
func (b *backups) mustProve(w *workload) *create.Result {
	b.t.Helper()
	result, err := b.prove(b.t.Context(), w)
	if err != nil {
		b.t.Fatal(err)
	}
	return result
}

// everything returns a read of each key and stream that a history has written.
func everything(history []Op) (reads []Op) {
	seen := map[string]bool{}
	for _, o := range history {
		if seen[o.Key] || o.Kind == Get || o.Kind == List {
			continue
		}
		seen[o.Key] = true
		read := Op{Kind: Get, Key: o.Key, Level: "quorum"}
		if o.Kind == Append || o.Kind == Clear {
			read.Kind = List
		}
		reads = append(reads, read)
	}
	return reads
}

// TestBackupSeeds makes backups all the time while nodes crash, the layout changes and tombstones
// are purged. Each builds on the one before, finished or not. Every second seed has two datacenters.
func TestBackupSeeds(t *testing.T) {
	skipIfShort(t)
	first, last := 1, max(*seedsFlag, 2)
	if *seedFlag >= 0 {
		first, last = int(*seedFlag), int(*seedFlag)
	}
	for seed := first; seed <= last; seed++ {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			inBubble(t, func(t *testing.T) { runBackupSeed(t, uint64(seed)) })
		})
	}
}

// countersOf returns the keys and sums of the counters that a run increments.
func countersOf(t *testing.T, c *Cluster) []string {
	t.Helper()
	rows, err := cqlClient{c, c.client(230)}.insist("SELECT k, n FROM batched.counts")
	if err != nil {
		t.Error(err)
	}
	return rows
}

func runBackupSeed(t *testing.T, seed uint64) {
	o := DefaultOptions(seed, LaunchNode)
	o.Nodes, o.Spare = 4, 2
	o.Length = max(*virtualFlag, 6*time.Minute)
	o.Think = 600 * time.Millisecond
	o.Log = scenarioLog(t)
	if seed%2 == 0 {
		o.twoDatacenters()
	}
	var b *backups
	var finished, failed, incremental int
	var skipped int64
	o.Prepare = func(c *Cluster) {
		b = newBackups(t, c, 2)
		b.opts.Rate = 2 << 10 // so that faults come in the middle of backups
	}
	o.beside = func(ctx context.Context, w *workload) {
		for ctx.Err() == nil {
			result, err := b.prove(ctx, w)
			switch {
			case err != nil:
				failed++
			case result.ReusedBytes > 0:
				incremental++
				skipped += result.SkippedRows
				fallthrough
			default:
				finished++
			}
			time.Sleep(10 * time.Second)
		}
	}
	o.finally = func(w *workload) {
		b.opts.Rate = 0
		last := b.mustProve(w).Summary()
		if want, got := countersOf(t, w.cluster), countersOf(t, b.target.c); len(want) == 0 || !slices.Equal(got, want) {
			t.Errorf("the restored counters are %q, want %q", got, want)
		}
		quiet := b.mustProve(w)
		skipped += quiet.SkippedRows
		b.opts.Full = true
		full := b.mustProve(w).Summary()
		if s := quiet.Summary(); s.Rows != last.Rows || s.Rows != full.Rows || quiet.ReusedBytes < s.Bytes*9/10 {
			t.Errorf("a quiet cluster has %d, %d and %d rows, and %d of %d bytes were reused", last.Rows, s.Rows, full.Rows, quiet.ReusedBytes, s.Bytes)
		}
		if w.cluster.machines[w.cluster.present()[0]].boot.node.(*node.Node).Healing.Repair().Purge.Horizon == nil {
			t.Error("no tombstone was purged")
		}
	}
	r := Run(o)
	if b != nil {
		b.end()
	}
	t.Logf("%d backups finished, %d of them incremental, and %d failed; %d faults, %d changes of the layout", finished, incremental, failed, len(r.Plan), r.Changes)
	t.Logf("backups skipped %d rows", skipped)
	if r.Failed() || incremental == 0 || skipped == 0 {
		t.Errorf("problems: %v; violations: %v", r.Problems, r.Violations)
	}
}
