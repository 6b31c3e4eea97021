package node

import (
	"errors"
	"fmt"
	"log/slog"
	"maps"

	"github.com/google/uuid"

	"github.com/dunlindb/dunlin/internal/cluster/catalog"
	"github.com/dunlindb/dunlin/internal/cluster/copyguard"
	"github.com/dunlindb/dunlin/internal/cluster/document"
	"github.com/dunlindb/dunlin/internal/diagnose/doctor"
	"github.com/dunlindb/dunlin/internal/diagnose/nospace"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/replica"
	"github.com/dunlindb/dunlin/storage"
)

// RestoreOptions say what Restore makes of a directory.
type RestoreOptions struct {
	// Name of the new cluster. Copies of one cluster that are given the same name belong together.
	Name string
	// AllowDeletedRows lets the node in although its write fence is below the GC horizon of a
	// later copy. Rows that were deleted between the two copies may then come back.
	AllowDeletedRows bool
}

// Restored describes a directory after Restore.
type Restored struct {
	Cluster uuid.UUID
	Members int
	// Already says that the directory's cluster had been restored under this name. It stays in that cluster.
	Already bool
	// RetentionCommands set the suspended retention periods and rules again.
	RetentionCommands []string
}

// Restore makes the copy of a node in cfg.DataDir a member of a new cluster, which has the
// members, tables and users of the original one but cannot connect to it. No rows change, and no
// other node is contacted. Retention periods and rules are suspended. The change is atomic, and may be repeated.
func Restore(cfg Config, env Env, opts RestoreOptions) (_ Restored, err error) {
	if err := env.validate(); err != nil {
		return Restored{}, err
	}
	if opts.Name == "" || len(opts.Name) > document.NameMax {
		return Restored{}, fmt.Errorf("node: the name of the new cluster has %d bytes: give 1 to %d", len(opts.Name), document.NameMax)
	}
	if !storage.Exists(env.FS, cfg.DataDir) {
		return Restored{}, fmt.Errorf("node: %s is not a data directory: give the directory that contains meta, rows and hints", cfg.DataDir)
	}
	if err := nospace.New(env.FS, cfg.DataDir, slog.New(slog.DiscardHandler)).Check(); err != nil {
		return Restored{}, fmt.Errorf("node: %w", err)
	}
	engine, err := storage.OpenTentative(cfg.storage(), storage.Env{
		FS: env.FS, Logger: env.Logger, Registerer: env.Registry, Fatal: env.Fatal, Simulated: env.Simulated,
	})
	if err != nil {
		return Restored{}, err
	}
	defer func() { err = errors.Join(err, engine.Close()) }()
	var r copyguard.Restoration
	if opts.AllowDeletedRows {
		r.FenceFloor = hlc.FromTime(env.Physical())
	}
	return restoreMeta(engine.Meta(), opts.Name, r)
}

func restoreMeta(meta *storage.Meta, name string, r copyguard.Restoration) (Restored, error) {
	doc, err := catalog.StoredDocument(meta)
	if err != nil {
		return Restored{}, err
	}
	already := catalog.RestoredAs(doc, name)
	values := map[string][]byte{}
	if !already {
		if values, err = catalog.Restored(meta, name); err != nil {
			return Restored{}, err
		}
		maps.Copy(values, replica.Restored(&doc.Schema))
		r.Forget = doc.Layout.Members
	}
	history, err := copyguard.Restored(meta, r)
	if err != nil {
		return Restored{}, err
	}
	maps.Copy(values, history)
	if err := meta.SetAll(values); err != nil {
		return Restored{}, err
	}
	if doc, err = catalog.StoredDocument(meta); err != nil {
		return Restored{}, err
	}
	return Restored{
		Cluster: doc.Cluster, Members: len(doc.Layout.Members), Already: already,
		RetentionCommands: doctor.RetentionCommands(&doc.Schema),
	}, nil
}
