//go:build linux

package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/frontend/admin"
	"github.com/dunlindb/dunlin/internal/test/loopback"
)

// TestMistakesDeleteNothing makes each ordinary mistake with each of the deleters, and looks at the data
// afterwards. The deliberate spelling follows, which shows that the look would have seen a loss.
func TestMistakesDeleteNothing(t *testing.T) {
	parallelFirst(t)
	newShell(startUpgraded(t, 1)[0]).makeMistakes(t, oneNode, (*shellUser).readData)
}

// TestMistakesCostNoMember is TestMistakesDeleteNothing for the deleters that need a cluster.
func TestMistakesCostNoMember(t *testing.T) {
	if testing.Short() {
		t.Skip("it waits for nodes to be declared dead")
	}
	parallelFirst(t)
	nodes := newCluster(t, 5)
	nodes[4].args = append(nodes[4].args, "--datacenter", "dc2")
	o := operator{startAll(nodes)[0]}
	u := newShell(o.n)
	o.n.runCQL("CREATE KEYSPACE both WITH replication = {'class': 'NetworkTopologyStrategy', 'datacenter1': 1, 'dc2': 1}")
	o.does(0, "", "layout status --watch")
	u.makeMistakes(t, twoDatacenters, (*shellUser).readLayout)

	status, _ := statusOf(nodes[3])
	u.vars["DEAD"] = status.Node
	nodes[3].kill()
	o.awaits("Nothing was changed (--dry-run)", "node remove "+status.Node+" --accept-data-loss --dry-run")
	u.makeMistakes(t, oneNodeDead, (*shellUser).readLayout)

	for _, n := range []*node{nodes[1], nodes[2], nodes[4]} {
		n.kill()
	}
	o.awaits("Nothing was changed (--dry-run)", "recover --dry-run --cluster dunlin --reason fire --survivor "+u.vars["SELF"])
	u.makeMistakes(t, majorityDead, (*shellUser).readLayout)
}

// shellUser types commands into sh, and sends requests.
type shellUser struct {
	t       *testing.T
	n       *node
	dir     string
	cluster string // its id
	vars    map[string]string
}

func newShell(n *node) *shellUser {
	status, _ := statusOf(n)
	tomorrow := time.Now().UTC().Add(20 * time.Hour).Format("Jan 2 15:04:05")
	return &shellUser{t: n.t, n: n, dir: n.t.TempDir(), cluster: status.ClusterID, vars: map[string]string{
		"PATH": filepath.Dir(binary) + ":" + os.Getenv("PATH"), "DUNLIN_NODE": n.host, "DUNLIN_DATA_DIR": n.dir,
		"HTTP": n.url(), "ADMIN": n.admin(), "SELF": status.Node, "SPARE": loopback.Host(n.t),
		"EVENT": "2cdf7600-1f6b-11f1-be23-e8160039594a", "TOMORROW_TEXT": tomorrow, "TOMORROW": url.QueryEscape(tomorrow),
	}}
}

func (u *shellUser) makeMistakes(t *testing.T, at stage, look func(*shellUser) string) {
	for _, d := range deleters {
		if d.stage != at {
			continue
		}
		t.Run(d.name, func(t *testing.T) {
			user, n := *u, *u.n
			user.t, user.n, n.t = t, &n, t
			user.try(d, look)
		})
	}
}

func (u *shellUser) try(d deleter, look func(*shellUser) string) {
	u.must(d.prepare)
	before := look(u)
	for line, refusal := range d.mistakes {
		u.isRefused(line, nil, refusal)
	}
	deliberate := d.meant
	switch {
	case isRequest(d.meant):
		u.mistakeRequest(d.meant)
	case d.name != "cql": // its statements are the user's program, as with any driver
		u.mistakeCommand(d)
		deliberate += " --yes"
	}
	if after := look(u); after != before {
		u.t.Fatalf("a mistake has changed the data from\n%s\nto\n%s", before, after)
	}
	if d.once {
		return
	}
	if ok, said := u.do(deliberate, nil); !ok {
		u.t.Fatalf("%s fails: %s", deliberate, said)
	}
	if look(u) == before {
		u.t.Fatalf("%s has changed nothing that this test looks at:\n%s", deliberate, before)
	}
}

