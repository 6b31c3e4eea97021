package group

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"
	"pgregory.net/rapid"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/client/groupsync"
)

const position = "2026-01-01T00:00:00Z~"

// stored is a group that is encoded between any two changes, as in a table.
type stored struct {
	t     interface{ Fatal(...any) }
	text  []byte
	table string
	at    Stamp
}

func (s *stored) must(err error) {
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *stored) create(parts int) { s.createWith(client.GroupConfig{Parts: parts}) }

func (s *stored) createWith(given client.GroupConfig) {
	config, err := Normalize(given)
	s.must(err)
	s.at = Stamp{Now: time.Date(2026, 1, 2, 0, 0, 0, 0, time.UTC)}
	s.text, err = New(config, "", position+"start", s.at).Encode(s.table)
	s.must(err)
}

func (s *stored) state() *State {
	state, err := Decode(s.text, s.table)
	s.must(err)
	return state
}

func (s *stored) update(change func(*State) error) (err error) {
	s.at.Token++
	state := s.state()
	if err = change(state); err == nil {
		s.text, err = state.Encode(s.table)
	}
	return err
}

func (s *stored) sync(r groupsync.Request) (response groupsync.Response, err error) {
	err = s.update(func(state *State) error {
		response, err = state.Sync(&r, s.at)
		return err
	})
	return response, err
}

func (s *stored) seek(part int, to string) {
	s.must(s.update(func(state *State) error { return state.Seek(part, position+to, s.at) }))
}

func (s *stored) set(change client.GroupChange) error {
	return s.update(func(state *State) error { return state.Set(change, s.at) })
}

// parseCommit reads PART TOKEN CURSOR keep|release [stall=REASON] [in_a_row=N] [begun=KEY]
// [recovered=KEY] [trial=KEY/EVENTS].
func (s *stored) parseCommit(line string) groupsync.Commit {
	c := groupsync.Commit{Release: strings.Contains(line, "release")}
	_, err := fmt.Sscan(line, &c.Part, &c.Token, &c.After)
	s.must(err)
	c.After = position + c.After
	for word := range strings.FieldsSeq(line) {
		switch key, value, _ := strings.Cut(word, "="); key {
		case "stall":
			c.Stall = &groupsync.Stall{Reason: value}
		case "in_a_row":
			c.DeadLetters = new(groupsync.DeadLetters)
			_, err := fmt.Sscan(value, &c.DeadLetters.InARow)
			s.must(err)
		case "recovered":
			c.Recovered = value
		case "trial":
			c.Trial = new(groupsync.Trial)
			_, err := fmt.Sscan(strings.ReplaceAll(value, "/", " "), &c.Trial.Key, &c.Trial.Events)
			s.must(err)
		case "begun":
			c.DeadLetters = c.DeadLetters.Begin(groupsync.Letter{Key: value, Time: s.at.Now})
		}
	}
	return c
}

func grantLine(g groupsync.Grant) string {
	line := fmt.Sprintf("%d %d %s %s", g.Part, g.Token, strings.TrimPrefix(g.After, position), map[bool]string{true: "give up", false: "keep"}[g.GiveUp])
	if g.Stall != nil {
		line += " stall=" + g.Stall.Reason
	}
	if g.DeadLetters != nil {
		line += fmt.Sprint(" in_a_row=", g.DeadLetters.InARow)
		for _, l := range g.DeadLetters.Begun {
			line += " begun=" + l.Key
		}
	}
	if g.Held != "" {
		line += " held=" + g.Held
	}
	if g.Crash != nil {
		line += fmt.Sprintf(" crash=%s/%d/%d", g.Crash.Key, g.Crash.Events, g.Crash.Count)
	}
	return line
}

func (s *stored) syncStory(t *testing.T, d *datadriven.TestData) string {
	r := groupsync.Request{Worker: d.CmdArgs[0].Key, Leave: d.HasArg("leave"), Stopping: d.HasArg("stopping")}
	d.ScanArgs(t, "seq", &r.Seq)
	d.MaybeScanArgs(t, "valid", &r.ValidSeconds)
	if d.HasArg("budget") {
		r.Budget = &groupsync.Budget{PeriodSeconds: 3600}
		d.ScanArgs(t, "budget", &r.Budget.Letters)
	}
	if stream, given := d.Arg("stream"); given {
		r.DeadLetter = new(strings.Join(stream.Vals, ""))
	}
	for line := range strings.Lines(d.Input) {
		r.Parts = append(r.Parts, s.parseCommit(line))
	}
	response, err := s.sync(r)
	if err != nil {
		return err.Error()
	}
	var out strings.Builder
	if d.HasArg("terms") {
		fmt.Fprintf(&out, "protocol=%d valid=%v sync=%.1f\n", response.Protocol, response.ValidSeconds, response.SyncSeconds)
	}
	for _, g := range response.Parts {
		fmt.Fprintln(&out, grantLine(g))
	}
	for _, warning := range response.Warnings {
		fmt.Fprintln(&out, warning)
	}
	return out.String()
}

