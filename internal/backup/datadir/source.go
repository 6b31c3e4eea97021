package datadir

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/google/uuid"

	"github.com/dunlindb/dunlin/internal/input/cqlname"
	"github.com/dunlindb/dunlin/internal/input/units"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/storage"
)

// Options say what is read, and what is accepted.
type Options struct {
	// Tables are names with their keyspace; none means all. A dropped table that is still kept for
	// undo is read only if it is named.
	Tables []string
	// Level is how many replicas of each range the directories must hold. Local levels refer to the
	// datacenter of the first directory.
	Level quorum.Level
	// AllowDeletedRows accepts a directory that is older than the GC horizon of another.
	AllowDeletedRows bool
	// Rescue reads all that is readable of damaged directories and quarantined ranges, and counts
	// them toward the level, although deleted or older rows may reappear.
	Rescue bool
	// Now decides what has expired.
	Now time.Time
}

// Source is some data directories of one cluster. It is safe for concurrent use.
type Source struct {
	opts      Options
	workspace *storage.Workspace
	dirs      []*directory
	newest    *directory    // by its catalog
	schema    schema.Schema // of newest, with all selected tables online
	tables    []*table
	pending   *storage.Spool // rows of hints and logged batches

	mu       sync.Mutex // guards warnings
	warnings []string
}

// Open opens directories, and checks that they can be merged and hold every range of the tables.
func Open(ctx context.Context, paths []string, opts Options) (*Source, error) {
	if len(paths) == 0 {
		return nil, errors.New("no data directory is given")
	}
	workspace, err := storage.NewWorkspace()
	if err != nil {
		return nil, err
	}
	s := &Source{opts: opts, workspace: workspace}
	if err := s.open(ctx, paths); err != nil {
		return nil, errors.Join(err, workspace.Close())
	}
	return s, nil
}

func (s *Source) open(ctx context.Context, paths []string) error {
	for _, path := range paths {
		if err := ctx.Err(); err != nil {
			return err
		}
		d, err := openDirectory(s.workspace, path, s.opts.Rescue)
		if err != nil {
			return err
		}
		if d.lastRun.IsZero() || d.lastRun.After(s.opts.Now) {
			d.lastRun = s.opts.Now
		}
		if err := s.add(d); err != nil {
			return err
		}
	}
	if err := s.selectTables(); err != nil {
		return err
	}
	for _, t := range s.tables {
		if err := s.checkCoverage(t, t.ranges); err != nil {
			return err
		}
	}
	if err := s.checkHorizons(); err != nil {
		return err
	}
	s.warnOfMembers()
	if err := s.loadPending(ctx); err != nil {
		return err
	}
	s.warnOfDropped()
	return nil
}

// Close releases the directories. No scan may be running.
func (s *Source) Close() error { return s.workspace.Close() }

// Cluster is the id of the directories' cluster.
func (s *Source) Cluster() uuid.UUID { return s.newest.catalog.Cluster }

// Times returns about when the oldest and the newest directory were last written.
func (s *Source) Times() (oldest, newest time.Time) {
	times := make([]time.Time, len(s.dirs))
	for i, d := range s.dirs {
		times[i] = d.lastRun
	}
	return slices.MinFunc(times, time.Time.Compare), slices.MaxFunc(times, time.Time.Compare)
}

// Warnings say what may be missing from the rows, or may have come back. Scans add to them.
func (s *Source) Warnings() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.warnings)
}

// warnf keeps the number of warnings small: they go into the manifest, and a failing disk has many.
func (s *Source) warnf(format string, args ...any) {
	const most, leftOut = 50, "further warnings are left out"
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case len(s.warnings) < most:
		s.warnings = append(s.warnings, fmt.Sprintf(format, args...))
	case s.warnings[len(s.warnings)-1] != leftOut:
		s.warnings = append(s.warnings, leftOut)
	}
}

// rescueWarning is the first warning of a backup for which anything was rescued.
const rescueWarning = "the backup was rescued from damaged data directories: rows may be missing, " +
	"and deleted rows or older versions of rows may reappear"

// warnOfRescue is warnf for damage that Options.Rescue has accepted.
func (s *Source) warnOfRescue(format string, args ...any) {
	s.warnf(format, args...)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.warnings[0] != rescueWarning {
		s.warnings = slices.Insert(s.warnings, 0, rescueWarning)
	}
}

// add takes a directory, if it is another node of the same cluster.
func (s *Source) add(d *directory) error {
	for _, other := range s.dirs {
		switch {
		case d.catalog.Cluster != other.catalog.Cluster:
			return fmt.Errorf("%s belongs to cluster %q (%s), but %s to cluster %q (%s): give the directories of one cluster",
				other.path, other.catalog.Name, other.catalog.Cluster, d.path, d.catalog.Name, d.catalog.Cluster)
		case d.node == other.node:
			return fmt.Errorf("%s and %s are the same node (%s), last running at %s and %s: give one directory for each node",
				other.path, d.path, d.node, formatTime(other.lastRun), formatTime(d.lastRun))
		}
	}
	if files := d.store.Salvaged(); len(files) > 0 {
		s.warnOfRescue("%s has damaged files, of which only the readable blocks were used: %s", d.path, listSome(files))
	}
	if d.store.LostFiles {
		s.warnOfRescue("a MANIFEST file in %s is damaged, or lists table files that are missing. All table files that are there were read, "+
			"perhaps with rows that the node had removed", d.path)
	}
	if d.store.LostMeta {
		s.warnOfRescue("the meta store of %s is damaged, so its catalog, version %d, may be an earlier one. Unless another directory has a newer catalog, "+
			"tables that were created or truncated since lack their rows, and later changes of columns and users are missing: keep the directory",
			d.path, d.catalog.Version.Number)
	}
	if d.store.LostRows && s.opts.Rescue {
		s.warnOfRescue("the log of %s is damaged, and was read up to the damage: the writes and deletes that followed in that log "+
			"are missing, unless another replica has them. They are among the node's last before %s", d.path, formatTime(d.lastRun))
	} else if d.store.LostRows {
		s.warnf("the log of %s is damaged: its latest writes are missing, unless another replica has them", d.path)
	}
	if logs := d.store.DamagedLogs(); len(logs) > 0 && d.store.LostRows {
		const flag = "--accept-damaged-log "
		s.warnOfRescue(`this backup may lack intact rows that follow the damage in %s. To keep those too, copy that directory, `+
			`and start its node once with "%s%s"`, d.path, flag, strings.Join(logs, " "+flag))
	}
	s.dirs = append(s.dirs, d)
	if s.newest == nil || d.catalog.Version.After(s.newest.catalog.Version) {
		s.newest = d
	}
	return nil
}