// mistakeCommand makes the mistakes that every deleting command must survive.
func (u *shellUser) mistakeCommand(d deleter) {
	target := u.cluster
	if d.name == "dev" {
		target = u.dir
	}
	if said := u.must(d.meant + " --dry-run --yes"); !strings.Contains(said, target) {
		u.t.Errorf("the dry run does not name %s:\n%s", target, said)
	}
	for _, redirection := range []string{"", " 2>&1 | tee log", " >log 2>&1"} {
		if shown := u.sayNo(d.meant + redirection); !strings.Contains(shown, "[y/N]") || !strings.Contains(shown, target) {
			u.t.Errorf("%s%s does not ask, or does not name %s:\n%s", d.meant, redirection, target, shown)
		}
	}
	help := u.must("dunlin " + d.name + " --help")
	for _, flag := range []string{"--node", "--admin", "--http", "--data-dir", "--endpoint", "--base"} {
		if strings.Contains(help, "      "+flag+" ") && !strings.Contains(d.meant, flag) {
			u.isRefused(d.meant+" --yes "+flag+` "$UNSET"`, nil, flag+" is empty")
			u.isRefused(d.meant+" --yes "+flag+" $UNSET --dry-run", nil, flag+" has no value")
		}
	}
	u.isRefused(d.meant+" --yes --dryrun", nil, "unknown flag")
}

// mistakeRequest makes the mistakes that every deleting route must survive.
func (u *shellUser) mistakeRequest(meant string) {
	method, rest, _ := strings.Cut(meant, " ")
	address, body, _ := strings.Cut(rest, " ")
	separator := "?"
	if strings.Contains(address, "?") {
		separator = "&"
	}
	u.isRefused(method+" "+address+separator+"dry_run=true "+body, nil, "")
	u.isRefused(meant, http.Header{"Content-Range": {"bytes 6-10/11"}}, "Content-Range")
	switch {
	case body == "":
		u.isRefused(meant+` {"dryrun":true}`, nil, "")
	case body[0] == '{':
		u.isRefused(method+" "+address+` {"dryrun":true,`+body[1:], nil, "")
	}
}

func isRequest(line string) bool {
	method, _, _ := strings.Cut(line, " ")
	return slices.Contains([]string{http.MethodPost, http.MethodPut, http.MethodDelete}, method)
}

func (u *shellUser) isRefused(line string, header http.Header, refusal string) {
	u.t.Helper()
	if ok, said := u.do(line, header); ok || !strings.Contains(said, refusal) {
		u.t.Errorf("%s %v is not refused with %q:\n%s", line, header, refusal, said)
	}
}

func (u *shellUser) must(line string) string {
	u.t.Helper()
	ok, said := u.do(line, nil)
	if !ok {
		u.t.Fatalf("%s fails:\n%s", line, said)
	}
	return said
}

// do runs a script without a terminal, or sends a request.
func (u *shellUser) do(line string, header http.Header) (ok bool, said string) {
	if isRequest(line) {
		return u.send(line, header)
	}
	out, err := u.shell(line).CombinedOutput()
	return err == nil, string(out)
}

func (u *shellUser) shell(script string) *exec.Cmd {
	ctx, cancel := context.WithTimeout(u.t.Context(), 3*time.Minute)
	u.t.Cleanup(cancel)
	cmd := exec.CommandContext(ctx, "sh", "-ec", script)
	cmd.Dir = u.dir
	cmd.WaitDelay = time.Second
	for name, value := range u.vars {
		cmd.Env = append(cmd.Env, name+"="+value)
	}
	return cmd
}

// sayNo runs a line at a terminal whose user answers n, and returns the screen.
func (u *shellUser) sayNo(line string) string {
	keyboard, tty := openTerminal(u.t)
	defer keyboard.Close()
	if _, err := keyboard.WriteString("n\n"); err != nil {
		u.t.Fatal(err)
	}
	cmd := u.shell(line)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = tty, tty, tty
	err := cmd.Start()
	_ = tty.Close() // the shell has its own descriptors
	if err != nil {
		u.t.Fatal(err)
	}
	screen, _ := io.ReadAll(keyboard) // the read fails once the command has ended
	_ = cmd.Wait()                    // behind a pipe, the exit code is that of tee
	return string(screen)
}

