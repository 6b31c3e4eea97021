package transport

import (
	"context"
	"errors"
	"reflect"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
)

// within is a context that ends after a while; the bubble ends it at the latest.
func within(t *testing.T, d time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(context.Background(), d)
	t.Cleanup(cancel)
	return ctx
}

func TestReadAndListRoundTrip(t *testing.T) {
	cluster(t, func(x *fixture) {
		a, b := x.pair()
		read := wire.ReadRequest{
			Version: 3, Table: 1, Partition: []byte("stream"), Start: []byte{}, Reverse: true, Digest: true,
			MaxRows: 10, MaxBytes: 1 << 20, Now: 1790000000,
		}
		readAnswer := wire.ReadAnswer{Digest: record.Digest{1}, Head: []byte("head"), Rows: []byte("rows"), Live: 2, More: true}
		list := wire.ListRequest{
			Version: 3, Table: 2, Ranges: token.Set{5}, Prefix: []byte("p"), After: []byte("pq"), Details: true, MaxRows: 1, Now: 3,
		}
		listAnswer := wire.ListAnswer{Names: []byte("names"), More: true, Through: []byte("z"), Missing: token.Set{1}}
		serve := func(h *handler, from ring.NodeID) {
			h.read = func(ctx context.Context, asker ring.NodeID, q *wire.ReadRequest) wire.ReadAnswer {
				if d, ok := ctx.Deadline(); !ok || time.Until(d) != time.Second || asker != from || !reflect.DeepEqual(*q, read) {
					x.Errorf("request %+v from %v with deadline %v", *q, asker, d)
				}
				return readAnswer
			}
			h.list = func(_ context.Context, asker ring.NodeID, q *wire.ListRequest) wire.ListAnswer {
				if asker != from || !reflect.DeepEqual(*q, list) {
					x.Errorf("request %+v from %v", *q, asker)
				}
				return listAnswer
			}
		}
		serve(a.handler, id(1))
		serve(b.handler, id(1))
		for _, to := range []byte{1, 2} {
			gotRead, err := a.Read(within(x.T, time.Second), id(to), &read)
			if err != nil || !reflect.DeepEqual(gotRead, readAnswer) {
				x.Errorf("read at %d: %+v, error %v", to, gotRead, err)
			}
			gotList, err := a.List(within(x.T, time.Second), id(to), &list)
			if err != nil || !reflect.DeepEqual(gotList, listAnswer) {
				x.Errorf("list at %d: %+v, error %v", to, gotList, err)
			}
		}
	})
}

func TestScanRoundTrip(t *testing.T) {
	cluster(t, func(x *fixture) {
		a, _ := x.pair()
		q := wire.ScanRequest{Table: 1, Ranges: token.Set{5}, After: wire.ScanPosition{Partition: []byte("p"), Suffix: []byte{}, Taken: 2}}
		for _, to := range []byte{1, 2} {
			got, err := a.Scan(within(x.T, time.Second), id(to), &q)
			if err != nil || got.Open != q.Ranges || len(got.Parts) != 1 || !reflect.DeepEqual(got.Parts[0].End, q.After) {
				x.Errorf("scan at %d: %+v, error %v", to, got, err)
			}
			if got, err := a.Scan(within(x.T, time.Second), id(to), new(wire.ScanRequest)); err == nil || got.Verdict.Code != wire.UnknownTable {
				x.Errorf("a refusal at %d: %+v, error %v", to, got, err)
			}
		}
	})
}

func TestReadVerdictsAreErrors(t *testing.T) {
	cluster(t, func(x *fixture) {
		a, b := x.pair()
		quarantined := wire.Verdict{Code: wire.Quarantined, Detail: "range 3"}
		b.handler.read = func(context.Context, ring.NodeID, *wire.ReadRequest) wire.ReadAnswer {
			return wire.ReadAnswer{Verdict: quarantined}
		}
		b.handler.list = func(context.Context, ring.NodeID, *wire.ListRequest) wire.ListAnswer {
			return wire.ListAnswer{Verdict: quarantined}
		}
		answer, err := a.Read(within(x.T, time.Second), id(2), new(wire.ReadRequest))
		var e *wire.Error
		if !errors.As(err, &e) || e.Verdict != quarantined || answer.Verdict != quarantined {
			x.Errorf("read: %+v, %v", answer, err)
		}
		if _, err := a.List(within(x.T, time.Second), id(2), new(wire.ListRequest)); !errors.As(err, &e) || e.Verdict != quarantined {
			x.Errorf("list: %v", err)
		}
		if _, err := a.Read(within(x.T, time.Second), id(9), new(wire.ReadRequest)); !errors.As(err, &e) || e.Verdict.Code != wire.Unreachable {
			x.Errorf("read at a stranger: %v", err)
		}
		b.handler.read = func(context.Context, ring.NodeID, *wire.ReadRequest) wire.ReadAnswer {
			return wire.ReadAnswer{Rows: make([]byte, x.cfg.AnswerBytes)}
		}
		if _, err := a.Read(within(x.T, time.Second), id(2), new(wire.ReadRequest)); !errors.As(err, &e) || e.Verdict.Code != wire.TooLarge {
			x.Errorf("an answer over the bound: %v", err)
		}
		x.expectConnected(a, 2, true)
	})
}

