package backup

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/google/uuid"

	"github.com/dunlindb/dunlin/internal/backup/objstore"
)

// PruneOptions say what Prune may delete.
type PruneOptions struct {
	Keep time.Duration
	// KeepEvents becomes the period of the location's archive, and 0 ends the archive. With nil, the period stays.
	KeepEvents *time.Duration
	// Shorten allows a KeepEvents below the present period. Without it, the error is a *ShorteningError.
	Shorten bool

	Now    time.Time
	DryRun bool
	Report func(Progress) // may be nil
}

// Pruned is what Prune has done, or would do.
type Pruned struct {
	DryRun     bool     `json:"dry_run,omitempty"`
	Kept       []Kept   `json:"kept"`
	Removed    []string `json:"removed"`
	FreedBytes int64    `json:"freed_bytes"`
	// VersionedBytes were deleted but not freed, because the bucket keeps them as old versions.
	VersionedBytes int64 `json:"versioned_bytes,omitempty"`
	// Events is nil unless the location is an archive.
	Events *PrunedEvents `json:"events,omitempty"`
	// Shortening is set if the prune needs PruneOptions.Shorten.
	Shortening *ShorteningError `json:"-"`
	// Cluster is that of the newest backup that names one.
	Cluster uuid.UUID `json:"-"`
}

// Kept is a backup that Prune has kept.
type Kept struct {
	ID     string `json:"id"`
	Reason Reason `json:"reason"`
}

// Prune deletes old backups, and the packs that no other backup names. In an archive, it first copies
// the events that only those backups have (archiver), with goroutines that end before it returns.
//
// It needs no lock, where listings are consistent, because it looks twice:
//
//  1. It lists the backups. Only those that are finished now can replace others.
//  2. It lists the files of each, and will delete no file that is not in these lists.
//  3. It lists the backups again, and keeps every one that has started meanwhile, with what that
//     builds on.
//
// A writer stores its started file, and then checks that its base is still the newest backup. If
// step 3 sees that file, the base is kept. If not, the check comes after step 1, so the base is
// at least as new as the newest backup of step 1. It is then kept as the newest or as
// unfinished, or it has itself started after step 3, and the same argument holds for its base.
//
// Manifests are deleted before packs, so an interrupted prune leaves no backup with holes.
// No single response of the store decides a deletion (witness.go), nor does one clock (retain).
func (r *Repository) Prune(ctx context.Context, o PruneOptions) (Pruned, error) {
	first, err := r.scan(ctx)
	if err != nil {
		return Pruned{}, err
	}
	if len(first) == 0 {
		return Pruned{}, r.NoBackupsError()
	}
	archive, err := r.newArchiver(ctx, first, &o)
	if err != nil {
		return Pruned{}, err
	}
	first, err = archive.extractExpired(ctx, first)
	if err != nil {
		return Pruned{}, err
	}
	files, err := r.listFiles(ctx, first, archive.retain(first))
	if err != nil {
		return Pruned{}, err
	}
	all, err := r.lookAgain(ctx, first)
	if err != nil {
		return Pruned{}, err
	}
	kept := archive.retain(all)
	keepLatecomers(kept, first, all)
	needed, err := r.neededPacks(ctx, all, kept)
	if err == nil {
		err = archive.checkSuppliers(ctx, all, kept)
	}
	if isDamage(err) {
		return Pruned{}, fmt.Errorf(`nothing was deleted, because %w. Run "dunlin backup create --full". If that is not enough, give the damaged backup up: delete its %s and %s`, err, manifestFile, startedFile)
	}
	if isCold(err) {
		return Pruned{}, fmt.Errorf(`nothing was deleted, because %w. A new backup does not need such files`, err)
	}
	if err != nil {
		return Pruned{}, err
	}

	result, doomed := planDeletion(all, kept, files, needed)
	if name := unreadManifest(all, doomed); name != "" {
		return Pruned{}, fmt.Errorf("nothing was deleted, because %w", r.disagreement(name))
	}
	result.DryRun = o.DryRun
	result.Shortening = archive.shortening
	result.Events = archive.report(all, kept)
	if !o.DryRun {
		if err := archive.deleteFiles(ctx, doomed, all, kept); err != nil {
			return Pruned{}, err
		}
	}
	if bucket, ok := r.store.(objstore.Bucket); ok && len(doomed) > 0 && bucket.Versioned(ctx) {
		result.VersionedBytes = result.FreedBytes
		result.FreedBytes = 0
	}
	return result, nil
}

