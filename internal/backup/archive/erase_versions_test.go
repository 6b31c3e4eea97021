package archive

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/dunlindb/dunlin/internal/backup"
	"github.com/dunlindb/dunlin/internal/backup/create"
	"github.com/dunlindb/dunlin/internal/backup/objstore"
	"github.com/dunlindb/dunlin/internal/backup/protocol"
)

// oldVersion is a file that a memStore with versioning has deleted.
type oldVersion struct {
	data               []byte
	readErr, deleteErr error
	stays              bool // its removal succeeds, and does nothing
}

func (m *memStore) keepVersion(name string, old oldVersion) objstore.Version {
	v := objstore.Version{Name: name, ID: fmt.Sprint(rand.Uint64()), Size: int64(len(old.data))}
	m.old[v] = old
	return v
}

func (m *memStore) OldVersions(_ context.Context, want func(string) bool) (versions []objstore.Version, versioned bool, err error) {
	if m.old == nil {
		return nil, false, nil
	}
	err = m.do(func() {
		versions = slices.DeleteFunc(slices.Collect(maps.Keys(m.old)), func(v objstore.Version) bool { return !want(v.Name) })
	})
	return versions, true, err
}

func (m *memStore) GetVersion(_ context.Context, v objstore.Version) ([]byte, error) {
	var old oldVersion
	if err := m.do(func() { old = m.old[v] }); err != nil {
		return nil, err
	}
	if old.data == nil {
		return nil, objstore.ErrNotExist
	}
	return old.data, old.readErr
}

func (m *memStore) DeleteVersion(_ context.Context, v objstore.Version) error {
	var old oldVersion
	err := m.do(func() {
		if old = m.old[v]; old.deleteErr == nil && !old.stays {
			delete(m.old, v)
		}
	})
	if err != nil {
		return err
	}
	return old.deleteErr
}

// versionsWith is filesWith for old versions.
func (c *cluster) versionsWith(text string) (versions []objstore.Version) {
	for v, old := range c.store.old {
		if plain, _ := unzip.DecodeAll(old.data, nil); patternOf(text).Match(plain) {
			versions = append(versions, v)
		}
	}
	slices.SortFunc(versions, func(a, b objstore.Version) int { return strings.Compare(a.Name, b.Name) })
	return versions
}

// withOldVersions is withSecrets in a bucket that has kept the pruned backups.
func withOldVersions(t *testing.T) *cluster {
	c := newCluster(t)
	c.store.old = map[objstore.Version]oldVersion{}
	c.segmentSize = 1024
	c.live(4)
	c.prune(new(year))
	c.live(2)
	if len(c.versionsWith(secret)) == 0 {
		t.Fatal("the prune has left no old version with a match")
	}
	return c
}

func (c *cluster) eraseWithVersions(text string) backup.Erased {
	c.t.Helper()
	done := c.eraseEverywhere(text)
	if left := c.versionsWith(text); len(left) > 0 {
		c.t.Fatalf("%s is still in the old versions %v", text, left)
	}
	return done
}

func TestErasureRemovesOnlyTheVersionsWithAMatch(t *testing.T) {
	c := withOldVersions(t)
	one := c.saved[0]
	want, before := c.contents(one), maps.Clone(c.store.old)
	holders, current := c.versionsWith(one), c.filesWith(one)
	done := c.eraseWithVersions(one)
	for v := range before {
		if _, stays := c.store.old[v]; stays == slices.Contains(holders, v) {
			t.Errorf("%s stays: %v; the versions with a match were %v", v.Name, stays, holders)
		}
	}
	if len(holders) == 0 || !done.Versioned || done.Versions != len(holders)+len(current) {
		t.Errorf("%+v, after a match in %v and %v", done, holders, current)
	}
	if got := c.contents("nothing"); !maps.Equal(got, want) {
		t.Errorf("the backups have %v, want %v", got, want)
	}
	c.expectAll()
}

func TestErasureOfVersionsMayStopAnywhere(t *testing.T) {
	c := withOldVersions(t)
	want := c.contents(secret)
	atEachOperation(c, func(c *cluster) { c.eraseWithVersions(secret) }, func(c *cluster, last int64) {
		c.killAt(last)
		done, err := c.tryErase(secret, backup.EraseOptions{})
		c.store.before = nil
		if err == nil && len(done.Unreached) == 0 && len(c.versionsWith(secret)) > 0 {
			t.Fatalf("killed at operation %d, the erasure has succeeded", last)
		}
		c.eraseWithVersions(secret)
		if got := c.contents("nothing"); !maps.Equal(got, want) {
			t.Fatalf("killed at operation %d, the backups have %v, want %v", last, got, want)
		}
	})
}

func TestErasureNamesTheVersionsThatStay(t *testing.T) {
	intact := withOldVersions(t)
	holder := intact.versionsWith(secret)[0]
	data := intact.store.old[holder].data
	denied := &objstore.RefusedError{Code: "AccessDenied"}
	for why, old := range map[string]oldVersion{
		"Object Lock":           {data: data, deleteErr: denied},
		"s3:GetObjectVersion":   {data: data, readErr: denied},
		"cold storage class":    {data: data, readErr: objstore.ErrCold},
		"still has the version": {data: data, stays: true},
		"--drop-damaged":        {data: make([]byte, len(data))},
	} {
		c := intact.fork()
		c.store.old[holder] = old
		done, err := c.tryErase(secret, backup.EraseOptions{})
		if err != nil || len(done.Unreached) != 1 || !strings.Contains(done.Unreached[0], why) {
			t.Fatalf("%s: %v, %q", why, err, done.Unreached)
		}
		if kept := done.KeptVersions; len(kept) != 1 || kept[0].File != holder.Name || kept[0].ID != holder.ID {
			t.Errorf("%s: %v stay, want %v", why, kept, holder)
		}
		delete(c.store.old, holder)
		if left := c.versionsWith(secret); len(left) > 0 {
			t.Errorf("%s: %v stay too", why, left)
		}
	}

	intact.store.old[holder] = oldVersion{data: make([]byte, len(data))}
	done, err := intact.tryErase(secret, backup.EraseOptions{DropDamaged: true})
	if _, stays := intact.store.old[holder]; err != nil || len(done.Unreached) > 0 || stays {
		t.Errorf("the damaged version stays: %v (%v, %q)", stays, err, done.Unreached)
	}
}

