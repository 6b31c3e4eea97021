package cql

import (
	"context"
	"runtime"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/internal/frontend/cql/driver"
	"github.com/dunlindb/dunlin/internal/frontend/cql/exec"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
)

// stuckPuppet has each statement with a standby taken over, and returns from it an hour later.
type stuckPuppet struct {
	*puppet
	t *testing.T
}

func (p stuckPuppet) Do(ctx context.Context, s *exec.Session, r *wire.Request) exec.Answer {
	if s.Standby == nil {
		return p.puppet.Do(ctx, s, r)
	}
	value, done := string(r.Values[0].Bytes), make(chan struct{})
	go func() {
		defer close(done)
		s.Standby.TakeOver(s.Deadline())
	}()
	time.Sleep(time.Hour)
	<-done
	want(p.t, "the request of a stuck statement", string(r.Values[0].Bytes), value)
	if !s.Standby.(*job).takenOver {
		p.t.Error("the stuck goroutine is about to end a job that its standby has ended")
		runtime.Goexit() // ending the job again would panic, and the test's messages would be lost
	}
	return exec.Answer{}
}

// withDoor checks that the stuck goroutines release nothing a second time.
func TestAStatementThatIsTakenOverHoldsNothing(t *testing.T) {
	withDoor(t, nil, func(t *testing.T, d *door) {
		d.env.Executor = stuckPuppet{&d.puppet, t}
		c, began := d.connect(driver.Options{}), time.Now()
		for _, value := range []string{"one", "two", "six"} {
			want(t, "the answer", d.ask(c, "echo", []byte(value)), value)
		}
		time.Sleep(time.Second)
		want(t, "what an idle connection holds", d.metric("bound_used"), 1)
		d.stop()
		want(t, "the server has stopped in time", time.Since(began) < d.cfg.StopTimeout, true)
		time.Sleep(2 * time.Hour)
	})
}