func (s *stored) setStory(t *testing.T, d *datadriven.TestData) string {
	var change client.GroupChange
	d.MaybeScanArgs(t, "lease", &change.LeaseSeconds)
	if users, given := d.Arg("users"); given {
		change.Users = append([]string{}, users.Vals...)
	}
	if streams, given := d.Arg("streams"); given {
		change.DeadLetterStreams = streams.Vals
	}
	before := s.state().Config.Users
	if err := s.set(change); err != nil {
		return err.Error()
	}
	state := s.state()
	return fmt.Sprintf("lease=%d users=%v\n%s", state.Config.LeaseSeconds, state.Config.Users, strings.Join(state.RemovalWarnings(before), "\n"))
}

func TestStories(t *testing.T) { runStories(t, "testdata/stories") }

func TestStoriesOfFailures(t *testing.T) { runStories(t, "testdata/failures") }

func TestStoriesOfPauses(t *testing.T) { runStories(t, "testdata/pauses") }

func TestStoriesOfLetterStreams(t *testing.T) { runStories(t, "testdata/letterstreams") }

func (s *stored) streamsStory(d *datadriven.TestData) string {
	if found, given := d.Arg("found"); given {
		s.must(s.update(func(state *State) error {
			state.FoundUnnamed(Letter{Key: found.Vals[0]}, found.Vals[1])
			return nil
		}))
	}
	l := s.state().LetterStreams
	switch {
	case l == nil:
		return "not recorded"
	case l.Unnamed != nil:
		return fmt.Sprint(l.Streams, " unnamed=", l.Unnamed.Key)
	}
	return fmt.Sprint(l.Streams)
}

// runStories takes the lines of a sync for commits.
func runStories(t *testing.T, file string) {
	s := &stored{t: t}
	datadriven.RunTest(t, file, func(t *testing.T, d *datadriven.TestData) string {
		var number, wait int
		d.MaybeScanArgs(t, "wait", &wait)
		s.at.Now = s.at.Now.Add(time.Duration(wait) * time.Second)
		var out strings.Builder
		switch d.Cmd {
		case "create":
			d.ScanArgs(t, "parts", &number)
			s.create(number)
		case "seek":
			d.ScanArgs(t, "part", &number)
			s.seek(number, "sought")
		case "resume":
			s.must(s.update(func(state *State) error {
				resumed, err := state.Resume(0, s.at)
				fmt.Fprint(&out, resumed)
				return err
			}))
		case "forget":
			s.must(s.update(func(state *State) error { return state.Forget([]string{d.CmdArgs[0].Key}, s.at) }))
		case "pause":
			d.MaybeScanArgs(t, "seconds", &number)
			if err := s.update(func(state *State) error { return state.PauseFor(number, s.at) }); err != nil {
				return err.Error()
			}
		case "unpause":
			s.must(s.update(func(state *State) error {
				fmt.Fprint(&out, state.Unpause(s.at))
				return nil
			}))
		case "streams":
			return s.streamsStory(d)
		case "older": // as release 0.6 leaves the row
			s.must(s.update(func(state *State) error {
				state.LetterStreams = nil
				return nil
			}))
		case "restore":
			s.table += "copy"
		case "show":
			g := s.state().Describe("g", s.at.Now)
			fmt.Fprintf(&out, "workers=%d unowned=%d lag=%v progress=%v\n", g.Workers, g.UnownedParts, g.LagSeconds, g.ProgressAgeSeconds)
			for _, p := range g.Positions {
				if p.Stall != nil {
					fmt.Fprintf(&out, "part %d, of %d stalled: %s: %s\n", p.Part, g.StalledParts, p.Stall.Reason, p.Stall.Advice)
				}
			}
		case "set":
			return s.setStory(t, d)
		case "sync":
			return s.syncStory(t, d)
		default:
			t.Fatal("unknown command")
		}
		return out.String()
	})
}

// modelWorker obeys the responses that reach it.
type modelWorker struct {
	id     string
	seq    int64
	grants []groupsync.Grant
	valid  float64   // of the last response
	heard  time.Time // when that came
}

func (w *modelWorker) receive(response *groupsync.Response, now time.Time) {
	w.grants = response.Parts
	w.valid = response.ValidSeconds
	w.heard = now
}

