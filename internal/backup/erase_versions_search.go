package backup

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"path"
	"slices"
	"strings"
	"sync"

	"github.com/dunlindb/dunlin/internal/backup/objstore"
)

// versionFinding says why an erasure cannot leave an old version of a pack alone.
type versionFinding struct {
	objstore.Version
	matches bool
	damaged bool  // some of its bytes are no chunks
	unread  error // it is cold, or the server refuses the read
}

// versionSearch reads the old versions of packs: those that a prune, an erasure or a person has deleted or
// overwritten. It shares the matcher, the chunks of other tables and the progress with the search of the
// current packs.
type versionSearch struct {
	store objstore.VersionStore
	packs *packSearch
	// described are the folders whose old manifest has been read, and otherTimes those that can have no match.
	described, otherTimes map[string]bool
	events                map[string]bool // the lineages of EventsTable

	mu       sync.Mutex                           // guards searched
	searched map[objstore.Version]*versionFinding // nil: it is clean, or gone
}

func newVersionSearch(store objstore.VersionStore, packs *packSearch) *versionSearch {
	return &versionSearch{
		store: store, packs: packs, described: map[string]bool{}, otherTimes: map[string]bool{}, events: map[string]bool{},
		searched: map[objstore.Version]*versionFinding{},
	}
}

// run returns the findings in the old versions that exist now. all are the current backups. The error is a
// *objstore.RefusedError only if the versions cannot be listed.
func (s *versionSearch) run(ctx context.Context, all []Summary) (found []versionFinding, versioned bool, err error) {
	versions, versioned, err := s.list(ctx)
	if err != nil || len(versions) == 0 {
		return nil, versioned, err
	}
	if err := s.describe(ctx, all, versions); err != nil {
		return nil, versioned, err
	}
	packs := slices.DeleteFunc(versions, func(v objstore.Version) bool { return !isInPacksFolder(v.Name) || s.otherTimes[folderOf(v.Name)] })
	var due []objstore.Version
	for _, v := range packs {
		if _, done := s.searched[v]; !done {
			due = append(due, v)
			s.packs.progress.Total += v.Size
		}
	}
	if err := inParallel(ctx, len(due), s.packs.readers(), func(ctx context.Context, i int) error { return s.read(ctx, due[i]) }); err != nil {
		return nil, versioned, err
	}
	for _, v := range packs {
		if f := s.searched[v]; f != nil && (f.matches || !s.hasCleanCopy(v)) {
			found = append(found, *f)
		}
	}
	return found, versioned, nil
}

// hasCleanCopy reports whether another version shows what a damaged or cold one holds. No pack is written
// twice, so such versions come from putting an intact copy back, or from a change of the storage class.
func (s *versionSearch) hasCleanCopy(v objstore.Version) bool {
	size, isClean := s.packs.clean[v.Name]
	return isClean && size >= v.Size && isOurPack(v.Name)
}

func isInPacksFolder(name string) bool { return path.Dir(name) == folderOf(name)+"/"+packsFolder }

// list returns the old versions in the folders of backups that either of two listings has, like listTwice.
func (s *versionSearch) list(ctx context.Context) (_ []objstore.Version, versioned bool, _ error) {
	want := func(name string) bool { return isBackupFolder(objstore.Entry{Name: folderOf(name), Folder: true}) }
	first, versioned, err := s.store.OldVersions(ctx, want)
	if err != nil || !versioned {
		return first, versioned, err
	}
	second, _, err := s.store.OldVersions(ctx, want)
	both := slices.Concat(first, second)
	slices.SortFunc(both, func(a, b objstore.Version) int {
		if a.Name != b.Name {
			return strings.Compare(a.Name, b.Name)
		}
		return cmp.Compare(a.ID, b.ID)
	})
	return slices.CompactFunc(both, func(a, b objstore.Version) bool { return a.Name == b.Name && a.ID == b.ID }), versioned, err
}

