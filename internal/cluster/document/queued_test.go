package document

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring"
)

// TestQueue runs the files in testdata/queue. A voter checks every version. The commands are:
//
//	cluster zones=(ZONE,...) [idle=N] [old]   keyspaces a, b and c with SimpleStrategy 3; idle nodes are in dc2
//	do                                        the steps of queueStory.step, one a line
//
// The output of do is the errors, and then the state.
func TestQueue(t *testing.T) {
	datadriven.Walk(t, "testdata/queue", func(t *testing.T, path string) {
		var s *queueStory
		datadriven.RunTest(t, path, func(t *testing.T, data *datadriven.TestData) string {
			if data.Cmd == "cluster" {
				s = newQueueStory(t, data)
				return ""
			}
			var out strings.Builder
			for line := range strings.Lines(data.Input) {
				next, err := s.step(&out, strings.Fields(line))
				if err != nil {
					fmt.Fprintf(&out, "%s: %v\n", strings.TrimSpace(line), err)
					continue
				}
				s.agree(next)
			}
			s.print(&out)
			return s.shorten(out.String())
		})
	})
}

type queueStory struct {
	t    *testing.T
	d    Document
	down []ring.NodeID
}

func newQueueStory(t *testing.T, data *datadriven.TestData) *queueStory {
	var zones []string
	var idle int
	data.ScanArgs(t, "zones", &zones)
	data.MaybeScanArgs(t, "idle", &idle)
	d := loaded(t, 1, 3)
	d.Layout.Members = kit.Members(len(zones) + idle)
	for i := range d.Layout.Members {
		if m := &d.Layout.Members[i]; i < len(zones) {
			m.Zone = zones[i]
		} else {
			m.Datacenter = "dc2"
		}
	}
	for rng := range d.Layout.Owners {
		d.Layout.Owners[rng] = uint16(rng % len(zones))
	}
	for _, name := range []string{"a", "b", "c"} {
		table := kit.Days.Table
		table.Keyspace = name
		d = agreed(t, d, schema.CreateKeyspace(name, placementOf(t, "3")).Then(schema.CreateTable(table)))
	}
	return &queueStory{t: t, d: d}
}

// placementOf reads "3" or "dc1=3,dc2=2".
func placementOf(t *testing.T, text string) ring.Placement {
	p := ring.Placement{Strategy: ring.NetworkTopologyStrategy, Factors: map[string]int{}}
	if !strings.Contains(text, "=") {
		p.Strategy, text = ring.SimpleStrategy, "="+text
	}
	for part := range strings.SplitSeq(text, ",") {
		datacenter, factor, _ := strings.Cut(part, "=")
		n, err := strconv.Atoi(factor)
		if err != nil {
			t.Fatal(err)
		}
		p.Factors[datacenter] = n
	}
	return p
}

func (s *queueStory) alive(id ring.NodeID) bool { return !slices.Contains(s.down, id) }

func (s *queueStory) agree(next Document) {
	next.Schema.Stamp(&s.d.Schema, s.d.Number+1)
	s.d = follows(s.t, s.d, next)
}