func TestReadDeadlineAndCancel(t *testing.T) {
	cluster(t, func(x *fixture) {
		a, b := x.pair()
		b.handler.read = func(ctx context.Context, _ ring.NodeID, _ *wire.ReadRequest) wire.ReadAnswer {
			<-ctx.Done()
			time.Sleep(time.Millisecond) // the caller's deadline is the same instant, and has to come first
			return wire.ReadAnswer{}
		}
		began := time.Now()
		_, err := a.Read(within(x.T, 300*time.Millisecond), id(2), new(wire.ReadRequest))
		if d := time.Since(began); !errors.Is(err, context.DeadlineExceeded) || d != 300*time.Millisecond {
			x.Errorf("%v after %v", err, d)
		}
		ctx, cancel := context.WithCancel(within(x.T, time.Minute))
		time.AfterFunc(100*time.Millisecond, cancel)
		began = time.Now()
		_, err = a.Read(ctx, id(2), new(wire.ReadRequest))
		if d := time.Since(began); !errors.Is(err, context.Canceled) || d != 100*time.Millisecond {
			x.Errorf("%v after %v", err, d)
		}
		x.expectValue(a, "peer_slots_in_flight", 1) // it is owed, which says nothing about writes
		if s := a.Peer(id(2)); s.OwesWrites != 0 {
			x.Errorf("a read counts as a write that is owed since %v", s.OwesWrites)
		}
		// Without a deadline, the configured one; the answers come by then too.
		began = time.Now()
		_, err = a.Read(context.Background(), id(2), new(wire.ReadRequest))
		if d := time.Since(began); !errors.Is(err, context.DeadlineExceeded) || d != callTimeout {
			x.Errorf("%v after %v", err, d)
		}
		time.Sleep(time.Minute)
		x.expectValue(a, "peer_slots_in_flight", 0)
		x.expectValue(a, "late_answers_total", 3)
	})
}

// TestReadersAreBounded: two run, one waits, the rest are refused at once, and
// what waited until its deadline is not done.
func TestReadersAreBounded(t *testing.T) {
	cluster(t, func(x *fixture) {
		x.cfg.Readers, x.cfg.ReadQueue = 2, 1
		a, b := x.pair()
		var mu sync.Mutex
		running, most, done := 0, 0, 0
		b.handler.list = func(context.Context, ring.NodeID, *wire.ListRequest) wire.ListAnswer {
			mu.Lock()
			running++
			most = max(most, running)
			mu.Unlock()
			time.Sleep(time.Second)
			mu.Lock()
			running--
			done++
			mu.Unlock()
			return wire.ListAnswer{}
		}
		codes := map[wire.Code]int{}
		ask := func(timeout time.Duration) {
			_, err := a.List(within(x.T, timeout), id(2), new(wire.ListRequest))
			var e *wire.Error
			mu.Lock()
			defer mu.Unlock()
			if errors.As(err, &e) {
				codes[e.Verdict.Code]++
			} else {
				codes[wire.OK]++
			}
		}
		for range 5 {
			go ask(10 * time.Second)
		}
		time.Sleep(10 * time.Second)
		synctest.Wait()
		if want := map[wire.Code]int{wire.OK: 3, wire.Overloaded: 2}; !reflect.DeepEqual(codes, want) || most != 2 || done != 3 {
			x.Errorf("%v, %d at once, %d done", codes, most, done)
		}
		x.expectValue(b, "shed_requests_total", 2)
		clear(codes)
		for range 3 {
			go ask(900 * time.Millisecond)
		}
		time.Sleep(10 * time.Second)
		synctest.Wait()
		if want := map[wire.Code]int{wire.Timeout: 3}; !reflect.DeepEqual(codes, want) || done != 5 {
			x.Errorf("%v, %d done", codes, done)
		}
		x.expectValue(b, "expired_requests_total", 1)
		x.expectValue(a, "peer_slots_in_flight", 0)
	})
}

// TestUnfetchedAnswersAreBounded: a peer that does not fetch its answers gets
// refusals, not more memory.
func TestUnfetchedAnswersAreBounded(t *testing.T) {
	cluster(t, func(x *fixture) {
		x.cfg.AnswerBytes = 64 << 10
		a, b := x.pair()
		reads := 0
		b.handler.read = func(context.Context, ring.NodeID, *wire.ReadRequest) wire.ReadAnswer {
			reads++
			return wire.ReadAnswer{Rows: []byte(strings.Repeat("r", 60<<10))}
		}
		hold := new(holder)
		b.handler.apply = hold.apply
		a.Apply(id(2), group("row"), in(time.Minute), newOutcomes(x.T), 1)
		synctest.Wait()
		s := hold.take()[0].sink.(*asker)
		s.mu.Lock()
		f := s.queue.Room(0, 70<<10) // as if an answer waited to be fetched
		*f.Buf = append(*f.Buf, make([]byte, 70<<10+13)...)
		s.mu.Unlock()
		_, err := a.Read(within(x.T, time.Second), id(2), new(wire.ReadRequest))
		if reads != 0 || err == nil {
			x.Errorf("%d reads ran, error %v", reads, err)
		}
		x.expectValue(b, "shed_requests_total", 1)
		synctest.Wait()
	})
}

func TestOwnReadsAreBounded(t *testing.T) {
	cluster(t, func(x *fixture) {
		x.cfg.Readers = 1
		a, _ := x.pair()
		a.handler.read = func(_ context.Context, _ ring.NodeID, q *wire.ReadRequest) wire.ReadAnswer {
			if q.Digest {
				x.Error("two reads at once")
			} else if _, err := a.Read(within(x.T, time.Second), id(1), &wire.ReadRequest{Digest: true}); !errors.Is(err, context.DeadlineExceeded) {
				x.Errorf("a read that finds no reader: %v", err)
			}
			return wire.ReadAnswer{}
		}
		for range 2 {
			if _, err := a.Read(within(x.T, time.Minute), id(1), new(wire.ReadRequest)); err != nil {
				x.Error(err)
			}
		}
	})
}
