package sim

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	api "github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/frontend/cql/driver"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/node"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/test/remains"
	"github.com/dunlindb/dunlin/ring/token"
)

// remainsStory is a cluster that removes a customer's events, and whose disks are searched for them.
// Its stores compact as late as real ones, and it is driven only through its routes.
type remainsStory struct {
	*cqlStory
	api   *api.Client
	admin api.Login
	draw  *rand.Rand
}

// customer is a stream, alone in an old time window, with the markers of its events.
type customer struct {
	stream string
	kind   string   // the type of all events, which synopses keep too
	notes  []string // in the data of one event each
}

func (c customer) markers() []string { return append(slices.Clone(c.notes), c.kind) }

// runRemainsStory has one machine more than nodes, so that a node can join.
func runRemainsStory(t *testing.T, nodes int, m mechanisms, story func(remainsStory)) {
	skipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		if nodes == 1 {
			m.change = func(c *node.Config) { c.ReplicationFactor = 1 }
		}
		o := newOutageOf(t, nodes+1, m)
		for _, machine := range o.c.machines {
			machine.disk.DeferCompactions()
		}
		o.c.Absent(nodes)
		o.begin()
		defer o.end()
		// The client's clock is right, and it uses the first node, which never leaves.
		c, err := api.New(api.Config{Nodes: []string{o.c.machines[0].address.String()}, HTTP: &o.client.http, Timeout: 10 * time.Second})
		if err != nil {
			t.Fatal(err)
		}
		s := remainsStory{&cqlStory{o, o.c.newCQLClient()}, c, newAdministrator(t, o.c).login, rand.New(rand.NewPCG(1, 2))}
		story(s)
	})
}

func (s remainsStory) check(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s remainsStory) await(what string, holds func() bool) {
	s.t.Helper()
	for began := time.Now(); !holds(); time.Sleep(5 * time.Second) {
		if time.Since(began) > 30*time.Minute {
			s.t.Fatalf("waited in vain for %s", what)
		}
	}
}

func (s remainsStory) administer(method, path string, request any) {
	s.t.Helper()
	body, err := json.Marshal(request)
	s.check(err)
	url := "http://" + netip.AddrPortFrom(s.c.machines[0].address, adminPort).String() + path
	r, err := http.NewRequestWithContext(s.t.Context(), method, url, bytes.NewReader(body))
	s.check(err)
	r.Header.Set("Content-Type", "application/json")
	r.SetBasicAuth(s.admin.User, s.admin.Password)
	response, err := s.client.http.Do(r)
	s.check(err)
	defer response.Body.Close()
	if text, _ := io.ReadAll(response.Body); response.StatusCode >= http.StatusMultipleChoices {
		s.t.Fatalf("%s %s: %s: %s", method, path, response.Status, text)
	}
}

func (s remainsStory) randomText(length int) string {
	text := make([]byte, length)
	for i := range text {
		text[i] = byte('a' + s.draw.IntN(26))
	}
	return string(text)
}

// newMarker repeats itself, so that no compressor leaves it readable.
func (s remainsStory) newMarker() string { return strings.Repeat(s.randomText(12), 4) }

// write appends a customer's events of some days ago, each with some random bytes. It adds today's
// events of another stream, so that the customer's files have rows that stay.
func (s remainsStory) write(stream string, daysAgo, events, padding int, level string) customer {
	s.t.Helper()
	c := customer{stream: stream, kind: s.newMarker()}
	var batch []api.Event
	for i := range events {
		c.notes = append(c.notes, s.newMarker())
		at := time.Now().Add(time.Duration(i)*time.Second - time.Duration(daysAgo)*hlc.Day)
		batch = append(batch,
			api.Event{Stream: stream, Time: at.Format(time.RFC3339), Type: c.kind, Data: fmt.Appendf(nil, `{"note":%q,"pad":%q}`, c.notes[i], s.randomText(padding))},
			api.Event{Stream: "other", Data: fmt.Appendf(nil, "%q", s.randomText(40))})
	}
	_, err := s.api.AppendBatch(s.t.Context(), batch, level)
	s.check(err)
	return c
}

