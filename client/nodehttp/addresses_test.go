package nodehttp

import (
	"strings"
	"testing"
	"time"
)

func TestOrderOfAddresses(t *testing.T) {
	var q addressQueue
	now := time.Now()
	for _, step := range []struct {
		name, fails string
		wait        time.Duration
		found, want string
	}{
		{name: "the resolver's order at first", found: "a b", want: "a b"},
		{name: "no lookup while all is well", wait: 29 * time.Second, found: "x", want: "a b"},
		{name: "a working address stays first", wait: time.Second, found: "c b a", want: "a b c"},
		{name: "at most one lookup a second", fails: "a", found: "x", want: "b c a"},
		{name: "a late failure moves no other address", fails: "a", want: "b c a"},
		{name: "a new address is first after a failure", wait: time.Second, found: "a b d", want: "d b a"},
		{name: "a removed address does not return", fails: "c", want: "d b a"},
		{name: "a failed lookup keeps the addresses", fails: "d", wait: time.Second, want: "b a d"},
		{name: "a removed address is left although it works", wait: time.Minute, found: "e", want: "e"},
	} {
		q.fail(step.fails)
		now = now.Add(step.wait)
		order, stale := q.get(now)
		if stale {
			order = q.update(strings.Fields(step.found))
		}
		if got := strings.Join(order, " "); got != step.want {
			t.Fatalf("%s: got %q, want %q", step.name, got, step.want)
		}
	}
}
