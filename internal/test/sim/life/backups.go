package life

import (
	"context"
	"net/http"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/backup"
	"github.com/dunlindb/dunlin/internal/backup/create"
	"github.com/dunlindb/dunlin/internal/backup/remote"
	"github.com/dunlindb/dunlin/internal/backup/restore"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/test/sim"
)

// commandPatience is when the operator interrupts a backup or a restore.
const commandPatience = 2 * time.Minute

// savedBackup is a backup, and the model of its tables.
type savedBackup struct {
	manifest *backup.Manifest
	tables   map[string]*table
}

// command runs the code of a backup command, which needs so many healthy replicas.
func (w *world) command(name string, replicas int, run func(context.Context, *remote.Cluster) error) bool {
	ctx, cancel := context.WithTimeout(context.Background(), commandPatience)
	defer cancel()
	to := w.connectedNode()
	if to == nil {
		return false
	}
	began := time.Now()
	cluster, err := remote.Connect(ctx, remote.Config{
		URLs:      []string{"http://" + w.address(to, sim.AdminPort)},
		Login:     client.Login{User: operatorName, Password: w.secret, Insecure: true},
		Transport: w.http.Transport,
	})
	if err == nil {
		defer cluster.Close()
		err = run(ctx, cluster)
	}
	w.note("  %s: %v", name, err)
	if err != nil {
		w.explain(failure{demand: demand{through: to, began: began, replicas: replicas}, took: time.Since(began), text: name + ": " + err.Error()})
	}
	return err == nil
}

func (w *world) backUp() {
	w.backUpOnce()
	if w.chance(2) {
		w.backUpOnce() // few windows have changed so soon, so this one skips
	}
}

func (w *world) backUpOnce() {
	options := create.Options{Full: w.chance(5), SegmentSize: oneOf(w.draw, 0, 16<<10)}
	archived := w.searchArchive()
	began := w.now()
	var made *create.Result
	ok := w.command("backup", w.settings.quorum(), func(ctx context.Context, cluster *remote.Cluster) (err error) {
		made, err = create.Create(ctx, cluster, w.repo, options)
		return err
	})
	if !ok {
		return
	}
	saved := &savedBackup{manifest: made.Manifest, tables: map[string]*table{}}
	for _, name := range allTables() {
		saved.tables[name] = w.table(name).snapshot(w.reader(w.settings.quorum(), began))
	}
	w.backups = append(w.backups, saved)
	w.happened("backup")
	if made.SkippedRows > 0 {
		w.happened("skipping backup")
	}
	if made.Archive != nil && made.Archive.Err != nil {
		w.violate(BrokenPromise, "archive the due events: %v", made.Archive.Err)
	}
	w.noteArchived(made.Archived())
	report := client.BackupReport{ID: made.Manifest.ID, Destination: "/backups", Archived: made.Archived()}
	w.expect(w.send(adminRequest(w.connectedNode(), http.MethodPost, "/v1/backups", report)), http.StatusOK)
	for _, name := range allTables() {
		w.checkExport(saved, name)
	}
	archived = w.checkArchive(saved, archived)
	if made.Sequence%4 == 2 {
		w.checkErasureFromArchive(archived)
	}
	w.pruneAndVerify(archived)
}

func (w *world) pruneAndVerify(archived map[archivedEvent]string) {
	ctx := context.Background()
	if w.chance(3) {
		if _, err := w.repo.Prune(ctx, backup.PruneOptions{Keep: 5 * time.Minute, KeepEvents: w.archivePeriod(), Now: w.now()}); err != nil {
			w.violate(BrokenPromise, "prune: %v", err)
		}
		w.checkPrunedArchive(archived)
	}
	verified, err := w.repo.Verify(ctx, backup.VerifyOptions{Read: w.chance(3)})
	if err != nil || slices.ContainsFunc(verified, func(v backup.Verified) bool { return !v.Intact() }) {
		w.violate(WrongData, "verify: %v, %+v", err, verified)
	}
	newest := w.backups[len(w.backups)-1]
	w.backups = slices.DeleteFunc(w.backups, func(saved *savedBackup) bool {
		return !slices.ContainsFunc(verified, func(v backup.Verified) bool { return v.ID == saved.manifest.ID })
	})
	if !slices.Contains(w.backups, newest) {
		w.violate(WrongData, "the newest backup, %s, is gone", newest.manifest.ID)
	}
}

