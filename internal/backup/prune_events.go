package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/internal/backup/coverage"
	"github.com/dunlindb/dunlin/internal/backup/expiry"
	"github.com/dunlindb/dunlin/internal/backup/objstore"
	"github.com/dunlindb/dunlin/internal/input/units"
	"github.com/dunlindb/dunlin/internal/model/schema"
)

// PrunedEvents is what Prune has done, or would do, in an archive.
type PrunedEvents struct {
	Period schema.Seconds `json:"keep_events_seconds"` // 0: the archive has ended
	// Began says that the location was no archive before.
	Began bool `json:"began,omitempty"`
	// Expired are the times of which events leave the location.
	Expired coverage.Set `json:"expired,omitempty"`
	// Extracted are the removed backups of which some events stay, and StoredBytes is the size of those events.
	Extracted   []Extracted `json:"extracted,omitempty"`
	StoredBytes int64       `json:"stored_bytes"`
	// Failures say which backups stay whole, because their events could not be copied.
	Failures []string `json:"failures,omitempty"`
	// Damage names the chunks that the new extracts lack. Their packs stay.
	Damage []string `json:"damage,omitempty"`
	// Expiries say which streams the archive has for less than its period.
	Expiries expiry.Records `json:"expiries,omitempty"`
}

// Extracted says which events of a backup were copied into an extract.
type Extracted struct {
	From  string       `json:"from"`
	Times coverage.Set `json:"times"`
}

// ShorteningError says that PruneOptions.KeepEvents needs PruneOptions.Shorten.
type ShorteningError struct {
	From, To time.Duration // From is 0 if the location's period cannot be read
}

func (e *ShorteningError) Error() string {
	switch {
	case e.From == 0:
		return fmt.Sprintf("the archive's period cannot be read, so --keep-events %s may shorten it", units.FormatDuration(e.To))
	case e.To == 0:
		return fmt.Sprintf("--keep-events 0 ends the archive, which keeps events for %s", units.FormatDuration(e.From))
	}
	return fmt.Sprintf("--keep-events shortens the archive's period from %s to %s", units.FormatDuration(e.From), units.FormatDuration(e.To))
}

// archiver is the part of a prune that keeps events. Without a period, it keeps nothing.
//
// It only adds extracts. A finished extract replaces its origin by the rule of package coverage, and
// Prune then deletes the origin like any backup that nothing needs. So a prune may stop at any point.
type archiver struct {
	repo    *Repository
	options *PruneOptions

	period     time.Duration
	shortening *ShorteningError // nil unless the period becomes shorter
	start      int64            // of the period
	held       map[string]bool  // the backups that stay whole after a failure
	result     PrunedEvents
}

// newArchiver settles the period, and stores it before anything else changes.
func (r *Repository) newArchiver(ctx context.Context, all []Summary, o *PruneOptions) (*archiver, error) {
	stored, err := r.Period(ctx, all)
	unreadable := errors.As(err, new(*PeriodError))
	if err != nil && (!unreadable || o.KeepEvents == nil) {
		return nil, fmt.Errorf("nothing was deleted, because %w", err)
	}
	a := &archiver{repo: r, options: o, period: stored, held: map[string]bool{}}
	if o.KeepEvents != nil {
		a.period = o.KeepEvents.Truncate(time.Second)
	}
	if unreadable || a.period < stored {
		a.shortening = &ShorteningError{From: stored, To: a.period}
	}
	if a.shortening != nil && !o.Shorten && !o.DryRun {
		return nil, a.shortening
	}
	a.start = Coverage(all).PeriodStart(a.period, coverage.At(o.Now))
	a.result = PrunedEvents{Period: schema.Seconds(a.period), Began: stored == 0 && !unreadable}
	if !o.DryRun && (unreadable || a.period != stored) {
		return a, r.writePeriod(ctx, a.period)
	}
	return a, nil
}

