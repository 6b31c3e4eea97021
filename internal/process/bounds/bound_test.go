package bounds

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// request is a holder under test that says when it is ended.
func request(address string) (*Holder, *bool) {
	ended := new(bool)
	return NewHolder(&http.Request{RemoteAddr: address + ":1"}, func() { *ended = true }), ended
}

func fill(t *testing.T, b *Bound, address string, n int) (all []*Holder, ended []*bool) {
	t.Helper()
	for range n {
		h, e := request(address)
		if err := b.Take(t.Context(), h, 1); err != nil {
			t.Fatal(err)
		}
		all, ended = append(all, h), append(ended, e)
	}
	return all, ended
}

func TestWhoHasWaitedLongestForItsClientIsEnded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := New("requests", 3, Patience)
		old, ended := fill(t, b, "a", 3)
		old[0].Wait()
		time.Sleep(time.Millisecond)
		old[1].Wait()
		time.Sleep(time.Millisecond)
		old[0].Work() // its client has sent something
		old[0].Wait()
		time.Sleep(time.Hour)
		began := time.Now()
		fill(t, b, "b", 1)
		if *ended[0] || !*ended[1] || *ended[2] || time.Since(began) != 0 {
			t.Errorf("ended: %v %v %v, after %v", *ended[0], *ended[1], *ended[2], time.Since(began))
		}
		var full *FullError
		if err := old[1].Work(); !errors.As(err, &full) || !full.Ended {
			t.Errorf("it was told %v", err)
		}
		old[1].Close()
		if l := b.Load(); l.Used != 3 || l.Ended != 1 {
			t.Errorf("%+v", l)
		}
	})
}

func TestNobodyIsEndedWhoIsAtWorkOrHasJustBegunToWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := New("requests", 2, Patience)
		old, ended := fill(t, b, "a", 2)
		began := time.Now()
		late, _ := request("b")
		if err := b.Take(t.Context(), late, 1); err == nil || time.Since(began) != Patience {
			t.Errorf("%v after %v", err, time.Since(began))
		}
		old[1].Wait()
		began = time.Now()
		if err := b.Take(t.Context(), late, 1); err != nil || time.Since(began) != Silence {
			t.Errorf("%v after %v", err, time.Since(began))
		}
		if *ended[0] || !*ended[1] {
			t.Errorf("ended: %v %v", *ended[0], *ended[1])
		}
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		if err := b.Take(ctx, late, 1); !errors.Is(err, context.Canceled) {
			t.Error(err)
		}
	})
}

// TestNoAddressGetsMoreThanHalfWhileOthersWait: one address has all places, and
// would take each that gets free; another one asks for as many.
func TestNoAddressGetsMoreThanHalfWhileOthersWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := New("batches", 8, 0)
		places := make(chan string, 100)
		ctx, cancel := context.WithCancel(t.Context())
		work := func(address string) {
			for ctx.Err() == nil {
				h, _ := request(address)
				if b.Take(ctx, h, 1) == nil {
					places <- address
					time.Sleep(time.Second)
				}
				h.Close()
			}
		}
		for range 20 {
			go work("greedy")
		}
		synctest.Wait()
		if l := b.Load(); l.Used != 8 || len(places) != 8 {
			t.Fatalf("alone it has %d of 8", l.Used)
		}
		for range 20 {
			go work("other")
		}
		time.Sleep(10500 * time.Millisecond)
		for len(places) > 0 {
			<-places
		}
		time.Sleep(time.Second)
		count := map[string]int{}
		for len(places) > 0 {
			count[<-places]++
		}
		if fmt.Sprint(count) != "map[greedy:4 other:4]" {
			t.Errorf("in a second: %v", count)
		}
		cancel()
		time.Sleep(time.Second)
		if l := b.Load(); l.Used != 0 || len(b.holders)+len(b.parties)+len(b.queue) != 0 || b.asked != 0 {
			t.Errorf("left over: %+v", l)
		}
	})
}

