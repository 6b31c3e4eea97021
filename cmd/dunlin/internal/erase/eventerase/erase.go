// Package eventerase has the steps of "dunlin event erase": search, confirm, delete and wait (ADR 91).
// With --archive, it has those of an erasure from backups (ADR 96).
//
// A script's output goes to logs. So nothing here prints the query, a stream's name or a line, unless
// Options.ShowText allows it.
package eventerase

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/client"
)

// The command holds all matches in memory, and each becomes a tombstone.
const (
	DefaultMaxMatches = 10_000
	HighestMaxMatches = 1_000_000
)

// passesMax limits the waits of one run, since a sender may repeat a line for ever.
const passesMax = 3

// Options are the user's choices.
type Options struct {
	client.EventSelection
	MaxMatches             int
	DryRun, Wait, ShowText bool
	// MetadataCommand is this command with --metadata, as it may be printed.
	MetadataCommand string
	// SpareMetadata says that the text may stay in structured metadata, so that it is only worth a warning.
	SpareMetadata bool

	inArchive bool
}

// Cluster is *client.Client.
type Cluster interface {
	PlanEventErasure(ctx context.Context, s client.EventSelection, limit int) (client.EventErasure, error)
	EraseEvents(ctx context.Context, e client.EventErasure) (at int64, err error)
	EventsErased(ctx context.Context, e client.EventErasure, at int64) ([]client.Waiting, error)
}

// Erasure is one run of the command.
type Erasure struct {
	Options
	Cluster  Cluster
	Messages io.Writer
	// Confirm shows a preview, and returns nil if the user agrees.
	Confirm func(preview, question string) error
	// Await repeats ask until nothing waits, also while nodes fail.
	Await func(ctx context.Context, ask func() ([]client.Waiting, error)) error
	// Recorded returns the cluster's record of an erasure.
	Recorded func(ctx context.Context, f client.ErasureFilter) (*client.Erasure, error)

	deleted map[eventKey]bool
}

type eventKey struct{ stream, id string }

// Run carries out the erasure. With a result, the error of Result.Incomplete may still be due.
func (e *Erasure) Run(ctx context.Context) (*Result, error) {
	fmt.Fprintln(e.Messages, "Searching the events of all members.")
	plan, inMetadata, err := e.search(ctx)
	if err != nil {
		return nil, fmt.Errorf("nothing was deleted: %w", e.explain(err))
	}
	result := newResult(plan, inMetadata, &e.Options)
	if e.DryRun {
		return result, nil
	}
	if err := e.Confirm(result.preview(), e.question(result.Matches)); err != nil {
		return nil, err
	}
	e.deleted = map[eventKey]bool{}
	if err := e.erase(ctx, plan, result); err != nil {
		return nil, fmt.Errorf("the erasure is incomplete, so repeat the command: %w", e.explain(err))
	}
	result.Deleted = len(e.deleted)
	result.LikelyMistake = result.LikelyMistake && result.Deleted == 0
	return result, nil
}

func (e *Erasure) search(ctx context.Context) (plan client.EventErasure, left *InMetadata, err error) {
	wider, err := e.searchMetadata(ctx)
	if err != nil {
		return plan, nil, err
	}
	if plan, err = e.Cluster.PlanEventErasure(ctx, e.EventSelection, e.MaxMatches); err != nil {
		return plan, nil, err
	}
	if err := checkFailures(plan.Matches); err != nil {
		return plan, nil, err
	}
	left = wider.beyond(plan, &e.Options)
	return plan, left, e.checkEmpty(len(plan.Matches), left)
}

// erase waits also without Options.Wait if some place was not searched. Only this command has the query to check it.
func (e *Erasure) erase(ctx context.Context, plan client.EventErasure, result *Result) error {
	at, err := e.delete(ctx, plan)
	if err != nil {
		return err
	}
	result.At = plan.Began
	record, err := e.Recorded(ctx, client.ErasureFilter{At: plan.Began, Tenant: e.Tenant})
	switch {
	case err != nil:
		return err
	case e.Wait:
	case record.Unsearched:
		fmt.Fprintln(e.Messages, "Some places could not be searched, such as hints. No node stores the query, so this command has to wait, and check them.")
	default:
		return nil
	}
	return e.wait(ctx, plan, at, result)
}

func (e *Erasure) question(matches int) string {
	return fmt.Sprintf("Erase %s, with any dead letters and refused records, and further matches if the nodes' check finds any? This cannot be undone.", events(matches))
}

