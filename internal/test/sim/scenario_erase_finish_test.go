package sim

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	api "github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/node"
)

// letterStory has a password in every kind of copy that a cluster makes.
type letterStory struct {
	leakStory
	other string // in a dead letter and a refused record that must stay
}

// consume runs a worker whose handler fails on every event, and quotes it.
func (s letterStory) consume(group, prefix string, o api.ConsumeOptions) (stop func()) {
	_, _, err := s.api.CreateGroup(s.t.Context(), group, api.GroupConfig{Prefix: prefix, Parts: 1})
	s.check(err)
	o.BatchSize, o.Attempts = 1, 1
	o.OnError = func(error) {}
	ctx, cancel := context.WithCancel(s.t.Context())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		_ = s.api.Consume(ctx, group, o, func(_ context.Context, b api.Batch) error { return fmt.Errorf("cannot take %.500s", b.Events[0].Data) })
	}()
	return func() {
		cancel()
		<-ended
	}
}

// stall runs a worker until its stall quotes the password.
func (s letterStory) stall(group, prefix string) (stop func()) {
	stop = s.consume(group, prefix, api.ConsumeOptions{})
	s.await("a stall", func() bool {
		g, err := s.api.Group(s.t.Context(), group)
		return err == nil && g.Positions[0].Stall != nil && strings.Contains(g.Positions[0].Stall.Error, s.password)
	})
	return stop
}

// failOnce gives a new event with the password a dead letter in the stream failed.
func (s letterStory) failOnce() api.Event {
	e := s.leak("shop/ada", 0)
	s.append("all", e)
	defer s.consume("first", "shop/", api.ConsumeOptions{DeadLetter: "failed"})()
	s.await("a letter", func() bool { return len(s.texts("failed")) == 1 })
	return e
}

// texts returns the data of a stream's events.
func (s letterStory) texts(stream string) (all []string) {
	for e, err := range s.api.Events(s.t.Context(), stream, api.ReadOptions{Level: "quorum"}) {
		s.check(err)
		all = append(all, string(e.Data))
	}
	return all
}

// refuse ships a record whose time cannot be read.
func (s letterStory) refuse(stream, text string) {
	got := s.client.do(s.t.Context(), request{
		method: http.MethodPost, path: "/v1/ingest", query: url.Values{"stream_field": {"to"}, "time": {"at"}},
		contentType: "application/json", body: fmt.Appendf(nil, `{"to":%q,"at":"never","text":%q}`, stream, text),
	})
	if got.status != http.StatusOK {
		s.t.Fatalf("the shipper has got %+v", got)
	}
}

func runLetterStory(t *testing.T, nodes int, story func(letterStory)) {
	runLeakStory(t, nodes, everyday, func(leak leakStory) {
		s := letterStory{leak, leak.newMarker()}
		s.append("all", s.leak("shop/ada", 0), api.Event{Stream: "shop/bob", Data: fmt.Appendf(nil, "%q", s.other)})
		stopFirst := s.consume("first", "shop/", api.ConsumeOptions{DeadLetter: "failed/1"})
		stopSecond := s.consume("second", "failed/1", api.ConsumeOptions{DeadLetter: "nested"})
		s.await("nested letters", func() bool { return len(s.texts("nested")) == 2 })
		stopSecond()
		_, err := s.api.DropGroup(s.t.Context(), "second") // so that no group knows the stream
		s.check(err)

		large := fmt.Appendf(nil, `"%s %s"`, s.password, strings.Repeat("x", node.DefaultConfig().Limits.EventBytes-200))
		s.append("all", api.Event{Stream: "shop/ada", Data: large})
		s.await("a letter of three events", func() bool { return len(s.texts("failed/1")) == 5 })
		stopFirst()
		s.refuse("shop/ada", s.password)
		s.refuse("shop/bob", s.other)

		s.stall("stalled", "shop/ada")()
		story(s)
		for _, stream := range []string{"failed/1", "nested", "dunlin/refused"} {
			if left := s.texts(stream); len(left) != 1 || !strings.Contains(left[0], s.other) {
				s.t.Errorf("%s has %.200q, want only the copy of the other event", stream, left)
			}
		}
	})
}

// listed is an ask function that only reads the list of erasures, and so drives nothing.
func (s remainsStory) listed(at int64) func() ([]api.Waiting, error) {
	return func() ([]api.Waiting, error) {
		all, err := s.api.Erasures(s.t.Context(), api.ErasureFilter{At: at})
		if err == nil && len(all) == 1 && all[0].State == api.ErasureErased {
			return nil, nil
		}
		return []api.Waiting{{Why: fmt.Sprintf("%+v", all)}}, err
	}
}

