//go:build linux

package e2e

import (
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dunlindb/dunlin/client"
)

// TestGrantsByBucket gives and uses them by commands, and again after a kill and in a restored cluster.
func TestGrantsByBucket(t *testing.T) {
	parallel(t)
	n := startUpgraded(t, 1)[0]
	secrets := map[string]string{
		"carts":   addUser(t, n, "carts", "--read", "bucket:carts", "--write", "bucket:carts"),
		"shop":    addUser(t, n, "shop", "--read", "bucket:*"),
		"blind":   addUser(t, n, "blind", "--write", "bucket:cart*"),
		"streams": addUser(t, n, "streams", "--read", "stream:bucket:carts", "--write", "table:dunlin.events"),
		"member":  addUser(t, n, "member"),
		"root":    addUser(t, n, "root", "--administrator"),
	}
	as := func(user, line string, succeeds bool, want string) {
		t.Helper()
		args := strings.Fields(line)
		if statement, isCQL := strings.CutPrefix(line, "cql "); isCQL {
			args = []string{"cql", "-e", statement}
		}
		env := append(loginEnv(filepath.Join(n.dir, client.CAFile), user, secrets[user]), "DUNLIN_NODE="+n.host)
		if code, out := cliWith(t, env, args...); (code == 0) != succeeds || !strings.Contains(out, want) {
			t.Errorf("%s: %s: exit code %d, want %q: %s", user, line, code, want, out)
		}
	}
	authOn := func() {
		changeAccess(t, n, "auth", "on")
		await(t, readyDeadline, "the CA's file", func() bool { return contents(filepath.Join(n.dir, client.CAFile)) != "" })
	}
	check := func() {
		t.Helper()
		as("carts", "kv put carts 17 rope", true, "")
		as("member", "kv get carts 17", true, "rope")
		as("carts", "kv list carts", true, "17")
		as("carts", "kv get logins t", false, "dunlin user grant carts --read 'bucket:logins'")
		as("carts", "kv list", false, "name a permitted bucket")
		as("carts", "event read bucket:carts", false, "--read 'stream:bucket:carts'")
		as("shop", "kv list", true, "logins")
		as("shop", "cql SELECT * FROM dunlin.kv", false, "no SELECT permission on <table dunlin.kv>")
		as("carts", "cql DELETE FROM dunlin.kv WHERE bucket = 'carts' AND key = '17'", false, "no MODIFY permission")
		as("streams", "event read bucket:carts", true, "")
		as("streams", "kv get carts 17", false, "may not read bucket")
		as("streams", "kv delete carts 17", false, "may not write to bucket")
		as("root", "user list", true, "--read 'stream:bucket:carts'")
		as("root", "cql LIST ALL PERMISSIONS OF blind", true, "<bucket cart*>")
		as("root", "cql SELECT resource FROM system_auth.role_permissions", true, "data/dunlin/kv/bucket:carts")
	}

	authOn()
	as("root", "cql GRANT carts TO member", true, "")
	as("root", "kv put logins t ada", true, "")
	as("root", "user grant carts --append bucket:carts", false, "only read and write apply to buckets")
	as("blind", "kv put carts 18 flag", true, "")
	as("blind", "kv put carts 19 flag --if-none-match", false, "--read 'bucket:carts'")
	as("carts", "kv put carts 19 flag --if-none-match", true, "")
	as("carts", "kv put logins u eve --if-none-match", false, "--write 'bucket:logins'")
	n.kill()
	n.start()
	n.awaitReady()
	check()

	backup := filepath.Join(t.TempDir(), "backup")
	as("root", "backup create "+backup, true, "")
	as("root", "user revoke carts --read bucket:carts", true, "--write 'bucket:carts'")
	as("member", "kv get carts 17", false, "may not read bucket")
	n.kill()
	n = startUpgraded(t, 1)[0]
	n.restore(backup, "--users", "--replication", "1")
	authOn()
	check()
}

// grantStreamNamedAsBucket has the release store a grant whose text this version would read as one on a bucket.
func (r *releaseCluster) grantStreamNamedAsBucket(upgraded, old *node) {
	for _, n := range []*node{upgraded, old} {
		if code, out := cli(r.t, "user", "grant", "tugs", "--read", "bucket:b", "--data-dir", n.dir); code == 0 || !strings.Contains(out, "needs feature level") {
			r.t.Errorf("a grant on a bucket through %s, before all nodes are upgraded: exit code %d: %s", n.host, code, out)
		}
	}
	r.runRelease("user", "grant", "tugs", "--read", "stream:bucket:b", "--data-dir", old.dir)
}

func (r *releaseCluster) checkStreamNamedAsBucket(n *node) {
	c := connect(r.t, 31, &node{host: n.host, login: client.Login{User: "tugs", Password: r.secrets["tugs"]}})
	if _, err := c.Page(r.t.Context(), "bucket:b", client.ReadOptions{}, 1, ""); err != nil {
		r.t.Errorf("the release's grant on the stream bucket:b: %v", err)
	}
	if _, err := c.Get(r.t.Context(), "b", "k", ""); httpStatus(err) != http.StatusForbidden {
		r.t.Errorf("the release's grant on the stream bucket:b, and the bucket b: %v", err)
	}
}
