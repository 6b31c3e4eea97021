package client

import (
	"context"
	"fmt"

	"github.com/dunlindb/dunlin/client/groupsync"
	"github.com/dunlindb/dunlin/internal/process/conc"
)

// This file lets a reader wait for a sync. The reader's goroutine calls commitNow, and the goroutine of
// Consume calls nextCommit and confirm.

// commitNow changes the part's commit, and returns when a sync with that change has succeeded.
func (r *partReader) commitNow(ctx context.Context, change func(*groupsync.Commit)) error {
	r.mu.Lock()
	change(&r.commit)
	r.made++
	r.mu.Unlock()
	conc.Signal(r.w.wake)
	for !r.isConfirmed() {
		if err := conc.SleepOrWake(ctx, conc.Forever, r.synced); err != nil {
			return fmt.Errorf("the group's row has not been written: %w", err)
		}
	}
	return nil
}

func (r *partReader) isConfirmed() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.confirmed == r.made
}

func (r *partReader) nextCommit() groupsync.Commit {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.sent = r.made
	return r.commit
}

// confirm follows the renew with the response to a commit.
func (r *partReader) confirm(sent *groupsync.Commit) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.confirmed = r.sent
	// A refused letter must not be sent again: the next budget would pay for an event that has not failed again.
	if r.commit.DeadLetters == sent.DeadLetters {
		r.commit.DeadLetters = r.grant.DeadLetters
	}
	if r.commit.Recovered == sent.Recovered {
		r.commit.Recovered = ""
	}
	conc.Signal(r.synced)
}
