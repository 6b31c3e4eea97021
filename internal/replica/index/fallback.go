package index

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/storage"
)

// fallbacksMax is how many requests may walk tables in place of unbuilt indexes during a long build.
//
// Such a query costs thousands of times what its client expects. Without a limit, a load that the
// index would serve easily takes all readers and cores, and starves the build that would end it.
// Requests beyond the limit do not wait, since they would hold readers meanwhile.
const fallbacksMax = 4

// longBuild is how long a build runs before fallbacksMax applies. That of a small table is over by
// then, so an application may create an index and query it at once from many threads. It is well
// below the second that a CQL statement waits for a permit: unlimited scans may hold all of those.
const longBuild = 250 * time.Millisecond

// ErrUnbuilt is Open's error for an index that cannot be used yet. Fallback then serves the request.
var ErrUnbuilt = errors.New("index: not built")

// ErrBusy refuses a request beyond fallbacksMax.
var ErrBusy = errors.New("too many queries are scanning in place of an index")

// Fallback is a walk of a table in place of an unbuilt index.
type Fallback struct {
	*storage.Scanner
	permits chan struct{} // of which it holds one; nil: it has none
}

// Fallback opens the table for a request that Open has answered with ErrUnbuilt. Close has to end it.
func (s *Store) Fallback(ctx context.Context, t *schema.TableView, q *wire.ScanRequest, walk storage.ScanRequest) (_ *Fallback, err error) {
	f := &Fallback{}
	if q.First != q.Last { // one partition is no more work than a read
		select {
		case s.fallbacks <- struct{}{}: // also during a short build, which then does not pause either
			f.permits = s.fallbacks
		default:
			if s.inLongBuild() {
				return nil, fmt.Errorf("the index on %s (%s) is still being built, and %w: retry when system_views.index_builds shows it as built on every node",
					t.FullName(), t.Column(q.Filter[0].Column).Name, ErrBusy)
			}
		}
	}
	defer func() {
		if f.Scanner == nil { // an error, or a panic
			f.release()
		}
	}()
	s.metrics.unbuilt.Inc()
	f.Scanner, err = s.env.Engine.Scan(ctx, walk)
	if err != nil {
		return nil, err
	}
	return f, nil
}

func (s *Store) inLongBuild() bool {
	since := s.buildingSince.Load()
	return since != nil && time.Since(*since) >= longBuild
}

// Close ends the walk, and says why it ended early.
func (f *Fallback) Close() error {
	defer f.release()
	return f.Scanner.Close()
}

func (f *Fallback) release() {
	if f.permits != nil {
		<-f.permits
	}
}
