package backup

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"

	"github.com/dunlindb/dunlin/internal/backup/coverage"
	"github.com/dunlindb/dunlin/internal/backup/objstore"
	"github.com/dunlindb/dunlin/internal/backup/rowchunk"
)

// Matcher reports whether a record of EventsTable is to be erased. An error ends the erasure.
type Matcher func(*rowchunk.Record) (bool, error)

// EraseOptions say what an Erasure erases.
type EraseOptions struct {
	// NewMatcher returns a matcher for one goroutine.
	NewMatcher func() Matcher
	// Times has the ids of all matches. Extracts of other times are not read.
	Times coverage.Span
	// AbandonUnfinished is the operator's word that no unfinished backup or extract is still being written.
	AbandonUnfinished bool
	// DropDamaged gives up the damaged chunks, in which nobody can rule out a match.
	DropDamaged bool

	Now    time.Time
	Report func(Progress) // may be nil, and is called concurrently
}

// Erased is what an Erasure has done, or would do.
type Erased struct {
	SearchedBytes int64 `json:"searched_bytes"`
	// ChargedBytes are the searched bytes in storage classes with an objstore.ReadFee, by class.
	ChargedBytes map[string]int64 `json:"charged_bytes,omitempty"`
	// Packs is the number of files with a match, and Backups that of the backups and extracts that name one.
	Packs   int `json:"files"`
	Backups int `json:"backups"`
	// Replaced are the ids of those backups, with the ids of their replacements.
	Replaced map[string]string `json:"replaced,omitempty"`
	// Unfinished are the backups and extracts that a running command may be writing.
	Unfinished []string `json:"unfinished,omitempty"`
	// Losing are the backups and extracts that lose damaged chunks, with EraseOptions.DropDamaged.
	Losing []string `json:"losing_chunks,omitempty"`
	// Unreached says which files may keep a match, and why.
	Unreached []string `json:"unreached,omitempty"`
	// Versioned says that the bucket keeps deleted files as old versions.
	Versioned bool `json:"versioned,omitempty"`
	// Versions is the number of old versions that are removed. Search does not count those that Packs will leave.
	Versions int `json:"old_versions,omitempty"`
	// KeptVersions are the old versions that Unreached sums up.
	KeptVersions []KeptVersion `json:"kept_versions,omitempty"`
	// Cluster is that of the newest backup that names one.
	Cluster uuid.UUID `json:"-"`
}

// Erasure removes events from all files of a location (ADR 96). It is not safe for concurrent use, and its
// goroutines end before each method returns.
//
// An extract is the only copy of its events, so nothing is overwritten. Each pass looks at the location,
// and takes the first of these steps that has work:
//
//  1. For each backup that names a pack with a match, write a replacement, and read it back. Then delete
//     the manifests of those backups.
//  2. Delete the packs with a match, which no backup names any more.
//  3. In a versioned bucket, remove the old versions that have a match: see versionErasure.
//
// The last pass finds no work. So the state lies in the files alone, and an erasure may stop anywhere.
//
// It needs no lock. No step is taken while some backup is unfinished, since its writer may name a doomed
// pack or hold a match in memory. A writer that starts after that look builds on a backup that the look has
// seen, or on a later one. In step 2, none of those names a doomed pack. After step 1, the next pass sees
// the writer.
type Erasure struct {
	repo     *Repository
	options  EraseOptions
	search   *packSearch
	versions *versionErasure
	state    erasureState // of the last look
	deleted  []string     // packs
	result   Erased
}

// erasureState is what one look at the location has found.
type erasureState struct {
	all []Summary
	// doomed are the packs to delete, and named the backups that name one, the oldest first.
	doomed     map[string]bool
	named      []Summary
	unfinished []Summary
	unreached  []string
	losing     []string        // see Erased.Losing
	borrowing  map[string]bool // the extracts in named that also name other packs
	// entangled are the folders with a match, and the unfinished replacements that name a doomed pack.
	entangled map[string]bool
	// settled says that no backup has appeared, and no pack has vanished, during the look.
	settled bool
}

// erasurePassesMax allows for the four passes of a quiet location, and for backups that finish meanwhile.
const erasurePassesMax = 10

// UnfinishedError says that a running command may have copied a match.
type UnfinishedError struct{ IDs []string }

func (e *UnfinishedError) Error() string {
	return fmt.Sprintf(`%s has not finished, and a running "dunlin backup create" or "prune" may have copied a match. `+
		"Pause those commands, wait until they have ended, and repeat this one. If none is running, add --abandon-unfinished", strings.Join(e.IDs, ", "))
}

// NewErasure returns an erasure that has read nothing yet.
func (r *Repository) NewErasure(o EraseOptions) *Erasure {
	search := newPackSearch(r, o)
	return &Erasure{repo: r, options: o, search: search, versions: newVersionErasure(search)}
}

// CheckIdle returns an *UnfinishedError if Run would. It reads no pack.
func (e *Erasure) CheckIdle(ctx context.Context) error {
	all, err := e.repo.scan(ctx)
	if err != nil || e.options.AbandonUnfinished {
		return err
	}
	return unfinishedError(e.findUnfinished(all))
}

// Search reads all packs with their old versions, and says what Run would do. It changes nothing.
func (e *Erasure) Search(ctx context.Context) (Erased, error) {
	if err := e.look(ctx); err != nil {
		return Erased{}, err
	}
	if err := e.lookAtVersions(ctx); err != nil {
		return Erased{}, err
	}
	planned := e.describe()
	planned.Versions = len(e.versions.doomed)
	planned.Packs, planned.Backups = len(e.state.doomed), len(e.state.named)
	planned.Losing = e.state.losing
	return planned, nil
}

