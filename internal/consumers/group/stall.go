package group

import (
	"fmt"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/client/groupsync"
)

// stallAdvice says what to do for each reason. The command line and the console both show it.
var stallAdvice = map[string]string{
	groupsync.StallRunning: "The handler has not returned. A command is killed after --exec-timeout, and until then the worker's other parts may wait for it: see --parallel. " +
		"If it is slow, give the worker a smaller --batch-size.",
	groupsync.StallFailing: "The worker keeps retrying the batch. Fix the handler, or the service that it needs. " +
		"Only a worker with --attempts looks for a bad event in the batch.",
	groupsync.StallBadEvent: "The handler fails on this event alone. Fix the handler, " +
		"or run the worker with --dead-letter STREAM to set the event aside.",
	groupsync.StallDeadLetterLimit: "The worker keeps retrying the event. Check the handler, and the services that it needs.",
	groupsync.StallRetryLater:      "The handler has asked to get the batch again later, so no event is set aside. Check the services that the handler needs.",
	groupsync.StallCrashed: "A worker has died while handling this, perhaps for lack of memory. Keep restarting the workers: they try these events one by one. " +
		"With --dead-letter, they set aside an event that has killed a worker in all its attempts.",
	groupsync.StallDeadLetterRefused: "The event's dead letter cannot be appended, and the worker keeps trying. " +
		"Remove the cause that the error names, or give the worker another --dead-letter stream.",
}

const limitAdvice = " The part has spent its budget of dead letters, and writes no more until the stalled event succeeds. " +
	`If the events are at fault, give the part a new budget with "dunlin group resume %s --part %d", or raise --dead-letter-limit.`

// describeStall adds the advice. A stall outlives its worker, because the same batch awaits the next owner.
func (p *Part) describeStall(group string, number int, owned bool) *client.GroupStall {
	s := p.Stall
	advice, known := stallAdvice[s.Reason]
	switch {
	case !owned && s.Reason != groupsync.StallCrashed:
		advice = "This is the last report of a worker that has ended, or has given the part up. The next owner tries the batch again: start a worker if the group has none."
	case !known:
		advice = "The worker's log may say more."
	}
	if p.atLimit() {
		advice += fmt.Sprintf(limitAdvice, group, number)
	}
	return &client.GroupStall{
		Reason: s.Reason, Since: s.Since, Attempts: s.Attempts, Error: s.Error,
		Stream: s.Stream, ID: s.ID, Events: s.Events, Advice: advice,
	}
}
