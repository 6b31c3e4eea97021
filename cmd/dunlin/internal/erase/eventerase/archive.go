package eventerase

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/text"
	"github.com/dunlindb/dunlin/internal/backup"
	"github.com/dunlindb/dunlin/internal/backup/archive"
	"github.com/dunlindb/dunlin/internal/backup/coverage"
	"github.com/dunlindb/dunlin/internal/logql"
	"github.com/dunlindb/dunlin/internal/logql/causes"
	"github.com/dunlindb/dunlin/internal/peer/round"
)

const notCoveredInArchive = `The cluster keeps its copies, and the next backup stores them again: run "dunlin event erase" without --archive too. ` +
	"Also not erased: copies of the location, such as a replica of its bucket, exports, other tables, and the names of streams with their labels. " +
	"Dead letters and dunlin/refused stay, unless the selector matches their streams."

// sampleTime limits all reads that explain the result of a search.
const sampleTime = 10 * time.Second

// ArchiveErasure is one run of the command with --archive.
type ArchiveErasure struct {
	Options
	Repository *backup.Repository
	// Files has the user's choices about the location's files.
	Files    backup.EraseOptions
	Messages io.Writer
	// ShowProgress starts a display.
	ShowProgress func() (report func(backup.Progress), stop func())
	// Confirm shows what was found, and returns nil if the user agrees.
	Confirm func(result *Result, preview, question string) error

	report func(backup.Progress)
}

// Run carries out the erasure. With a result, the error of Result.Incomplete may still be due.
func (e *ArchiveErasure) Run(ctx context.Context) (*Result, error) {
	query, err := logql.ParseFor(e.Tenant, e.Query)
	if err != nil {
		return nil, errors.New("the query is invalid") // CheckQuery has the reason, which may quote it
	}
	if e.Metadata {
		query.Programs()[0].SearchMetadata()
	}
	e.inArchive = true
	files := e.Files
	files.Now = time.Now()
	files.Report = func(p backup.Progress) { e.report(p) }
	e.Repository.OnList = files.Report
	erasure := archive.NewErasure(ctx, e.Repository, query.Programs()[0], e.span(), e.MaxMatches, files)

	result, err := e.search(ctx, erasure, query.Programs()[0])
	if err == nil {
		err = e.checkEmpty(result.Matches, result.InMetadata)
	}
	if err != nil {
		return nil, fmt.Errorf("nothing was deleted: %w", e.explain(err))
	}
	if e.DryRun {
		return result, nil
	}
	question := fmt.Sprintf("Erase %s from all backups and extracts? This cannot be undone.", events(result.Matches))
	if err := e.Confirm(result, result.preview(), question); err != nil {
		return nil, err
	}
	var stop func()
	e.report, stop = e.ShowProgress()
	done, err := erasure.Run(ctx)
	stop()
	if err != nil {
		return nil, fmt.Errorf("the erasure is incomplete, so repeat the command: %w", e.explain(err))
	}
	result.Archive = &done
	result.InMetadata = e.inMetadata(erasure.InMetadata())
	result.Deleted = len(erasure.Matches())
	result.Erased = len(done.Unreached) == 0
	result.LikelyMistake = result.LikelyMistake && result.Deleted == 0
	return result, nil
}

func (e *ArchiveErasure) span() coverage.Span {
	span := coverage.Since(coverage.At(e.From))
	if !e.To.IsZero() {
		span.To = coverage.At(e.To)
	}
	return span
}

func (e *ArchiveErasure) search(ctx context.Context, erasure *archive.Erasure, program *logql.Program) (*Result, error) {
	fmt.Fprintf(e.Messages, "Searching the files of all backups in %q.\n", e.Repository.String())
	var stop func()
	e.report, stop = e.ShowProgress()
	defer stop()
	if !e.DryRun { // a search may take hours
		if err := erasure.CheckIdle(ctx); err != nil {
			return nil, err
		}
	}
	planned, err := erasure.Search(ctx)
	if err != nil {
		return nil, err
	}
	plan := client.EventErasure{EventSelection: e.EventSelection}
	for _, m := range erasure.Matches() {
		plan.Matches = append(plan.Matches, client.StoredMatch{Stream: m.Stream, ID: m.ID.String(), Line: m.Line})
	}
	plan.Warnings = e.sampleWarnings(ctx, program, len(plan.Matches) > 0)
	result := newResult(plan, e.inMetadata(erasure.InMetadata()), &e.Options)
	result.Archive = &planned
	result.NotCovered = notCoveredInArchive
	result.Remarks = append(result.Remarks, e.remarksOn(&planned)...)
	return result, ctx.Err()
}