func (a *archiver) needs(all []Summary) map[string]coverage.Need {
	if a.period == 0 {
		return nil
	}
	return Coverage(all).Needs(a.start)
}

// extractExpired makes an extract of each backup that stays only for its events, and returns all
// backups with those extracts.
func (a *archiver) extractExpired(ctx context.Context, all []Summary) ([]Summary, error) {
	if err := a.checkManifests(all); err != nil {
		return nil, err
	}
	kept, needs := retain(all, a.options.Keep, a.options.Now), a.needs(all)
	result := slices.Clone(all)
	for i, b := range all {
		need, needed := needs[b.ID]
		if !needed || kept[b.ID] != "" || !a.isDue(&b, need) {
			continue
		}
		made, err := a.extract(ctx, &b, need.Times, all[:i])
		switch {
		case ctx.Err() != nil:
			return nil, ctx.Err()
		case errors.As(err, new(*PrunedError)):
			return nil, fmt.Errorf("nothing was deleted, because another prune has just removed the backup %s: run one at a time", b.ID)
		case err != nil:
			a.result.Failures = append(a.result.Failures, fmt.Sprintf("cannot archive the events of the backup %s: %v", b.ID, err))
			a.hold(all[:i+1])
		default:
			a.result.Extracted = append(a.result.Extracted, Extracted{b.ID, need.Times})
			result = append(result, made...)
		}
	}
	sortByAge(result)
	return result, nil
}

// checkManifests refuses to judge an archive without a manifest. That manifest may be the only one that
// has some window, or that shows a loss.
func (a *archiver) checkManifests(all []Summary) error {
	i := slices.IndexFunc(all, func(b Summary) bool { return b.State.Unreadable() && b.MayHaveEvents() })
	if i < 0 || a.period == 0 {
		return nil
	}
	if all[i].State == Cold {
		return fmt.Errorf("nothing was deleted, because %s", all[i].Damage)
	}
	return fmt.Errorf("nothing was deleted, because %s. Put an intact copy of that file back, or give up the events that only this backup has: delete its %s and %s",
		all[i].Damage, manifestFile, startedFile)
}

func (a *archiver) isDue(b *Summary, need coverage.Need) bool {
	if b.Extract == nil || need.Shrink {
		return true
	}
	return a.shortening != nil && !slices.Equal(need.Times, b.Extract.Times) // the operator may want erased events gone
}

// extract returns the new extract, or none in a dry run.
func (a *archiver) extract(ctx context.Context, b *Summary, times coverage.Set, earlier []Summary) ([]Summary, error) {
	if a.options.DryRun {
		return nil, nil
	}
	from, err := a.repo.Manifest(ctx, b.ID)
	if errors.Is(err, objstore.ErrNotExist) {
		return nil, &PrunedError{b.ID}
	}
	if err != nil {
		return nil, err
	}
	made, damaged, err := a.repo.extract(ctx, from, times, earlier, a.options)
	if err != nil {
		return nil, err
	}
	for i, d := range damaged {
		if i == 0 || d.Pack != damaged[i-1].Pack {
			a.result.Damage = append(a.result.Damage, d.String())
		}
	}
	a.result.StoredBytes += made.StoredBytes
	return []Summary{made.Summary()}, nil
}

// hold keeps a backup that could not be copied, and the earlier ones, which may have intact copies of its events.
func (a *archiver) hold(upToFailed []Summary) {
	for _, b := range upToFailed {
		a.held[b.ID] = b.State == Finished
	}
}

