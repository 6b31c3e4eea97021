package backup

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/dunlindb/dunlin/internal/backup/objstore"
)

// liar is a store whose reads and listings are wrong whenever lies says so.
type liar struct {
	*memStore
	lies func(operation, name string) bool
	// garbles says that a wrong read has a flipped bit. Otherwise it denies the file.
	garbles bool
	// hides says which entries a wrong listing leaves out.
	hides func(objstore.Entry) bool
}

func (l *liar) distort(name string, data []byte, err error) ([]byte, error) {
	switch {
	case err != nil || !l.lies("read", name):
		return data, err
	case !l.garbles:
		return nil, objstore.ErrNotExist
	}
	data = bytes.Clone(data)
	data[len(data)/2] ^= 1
	return data, nil
}

func (l *liar) Get(ctx context.Context, name string) ([]byte, error) {
	data, err := l.memStore.Get(ctx, name)
	return l.distort(name, data, err)
}

func (l *liar) GetRange(ctx context.Context, name string, offset, length int64) ([]byte, error) {
	data, err := l.memStore.GetRange(ctx, name, offset, length)
	return l.distort(name, data, err)
}

func (l *liar) List(ctx context.Context, folder string) ([]objstore.Entry, error) {
	entries, err := l.memStore.List(ctx, folder)
	if l.lies("list", folder) {
		entries = slices.DeleteFunc(entries, l.hides)
	}
	return entries, err
}

// history has an expired backup, one of ten days that needs a pack of it, a full one, the newest,
// and an unfinished one. It returns their ids in that order, and prune's options.
func history(t *testing.T) (*memStore, []string, PruneOptions) {
	s := newMemStore()
	full := onDay(45)
	full.Full = true
	ids := []string{
		mustBackUp(t, s, onDay(0), "ab").ID, mustBackUp(t, s, onDay(40), "aX").ID, mustBackUp(t, s, full, "YX").ID,
		mustBackUp(t, s, onDay(50), "YZ").ID, mustBackUp(t, s, onDay(51), "QZ").ID,
	}
	delete(s.files, ids[4]+"/"+manifestFile)
	return s, ids, PruneOptions{Keep: 30 * day, Now: onDay(51).Started}
}

// withEachLie runs an operation once for each of its responses and each way to falsify that one.
func withEachLie(t *testing.T, base *memStore, ids []string, run func(r *Repository, s *memStore) error) {
	hiddenNames := []string{"", ids[1], ids[3]}
	if !testing.Short() {
		hiddenNames = append(hiddenNames, manifestFile, startedFile, "000001", ids[0], ids[2], ids[4])
	}
	for i, hidden := range hiddenNames {
		garbles := i%2 == 1
		for wrong := 1; ; wrong++ {
			responses, lie := 0, ""
			store := &liar{memStore: base.clone(), garbles: garbles}
			store.hides = func(e objstore.Entry) bool { return strings.HasPrefix(e.Name, hidden) }
			store.lies = func(operation, name string) bool {
				responses++
				if responses == wrong {
					lie = operation + " " + name
				}
				return responses == wrong
			}
			if err := run(Open(store), store.memStore); err != nil {
				t.Fatalf("after a wrong %q (garbled: %v, without %q): %v", lie, garbles, hidden, err)
			}
			if lie == "" {
				break
			}
		}
	}
}

func TestOneWrongResponseMakesPruneDeleteNothingMore(t *testing.T) {
	base, ids, options := history(t)
	want := base.clone()
	if _, err := Open(want).Prune(t.Context(), options); err != nil || len(want.files) == len(base.files) {
		t.Fatalf("the prune without a fault deleted nothing: %v", err)
	}
	withEachLie(t, base, ids, func(r *Repository, s *memStore) error {
		_, _ = r.Prune(t.Context(), options) // it may refuse
		for name := range want.files {
			if s.files[name] == nil {
				return fmt.Errorf("%s was deleted", name)
			}
		}
		if s.files[ids[0]+"/"+manifestFile] != nil && len(s.files) != len(base.files) {
			return fmt.Errorf("the expired backup has its manifest, and holes: %v", s.names())
		}
		return nil
	})
}

