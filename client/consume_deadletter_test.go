package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"reflect"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
	"unicode/utf8"

	"github.com/dunlindb/dunlin/client/groupsync"
	"github.com/dunlindb/dunlin/event"
)

var withDeadLetters = ConsumeOptions{Attempts: 2, DeadLetter: "failed"}

type storedLetter struct {
	deadLetter
	Event Event
	at    time.Time
}

// read returns the dead letters by the stream of their events.
func (g *fakeGroup) read() map[string]storedLetter {
	all := map[string]storedLetter{}
	for _, ev := range g.letters {
		if ev.Type != "dunlin.dead_letter/g" {
			continue
		}
		id, err := event.ParseID(ev.ID)
		l := storedLetter{at: id.Time()}
		if err := errors.Join(err, json.Unmarshal(ev.Data, &l)); err != nil {
			g.t.Error(err)
		}
		all[l.Event.Stream] = l
	}
	return all
}

func TestDeadLettersKeepTheirEvents(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newFakeGroup(t, 1, 100)
		large := `"bad` + strings.Repeat("x", 1000) + `"`
		g.events[10] = Event{Stream: "a", ID: "same", Type: "placed", Data: []byte(`{"bad": "<&>", "n": 12345678901234567890}`)}
		g.events[11] = Event{Stream: "b", ID: "same", Data: []byte(large)}
		g.events[12] = Event{Stream: "failed", ID: "own", Type: "dunlin.dead_letter/g", Data: []byte(`"bad"`)}
		g.events[13].Type = "dunlin.dead_letter/g" // in another stream, so it is handled
		g.events[14] = Event{Stream: "failed", ID: "other", Type: "dunlin.dead_letter/other", Data: []byte(`"bad"`)}
		g.refuse = func(ev Event) int {
			if len(ev.Data) > len(large) {
				return http.StatusRequestEntityTooLarge
			}
			return 0
		}
		l := &ledger{bad: func(data string) bool { return strings.Contains(data, "bad") }}
		w := g.start(withDeadLetters, func(ctx context.Context, b Batch) error {
			defer clear(b.Events)
			return l.handle(ctx, b)
		})
		time.Sleep(time.Minute)
		mustStop(t, w)

		if w.logged("event own ") != 0 || g.read()["failed"].Hops != 1 {
			t.Errorf("the log is %q, and the other group's letter is copied as %+v", w.log, g.read()["failed"])
		}
		if events, _ := l.count(); events != 96 || g.part(1).After != "100" || len(g.letters) != 5 {
			t.Fatalf("%d events handled, cursor %s, dead letters %v", events, g.part(1).After, g.letters)
		}
		a, b := g.read()["a"], g.read()["b"]
		want := deadLetter{Group: "g", Part: 1, Attempts: 2, Error: errBadEvent.Error()}
		if !reflect.DeepEqual(a.deadLetter, want) || fmt.Sprint(a.Event) != fmt.Sprint(g.events[10]) {
			t.Errorf("the dead letter is %+v", a)
		}
		if data := g.letters[b.DataID]; b.Event.ID != "same" || string(data.Data) != large || data.Type != "dunlin.dead_letter_data/g" {
			t.Errorf("the dead letter of the large event is %+v, with %+v", b, data)
		}
		origins := 0
		for _, stored := range g.letters {
			text := string(stored.Data)
			if stored.Type == "dunlin.dead_letter_data/g" && strings.Contains(text, b.DataID) && strings.Contains(text, `"error":""`) {
				origins++
			}
		}
		if origins != 1 {
			t.Errorf("%d events name the origin of the large event's data: %v", origins, g.letters)
		}
		if left := g.part(1).DeadLetters; left.InARow != 0 || len(left.Begun) != 0 {
			t.Errorf("the row keeps %+v", left)
		}
	})
}

func TestDeadLetterIsStoredOnceAfterACrash(t *testing.T) {
	for _, downtime := range []time.Duration{time.Minute, 72 * time.Hour} {
		synctest.Test(t, func(t *testing.T) {
			g := newFakeGroup(t, 1, 20)
			l := &ledger{bad: oneOf("7")}
			crashing := g.start(withDeadLetters, l.handle)
			g.locked(func() { g.stored = func() { crashing.cutOff.Store(true) } })
			time.Sleep(time.Minute)
			_ = crashing.stop() // it cannot commit
			if g.part(1).After != "7" || g.deadLetters() != 1 {
				t.Fatalf("cursor %s and %d dead letters at the crash", g.part(1).After, g.deadLetters())
			}

			time.Sleep(downtime)
			w := g.start(withDeadLetters, l.handle)
			time.Sleep(time.Minute)
			mustStop(t, w)
			if g.part(1).After != "20" || g.deadLetters() != 1 {
				t.Errorf("after %s: cursor %s and %d dead letters", downtime, g.part(1).After, g.deadLetters())
			}
		})
	}
}

