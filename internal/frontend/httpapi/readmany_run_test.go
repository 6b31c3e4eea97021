package httpapi

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/process/watchdog"
	"github.com/dunlindb/dunlin/internal/process/workers"
)

type readFunc func(*coordinator.ReadRequest) error

func (f readFunc) Read(_ context.Context, q *coordinator.ReadRequest) (*coordinator.ReadResult, error) {
	return new(coordinator.ReadResult), f(q)
}

func (readFunc) ReadMany(_ context.Context, requests []*coordinator.ReadRequest, _ int) []*coordinator.ReadResult {
	return make([]*coordinator.ReadResult, len(requests))
}

func runReads(t *testing.T, count int, read readFunc) []pointRead {
	reads := make([]pointRead, count)
	for i := range reads {
		reads[i].Request.MaxRows = i
		reads[i].Encode = func([]coordinator.Row) ([]byte, error) { return []byte("found"), nil }
	}
	runner := readRunner{Coordinator: read, Workers: new(workers.Pool), AtOnce: 2, Bytes: 1000, BeginWithin: 2 * time.Second}
	runner.Run(t.Context(), reads)
	return reads
}

func TestStuckInlineReadsAreServedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dog, began := watchdog.New(10), time.Now()
		reads := runReads(t, 10, func(q *coordinator.ReadRequest) error {
			call := watchdog.Call{Standby: q.Standby, Start: time.Now(), Deadline: time.Now().Add(5 * time.Second)}
			if q.Standby == nil || !dog.Begin(&call) {
				return nil
			}
			time.Sleep(time.Hour) // in the disk
			return dog.End(&call, time.Hour)
		})
		for i, read := range reads {
			if read.Err != nil || string(read.Result) != "found" {
				t.Errorf("read %d: %q, %v", i, read.Result, read.Err)
			}
		}
		if took := time.Since(began); took > time.Second {
			t.Errorf("the reads took %s", took)
		}
		time.Sleep(2 * time.Hour) // the stuck goroutines end
	})
}

// slowSharing serves no read together, and takes half a second for that.
type slowSharing struct{ readFunc }

func (s slowSharing) ReadMany(ctx context.Context, requests []*coordinator.ReadRequest, bytesEach int) []*coordinator.ReadResult {
	time.Sleep(500 * time.Millisecond)
	return s.readFunc.ReadMany(ctx, requests, bytesEach)
}

func TestWaitsForAllTablesCountTowardEachTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		reads := make([]pointRead, 2)
		for i := range reads {
			reads[i].Request.Table = new(schema.TableView)
			reads[i].Encode = func([]coordinator.Row) ([]byte, error) { return nil, nil }
		}
		read := func(q *coordinator.ReadRequest) error { return errors.New(q.Options.Spent.String()) }
		runner := readRunner{Coordinator: slowSharing{read}, Workers: new(workers.Pool), SharedBytes: 1000, AtOnce: 2, Bytes: 1000}
		runner.Run(t.Context(), reads)
		for i := range reads {
			if spent := reads[i].Err.Error(); spent != "1s" {
				t.Errorf("read %d counts %s of the second that it has waited", i, spent)
			}
		}
	})
}

func TestSlowReadsCostOneTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		timeout, began := errors.New("timeout"), time.Now()
		reads := runReads(t, 10, func(*coordinator.ReadRequest) error {
			time.Sleep(5 * time.Second)
			return timeout
		})
		if took := time.Since(began); took != 5*time.Second || reads[1].Err != timeout || reads[2].Err != errReadLate {
			t.Errorf("after %s: %v, %v", took, reads[1].Err, reads[2].Err)
		}
	})
}