// search returns what the files of a machine have of some markers.
func (s remainsStory) search(machine int, markers ...string) (finds []remains.Find) {
	s.t.Helper()
	for _, file := range s.c.machines[machine].disk.Files("/data") {
		more, err := remains.Search(file.Path, file.Content, markers...)
		s.check(err)
		finds = append(finds, more...)
	}
	return finds
}

// inTables counts those of some markers that the table files of a machine have.
func (s remainsStory) inTables(machine int, markers ...string) int {
	found := map[string]bool{}
	for _, f := range s.search(machine, markers...) {
		if strings.HasSuffix(f.Path, ".sst") {
			found[f.Marker] = true
		}
	}
	return len(found)
}

func (s remainsStory) members() (machines []int) {
	for i := range s.c.machines {
		if s.node(i) != nil {
			machines = append(machines, i)
		}
	}
	return machines
}

// awaitSealed waits until the search shows a customer in a pack and in a synopsis, on each member. A
// file of synopses is one that has the type, and none of the notes.
func (s remainsStory) awaitSealed(c customer) {
	s.t.Helper()
	time.Sleep(time.Minute) // the last runs are packed again
	for _, machine := range s.members() {
		finds := s.search(machine, c.markers()...)
		inPack := func(f remains.Find) bool { return f.Form == remains.S2Pack }
		inSynopsis := func(f remains.Find) bool {
			return !slices.ContainsFunc(finds, func(o remains.Find) bool { return o.Path == f.Path && o.Marker != c.kind })
		}
		if !slices.ContainsFunc(finds, inPack) || !slices.ContainsFunc(finds, inSynopsis) {
			s.t.Fatalf("machine %d has the events in no pack or in no synopsis: the test shows nothing", machine)
		}
	}
}

func (s remainsStory) visible(stream string) bool {
	for _, err := range s.api.Events(s.t.Context(), stream, api.ReadOptions{Limit: 1, Level: "all"}) {
		s.check(err)
		return true
	}
	return false
}

func (s remainsStory) restartAll() {
	for _, machine := range s.members() {
		s.restart(machine)
	}
}

// awaitErasure asks as "stream erase --wait" does, and then searches the disks of all members.
func (s remainsStory) awaitErasure(c customer, ask func() ([]api.Waiting, error)) {
	s.t.Helper()
	var last string
	defer func() {
		if s.t.Failed() {
			s.t.Log("the last response:", last)
		}
	}()
	s.await("the erasure", func() bool {
		waiting, err := ask()
		last = fmt.Sprint(waiting, err)
		return err == nil && len(waiting) == 0
	})
	for _, machine := range s.members() {
		if finds := s.search(machine, c.markers()...); len(finds) > 0 {
			s.t.Errorf("%s is reported as erased, and machine %d has %d markers, such as %v", c.stream, machine, len(finds), finds[0])
		}
	}
}

func (s remainsStory) delete(c customer) (ask func() ([]api.Waiting, error)) {
	s.t.Helper()
	at, err := s.api.EraseStream(s.t.Context(), c.stream, "")
	s.check(err)
	return func() ([]api.Waiting, error) { return s.api.Erased(s.t.Context(), c.stream, at) }
}

func (s remainsStory) deletePrefix(prefix string) (ask func() ([]api.Waiting, error)) {
	s.t.Helper()
	plan, err := s.api.PlanErasure(s.t.Context(), prefix)
	s.check(err)
	s.check(s.api.ErasePrefix(s.t.Context(), plan, ""))
	return func() ([]api.Waiting, error) { return s.api.PrefixErased(s.t.Context(), prefix, plan.At) }
}

func (s remainsStory) change(r api.ChangeRequest) {
	s.t.Helper()
	s.administer(http.MethodPost, "/v1/layout/changes", r)
	s.settled(0, 10*time.Minute)
	time.Sleep(2 * time.Minute) // the former replicas remove their rows
}

// departure is a way in which a customer's events leave some or all of three nodes.
type departure struct {
	name  string
	frees int // on how many nodes the manual promises the disk space back, without an erasure
	leave func(remainsStory, customer)
}

