package archive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/internal/backup"
	"github.com/dunlindb/dunlin/internal/backup/coverage"
	"github.com/dunlindb/dunlin/internal/backup/objstore"
)

// Archive is the backups of a location, as Open has found them.
type Archive struct {
	Coverage *coverage.Map

	repo    *backup.Repository
	backups []backup.Summary
	damage  []string // of manifests
}

// Open reads the manifests of a location. The location needs no period.
func Open(ctx context.Context, repo *backup.Repository) (*Archive, error) {
	all, err := repo.ListSettled(ctx)
	if err != nil {
		return nil, err
	}
	return Of(repo, all)
}

// Of returns the archive that some backups form.
func Of(repo *backup.Repository, backups []backup.Summary) (*Archive, error) {
	a := &Archive{Coverage: backup.Coverage(backups), repo: repo, backups: backups}
	for _, b := range backups {
		if damage := b.EventsDamage(backups); damage != "" {
			a.damage = append(a.damage, damage)
		}
	}
	switch {
	case len(backups) == 0:
		return nil, repo.NoBackupsError()
	case a.Coverage.End == 0 && len(a.damage) == 0:
		return nil, fmt.Errorf(`found no finished backup of %s in %s: see "dunlin backup list"`, backup.EventsTable, repo)
	}
	return a, nil
}

// Options are common to all searches.
type Options struct {
	Now       time.Time // by which events have expired
	AllowGaps bool      // a gap is no error, and Plan.Gaps has it. Nor is a damaged or cold file
	// Skipped is called at the end of a search that has left out such files. It may be nil.
	Skipped func([]Skipped)
	// Planned is called once, before any chunk is read. It may be nil.
	Planned func(Plan)
	// Progress is called after each chunk, never concurrently. It may be nil.
	Progress func(backup.Progress)
	// Matched is called for each program of a metric, in order, with whether an event has passed it. It may be nil.
	Matched func(bool)
}

// Skipped is a file that a search could not read, whole or in part.
type Skipped struct {
	File  string
	Times coverage.Span // of the events that may be missing
	Cause error
}

// GapError says that the location has no answer for some times of a search.
type GapError struct {
	Times coverage.Set
	// Damage names a damaged manifest, if that is the cause of some of the times.
	Damage string
}

func (e *GapError) Error() string {
	if e.Damage != "" {
		return fmt.Sprintf("the archive has a gap %s, and %s", e.Times, e.Damage)
	}
	return fmt.Sprintf("the archive has a gap %s: no backup has all events of these times", e.Times)
}

func (a *Archive) gapError(times coverage.Set) error {
	if slices.ContainsFunc(times, a.Coverage.Unknown.Overlaps) {
		return &GapError{Times: times, Damage: a.damage[0]}
	}
	return &GapError{Times: times}
}

// explain adds the affected times to an error of reading a backup.
func (a *Archive) explain(ctx context.Context, m *backup.Manifest, times coverage.Set, err error) error {
	err = a.repo.ExplainPruned(ctx, m, err)
	if errors.As(err, new(*backup.PrunedError)) {
		return prunedError(m.ID, times)
	}
	return fmt.Errorf("cannot read the events %s: %w", times, err)
}

func prunedError(id string, times coverage.Set) error {
	return fmt.Errorf("cannot read the events %s, because a prune has just removed the backup %s: run the command again", times, id)
}

// skip returns nil if the search goes on after an error of reading a backup.
func (s *search) skip(ctx context.Context, m *backup.Manifest, times coverage.Span, err error) error {
	err = s.explain(ctx, m, coverage.Set{times}, err)
	file, unreadable := backup.UnreadableFile(err)
	if !unreadable || !s.AllowGaps {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	skipped, known := s.skipped[file]
	if known {
		times = coverage.Union(times, skipped.Times).Bounds()
	}
	s.skipped[file] = Skipped{File: file, Times: times, Cause: errors.Unwrap(err)}
	return nil
}

// reportSkipped must follow every search that plan has returned.
func (s *search) reportSkipped() {
	if len(s.skipped) == 0 || s.Skipped == nil {
		return
	}
	s.Skipped(slices.SortedFunc(maps.Values(s.skipped), func(a, b Skipped) int {
		return cmp.Or(cmp.Compare(a.Times.From, b.Times.From), cmp.Compare(a.File, b.File))
	}))
}

func (a *Archive) manifest(ctx context.Context, id string, times coverage.Set) (*backup.Manifest, error) {
	m, err := a.repo.Manifest(ctx, id)
	switch {
	case errors.Is(err, objstore.ErrNotExist):
		return nil, prunedError(id, times)
	case err != nil:
		return nil, fmt.Errorf("cannot read the events %s: %w", times, err)
	}
	return m, nil
}
