package client

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/client/groupsync"
	"github.com/dunlindb/dunlin/event"
)

// A replay deletes nothing. After each letter it appends a replay record to the dead-letter stream, and
// the next replay, on any machine, leaves that letter out. A crash between the two repeats one event.

// ReplayResult counts the letters of a replay. The rest of Replay.Letters was not tried.
type ReplayResult struct {
	Replayed int `json:"replayed"`
	Failed   int `json:"failed"`
}

// ErrReplayFailed is the error of a replay that has tried all its letters, of which some have failed.
var ErrReplayFailed = errors.New("client: some dead letters have failed, and wait for the next replay")

// letterFailure is an error after which a replay goes on with the next letter.
type letterFailure struct{ error }

func (f letterFailure) Unwrap() error { return f.error }

// Handle calls a handler with each letter's event, as a batch of one whose Token is 0. If the handler
// fails, the event gets a new dead letter. ErrRetryLater ends the replay, and leaves the letter as it is.
func (r *Replay) Handle(ctx context.Context, handle func(context.Context, Batch) error) (ReplayResult, error) {
	return r.run(ctx, func(picked *DeadLetter, letter wholeLetter) error {
		failure := handle(ctx, Batch{Events: []Event{letter.Event}, Part: letter.Part, Attempt: letter.Attempts + 1})
		switch {
		case failure == nil:
			return r.record(ctx, picked)
		case ctx.Err() != nil, errors.Is(failure, ErrRetryLater):
			return failure
		}
		if err := r.parkAgain(ctx, picked, letter, failure); err != nil {
			return fmt.Errorf("cannot replace the letter: %w; the handler's error: %w", err, failure)
		}
		return letterFailure{fmt.Errorf("the event has failed again, and has a new dead letter, with the present time and this error: %w", failure)}
	})
}

// Append writes each letter's event to its stream again, with its id. A stream therefore gets no
// duplicate, but every group and tail receives the event again, and a deleted event returns.
// An event keeps its TTL. The letter of one that has expired fails.
func (r *Replay) Append(ctx context.Context) (ReplayResult, error) {
	group, err := r.c.Group(ctx, r.group)
	if err != nil {
		return ReplayResult{}, err
	}
	return r.run(ctx, func(picked *DeadLetter, letter wholeLetter) error {
		ev := letter.Event
		// Whoever may append a dead letter must not reach all streams by the rights of whoever replays it.
		if !strings.HasPrefix(ev.Stream, group.Prefix) {
			return letterFailure{errors.New("the event's stream is outside the group's prefix, so the event is not appended")}
		}
		if err := r.c.appendAgain(ctx, &ev); err != nil {
			return blameLetter(err)
		}
		return r.record(ctx, picked)
	})
}

// Dismiss records that nobody will replay the letters, which then no longer wait. It deletes nothing: a
// replay with Again still finds them. It returns how many of Letters it has dismissed.
func (r *Replay) Dismiss(ctx context.Context) (int, error) {
	// A new failure of these events must not rewrite a letter that counts as dismissed.
	if err := r.prepare(ctx); err != nil {
		return 0, err
	}
	for i := range r.Letters {
		if err := ctx.Err(); err != nil {
			return i, err
		}
		if err := r.finish(ctx, &r.Letters[i], groupsync.Record{Dismissed: true}); err != nil {
			return i, fmt.Errorf("cannot dismiss the dead letter %s: %w", r.Letters[i].ID, err)
		}
	}
	return len(r.Letters), nil
}

// blameLetter lets a replay go on after a refusal, and ends the replay in an outage.
func blameLetter(err error) error {
	if rejected(err) {
		return letterFailure{err}
	}
	return err
}

func (r *Replay) run(ctx context.Context, replay func(*DeadLetter, wholeLetter) error) (result ReplayResult, err error) {
	if err := r.prepare(ctx); err != nil {
		return result, err
	}
	for i := range r.Letters {
		if err := ctx.Err(); err != nil {
			return result, err
		}
		picked := &r.Letters[i]
		letter, err := r.read(ctx, picked)
		if err == nil {
			err = replay(picked, letter)
		}
		if err == nil {
			result.Replayed++
			continue
		}
		result.Failed++
		err = fmt.Errorf("dead letter %s, of stream %q: %w", picked.ID, picked.Stream, err)
		if _, goesOn := errors.AsType[letterFailure](err); !goesOn {
			return result, err
		}
		if r.options.OnError != nil {
			r.options.OnError(err)
		}
	}
	if result.Failed > 0 {
		return result, ErrReplayFailed
	}
	return result, nil
}

