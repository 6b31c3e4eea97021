package tail

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/internal/consumers/cursor"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/problem"
	"github.com/dunlindb/dunlin/internal/process/extsort"
	"github.com/dunlindb/dunlin/internal/query"
)

// recorder is a listener that keeps the order of its events.
type recorder struct {
	listener
	came []string
	// hangUpAfter is after how many watermarks with events a connection ends; 0: never.
	hangUpAfter, marksSeen int
}

func newRecorder(q Request, after string) *recorder {
	r := &recorder{listener: listener{q: q, after: after}}
	r.onMark = func(_ client.Mark, events []string) bool {
		r.came = append(r.came, events...)
		if len(events) == 0 {
			return false
		}
		r.marksSeen++
		return r.hangUpAfter > 0 && r.marksSeen%r.hangUpAfter == 0
	}
	return r
}

// collect connects to the nodes in turn, until so many events have come.
func (r *recorder) collect(t *testing.T, events int, nodes ...*Tailer) {
	t.Helper()
	for i := 0; len(r.came) < events; i++ {
		if err := r.listen(nodes[i%len(nodes)], 10*time.Second); err != nil && !errors.Is(err, errPlanned) {
			t.Fatal(err)
		}
		if i > 10*events {
			t.Fatalf("%d of %d events came", len(r.came), events)
		}
	}
}

func (r *recorder) want(t *testing.T, events []*written) {
	t.Helper()
	for i, w := range events {
		if i == len(r.came) || r.came[i] != w.text {
			t.Fatalf("%d of %d events came, and number %d is not that of %s at %s", len(r.came), len(events), i, w.stream, w.id.Time())
		}
	}
	if len(r.came) > len(events) {
		t.Fatalf("%d events came, want %d", len(r.came), len(events))
	}
}

// sortingNode has small pages, and so much space for temporary files.
func sortingNode(t *testing.T, s *source, space int64) *Tailer {
	n, _ := newNode(t, s, func(c *Config) {
		c.PageBytes, c.KeptBytes = 2<<10, 64<<10
		c.SortBytes = 4 << 10
	})
	create := func() (extsort.File, error) { return vfs.NewMem().Create("runs", vfs.WriteCategoryUnspecified) }
	n.env.Space = extsort.NewSpace(create, space, func() int64 { return math.MaxInt64 })
	t.Cleanup(func() {
		n.Stop()
		n.Wait()
		synctest.Wait() // an idle sorting's timer may be closing its file
		if used := n.env.Space.Used(); used != 0 {
			t.Errorf("temporary files of %d bytes are left", used)
		}
	})
	return n
}

const ample = 1 << 30

// appendMany makes appends of so many events each, one after another, to random streams.
func (s *source) appendMany(appends, each int) (all []*written) {
	r, names := random(1), streams(50)
	for range appends {
		time.Sleep(100 * time.Microsecond)
		for range each {
			all = append(all, s.writeAt(names[r.IntN(len(names))], "", 0, time.Now()))
		}
	}
	return all
}

// backlog writes events at random times of some windows, and returns them by id.
func (s *source) backlog(events, windows int) (all []*written) {
	r, names := random(2), streams(200)
	for range events {
		age := time.Duration(r.Int64N(int64(windows) * int64(s.table().Shape.Window)))
		all = append(all, s.writeAt(names[r.IntN(len(names))], "", 0, time.Now().Truncate(s.table().Shape.Window).Add(-age)))
	}
	slices.SortFunc(all, byEventID)
	return all
}

func byEventID(a, b *written) int { return a.id.Compare(b.id) }

func TestLiveEventsComeInTheOrderOfWriting(t *testing.T) {
	for _, c := range []struct {
		name                string
		q                   Request
		appends, each, stay int
	}{
		{"one page", Request{}, 8, 1, 0},
		{"many pages", Request{}, 100, 1, 0},
		{"more than the log", Request{}, 1000, 1, 0},
		{"polls", Request{Wait: time.Second}, 300, 1, 0},
		{"resumes within appends", Request{Batch: 3}, 5, 60, 2},
		{"by time", Request{Batch: 3, ByTime: true}, 30, 10, 5},
		{"a query", Request{Batch: 7, Query: &Query{}}, 30, 10, 3},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newSource(t)
				r := newRecorder(c.q, time.Now().Format(time.RFC3339Nano))
				r.hangUpAfter = c.stay
				if c.q.Query != nil {
					r.logql = `{stream=~".+"}`
				}
				written := make(chan []*written, 1)
				time.AfterFunc(5*time.Second, func() { written <- s.appendMany(c.appends, c.each) })
				r.collect(t, c.appends*c.each, sortingNode(t, s, ample))
				r.want(t, <-written)
			})
		})
	}
}

