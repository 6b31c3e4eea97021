package deadletters

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/dunlindb/dunlin/internal/consumers/group"
)

const (
	// validFor is when a count that was not repeated becomes unknown.
	validFor = 15 * time.Minute
	// A quick count is made anew for each request, so that a replay shows at once. A slower count is reused
	// for reuseFactor times its duration.
	quickMax    = 50 * time.Millisecond
	reuseFactor = 100
)

// Counter keeps each group's latest count on this node. The zero value is empty.
type Counter struct {
	mu     sync.Mutex // guards byName
	byName map[string]counted
}

type counted struct {
	result  *Result // nil: the count has failed
	streams []string
	listed  bool
	ended   time.Time
	took    time.Duration
}

func (c *Counter) get(name string, streams *group.LetterStreams) (counted, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	last, found := c.byName[name]
	if !found || !slices.Equal(last.streams, streams.Names()) || time.Since(last.ended) > validFor {
		return counted{}, false
	}
	return last, true
}

func (c *Counter) put(name string, latest counted) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.byName == nil {
		c.byName = map[string]counted{}
	}
	c.byName[name] = latest
}

// Prune forgets the counts of groups that were dropped.
func (c *Counter) Prune() {
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.byName, func(_ string, last counted) bool { return time.Since(last.ended) > validFor })
}

// Last returns a group's latest count, and when that ended. The result is nil if there is none.
func (c *Counter) Last(name string, streams *group.LetterStreams) (result *Result, ended time.Time) {
	last, _ := c.get(name, streams)
	return last.result, last.ended
}

// Count runs a census, unless a slow one has just ended. The result is nil if the streams cannot be read.
func (c *Counter) Count(ctx context.Context, census *Census) *Result {
	last, found := c.get(census.Group, census.Streams)
	isRecent := last.took > quickMax && time.Since(last.ended) < reuseFactor*min(last.took, census.Limit)
	if found && isRecent && last.result != nil && (last.listed || !census.Lists) {
		return last.result
	}
	began := time.Now()
	result, _ := census.Run(ctx) // missing replicas have their own reports
	if ctx.Err() != nil {        // a caller that has left must not spoil the count for others
		return last.result
	}
	c.put(census.Group, counted{result: result, streams: census.Streams.Names(), listed: census.Lists, ended: time.Now(), took: time.Since(began)})
	return result
}
