package antientropy

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/datadriven"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/test/kit"
)

// TestStories runs testdata/sessions: what two nodes say to each other until a range is equal.
//
//	write 0 1       what the nodes get: partition, row and value, or "partition deleted"
//	unreadable 0    the same, of rows that cannot be decoded
//	session 0 1     node 0 makes the range of p equal to node 1's
//	rows            what each node shows then
func TestStories(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s *story
		datadriven.RunTest(t, "testdata/sessions", func(t *testing.T, d *datadriven.TestData) string {
			if d.Cmd == "begin" {
				s = &story{cluster: newCluster(t, 3, nil)}
				s.intercept = func(from, to int, kind string, _ []byte) error {
					s.said = append(s.said, fmt.Sprintf("%d asks %d: %s", from, to, strings.TrimPrefix(kind, "antientropy.")))
					return nil
				}
				return ""
			}
			return s.run(t, d)
		})
	})
}

type story struct {
	*cluster
	said []string
}

func (s *story) run(t *testing.T, d *datadriven.TestData) string {
	var nodes []*node
	for _, arg := range d.CmdArgs {
		i, err := strconv.Atoi(arg.Key)
		if err != nil {
			d.Fatalf(t, "%v", err)
		}
		nodes = append(nodes, s.nodes[i])
	}
	switch d.Cmd {
	case "write", "unreadable":
		for line := range strings.Lines(d.Input) {
			words := strings.Fields(line)
			for _, n := range nodes {
				n.apply(t, s.entry(t, words, d.Cmd == "unreadable"))
			}
		}
	case "session":
		s.said = nil
		n, p := nodes[0], &peer{id: nodes[1].id}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		of := shared{n.view.Ring.PlacementName(0), rangeOf("p")}
		end := "equal"
		if err := n.ae.converge(ctx, n.view, task{peer: p, of: of, urgent: true}); err != nil {
			end = "not equal: " + reasonOf(err)
		}
		return strings.Join(append(s.said, end), "\n") + "\n"
	case "rows":
		var all strings.Builder
		for _, n := range s.nodes {
			fmt.Fprintf(&all, "%d:%s\n", n.number, n.values(t))
		}
		return all.String()
	}
	return ""
}

// values lists what a node shows of p, in the order of its rows.
func (n *node) values(t *testing.T) (all string) {
	stored, visible := n.stored(t, rangeOf("p")), n.visible(t, rangeOf("p"))
	for _, key := range slices.Sorted(maps.Keys(visible)) {
		var r record.Row
		if err := record.DecodeRow(stored[key], &r); err != nil {
			t.Fatal(err)
		}
		all += " " + string(r.Cells[0].Value)
	}
	return all
}

// entry is a row or a deletion, the later the longer its value.
func (s *story) entry(t *testing.T, words []string, unreadable bool) []byte {
	if words[1] == "deleted" {
		return kit.Rows.HeadEntry(words[0], record.Head{Deletion: record.Deletion{Timestamp: 5, Seconds: time.Now().Unix()}})
	}
	number, err := strconv.Atoi(words[1])
	if err != nil {
		t.Fatal(err)
	}
	if unreadable {
		return record.AppendEntry(nil, kit.Rows.Key(words[0], number), []byte{77, 77})
	}
	return kit.Rows.Entry(words[0], number, int64(len(words[2])), words[2])
}