func (e *ArchiveErasure) remarksOn(planned *backup.Erased) []string {
	remarks := []string{fmt.Sprintf("Searched %s. The erasure replaces %s, which %s.",
		text.Bytes(uint64(planned.SearchedBytes)), text.Count(planned.Packs, "file", "files"), text.Count(planned.Backups, "backup needs", "backups need"))}
	remarks = append(remarks, bucketRemarks(planned)...)
	unfinished := strings.Join(planned.Unfinished, ", ")
	switch {
	case unfinished == "":
	case e.Files.AbandonUnfinished:
		remarks = append(remarks, "It abandons these unfinished backups: "+unfinished+".")
	default:
		remarks = append(remarks, "The erasure would refuse to start: "+(&backup.UnfinishedError{IDs: planned.Unfinished}).Error()+".")
	}
	if len(planned.Losing) > 0 {
		remarks = append(remarks, "It gives up the damaged chunks of "+strings.Join(planned.Losing, ", ")+
			`, whatever events they had. These then no longer restore. "dunlin backup verify --read" names the files, and the times in extracts.`)
	}
	for _, why := range planned.Unreached {
		remarks = append(remarks, "Cannot be erased: "+text.Plain(why)+".")
	}
	return remarks
}

// sampleWarnings is the counterpart of a node's warnings. A read that fails costs only a warning.
func (e *ArchiveErasure) sampleWarnings(ctx context.Context, program *logql.Program, found bool) []client.ErasureWarning {
	ctx, cancel := context.WithTimeout(ctx, sampleTime)
	defer cancel()
	result := causes.Result{
		Found: found, Tenant: e.Tenant,
		Sample: func(selector string) []causes.Event {
			sample, _ := e.newest(ctx, selector, causes.SampleEvents)
			return sample
		},
		SelectsNothing: func(selector string) bool {
			sample, err := e.newest(ctx, selector, 1)
			return err == nil && len(sample) == 0
		},
	}
	warnings := []client.ErasureWarning{}
	for _, w := range causes.ErasureWarnings(program, result) {
		warnings = append(warnings, client.ErasureWarning(w))
	}
	return warnings
}

func (e *ArchiveErasure) newest(ctx context.Context, selector string, limit int) (sample []causes.Event, _ error) {
	query, err := logql.ParseFor(e.Tenant, selector)
	if err != nil {
		return nil, err
	}
	backups, err := archive.Open(ctx, e.Repository)
	if err != nil {
		return nil, err
	}
	request := archive.LogsRequest{Program: query.Programs()[0], Span: e.span(), Backward: true, Limit: limit}
	var unread error
	options := archive.Options{AllowGaps: true, Skipped: func(files []archive.Skipped) { unread = files[0].Cause }}
	err = backups.Logs(ctx, request, options, func(found round.Event) error {
		sample = append(sample, causes.Event{Stream: found.Stream, Type: found.Type, Data: found.Data})
		return nil
	})
	return sample, cmp.Or(err, unread)
}

func (e *ArchiveErasure) explain(err error) error {
	doubt, inDoubt := errors.AsType[*archive.DoubtError](err)
	switch {
	case inDoubt:
		return checkFailures([]client.StoredMatch{{Error: doubt.Failure}})
	case errors.Is(err, archive.ErrTooManyMatches):
		return fmt.Errorf("the query matches more than %s. Narrow the query or its times, or raise --max-matches, up to %d", events(e.MaxMatches), HighestMaxMatches)
	case errors.Is(err, context.Canceled):
		return errors.New("interrupted")
	}
	return err
}

// archiveOutcome is Result.outcome after an erasure from an archive.
func (r *Result) archiveOutcome() string {
	done := r.Archive
	var b strings.Builder
	switch {
	case !r.Erased:
		fmt.Fprintf(&b, "Found %s, but could not erase from all files.", events(r.Deleted))
	case r.From == "" && r.To == "":
		fmt.Fprintf(&b, "Erased %s: the query matches nothing in any backup or extract.", events(r.Deleted))
	default:
		fmt.Fprintf(&b, "Erased %s, of the times %s. Matches of other times stay.", events(r.Deleted), r.times())
	}
	if len(done.Losing) > 0 {
		fmt.Fprintf(&b, "\nWARNING: without their damaged chunks, these no longer restore: %s. Run \"dunlin backup create\" now.", strings.Join(done.Losing, ", "))
	}
	if done.Packs > 0 {
		fmt.Fprintf(&b, "\nDeleted %s. %s a new id, with the same date.", text.Count(done.Packs, "file", "files"), text.Count(done.Backups, "backup has", "backups have"))
	}
	if done.Versions > 0 {
		fmt.Fprintf(&b, "\nRemoved %s from the bucket.", oldVersions(done.Versions))
	}
	return b.String()
}
