package restore

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/backup"
	"github.com/dunlindb/dunlin/internal/backup/protocol"
	"github.com/dunlindb/dunlin/internal/model/schema"
)

// Cluster sends a request to the admin port of some node, and retries it while that may help:
// *remote.Cluster. A refusal is a *client.Problem with the status 400.
type Cluster interface {
	ID() uuid.UUID
	Post(ctx context.Context, path, contentType string, body []byte) ([]byte, error)
}

// Options say what to restore, and how.
type Options struct {
	Tables  []string // with their keyspaces; empty: all, and also the keyspaces and types without tables
	As      string   // another name for the only one of Tables
	Replace bool     // displace tables that have rows
	Users   bool     // add the users that the cluster lacks
	// Replication is protocol.RestoreRequest.Replication.
	Replication map[string]int
	// Progress is called often, from several goroutines. It may be nil.
	Progress func(backup.Progress)
}

// Restore is a restore that has been planned.
type Restore struct {
	repo     *backup.Repository
	manifest *backup.Manifest
	cluster  Cluster
	options  Options

	sources []*backup.Table // in the order of request.Tables
	request protocol.RestoreRequest
	plan    *protocol.RestorePlan
	planned time.Time // when plan.Now was the cluster's time
	// erasures has all that any plan has listed. It is nil if none had a list.
	erasures *protocol.ErasureList
	progress progress
}

// Prepare plans a restore and changes nothing. It fails if the cluster would refuse the restore,
// or if a file of the backup is missing or cut off.
func Prepare(ctx context.Context, repo *backup.Repository, m *backup.Manifest, cluster Cluster, o Options) (*Restore, error) {
	r := &Restore{repo: repo, manifest: m, cluster: cluster, options: o}
	if err := r.selectTables(); err != nil {
		return nil, err
	}
	if err := r.makePlan(ctx); err != nil {
		return nil, err
	}
	if err := repo.CheckFiles(ctx, m, r.sources); err != nil {
		return nil, r.explainDamage(ctx, err)
	}
	if err := r.keepUnchanged(ctx); err != nil {
		return nil, r.explainDamage(ctx, err)
	}
	return r, nil
}

// selectTables makes the request.
func (r *Restore) selectTables() error {
	m, o := r.manifest, r.options
	r.request = protocol.RestoreRequest{Backup: m.ID, Replication: o.Replication, Replace: o.Replace}
	if o.Users {
		r.request.Users = m.Users
	}
	if len(o.Tables) == 0 {
		r.request.Keyspaces = slices.Clone(m.Keyspaces)
		r.request.Types = m.Types
		for i := range m.Tables {
			r.sources = append(r.sources, &m.Tables[i])
		}
	}
	for _, name := range slices.Compact(slices.Sorted(slices.Values(o.Tables))) {
		t := m.Table(name)
		if t == nil {
			return fmt.Errorf("the backup %s has no table %s: --dry-run without --table lists its tables", m.ID, name)
		}
		r.sources = append(r.sources, t)
	}
	if o.As != "" && (len(o.Tables) == 0 || len(r.sources) != 1) {
		return errors.New("--as needs exactly one --table")
	}
	for _, source := range r.sources {
		keyspace, name := source.Definition.Keyspace, source.Definition.Name
		if o.As != "" {
			keyspace, name, _ = strings.Cut(o.As, ".")
		}
		definition := *source.Definition
		if definition.FullName() != keyspace+"."+name {
			definition = definition.Renamed(keyspace, name)
		}
		r.request.Tables = append(r.request.Tables, protocol.RestoreTable{Source: source.Name(), Definition: definition, Rows: source.Rows})
		if err := r.needKeyspace(keyspace, source.Definition.Keyspace); err != nil {
			return err
		}
	}
	return nil
}

// needKeyspace adds a keyspace to the request, with the settings of one in the backup.
func (r *Restore) needKeyspace(name, like string) error {
	if slices.ContainsFunc(r.request.Keyspaces, func(k schema.Keyspace) bool { return k.Name == name }) {
		return nil
	}
	for _, k := range r.manifest.Keyspaces {
		if k.Name == like {
			k.Name = name
			r.request.Keyspaces = append(r.request.Keyspaces, k)
			return nil
		}
	}
	return fmt.Errorf("the backup %s does not define the keyspace %s", r.manifest.ID, like)
}

// keepUnchanged spares the tables that were restored from this backup before, and still equal it.
func (r *Restore) keepUnchanged(ctx context.Context) error {
	kept := false
	for i, t := range r.plan.Tables {
		if t.Earlier == 0 || !r.options.Replace {
			continue
		}
		job := r.newJob(i, t.Earlier)
		r.progress.start(r.options.Progress, r.sources[i:i+1])
		if err := job.findErased(ctx); err != nil {
			return err
		}
		if err := job.fill(ctx, sendNothing); err != nil {
			return err
		}
		err := job.verify(ctx)
		if err != nil && !errors.As(err, new(*mismatchError)) {
			return err
		}
		r.request.Tables[i].Keep = err == nil
		kept = kept || err == nil
	}
	if !kept {
		return nil
	}
	return r.makePlan(ctx)
}

