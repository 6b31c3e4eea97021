package doctor

import (
	"slices"
	"strconv"
	"testing"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring"
)

// TestLostNodeGetsFixesThatWork: a fix is offered exactly when the cluster would carry it out.
func TestLostNodeGetsFixesThatWork(t *testing.T) {
	const (
		replace = "dunlin node replace 03000000 --node 10.0.0.1:7483"
		remove  = "dunlin node remove 03000000 04000000 --node 10.0.0.1:7483"
	)
	change := func(kind string, phase ring.Phase) *Change {
		return &Change{ChangeProgress: client.ChangeProgress{Kind: kind, Phase: string(phase)}}
	}
	for _, c := range []struct {
		name   string
		down   []int
		change *Change
		want   []string
	}{
		{"a step of replication gives way", []int{3}, change(client.KindReplication, ring.Streaming), []string{replace}},
		{"not after its cutover", []int{3}, change(client.KindReplication, ring.Flipped), nil},
		{"no other change gives way", []int{3}, change(client.KindDecommission, ring.Streaming), nil},
		{"two nodes are removed together", []int{3, 4}, nil, []string{replace, remove}},
	} {
		s := healthy(kit.Cluster(t, kit.Members(5), 3))
		s.Change = c.change
		for _, node := range c.down {
			fact{t, []string{"down", strconv.Itoa(node)}}.applyToNode(s)
		}
		findings := Diagnose(s, Options{LoggedIn: true}).Findings
		first := slices.IndexFunc(findings, func(f client.Finding) bool { return f.Check == "node-down" })
		var got []string
		for _, fix := range findings[first].Fixes {
			got = append(got, fix.Command)
		}
		if want := append([]string{StartCommand}, c.want...); !slices.Equal(got, want) {
			t.Errorf("%s: the fixes are %q, want %q", c.name, got, want)
		}
	}
}