// TestErasureKeepsTheLastCopyOfAPack: somebody has deleted a pack of an extract, which its old version can repair.
func TestErasureKeepsTheLastCopyOfAPack(t *testing.T) {
	intact := withOldVersions(t)
	intact.forget(secret)
	holders := intact.filesWith(secret)
	pack := holders[slices.IndexFunc(holders, func(name string) bool { // of an extract
		return intact.store.files[strings.Replace(name, "packs/000001", "manifest.json", 1)] != nil
	})]
	sibling := func(name string) string { return strings.Replace(pack, "packs/000001", name, 1) }
	for _, damaged := range []string{"", "index/000001", "manifest.json"} {
		c := intact.fork()
		if damaged != "" {
			c.store.garble(sibling(damaged))
		}
		must(t, c.store.Delete(t.Context(), pack))
		done, err := c.tryErase(secret, backup.EraseOptions{})
		isKept := slices.ContainsFunc(c.versionsWith(secret), func(v objstore.Version) bool { return v.Name == pack })
		if err != nil || len(done.Unreached) == 0 || !isKept {
			t.Fatalf("with damage in %q, the old version is kept: %v (%v, %q)", damaged, isKept, err, done.Unreached)
		}
		c.store.files[pack] = intact.store.files[pack]
		if damaged != "" {
			c.store.files[sibling(damaged)] = intact.store.files[sibling(damaged)]
		}
		c.eraseWithVersions(secret)
		c.expectAll()
	}
}

func TestErasureListsTheVersionsOfADeletedLocation(t *testing.T) {
	c := withOldVersions(t)
	for _, name := range c.store.names() {
		must(t, c.store.Delete(t.Context(), name))
	}
	holders := c.versionsWith(secret)
	done, err := c.tryErase(secret, backup.EraseOptions{})
	if err != nil || len(done.Unreached) == 0 || len(done.KeptVersions) != len(holders) || len(c.versionsWith(secret)) != len(holders) {
		t.Errorf("of %v, these stay: %v (%v)", holders, done.KeptVersions, err)
	}
	clear(c.store.old)
	if _, err := c.tryErase(secret, backup.EraseOptions{}); err == nil || !strings.Contains(err.Error(), "has no backups") {
		t.Errorf("in an empty location, the erasure ends with %v", err)
	}
}

// TestErasureKeepsVersionsUntilTheirReplacementIsIntact: a replacement is damaged before the command is repeated.
func TestErasureKeepsVersionsUntilTheirReplacementIsIntact(t *testing.T) {
	c := withOldVersions(t)
	packs, versions := c.store.packs(), c.store.old
	c.store.old = nil // so that the erasure ends before it removes a version
	c.eraseEverywhere(secret)
	c.store.old = versions
	replacement := slices.DeleteFunc(c.store.packs(), func(name string) bool { return slices.Contains(packs, name) })[0]
	c.store.flip(replacement, len(c.store.files[replacement])-1)
	holders := c.versionsWith(secret)
	done, err := c.tryErase(secret, backup.EraseOptions{})
	if err != nil || len(done.KeptVersions) != len(holders) || len(c.versionsWith(secret)) != len(holders) {
		t.Errorf("of %v, these stay: %v (%v)", holders, done.KeptVersions, err)
	}
}

// TestACleanCopyClearsAnUnreadableVersion: both repairs of the manual leave such a version.
func TestACleanCopyClearsAnUnreadableVersion(t *testing.T) {
	c := withOldVersions(t)
	one := c.saved[0]
	pack := slices.DeleteFunc(c.store.packs(), func(name string) bool { return slices.Contains(c.filesWith(one), name) })[0]
	data := c.store.files[pack]
	cold := c.store.keepVersion(pack, oldVersion{data: data, readErr: objstore.ErrCold})
	damaged := c.store.keepVersion(pack, oldVersion{data: data[:len(data)-1]})
	c.eraseWithVersions(one)
	if c.store.old[cold].data == nil || c.store.old[damaged].data == nil {
		t.Error("a version without a match was removed")
	}
}

func TestErasureSparesOldVersionsOfOtherTables(t *testing.T) {
	c := newCluster(t)
	c.store.old = map[objstore.Version]oldVersion{}
	c.onCatalog = func(catalog *protocol.Catalog) { catalog.Tables[0].Name = "copy" }
	c.live(1)
	c.truncate()
	c.now = c.now.Add(day)
	c.backUp(create.Options{Full: true})
	_, err := c.repo().Prune(t.Context(), backup.PruneOptions{Now: c.now})
	must(t, err)
	holders := c.versionsWith(secret)
	done, err := c.tryErase(secret, backup.EraseOptions{})
	if err != nil || len(done.Unreached) > 0 || len(holders) == 0 || !slices.Equal(c.versionsWith(secret), holders) {
		t.Errorf("of %v, these stay: %v (%v, %q)", holders, c.versionsWith(secret), err, done.Unreached)
	}
}
