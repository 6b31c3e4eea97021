// Package deadletters counts the letters in a consumer group's dead-letter streams. It reads what a replay
// would read, so the views and the replay agree, whichever release has written the letters and their records.
//
// The package starts no goroutine.
package deadletters

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/coordinator/rows"
	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/consumers/group"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/quorum"
)

// readTimeout keeps replicas that hang from holding up a request that shows a group.
const readTimeout = 2 * time.Second

// Source is *coordinator.Coordinator.
type Source interface {
	Read(context.Context, *coordinator.ReadRequest) (*coordinator.ReadResult, error)
}

// Census is one count of a group's letters.
type Census struct {
	Source  Source
	Events  *schema.TableView
	Group   string
	Streams *group.LetterStreams
	Now     time.Time
	// Limit is checked between pages. A context's deadline would count as a read that timed out.
	Limit time.Duration
	// Lists asks for Result.Newest.
	Lists bool
}

// Result is what a census has found.
type Result struct {
	Count  client.DeadLetterCount
	Newest []client.DeadLetter
	// Unfinished says that the time has not sufficed for the older letters.
	Unfinished bool
	// Unnamed is the row's unnamed letter, and UnnamedIn the stream that has it; empty: none has.
	Unnamed   *group.Letter
	UnnamedIn string
}

// Run reads each stream from its newest event. If the time ends, a new letter has thus been seen.
func (c *Census) Run(ctx context.Context) (*Result, error) {
	result := &Result{Unnamed: c.Streams.Unnamed}
	result.Count.CountedAt = c.Now.UTC()
	names := c.Streams.Names()
	for _, stream := range names {
		deadline := time.Now().Add(c.Limit / time.Duration(len(names)))
		t := &tally{group: c.Group, stream: stream, lists: c.Lists}
		if err := c.read(ctx, t, deadline, result); err != nil {
			return nil, err
		}
		result.add(t, group.Retention(c.Events.Table, stream, c.Now))
	}
	slices.SortStableFunc(result.Newest, func(a, b client.DeadLetter) int { return timeOf(b).Compare(timeOf(a)) })
	result.Newest = result.Newest[:min(len(result.Newest), newestMax)]
	return result, nil
}

func timeOf(l client.DeadLetter) time.Time {
	id, _ := event.ParseID(l.ID) // the tally has written it
	return id.Time()
}

func (c *Census) read(ctx context.Context, t *tally, deadline time.Time, result *Result) error {
	var unnamed event.ID
	if l := result.Unnamed; l != nil {
		unnamed = event.KeySeqID(l.Time, []byte(l.Key), 0)
	}
	request := coordinator.ReadRequest{
		Table: c.Events, Partition: rows.StreamPartition([]byte(t.stream)), Reverse: true,
		Options: coordinator.ReadOptions{Level: quorum.Quorum, Timeout: readTimeout},
	}
	for {
		page, err := c.Source.Read(ctx, &request)
		if err != nil {
			return err
		}
		for i := range page.Rows {
			row := &page.Rows[i]
			id, err := rows.EventID(c.Events, row.Suffix)
			if err != nil {
				return err
			}
			if id == unnamed {
				result.UnnamedIn = t.stream
			}
			t.add(id, rows.Cell(&row.Row, schema.EventsType), rows.Cell(&row.Row, schema.EventsData))
		}
		more := page.More
		request.End = slices.Clone(page.End)
		page.Release()
		switch {
		case !more:
			t.settle()
			return nil
		case time.Now().After(deadline):
			result.Unfinished = true
			return nil
		}
	}
}

func (r *Result) add(t *tally, retention time.Duration) {
	sum := &r.Count
	sum.Written += t.count.Written
	sum.Waiting += t.count.Waiting
	sum.Replayed += t.count.Replayed
	sum.Failed += t.count.Failed
	sum.Dismissed += t.count.Dismissed
	r.Newest = append(r.Newest, t.newest...)
	if t.count.Waiting == 0 {
		return
	}
	if sum.Oldest.IsZero() || t.count.Oldest.Before(sum.Oldest) {
		sum.Oldest = t.count.Oldest
	}
	if seconds := int64(retention.Seconds()); seconds > 0 && (sum.RetentionSeconds == 0 || seconds < sum.RetentionSeconds) {
		sum.RetentionSeconds = seconds
	}
}

const declareAdvice = `Name all its streams with "dunlin group set %s --dead-letter STREAM".`

// Describe returns what users see of a group's letters. result is nil if there is no recent count.
// It never says that no letter waits unless it knows that.
func Describe(name string, streams *group.LetterStreams, result *Result, now time.Time) *client.GroupDeadLetters {
	d := &client.GroupDeadLetters{Streams: streams.Names()}
	switch {
	case streams == nil:
		d.Advice = fmt.Sprintf("No worker has said where its dead letters go, which needs workers and nodes of release 0.7. "+declareAdvice, name)
		return d
	case result == nil:
		d.Unnamed = streams.Unnamed != nil
		d.Advice = "This node has not been able to read the dead-letter streams lately."
		return d
	}
	var advice []string
	// The result may be older than the row, and have found an earlier letter.
	d.Unnamed = streams.Unnamed != nil && (result.UnnamedIn == "" || result.Unnamed.Key != streams.Unnamed.Key)
	if d.Unnamed {
		advice = append(advice, fmt.Sprintf("A worker has set events aside without naming its stream, as those before release 0.7 do. "+declareAdvice, name))
	}
	if result.Unfinished {
		advice = append(advice, `Only the newest events of a long dead-letter stream were read: "dunlin group replay --dry-run" reads all, and retention shortens the stream.`)
	}
	d.Advice = strings.Join(advice, " ")
	count := result.Count
	count.Accuracy = client.WaitingCounted
	if d.Advice != "" {
		count.Accuracy = client.WaitingAtLeast
	}
	if count.Waiting > 0 {
		count.OldestAgeSeconds = max(now.Sub(count.Oldest), 0).Round(time.Millisecond).Seconds()
	}
	if count.Waiting > 0 || count.Accuracy == client.WaitingCounted {
		d.Count = &count
	}
	d.Newest = slices.Clone(result.Newest)
	return d
}
