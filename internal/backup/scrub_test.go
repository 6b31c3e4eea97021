package backup

import (
	"bytes"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"syscall"
	"testing"
)

// memDisk is a memStore that does not check its own bytes.
type memDisk struct {
	*memStore
	readErr  func() error // may fail a read of a chunk
	patchErr error
}

func (d *memDisk) GetRange(ctx context.Context, name string, offset, length int64) ([]byte, error) {
	if d.readErr != nil {
		if err := d.readErr(); err != nil {
			return nil, err
		}
	}
	return d.memStore.GetRange(ctx, name, offset, length)
}

func (d *memDisk) Patch(_ context.Context, name string, offset int64, data []byte) error {
	if d.patchErr != nil {
		return d.patchErr
	}
	d.files[name] = append(bytes.Clone(d.files[name][:offset]), data...) // each pack has one chunk
	return nil
}

// scrubDue scrubs the share of the only pack, for a source that has a value in the first row.
func (d *memDisk) scrubDue(t *testing.T, value byte, begun func()) (_ Scrubbed, reused bool) {
	t.Helper()
	ctx := t.Context()
	w, err := Open(d).Begin(ctx, onDay(1))
	if err != nil {
		t.Fatal(err)
	}
	old, err := w.Previous("kv").Seek(ctx, "")
	if err != nil {
		t.Fatal(err)
	}
	chunk := old.Chunks[0]
	w.earlier[0].scrubbed = shareOf(chunk.Pack) + scrubShares - 1
	if begun != nil {
		begun()
	}
	result, scrubErr := w.Scrub(ctx, func(context.Context, *Table, *Segment, []Chunk) (map[Chunk][]byte, error) {
		return map[Chunk][]byte{chunk: chunkOf("0", value)}, nil
	}, nil)
	_, reused, err = w.Reuse(ctx, chunk, false)
	if err := errors.Join(scrubErr, err); err != nil {
		t.Fatal(err)
	}
	w.Abandon(ctx)
	return result, reused
}

func withOneChunk(t *testing.T) (d *memDisk, pack string) {
	d = &memDisk{memStore: newMemStore()}
	return d, mustBackUp(t, d.memStore, onDay(0), "a").ID + "/packs/000001"
}

func TestWrongReadsMakeAScrubChangeNothing(t *testing.T) {
	for _, value := range []byte("aX") {
		for _, failures := range []int{1, 100} {
			d, _ := withOneChunk(t)
			before, left := maps.Clone(d.files), failures
			d.readErr = func() error {
				if left--; left < 0 {
					return nil
				}
				return syscall.EIO
			}
			result, reused := d.scrubDue(t, value, nil)
			lasts := failures > 1
			if !maps.EqualFunc(d.files, before, bytes.Equal) || (len(result.Unrepaired) > 0) != lasts || reused == lasts {
				t.Errorf("%c, %d failures: %+v, reused: %v, files: %q", value, failures, result, reused, d.names())
			}
		}
	}
}

func TestAChunkThatStaysDamagedIsNotReused(t *testing.T) {
	d, pack := withOneChunk(t)
	d.files[pack][9] ^= 1
	d.patchErr = syscall.EPERM
	if result, reused := d.scrubDue(t, 'a', nil); reused || len(result.Unrepaired) != 1 || !strings.Contains(result.Unrepaired[0], d.patchErr.Error()) {
		t.Errorf("%+v, reused: %v", result, reused)
	}
	d.patchErr = nil
	if result, reused := d.scrubDue(t, 'a', nil); !reused || !slices.Equal(result.Repaired, []string{pack}) {
		t.Errorf("%+v, reused: %v", result, reused)
	}
	wantValues(t, d.memStore, "", "a")
}

func TestAResumedBackupIsScrubbed(t *testing.T) {
	d, pack := withOneChunk(t)
	delete(d.files, folderOf(pack)+"/"+manifestFile)
	d.files[pack][9] ^= 1
	if result, reused := d.scrubDue(t, 'a', nil); reused || len(result.Unrepaired) > 0 {
		t.Errorf("%+v, reused: %v", result, reused)
	}
}

func TestAPrunedPackIsNotWrittenAgain(t *testing.T) {
	d, pack := withOneChunk(t)
	result, _ := d.scrubDue(t, 'a', func() {
		delete(d.files, folderOf(pack)+"/"+manifestFile)
		delete(d.files, pack)
	})
	if d.files[pack] != nil || len(result.Unrepaired) > 0 {
		t.Errorf("%+v, files: %q", result, d.names())
	}
}