func (r *Repository) deleteFiles(ctx context.Context, files []objstore.Entry, report func(Progress)) error {
	progress := Progress{Step: "deleting", Total: int64(len(files))}
	for _, f := range files {
		if err := r.store.Delete(ctx, f.Name); err != nil {
			return err
		}
		r.manifests.forget(f.Name)
		progress.Done++
		progress.Bytes += f.Size
		if report != nil {
			report(progress)
		}
	}
	return nil
}

// unreadManifest returns a doomed manifest of a backup that was judged to have none, or "".
func unreadManifest(all []Summary, doomed []objstore.Entry) string {
	judgedWith := map[string]bool{}
	for i := range all {
		judgedWith[all[i].ID] = all[i].State != Unfinished && all[i].State != leftover
	}
	for _, f := range doomed {
		id, name := splitName(f.Name)
		if name == manifestFile && !judgedWith[id] {
			return f.Name
		}
	}
	return ""
}

// listFiles returns the files of the backups that are not kept, with their full names.
func (r *Repository) listFiles(ctx context.Context, all []Summary, kept map[string]Reason) ([]objstore.Entry, error) {
	borrowed := borrowedFolders(all, kept)
	files := make([][]objstore.Entry, len(all))
	err := r.Each(ctx, len(all), func(ctx context.Context, i int) error {
		b := &all[i]
		if kept[b.ID] != "" || (b.State == leftover && borrowed[b.ID]) {
			return nil
		}
		// A manifest that a listing leaves out would outlive its packs. Any other file that is
		// left out only waits for the next prune.
		entries, err := listTwice(ctx, r.store, b.ID)
		if err != nil {
			return err
		}
		files[i] = appendOurs(nil, b.ID, entries, b.State)
		for _, folder := range []string{b.ID + "/" + indexFolder, b.ID + "/" + packsFolder} {
			entries, err := r.store.List(ctx, folder)
			if err != nil {
				return err
			}
			files[i] = appendOurs(files[i], folder, entries, b.State)
		}
		return nil
	})
	return slices.Concat(files...), err
}

// borrowedFolders returns the folders whose packs all stay, for the kept extracts that have replaced their owners.
func borrowedFolders(all []Summary, kept map[string]Reason) map[string]bool {
	borrowed := map[string]bool{}
	for i := range all {
		if b := &all[i]; kept[b.ID] != "" && b.Extract != nil {
			for _, id := range b.Extract.Borrows {
				borrowed[id] = true
			}
		}
	}
	return borrowed
}

func appendOurs(files []objstore.Entry, folder string, entries []objstore.Entry, state State) []objstore.Entry {
	for _, e := range entries {
		if !e.Folder && ours(e.Name, state) {
			files = append(files, objstore.Entry{Name: folder + "/" + e.Name, Size: e.Size})
		}
	}
	return files
}

// ours reports whether Prune may delete a file. It leaves what people have put there, and the
// temporary started file of a backup that is just starting.
func ours(name string, state State) bool {
	base, suffix, _ := strings.Cut(name, ".")
	if state == leftover && base == "started" {
		return false
	}
	temporary := strings.HasSuffix(suffix, ".tmp")
	return numbered.MatchString(name) || name == startedFile || name == manifestFile || temporary
}

// lookAgain adds the backups that have started since the first look. They count as unfinished,
// even if they have finished, because the writers that Prune cannot see may not have seen them.
func (r *Repository) lookAgain(ctx context.Context, first []Summary) ([]Summary, error) {
	entries, err := listTwice(ctx, r.store, "")
	if err != nil {
		return nil, err
	}
	seen := idsWithoutLeftovers(first)
	var ids []string
	for _, e := range entries {
		if isBackupFolder(e) && !seen[e.Name] {
			ids = append(ids, e.Name)
		}
	}
	others, err := r.summarizeAll(ctx, ids)
	if err != nil {
		return nil, err
	}
	for i := range others {
		if others[i].State.Readable() {
			others[i].State = Unfinished
		}
	}
	all := slices.Concat(withoutLeftovers(slices.Clone(first)), others)
	sortByAge(all)
	return all, nil
}