// request commits cursors that name their token and their request, so that later ones sort higher.
func (w *modelWorker) request() groupsync.Request {
	w.seq++
	r := groupsync.Request{Worker: w.id, Seq: w.seq, ValidSeconds: w.valid}
	for _, g := range w.grants {
		r.Parts = append(r.Parts, groupsync.Commit{Part: g.Part, Token: g.Token, After: fmt.Sprintf("%s%06d", underToken(g.Token), w.seq), Release: g.GiveUp})
	}
	return r
}

func underToken(token int64) string { return fmt.Sprintf("%s%06d/", position, token) }

// checkedSync holds one sync against the invariants of the package.
func checkedSync(t *rapid.T, s *stored, r groupsync.Request) *groupsync.Response {
	before := s.state()
	response, _ := s.sync(r) // a late request is refused
	for i, is := range s.state().Parts {
		was := before.Parts[i]
		owner := was.Owner == r.Worker
		released := owner && (r.Leave || slices.ContainsFunc(r.Parts, func(c groupsync.Commit) bool { return c.Part == i+1 && c.Release }))
		lease := cmp.Or(before.Workers[was.Owner].LeaseSeconds, before.Config.LeaseSeconds)
		expired := s.at.Now.Sub(before.Workers[was.Owner].Renewed).Abs() >= time.Duration(lease)*time.Second
		switch {
		case is.After != was.After && (!owner || !strings.HasPrefix(is.After, underToken(was.Token))):
			t.Fatalf("a stale worker has moved a cursor: %+v to %+v", was, is)
		case strings.HasPrefix(was.After, underToken(was.Token)) && is.After < was.After:
			t.Fatalf("a cursor has moved back: %+v to %+v", was, is)
		case is.Owner != was.Owner && !released && !expired:
			t.Fatalf("a part was taken from a live worker: %+v to %+v", was, is)
		case is.Owner != was.Owner && is.Owner != "" && is.Token <= was.Token:
			t.Fatalf("a token has not risen: %+v to %+v", was, is)
		}
	}
	return &response
}

// TestInvariants loses, repeats and delays requests, changes the lease, and lets the clock jump. Then
// three quiet rounds must leave even shares, which a fourth does not disturb, and one lease for all.
func TestInvariants(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := &stored{t: t}
		parts := rapid.IntRange(1, 12).Draw(t, "parts")
		s.create(parts)
		workers := make([]*modelWorker, rapid.IntRange(1, 6).Draw(t, "workers"))
		for i := range workers {
			workers[i] = &modelWorker{id: fmt.Sprint("w", i)}
		}
		sent := []groupsync.Request{workers[0].request()}
		for range 40 {
			w := rapid.SampledFrom(workers).Draw(t, "worker")
			switch step := rapid.SampledFrom([]string{"sync", "sync", "sync", "late", "lost", "unanswered", "leave", "clock", "seek", "set"}).Draw(t, "step"); step {
			case "late":
				checkedSync(t, s, sent[len(sent)-rapid.IntRange(1, len(sent)).Draw(t, "age")])
			case "clock":
				s.at.Now = s.at.Now.Add(time.Duration(rapid.IntRange(-40, 40).Draw(t, "seconds")) * time.Second)
			case "seek":
				s.seek(rapid.IntRange(0, parts).Draw(t, "part"), "sought")
			case "set":
				s.must(s.set(client.GroupChange{LeaseSeconds: rapid.IntRange(15, 60).Draw(t, "lease")}))
			default:
				r := w.request()
				r.Leave = step == "leave"
				sent = append(sent, r)
				if step == "lost" {
					continue
				}
				if response := checkedSync(t, s, r); step != "unanswered" {
					w.receive(response, s.at.Now)
				}
			}
		}
		round := func() map[string]int {
			shares := map[string]int{}
			for _, w := range rapid.Permutation(workers).Draw(t, "order") {
				w.receive(checkedSync(t, s, w.request()), s.at.Now)
				for slices.ContainsFunc(w.grants, func(g groupsync.Grant) bool { return g.GiveUp }) {
					w.receive(checkedSync(t, s, w.request()), s.at.Now)
				}
				shares[w.id] = len(w.grants)
			}
			return shares
		}
		round()
		round()
		shares := round()
		sizes := slices.Sorted(maps.Values(shares))
		if sizes[len(sizes)-1]-sizes[0] > 1 || s.state().Describe("g", s.at.Now).UnownedParts > 0 || !maps.Equal(shares, round()) {
			t.Fatalf("the shares of %d parts are %v", parts, shares)
		}
		for id, w := range s.state().Workers {
			if w.LeaseSeconds != 0 {
				t.Fatalf("%s still has a lease of its own: %+v", id, w)
			}
		}
	})
}