// The node's log has only the ranges of another reader, for the first moments of this one.
func TestAReaderJoinsBesideAnother(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSource(t)
		n, other := sortingNode(t, s, ample), &listener{q: Request{Part: cursor.Part{Number: 1, Of: 2}}}
		var work sync.WaitGroup
		work.Go(func() { other.mustListen(t, n, 20*time.Second) })
		time.Sleep(5 * time.Second)
		r := newRecorder(Request{}, time.Now().Format(time.RFC3339Nano))
		all := s.appendMany(50, 1)
		time.Sleep(2 * time.Second)
		r.collect(t, len(all), n)
		r.want(t, all)
		work.Wait()
	})
}

// A worker that takes over from a dead one is less than a minute behind, and may resume often.
func TestAReaderSlightlyBehindKeepsTheOrderOfWriting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSource(t)
		r := newRecorder(Request{Batch: 5}, time.Now().Format(time.RFC3339Nano))
		r.hangUpAfter = 1
		all := s.appendMany(500, 1)
		time.Sleep(40 * time.Second)
		r.collect(t, len(all), sortingNode(t, s, ample))
		r.want(t, all)
		if s.rowsSent() != len(all) {
			t.Errorf("%d rows were read", s.rowsSent())
		}
	})
}

func TestHowTheOrdersMeet(t *testing.T) {
	for _, c := range []struct {
		q    Request
		want string
	}{
		{Request{}, "c1 a0 a4 b2 c5 b3"},
		{Request{Query: &Query{Readable: &query.Streams{Prefixes: []string{""}}}}, "c1 a0 a4 b2 c5 b3"},
		{Request{Batch: 3}, "c1 a4 b2 a0 c5 b3"},
		{Request{ByTime: true}, "a0 c1 b2 b3 a4 c5"},
	} {
		synctest.Test(t, func(t *testing.T) {
			s, r := newSource(t), newRecorder(c.q, "")
			if c.q.Query != nil {
				r.logql = `{stream=~".+"}`
			}
			base := time.Now()
			time.AfterFunc(5*time.Second+time.Millisecond, func() {
				for name := range strings.FieldsSeq("c1 a4 b2 a0 c5 b3") { // a stream, and the second of the event's time
					time.Sleep(time.Millisecond)
					s.writeAt(name[:1], "", 0, base.Add(time.Duration(name[1]-'0')*time.Second))
				}
			})
			r.collect(t, 6, sortingNode(t, s, ample))
			var got []string
			for _, id := range r.came {
				got = append(got, fmt.Sprint(s.byID[id].stream, s.byID[id].id.Time().Sub(base).Seconds()))
			}
			if strings.Join(got, " ") != c.want {
				t.Errorf("%+v: %v, want %s", c.q, got, c.want)
			}
		})
	}
}

// An event that is written twice in a slice comes at its first write. A tail that begins between the two owes it too.
func TestARetryKeepsItsPlace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSource(t)
		before := time.Now().Format(time.RFC3339Nano)
		all := s.appendMany(2, 1)
		between := time.Now().Format(time.RFC3339Nano)
		time.Sleep(time.Millisecond)
		s.repeat(all[0])
		n := sortingNode(t, s, ample)
		for after, want := range map[string][]*written{before: all, between: all[:1]} {
			r := newRecorder(Request{}, after)
			r.collect(t, len(want), n)
			r.want(t, want)
		}
	})
}

