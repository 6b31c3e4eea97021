package soak

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/client"
)

// TestFaultsAreOutagesAndNoLoss: one silent node costs seconds, and two or three stop the service.
func TestFaultsAreOutagesAndNoLoss(t *testing.T) {
	simulate(t, 3, func(w *world) {
		const step = 20 * time.Second
		w.cfg.Duration = 8 * step
		var cuts []time.Time
		report := w.runWhile(func(func()) {
			time.Sleep(step / 2)
			plugIn := w.pullCable(1)
			time.Sleep(2 * step)
			plugIn()
			for _, nodes := range []int{2, 3} {
				time.Sleep(step)
				cuts = append(cuts, time.Now())
				for i := range nodes {
					w.Kill(i, true, 0)
				}
				time.Sleep(step)
				for i := range nodes {
					w.Start(i)
				}
			}
		})
		w.expect(report, Pass, nil)
		for _, name := range []string{checkEvents, checkCounts, checkGroup} {
			if got := report.Checks[name].Checked; got != 6400 {
				w.t.Errorf("%s has checked %d events", name, got)
			}
		}
		var other float64
		for _, o := range report.Outages {
			switch {
			case o.Service != appends.name:
			case len(cuts) > 0 && o.Start.Sub(cuts[0]).Abs() < time.Second && o.Seconds > 19 && o.Seconds < 35 && o.Ended:
				cuts = cuts[1:]
			default:
				other += o.Seconds
			}
		}
		if len(cuts) > 0 || other > 6 {
			w.t.Errorf("the outages are %+v", report.Outages)
		}
	})
}

// TestRequestsLeaveASilentNode: without the probes, a request would wait for the client's timeout.
func TestRequestsLeaveASilentNode(t *testing.T) {
	const promised = 2500 * time.Millisecond // by docs/prove.md
	simulate(t, 3, func(w *world) {
		w.cfg.Duration = 30 * time.Second
		w.intercept("", func(req *http.Request) (*http.Response, error) {
			began := time.Now()
			resp, err := w.direct.RoundTrip(req)
			if waited := time.Since(began); err != nil && waited > promised {
				w.t.Errorf("%s %s has waited %s", req.Method, req.URL, waited)
			}
			return resp, err
		})
		report := w.runWhile(func(func()) {
			time.Sleep(2 * time.Second)
			plugIn := w.pullCable(1)
			time.Sleep(20 * time.Second)
			plugIn()
		})
		w.expect(report, Pass, nil)
	})
}

// TestALostQuorumIsNamed: a dead node's refused connection would have the operator look for a wrong address.
func TestALostQuorumIsNamed(t *testing.T) {
	simulate(t, 3, func(w *world) {
		w.cfg.Patience = 20 * time.Second
		w.Kill(1, true, 0)
		w.Kill(2, true, 0)
		_, err := Run(w.t.Context(), w.cfg)
		if p, ok := errors.AsType[*client.Problem](err); !ok || p.Status != http.StatusServiceUnavailable {
			w.t.Errorf("the error is %v, want the response of the live node", err)
		}
	})
}

// TestWeakLevelsExcuseOnlyOldReads: a node that is cut off from its peers serves both sides at level one.
func TestWeakLevelsExcuseOnlyOldReads(t *testing.T) {
	simulate(t, 2, func(w *world) {
		w.cfg.Duration, w.cfg.WriteLevel, w.cfg.ReadLevel = 40*time.Second, "one", "one"
		report := w.runWhile(func(func()) {
			time.Sleep(2 * time.Second)
			w.Network().Block(w.Address(0), w.Address(1))
			w.Network().Block(w.Address(1), w.Address(0))
			time.Sleep(20 * time.Second)
			w.Network().Unblock(w.Address(0), w.Address(1))
			w.Network().Unblock(w.Address(1), w.Address(0))
		})
		w.expect(report, Pass, nil)
		if keys := report.Checks[checkLiveKeys]; keys.Promised || keys.Tolerated == 0 || len(report.Caveats) == 0 {
			w.t.Errorf("live_keys is %+v, with the caveats %q", keys, report.Caveats)
		}
		w.deleteEvent(100)
		w.expect(w.check(), Loss, defects{"events missing": 1, "counts undercounted": 1})
	})
}

