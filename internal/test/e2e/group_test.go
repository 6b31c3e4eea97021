//go:build linux

package e2e

import (
	"fmt"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/client"
)

const groupPatience = 3 * time.Minute

// createGroup repeats the request until the cluster has reached its feature level.
func createGroup(t *testing.T, c *client.Client, name string, config client.GroupConfig) {
	t.Helper()
	await(t, readyDeadline, "the group to be created", func() bool {
		_, _, err := c.CreateGroup(t.Context(), name, config)
		return err == nil
	})
}

// exportGroupMetrics gives a cluster a group, without which the nodes have no series about groups.
func exportGroupMetrics(t *testing.T, nodes ...*node) {
	t.Helper()
	createGroup(t, connect(t, 1, nodes...), "watched", client.GroupConfig{})
	for _, n := range nodes {
		await(t, groupPatience, "the metrics of a group", func() bool {
			_, page := get(n.admin() + "/metrics")
			return strings.Contains(page, `dunlin_group_unowned_parts{consumer_group="watched"} 8`)
		})
	}
}

// startWorker runs a program with the harness of a node's process.
func startWorker(t *testing.T, program string, args ...string) *node {
	return startWorkerWith(t, nil, program, args...)
}

// startWorkerWith is startWorker with further environment variables.
func startWorkerWith(t *testing.T, env []string, program string, args ...string) *node {
	w := &node{t: t, host: "a worker", program: program, args: args, env: env}
	w.start()
	t.Cleanup(func() {
		if log := w.log.String(); t.Failed() {
			t.Logf("%q:\n%s", args, log[max(0, len(log)-1500):])
		}
	})
	return w
}

func stopWorker(w *node) {
	w.t.Helper()
	w.signal(syscall.SIGTERM)
	w.awaitEnd(groupPatience)
	if !w.cmd.ProcessState.Success() {
		w.t.Errorf("%q: %v", w.args, w.cmd.ProcessState)
	}
}

// awaitOwners waits until so many workers own all parts of the group "g".
func awaitOwners(t *testing.T, c *client.Client, count int) {
	t.Helper()
	awaitOwnersOf(t, c, "g", count)
}

func awaitOwnersOf(t *testing.T, c *client.Client, group string, count int) {
	t.Helper()
	await(t, groupPatience, fmt.Sprint(count, " workers to own all parts"), func() bool {
		g, err := c.Group(t.Context(), group)
		owners := map[string]bool{}
		for _, p := range g.Positions {
			owners[p.Worker] = true
		}
		return err == nil && g.UnownedParts == 0 && len(owners) == count
	})
}

// awaitCommitted waits until the cursors of the group "g" have passed all that was written so far.
func awaitCommitted(t *testing.T, c *client.Client) {
	t.Helper()
	awaitCommittedBy(t, c, "g")
}

func awaitCommittedBy(t *testing.T, c *client.Client, group string) {
	t.Helper()
	now := time.Now()
	await(t, groupPatience, "the group to catch up", func() bool {
		g, err := c.Group(t.Context(), group)
		return err == nil && g.Complete.After(now)
	})
}