func (u *shellUser) send(line string, header http.Header) (ok bool, said string) {
	method, rest, _ := strings.Cut(os.Expand(line, u.lookUp), " ")
	address, body, _ := strings.Cut(rest, " ")
	request, err := http.NewRequestWithContext(u.t.Context(), method, address, strings.NewReader(body))
	if err != nil {
		u.t.Fatal(err)
	}
	maps.Copy(request.Header, header)
	request.Header.Set("Content-Type", "application/json")
	if strings.HasPrefix(address, u.n.admin()) && !strings.Contains(address, "/v1/cql") {
		request.Header.Set("Authorization", "Bearer "+strings.TrimSpace(contents(filepath.Join(u.n.dir, client.KeyFile))))
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		u.t.Fatal(err)
	}
	defer response.Body.Close()
	text, _ := io.ReadAll(response.Body) // a part of a refusal fails the comparison
	if response.StatusCode >= http.StatusInternalServerError {
		u.t.Errorf("%s: status %d: %s", line, response.StatusCode, text)
	}
	return response.StatusCode < http.StatusMultipleChoices, string(text)
}

func (u *shellUser) lookUp(name string) string {
	switch name {
	case "NOW":
		return fmt.Sprint(time.Now().UnixMicro())
	case "MATCHES":
		return u.findMatches()
	}
	return u.vars[name]
}

func (u *shellUser) findMatches() string {
	var found struct{ Matches json.RawMessage }
	if err := json.Unmarshal([]byte(u.must(`POST $HTTP/v1/erasure/search {"began":$NOW,"query":"{stream=\"orders/1\"}"}`)), &found); err != nil {
		u.t.Fatal(err)
	}
	return string(found.Matches)
}

// decode reads the JSON of a command.
func (u *shellUser) decode(line string, into any) {
	u.t.Helper()
	if err := json.Unmarshal([]byte(u.must(line+" -o json 2>/dev/null")), into); err != nil {
		u.t.Fatalf("%s: %v", line, err)
	}
}

// readData describes all that the deleters of one node can take away, now or by a setting.
func (u *shellUser) readData() string {
	var offline struct{ Tables []struct{ ID, Table any } }
	u.decode("dunlin table offline", &offline)
	var retention struct{ Rules []struct{ Streams, Days any } }
	u.decode("dunlin stream retention list", &retention)
	var groups []struct{ Name, Complete any }
	u.decode("dunlin group list", &groups)
	status, _ := statusOf(u.n)
	var tables []string
	for _, table := range status.Tables {
		var limit int
		if table.SizeLimit != nil {
			limit = table.SizeLimit.MaxDiskPercent
		}
		tables = append(tables, fmt.Sprint(table.Name, table.RetentionSeconds, limit))
	}
	rows := u.must(`dunlin cql -e 'SELECT stream, id, data FROM dunlin.events; SELECT bucket, key, value FROM dunlin.kv'
dunlin cql -e 'SELECT k FROM dunlin.t' 2>&1 || true
find . -type f ! -name log ! -name 'soak.ledger?*' | sort`)
	return fmt.Sprintln(offline, retention, groups, tables, rows)
}

// readLayout describes the members and the replication.
func (u *shellUser) readLayout() string {
	status, _ := statusOf(u.n)
	var members []string
	for _, m := range status.Members {
		members = append(members, m.ID+" "+m.State)
	}
	if len(status.Keyspaces) == 0 { // unlike /v1/layout, the status needs no majority
		u.t.Fatalf("the status has no keyspaces: %+v", status)
	}
	factors, _ := json.Marshal(status.Keyspaces) // they were decoded from JSON
	return fmt.Sprintln(members, status.Generation, status.Change, status.Replacing, status.ReplicationChanges, string(factors))
}

// readLostRanges describes what "repair accept-loss" would give up.
func (u *shellUser) readLostRanges() string {
	r, _ := repairOf(u.n)
	return fmt.Sprint("some ranges are lost: ", slices.ContainsFunc(r.Quarantined, func(q admin.Quarantined) bool { return q.Phase == admin.PhaseLost }))
}
