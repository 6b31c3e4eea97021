//go:build linux

package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/model/schema"
)

// This file has what TestUpgradeFromRelease adds for releases from 0.4 on: a consumer group with
// cursors, retention rules and a user's write rate limit. Each is read back, and must still work.

// storedPolicies is what the release was given, and what became of that.
type storedPolicies struct {
	Positions []client.GroupPosition // as the last worker of the group has left them
	Backlog   map[string]bool        // the ids of the events after those positions
	Rules     []client.RetentionRule
	Expired   []client.Event // that a rule must delete
	Retained  []client.Event // that no rule may delete
}

func (r *releaseCluster) releaseHasPolicies() bool {
	return r.level() >= release04
}

func (r *releaseCluster) storePolicies() {
	r.policies = &storedPolicies{}
	r.appendAroundCutoff()
	r.secrets["limited"] = r.changeAccess("user", "add", "limited", "--append", "limited/*").Secret
	r.runRelease("user", "limit", "limited", "--write-rate", fmt.Sprint(limitedRate), "--data-dir", r.nodes[0].dir)

	c := connect(r.t, 11, r.nodes[0])
	r.appendBacklog(c)
	createGroup(r.t, c, "g", client.GroupConfig{Prefix: "orders/", Parts: 4, From: "start", LeaseSeconds: 15})
	r.consumeBacklog("the release runs", r.nodes[0])

	await(r.t, upgradePatience, "the cutoff of the retention rule", func() bool {
		r.policies.Rules = r.retentionRules(r.nodes[0])
		return len(r.policies.Rules) == 2 && !r.policies.Rules[0].Cutoff.IsZero()
	})
}

// checkPolicies checks through one node.
func (r *releaseCluster) checkPolicies(while string, n *node) {
	if r.policies == nil {
		return
	}
	where := while + ", through " + n.host
	r.checkRules(where, n)
	r.checkLimit(where, n)
	r.checkCursors(where, n)
	r.consumeBacklog(where, n)
}

// appendBacklog appends events to enough streams that each part of the group gets some.
func (r *releaseCluster) appendBacklog(c *client.Client) {
	r.policies.Backlog = map[string]bool{}
	for i := range 32 {
		ev := client.Event{ID: c.NewID(r.now()).String(), Data: json.RawMessage("1")}
		_, err := c.Append(r.t.Context(), fmt.Sprint("orders/", i), ev, "all")
		r.must(err)
		r.policies.Backlog[ev.ID] = true
	}
}

func (r *releaseCluster) checkCursors(where string, n *node) {
	g, err := connect(r.t, 12, n).Group(r.t.Context(), "g")
	r.must(err)
	sameCursor := func(a, b client.GroupPosition) bool { return a.After == b.After && a.Complete.Equal(b.Complete) }
	if g.Prefix != "orders/" || g.LeaseSeconds != 15 || !slices.EqualFunc(g.Positions, r.policies.Positions, sameCursor) {
		r.t.Errorf("%s: the group is %+v, want the positions %+v", where, g, r.policies.Positions)
	}
}

// consumeBacklog runs workers, which must get the backlog and nothing else: a cursor that went back
// repeats earlier events, and a cursor that went ahead skips the backlog. It leaves a new backlog.
//
// This tree's worker stops after a few small batches, and the release's worker takes over. So each
// meets the cursors of the other, also within a backlog.
func (r *releaseCluster) consumeBacklog(where string, n *node) {
	c := connect(r.t, 13, n)
	got := map[string]bool{}
	if n.program != r.release || r.level() >= schema.OldestFeatureLevel { // it refuses older nodes
		r.consumePart(where, c, got)
	}

	old := &node{t: r.t, host: "the release's worker", program: r.release, args: []string{"group", "consume", "g", "--http", n.url()}}
	if r.isThawed() || r.level() >= release08 { // it refuses to print into a pipe
		old.args = append(old.args, "--", "cat")
	}
	old.env = []string{"DUNLIN_USER=" + n.login.User, "DUNLIN_PASSWORD=" + n.login.Password}
	old.start()
	r.awaitCommitted(c, "g")
	stopWorker(old)
	for line := range strings.Lines(old.log.String()) {
		var ev client.Event
		if json.Unmarshal([]byte(line), &ev) == nil { // the other lines are its log
			got[ev.ID] = true
		}
	}
	if !maps.Equal(got, r.policies.Backlog) {
		r.t.Errorf("%s: the group delivers %d events, want exactly the %d after its cursors:\n got %v\nwant %v",
			where, len(got), len(r.policies.Backlog), got, r.policies.Backlog)
	}
	g, err := c.Group(r.t.Context(), "g")
	r.must(err)
	r.policies.Positions = g.Positions
	r.appendBacklog(c)
}

// awaitCommitted is awaitCommittedBy on the nodes' clock.
func (r *releaseCluster) awaitCommitted(c *client.Client, group string) {
	r.t.Helper()
	now := r.now()
	await(r.t, groupPatience, "the group "+group+" to catch up", func() bool {
		g, err := c.Group(r.t.Context(), group)
		return err == nil && g.Complete.After(now)
	})
}