// TestWhoKeepsPlacesByDripsSharesThem: two addresses hold all places, and their clients send
// a byte just before each would count as silent.
func TestWhoKeepsPlacesByDripsSharesThem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		if got := dripping(t, NewPlaces("bulk requests", 12, Patience)); got != 4 {
			t.Errorf("an address that has none gets %d of 12 places, where two others have them", got)
		}
		if got := dripping(t, New("bytes", 12, Patience)); got != 0 {
			t.Errorf("%d answers were ended although their clients read on", got)
		}
	})
}

// dripping fills a bound with holders of two addresses that wait for their clients again and
// again, and returns how much a third one gets.
func dripping(t *testing.T, b *Bound) (got int) {
	ctx, cancel := context.WithCancel(t.Context())
	for i := range b.size {
		h, _ := request([]string{"a", "b"}[i%2])
		if err := b.Take(ctx, h, 1); err != nil {
			t.Fatal(err)
		}
		go func() {
			defer h.Close()
			for ctx.Err() == nil {
				h.Wait()
				time.Sleep(Silence - time.Duration(i+1)*time.Millisecond)
				if h.Work() != nil {
					return
				}
			}
		}()
	}
	time.Sleep(10 * time.Second)
	for range b.size / 2 {
		h, _ := request("c")
		defer h.Close()
		if b.Take(ctx, h, 1) == nil {
			got++
		}
	}
	cancel()
	time.Sleep(time.Second)
	return got
}

// TestNotAllWaitForOneAnother: bodies grow until nothing is left. One has to give up
// then, at once, so that the others come to their end.
func TestNotAllWaitForOneAnother(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := New("bytes", 100, Patience)
		began := time.Now()
		results := make(chan error, 10)
		for range 10 {
			go func() {
				h, _ := request("a")
				defer h.Close()
				err := b.Take(t.Context(), h, 10)
				if err == nil {
					time.Sleep(time.Millisecond)
					err = b.Take(t.Context(), h, 10)
				}
				results <- err
			}()
		}
		refused := 0
		for range 10 {
			if err := <-results; err != nil {
				refused++
			}
		}
		if refused < 1 || refused > 5 || time.Since(began) > Patience/2 {
			t.Errorf("%d of 10 were refused, after %v", refused, time.Since(began))
		}
		lone, _ := request("a")
		if err := b.Take(t.Context(), lone, 1000); err != nil {
			t.Errorf("more than all, alone: %v", err)
		}
	})
}

// TestLongQueuesCostLittle: each place that is given back looks through all who wait. It took
// 150 ms each time where one address has thousands of waiters and another has one.
func TestLongQueuesCostLittle(t *testing.T) {
	b := New("places", 100, time.Minute)
	work := func(address string) *Holder { h, _ := request(address); return h }
	one := work("a")
	for _, h := range []*Holder{one, work("c")} {
		if err := b.Take(t.Context(), h, 50); err != nil {
			t.Fatal(err)
		}
	}
	for range 4000 {
		b.enqueue(work("a"), 1)
	}
	b.enqueue(work("b"), 100)
	start := time.Now()
	for range 50 {
		b.Give(one, 1)
	}
	if took := time.Since(start); took > time.Second {
		t.Errorf("50 places were given back in %s", took)
	}
}

func TestNoOtherUserIsEndedForOneThatHasItsShare(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := NewStrict("bytes", 80)
		hog, _ := request("a")
		slow, ended := request("b")
		next, _ := request("a")
		hog.party, slow.party, next.party = "hog", "other", "hog"
		if !b.Try(hog, 70) || !b.Try(slow, 1) {
			t.Fatal("no room")
		}
		slow.Wait()
		ctx, cancel := context.WithTimeout(t.Context(), Patience)
		defer cancel()
		if err := b.Take(ctx, next, 1); err == nil || *ended {
			t.Errorf("%v; the other user was ended: %v", err, *ended)
		}
		hog.Wait() // its own do make room
		if err := b.Take(t.Context(), next, 1); err != nil {
			t.Error(err)
		}
	})
}