func TestABacklogComesByID(t *testing.T) {
	const events = 3000
	for _, c := range []struct {
		name                 string
		q                    Request
		windows, stay, nodes int
		space                int64
		reads                float64 // of each row, at most
	}{
		{"one window", Request{}, 1, 0, 1, ample, 1.1},
		{"small windows", Request{}, 400, 0, 1, ample, 1.4},
		{"a worker that resumes", Request{Batch: 7}, 3, 2, 1, ample, 1.1},
		{"polls", Request{Wait: time.Second}, 3, 0, 1, ample, 1.1},
		{"two nodes", Request{Batch: 7}, 3, 2, 2, ample, 2.2},
		{"a window larger than the disk", Request{}, 1, 0, 1, 100 << 10, 20},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newSource(t)
				all := s.backlog(events-10, c.windows)
				time.Sleep(time.Minute)
				all = append(all, s.backlog(10, c.windows)...) // no watermark has passed these yet
				slices.SortFunc(all, byEventID)
				c.q.ByTime = true
				r := newRecorder(c.q, "start")
				r.hangUpAfter = c.stay
				var nodes []*Tailer
				for range c.nodes {
					nodes = append(nodes, sortingNode(t, s, c.space))
				}
				r.collect(t, events, nodes...)
				r.want(t, all)
				if reads := float64(s.rowsSent()) / events; reads > c.reads {
					t.Errorf("each row was read %.2f times", reads)
				}
			})
		})
	}
}

// Stalls and errors only delay a backlog. Events that are written meanwhile follow it, whatever their time.
func TestABacklogMeetsTheLiveEvents(t *testing.T) {
	for seed := range 4 {
		synctest.Test(t, func(t *testing.T) {
			s, dice := newSource(t), random(seed)
			all := s.backlog(600, 4)
			s.fault = func(*coordinator.ChangesRequest) fault {
				return []fault{{away: rangesOf(all[0].stream)}, {lag: 2 * time.Second}, {err: errPlanned}, {}}[min(dice.IntN(30), 3)]
			}
			r := newRecorder(Request{ByTime: true, Batch: 10}, "start")
			r.hangUpAfter = 3
			nodes := []*Tailer{sortingNode(t, s, ample), sortingNode(t, s, ample)}
			r.collect(t, 1, nodes...)
			r.q.ByTime = false // the cursor keeps the order
			late := s.writeAt("late", "", 0, all[0].id.Time().Add(-time.Hour))
			all = slices.Concat(all, []*written{late}, s.appendMany(20, 1))
			r.collect(t, len(all), nodes...)
			r.want(t, all)
		})
	}
}

func TestASortedBacklogLosesItsDeletedEvents(t *testing.T) {
	for name, resumes := range map[string]bool{"at a resume": true, "on one connection": false} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newSource(t)
				all := s.backlog(500, 1)
				n, r := sortingNode(t, s, ample), newRecorder(Request{ByTime: true}, "start")
				last := all[len(all)-1]
				if resumes {
					r.hangUpAfter = 1
					r.collect(t, 1, n)
					s.remove(last)
				} else {
					r.slow = time.Second
					time.AfterFunc(10*time.Second, func() { s.remove(last) })
				}
				r.hangUpAfter = 0
				r.mustListen(t, n, 2*time.Minute)
				r.want(t, all[:len(all)-1])
			})
		})
	}
}

func TestTemporaryFilesEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSource(t)
		all := s.backlog(500, 1)
		n, r := sortingNode(t, s, ample), newRecorder(Request{ByTime: true}, "start")
		r.hangUpAfter = 1
		r.collect(t, 1, n)
		n.env.Space.Wipe() // as an erasure does
		r.collect(t, len(all), n)
		r.want(t, all)
		used := n.env.Space.Used()
		time.Sleep(sortingIdle + time.Second)
		if left := n.env.Space.Used(); used == 0 || left != 0 {
			t.Errorf("%d of %d bytes are left", left, used)
		}
	})
}

func TestAFullDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSource(t)
		n, r := sortingNode(t, s, 0), newRecorder(Request{}, "")
		time.AfterFunc(5*time.Second, func() { s.appendMany(1000, 1) })
		r.collect(t, 1000, n)
		r.wantNoRepeats(t)

		byTime := newRecorder(Request{ByTime: true}, "start")
		if err := byTime.listen(n, time.Minute); !errors.As(err, new(*problem.UnavailableError)) || byTime.status != 0 {
			t.Errorf("a backlog by time has status %d, and ends with %v", byTime.status, err)
		}
	})
}
