package tail

import (
	"net/http"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/internal/consumers/cursor"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring/token"
)

// TestLag: an event comes within a second and a half when all is well.
func TestLag(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSource(t)
		n, registry := newNode(t, s, nil)
		l := &listener{}
		var work sync.WaitGroup
		work.Go(func() {
			if err := l.listen(n, 20*time.Second); err != nil {
				t.Error(err)
			}
		})
		time.Sleep(10 * time.Second)
		s.write("harbour/tugs", "", 0)
		time.Sleep(1500 * time.Millisecond)
		synctest.Wait() // orders the listener's writes before this read
		if len(l.events) != 1 {
			t.Errorf("%d events after 1.5 s", len(l.events))
		}
		if lag := kit.Metric(t, registry, "dunlin_tail_lag_seconds"); lag < 1 || lag > 1.5 {
			t.Errorf("lag %v", lag)
		}
		work.Wait()
		time.Sleep(linger + time.Second)
		asked := s.requests()
		time.Sleep(time.Minute)
		if s.requests() != asked {
			t.Error("nobody follows anything, and the cluster is asked")
		}
		n.Stop()
		n.Wait()
	})
}

// TestMiddleOfASlice: of a slice whose first pages are gone from the log a reader uses nothing. It
// reads by itself what it lacks when the next slice comes.
func TestMiddleOfASlice(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSource(t)
		n, _ := newNode(t, s, nil)
		begin := s.Clock()
		time.Sleep(time.Second)
		gone := s.write("harbour/tugs", "", 0)
		time.Sleep(5 * time.Second)
		l, all := &listener{events: map[string]int{}, header: http.Header{}}, token.AllRanges()
		d := n.newReader(l, &Request{}, all, cursor.At(begin, cursor.Part{}), nil)
		middle := begin + micros(3*time.Second)
		for _, b := range []*batch{
			{number: 5, last: true, ranges: all, after: begin, mark: middle},
			{number: 6, first: true, last: true, ranges: all, after: middle, mark: middle + micros(time.Second)},
		} {
			b.epoch = epochOf(n.env.View().EventSource())
			if err := d.take(t.Context(), b); err != nil {
				t.Fatal(err)
			}
			if b.number == 5 && d.cursor.Low() != begin {
				t.Errorf("the last page of a slice took the reader to %s", d.cursor.String())
			}
		}
		if l.events[gone.id.String()] != 1 || d.cursor.Low() != middle+micros(time.Second) {
			t.Errorf("came: %v, up to %s", l.events, d.cursor.String())
		}
	})
}

// A group's worker handles events only at their watermark, which must not wait for the idle timer.
func TestWatermarkFollowsEventsOfAnEarlierPage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSource(t)
		n, _ := newNode(t, s, nil)
		begin := s.Clock()
		l, all := &listener{events: map[string]int{}, header: http.Header{}}, token.AllRanges()
		d := n.newReader(l, &Request{}, all, cursor.At(begin, cursor.Part{}), nil)
		text := []byte(`{"id":"a"}` + "\n")
		for _, b := range []*batch{
			{number: 1, first: true, ranges: all, after: begin, mark: begin + 2, text: text, lines: []line{{end: len(text), place: begin + 1}}},
			{number: 2, last: true, ranges: all, after: begin, mark: begin + 2},
		} {
			b.origin = n.checker.Begin()
			if err := d.take(t.Context(), b); err != nil {
				t.Fatal(err)
			}
		}
		if l.events["a"] != 1 {
			t.Errorf("no watermark follows %q", l.open)
		}
	})
}

// TestSlowerThanTheLog: a reader that has the first page of a slice, but finds the next one gone
// from the log, reads the rest of the slice by itself.
func TestSlowerThanTheLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSource(t)
		n, _ := newNode(t, s, func(c *Config) { c.PageBytes, c.KeptBytes = 1<<10, 64<<10 })
		l := &listener{after: hlc.FromTime(time.Now()).Time().Format(time.RFC3339Nano), slow: 100 * time.Millisecond}
		var work sync.WaitGroup
		work.Go(func() {
			if err := l.listen(n, time.Minute); err != nil {
				t.Error(err)
			}
		})
		time.Sleep(10 * time.Second)
		const events = 1000 // of one slice, which is larger than the log
		for range events {
			s.write("harbour/tugs", "", 0)
		}
		work.Wait()
		if len(l.events) != events {
			t.Errorf("%d of %d events came before the mark %s", len(l.events), events, l.complete())
		}
		l.wantNoRepeats(t)
		n.Stop()
		n.Wait()
	})
}

// TestOneRangeThatStandsHoldsNobodyBack: not even where a reader goes on from many places at once.
func TestOneRangeThatStandsHoldsNobodyBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSource(t)
		n, _ := newNode(t, s, nil)
		s.slow = 150 * time.Millisecond
		c, names := cursor.At(s.Clock(), cursor.Part{}), streams(5)
		for _, name := range names[2:] {
			time.Sleep(10 * time.Second)
			var id token.Set
			id.Add(token.Of([]byte(name)).Range())
			c.Move(id, s.Clock())
		}
		time.Sleep(time.Second)
		for _, name := range names {
			s.write(name, "", 0)
		}
		var away token.Set
		away.Add(token.Of([]byte(names[0])).Range())
		s.stand(away)
		time.Sleep(10 * time.Second)
		l := &listener{after: c.String()}
		if err := l.listen(n, 10*time.Second); err != nil {
			t.Error(err)
		}
		for id, times := range l.events {
			if times > 1 {
				t.Errorf("event %s came %d times", id, times)
			}
		}
		if len(l.events) != len(names)-1 {
			t.Errorf("%d events came", len(l.events))
		}
		n.Stop()
		n.Wait()
	})
}

// TestReadersOutliveAWrongClock: who came while this node's clock was ahead is told of new events once
// it has gone back.
func TestReadersOutliveAWrongClock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSource(t)
		n, _ := newNode(t, s, nil)
		l := &listener{after: s.now().Time().Format(time.RFC3339Nano)}
		s.ahead.Store(time.Hour.Microseconds())
		var work sync.WaitGroup
		work.Go(func() {
			if err := l.listen(n, time.Minute); err != nil {
				t.Error(err)
			}
		})
		time.Sleep(10 * time.Second)
		s.ahead.Store(0)
		s.write("harbour/tugs", "", 0)
		work.Wait()
		if len(l.events) != 1 {
			t.Errorf("%d events, complete until %s", len(l.events), l.complete())
		}
		time.Sleep(linger + time.Second)
		asked := s.requests()
		time.Sleep(time.Minute)
		if s.requests() != asked {
			t.Error("nobody follows anything, and the cluster is asked")
		}
		n.Stop()
		n.Wait()
	})
}