func idsWithoutLeftovers(all []Summary) map[string]bool {
	ids := map[string]bool{}
	for i := range all {
		ids[all[i].ID] = all[i].State != leftover
	}
	return ids
}

// keepLatecomers keeps the backups that only the second look has found, whatever their age. An
// old one was missing from the first listings, and may well be finished and within the period.
func keepLatecomers(kept map[string]Reason, first, all []Summary) {
	seenFirst := idsWithoutLeftovers(first)
	for _, b := range all {
		if !seenFirst[b.ID] && b.State != leftover && kept[b.ID] == "" {
			kept[b.ID] = KeptRunning
		}
	}
}

// neededPacks returns the packs that the kept backups name. It fails if an index of a finished
// backup cannot be read, or if the newest backup has lost a pack: the older ones are then
// worth more than the space.
func (r *Repository) neededPacks(ctx context.Context, all []Summary, kept map[string]Reason) (map[string]bool, error) {
	needed := map[string]bool{}
	var mu sync.Mutex // guards needed
	err := r.Each(ctx, len(all), func(ctx context.Context, i int) error {
		if kept[all[i].ID] == "" {
			return nil
		}
		packs, err := r.namedPacks(ctx, &all[i], kept[all[i].ID] == KeptNewest)
		mu.Lock()
		defer mu.Unlock()
		for _, pack := range packs {
			needed[pack] = true
		}
		return err
	})
	return needed, err
}

// namedPacks returns the packs that a backup names, and may check that they are there. For an extract
// it leaves out those in its own and its borrowed folders.
func (r *Repository) namedPacks(ctx context.Context, b *Summary, check bool) ([]string, error) {
	if b.State == Archived || (b.Extract != nil && len(b.Extract.Damaged) > 0) {
		return b.Extract.Damaged, nil
	}
	return r.indexedPacks(ctx, b, check)
}

// indexedPacks returns all packs in the index of a backup, which need not be finished.
func (r *Repository) indexedPacks(ctx context.Context, b *Summary, check bool) ([]string, error) {
	files, err := r.indexFiles(ctx, b)
	if err != nil {
		return nil, err
	}
	packs, sizes := map[string]bool{}, r.newPackSizes()
	for _, f := range files {
		segments, err := r.readIndex(ctx, f)
		if err != nil && (b.State == Finished || !isDamage(err)) {
			return nil, err
		}
		for c := range chunksOf(segments) {
			packs[c.Pack] = true
			if !check || isDropped(c.Pack) {
				continue
			}
			if err := sizes.check(ctx, c.Pack, c.Offset+c.Length); err != nil {
				return nil, err
			}
		}
	}
	return slices.Collect(maps.Keys(packs)), nil
}

// planDeletion returns the files to delete, in the order in which that is safe.
func planDeletion(all []Summary, kept map[string]Reason, files []objstore.Entry, needed map[string]bool) (Pruned, []objstore.Entry) {
	result := Pruned{Kept: []Kept{}, Removed: []string{}}
	for _, b := range all {
		result.Cluster = cmp.Or(b.Cluster, result.Cluster)
		switch {
		case kept[b.ID] != "":
			result.Kept = append(result.Kept, Kept{b.ID, kept[b.ID]})
		case b.State != leftover:
			result.Removed = append(result.Removed, b.ID)
		}
	}
	borrowed := borrowedFolders(all, kept)
	doomed := slices.DeleteFunc(files, func(f objstore.Entry) bool {
		id := folderOf(f.Name)
		isBorrowed := borrowed[id] && strings.HasPrefix(f.Name, id+"/"+packsFolder+"/")
		return kept[id] != "" || needed[f.Name] || isBorrowed
	})
	// The started file goes first: without its manifest it would pass for a running backup.
	rank := map[string]int{startedFile: -2, manifestFile: -1}
	slices.SortStableFunc(doomed, func(a, b objstore.Entry) int {
		_, aName := splitName(a.Name)
		_, bName := splitName(b.Name)
		return rank[aName] - rank[bName]
	})
	for _, f := range doomed {
		result.FreedBytes += f.Size
	}
	return result, doomed
}
