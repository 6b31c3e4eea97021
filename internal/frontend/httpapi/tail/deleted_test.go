package tail

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/client"
)

// trickle writes a slice each second, and all of them fit into the log's memory.
func trickle(s *source) (all []*written) {
	for range 10 {
		all = append(all, s.appendMany(1, 3)...)
		time.Sleep(time.Second)
	}
	return all
}

func TestASlowReaderGetsNoDeletedEventFromMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSource(t)
		n, slow := sortingNode(t, s, ample), slowRecorder(Request{}, 3*time.Second)
		written := make(chan []*written, 1)
		time.AfterFunc(5*time.Second, func() {
			all := trickle(s)
			time.Sleep(time.Second)
			s.remove(all[len(all)-1]) // the reader is some 15 s from it
			written <- all[:len(all)-1]
		})
		slow.mustListen(t, n, 2*time.Minute)
		slow.want(t, <-written)
	})
}

func TestAReaderThatReturnsToTheLogGetsNoDeletedEvent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSource(t)
		n, slow := sortingNode(t, s, ample), slowRecorder(Request{}, 100*time.Millisecond)
		all := burst(t, s, n, func([]*written) {
			time.Sleep(2 * time.Second)
			last := s.appendMany(1, 1)[0]
			time.Sleep(2 * time.Second)
			n.env.Space.Wipe() // the reader falls off the log, with most of the burst before it
			time.Sleep(2 * time.Second)
			s.remove(last)
		}, slow)
		slow.want(t, all)
	})
}

// An erasure makes workers resume, and relies on that.
func TestAReaderThatResumesInTheLogGetsNoDeletedEvent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSource(t)
		n := sortingNode(t, s, ample)
		newRecorder(Request{}, "").mustListen(t, n, 5*time.Second) // its follower lingers
		resumed := newRecorder(Request{}, time.Now().Format(time.RFC3339Nano))
		all := s.appendMany(1, 3)
		time.Sleep(2 * time.Second)
		s.remove(all[0])
		resumed.mustListen(t, n, 5*time.Second)
		resumed.want(t, all[1:])
	})
}

// The reader reaches the last two events of the burst after about 20 s, from memory or from a file.
func TestASlowReaderGetsNoExpiredEvent(t *testing.T) {
	for name, later := range map[string]int{"in memory": 0, "in a file": 1000} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newSource(t)
				n, slow := sortingNode(t, s, ample), slowRecorder(Request{}, 100*time.Millisecond)
				var kept []*written
				all := burst(t, s, n, func([]*written) {
					last := s.appendMany(1, 2)
					s.expireAfter(last[0], 5*time.Second)
					s.expireAfter(last[1], time.Hour)
					kept = append(last[1:], s.appendMany(1, later)...)
				}, slow)
				slow.want(t, append(all, kept...))
			})
		})
	}
}

func TestASortedBacklogLosesItsExpiredEvents(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSource(t)
		all := s.backlog(500, 1)
		s.expireAfter(all[len(all)-1], 10*time.Second)
		n, r := sortingNode(t, s, ample), newRecorder(Request{ByTime: true}, "start")
		r.slow = time.Second
		r.mustListen(t, n, 2*time.Minute)
		r.want(t, all[:len(all)-1])
	})
}

func TestTheNextPageOfASortingLacksADeletedEvent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSource(t)
		all := s.backlog(500, 1)
		n, r := sortingNode(t, s, ample), newRecorder(Request{ByTime: true}, "start")
		record, deleted := r.onMark, false
		r.onMark = func(m client.Mark, events []string) bool {
			if len(events) > 0 && !deleted {
				deleted = true
				s.remove(all[len(events)])
				all = slices.Delete(all, len(events), len(events)+1)
			}
			return record(m, events)
		}
		r.mustListen(t, n, time.Minute)
		r.want(t, all)
	})
}

func TestATailWithAQueryTellsExpiries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSource(t)
		s.expireAfter(s.appendMany(1, 1)[0], time.Hour)
		r := newRecorder(Request{Query: &Query{}}, "start")
		r.logql = `{stream=~".+"}`
		r.mustListen(t, sortingNode(t, s, ample), 5*time.Second)
		if !strings.HasPrefix(r.expires, "2000-01-01T01:00:00") {
			t.Errorf("%d events came, and the last expires at %q", len(r.came), r.expires)
		}
	})
}