// fillFailures gives all parts the largest budget, hold and crash.
func fillFailures(state *State, at Stamp) {
	key := strings.Repeat("k", groupsync.KeyMax)
	for i := range state.Parts {
		p := &state.Parts[i]
		for period := range 4 * spendingSlots {
			p.spend(groupsync.Budget{PeriodSeconds: 1 << period}, at.Now)
			p.Spent.Slots[len(p.Spent.Slots)-1].Letters = countMax
			state.remember(Letter{Key: key, Time: at.Now})
		}
		p.Hold = &Hold{Key: key, At: at.Now, Letters: countMax}
		p.Crash = &Crash{Key: key, Events: countMax, Count: countMax, At: at.Now, FirstToken: at.Token, LastToken: at.Token}
	}
}

// TestTheLargestStateFitsARow fills every field with the character that JSON makes longest.
func TestTheLargestStateFitsARow(t *testing.T) {
	long := func(bytes, i int) string { return strings.Repeat("<", bytes-3) + fmt.Sprintf("%03d", i) }
	config := client.GroupConfig{Prefix: long(1<<10, 0), Type: long(1<<10, 0), Parts: partsMax}
	for i := range usersMax {
		config.Users = append(config.Users, long(textMax, i))
	}
	s := &stored{t: t}
	s.createWith(config)
	s.at.Now = s.at.Now.Add(time.Second - 1)
	s.at.Token = 1 << 62
	state := s.state()
	state.Creator = long(textMax, 0)
	state.Overtaken = &Overtaken{At: s.at.Now, Before: s.at.Now, Confirmed: true}
	state.LetterStreams = &LetterStreams{Unnamed: &Letter{Key: strings.Repeat("k", groupsync.KeyMax), Time: s.at.Now}}
	for i := range 2 * letterStreamsMax {
		state.LetterStreams.add(LetterStream{Name: long(letterStreamBytesMax/letterStreamsMax/len(`\u003c`), i), Used: true})
	}
	for i := range 4 * workersMax {
		_, err := state.Sync(&groupsync.Request{Worker: long(textMax, 200+i), Seq: 1 << 62, Stopping: true, Leave: true}, s.at)
		s.must(err)
	}
	for i := range workersMax {
		_, err := state.Sync(&groupsync.Request{Worker: long(textMax, i), Seq: 1 << 62}, s.at)
		s.must(err)
	}
	s.must(state.Set(client.GroupChange{LeaseSeconds: leaseSecondsMax}, s.at))

	text := long(64<<10, 0)
	stall := &groupsync.Stall{Reason: text, Attempts: 1 << 62, Error: text, Stream: text, ID: text, Events: 1 << 62}
	trial := &groupsync.Trial{Key: text, Stream: text, ID: text, Events: 1 << 62}
	letters := &groupsync.DeadLetters{InARow: 1 << 62}
	for _, key := range []string{text, long(groupsync.KeyMax, 0), strings.Repeat("k", groupsync.KeyMax)} {
		letters.Begun = append(letters.Begun, slices.Repeat([]groupsync.Letter{{Key: key, Time: s.at.Now}}, 2*groupsync.BegunMax)...)
	}
	for _, length := range []int{1, cursorMax - len(position), 64 << 10} {
		s.must(state.Seek(0, position+strings.Repeat("x", length), s.at))
		r := groupsync.Request{Worker: long(textMax, 0), Seq: 1 << 62}
		for i, p := range state.Parts {
			r.Parts = append(r.Parts, groupsync.Commit{Part: i + 1, Token: p.Token, After: p.After, Stall: stall, DeadLetters: letters, Trial: trial})
		}
		_, err := state.Sync(&r, s.at)
		s.must(err)
		fillFailures(state, s.at)
		row, err := state.Encode(strings.Repeat("t", 80))
		s.must(err)
		last := state.Parts[partsMax-1]
		if len(row) > 1000<<10 || last.Stall.Error == "" || len(last.DeadLetters.Begun) != groupsync.BegunMax {
			t.Errorf("with cursors of %d bytes, the state has %d, and the last part %.200v and %v", length, len(row), last.Stall, last.DeadLetters)
		}
		t.Logf("cursors of %d bytes: %d KiB", length, len(row)>>10)
	}
	if _, err := state.Sync(&groupsync.Request{Worker: "another", Seq: 1}, s.at); err == nil {
		t.Errorf("the group has taken worker %d", workersMax+1)
	}
}
