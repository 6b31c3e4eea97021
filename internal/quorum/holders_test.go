package quorum

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring"
)

// TestHolders lists all pairs that chance gives node 1. A member is its zone, with ' in another
// datacenter, and with ! if it is dead.
func TestHolders(t *testing.T) {
	for cluster, want := range map[string]string{
		"a":              "1",
		"a a":            "2",
		"a a a a":        "23 24 34",
		"a a b b c c":    "35 36 45 46",
		"a a b b c! c!":  "34",
		"a a b b! c! c!": "23",
		"a b c!":         "2",
		"a b! c!":        "unavailable",
		"a a a b' b' b'": "23",
		"a b' b'":        "1",
	} {
		words := strings.Fields(cluster)
		members := kit.Members(len(words))
		for i, word := range words {
			if members[i].Zone = word[:1]; strings.Contains(word, "'") {
				members[i].Datacenter = "dc2"
			}
		}
		r, pairs := kit.Cluster(t, members, 1).View().Ring, map[string]bool{}
		for chance := range uint64(100) {
			holders, err := Holders(r, kit.Node(1), One, func(id ring.NodeID) bool { return !strings.Contains(words[id[0]-1], "!") }, chance)
			var pair []string
			for _, id := range holders[:min(len(holders), BatchHolders)] {
				pair = append(pair, fmt.Sprint(id[0]))
			}
			if slices.Sort(pair); err != nil {
				pair = []string{"unavailable"}
			}
			pairs[strings.Join(pair, "")] = true
		}
		if got := strings.Join(slices.Sorted(maps.Keys(pairs)), " "); got != want {
			t.Errorf("%s: %s, want %s", cluster, got, want)
		}
	}
}