// TestGroupCommands uses the commands as two teams of a protected cluster do.
func TestGroupCommands(t *testing.T) {
	if testing.Short() {
		t.Skip("long: make test-all runs it")
	}
	parallel(t)
	audit := filepath.Join(t.TempDir(), "audit")
	n := newCluster(t, 1, "--log-audit-file", audit)[0]
	n.start()
	n.awaitReady()
	c := connect(t, 1, n)
	createGroup(t, c, "earlier", client.GroupConfig{Prefix: "orders/"})
	for _, stream := range []string{"orders/1", "payroll/1"} {
		if _, err := c.Append(t.Context(), stream, client.Event{Data: []byte(`"$(paid)"`)}, ""); err != nil {
			t.Fatal(err)
		}
	}
	secrets := map[string]string{}
	for user, scope := range map[string]string{"owner": "orders/*", "biller": "orders/*", "reader": "orders/*", "outsider": "payroll/*"} {
		secrets[user] = addUser(t, n, user, "--read", scope)
	}
	secrets["writer"] = addUser(t, n, "writer", "--append", "orders/*")
	ca := protect(t, []*node{n})
	envOf := func(user string) []string { return append(loginEnv(ca, user, secrets[user]), "DUNLIN_NODE="+n.host) }
	secrets[n.login.User] = n.login.Password
	as := func(user, command string, wantCode int, want string) {
		t.Helper()
		code, out := cliWith(t, envOf(user), strings.Fields("group "+command)...)
		t.Logf("%s$ dunlin group %s\n%s", user, command, out)
		if code != wantCode || !strings.Contains(out, want) {
			t.Errorf("exit code %d, want %d with %q", code, wantCode, want)
		}
	}
	const create = "create g orders/* --parts 2 --from start --user biller --user outsider"
	as("owner", "create g orders/", 2, "end it with a star")
	as("outsider", create, 1, "--read 'orders/*'")
	as("owner", create, 0, "(none)")
	as("owner", create, 0, "already exists")
	for _, command := range []string{create, "show g", "consume g --at-most-once", "drop g", "show earlier"} {
		as("reader", command, 1, "may not use this consumer group")
	}
	as("reader", "list", 0, "no consumer group")
	as("outsider", "create g payroll/*", 1, "is taken")
	as("owner", "set g --user biller --user biler --user reader --user writer", 0, `Warning: there is no user or role "biler"`)
	as("reader", "show g", 0, "Waiting events")
	as("reader", "set g --lease 1m", 1, "but not change it")
	as("writer", "consume g --at-most-once", 1, "--read 'orders/*'")
	as("writer", "show earlier", 1, "--read 'PREFIX*'")
	as(n.login.User, "set g --no-users --lease 15s", 0, "lease 15s")
	as("owner", create, 1, "dunlin group set")
	as("owner", "set g --user biller --user outsider", 0, "for owner, biller, outsider")
	as("owner", "create odd orders/*/1*", 0, "no wildcard")
	as("owner", "create typo orders/* --user biler", 0, "no user or role")
	for i := range 32 {
		as("reader", fmt.Sprintf("create r%d orders/* --parts 1", i), 0, "")
	}
	as("reader", "create more orders/*", 1, "the limit for a user")
	as("reader", "create r0 orders/* --parts 1", 0, "already exists")
	as("owner", "create more orders/*", 0, "")
	as("outsider", "consume g --at-most-once", 1, "--read 'orders/*'")
	as(n.login.User, "list", 0, "earlier")
	as("biller", "consume g --exec=", 2, "--exec is empty")
	as("biller", "consume g --exec ./missing.sh", 1, "cannot run")

	env := append(envOf("biller"), "TRIED="+filepath.Join(t.TempDir(), "tried"))
	w := startWorkerWith(t, env, binary, "group", "consume", "g", "--exec", `(mkdir "$TRIED" 2>/dev/null && cat >/dev/null && exit 3; cat) | cat`)
	printed := func(times int) func() bool {
		return func() bool { return strings.Count(w.log.String(), `"$(paid)"`) >= times }
	}
	await(t, groupPatience, "the batch to be repeated", printed(1))
	as("owner", "seek g 1h", 0, "Position before")
	await(t, groupPatience, "the worker to follow the seek", printed(2))
	as("owner", "drop g", 0, "--from")
	w.awaitEnd(groupPatience)
	log := w.log.String()
	if !strings.Contains(log, "exit status 3") || !strings.Contains(log, "there is no consumer group") || strings.Contains(log, "payroll") {
		t.Error("the worker has not reported the failed batch and the drop, or has read another prefix")
	}
	for _, line := range []string{"create group", `did="set group" on="g lease 15s users []" ok=true`, "seek group", "drop group", "use group"} {
		if !strings.Contains(contents(audit), line) {
			t.Errorf("the audit log lacks %q:\n%s", line, contents(audit))
		}
	}
}
