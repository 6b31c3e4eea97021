package life

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/backup/create"
	"github.com/dunlindb/dunlin/internal/backup/remote"
	"github.com/dunlindb/dunlin/internal/backup/restore"
	"github.com/dunlindb/dunlin/internal/test/sim"
)

// groupStory has workers of the Go client consume the group "g" of three nodes, in virtual time.
type groupStory struct {
	*world
	ctx      context.Context
	c        *client.Client
	workers  []*storyWorker
	appended int

	sink    sync.Mutex  // guards the fields below
	handled map[int]int // how often, by the event's number
	busy    map[int]bool
	tokens  map[int]int64
}

func tellGroupStory(t *testing.T, parts int, story func(*groupStory)) {
	simulate(t, Options{Seed: 1}, func(o Options) Report {
		w := newWorld(o)
		w.settings.Protected = false
		w.settings.UndoWindow = day
		return w.live(func() {
			s := &groupStory{world: w, ctx: context.Background(), handled: map[int]int{}, busy: map[int]bool{}, tokens: map[int]int64{}}
			s.c = s.connect(w.http.Transport)
			_, _, err := s.c.CreateGroup(s.ctx, "g", client.GroupConfig{Prefix: "g/", Parts: parts, From: "start"})
			s.check(err)
			story(s)
			for _, worker := range s.workers {
				_ = worker.stop() // stories check the errors that matter
			}
		})
	})
}

func (s *groupStory) check(err error) {
	if err != nil {
		s.violate(BrokenPromise, "%v", err)
	}
}

func (s *groupStory) connect(transport http.RoundTripper) *client.Client {
	cfg := client.Config{HTTP: &http.Client{Transport: transport}, Now: s.now}
	for _, m := range s.members() {
		cfg.Nodes = append(cfg.Nodes, s.address(m, sim.HTTPPort))
	}
	c, err := client.New(cfg)
	s.check(err)
	return c
}

func (s *groupStory) append(count int) {
	for ; count > 0; count -= 500 {
		events := make([]client.Event, min(count, 500))
		for i := range events {
			events[i] = client.Event{Stream: fmt.Sprint("g/", s.appended%50), Data: []byte(strconv.Itoa(s.appended))}
			s.appended++
		}
		_, err := s.c.AppendBatch(s.ctx, events, "quorum")
		s.check(err)
	}
}

// storyWorker is one call of Consume, whose syncs and handler can be made to fail.
type storyWorker struct {
	http.RoundTripper
	muted, failing atomic.Bool
	cancel         context.CancelFunc
	wait           func() error
}

func (w *storyWorker) RoundTrip(r *http.Request) (*http.Response, error) {
	if w.muted.Load() && strings.HasSuffix(r.URL.Path, "/sync") {
		return nil, errors.New("muted")
	}
	return w.RoundTripper.RoundTrip(r)
}

func (w *storyWorker) stop() error {
	w.cancel()
	return w.wait()
}

func (s *groupStory) startWorker(name string, perBatch time.Duration) *storyWorker {
	return s.runWorker(client.ConsumeOptions{Worker: name, StopTimeout: 5 * time.Minute}, func(w *storyWorker, b client.Batch) error {
		if w.failing.Load() {
			return errors.New("failing")
		}
		s.beginBatch(b)
		time.Sleep(perBatch)
		s.endBatch(b)
		return nil
	})
}

func (s *groupStory) runWorker(options client.ConsumeOptions, handle func(*storyWorker, client.Batch) error) *storyWorker {
	ctx, cancel := context.WithTimeout(s.ctx, 15*time.Minute)
	ended := make(chan error, 1)
	w := &storyWorker{RoundTripper: s.http.Transport, cancel: cancel, wait: sync.OnceValue(func() error { return <-ended })}
	s.workers = append(s.workers, w)
	c := s.connect(w)
	options.OnError = func(err error) { s.note("%s: %v", options.Worker, err) }
	go func() {
		ended <- c.Consume(ctx, "g", options, func(_ context.Context, b client.Batch) error { return handle(w, b) })
	}()
	return w
}

