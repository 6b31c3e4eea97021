package sim

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/internal/backup"
	"github.com/dunlindb/dunlin/internal/backup/create"
	"github.com/dunlindb/dunlin/internal/backup/objstore"
	"github.com/dunlindb/dunlin/internal/backup/rowchunk"
)

// hashingTime is enough for replicas to hash the leaves that were written.
const hashingTime = time.Minute

// records returns all records of a backup, sorted. A restore is a function of them.
func (b *backups) records(m *backup.Manifest) (all []string) {
	ctx := b.t.Context()
	for _, table := range m.Tables {
		for chunk, err := range b.repo.Chunks(ctx, m, &table) {
			var data []byte
			var decoder rowchunk.Decoder
			if err == nil {
				data, err = b.repo.ReadChunk(ctx, chunk)
			}
			if err == nil {
				err = decoder.Reset(data)
			}
			if err != nil {
				b.t.Fatal(err)
			}
			for decoder.Next() {
				all = append(all, fmt.Sprint(table.Name(), *decoder.Record()))
			}
		}
	}
	slices.Sort(all)
	return all
}

// expectLikeFull makes an increment, and compares it with a first backup in another location.
func (b *backups) expectLikeFull(after string) *create.Result {
	b.t.Helper()
	full := *b
	full.repo = backup.Open(objstore.Dir(b.t.TempDir()))
	increment, err := b.create(b.t.Context())
	if err != nil {
		b.t.Fatalf("after %s: %v", after, err)
	}
	first, err := full.create(b.t.Context())
	if err != nil {
		b.t.Fatalf("after %s: %v", after, err)
	}
	if got, want := b.records(increment.Manifest), full.records(first.Manifest); !slices.Equal(got, want) {
		b.t.Fatalf("after %s: the increment has %d rows, which differ from the %d of a full backup", after, len(got), len(want))
	}
	return increment
}

// TestSkippingBackupOfEveryKindOfChange changes old windows that the backup before has skipped.
func TestSkippingBackupOfEveryKindOfChange(t *testing.T) {
	skipIfShort(t)
	inBubble(t, func(t *testing.T) {
		o := newOutage(t, 3, everyday)
		defer o.end()
		b := newBackups(t, o.c, 1)
		defer b.end()
		source, target := o.statements(), b.target.statements()
		day := func(ago int) int64 { return time.Now().Truncate(24*time.Hour).AddDate(0, 0, -ago).UnixMilli() }
		insert := func(p int, at int64, using string) string {
			return fmt.Sprintf("INSERT INTO ks.t (p, at, v, extra) VALUES (%d, %d, 'v', 1) %s; ", p, at, using)
		}
		source("CREATE KEYSPACE ks WITH replication = {'class': 'NetworkTopologyStrategy', 'datacenter1': 3}",
			"CREATE TABLE ks.t (p int, at timestamp, v text, extra int, PRIMARY KEY (p, at)) WITH windows = {'width': '1d'}",
			"CREATE TABLE ks.plain (p int, c int, s text static, PRIMARY KEY (p, c))",
			"INSERT INTO ks.plain (p, c, s) VALUES (2, 1, 'static')")
		var batch strings.Builder
		for i := range 12 * 8 {
			batch.WriteString(insert(i/8, day(i%8), ""))
		}
		source("BEGIN UNLOGGED BATCH " + batch.String() + "APPLY BATCH")
		b.expectLikeFull("the first rows")
		for _, statement := range []string{
			insert(0, day(0)+1, ""),
			insert(1, day(5)+1, "USING TIMESTAMP 5"),
			"UPDATE ks.plain SET s = 'other' WHERE p = 2",
			fmt.Sprintf("UPDATE ks.t SET v = 'other' WHERE p = 3 AND at = %d", day(4)),
			fmt.Sprintf("DELETE v FROM ks.t WHERE p = 4 AND at = %d", day(4)),
			fmt.Sprintf("DELETE FROM ks.t WHERE p = 5 AND at = %d", day(3)),
			fmt.Sprintf("DELETE FROM ks.t WHERE p = 6 AND at < %d", day(5)),
			"DELETE FROM ks.t WHERE p = 7",
			insert(8, day(2)+1, "USING TTL 90"), // it expires during the next step
			"SELECT p FROM ks.t",
			"ALTER TABLE ks.t DROP extra",
			"ALTER TABLE ks.t WITH windows = {'retention': '4d'}",
		} {
			source(statement)
			b.expectLikeFull(statement)
			time.Sleep(hashingTime)
			skipped := b.expectLikeFull("the hashing of " + statement).SkippedRows
			if skipped < 12 && !strings.HasPrefix(statement, "ALTER") {
				t.Errorf("only %d rows were skipped after %s", skipped, statement)
			}
		}
		time.Sleep(retirePatience)
		b.expectLikeFull("retention")
		time.Sleep(hashingTime)
		last := b.expectLikeFull("all changes")
		if err := b.restore(last.Manifest); err != nil {
			t.Fatal(err)
		}
		const query = "SELECT p, at, v, writetime(v) FROM ks.t"
		if got, want := target(query), source(query); !slices.Equal(got, want) || last.SkippedRows == 0 {
			t.Errorf("%d of %d rows were restored, and %d skipped", len(got), len(want), last.SkippedRows)
		}
	})
}

// TestSkippingBackupAfterAMissedWrite: the node that the command talks to still has the sums that
// the last backup has recorded, and one of the two replicas with the new rows is down.
func TestSkippingBackupAfterAMissedWrite(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		o := newOutage(t, 3, mechanisms{})
		defer o.end()
		b := newBackups(t, o.c, 1)
		defer b.end()
		w := newWorkload(o.c, 1, 0)
		event := func(value string, weeks time.Duration, level string) Op {
			return Op{Kind: Append, Key: "s", Value: value, Time: weeks * week, Level: level}
		}
		o.awaitAlive()
		o.perform(w, event("older", 4, "all"), event("old", 2, "all"))
		b.mustProve(w)

		o.c.Stop(2)
		o.perform(w, event("missed", 2, "quorum"))
		o.c.Start(2)
		o.awaitAlive()
		o.c.Stop(0)
		b.source.only = []int{2}
		if r := b.mustProve(w); r.SkippedRows != 1 || r.Summary().Rows != 3 {
			t.Errorf("%d of %d rows were skipped, want the oldest of 3", r.SkippedRows, r.Summary().Rows)
		}
	})
}