// TestClusterFinishesErasures: no client asks, one member misses the erasure's end, and all restart.
func TestClusterFinishesErasures(t *testing.T) {
	for name, erase := range map[string]func(letterStory) int64{
		"a stream": func(s letterStory) int64 {
			s.c.Stop(2) // which so learns of the erasure only from the others
			time.Sleep(10 * time.Second)
			at, err := s.api.EraseStream(s.t.Context(), "shop/ada", "")
			s.check(err)
			return at
		},
		"a query": func(s letterStory) int64 {
			plan := s.plan(2)
			// A program has used the timestamp for another query.
			s.erase(api.EventErasure{EventSelection: api.EventSelection{Query: `{stream="none"}`}, Began: plan.Began})
			s.erase(plan)
			s.c.Stop(2)
			return plan.Began
		},
	} {
		t.Run(name, func(t *testing.T) {
			runLetterStory(t, 3, func(s letterStory) {
				at := erase(s)
				if left := fmt.Sprint(s.texts("failed/1"), s.texts("nested"), s.texts("dunlin/refused")); strings.Contains(left, s.password) {
					s.t.Errorf("the call has returned, and a replay would find %.300s", left)
				}
				s.awaitReason(s.listed(at), "does not respond")
				s.c.Kill(0, true, 0)
				s.c.Kill(1, true, 0)
				for machine := range 3 {
					s.c.Start(machine)
				}
				s.awaitGone(s.listed(at))
			})
		})
	}
}

// TestErasureOfAnOldClientCoversCopies: the client only deletes and asks, as those of release 0.7 do. The dead
// letter of a later event stays.
func TestErasureOfAnOldClientCoversCopies(t *testing.T) {
	runLetterStory(t, 1, func(s letterStory) {
		s.check(s.api.DeleteStream(s.t.Context(), "shop/ada", "all"))
		at := time.Now().UnixMicro()
		time.Sleep(time.Second)
		s.append("all", api.Event{Stream: "shop/ada", Data: []byte(`"later"`)})
		stop := s.consume("later", "shop/ada", api.ConsumeOptions{DeadLetter: "failed/2"})
		s.await("a later letter", func() bool { return len(s.texts("failed/2")) == 1 })
		stop()
		s.awaitGone(func() ([]api.Waiting, error) { return s.api.Erased(s.t.Context(), "shop/ada", at) })
		if len(s.texts("failed/2")) != 1 {
			s.t.Error("the dead letter of a later event is gone")
		}
	})
}

// TestErasureCoversAStallOnADeadLetter: the stalled group does not read the erased stream itself.
func TestErasureCoversAStallOnADeadLetter(t *testing.T) {
	runLeakStory(t, 1, everyday, func(leak leakStory) {
		s := letterStory{leakStory: leak}
		s.failOnce()
		s.stall("alerts", "failed")()
		at, err := s.api.EraseStream(s.t.Context(), "shop/ada", "")
		s.check(err)
		s.awaitGone(s.listed(at))
	})
}

func TestErasureWaitsForAStallThatIsKeptForUndo(t *testing.T) {
	runLeakStory(t, 1, everyday, func(leak leakStory) {
		s := letterStory{leakStory: leak}
		s.append("all", s.leak("shop/ada", 0))
		s.stall("stalled", "shop/")()
		s.run("TRUNCATE dunlin.consumer_groups")
		at, err := s.api.EraseStream(s.t.Context(), "shop/ada", "")
		s.check(err)
		s.awaitReason(s.listed(at), "table forget dunlin.consumer_groups")
		s.administer(http.MethodPost, "/v1/tables/dunlin.consumer_groups/forget", api.ForgetOptions{})
		s.awaitGone(s.listed(at))
	})
}

// TestRepeatedErasureSparesTheLetterOfALaterEvent: that event is gone, so its letter is the only copy.
func TestRepeatedErasureSparesTheLetterOfALaterEvent(t *testing.T) {
	runLeakStory(t, 1, everyday, func(leak leakStory) {
		s := letterStory{leakStory: leak}
		erased := time.Now().Add(-2 * time.Hour).UnixMicro()
		s.check(s.api.DeleteEvent(s.t.Context(), "shop/ada", s.failOnce().ID, "all"))
		s.await("the erasure", func() bool {
			waiting, err := s.api.Erased(s.t.Context(), "shop/ada", erased)
			return err == nil && len(waiting) == 0
		})
		if len(s.texts("failed")) != 1 {
			s.t.Error("the dead letter of a later event is gone")
		}
	})
}

// TestErasureThroughANodeWhoseDiskHangs: the other members record it.
func TestErasureThroughANodeWhoseDiskHangs(t *testing.T) {
	runLeakStory(t, 3, everyday, func(s leakStory) {
		s.append("all", s.leak("shop/ada", 0))
		deleted := s.client.do(s.t.Context(), request{method: http.MethodDelete, path: "/v1/stream", query: url.Values{"stream": {"shop/ada"}}})
		at := time.Now().UnixMicro()
		if deleted.status != http.StatusOK {
			s.t.Fatalf("the delete has got %+v", deleted)
		}
		const hangs = time.Minute
		s.c.Disk(0).Hang(hangs)
		route := "http://" + s.c.machines[0].address.String() + ":7480/v1/erasure/finish"
		for i := range int64(3) { // the disk syncs once more before it hangs
			began := time.Now()
			got, err := s.client.http.Post(route, "application/json", strings.NewReader(fmt.Sprintf(`{"stream":"shop/ada","at":%d}`, at+i)))
			s.check(err)
			s.check(got.Body.Close())
			if took := time.Since(began); got.StatusCode != http.StatusOK || took > hangs/4 {
				s.t.Errorf("status %d after %s", got.StatusCode, took)
			}
		}
		time.Sleep(hangs)
	})
}