var departures = []departure{
	{"retention by period", 3, func(s remainsStory, c customer) {
		s.administer(http.MethodPut, "/v1/tables/dunlin.events", api.TableSettings{Retention: "30d"})
		s.await("retention", func() bool { return !s.visible(c.stream) })
	}},
	{"retention by prefix", 3, func(s remainsStory, c customer) {
		s.administer(http.MethodPost, "/v1/stream-retention", api.RetentionChange{Streams: "user/*", Retention: "3d"})
		s.await("the rule", func() bool { return !s.visible(c.stream) })
		time.Sleep(8 * time.Minute) // tombstone GC
	}},
	{"delete", 3, func(s remainsStory, c customer) {
		s.delete(c)
		time.Sleep(8 * time.Minute) // tombstone GC
	}},
	{"truncate", 0, func(s remainsStory, _ customer) { s.ask(0, wire.One, "TRUNCATE dunlin.events") }},
	{"truncate and forget", 3, func(s remainsStory, _ customer) {
		s.ask(0, wire.One, "TRUNCATE dunlin.events")
		s.administer(http.MethodPost, "/v1/tables/dunlin.events/forget", api.ForgetOptions{})
	}},
	{"lowered replication", 2, func(s remainsStory, _ customer) {
		datacenter := s.node(0).View().Ring.Member(0).Datacenter
		s.change(api.ChangeRequest{Kind: api.KindReplication, Keyspace: "dunlin", Factors: map[string]int{datacenter: 1}})
	}},
	{"join", 1, func(s remainsStory, c customer) { s.join(c) }},
	{"decommission", 0, func(s remainsStory, c customer) {
		s.join(c) // the displaced replica then gets the rows a second time
		s.change(api.ChangeRequest{Kind: api.KindDecommission, Node: s.node(3).Self().String()})
		s.gone(3)
	}},
}

// join adds the fourth node, which must take a customer's stream from one of the others.
func (s remainsStory) join(c customer) {
	s.t.Helper()
	s.c.Enter(3)
	s.await("the join", func() bool { return s.node(0).View().Ring.Members() == 4 && s.node(0).View().Ring.Change() == nil })
	v := s.node(0).View()
	joiner, _ := v.Ring.Index(s.node(3).Self())
	if !v.Ring.Holds(v.Builtin(schema.EventsTable).Placement, token.Of([]byte(c.stream)).Range(), joiner) {
		s.t.Fatalf("%s has not moved: take another name", c.stream)
	}
	time.Sleep(2 * time.Minute) // the former replica removes its rows
}

// TestErasureAfterDeparture erases a stream whose events have left before. The nodes restart in between,
// and so forget which windows they once had.
func TestErasureAfterDeparture(t *testing.T) {
	for _, d := range departures {
		t.Run(d.name, func(t *testing.T) {
			runRemainsStory(t, 3, everyday, func(s remainsStory) {
				c := s.write("user/ada", 100, 40, 0, "all")
				s.awaitSealed(c)
				d.leave(s, c)
				s.restartAll()
				s.awaitErasure(c, s.delete(c))
				if !strings.HasPrefix(d.name, "truncate") && !s.visible("other") {
					t.Error("another stream has lost its events")
				}
			})
		})
	}
}

// TestDepartureFreesSpace: without an erasure, all large events of a stream leave the table files.
func TestDepartureFreesSpace(t *testing.T) {
	// The manual lets each file keep less than 64 KiB of garbage. Smaller events could therefore stay in
	// the last file of each run, and the number of runs depends on the scheduling of seals and merges.
	const eventSize = 72 << 10
	for _, d := range departures {
		if d.frees == 0 {
			continue
		}
		t.Run(d.name, func(t *testing.T) {
			runRemainsStory(t, 3, everyday, func(s remainsStory) {
				c := s.write("user/ada", 100, 20, eventSize, "all")
				time.Sleep(time.Minute)
				for machine := range 3 {
					if n := s.inTables(machine, c.notes...); n < len(c.notes) {
						t.Fatalf("the tables of machine %d have only %d events: the test shows nothing", machine, n)
					}
				}
				d.leave(s, c)
				time.Sleep(time.Minute)
				var left []int
				for machine := range 3 {
					left = append(left, s.inTables(machine, c.notes...))
				}
				slices.Sort(left)
				if left[d.frees-1] > 0 {
					t.Errorf("the machines still have %v of %d events, and %d should have freed them", left, len(c.notes), d.frees)
				}
			})
		})
	}
}