// prepare finds a missing right before the first event is handled. It then tells the group that the
// next failure of these events needs a new letter.
func (r *Replay) prepare(ctx context.Context) error {
	if len(r.Letters) == 0 {
		return nil
	}
	for _, stream := range r.Streams {
		if !slices.ContainsFunc(r.Letters, func(l DeadLetter) bool { return r.streamOf(&l) == stream }) {
			continue
		}
		if err := r.c.checkAppendRight(ctx, stream); err != nil {
			return fmt.Errorf("a replay records its progress in the dead-letter stream: %w", err)
		}
	}
	for letters := range slices.Chunk(r.Letters, groupsync.ForgetMax) {
		var forget groupsync.Forget
		for i := range letters {
			forget.Keys = append(forget.Keys, keyOfLetter(r.group, &letters[i]))
		}
		_, err := r.c.doGroup(ctx, &request{method: http.MethodPost, path: "/forget"}, r.group, forget)
		if p, ok := errors.AsType[*Problem](err); ok && rejected(err) && p.Status == http.StatusNotFound {
			return nil // a dropped group remembers no letters
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// read returns a letter with its event's data, which the plan does not keep in memory.
func (r *Replay) read(ctx context.Context, picked *DeadLetter) (wholeLetter, error) {
	stored, err := r.c.Event(ctx, r.streamOf(picked), picked.ID, "quorum")
	if err != nil {
		return wholeLetter{}, blameLetter(err)
	}
	letter, err := decodeLetter(stored.Data)
	if err != nil {
		return letter, letterFailure{err}
	}
	if letter.DataID == "" {
		return letter, nil
	}
	if _, err := event.ParseID(letter.DataID); err != nil {
		return letter, letterFailure{errMalformedLetter}
	}
	data, err := r.c.Event(ctx, r.streamOf(picked), letter.DataID, "quorum")
	if err != nil {
		return letter, blameLetter(fmt.Errorf("cannot read the event's data, %s: %w", letter.DataID, err))
	}
	letter.Event.Data = data.Data
	letter.DataID = ""
	return letter, nil
}

// parkAgain appends the new letter before it records the old letter, so that a crash loses neither.
func (r *Replay) parkAgain(ctx context.Context, picked *DeadLetter, letter wholeLetter, failure error) error {
	letter.Group = r.group
	letter.Attempts++
	letter.Replaces = idsOf(picked)
	letter.Error = cutError(failure)
	next := groupsync.Letter{Key: keyOfLetter(r.group, picked), Time: r.c.cfg.Now().UTC().Truncate(time.Microsecond)}
	old, err := event.ParseID(picked.ID)
	if err == nil && !next.Time.After(old.Time()) { // this clock is behind the worker's
		next.Time = old.Time().Add(time.Microsecond)
	}
	if err := r.c.appendDeadLetter(ctx, r.streamOf(picked), next, letter.deadLetter, letter.Event); err != nil {
		return err
	}
	return r.record(ctx, picked)
}

// idsOf returns the ids of a letter and of the older letters of its event.
func idsOf(picked *DeadLetter) []string {
	return slices.Concat(picked.older, []string{picked.ID})
}

// streamOf also serves a letter that the caller has added to Letters.
func (r *Replay) streamOf(l *DeadLetter) string {
	return cmp.Or(l.DeadLetterStream, r.options.DeadLetter)
}

func (r *Replay) record(ctx context.Context, picked *DeadLetter) error {
	if err := r.finish(ctx, picked, groupsync.Record{}); err != nil {
		return fmt.Errorf("cannot record the replay, so the next replay repeats this event: %w", err)
	}
	return nil
}

// finish appends a record for a letter, and for the older letters of its event. It outlasts ctx, so that
// an orderly stop repeats nothing.
func (r *Replay) finish(ctx context.Context, picked *DeadLetter, outcome groupsync.Record) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), deadLetterTimeout)
	defer cancel()
	for _, id := range idsOf(picked) {
		parsed, err := event.ParseID(id)
		if err != nil {
			return fmt.Errorf("the letter's id %w", err)
		}
		outcome.Letter = id
		data, _ := json.Marshal(outcome) // a string and a flag cannot fail
		record := Event{Key: id, Time: FormatTime(parsed.Time()), Type: replayRecordType + r.group, Data: data}
		if _, err := r.c.Append(ctx, r.streamOf(picked), record, "quorum"); err != nil {
			return err
		}
	}
	return nil
}