func (w *world) restore() {
	if len(w.backups) > 0 {
		w.restoreTable(oneOf(w.draw, w.backups...), oneOf(w.draw, allTables()...))
	}
}

func (w *world) restoreTable(saved *savedBackup, name string) {
	if name == eventsTable {
		w.erasures = nil // the operator waits no longer: the restore may undo an erasure by a query
	}
	var restored bool
	var keepers schema.StreamRules
	if name == eventsTable {
		keepers = w.keepersOf(saved.manifest)
	}
	w.displace(name, func() bool {
		restored = w.command("restore "+name, wholeCluster, func(ctx context.Context, cluster *remote.Cluster) error {
			planned, err := restore.Prepare(ctx, w.repo, saved.manifest, cluster, restore.Options{Tables: []string{name}, Replace: true})
			if err == nil {
				_, err = planned.Run(ctx)
			}
			return err
		})
		w.catchUp()
		return restored
	})
	if !restored {
		for _, r := range keepers { // the restore may have set them
			w.commitRule(r.Prefix, dropRule, false)
		}
		w.startAfresh(name)
		w.forgetRestores()
		return
	}
	w.happened("restore")
	t := saved.tables[name].snapshot(w.reader(w.settings.quorum(), w.now()))
	t.eachVersion(func(v *version) {
		if v.copies <= 1 && w.settings.Replicas > 1 {
			v.harmed = w.damagedMachines()
		}
	})
	w.adopt(t)
	for _, r := range keepers {
		t.noteRule(r.Prefix, r.Days, true)
		w.happened("restored rule")
	}
	if name == eventsTable {
		w.leaveOutErased(t)
	}
}

// leaveOutErased applies the erasures of streams to a restored table. Each may have kept its events away, and
// one that the cluster still lists as erased must have.
func (w *world) leaveOutErased(t *table) {
	absent := version{written: w.now(), promise: promise{acknowledged: true, copies: w.settings.Replicas}}
	for _, e := range w.allErasures {
		w.mayDeleteMissed(e, nil)
		if e.query != "" || !e.ended || w.listedState(e) != client.ErasureErased {
			continue
		}
		// The files were searched for these events when the erasure ended.
		isSpared := func(v version) bool {
			return v.value != "" && !(v.written.Before(time.UnixMicro(e.at)) && slices.Contains(e.markers, v.value))
		}
		for _, stream := range t.names() {
			if !e.covers(stream) {
				continue
			}
			for _, r := range t.partitions[stream] {
				if !slices.ContainsFunc(r.versions, isSpared) {
					r.versions = []version{absent}
					w.happened("erased event left out of a restore")
				}
			}
		}
	}
}

// forgetRestores follows the manual after a failed restore. Its tables never expire, and hold up erasures.
func (w *world) forgetRestores() {
	w.insist("forgetting the tables of a failed restore", func(to *machine) bool {
		tables, done := w.listOffline(to)
		for _, t := range tables {
			if t.Reason == "restore" {
				r := adminRequest(to, http.MethodPost, "/v1/tables/"+t.Table+"/forget", client.ForgetOptions{ID: t.ID})
				done = w.expect(w.send(r), http.StatusOK, http.StatusNotFound) && done
			}
		}
		return done
	})
}

// catchUp is learnSchema for a change that an unknown node has made.
func (w *world) catchUp() {
	for _, m := range w.members() {
		if !m.down && m.id != "" {
			w.learnSchema(m)
		}
	}
}
