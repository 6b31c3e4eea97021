package datadir

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/google/uuid"

	"github.com/dunlindb/dunlin/antientropy"
	"github.com/dunlindb/dunlin/internal/cluster/catalog"
	"github.com/dunlindb/dunlin/internal/cluster/document"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/replica"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

// The directory formats of the releases.
const (
	format1 = 1 // release 0.1
	format3 = 3 // since release 0.2
	format4 = 4 // with sealed runs, which storage hides
	format5 = 5 // with extended runs, likewise
	format6 = 6 // with synopses, likewise
	format7 = 7 // with rows in kept logs, likewise
)

// Keys of the meta store that all formats share.
const (
	keyNode    = "catalog/node"
	keyCeiling = "node/ceiling"
)

// directory is what one node has stored, in the terms of the current format.
type directory struct {
	path  string
	store *storage.Stopped

	node    ring.NodeID
	catalog *document.Document
	view    *schema.View
	// lastRun is about when the node was stopped or copied: its clock ceiling, which a running
	// node keeps a few seconds ahead.
	lastRun  time.Time
	fence    hlc.Timestamp
	horizons *[token.Ranges]int64 // tombstones up to these Unix seconds may be gone
	gaps     []storage.Gap        // what the node had in quarantine
}

func openDirectory(w *storage.Workspace, path string, rescue bool) (*directory, error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, explain(path, err)
	}
	if !info.IsDir() {
		return nil, fmt.Errorf("%s is not a directory: give a node's data directory, and unpack an archive first", path)
	}
	d := &directory{path: path}
	open := w.Open
	if rescue {
		open = w.Rescue
	}
	if d.store, err = open(path); err == nil {
		err = d.load()
	}
	if err == nil && d.hasUnknownTable() {
		d.store.LostMeta = true
		if !rescue {
			return nil, explain(path, fmt.Errorf("%w: the store meta has lost changes to the schema: there are rows of a later table", storage.ErrCorrupt))
		}
	}
	switch {
	case err == nil:
		return d, nil
	case d.store != nil && (d.store.LostMeta || d.store.LostFiles):
		return nil, fmt.Errorf("%s cannot be rescued, because it is damaged and has no whole catalog: %w. "+
			"Leave it out: other replicas may hold its ranges", path, err)
	case rescue && errors.Is(err, storage.ErrCorrupt):
		return nil, fmt.Errorf("%s cannot be rescued: %w. Leave it out: other replicas may hold its ranges", path, err)
	}
	return nil, explain(path, err)
}

// hasUnknownTable reports whether there are rows of a table id that the catalog has not given out. A node
// stores a catalog before any row of its tables, so that catalog is an earlier one. Damage shows no rows.
func (d *directory) hasUnknownTable() bool {
	if d.store.Format == format1 {
		return false
	}
	lower := tableSpan(d.catalog.Schema.NextTable).Lower
	cursor, err := d.store.Cursor(lower, tableSpan(math.MaxInt32).Lower)
	if err != nil {
		return false
	}
	defer cursor.Close()
	return cursor.Seek(lower)
}

// explain says what to do about a directory that cannot be opened.
func explain(path string, err error) error {
	var partial *storage.PartialError
	switch {
	case errors.Is(err, storage.ErrInUse):
		return fmt.Errorf("a node is running in %s: stop it, give a snapshot of its disk, or back up the live cluster without --from-data-dir", path)
	case errors.Is(err, storage.ErrNoDataDir):
		return fmt.Errorf("%s is not a data directory: %s", path, suggest(path))
	case errors.Is(err, catalog.ErrNoCatalog):
		return fmt.Errorf("the node of %s never joined a cluster, so it has no data: leave it out", path)
	case errors.Is(err, os.ErrPermission):
		return fmt.Errorf("cannot read %s: %w: run the command as the node's account", path, err)
	case errors.As(err, &partial):
		return fmt.Errorf("%s is not a complete data directory: %s. Leave it out, or copy it again: "+
			"from a stopped node, or with an atomic snapshot", path, partial.Reason)
	case errors.Is(err, storage.ErrCorrupt):
		return fmt.Errorf("%s is damaged: %w. Leave it out: other replicas may hold its ranges. "+
			"If none does, --rescue reads all that is left", path, err)
	}
	return fmt.Errorf("cannot read %s: %w", path, err)
}

// suggest looks for data directories inside one that is none, such as a mounted snapshot.
func suggest(path string) string {
	const marker = "meta"
	for _, depth := range []string{"*", "*/*", "*/*/*"} {
		found, _ := filepath.Glob(filepath.Join(path, depth, marker))
		for i := range found {
			found[i] = filepath.Dir(found[i])
		}
		if len(found) > 0 {
			return "did you mean " + strings.Join(found, " ") + "?"
		}
	}
	return "give the directory that contains meta, rows and hints"
}

// load reads the meta store.
func (d *directory) load() (err error) {
	meta := d.store.Meta()
	switch d.store.Format {
	case format1:
		err = d.loadFormat1(meta)
	case format3, format4, format5, format6, format7:
		err = d.loadFormat3(meta)
	default:
		err = fmt.Errorf("it has format version %d, which no release wrote: run the binary that wrote it", d.store.Format)
	}
	if err != nil {
		return err
	}
	origin := schema.Origin{Cluster: d.catalog.Cluster, Version: d.catalog.Version}
	if d.view, err = schema.NewView(origin, &d.catalog.Layout, &d.catalog.Schema); err != nil {
		return err
	}
	if d.fence, err = replica.StoredFence(meta); err != nil {
		return err
	}
	id, _, err := meta.Get(keyNode)
	if err != nil {
		return err
	}
	if d.node, err = uuid.ParseBytes(id); err != nil {
		return fmt.Errorf("its node id: %w: %w", storage.ErrCorrupt, err)
	}
	ceiling, _, err := meta.Get(keyCeiling)
	if len(ceiling) == 8 {
		d.lastRun = hlc.Timestamp(binary.BigEndian.Uint64(ceiling)).Time()
	}
	return err
}

func (d *directory) loadFormat3(meta *storage.Meta) (err error) {
	if d.catalog, err = catalog.StoredDocument(meta); err != nil {
		return err
	}
	if d.horizons, err = antientropy.StoredHorizons(meta); err != nil {
		return err
	}
	d.gaps, err = replica.StoredGaps(meta)
	return err
}