// TestDepartureLeavesLittleOfSmallEvents holds each file to the manual's 64 KiB of garbage. Apart from those
// events the files are nearly empty, so the manual's other limit, a twentieth of a file, is lower.
func TestDepartureLeavesLittleOfSmallEvents(t *testing.T) {
	const eventSize, garbageMax = 12 << 10, 64 << 10
	for _, d := range departures {
		if d.frees == 0 {
			continue
		}
		t.Run(d.name, func(t *testing.T) {
			runRemainsStory(t, 3, everyday, func(s remainsStory) {
				c := s.write("user/ada", 100, 50, eventSize, "all")
				time.Sleep(time.Minute)
				mostInAFile := func() (most []int) {
					for machine := range 3 {
						most = append(most, s.mostInOneTable(machine, c.notes...))
					}
					return slices.Sorted(slices.Values(most))
				}
				if before := mostInAFile(); before[0]*eventSize <= garbageMax {
					t.Fatalf("the fullest files have only %v events: the test shows nothing", before)
				}
				d.leave(s, c)
				time.Sleep(time.Minute)
				if left := mostInAFile(); (left[d.frees-1]-1)*eventSize > garbageMax { // one event may lie across two files
					t.Errorf("the fullest files still have %v events, and %d machines should have freed them", left, d.frees)
				}
			})
		})
	}
}

// mostInOneTable returns how many of some markers the table file with the most of them has.
func (s remainsStory) mostInOneTable(machine int, markers ...string) (most int) {
	inFile := map[string]map[string]bool{}
	for _, f := range s.search(machine, markers...) {
		if !strings.HasSuffix(f.Path, ".sst") {
			continue
		}
		if inFile[f.Path] == nil {
			inFile[f.Path] = map[string]bool{}
		}
		inFile[f.Path][f.Marker] = true
		most = max(most, len(inFile[f.Path]))
	}
	return most
}

// TestErasureOnOneNode does not wait a day for tombstone GC, by name or by prefix. Later events stay.
func TestErasureOnOneNode(t *testing.T) {
	runRemainsStory(t, 1, everyday, func(s remainsStory) {
		ada, bob := s.write("user/ada", 100, 40, 0, "all"), s.write("team/bob", 50, 40, 0, "all")
		s.awaitSealed(ada)
		ada.notes = append(ada.notes, s.newMarker()) // the state of Paxos has had this one
		_, err := s.api.AppendIf(s.t.Context(), ada.stream, []api.Event{{Data: fmt.Appendf(nil, "%q", ada.notes[40])}}, api.Condition{Match: "*"})
		s.check(err)

		ask := s.delete(ada)
		if waiting, err := ask(); err != nil || len(waiting) != 1 || !strings.Contains(waiting[0].Why, "is the only member, and waits until") {
			s.t.Errorf("the erasure waits for %v: %v", waiting, err)
		}
		time.Sleep(time.Second)
		later := s.write(ada.stream, 100, 1, 0, "all")
		s.awaitErasure(ada, ask)
		if !s.visible(later.stream) || len(s.search(0, bob.notes...)) < len(bob.notes) {
			s.t.Error("the erasure has removed other events")
		}
		s.awaitErasure(bob, s.deletePrefix("team/"))
		if horizon := s.node(0).Healing.Horizon(0); horizon > 0 {
			s.t.Errorf("one clock has raised the GC horizon to %d", horizon)
		}
	})
}

// TestErasureWaitsForHintsThatAreTurnedOff: no other mechanism knows that they are there.
func TestErasureWaitsForHintsThatAreTurnedOff(t *testing.T) {
	m, enabled := everyday, true
	m.change = func(c *node.Config) { c.Hints.Enabled = enabled }
	runRemainsStory(t, 3, m, func(s remainsStory) {
		inFile := func(c customer, dir, suffix string) bool {
			return slices.ContainsFunc(s.search(0, c.notes...), func(f remains.Find) bool {
				return strings.HasPrefix(f.Path, dir) && strings.HasSuffix(f.Path, suffix)
			})
		}
		s.c.Stop(2)
		time.Sleep(10 * time.Second)
		c := s.write("user/ada", 100, 40, 0, "quorum")
		time.Sleep(5 * time.Second)
		if !inFile(c, "/data/rows/", ".log") || !inFile(c, "/data/hints/", ".log") {
			s.t.Fatal("the search does not find the events in both logs")
		}
		enabled = false
		s.restart(0)
		if !inFile(c, "/data/hints/", ".sst") {
			s.t.Fatal("the search does not find the events in a table of hints")
		}
		s.c.Start(2)
		ask := s.delete(c)
		s.await("a word on the hints", func() bool {
			waiting, err := ask()
			if err == nil && len(waiting) == 0 {
				s.t.Fatal("the stream is reported as erased, and hints have its events")
			}
			return strings.Contains(fmt.Sprint(waiting), "hints.enabled is false")
		})
		enabled = true
		s.restart(0)
		s.awaitErasure(c, ask)
	})
}

