package life

import (
	"context"
	"maps"
	"os"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/backup"
	"github.com/dunlindb/dunlin/internal/backup/archive"
	times "github.com/dunlindb/dunlin/internal/backup/coverage"
	"github.com/dunlindb/dunlin/internal/backup/objstore"
	"github.com/dunlindb/dunlin/internal/logql"
	"github.com/dunlindb/dunlin/internal/peer/round"
)

// archivedEvent identifies an event that a search of the backups has found.
type archivedEvent struct {
	stream string
	id     event.ID
}

// archivePeriod is the --keep-events of every second seed. No event is that old.
func (w *world) archivePeriod() *time.Duration {
	if w.Seed%2 == 0 {
		return nil
	}
	return new(100 * 365 * day)
}

// searchArchive returns the model's key of each event in the backups. No TTL runs out between two searches.
func (w *world) searchArchive() map[archivedEvent]string { return w.searchLocation(w.repo) }

func (w *world) searchLocation(repo *backup.Repository) map[archivedEvent]string {
	if len(w.backups) == 0 {
		return nil
	}
	found := map[archivedEvent]string{}
	add := func(e round.Event) error {
		key, label := archivedEvent{string(e.Stream), e.ID}, eventLabel.FindSubmatch(e.Data)
		if found[key] != "" {
			w.violate(WrongData, "the archive returns event %s of %.40q twice", e.ID, e.Stream)
		}
		if label != nil && isModelled(key.stream) {
			found[key] = string(label[1])
		}
		return nil
	}
	ctx := context.Background()
	all, _ := logql.ParseSelector(`{stream=~"(?s).+"}`)
	backups, err := archive.Open(ctx, repo)
	if err == nil {
		err = backups.Logs(ctx, archive.LogsRequest{Program: all, Span: times.Since(0)}, archive.Options{AllowGaps: true}, add)
	}
	if err != nil {
		w.violate(BrokenPromise, "search the archive: %v", err)
	}
	return found
}

// checkArchive compares searches before and after a backup, and returns the second. The backup adds the
// table's events, and takes only those that were deleted from a window that the table still has.
func (w *world) checkArchive(saved *savedBackup, before map[archivedEvent]string) map[archivedEvent]string {
	after := w.searchArchive()
	t, by := saved.tables[eventsTable], w.reader(w.settings.quorum(), w.now())
	cutoff := saved.manifest.Table(eventsTable).Definition.FloorTime()
	for e, key := range before {
		r, at := t.partitions[e.stream][key], e.id.Time()
		dropped := r == nil || at.Before(cutoff)
		switch {
		case after[e] != "" && dropped:
			w.happened("event only in the archive")
		case after[e] != "":
		case dropped && at.After(saved.manifest.Started): // a TRUNCATE takes the windows of the future
		case dropped || !r.mayShow("", by):
			w.violate(WrongData, "the backup %s has taken event %s of %.40q, of %s, from the archive", saved.manifest.ID, key, e.stream, at)
		case !r.mayBeDeleted(by):
			w.violate(WrongData, "the backup %s has taken an event from the archive that only a cutoff had dropped: %s", saved.manifest.ID, r)
		default:
			w.happened("event left the archive")
		}
	}
	archived := map[*row]bool{}
	for e, key := range after {
		archived[t.partitions[e.stream][key]] = true
	}
	t.eachRow(func(r *row) {
		if !archived[r] && !r.mayShow("", by) {
			w.violate(WrongData, "the archive lacks an event of the backup %s: %s", saved.manifest.ID, r)
		}
	})
	return after
}

// checkPrunedArchive requires that a prune has changed no answer.
func (w *world) checkPrunedArchive(before map[archivedEvent]string) {
	if w.archivePeriod() == nil {
		return
	}
	if after := w.searchArchive(); !maps.Equal(after, before) {
		w.violate(WrongData, "the archive had %d events before a prune, and has %d after it", len(before), len(after))
	}
}

// checkErasureFromArchive erases an event from a copy of the location, whose backups the model goes on using.
// All other events must stay, and all backups must be intact.
func (w *world) checkErasureFromArchive(before map[archivedEvent]string) {
	if len(before) == 0 {
		return
	}
	dir, err := os.MkdirTemp("", "dunlin-erasure")
	if err == nil {
		defer os.RemoveAll(dir)
		err = os.CopyFS(dir, os.DirFS(w.repo.String()))
	}
	if err != nil {
		w.violate(BrokenPromise, "copy the backups: %v", err)
		return
	}
	ctx, repo := context.Background(), backup.Open(objstore.Dir(dir))
	doomed := slices.Max(slices.Collect(maps.Values(before)))
	q, _ := logql.Parse(`{stream=~"(?s).+"} |= "~` + doomed + `~"`)
	erasure := archive.NewErasure(ctx, repo, q.Programs()[0], times.Since(0), 1_000_000, backup.EraseOptions{AbandonUnfinished: true, Now: w.now()})
	done, err := erasure.Search(ctx)
	if err == nil {
		done, err = erasure.Run(ctx)
	}
	if err != nil || len(done.Unreached) > 0 {
		w.violate(BrokenPromise, "erase %s from the archive: %v, %q", doomed, err, done.Unreached)
	}
	want := maps.Clone(before)
	maps.DeleteFunc(want, func(_ archivedEvent, key string) bool { return key == doomed })
	if after := w.searchLocation(repo); !maps.Equal(after, want) {
		w.violate(WrongData, "after the erasure of %s, the archive has %d events, and should have %d", doomed, len(after), len(want))
	}
	verified, err := repo.Verify(ctx, backup.VerifyOptions{})
	if err != nil || slices.ContainsFunc(verified, func(v backup.Verified) bool { return !v.Intact() }) {
		w.violate(WrongData, "verify after an erasure: %v, %+v", err, verified)
	}
	w.happened("erasure from the archive")
}

// mayBeDeleted reports whether something other than a table's cutoff can explain the absence of a row.
func (r *row) mayBeDeleted(by reader) bool {
	return slices.ContainsFunc(r.candidates(by), func(v version) bool { return !v.cutOff && v.shows("", by.during) })
}