func TestPartWaitsForARefusedDeadLetter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newFakeGroup(t, 1, 20)
		g.refuse = func(Event) int { return http.StatusForbidden }
		w := g.start(withDeadLetters, (&ledger{bad: oneOf("7")}).handle)
		time.Sleep(5 * time.Hour)
		p := g.part(1)
		if p.After != "7" || p.Stall.Reason != groupsync.StallDeadLetterRefused || !strings.Contains(p.Stall.Error, "refused here") {
			t.Errorf("cursor %s, stall %+v", p.After, p.Stall)
		}

		if w.logged("will wait at its first bad event") != 1 {
			t.Errorf("the log begins with %q", w.log[0])
		}

		g.locked(func() { g.refuse = nil })
		time.Sleep(time.Minute)
		mustStop(t, w)
		if age := time.Since(g.read()["s"].at); g.part(1).After != "20" || g.deadLetters() != 1 || age > letterAgeMax+time.Minute {
			t.Errorf("cursor %s, and %d dead letters of age %s", g.part(1).After, g.deadLetters(), age)
		}
	})
}

func TestADeletedEventBecomesNoDeadLetter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newFakeGroup(t, 1, 20)
		g.refuse = func(Event) int { return http.StatusForbidden }
		w := g.start(withDeadLetters, (&ledger{bad: oneOf("7")}).handle)
		time.Sleep(10 * time.Minute)
		g.locked(func() { g.deleted = 7 })
		time.Sleep(time.Minute)
		g.locked(func() { g.refuse = nil })
		time.Sleep(time.Minute)
		mustStop(t, w)
		if p := g.part(1); p.After != "20" || p.Stall != nil || g.deadLetters() != 0 {
			t.Errorf("%+v, and %d dead letters", p, g.deadLetters())
		}
	})
}

func TestAnOutageDoesNotDrainTheBacklog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newFakeGroup(t, 1, 500)
		var repaired atomic.Bool
		l := &ledger{bad: func(data string) bool { return !repaired.Load() || data == "400" }}
		for range 3 { // a restart does not begin the count again
			w := g.start(withDeadLetters, l.handle)
			time.Sleep(10 * time.Minute)
			mustStop(t, w)
			if p := g.part(1); g.deadLetters() != 10 || p.After != "10" || p.Stall.Reason != groupsync.StallDeadLetterLimit {
				t.Fatalf("%d dead letters, cursor %s, stall %+v", g.deadLetters(), p.After, p.Stall)
			}
		}
		repaired.Store(true)
		w := g.start(withDeadLetters, l.handle)
		time.Sleep(time.Minute)
		mustStop(t, w)
		if g.deadLetters() != 11 || g.part(1).After != "500" {
			t.Errorf("%d dead letters, cursor %s", g.deadLetters(), g.part(1).After)
		}
	})
}

// A signal that reaches the handler's command too must not make a good event a dead letter.
func TestAFailureAtAStopIsNoBadEvent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newFakeGroup(t, 1, 1)
		w := g.start(ConsumeOptions{Attempts: 1, DeadLetter: "failed"}, func(context.Context, Batch) error {
			time.Sleep(2 * time.Second)
			return errors.New("terminated")
		})
		time.Sleep(time.Second)
		mustStop(t, w)
		if g.deadLetters() != 0 || g.part(1).After != "0" {
			t.Errorf("%d dead letters, cursor %s", g.deadLetters(), g.part(1).After)
		}
	})
}

func TestStoredErrorsAreShortAndValid(t *testing.T) {
	for _, text := range []string{strings.Repeat("ü", 1000), "x" + strings.Repeat("ü", 1000), strings.Repeat("a\xff", 500)} {
		if got := cutError(errors.New(text)); len(got) > 1024 || len(got) < 1000 || !utf8.ValidString(got) {
			t.Errorf("%d bytes: %q", len(got), got)
		}
	}
}
