package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"github.com/dunlindb/dunlin/internal/backup/coverage"
	"github.com/dunlindb/dunlin/internal/backup/expiry"
	"github.com/dunlindb/dunlin/internal/backup/objstore"
)

// Repository is one command's view of a location with backups of one cluster. It reads each manifest
// only once. It is safe for concurrent use.
type Repository struct {
	store     objstore.Store
	manifests manifestCache
	probing   *semaphore.Weighted // limits the probes of cold packs, which parallel checks start in parallel
	// OnList gets the progress of reading the manifests, on any goroutine. It may be nil.
	OnList func(Progress)
}

// Open returns the repository in a store. It reads and writes nothing.
func Open(store objstore.Store) *Repository {
	return &Repository{store: store, manifests: manifestCache{files: map[string][]byte{}}, probing: semaphore.NewWeighted(objstore.S3Concurrency)}
}

// Reopen returns the repository for another command.
func (r *Repository) Reopen() *Repository { return Open(r.store) }

// Each calls a function with each number below n, as many at a time as hide the store's latency. It returns
// the first error. Its goroutines end before it returns.
func (r *Repository) Each(ctx context.Context, n int, do func(ctx context.Context, i int) error) error {
	return inParallel(ctx, n, r.store.Concurrency(), do)
}

func inParallel(ctx context.Context, n, limit int, do func(ctx context.Context, i int) error) error {
	var next atomic.Int64
	work := func(ctx context.Context) error {
		for i := int(next.Add(1)) - 1; i < n; i = int(next.Add(1)) - 1 {
			if err := do(ctx, i); err != nil {
				next.Store(int64(n))
				return err
			}
		}
		return nil
	}
	if min(n, limit) <= 1 {
		return work(ctx)
	}
	workers, ctx := errgroup.WithContext(ctx)
	for range min(n, limit) {
		workers.Go(func() error { return work(ctx) })
	}
	return workers.Wait()
}

// String is the repository's location.
func (r *Repository) String() string { return r.store.String() }

// State says whether a backup can be restored, as far as its manifest tells.
type State string

// The states of a backup.
const (
	Finished   State = "finished"
	Archived   State = "archived"   // it is a finished extract
	Unfinished State = "unfinished" // it is running, or was interrupted
	Damaged    State = "damaged"    // its manifest is not what was written
	Cold       State = "cold"       // its manifest is in a cold storage class
	leftover   State = "leftover"   // only packs remain, which later backups may name
)

// Readable reports whether the backup has an intact manifest.
func (s State) Readable() bool { return s == Finished || s == Archived }

// Unreadable reports whether the backup may have finished, but has no manifest that can be read.
func (s State) Unreadable() bool { return s == Damaged || s == Cold }

// Summary is what List tells about a backup.
type Summary struct {
	Header
	State       State     `json:"state"`
	Damage      string    `json:"damage,omitempty"` // why its state is unreadable
	Finished    time.Time `json:"finished,omitzero"`
	Tables      int       `json:"tables"`
	Rows        int64     `json:"rows"`
	Bytes       int64     `json:"bytes"`        // of all its chunks
	StoredBytes int64     `json:"stored_bytes"` // what it added to the repository
	Warnings    []string  `json:"warnings,omitempty"`

	events      *coverage.Backup // nil: it has none
	continuity  Continuity
	expiries    expiry.Records
	recordsTTLs bool
	scrubbed    int  // see Contents.ScrubbedShare
	cold        bool // its started file is, so its sequence number is unknown
}

// Summary sums a manifest up.
func (m *Manifest) Summary() Summary {
	s := Summary{Header: m.Header, State: Finished, Finished: m.Finished, Tables: len(m.Tables), StoredBytes: m.StoredBytes, Warnings: m.Warnings}
	s.Rows, s.Bytes = m.Totals()
	s.scrubbed = m.ScrubbedShare
	s.events = m.describeEvents()
	if s.events != nil {
		s.continuity = m.Table(EventsTable).Continuity
		s.expiries = m.Table(EventsTable).allExpiries()
		s.recordsTTLs = m.Table(EventsTable).RecordsTTLs
	}
	if m.Extract != nil {
		s.State = Archived
	}
	return s
}

// List returns all backups, the oldest first.
func (r *Repository) List(ctx context.Context) ([]Summary, error) {
	all, err := r.scan(ctx)
	return withoutLeftovers(all), err
}

