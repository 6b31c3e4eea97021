package pebblefs

import (
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/dunlindb/dunlin/storage/internal/stopmark"
)

// orderedMarkers is a file system that keeps a switch of manifests in order across a power loss.
//
// Pebble creates the new manifest, creates a marker file that names it, removes the old marker,
// and only then syncs the directory. A disk that reorders those entries could keep a marker without its
// manifest, or no marker at all, and the store would not open. So the directory is synced between the steps.
type orderedMarkers struct{ vfs.FS }

// Create is vfs.FS's.
func (o orderedMarkers) Create(path string, category vfs.DiskWriteCategory) (vfs.File, error) {
	if err := o.syncBeforeMarker(path); err != nil {
		return nil, err
	}
	return o.FS.Create(path, category)
}

// Remove is vfs.FS's.
func (o orderedMarkers) Remove(path string) error {
	if err := o.syncBeforeMarker(path); err != nil {
		return err
	}
	return o.FS.Remove(path)
}

// Unwrap is vfs.FS's.
func (o orderedMarkers) Unwrap() vfs.FS { return o.FS }

func (o orderedMarkers) syncBeforeMarker(path string) error {
	if !strings.HasPrefix(o.PathBase(path), "marker.manifest.") {
		return nil
	}
	return stopmark.SyncDir(o.FS, o.PathDir(path))
}