func (s *groupStory) beginBatch(b client.Batch) {
	s.sink.Lock()
	defer s.sink.Unlock()
	if s.busy[b.Part] || b.Token < s.tokens[b.Part] {
		s.violate(BrokenPromise, "part %d has two handlers, with the tokens %d and %d", b.Part, s.tokens[b.Part], b.Token)
	}
	s.busy[b.Part] = true
	s.tokens[b.Part] = b.Token
}

func (s *groupStory) endBatch(b client.Batch) {
	s.sink.Lock()
	defer s.sink.Unlock()
	s.busy[b.Part] = false
	for _, e := range b.Events {
		number, err := strconv.Atoi(string(e.Data))
		s.check(err)
		s.handled[number]++
	}
}

// count returns how many events were handled at least so often.
func (s *groupStory) count(times int) (events int) {
	s.sink.Lock()
	defer s.sink.Unlock()
	for _, n := range s.handled {
		if n >= times {
			events++
		}
	}
	return events
}

func (s *groupStory) awaitHandled(patience time.Duration, events, times int) {
	s.await(patience, time.Second, func() string {
		got := s.count(times)
		return pendingUnless(got == events, fmt.Sprintf("%d events were handled %d times, not %d", got, times, events))
	})
}

func (s *groupStory) awaitParts(patience time.Duration, worker string, parts int) {
	s.await(patience, 200*time.Millisecond, func() string {
		g, err := s.c.Group(s.ctx, "g")
		owned := slices.DeleteFunc(g.Positions, func(p client.GroupPosition) bool { return !strings.HasPrefix(p.Worker, worker+"/") })
		return pendingUnless(len(owned) == parts, fmt.Sprintf("%s owns %d parts, not %d: %v", worker, len(owned), parts, err))
	})
}

// The batches between two watermarks take longer than the lease here.
func TestGroupHandoverInABacklogRepeatsNothing(t *testing.T) {
	if testing.Short() {
		t.Skip("it needs a backlog of several pages")
	}
	tellGroupStory(t, 2, func(s *groupStory) {
		s.append(30_000)
		time.Sleep(10 * time.Second)
		first := s.startWorker("first", 12*time.Second)
		s.awaitParts(time.Second, "first", 2)
		s.startWorker("second", 12*time.Second)
		s.awaitParts(3*time.Minute, "second", 1)
		s.check(first.stop())
		if s.count(1) == s.appended {
			s.violate(BrokenPromise, "the backlog has ended before the handovers")
		}
		s.awaitParts(6*time.Second, "second", 2)
		s.awaitHandled(5*time.Minute, s.appended, 1)
		s.awaitHandled(0, 0, 2)
	})
}

func TestGroupWorkerStopsWithItsLease(t *testing.T) {
	tellGroupStory(t, 4, func(s *groupStory) {
		stale := s.startWorker("stale", 0)
		s.startWorker("heir", 0)
		s.awaitParts(11*time.Second, "heir", 2)
		s.awaitParts(6*time.Second, "stale", 2)
		stale.muted.Store(true) // its tails still work
		s.append(100)
		s.awaitParts(35*time.Second, "heir", 4)
		time.Sleep(2 * time.Second)
		repeated := s.count(2)
		s.append(100)
		time.Sleep(2 * time.Second)
		stale.muted.Store(false)
		s.awaitParts(15*time.Second, "stale", 2)
		s.awaitHandled(5*time.Second, 200, 1)
		s.awaitHandled(0, repeated, 2)
	})
}

func TestGroupCommitsNoFailedBatch(t *testing.T) {
	tellGroupStory(t, 2, func(s *groupStory) {
		broken := s.startWorker("broken", 0)
		broken.failing.Store(true)
		s.append(100)
		time.Sleep(20 * time.Second)
		s.check(broken.stop())
		mended := s.startWorker("mended", 0)
		mended.failing.Store(true)
		time.Sleep(3 * time.Second)
		mended.failing.Store(false)
		s.awaitHandled(10*time.Second, 100, 1)
	})
}

