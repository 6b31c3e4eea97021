package groupstore

import (
	"slices"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/client"
)

func TestWhichGroupsAreCounted(t *testing.T) {
	now := time.Now()
	behind := situation{behind: true}
	working := situation{behind: true, working: true}
	m := &Monitor{Store: &Store{}}
	var before, groups []monitored
	add := func(name string, was, is situation, countedAgo, took time.Duration) {
		before = append(before, monitored{Group: client.Group{Name: name}, situation: was})
		groups = append(groups, monitored{Group: client.Group{Name: name}, situation: is})
		if countedAgo > 0 {
			m.Store.counts.put(name, count{of: was, ended: now.Add(-countedAgo), took: took})
		}
	}
	add("healthy", situation{working: true}, situation{working: true}, 0, 0)
	add("just behind", situation{working: true}, working, 0, 0)
	add("cheap", behind, behind, time.Minute, time.Millisecond)
	add("costly", behind, behind, time.Minute, time.Second)
	add("costly long ago", behind, behind, countPauseMax, time.Second)
	add("progressing", working, situation{behind: true, working: true, lastMove: now}, time.Minute, time.Second)
	add("stopped", working, situation{behind: true, lastMove: now}, time.Minute, time.Second)
	add("sought", behind, situation{behind: true, lastSeek: now}, time.Minute, time.Second)
	add("still behind", working, working, 0, 0)
	m.last.Store(&before)

	due, _ := m.due(groups)
	var got []string
	for _, g := range due {
		got = append(got, g.Name)
	}
	if want := []string{"stopped", "sought", "still behind", "costly long ago", "cheap"}; !slices.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
}
