package coordinator

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/internal/test/kit"
)

// letter is H for a batch to hold, F for one to forget, and w for rows.
func (g tapped) letter() string {
	switch {
	case g.Batch.ID == 0:
		return "w"
	case g.Count == 0:
		return "F"
	}
	return "H"
}

// story is what was sent or left to hints, in order; rows that follow each other are one letter.
func (p *tap) story() (s string) {
	for _, g := range p.seen {
		if g.letter() != "w" || !strings.HasSuffix(s, "w") {
			s += g.letter()
		}
	}
	return s
}

// first gives the first requests of a letter a verdict.
func first(n int, letter string, code wire.Code) func(tapped) wire.Code {
	return func(g tapped) wire.Code {
		if g.letter() != letter || n == 0 {
			return wire.OK
		}
		n--
		return code
	}
}

var twoTables = [][]byte{kit.Rows.Entry("p", 1, 1, "v"), kit.Days.Entry("p", 1, 1, "v")}

func TestCommitLogged(t *testing.T) {
	for name, test := range map[string]struct {
		nodes, dead int
		level       quorum.Level
		answer      func(tapped) wire.Code
		entries     [][]byte
		busy        bool
		story, err  string
	}{
		"done":                  {nodes: 5, story: "HHwFF"},
		"two nodes":             {nodes: 2, story: "HwF"},
		"one node":              {nodes: 1, story: "HwF"},
		"one holder is alive":   {nodes: 3, dead: 1, story: "HwF"},
		"no holder is":          {nodes: 3, dead: 2, level: quorum.One, err: "*quorum.UnavailableError"},
		"no holder is, at any":  {nodes: 3, dead: 2, level: quorum.Any, story: "HwF"},
		"too few replicas":      {nodes: 3, dead: 1, level: quorum.All, err: "*quorum.UnavailableError"},
		"too small a factor":    {nodes: 2, level: quorum.Three, err: "*quorum.LevelError"},
		"no room here":          {nodes: 3, busy: true, err: "*quorum.OverloadedError"},
		"a spare holder":        {nodes: 4, answer: first(1, "H", wire.Failed), story: "HHHwFFF"},
		"no spare holder":       {nodes: 3, answer: first(1, "H", wire.Unreachable), story: "HHwFF"},
		"a holder has no room":  {nodes: 3, answer: first(1, "H", wire.Overloaded), story: "HHwFF"},
		"a holder times out":    {nodes: 3, answer: first(1, "H", wire.Timeout), story: "HHwFF"},
		"no holder has room":    {nodes: 3, answer: first(2, "H", wire.Overloaded), story: "HH", err: "log: *quorum.TimeoutError"},
		"one table is refused":  {nodes: 3, answer: first(2, "w", wire.Expired), story: "HHw", err: "row: *quorum.TimeoutError"},
		"one mutation":          {nodes: 3, entries: [][]byte{kit.Days.Entry("p", 1, 1, "v"), kit.Days.Entry("p", 2, 1, "v")}, story: "w"},
		"larger than a request": {nodes: 3, entries: slices.Repeat(twoTables, 20), err: "*coordinator.TooLargeError"},
	} {
		synctest.Test(t, func(t *testing.T) {
			p, c := newTap(t, test.nodes, func(cfg *Config) { cfg.MutationBytes = 1000 })
			for _, n := range p.nodes[test.nodes-test.dead:] {
				n.dead = true
			}
			if p.answer = test.answer; test.entries == nil {
				test.entries = twoTables
			}
			if test.busy {
				c.admission.inFlight.Store(c.cfg.InFlightBytes)
			}
			before := c.admission.inFlight.Load()
			w, _ := begin(c, WriteOptions{Level: test.level}, test.entries...)
			res, err := c.CommitLogged(t.Context(), w)
			got := ""
			if log, ok := errors.AsType[*LogError](err); ok {
				got = fmt.Sprintf("log: %T", log.Err)
			} else if err != nil {
				got = fmt.Sprintf("%T", err)
			} else if res.Err() != nil {
				got = fmt.Sprintf("row: %T", res.Err())
			}
			if p.story() != test.story || got != test.err {
				t.Errorf("%s: %q and %q, want %q and %q", name, p.story(), got, test.story, test.err)
			}
			if c.admission.Open() != 0 || c.admission.inFlight.Load() != before {
				t.Errorf("%s: it stays admitted", name)
			}
		})
	}
}

// TestLoggedIsSent: once a batch is held, no error says that nothing was done.
func TestLoggedIsSent(t *testing.T) {
	p, c := newTap(t, 3, nil)
	p.answer = func(tapped) wire.Code { p.nodes[2].dead = true; return wire.OK }
	w, _ := begin(c, WriteOptions{Level: quorum.All, Timeout: time.Hour}, twoTables...)
	res, err := c.CommitLogged(t.Context(), w)
	if few, ok := errors.AsType[*quorum.UnavailableError](resErr(res)); !ok || !few.Sent || p.story() != "HH" {
		t.Errorf("%s: %v, %#v", p.story(), err, resErr(res))
	}
}

func TestFinish(t *testing.T) {
	for name, test := range map[string]struct {
		dead    int
		level   quorum.Level
		answer  func(tapped) wire.Code
		dropped bool
		version uint64
		groups  int // that are sent or left to hints
		err     string
	}{
		"a quorum is enough":          {dead: 1, level: quorum.All, groups: 6},
		"no quorum":                   {dead: 2, err: "unavailable"},
		"no quorum, nor one asked":    {dead: 2, level: quorum.One, groups: 6},
		"a quorum where there is one": {level: quorum.One, answer: first(2, "w", wire.Expired), groups: 8, err: "timeout"},
		"a table was dropped":         {dropped: true, groups: 3},
		"a table is not known yet":    {dropped: true, version: 99, err: "catalog version 99"},
		"fences refuse it":            {answer: first(6, "w", wire.Fenced), groups: 6, err: "fenced"},
	} {
		synctest.Test(t, func(t *testing.T) {
			p, c := newTap(t, 3, nil)
			for _, n := range p.nodes[3-test.dead:] {
				n.dead = true
			}
			if p.answer = test.answer; test.dropped {
				p.adopt(kit.Cluster(t, kit.Members(3), 3, kit.Rows, kit.Days).Drop(kit.Rows).View())
			}
			now := hlc.FromTime(time.Now())
			held := wire.Group{
				Version: test.version, Born: now - 1e9, Batch: wire.Batch{ID: 1, Level: uint8(test.level)},
				Count: 2, Entries: slices.Concat(twoTables[0], eventEntry(p.view, "s")),
			}
			err := c.Finish(t.Context(), &held)
			if (err == nil) != (test.err == "") || !strings.Contains(fmt.Sprint(err), test.err) || len(p.seen) != test.groups {
				t.Errorf("%s: %d groups and %v, want %d and %q", name, len(p.seen), err, test.groups, test.err)
			}
			if len(p.seen) > 0 && (p.seen[0].Born != held.Born || p.seen[0].Place < now) {
				t.Errorf("%s: the event is born at %d, and has the place %d", name, p.seen[0].Born, p.seen[0].Place)
			}
		})
	}
}