// describe learns from the manifests and indexes of deleted backups which chunks belong to other tables,
// whose rows may look like events. Where it cannot read those files, all chunks are searched.
func (s *versionSearch) describe(ctx context.Context, all []Summary, versions []objstore.Version) error {
	files := oldFiles{s.store, map[string]objstore.Version{}}
	var ids []string
	for _, v := range versions {
		files.versions[v.Name] = v
		if id := folderOf(v.Name); v.Name == id+"/"+manifestFile && !s.described[id] {
			s.described[id] = true
			ids = append(ids, id)
		}
	}
	old := Open(files)
	deleted := make([]Summary, len(ids))
	err := old.Each(ctx, len(ids), func(ctx context.Context, i int) error {
		m, err := old.Manifest(ctx, ids[i])
		if err == nil {
			deleted[i] = m.Summary()
		}
		return unlessUnreadable(err)
	})
	if err != nil {
		return err
	}
	known := slices.Concat(all, deleted)
	maps.Copy(s.events, eventLineages(known))
	for i := range known {
		if s.packs.isOfOtherTimes(&known[i]) {
			s.otherTimes[known[i].ID] = true
		}
	}
	return old.Each(ctx, len(deleted), func(ctx context.Context, i int) error {
		if !deleted[i].State.Readable() {
			return nil
		}
		return unlessUnreadable(s.readForeign(ctx, old, ids[i]))
	})
}

// readForeign reads only the index files of other tables, since a bucket may keep thousands of pruned backups.
func (s *versionSearch) readForeign(ctx context.Context, old *Repository, id string) error {
	m, err := old.Manifest(ctx, id)
	if err != nil {
		return err
	}
	foreign, files := map[string]bool{}, map[int]bool{}
	for i := range m.Tables {
		if t := &m.Tables[i]; !s.events[t.Lineage] {
			foreign[t.Lineage] = true
			for _, number := range t.Index {
				files[number] = true
			}
		}
	}
	for number := range files {
		segments, err := old.readIndex(ctx, m.Index[number])
		if unlessUnreadable(err) != nil {
			return err
		}
		for i := range segments {
			if foreign[segments[i].Lineage] {
				s.packs.addForeign(segments[i].Chunks)
			}
		}
	}
	return nil
}

func isRefused(err error) bool { return errors.As(err, new(*objstore.RefusedError)) }

// unlessUnreadable drops an error that is about one old file.
func unlessUnreadable(err error) error {
	if isUnreadable(err) || isRefused(err) || errors.Is(err, objstore.ErrNotExist) {
		return nil
	}
	return err
}

// oldFiles is a store in which Get reads an old version of each file. Only Get may be used.
type oldFiles struct {
	objstore.VersionStore
	versions map[string]objstore.Version
}

func (o oldFiles) Get(ctx context.Context, name string) ([]byte, error) {
	v, exists := o.versions[name]
	if !exists {
		return nil, objstore.ErrNotExist
	}
	return o.GetVersion(ctx, v)
}

// read searches one version. Damage counts only if a second read shows it too.
func (s *versionSearch) read(ctx context.Context, v objstore.Version) error {
	f, err := s.readOnce(ctx, v)
	if err == nil && f.damaged {
		f, err = s.readOnce(ctx, v)
	}
	switch {
	case errors.Is(err, objstore.ErrNotExist):
	case errors.Is(err, objstore.ErrCold), isRefused(err):
		f = &versionFinding{Version: v, unread: err}
	case err != nil:
		return err
	default:
		if !f.matches && (!f.damaged || !isOurPack(v.Name)) {
			f = nil
		}
		s.packs.count(objstore.Entry{Name: v.Name, Size: v.Size, Class: v.Class}, f == nil)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.searched[v] = f
	return nil
}

func (s *versionSearch) readOnce(ctx context.Context, v objstore.Version) (*versionFinding, error) {
	data, err := s.store.GetVersion(ctx, v)
	if err != nil {
		return nil, err
	}
	f, err := searchPack(data, s.packs.foreign[v.Name], s.packs.options.NewMatcher()) // foreign does not change during the reads
	if err = errors.Join(err, ctx.Err()); err != nil {                                // an interrupted matcher has no valid result
		return nil, err
	}
	return &versionFinding{Version: v, matches: f.matches, damaged: len(f.unreadable) > 0 || int64(len(data)) != v.Size}, nil
}