// TestErasureAfterARemoval: the others hold hints and a logged batch for a node that never returns.
func TestErasureAfterARemoval(t *testing.T) {
	runRemainsStory(t, 4, everyday, func(s remainsStory) {
		const dead = 3
		s.run("CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}")
		s.run("CREATE TABLE ks.a (p text, c int, PRIMARY KEY (p, c))")
		id, unwritable, batched := s.node(dead).Self(), s.on(dead, "a"), s.newMarker()
		s.c.Kill(dead, true, 0)
		s.c.Absent(dead)
		_, err := s.cql.do(s.t.Context(), 0, wire.Quorum, driver.Batch(wire.BatchLogged, appendEvent("user/ada", batched), unwritable.insert()))
		s.timesOut(err, wire.WriteBatch)
		c := s.write("user/ada", 100, 40, 0, "quorum")
		time.Sleep(time.Minute)
		for machine, marker := range []string{c.notes[0], batched} { // the coordinator has the hints, and the next node the batch
			if !slices.ContainsFunc(s.search(machine, marker), func(f remains.Find) bool { return strings.HasPrefix(f.Path, "/data/hints/") }) {
				s.t.Fatalf("machine %d has no event among its hints: the test shows nothing", machine)
			}
		}
		c.notes = append(c.notes, batched)
		ask := s.delete(c)
		s.administer(http.MethodPost, "/v1/layout/changes", api.ChangeRequest{Kind: api.KindRemove, Node: id.String(), AcceptDataLoss: true})
		s.awaitErasure(c, ask)
		if s.visible(c.stream) {
			s.t.Error("a hint or the batch has brought events back")
		}
	})
}

// TestValuesFreeSpace: deleted and expired values leave the table files, and so does a truncated table
// at the end of its undo window.
func TestValuesFreeSpace(t *testing.T) {
	m := everyday
	m.change = func(c *node.Config) { c.UndoWindow = 3 * time.Minute }
	runRemainsStory(t, 3, m, func(s remainsStory) {
		const values = 40
		put := func(bucket string, ttl time.Duration) (markers []string) {
			for i := range values {
				markers = append(markers, s.newMarker())
				value := api.Value{Data: []byte(markers[i] + s.randomText(12<<10))}
				s.check(s.api.Put(s.t.Context(), bucket, fmt.Sprint(i), value, ttl, "all"))
			}
			s.restartAll() // so that all values are in table files
			if n := s.inTables(0, markers...); n < values {
				t.Fatalf("the tables have only %d values: the test shows nothing", n)
			}
			return markers
		}
		freed := func(after time.Duration, what string, markers []string) {
			time.Sleep(after)
			for machine := range 3 {
				if n := s.inTables(machine, markers...); n > values/5 {
					t.Errorf("after %s, machine %d still has %d of %d %s values", after, machine, n, values, what)
				}
			}
		}
		deleted := put("deleted", 0)
		for i := range values {
			s.check(s.api.Delete(s.t.Context(), "deleted", fmt.Sprint(i), "all"))
		}
		freed(time.Minute, "deleted", deleted)

		const ttl, lagAndPace = 2 * time.Minute, 3 * time.Minute // those of nodeConfig
		freed(ttl+lagAndPace+time.Minute, "expired", put("expired", ttl))

		truncated := put("truncated", 0)
		s.ask(0, wire.One, "TRUNCATE dunlin.kv")
		freed(8*time.Minute, "truncated", truncated) // a node deletes nothing by its clock in its first five minutes
	})
}