// Run erases the matches. It must follow Search. Without an error, only Erased.Unreached can have any left.
func (e *Erasure) Run(ctx context.Context) (Erased, error) {
	if e.options.AbandonUnfinished { // only those that the operator has been shown
		if err := e.abandon(ctx, e.state.unfinished); err != nil {
			return Erased{}, err
		}
	}
	for range erasurePassesMax {
		err := e.look(ctx)
		switch {
		case err != nil:
		case len(e.state.unfinished) > 0:
			err = unfinishedError(e.state.unfinished)
		case !e.state.settled:
		case len(e.state.named) > 0:
			err = e.replaceAll(ctx)
		case len(e.state.doomed) > 0:
			err = e.deleteDoomed(ctx)
		default:
			if err := e.lookAtVersions(ctx); err != nil {
				return Erased{}, err
			}
			if len(e.versions.doomed) == 0 {
				return e.describe(), nil
			}
			err = e.versions.removeDoomed(ctx, e.options.Report)
		}
		if err != nil {
			return Erased{}, err
		}
	}
	return Erased{}, fmt.Errorf(`the backups in %s keep changing: pause "dunlin backup create" and "prune"`, e.repo)
}

func (e *Erasure) describe() Erased {
	result := e.result
	result.SearchedBytes = e.search.progress.Bytes
	result.ChargedBytes = maps.Clone(e.search.charged)
	result.Unreached = e.state.unreached
	e.versions.describe(&result, e.deleted)
	for _, b := range e.state.unfinished {
		result.Unfinished = append(result.Unfinished, b.ID)
	}
	for _, b := range e.state.all {
		if b.Cluster != uuid.Nil {
			result.Cluster = b.Cluster
		}
	}
	return result
}

func unfinishedError(unfinished []Summary) error {
	if len(unfinished) == 0 {
		return nil
	}
	err := &UnfinishedError{}
	for _, b := range unfinished {
		err.IDs = append(err.IDs, b.ID)
	}
	return err
}

// look searches the packs that are new to the erasure, and sets its state.
func (e *Erasure) look(ctx context.Context) error {
	all, err := e.repo.scan(ctx)
	if err != nil {
		return err
	}
	if len(all) == 0 {
		switch exist, err := e.versions.exist(ctx); {
		case err != nil:
			return err
		case !exist:
			return e.repo.NoBackupsError()
		}
	}
	found, complete, err := e.search.run(ctx, all)
	if err != nil {
		return err
	}
	e.state = erasureState{all: all, doomed: map[string]bool{}, entangled: map[string]bool{}, borrowing: map[string]bool{}}
	if err := e.judge(ctx, found); err != nil {
		return err
	}
	e.state.unfinished = e.findUnfinished(all)
	appeared, err := e.repo.hasNewFolder(ctx, all)
	e.state.settled = complete && !appeared
	return err
}

// findUnfinished returns the backups that a running command may be writing.
//
// Another erasure's replacement counts only if it has a match or names a doomed pack, as after another query.
// Otherwise each interruption would need the operator's word. A running erasure stores its index before it
// checks that the original still exists. So either this look sees that index, or that erasure gives up.
func (e *Erasure) findUnfinished(all []Summary) (unfinished []Summary) {
	kept := retain(all, 0, e.options.Now)
	for _, b := range all {
		harmless := b.Replacement != nil && !e.state.entangled[b.ID]
		if b.State == Unfinished && kept[b.ID] == KeptRunning && !b.isOrphan(all) && !harmless {
			unfinished = append(unfinished, b)
		}
	}
	return unfinished
}

// findEntangled sets erasureState.entangled.
func (e *Erasure) findEntangled(ctx context.Context, found map[string]*packFinding) error {
	for pack := range e.state.doomed {
		if found[pack].matches {
			e.state.entangled[folderOf(pack)] = true
		}
	}
	for _, b := range e.state.all {
		if b.State != Unfinished || b.Replacement == nil {
			continue
		}
		packs, err := e.repo.indexedPacks(ctx, &b, false)
		if err != nil {
			return err
		}
		if slices.ContainsFunc(packs, func(pack string) bool { return e.state.doomed[pack] }) {
			e.state.entangled[b.ID] = true
		}
	}
	return nil
}

// abandon leaves only the packs and the index of some backups, which Prune deletes. If a writer runs after
// all, its Commit misses the started file.
func (e *Erasure) abandon(ctx context.Context, unfinished []Summary) error {
	for _, b := range unfinished {
		now, err := e.repo.summarize(ctx, b.ID)
		if err == nil && now.State == Unfinished {
			err = e.repo.store.Delete(ctx, b.ID+"/"+startedFile)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (r *Repository) hasNewFolder(ctx context.Context, scanned []Summary) (bool, error) {
	known := map[string]bool{}
	for i := range scanned {
		known[scanned[i].ID] = true
	}
	entries, err := listTwice(ctx, r.store, "")
	return slices.ContainsFunc(entries, func(e objstore.Entry) bool { return isBackupFolder(e) && !known[e.Name] }), err
}

func (e *Erasure) deleteDoomed(ctx context.Context) error {
	var files []objstore.Entry
	for _, pack := range slices.Sorted(maps.Keys(e.state.doomed)) {
		files = append(files, objstore.Entry{Name: pack})
		e.deleted = append(e.deleted, pack)
	}
	e.result.Packs += len(files)
	return e.repo.deleteFiles(ctx, files, e.options.Report)
}