func TestGroupLeavesANodeThatIsCutOff(t *testing.T) {
	tellGroupStory(t, 8, func(s *groupStory) {
		s.startWorker("worker", 0)
		time.Sleep(2 * time.Second)
		s.partition() // only tend would mend it
		time.Sleep(10 * time.Second)
		s.append(200)
		s.awaitHandled(2*time.Minute, 200, 1)
	})
}

func TestGroupFollowsSeekRestoreAndDrop(t *testing.T) {
	const table = "dunlin.consumer_groups"
	tellGroupStory(t, 2, func(s *groupStory) {
		worker := s.startWorker("worker", 0)
		s.append(100)
		s.awaitHandled(5*time.Second, 100, 1)
		_, err := s.c.SeekGroup(s.ctx, "g", client.GroupSeek{To: "start"})
		s.check(err)
		s.awaitHandled(8*time.Second, 100, 2)
		time.Sleep(6 * time.Second)

		s.command("back up and restore", wholeCluster, func(ctx context.Context, cluster *remote.Cluster) error {
			made, err := create.Create(ctx, cluster, s.repo, create.Options{})
			if err != nil {
				return err
			}
			s.append(50)
			s.awaitHandled(5*time.Second, 150, 1)
			planned, err := restore.Prepare(ctx, s.repo, made.Manifest, cluster, restore.Options{Tables: []string{table}, Replace: true})
			if err == nil {
				_, err = planned.Run(ctx)
			}
			return err
		})
		s.awaitHandled(10*time.Second, 150, 2)
		time.Sleep(6 * time.Second)

		s.define("DROP TABLE " + table)
		if p, ok := errors.AsType[*client.Problem](worker.wait()); !ok || p.Status != http.StatusNotFound {
			s.violate(BrokenPromise, "without its table, the worker has ended with %v", worker.wait())
		}
		s.expect(s.send(adminRequest(nil, http.MethodPost, "/v1/tables/"+table+"/undrop", client.UndropOptions{})), http.StatusOK)
		s.append(10)
		s.startWorker("next", 0)
		s.awaitHandled(40*time.Second, 160, 1)
		s.awaitHandled(0, 0, 3)
	})
}

func TestGroupOfTheSameBackupDoesNotBeginAgain(t *testing.T) {
	tellGroupStory(t, 2, func(s *groupStory) {
		s.append(100)
		worker := s.startWorker("worker", 0)
		s.awaitHandled(5*time.Second, 100, 1)
		time.Sleep(10 * time.Second)
		worker.stop()
		s.command("back up and restore", wholeCluster, func(ctx context.Context, cluster *remote.Cluster) error {
			made, err := create.Create(ctx, cluster, s.repo, create.Options{})
			if err != nil {
				return err
			}
			options := restore.Options{Tables: []string{"dunlin.consumer_groups", "dunlin.events"}, Replace: true}
			planned, err := restore.Prepare(ctx, s.repo, made.Manifest, cluster, options)
			if err == nil {
				_, err = planned.Run(ctx)
			}
			return err
		})
		s.startWorker("next", 0)
		s.append(10)
		s.awaitHandled(40*time.Second, 110, 1)
		time.Sleep(10 * time.Second)
		s.awaitHandled(0, 0, 2)
	})
}

// want sends "METHOD PATH" below /v1/groups, and wants a status and some text in the response.
func (s *groupStory) want(route, body string, status int, text string) {
	method, path, _ := strings.Cut(route, " ")
	r := newRequest(method, "/v1/groups"+path)
	r.setBody("application/json", body)
	if got := s.send(r); got.status != status || !strings.Contains(string(got.body), text) {
		s.violate(BrokenPromise, "%s <- %s, want %d with %q", got, body, status, text)
	}
}

