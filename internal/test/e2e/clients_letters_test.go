//go:build linux

package e2e

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/dunlindb/dunlin/client"
)

const (
	troubledName    = "troubled"
	troubledLetters = "failed/troubled"
	troubledParts   = 4
	// budgetDefault is the dead letters of a part in an hour, by the manual.
	budgetDefault = 10
)

// troubledGroup supervises a worker of each client. Its handler needs a database for orders, ignores
// views, and dies on lethal events.
type troubledGroup struct {
	s       *scenario
	workers clientPrograms
	tags    []string // that were appended

	mu      sync.Mutex
	down    bool            // the handler's database
	handled map[string]bool // by tag
	deaths  int
}

// surviveTrouble: under kills, an outage of the handler's database and events that kill a worker, the
// workers of all languages handle or park every event, within the budget.
func (s *scenario) surviveTrouble() {
	createGroup(s.t, s.observer, troubledName, client.GroupConfig{Prefix: "troubled/", Parts: troubledParts, From: "start", LeaseSeconds: 15, Users: clientNames()})
	g := &troubledGroup{s: s, handled: map[string]bool{}, down: true}
	for _, name := range clientNames() {
		g.workers = append(g.workers, g.start(name))
	}
	awaitOwnersOf(s.t, s.observer, troubledName, len(g.workers))
	g.write(200, "order", "view")
	g.supervise("all parts to spend their budgets", isAtLimit)

	for _, p := range g.workers {
		p.kill()
	}
	killed := g.show()
	g.supervise("new workers to meet the limit", func(p client.GroupPosition) bool {
		before := killed.Positions[p.Part-1]
		return isAtLimit(p) && p.Worker != before.Worker && p.Stall.Attempts >= before.Stall.Attempts+3
	})

	g.mu.Lock()
	g.down = false
	g.mu.Unlock()
	g.write(2, "order", "lethal", "order")
	written := time.Now()
	g.supervise("the group to catch up", func(p client.GroupPosition) bool { return p.Complete.After(written) })
	g.check()
}

func isAtLimit(p client.GroupPosition) bool {
	return p.Stall != nil && p.Stall.Reason == "dead_letter_limit"
}

func (g *troubledGroup) start(name string) *clientProgram {
	p := g.s.startClient(name, clientOptions{})
	p.start("consume", fields{"group": troubledName, "batch_size": 4, "attempts": 1, "dead_letter": troubledLetters}, func(item json.RawMessage) {
		batch := decoded[struct {
			Call   int
			Events []client.Event
		}](p, item)
		dies, fails := g.handle(name, batch.Events)
		if dies {
			go p.kill() // which waits for this goroutine
			return
		}
		go p.start("return", fields{"call": batch.Call, "fail": fails}, nil) // the program's input may be full
	})
	return p
}

func (g *troubledGroup) handle(who string, events []client.Event) (dies, fails bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, ev := range events {
		switch tag := g.s.tagOf(who, ev); {
		case strings.HasPrefix(tag, "lethal"):
			g.deaths++
			return true, false
		case strings.HasPrefix(tag, "order") && g.down:
			return false, true
		default:
			g.handled[tag] = true
		}
	}
	return false, false
}

// write appends an event of each kind to each of so many streams.
func (g *troubledGroup) write(streams int, kinds ...string) {
	var events []taggedEvent
	for i := range streams {
		for _, kind := range kinds {
			tag := fmt.Sprint(kind, ".", len(g.tags))
			g.tags = append(g.tags, tag)
			events = append(events, taggedEvent{fmt.Sprint("troubled/", i), tag})
		}
	}
	g.s.store("quorum", eventsOf(events)...)
}

func (g *troubledGroup) show() client.Group {
	shown, err := g.s.observer.Group(g.s.t.Context(), troubledName)
	if err != nil {
		g.s.t.Fatal(err)
	}
	return shown
}

// supervise restarts dead workers until a condition holds for all parts.
func (g *troubledGroup) supervise(what string, holds func(client.GroupPosition) bool) {
	g.s.t.Helper()
	await(g.s.t, 2*clientPatience, what, func() bool {
		for i, p := range g.workers {
			select {
			case <-p.ended:
				g.workers[i] = g.start(p.name)
			default:
			}
		}
		return !slices.ContainsFunc(g.show().Positions, func(p client.GroupPosition) bool { return !holds(p) })
	})
}

func (g *troubledGroup) check() {
	parked := map[string]int{}
	good := 0
	for _, letter := range deadLetters(g.s.t, g.s.observer, troubledLetters) {
		tag := g.s.tagOf("a dead letter", letter.Event)
		parked[tag]++
		if !strings.HasPrefix(tag, "lethal") {
			good++
		}
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, tag := range g.tags {
		if parked[tag] > 1 || g.handled[tag] == (parked[tag] == 1) {
			g.s.t.Errorf("%s has %d dead letters, and was handled: %t", tag, parked[tag], g.handled[tag])
		}
	}
	if good > troubledParts*budgetDefault {
		g.s.t.Errorf("%d good events were parked, and the budgets allow %d", good, troubledParts*budgetDefault)
	}
	g.s.t.Logf("%d events: %d handled, %d parked, of which %d are good; %d deaths", len(g.tags), len(g.handled), len(parked), good, g.deaths)
}
