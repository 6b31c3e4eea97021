package life

import (
	"context"
	"net/http"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/client"
)

// tendDeadLetters does what an operator does after an outage, while workers may be running.
func (w *world) tendDeadLetters() {
	if w.group == nil || !w.askGroup(http.MethodPost, groupPath+"/resume", struct{}{}, new(client.GroupResumed)) {
		return
	}
	// A key that no letter has must change nothing, which the next audit shows.
	if w.askGroup(http.MethodPost, groupPath+"/forget", map[string][]string{"keys": {"unknown"}}, new(struct{})) {
		w.replayDeadLetters()
	}
}

// replayDeadLetters requires a replay to deliver failed events as they were, and no finished letter again.
func (w *world) replayDeadLetters() {
	g := w.currentGroup()
	if g == nil || w.mayHaveRewound() {
		return
	}
	began := time.Now()
	ctx, cancel := context.WithTimeout(context.Background(), requestPatience)
	defer cancel()
	options := client.ReplayOptions{DeadLetter: deadLetterStream, From: client.FormatTime(g.created)}
	plan, err := w.connectOperator(w.http.Transport).PlanReplay(ctx, groupName, options)
	if err == nil {
		err = w.runReplay(ctx, g, plan)
	}
	w.observeFaults()
	erasing := slices.ContainsFunc(w.allErasures, func(e *erasure) bool { return !e.ended }) // which deletes planned letters
	if err != nil && !erasing && began.After(w.troubled) && !w.mayHaveLostRows() && !g.sloppy {
		w.violate(FailedRequest, "a replay has failed on a healthy cluster: %v", err)
	}
}

func (w *world) runReplay(ctx context.Context, g *consumerGroup, plan *client.Replay) error {
	for _, letter := range plan.Letters {
		g.forgotten[letter.EventID] = true
		if g.replayed[letter.ID] && !g.sloppy && !w.mayHaveLostRows() {
			w.violate(WrongData, "the dead letter %s is to be replayed a second time", letter.ID)
		}
	}
	done := g.ledger.read()
	handle := func(_ context.Context, b client.Batch) error {
		e := b.Events[0]
		if !hasCopy(done.failedAlone, e) && !hasCopy(done.lostAlone, e) && !w.mayHaveLostRows() {
			w.violate(WrongData, "a replay has delivered event %s of %.40q, on which no handler has failed: %.200s", e.ID, e.Stream, e.Data)
		}
		w.happened("replayed dead letter")
		return nil
	}
	var err error
	if w.extra.IntN(4) == 0 {
		_, err = plan.Dismiss(ctx)
	} else {
		_, err = plan.Handle(ctx, handle)
	}
	if err != nil {
		return err
	}
	for _, letter := range plan.Letters {
		g.replayed[letter.ID] = true
	}
	return nil
}