// Run carries the restore out. After an error, running it again resumes it.
func (r *Restore) Run(ctx context.Context) (*Report, error) {
	r.request.RequireUndo = r.plan.UndoSeconds > 0
	begun, err := r.begin(ctx)
	if err != nil {
		return nil, err
	}
	r.request.Cluster = r.manifest.Cluster
	report := r.newReport()
	var unfilled []*backup.Table
	for i, t := range begun.Tables {
		if t.State == protocol.Filling {
			unfilled = append(unfilled, r.sources[i])
		}
	}
	r.progress.start(r.options.Progress, unfilled)
	var filled []*job
	for i, t := range begun.Tables {
		r.request.Tables[i].Verified = t.ID
		if t.State != protocol.Filling {
			continue
		}
		job := r.newJob(i, t.ID)
		if err := job.run(ctx, r.plan.Tables[i].State == protocol.Filling); err != nil {
			return nil, r.giveUp(ctx, begun, fmt.Errorf("table %s: %w", r.sources[i].Name(), err))
		}
		r.request.Tables[i].OldestWindow = job.oldestWindow
		report.Tables[i].count(job)
		filled = append(filled, job)
	}
	if err := r.deleteLateErasures(ctx, filled); err != nil {
		return nil, fmt.Errorf("leave out the events that were erased meanwhile: %w; %s", err, resumeAdvice)
	}
	r.progress.step("naming the tables")
	var result protocol.RestoreResult
	if err := call(ctx, r.cluster, protocol.FinishPath, &r.request, &result); err != nil {
		return nil, fmt.Errorf("%w; %s", err, resumeAdvice)
	}
	if len(result.Tables) != len(r.sources) {
		return nil, errResponse
	}
	r.addResult(report, &result)
	return report, nil
}

// begin first lists the erasures again, because a person may have looked at the plan for long.
func (r *Restore) begin(ctx context.Context) (*protocol.RestorePlan, error) {
	if r.fillsEvents() {
		plan, err := r.askPlan(ctx, protocol.PlanPath)
		if err != nil {
			return nil, err
		}
		r.adoptErasures(plan)
	}
	return r.askPlan(ctx, protocol.BeginPath)
}

const resumeAdvice = `what has been sent is kept offline: run the command again to resume, or delete it with "dunlin table forget"`

// giveUp takes back what this run has created, if running it again could not help.
func (r *Restore) giveUp(ctx context.Context, begun *protocol.RestorePlan, cause error) error {
	if ctx.Err() != nil {
		return errors.New("interrupted; " + resumeAdvice)
	}
	hopeless := errors.As(cause, new(*backup.DamageError)) || errors.As(cause, new(*mismatchError)) || refused(cause)
	if !hopeless {
		return fmt.Errorf("%w; %s", cause, resumeAdvice)
	}
	var abort protocol.AbortRequest
	for i, t := range r.plan.Tables {
		if t.State == protocol.Absent {
			abort.Tables = append(abort.Tables, begun.Tables[i].ID)
		}
	}
	for _, k := range r.plan.NewKeyspaces {
		abort.Keyspaces = append(abort.Keyspaces, k.Name)
	}
	if err := call(ctx, r.cluster, protocol.AbortPath, &abort, new(struct{})); err != nil {
		return fmt.Errorf(`%w; no table was replaced, but offline tables remain, which "dunlin table forget" deletes: %v`, cause, err)
	}
	if errors.As(cause, new(*backup.DamageError)) {
		return r.explainDamage(ctx, cause)
	}
	return fmt.Errorf("%w; the cluster is as it was", cause)
}

func (r *Restore) explainDamage(ctx context.Context, err error) error {
	err = r.repo.ExplainPruned(ctx, r.manifest, err)
	if errors.As(err, new(*backup.PrunedError)) {
		return fmt.Errorf("%w; the cluster is as it was", err)
	}
	if !errors.As(err, new(*backup.DamageError)) {
		return err
	}
	return fmt.Errorf(`%w; the cluster is as it was: find an intact backup with "dunlin backup verify --read", and choose it with --backup`, err)
}

var errResponse = errors.New("the node's response does not fit the request")

func (r *Restore) makePlan(ctx context.Context) (err error) {
	if r.plan, err = r.askPlan(ctx, protocol.PlanPath); err != nil {
		return err
	}
	r.planned = time.Now()
	r.adoptErasures(r.plan)
	return nil
}

func (r *Restore) askPlan(ctx context.Context, path string) (*protocol.RestorePlan, error) {
	var plan protocol.RestorePlan
	if err := call(ctx, r.cluster, path, &r.request, &plan); err != nil {
		return nil, err
	}
	if len(plan.Tables) != len(r.sources) {
		return nil, errResponse
	}
	return &plan, nil
}

// now is the cluster's time in Unix seconds. This machine's clock may be wrong, and must not
// decide that rows have expired.
func (r *Restore) now() int64 { return r.plan.Now.Add(time.Since(r.planned)).Unix() }

func call(ctx context.Context, cluster Cluster, path string, request, response any) error {
	body, err := json.Marshal(request)
	if err != nil {
		return err
	}
	if body, err = cluster.Post(ctx, path+"?cluster="+cluster.ID().String(), "application/json", body); err != nil {
		return plain(err)
	}
	if err := json.Unmarshal(body, response); err != nil {
		return fmt.Errorf("%w: %v", errResponse, err)
	}
	return nil
}

// refusal is a refusal without the node's address and status, which do not help with it.
type refusal struct{ *client.Problem }

func (r refusal) Error() string { return r.Detail }
func (r refusal) Unwrap() error { return r.Problem }

func plain(err error) error {
	if p, ok := errors.AsType[*client.Problem](err); ok && p.Status == http.StatusBadRequest {
		return refusal{p}
	}
	return err
}

func refused(err error) bool { return errors.As(err, new(refusal)) }