// TestOneWrongResponseIsALoss changes one request or its response. The stored data ends up right.
func TestOneWrongResponseIsALoss(t *testing.T) {
	const query = "POST /loki/api/v1/query"
	for _, c := range []struct {
		name, request, pattern, replacement string
		want                                defects
	}{
		{"lost put", "PUT /v1/kv", `bucket=(.*key=\d)`, "bucket=other$1", defects{"live_keys missing": 1}},
		{"lost conditional put", "PUT /v1/kv", "bucket=(.*key=counter)", "bucket=other$1", defects{"live_conditions stale": 1}},
		{"missed event", "GET /v1/stream/events/", "stream=", "stream=other", defects{"live_events missing": 1}},
		{"altered event", "GET /v1/stream/events/", `"data":\{`, `$0"a":1,`, defects{"live_events altered": 1}},
		{"doubled event", "GET /v1/stream/events?", `\[\s*(\{"[^}]*\}\})`, "[$1,$1", defects{"events doubled": 1}},
		{"low count", query, `"200"`, `"199"`, defects{"live_counts undercounted": 1}},
		{"high count", query, `"320"`, `"321"`, defects{"counts overcounted": 1}},
	} {
		t.Run(c.name, func(t *testing.T) {
			simulate(t, 1, func(w *world) {
				pattern := regexp.MustCompile(c.pattern)
				var done atomic.Bool
				edit := func(text string) string {
					if pattern.MatchString(text) && !done.Swap(true) {
						return pattern.ReplaceAllString(text, c.replacement)
					}
					return text
				}
				w.intercept(c.request, func(req *http.Request) (*http.Response, error) {
					req.URL.RawQuery = edit(req.URL.RawQuery)
					resp, err := w.direct.RoundTrip(req)
					if err != nil {
						return nil, err
					}
					defer resp.Body.Close()
					body, err := io.ReadAll(resp.Body)
					resp.Body, resp.ContentLength = io.NopCloser(strings.NewReader(edit(string(body)))), -1
					return resp, err
				})
				w.expect(w.run(), Loss, c.want)
			})
		})
	}
}

// TestSkippedDeliveriesStayALoss: the tails select no event, while their watermarks advance.
func TestSkippedDeliveriesStayALoss(t *testing.T) {
	simulate(t, 1, func(w *world) {
		w.intercept("GET /v1/events?", func(req *http.Request) (*http.Response, error) {
			req.URL.RawQuery += "&type=none"
			return w.direct.RoundTrip(req)
		})
		w.expect(w.run(), Loss, defects{"group missing": 320})
		w.cfg.Transport = w.direct
		w.expect(w.check(), Loss, defects{"group missing": 320})
	})
}

// kill leaves the ledger of a command that was killed two seconds after its last checkpoint.
func (w *world) kill() (checkpoint *ledger) {
	report := w.runWhile(func(interrupt func()) {
		time.Sleep(3500 * time.Millisecond)
		checkpoint = w.ledger()
		time.Sleep(1500 * time.Millisecond)
		interrupt()
	})
	w.expect(report, Incomplete, nil)
	w.setLedger(checkpoint)
	return checkpoint
}

func TestAKillIsNoLoss(t *testing.T) {
	simulate(t, 1, func(w *world) {
		w.kill()
		w.expect(w.check(), Pass, nil)
		report := w.run()
		w.expect(report, Pass, nil)
		if report.Events != 320 || report.Redelivered == 0 || len(report.Outages) > 0 {
			w.t.Errorf("the report is %+v", report)
		}
	})
}

func TestAKillHidesNoLoss(t *testing.T) {
	simulate(t, 1, func(w *world) {
		w.deleteEvent(w.kill().acknowledged() + 20)
		report := w.run()
		if report.Checks[checkEvents].Defects["missing"] != 1 {
			w.t.Errorf("the loss of an event after the checkpoint is not found: %+v", report.Checks)
		}
	})
}

func TestKeysWaitForASlowLedger(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		saved := ledger{Writing: true}
		r := &run{}
		r.savedKeys.Store(&saved.Keys)
		saved.allowForKill()
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		allowed := saved.Keys[0].Sent
		if r.awaitCheckpoint(ctx, 0, allowed) != nil || r.awaitCheckpoint(ctx, 0, allowed+1) == nil {
			t.Errorf("a writer must stop after %d writes", allowed)
		}
	})
}

func TestAnUnfinishedCheckIsNoPassAndNoLoss(t *testing.T) {
	simulate(t, 1, func(w *world) {
		w.cfg.Duration, w.cfg.Patience = 2*time.Second, 3*time.Second
		gateway := func(*http.Request) (*http.Response, error) {
			return &http.Response{StatusCode: http.StatusNotFound, Body: http.NoBody}, nil
		}
		for _, request := range []string{"GET /v1/events?", "GET /v1/stream/", "GET /v1/kv?bucket=soak-000000000001&key=1", "POST /loki/"} {
			w.intercept(request, gateway)
			w.expect(w.run(), Incomplete, nil)
		}
		w.intercept("DELETE /v1/kv", gateway)
		w.expect(w.check(), Pass, nil)

		_, cleanupErr := Cleanup(w.t.Context(), w.cfg)
		report, checkErr := Check(w.t.Context(), w.cfg)
		if cleanupErr == nil || checkErr == nil {
			w.t.Errorf("after half a cleanup (%v), the check reports %+v", cleanupErr, report)
		}
		w.cfg.Transport = w.direct
		_, err := Cleanup(w.t.Context(), w.cfg)
		w.must(err)
	})
}