func formatTime(t time.Time) string { return t.UTC().Format(time.RFC3339) }

// selectTables finds the tables of the options in the newest catalog.
func (s *Source) selectTables() error {
	s.opts.Tables = cqlname.ResolveAll(s.opts.Tables, s.knownNames())
	s.schema = s.newest.catalog.Schema
	selected := s.newest.view.OnlineTables()
	if len(s.opts.Tables) > 0 {
		selected = nil
	}
	for _, name := range s.opts.Tables {
		t, err := s.findTable(name)
		if err != nil {
			return err
		}
		if !slices.Contains(selected, t) {
			selected = append(selected, t)
		}
	}
	for _, t := range selected {
		if t.Offline != nil {
			online, err := schema.BringOnline(t.ID, schema.Naming{})(s.schema)
			if err != nil {
				return fmt.Errorf("cannot read the dropped table %s: %w", t.ClientName(), err)
			}
			s.schema = online
		}
		s.tables = append(s.tables, s.newTable(t))
	}
	return nil
}

// knownNames lists the tables of all directories, with the dropped ones.
func (s *Source) knownNames() (names []string) {
	for _, d := range s.dirs {
		for _, t := range d.view.Tables() {
			names = append(names, t.ClientName())
		}
	}
	return names
}

// findTable returns the online table with a name, or else the one that was dropped last.
func (s *Source) findTable(name string) (*schema.TableView, error) {
	var dropped *schema.TableView
	var names []string
	for _, t := range s.newest.view.Tables() {
		switch {
		case t.Offline == nil && t.FullName() == name:
			return t, nil
		case t.Offline == nil:
			names = append(names, t.FullName())
		case t.Undoable() && t.ClientName() == name:
			if dropped == nil || !t.Offline.Since.Before(dropped.Offline.Since) {
				dropped = t
			}
		}
	}
	if dropped != nil {
		return dropped, nil
	}
	for _, d := range s.dirs {
		keyspace, table, _ := strings.Cut(name, ".")
		if d.view.TableNamed(keyspace, table) != nil {
			return nil, fmt.Errorf("table %s is in %s, but the newer catalog of %s has dropped it: give only directories from before the DROP",
				name, d.path, s.newest.path)
		}
	}
	return nil, fmt.Errorf("there is no table %q in these directories: they have %s", name, listSome(names))
}

// warnOfDropped names the rows that some directory has, and the newest catalog has given up. They
// may be what the user is after.
func (s *Source) warnOfDropped() {
	seen := map[uint32]bool{}
	for _, t := range s.tables {
		seen[t.ID] = true
	}
	for _, d := range s.dirs {
		for _, t := range d.view.Tables() {
			name := t.ClientName()
			if seen[t.ID] || len(s.opts.Tables) > 0 && !slices.Contains(s.opts.Tables, name) {
				continue
			}
			switch {
			case t.Offline == nil:
				s.warnf("the rows that %s has of %s are left out: the newer catalog of %s has dropped or truncated the table. "+
					"To get them, give only directories from before that", d.path, name, s.newest.path)
			case !t.Undoable() || d != s.newest:
				continue
			case d.view.TableNamed(t.ClientKeyspace(), t.Name) == nil:
				s.warnf("the dropped table %s is left out: to get it, add --table %s", name, name)
			default:
				s.warnf("the rows that %s had until %s are left out: they were truncated or replaced, and are kept only for undo",
					name, formatTime(t.Offline.Since))
			}
			seen[t.ID] = true
		}
	}
}

// warnOfMembers names the members whose directories are missing, and the directories of nodes that
// are no members any more.
func (s *Source) warnOfMembers() {
	var missing []string
	for _, m := range s.newest.catalog.Layout.Members {
		if s.indexOf(m.ID) < 0 && m.State != ring.Dead {
			missing = append(missing, describe(&m))
		}
	}
	if len(missing) > 0 {
		s.warnf("no directory is given for %s: the backup lacks writes that reached only such nodes, as rows or as hints", listSome(missing))
	}
	for _, d := range s.dirs {
		if _, member := s.newest.catalog.Member(d.node); !member {
			s.warnf("the rows of %s are left out: its node is no member in the catalog of %s", d.path, s.newest.path)
		}
	}
}

// indexOf finds the directory of a node; -1 if none is given.
func (s *Source) indexOf(node ring.NodeID) int {
	return slices.IndexFunc(s.dirs, func(d *directory) bool { return d.node == node })
}

func describe(m *ring.Member) string {
	return fmt.Sprintf("node %s (%s)", units.ShortID(m.ID.String()), m.Internode)
}

// listSome joins the first few of some names.
func listSome(names []string) string { return units.List(names, 8) }