func TestOneWrongResponseMisleadsNoRestore(t *testing.T) {
	base, ids, _ := history(t)
	withEachLie(t, base, ids, func(r *Repository, _ *memStore) error {
		m, err := r.Find(t.Context(), "", nil)
		if err != nil {
			return nil // it has changed nothing
		}
		if m.ID != ids[3] {
			return fmt.Errorf("found %s, and the newest is %s", m.ID, ids[3])
		}
		for c, err := range r.Chunks(t.Context(), m, &m.Tables[0]) {
			if err == nil {
				_, err = r.ReadChunk(t.Context(), c)
			}
			if err != nil {
				return err
			}
		}
		return r.CheckFiles(t.Context(), m, []*Table{&m.Tables[0]})
	})
}

func TestAListedManifestIsNeverTakenForAbsent(t *testing.T) {
	s, ids, options := history(t)
	before := s.names()
	r := Open(&liar{memStore: s, lies: func(_, name string) bool { return name == ids[1]+"/"+manifestFile }})
	_, pruneErr := r.Prune(t.Context(), options)
	_, findErr := r.Find(t.Context(), "", nil)
	wantErrorWith(t, pruneErr, "a read says that it does not exist")
	wantErrorWith(t, findErr, "a read says that it does not exist")

	// The first listing of the folder backs the read up.
	listed := false
	r = Open(&liar{memStore: s, hides: func(objstore.Entry) bool { return true }, lies: func(_, name string) bool {
		first := name == ids[1] && !listed
		listed = listed || first
		return first || name == ids[1]+"/"+manifestFile
	}})
	_, pruneErr = r.Prune(t.Context(), options)
	wantErrorWith(t, pruneErr, "nothing was deleted")
	if !slices.Equal(s.names(), before) {
		t.Errorf("files were deleted: %v", s.names())
	}
}

func TestABackupThatNoListingShowsIsFoundByItsSuccessor(t *testing.T) {
	s := newMemStore()
	mustBackUp(t, s, onDay(0), "ab")
	hidden := mustBackUp(t, s, onDay(40), "aX").ID
	mustBackUp(t, s, onDay(50), "YX")
	r := Open(&liar{
		memStore: s,
		lies:     func(operation, _ string) bool { return operation == "list" },
		hides:    func(e objstore.Entry) bool { return e.Name == hidden },
	})
	if result, err := r.Prune(t.Context(), PruneOptions{Keep: 30 * day, Now: onDay(50).Started}); err != nil || len(result.Removed) != 1 {
		t.Fatal(result, err)
	}
	wantValues(t, s, hidden, "aX")
}

func TestABackupThatOnlyTheSecondLookFindsIsKept(t *testing.T) {
	s, ids, options := history(t)
	listings := 0
	r := Open(&liar{memStore: s, hides: func(e objstore.Entry) bool { return e.Name == ids[1] }, lies: func(_, name string) bool {
		if name == "" {
			listings++
		}
		return name == "" && listings <= 2
	}})
	if _, err := r.Prune(t.Context(), options); err != nil {
		t.Fatal(err)
	}
	wantValues(t, s, ids[1], "aX")
}

func TestNewerThanShowsWhatFindPassesOver(t *testing.T) {
	s, ids, _ := history(t)
	m, err := Open(s).Find(t.Context(), "", nil)
	if err != nil {
		t.Fatal(err)
	}
	if newer, err := Open(s).NewerThan(t.Context(), m); err != nil || len(newer) != 1 || newer[0].ID != ids[4] {
		t.Errorf("got %v (%v), want %s", newer, err, ids[4])
	}
}

type versionedStore struct{ *memStore }

func (versionedStore) Versioned(context.Context) bool { return true }

func TestPruneFreesNothingInAVersionedBucket(t *testing.T) {
	s, _, options := history(t)
	plain, _ := Open(s.clone()).Prune(t.Context(), options)
	for _, options.DryRun = range []bool{true, false} {
		got, err := Open(versionedStore{s}).Prune(t.Context(), options)
		if err != nil || got.FreedBytes != 0 || got.VersionedBytes == 0 || got.VersionedBytes != plain.FreedBytes {
			t.Errorf("got %+v (%v), and without versions %+v", got, err, plain)
		}
	}
}
