package backup

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"sync"

	"github.com/dunlindb/dunlin/internal/backup/objstore"
)

// manifestCache has the manifests that a command has read. No name is written twice, so only their
// existence can change. They are compressed: an hourly backup of a year has 9,000.
type manifestCache struct {
	mu    sync.Mutex // guards files
	files map[string][]byte
}

func (c *manifestCache) get(name string) (data []byte, found bool) {
	c.mu.Lock()
	compressed, found := c.files[name]
	c.mu.Unlock()
	if !found {
		return nil, false
	}
	_, decoder := indexCodec()
	data, err := decoder.DecodeAll(compressed, nil)
	return data, err == nil
}

func (c *manifestCache) put(name string, data []byte) {
	encoder, _ := indexCodec()
	compressed := slices.Clone(encoder.EncodeAll(data, nil)) // without the spare capacity
	c.mu.Lock()
	defer c.mu.Unlock()
	c.files[name] = compressed
}

func (c *manifestCache) forget(name string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.files, name)
}

func (r *Repository) readSealed(ctx context.Context, name string, into any) error {
	if data, found := r.manifests.get(name); found {
		return unseal(name, data, into)
	}
	data, err := readTwice(func() ([]byte, error) {
		data, err := r.store.Get(ctx, name)
		if err != nil {
			return nil, asCold(name, err)
		}
		return data, unseal(name, data, into)
	})
	if err == nil && path.Base(name) == manifestFile {
		r.manifests.put(name, data)
	}
	return err
}

func (r *Repository) putSealed(ctx context.Context, name string, v any) error {
	data, err := seal(v)
	if err != nil {
		return err
	}
	return r.store.Put(ctx, name, data)
}

func (r *Repository) header(ctx context.Context, id string) (h Header, err error) {
	name := id + "/" + startedFile
	err = r.readSealed(ctx, name, &h)
	if err == nil && h.ID != id {
		err = &DamageError{name, "it belongs to the backup " + h.ID}
	}
	return h, err
}

// Manifest returns the manifest of a backup. For an unfinished one the error wraps objstore.ErrNotExist.
// A backup that was deleted after the first call still has its manifest: see ExplainPruned.
func (r *Repository) Manifest(ctx context.Context, id string) (*Manifest, error) {
	name := id + "/" + manifestFile
	var m Manifest
	if err := r.readSealed(ctx, name, &m); err != nil {
		return nil, err
	}
	if m.ID != id {
		return nil, &DamageError{name, "it belongs to the backup " + m.ID}
	}
	for _, f := range m.Index {
		folder, number := splitName(f.Name)
		if folder != id+"/"+indexFolder || !numbered.MatchString(number) {
			return nil, &DamageError{name, fmt.Sprintf("it names an impossible index file, %q", f.Name)}
		}
	}
	for _, t := range m.Tables {
		if t.Definition == nil || slices.ContainsFunc(t.Index, func(i int) bool { return i < 0 || i >= len(m.Index) }) {
			return nil, &DamageError{name, "it describes an impossible table"}
		}
	}
	return &m, nil
}

// currentManifest is Manifest for a backup whose folder a new listing shows. The packs of a pruned backup
// keep its folder alive, so a manifest from the cache counts only while that folder lists it. The folder of
// an extract vanishes with the extract, unless a successor borrows its packs, and then replaces it.
func (r *Repository) currentManifest(ctx context.Context, id string) (*Manifest, error) {
	name := id + "/" + manifestFile
	_, isCached := r.manifests.get(name)
	m, err := r.Manifest(ctx, id)
	if err != nil || !isCached || m.Extract != nil {
		return m, err
	}
	entries, err := r.store.List(ctx, id)
	if err != nil || hasEntry(entries, manifestFile) {
		return m, err
	}
	r.manifests.forget(name)
	return r.Manifest(ctx, id)
}

// isDeleted reports whether two listings and a read agree that the manifest of a backup is gone.
func (r *Repository) isDeleted(ctx context.Context, id string) (bool, error) {
	entries, err := listTwice(ctx, r.store, id)
	if err != nil || hasEntry(entries, manifestFile) {
		return false, err
	}
	r.manifests.forget(id + "/" + manifestFile)
	_, err = r.Manifest(ctx, id)
	if errors.Is(err, objstore.ErrNotExist) {
		return true, nil
	}
	return false, err
}

func hasEntry(entries []objstore.Entry, name string) bool {
	return slices.ContainsFunc(entries, func(e objstore.Entry) bool { return e.Name == name })
}