// step returns the document that a line proposes.
func (s *queueStory) step(out *strings.Builder, words []string) (Document, error) {
	d := s.d.Clone()
	node, _ := strconv.Atoi(words[len(words)-1])
	switch words[0] {
	case "alter": // KEYSPACE REPLICATION
		return d.Define(schema.AlterKeyspace(words[1], schema.KeyspaceSettings{Replication: new(placementOf(s.t, words[2]))}))
	case "request", "request-unqueued": // KEYSPACE REPLICATION
		p := placementOf(s.t, words[2])
		r := client.ChangeRequest{Kind: client.KindReplication, Keyspace: words[1], Strategy: p.Strategy, Factors: p.Factors, Queue: words[0] == "request"}
		return d.Begin(&r, s.alive)
	case "create": // KEYSPACE REPLICATION, without tables
		return d.Define(schema.CreateKeyspace(words[1], placementOf(s.t, words[2])))
	case "drop": // KEYSPACE
		return d.Define(schema.Undo{Window: 1}.DropKeyspace(words[1]))
	case "down": // NODE
		s.down = append(s.down, kit.Node(node))
		return d, nil
	case "up":
		s.down = nil
		return d, nil
	case client.KindReplace, client.KindRemove, client.KindDecommission: // NODE...
		var nodes []int
		for _, word := range words[1:] {
			node, _ := strconv.Atoi(word)
			nodes = append(nodes, node)
		}
		return s.change(ask(words[0], nodes...))
	case "join": // DATACENTER ZONE NODE
		m := kit.Member(node)
		m.Datacenter, m.Zone = words[1], words[2]
		return WithMember(d, m, 1)
	case "recover": // with nodes 1 and 2
		return s.recover()
	case "begin":
		return d.BeginQueued(s.alive)
	case "finish":
		s.d = carried(s.t, d, "")
	case "flip":
		s.d = carried(s.t, d, ring.Flipped)
	case "drain":
		return s.drain(out)
	case "abort":
		next, aborted, err := d.AbortPending()
		fmt.Fprintf(out, "aborts %q, a change in progress: %v\n", aborted.Kind, aborted.Change != 0)
		for _, c := range aborted.ReplicationChanges() {
			fmt.Fprintf(out, "  %s\n", c)
		}
		return next, err
	default:
		s.t.Fatalf("unknown step %q", words)
	}
	return s.d.Clone(), nil
}

// change does what catalog.Catalog.Change does.
func (s *queueStory) change(r *client.ChangeRequest) (Document, error) {
	switch next, err := s.d.Clone().MakeWay(r, s.alive); {
	case err == nil:
		s.agree(next)
	case !errors.Is(err, ErrUnchanged):
		return next, err
	}
	return s.d.Begin(r, s.alive)
}

func (s *queueStory) recover() (Document, error) {
	survivors := []ring.NodeID{kit.Node(1), kit.Node(2)}
	next, err := s.d.Recovered(Recovery{By: survivors[0], Survivors: survivors}, func(ring.NodeID) bool { return false })
	if err != nil {
		return next, err
	}
	s.d = next // a recovery is adopted without votes
	s.d.Version = s.d.Version.Next()
	return s.d.Clone(), nil
}

// drain makes all steps that are due, and lists them.
func (s *queueStory) drain(out *strings.Builder) (Document, error) {
	for s.d.Layout.Change != nil || s.d.QueueDue(s.alive) {
		for _, k := range s.d.Schema.Keyspaces {
			if k.Replication.Next != nil {
				fmt.Fprintf(out, "step: %s to %s\n", k.Name, Shown(*k.Replication.Next))
			}
		}
		s.d = carried(s.t, s.d, "")
		if next, err := s.d.Clone().BeginQueued(s.alive); err == nil {
			s.agree(next)
		}
	}
	return s.d.Clone(), nil
}

func (s *queueStory) print(out *strings.Builder) {
	if c := s.d.Layout.Change; c != nil {
		fmt.Fprintf(out, "in progress: %s, %s\n", c.Kind, c.Phase)
	}
	changes := s.d.ReplicationChanges(s.alive)
	for _, c := range changes {
		fmt.Fprintln(out, c)
	}
	settled := map[string]client.Replication{}
	for _, k := range s.d.Schema.Keyspaces[1:] {
		settled[k.Name] = Shown(k.Replication)
	}
	for _, c := range changes {
		delete(settled, c.Keyspace)
	}
	for _, name := range slices.Sorted(maps.Keys(settled)) {
		fmt.Fprintf(out, "keyspace %s has %s\n", name, settled[name])
	}
}

// shorten writes nodes by their numbers.
func (s *queueStory) shorten(text string) string {
	for i := 1; i < 20; i++ {
		text = strings.ReplaceAll(text, kit.Node(i).String(), strconv.Itoa(i))
	}
	return text
}