func TestALedgerBelongsToItsCluster(t *testing.T) {
	simulate(t, 1, func(w *world) {
		l := newLedger(plan{w.cfg.Load, 1, testStart})
		l.ClusterID = "another"
		w.setLedger(l)
		if _, err := Cleanup(w.t.Context(), w.cfg); !errors.As(err, new(FlagError)) {
			w.t.Errorf("the error is %v", err)
		}
	})
}

// TestExpiredEventsAreNoLoss: the run's first three seconds lie before a midnight, and expire during a check.
func TestExpiredEventsAreNoLoss(t *testing.T) {
	const day = 24 * time.Hour
	for _, c := range []struct {
		name, during, method, path, body string
	}{
		{"table", "GET /v1/stream/", http.MethodPut, "/v1/tables/dunlin.events", `{"retention":%q}`},
		{"rule", "POST /loki/", http.MethodPost, "/v1/stream-retention", `{"streams":"soak/*","retention":%q}`},
	} {
		t.Run(c.name, func(t *testing.T) {
			simulate(t, 2, func(w *world) {
				port := w.administrator()
				expire := func(period string) {
					if _, err := port.call(w.t.Context(), c.method, c.path, fmt.Sprintf(c.body, period)); err != nil {
						w.t.Error(err)
					}
					time.Sleep(3 * time.Minute)
				}
				time.Sleep(5 * time.Minute) // no cutoff advances before
				w.setLedger(newLedger(plan{w.cfg.Load, 1, time.Now().Truncate(day).Add(-3*day - 3*time.Second)}))
				w.expect(w.run(), Pass, nil)

				w.cfg.Patience = time.Hour
				var begin sync.Once
				var expiry sync.WaitGroup
				w.intercept(c.during, func(req *http.Request) (*http.Response, error) {
					begin.Do(func() { expiry.Go(func() { expire("3d") }) })
					expiry.Wait()
					return w.direct.RoundTrip(req)
				})
				report := w.check()
				w.expect(report, Pass, nil)
				if report.Expired != 120 || report.Checks[checkCounts].Checked != 200 {
					w.t.Errorf("%d events have expired, and %d were counted", report.Expired, report.Checks[checkCounts].Checked)
				}
				w.deleteEvent(120)
				w.expect(w.check(), Loss, defects{"events missing": 1, "counts undercounted": 1})
				expire("1d")
				w.expect(w.check(), Incomplete, nil)
			})
		})
	}
}

// stopAfter presses Ctrl-C during the load.
func (w *world) stopAfter(d time.Duration) {
	report := w.runWhile(func(interrupt func()) {
		time.Sleep(d)
		interrupt()
	})
	w.expect(report, Incomplete, nil)
}

// TestCountsOfAnInterruptedRunAreExact: only a query sees the surplus, which is in a stream of its own.
func TestCountsOfAnInterruptedRunAreExact(t *testing.T) {
	simulate(t, 1, func(w *world) {
		w.stopAfter(2500 * time.Millisecond)
		w.expect(w.check(), Pass, nil)
		ev := w.ledger().Plan.event(0)
		_, err := w.client.Append(w.t.Context(), ev.Stream+"-copy", client.Event{ID: ev.ID, Data: ev.Data}, "all")
		w.must(err)
		w.expect(w.check(), Loss, defects{"counts overcounted": 1})
	})
}

// TestAWrongClockIsNoLoss: the events' times come from the clock of the command's machine.
func TestAWrongClockIsNoLoss(t *testing.T) {
	for skew, verdict := range map[time.Duration]string{-50 * time.Hour: Pass, 50 * time.Minute: Pass, 2 * time.Hour: Incomplete} {
		simulate(t, 1, func(w *world) {
			w.setLedger(newLedger(plan{w.cfg.Load, 1, time.Now().Add(skew).Truncate(time.Second)}))
			w.expect(w.run(), verdict, nil)
		})
	}
}

func TestCheckpointsFollowALink(t *testing.T) {
	simulate(t, 1, func(w *world) {
		w.stopAfter(time.Second)
		target := w.cfg.Ledger
		w.cfg.Ledger += "-link"
		w.must(os.Symlink(target, w.cfg.Ledger))
		w.expect(w.run(), Pass, nil)
		w.cfg.Ledger = target
		w.expect(w.check(), Pass, nil)
	})
}

// TestACopyOfTheLedgerIsRefused: an operator copies the locked ledger, to check while the load runs.
func TestACopyOfTheLedgerIsRefused(t *testing.T) {
	simulate(t, 1, func(w *world) {
		other := *w
		other.cfg.Ledger += "-copy"
		report := w.runWhile(func(func()) {
			time.Sleep(1500 * time.Millisecond)
			other.setLedger(w.ledger())
			for _, command := range []func(context.Context, Config) (*Report, error){Check, Run} {
				if report, err := command(w.t.Context(), other.cfg); !errors.As(err, new(FlagError)) {
					w.t.Errorf("the copy gives %+v, %v", report, err)
				}
			}
		})
		w.expect(report, Pass, nil)
	})
}