func (e *Erasure) delete(ctx context.Context, plan client.EventErasure) (at int64, err error) {
	for _, m := range plan.Matches {
		e.deleted[eventKey{m.Stream, m.ID}] = true
	}
	if len(e.deleted) > e.MaxMatches {
		return 0, client.ErrTooManyMatches
	}
	return e.Cluster.EraseEvents(ctx, plan)
}

// wait searches again after each wait. A further pass is needed if a node has found an old match,
// such as one that was only in a hint, or if a sender has repeated a deleted event. New events alone need
// none: a program that still logs the text would keep the command from ending.
func (e *Erasure) wait(ctx context.Context, plan client.EventErasure, at int64, result *Result) (err error) {
	began := time.Now()
	for pass := range passesMax {
		if pass > 0 {
			if at, err = e.delete(ctx, plan); err != nil {
				return err
			}
			result.At = plan.Began
		}
		fmt.Fprintf(e.Messages, "Deleted %s. Waiting until no disk has a match; after an interruption, repeat the command.\n", events(countEvents(plan.Matches)))
		missed, err := e.awaitProof(ctx, plan, at)
		if err != nil {
			return err
		}
		if plan, err = e.searchAgain(ctx); err != nil {
			return err
		}
		returned := slices.ContainsFunc(plan.Matches, func(m client.StoredMatch) bool { return e.deleted[eventKey{m.Stream, m.ID}] })
		if !missed && !returned {
			result.Erased = true
			result.Later = countEvents(plan.Matches)
			result.WaitedSeconds = time.Since(began).Round(time.Second).Seconds()
			return nil
		}
		if err := checkFailures(plan.Matches); err != nil {
			return err
		}
		fmt.Fprintln(e.Messages, "Matches have arrived since the search, from a hint or from a sender that has repeated them.")
	}
	return fmt.Errorf("matches have arrived again after each of %d deletes: first stop the program that sends them", passesMax)
}

// awaitProof returns once all nodes are clean, or one has a match that was not deleted.
func (e *Erasure) awaitProof(ctx context.Context, plan client.EventErasure, at int64) (missed bool, err error) {
	err = e.Await(ctx, func() ([]client.Waiting, error) {
		waiting, err := e.Cluster.EventsErased(ctx, plan, at)
		missed = slices.ContainsFunc(waiting, func(w client.Waiting) bool { return w.Missed != "" })
		if missed {
			return nil, nil
		}
		return waiting, err
	})
	return missed, err
}

// searchAgain waits for a node that is down, so that its restart does not cost the whole wait.
func (e *Erasure) searchAgain(ctx context.Context) (plan client.EventErasure, err error) {
	var searchErr error
	err = e.Await(ctx, func() ([]client.Waiting, error) {
		plan, searchErr = e.Cluster.PlanEventErasure(ctx, e.EventSelection, e.MaxMatches)
		refused, isProblem := errors.AsType[*client.Problem](searchErr)
		if errors.Is(searchErr, client.ErrTooManyMatches) || (isProblem && refused.Reason == client.ReasonWideErasure) {
			return nil, nil
		}
		return nil, searchErr
	})
	if err != nil {
		return plan, err
	}
	return plan, searchErr
}

// checkFailures refuses matches with an error. In LogQL, | json | status >= 500 also keeps each line whose
// status is no number. That is harmless in a search, and nobody means it in a delete.
func checkFailures(matches []client.StoredMatch) error {
	i := slices.IndexFunc(matches, func(m client.StoredMatch) bool { return m.Error != "" })
	if i < 0 {
		return nil
	}
	return fmt.Errorf(`the query also matches events that one of its stages cannot process (%s). End it with | __error__="" to keep those, or with | drop __error__ to erase them too`, matches[i].Error)
}

func (e *Erasure) explain(err error) error {
	refused, isProblem := errors.AsType[*client.Problem](err)
	switch {
	case errors.Is(err, client.ErrTooManyMatches):
		return fmt.Errorf(`the query matches more than %s. Narrow the query or its times, or raise --max-matches, up to %d. For whole streams, use "dunlin stream erase"`,
			events(e.MaxMatches), HighestMaxMatches)
	case errors.Is(err, context.Canceled):
		return errors.New("interrupted. No node stores the query, so only a repeated command can search again")
	case isProblem && refused.Reason == client.ReasonWideErasure:
		return errors.New("the " + refused.Detail)
	}
	return err
}
