package groupprint

import (
	"strings"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/client"
)

var now = time.Date(2026, 3, 14, 6, 0, 0, 0, time.UTC)

func troubledGroup() client.Group {
	progress := client.GroupProgress{Complete: now.Add(-time.Hour), LagSeconds: 3600, ProgressAgeSeconds: 59.6}
	return client.Group{
		Name: "g", GroupConfig: client.GroupConfig{Prefix: "o/", Parts: 2, Level: "quorum", LeaseSeconds: 30},
		Workers: 1, StalledParts: 2, GroupProgress: progress,
		Waiting:   &client.GroupWaiting{Events: 1200, Accuracy: client.WaitingEstimated, CountedAt: now.Add(-3 * time.Minute)},
		Overtaken: &client.GroupOvertaken{Message: "Events may be lost."},
		Pause:     &client.GroupPause{Until: now.Add(time.Hour), Warning: "Events can expire."},
		DeadLetters: &client.GroupDeadLetters{
			Streams: []string{"failed"},
			Count:   &client.DeadLetterCount{Written: 6, Waiting: 3, Replayed: 2, Dismissed: 1, Accuracy: client.WaitingCounted, OldestAgeSeconds: 90, CountedAt: now},
			Newest:  []client.DeadLetter{{Time: "2026-03-14T05:59:00Z", Stream: "o/3", EventID: "c", Error: "no\ncard"}},
		},
		Positions: []client.GroupPosition{
			{Part: 1, Worker: "w", GroupProgress: progress, Stall: &client.GroupStall{
				Reason: "bad_event", Since: now, Attempts: 5, Error: "no\n  advice: \x1b[2J", Stream: "o/\u202e1", ID: "a", Events: 1, Advice: "Fix it.",
			}},
			{Part: 2, Worker: "w", GroupProgress: progress, Stall: &client.GroupStall{
				Reason: "running", Since: now, Stream: "o/2", ID: "b", Events: 50, Advice: "Wait.",
			}},
		},
	}
}

func TestShow(t *testing.T) {
	const want = `Group g: streams o/*, read at quorum, lease 30s, 1 worker
Waiting events: about 1200 (counted 3m0s ago)
Dead letters: 3 waiting, the oldest for 1m30s (6 written to failed, 2 replayed, 1 dismissed)

PART  WORKER  COMPLETE TO           LAG     MOVED
1     w       2026-03-14T05:00:00Z  1h0m0s  1m0s ago
2     w       2026-03-14T05:00:00Z  1h0m0s  1m0s ago

Part 1 is stalled since 2026-03-14T06:00:00Z (bad event), after 5 attempts
  event:  id a of stream o/\u202e1
  error:  no\n  advice: \x1b[2J
  advice: Fix it.

Part 2 is stalled since 2026-03-14T06:00:00Z (running)
  batch:  50 events, from id b of stream o/2
  advice: Wait.

Events were set aside, and no handler has taken them
  newest: id c of stream o/3, at 2026-03-14T05:59:00Z
  error:  no\ncard
  advice: "dunlin group replay g --dry-run" lists the letters. Replay them, or run "dunlin group dismiss g".

Group g is paused until 2026-03-14T07:00:00Z. "dunlin group unpause g" ends the pause.
Workers still have 2 parts, and stop within seconds, after their running batches.
Warning: Events can expire.

Warning: Events may be lost.
This notice ends after 7 days, or with a seek of the whole group.
`
	var out strings.Builder
	if err := Show(&out, troubledGroup(), now); err != nil || out.String() != want {
		t.Errorf("got %v:\n%s", err, &out)
	}
}

func TestList(t *testing.T) {
	const want = `GROUP   STREAMS       WORKERS  OWNED PARTS  COMPLETE TO           LAG     MOVED     WAITING     DEAD LETTERS     NOTES
g       o/*           1        2 of 2       2026-03-14T05:00:00Z  1h0m0s  1m0s ago  about 1200  3, oldest 1m30s  paused until 2026-03-14T07:00:00Z, 2 parts stalled, may have lost events
new     *             0        0 of 0       start                 0s      0s ago    ?           unknown          -
edited  (unreadable)  -        -            -                     -       -         -           -                -
`
	var out strings.Builder
	if err := List(&out, []client.Group{troubledGroup(), {Name: "new"}, {Name: "edited", Unreadable: "x"}}); err != nil || out.String() != want {
		t.Errorf("got %v:\n%s", err, &out)
	}
}
