package tail

import (
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/problem"
	"github.com/dunlindb/dunlin/internal/process/bounds"
)

// An append that was stamped before the request, and is acknowledged after the first watermark, must
// come in the tail: a search at that watermark has missed it.
func TestSettledTailWaitsForEarlierAppends(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSource(t)
		n, _ := newNode(t, s, nil)
		defer n.Wait()
		defer n.Stop()
		s.write("s", "", 0)
		var slow *written
		l := &listener{q: Request{Settled: true}, onMark: func(client.Mark, []string) bool {
			if slow == nil {
				slow = s.write("s", "", time.Minute)
			}
			return false
		}}
		if err := l.listen(n, time.Minute); err != nil || len(l.events) != 1 || l.events[slow.id.String()] != 1 {
			t.Errorf("%v, %v", l.events, err)
		}
		s.stand(rangesOf("s"))
		if err := l.listen(n, time.Minute); !errors.As(err, new(*problem.UnavailableError)) {
			t.Errorf("with a stalled range: %v", err)
		}
	})
}

// A tail that waits for its turn keeps its client with watermarks, and then misses nothing.
func TestPipelinesTakeTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSource(t)
		n, _ := newNode(t, s, nil)
		defer n.Wait()
		defer n.Stop()
		n.turns = bounds.NewTurns("pipelines", 4)
		go n.turns.Do(t.Context(), "other", func() time.Duration { time.Sleep(40 * time.Second); return 0 })
		time.Sleep(time.Millisecond)
		e := s.write("s", "", 0)
		l := &listener{q: Request{Query: new(Query)}, logql: `{stream="s"}`}
		waited := 0
		l.onMark = func(_ client.Mark, events []string) bool {
			waited++
			return slices.Contains(events, e.id.String())
		}
		began := time.Now()
		if err := l.listen(n, time.Hour); err != nil || len(l.events) != 1 || waited < 4 || time.Since(began) < 39*time.Second {
			t.Errorf("%v after %d watermarks and %s: %v", l.events, waited, time.Since(began), err)
		}
	})
}