func withoutLeftovers(all []Summary) []Summary {
	return slices.DeleteFunc(all, func(s Summary) bool { return s.State == leftover })
}

// scan is List with the folders of which only packs remain.
func (r *Repository) scan(ctx context.Context) ([]Summary, error) {
	entries, err := listTwice(ctx, r.store, "")
	if err != nil {
		return nil, err
	}
	var ids []string
	for _, e := range entries {
		if !e.Folder && (e.Name == manifestFile || e.Name == startedFile) && idPattern.MatchString(path.Base(r.String())) {
			return nil, fmt.Errorf("%s is the folder of one backup, which may need files of others: give the location above it. To restore, export or verify this backup alone, add --backup", r)
		}
		if isBackupFolder(e) {
			ids = append(ids, e.Name)
		}
	}
	all, err := r.summarizeAll(ctx, ids)
	if err != nil {
		return nil, err
	}
	all, err = r.addUnlistedBases(ctx, all)
	sortByAge(all)
	return all, err
}

// summarizeAll is summarize for many backups.
func (r *Repository) summarizeAll(ctx context.Context, ids []string) ([]Summary, error) {
	all := make([]Summary, len(ids))
	var done atomic.Int64
	err := r.Each(ctx, len(ids), func(ctx context.Context, i int) (err error) {
		all[i], err = r.summarize(ctx, ids[i])
		if r.OnList != nil {
			r.OnList(Progress{Step: "reading manifests", Done: done.Add(1), Total: int64(len(ids))})
		}
		return err
	})
	return all, err
}

// sortByAge puts the oldest first. Backups that started side by side share a sequence number.
// An extract follows the backup that it was made from, and so does a replacement, by its id.
func sortByAge(backups []Summary) {
	slices.SortFunc(backups, func(a, b Summary) int {
		return cmp.Or(cmp.Compare(a.Sequence, b.Sequence), a.Started.Compare(b.Started),
			strings.Compare(a.origin(), b.origin()), cmp.Compare(a.generation(), b.generation()), strings.Compare(a.ID, b.ID))
	})
}

// readSummary is summarize by reads alone. It also returns the files that the reads did not find.
func (r *Repository) readSummary(ctx context.Context, id string) (_ Summary, absent []string, _ error) {
	m, manifestErr := r.currentManifest(ctx, id)
	switch {
	case manifestErr == nil:
		return m.Summary(), nil, nil
	case errors.Is(manifestErr, objstore.ErrNotExist):
		absent = append(absent, manifestFile)
	case !isUnreadable(manifestErr):
		return Summary{}, nil, manifestErr
	}
	header, headerErr := r.header(ctx, id)
	switch {
	case errors.Is(headerErr, objstore.ErrNotExist):
		absent = append(absent, startedFile)
	case headerErr != nil && !isUnreadable(headerErr):
		return Summary{}, nil, headerErr
	}
	s := Summary{Header: header, State: Unfinished, cold: isCold(headerErr)}
	if headerErr != nil {
		started, _ := time.Parse(idTimeLayout, id[:len(idTimeLayout)]) // zero for an impossible date
		s.Header = Header{ID: id, Started: started}
	}
	switch {
	case isUnreadable(manifestErr):
		s.setUnreadable(manifestErr)
	case isUnreadable(headerErr):
		s.setUnreadable(headerErr)
	case headerErr != nil:
		s.State = leftover
	}
	return s, absent, nil
}

func (s *Summary) setUnreadable(cause error) {
	s.State, s.Damage = Damaged, cause.Error()
	if isCold(cause) {
		s.State = Cold
	}
}