// retain is the function retain, with the backups that the archive needs.
func (a *archiver) retain(all []Summary) map[string]Reason {
	kept, needs := retain(all, a.options.Keep, a.options.Now), a.needs(all)
	if a.options.DryRun {
		for _, x := range a.result.Extracted {
			delete(needs, x.From)
		}
	}
	var spares []string
	for _, b := range all {
		if _, needed := needs[b.ID]; needed && b.Extract != nil {
			spares = append(spares, b.Extract.Spares...)
		}
	}
	for _, b := range all {
		_, needed := needs[b.ID]
		switch {
		case b.State == Finished && slices.Contains(spares, b.origin()):
			kept[b.ID] = cmp.Or(kept[b.ID], KeptSpare)
		case a.held[b.ID]:
			kept[b.ID] = cmp.Or(kept[b.ID], KeptUncopied)
		case needed:
			kept[b.ID] = cmp.Or(kept[b.ID], KeptEvents)
		case a.mayBeOnlyCopy(&b, all):
			kept[b.ID] = cmp.Or(kept[b.ID], KeptOrphan)
		}
	}
	return kept
}

// mayBeOnlyCopy reports an orphan in the period. The operator may yet put its manifest back.
func (a *archiver) mayBeOnlyCopy(b *Summary, all []Summary) bool {
	return a.period > 0 && b.isOrphan(all) && b.Extract.Times.Overlaps(coverage.Since(a.start))
}

// checkSuppliers makes sure that the backups which replace the doomed ones have all their files.
func (a *archiver) checkSuppliers(ctx context.Context, all []Summary, kept map[string]Reason) error {
	needs := a.needs(all)
	var doomed coverage.Set // the times of earlier backups
	for _, b := range all {
		if kept[b.ID] == "" && b.events != nil {
			doomed = coverage.Union(slices.Concat(doomed, b.events.Holds)...)
		}
		if kept[b.ID] == "" || !slices.ContainsFunc(needs[b.ID].Times, doomed.Overlaps) {
			continue
		}
		m, err := a.repo.Manifest(ctx, b.ID)
		if err != nil {
			return err
		}
		isKnownLoss := func(pack string) bool {
			return isDropped(pack) || (m.Extract != nil && slices.Contains(m.Extract.Damaged, pack))
		}
		if err := a.repo.checkFiles(ctx, m, []*Table{m.Table(EventsTable)}, isKnownLoss); err != nil {
			return err
		}
	}
	return nil
}

// deleteFiles deletes the doomed files, unless another command has changed the period since the plan
// was made. If the archive has ended, the location then returns to format 1.
func (a *archiver) deleteFiles(ctx context.Context, doomed []objstore.Entry, all []Summary, kept map[string]Reason) error {
	folders, err := a.repo.periodFolders(ctx)
	if err != nil {
		return err
	}
	period, err := a.repo.Period(ctx, all)
	switch {
	case err != nil:
		return fmt.Errorf("nothing was deleted, because %w", err)
	case period != a.period:
		return errors.New("nothing was deleted, because another command has just changed the archive's period: run this one again")
	}
	if err := a.repo.deleteFiles(ctx, doomed, a.options.Report); err != nil {
		return err
	}
	if period > 0 || slices.ContainsFunc(all, func(b Summary) bool { return b.Extract != nil && kept[b.ID] != "" }) {
		return nil
	}
	return a.repo.deletePeriods(ctx, folders)
}

// report returns nil for a location that neither is nor was an archive.
func (a *archiver) report(all []Summary, kept map[string]Reason) *PrunedEvents {
	if a.period == 0 && a.shortening == nil {
		return nil
	}
	before := Coverage(all)
	var expired []coverage.Span
	for _, part := range before.Parts(coverage.Span{From: before.Start(), To: before.End}) {
		for _, id := range part.Suppliers {
			if kept[id] == "" {
				expired = append(expired, coverage.Set{part.Span}.Without(a.extractedFrom(id)...)...)
			}
		}
	}
	a.result.Expired = coverage.Union(expired...)
	if a.period > 0 {
		a.result.Expiries = Expiries(all, before, coverage.Since(a.start), a.options.Now)
	}
	return &a.result
}

func (a *archiver) extractedFrom(id string) coverage.Set {
	for _, x := range a.result.Extracted {
		if x.From == id {
			return x.Times
		}
	}
	return nil
}