// consumePart runs this tree's worker for a few small batches, and adds their events to got.
func (r *releaseCluster) consumePart(where string, c *client.Client, got map[string]bool) {
	ctx, stop := context.WithTimeout(r.t.Context(), upgradePatience)
	defer stop()
	r.must(c.Consume(ctx, "g", client.ConsumeOptions{Serial: true, BatchSize: 2}, func(_ context.Context, b client.Batch) error {
		for _, ev := range b.Events {
			got[ev.ID] = true
		}
		if len(got) >= 6 {
			stop()
		}
		return nil
	}))
	if len(got) < 6 || len(got) == len(r.policies.Backlog) {
		r.t.Errorf("%s: this tree's worker has handled %d events, want a part of the backlog", where, len(got))
	}
}

// setRules sets a rule with an exception.
func (r *releaseCluster) setRules() {
	r.runRelease("stream", "retention", "set", "debug/payments/*", "none", "--data-dir", r.nodes[0].dir)
	r.runRelease("stream", "retention", "set", "debug/*", "3d", "--data-dir", r.nodes[0].dir)
}

// appendAroundCutoff appends an event that the rule deletes, a later one, and one under the exception.
func (r *releaseCluster) appendAroundCutoff() {
	if r.policies == nil {
		return
	}
	c := connect(r.t, 14, r.nodes[0])
	appendAged := func(stream string, days int) client.Event {
		ev := client.Event{Stream: stream, ID: c.NewID(time.Now().AddDate(0, 0, -days)).String(), Data: json.RawMessage("1")}
		_, err := c.Append(r.t.Context(), stream, ev, "all")
		r.must(err)
		return ev
	}
	// A new stream, because an earlier tombstone may be recent enough to cover the event.
	stream := fmt.Sprint("debug/", len(r.policies.Expired))
	r.policies.Expired = append(r.policies.Expired, appendAged(stream, 6))
	r.policies.Retained = append(r.policies.Retained, appendAged(stream, 2), appendAged("debug/payments/0", 6))
}

func (r *releaseCluster) retentionRules(n *node) []client.RetentionRule {
	var listed client.StreamRetention
	r.must(json.Unmarshal([]byte(r.runRelease("stream", "retention", "list", "--data-dir", n.dir, "-o", "json")), &listed))
	return listed.Rules
}

func (r *releaseCluster) checkRules(where string, n *node) {
	got := r.retentionRules(n)
	same := func(is, was client.RetentionRule) bool {
		advanced := is.Cutoff.Sub(was.Cutoff) // by a day, if the test runs over midnight
		is.Cutoff, is.MembersPending = was.Cutoff, was.MembersPending
		return is == was && (advanced == 0 || advanced == 24*time.Hour)
	}
	if !slices.EqualFunc(got, r.policies.Rules, same) {
		r.t.Errorf("%s: the retention rules are %+v, want %+v", where, got, r.policies.Rules)
	}
}

// awaitRetention wants the rule to delete the expired events, and only those. A node applies the
// rules after each start, so the events of an appendAroundCutoff before a restart of all nodes go soon.
func (r *releaseCluster) awaitRetention() {
	if r.policies == nil {
		return
	}
	c := connect(r.t, 15, r.nodes...)
	status := func(ev client.Event) int {
		_, err := c.Event(r.t.Context(), ev.Stream, ev.ID, "all")
		return httpStatus(err)
	}
	for _, ev := range r.policies.Expired {
		await(r.t, upgradePatience, "the rule to delete the old event of "+ev.Stream, func() bool { return status(ev) == http.StatusNotFound })
	}
	for _, ev := range r.policies.Retained {
		if got := status(ev); got != http.StatusOK {
			r.t.Errorf("the event %s of %s, which no rule covers: %d, want 200", ev.ID, ev.Stream, got)
		}
	}
}

// limitedRate is the bytes per second that the user "limited" may write through a node.
const limitedRate = 1000

// checkLimit writes an event that takes minutes to pay for, so the user's next write must be refused.
// The first write is refused too, if an earlier check has left that debt at the node.
func (r *releaseCluster) checkLimit(where string, n *node) {
	var users []client.User
	r.must(json.Unmarshal([]byte(r.runRelease("user", "list", "--data-dir", n.dir, "-o", "json")), &users))
	if !slices.ContainsFunc(users, func(u client.User) bool { return u.Name == "limited" && u.WriteRate == limitedRate }) {
		r.t.Errorf("%s: no user is limited to %d bytes per second: %+v", where, limitedRate, users)
	}
	event := fmt.Sprintf(`{"stream":"limited/0","data":"%0*d"}`, 200*limitedRate, 0)
	post := func() int {
		// The Go client would wait and retry.
		request, err := http.NewRequestWithContext(r.t.Context(), http.MethodPost, n.url()+"/v1/events", strings.NewReader(event))
		r.must(err)
		request.SetBasicAuth("limited", r.secrets["limited"])
		request.Header.Set("Content-Type", "application/x-ndjson")
		request.Close = true
		response, err := http.DefaultClient.Do(request)
		r.must(err)
		r.must(response.Body.Close())
		return response.StatusCode
	}
	if first, second := post(), post(); second != http.StatusTooManyRequests {
		r.t.Errorf("%s: two writes far over the user's limit get %d and %d, want 429 for the second", where, first, second)
	}
}