// Find returns the manifest of the backup with an id, or with an id that starts so. Without an
// id it takes the newest backup that has the tables, or without tables the newest one of the
// whole cluster. It never passes over a damaged or cold backup in silence.
func (r *Repository) Find(ctx context.Context, id string, tables []string) (*Manifest, error) {
	all, err := r.List(ctx)
	switch {
	case err != nil:
		return nil, err
	case len(all) == 0:
		return nil, r.NoBackupsError()
	case id != "":
		return r.findByID(ctx, all, id)
	}
	var partial *Manifest // the newest, in case that there is no better one
	for _, b := range slices.Backward(all) {
		if b.State == Unfinished || b.Extract != nil {
			continue
		}
		if damaged := damagedAfter(all, &b); damaged != nil {
			return nil, fmt.Errorf(`%s: choose another backup with --backup ("dunlin backup list" shows them)`, damaged.Damage)
		}
		m, err := r.Manifest(ctx, b.ID)
		if err != nil {
			return nil, err
		}
		hasAll := !slices.ContainsFunc(tables, func(name string) bool { return m.Table(name) == nil })
		if hasAll && (len(tables) > 0 || len(m.Only) == 0) {
			return m, nil
		}
		partial = cmp.Or(partial, m)
	}
	switch {
	case partial == nil:
		return nil, fmt.Errorf(`no backup in %s has finished: "dunlin backup create" resumes an interrupted one`, r)
	case len(tables) > 0:
		return nil, fmt.Errorf("no backup in %s has %s: the newest one has %s", r, strings.Join(tables, " and "), partial.tableNames())
	}
	return partial, nil
}

// NewerThan returns the backups that started after one, finished or not, the oldest first.
func (r *Repository) NewerThan(ctx context.Context, m *Manifest) ([]Summary, error) {
	all, err := r.List(ctx)
	i := slices.IndexFunc(all, func(b Summary) bool { return b.ID == m.ID })
	return all[i+1:], err
}

// damagedAfter returns a damaged or cold backup that is b, or may be newer than b. One whose header is
// unreadable too has no sequence number, so its time counts.
func damagedAfter(all []Summary, b *Summary) *Summary {
	for i, other := range all {
		if other.State.Unreadable() && (other.ID == b.ID || (other.Sequence == 0 && !other.Started.Before(b.Started.Truncate(time.Second)))) {
			return &all[i]
		}
	}
	return nil
}

func (r *Repository) findByID(ctx context.Context, all []Summary, id string) (*Manifest, error) {
	b, err := r.pick(all, id)
	switch {
	case err != nil:
		return nil, err
	case b.State == Unfinished:
		return nil, fmt.Errorf(`the backup %s has not finished: choose another ("dunlin backup list" shows them)`, b.ID)
	case b.State.Unreadable():
		return nil, fmt.Errorf(`%s: choose another backup ("dunlin backup list" shows them)`, b.Damage)
	}
	return r.Manifest(ctx, b.ID)
}

// pick returns the one backup whose id starts with a prefix.
func (r *Repository) pick(all []Summary, prefix string) (*Summary, error) {
	prefix = strings.TrimSuffix(strings.TrimSpace(prefix), "/")
	matches := slices.DeleteFunc(slices.Clone(all), func(s Summary) bool { return !strings.HasPrefix(s.ID, prefix) })
	switch len(matches) {
	case 0:
		return nil, fmt.Errorf(`%s has no backup %q: "dunlin backup list" shows the ids`, r, prefix)
	case 1:
		return &matches[0], nil
	}
	return nil, fmt.Errorf("the ids of %d backups start with %q: give more of the id", len(matches), prefix)
}

// NoBackupsError is the error for a command that needs a backup and finds none.
func (r *Repository) NoBackupsError() error {
	return fmt.Errorf(`%s has no backups: check the location, or make one with "dunlin backup create"`, r)
}

func (m *Manifest) tableNames() string {
	const most = 10
	var names []string
	for i := range m.Tables[:min(most, len(m.Tables))] {
		names = append(names, m.Tables[i].Name())
	}
	if len(m.Tables) > most {
		names = append(names, fmt.Sprintf("and %d more", len(m.Tables)-most))
	}
	return strings.Join(names, ", ")
}

// newestCovering returns the newest finished backup of exactly these tables or of the whole
// cluster; nil if there is none.
func newestCovering(all []Summary, only []string) *Summary {
	for i, b := range slices.Backward(all) {
		if b.State == Finished && (len(b.Only) == 0 || slices.Equal(b.Only, only)) {
			return &all[i]
		}
	}
	return nil
}

// Newest returns the newest finished backup of the whole cluster. In a location that has none,
// it returns the newest one of some tables, or else nil.
func Newest(all []Summary) *Summary {
	if whole := newestCovering(all, nil); whole != nil {
		return whole
	}
	for i, b := range slices.Backward(all) {
		if b.State == Finished {
			return &all[i]
		}
	}
	return nil
}

func splitName(name string) (folder, base string) { return path.Dir(name), path.Base(name) }