// TestNewGroupGetsTheStoredEvents: a producer may start before anybody has created the group.
func TestNewGroupGetsTheStoredEvents(t *testing.T) {
	tellGroupStory(t, 1, func(s *groupStory) {
		s.want("DELETE /g", "", 200, "")
		s.append(20)
		time.Sleep(10 * time.Second)
		s.want("PUT /g", `{"prefix":"g/","parts":1}`, 200, `"created":true`)
		s.startWorker("first", 0)
		s.awaitHandled(40*time.Second, 20, 1)
	})
}

func TestGroupRefusesTheBacklogOfAnotherPrefix(t *testing.T) {
	tellGroupStory(t, 1, func(s *groupStory) {
		large := client.Event{Stream: "g/large", Data: []byte(strconv.Quote(strings.Repeat("x", 3<<10)))}
		_, err := s.c.AppendBatch(s.ctx, slices.Repeat([]client.Event{large}, 200), "quorum")
		s.check(err)
		time.Sleep(10 * time.Second)
		s.want("PUT /other", `{"prefix":"other/","parts":1}`, 200, "")
		for line, err := range s.c.Tail(s.ctx, client.TailOptions{Prefix: "g/", Part: "1/1", After: "start"}) {
			s.check(err)
			if line.Mark != nil {
				seek := `{"part":1,"to":"` + line.Mark.After + `"}`
				s.want("POST /g/seek", seek, 200, "")
				s.want("POST /other/seek", seek, 400, "other streams")
				break
			}
		}
	})
}

func TestGroupRefusesBadInput(t *testing.T) {
	tellGroupStory(t, 2, func(s *groupStory) {
		s.want("PUT /g", "\ufeff {\r\n\"prefix\": \"g/\", \"parts\": 2}\r\n", 200, `"created":false`)
		s.want("PUT /g", `{"prefix":"g/"}`, 409, "has parts 2, not 8")
		s.want("PUT /a%20b", `{}`, 400, "ASCII letters")
		for body, text := range map[string]string{
			``: "one JSON object", `null`: "one JSON object", `{}{}`: "one JSON object", `{"prefx":"a"}`: "prefx",
			`{"prefix":"a*"}`: "star", `{"parts":65}`: "1 to 64", `{"parts":"2"}`: "cannot be a JSON string", `{"r":"one"}`: "could miss",
			`{"lease_seconds":5}`: "15 to 600", `{"from":"2040-01-01"}`: "future", `{"from":"soon"}`: "position", `{"users":[""]}`: "users",
		} {
			s.want("PUT /new", body, 400, text)
		}
		s.want("GET /new", "", 404, "dunlin group create")
		s.want("POST /g/seek", `{}`, 400, "position")
		s.want("POST /g/seek", `{"to":"now","part":3}`, 400, "parts 1 to 2")

		worker := s.startWorker("worker", 0)
		time.Sleep(time.Second)
		s.check(worker.stop())
		g, err := s.c.Group(s.ctx, "g")
		s.check(err)
		ofSecond := g.Positions[1].After
		for after, text := range map[string]string{ofSecond: "part 2/2", ofSecond + "x": "damaged", "now": "watermark", "": "position", "2040-01-01T00:00:00Z": "future"} {
			s.want("POST /g/sync", `{"worker":"w","seq":1,"parts":[{"part":1,"token":"1","after":"`+after+`"}]}`, 400, text)
		}
		s.want("POST /g/seek", `{"to":"`+ofSecond+`"}`, 400, "part 2/2")
		s.want("POST /g/seek", `{"to":"`+ofSecond+`","part":2}`, 200, ofSecond)

		s.define(`INSERT INTO dunlin.consumer_groups (name, state) VALUES ('edited', '{"format":1}')`)
		s.want("GET ", "", 200, `"unreadable"`)
		s.want("POST /edited/sync", `{"worker":"w","seq":1}`, 409, "not a valid group")
		s.want("DELETE /edited", "", 200, "")
		s.want("GET /edited", "", 404, "")
		s.define("TRUNCATE dunlin.consumer_groups")
		s.want("GET ", "", 200, `"groups":[]`)
		s.define("ALTER TABLE dunlin.consumer_groups DROP state")
		s.want("PUT /g", `{}`, 409, "other columns")
	})
}
