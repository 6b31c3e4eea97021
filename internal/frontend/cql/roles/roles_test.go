package roles

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/access"
	"github.com/dunlindb/dunlin/internal/cluster/document"
	"github.com/dunlindb/dunlin/internal/frontend/cql/parse"
	"github.com/dunlindb/dunlin/internal/frontend/login"
)

// node knows a version of the catalog, and learns of the decided one only by a vote.
// What clients can see of roles is tested by package conformance.
type node struct {
	t              *testing.T
	known, decided document.Document
	logins         *login.Logins
	audit          strings.Builder
}

func newNode(t *testing.T) *node {
	n := &node{t: t}
	n.known.Users = access.Users{
		{Name: "ann", Secrets: []access.Hash{access.Quick("ann")}},
		{Name: "root", Secrets: []access.Hash{access.Quick("root")}, Grants: []access.Grant{access.Administer()}},
	}
	n.decided = n.known
	var err error
	if n.logins, err = login.New(login.Env{
		Policy: func() *access.Policy { return access.NewPolicy(n.known.Users, true) },
		Audit:  slog.New(slog.NewTextHandler(&n.audit, nil)), Registerer: prometheus.NewRegistry(),
	}); err != nil {
		t.Fatal(err)
	}
	return n
}

func (n *node) Document() *document.Document { return &n.known }

func (n *node) Enact(_ context.Context, change func(document.Document) (document.Document, error)) (bool, error) {
	if _, err := change(n.known); err != nil {
		return false, err
	}
	next, err := change(n.decided)
	if err == nil {
		n.decided = next
	}
	n.known = n.decided
	return err == nil, err
}

func (n *node) login(name string) *login.Caller {
	c := n.logins.Anonymous("here")
	if err := c.Login(n.t.Context(), name, name); err != nil {
		n.t.Fatal(err)
	}
	return &c
}

// do runs a statement, and wants an error that has some words, or none.
func (n *node) do(c *login.Caller, text, want string) {
	n.t.Helper()
	stmt, _, err := parse.Parse(text)
	if err == nil {
		_, err = New(n).Do(n.t.Context(), c, "", stmt)
	}
	if (err == nil) != (want == "") || !strings.Contains(fmt.Sprint(err), want) {
		n.t.Errorf("%s: %v, want %q", text, err, want)
	}
}

// elsewhere runs a statement that this node does not hear of.
func (n *node) elsewhere(text string) {
	known := n.known
	n.do(n.login("root"), text, "")
	n.known = known
}

func TestANodeThatIsBehind(t *testing.T) {
	n := newNode(t)
	n.elsewhere("GRANT SELECT ON ALL KEYSPACES TO ann")
	n.do(n.login("root"), "REVOKE SELECT ON ALL KEYSPACES FROM ann", "")
	if left := n.decided.Users[0].Grants; len(left) > 0 {
		t.Errorf("%v was not revoked", left)
	}

	n.do(n.login("root"), "GRANT root TO ann", "")
	n.elsewhere("REVOKE root FROM ann")
	n.do(n.login("ann"), "CREATE ROLE thief WITH SUPERUSER = true", "sufficient privileges")
}

func TestLoginsEndOnlyWithTheirPassword(t *testing.T) {
	for options, stays := range map[string]bool{"PASSWORD = 'ann'": true, "PASSWORD = 'other'": false, "LOGIN = false": false} {
		n := newNode(t)
		ann := n.login("ann")
		if n.do(n.login("root"), "ALTER ROLE ann WITH "+options, ""); (ann.Role() != nil) != stays {
			t.Errorf("after %s the caller is %v", options, ann.Role())
		}
	}
}

func TestAuditHasAllButPasswords(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t)
		n.do(n.login("root"), "CREATE USER bo WITH PASSWORD 'hunter2'", "")
		n.do(n.login("root"), "ALTER USER bo WITH HASHED PASSWORD 'hunter2'", "Invalid hashed")
		n.do(n.login("root"), "ALTER USER bo WITH PASSWORD '"+strings.Repeat("hunter2", 11)+"'", "72 bytes")
		n.do(n.login("ann"), "ALTER USER bo WITH PASSWORD 'hunter2'", "sufficient privileges")
		n.do(n.login("root"), "GRANT ALL ON ALL KEYSPACES TO bo", "")
		for line, want := range map[string]int{
			`hunter2`: 0,
			`who=root from=here did="user add" on="bo password login=true" ok=true`: 1,
			`who=root from=here did="user alter" on="bo password" ok=false`:         2,
			`who=ann from=here did="user alter" on="bo password" ok=false`:          1,
			`did="user grant" on="bo [ALL] <all keyspaces>" ok=true`:                1,
		} {
			if got := strings.Count(n.audit.String(), line); got != want {
				t.Errorf("%s: %d times, want %d, in\n%s", line, got, want, &n.audit)
			}
		}
	})
}

func TestChangesThatFailFillNoDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t)
		n.do(n.login("root"), "CREATE USER bo WITH PASSWORD 'bo'", "")
		bo := n.login("bo")
		for range 3000 {
			n.do(bo, "ALTER ROLE bo WITH PASSWORD = ''", "Invalid password")
		}
		n.do(bo, "ALTER ROLE bo WITH PASSWORD = 'other'", "")
		if failed, made := strings.Count(n.audit.String(), "ok=false"), strings.Count(n.audit.String(), "ok=true"); failed != 1000 || made != 2 {
			t.Errorf("%d lines of changes that failed, %d of others", failed, made)
		}
	})
}

// TestAThiefCannotKeepAUser: with the secret that was stolen it would replace the new one.
func TestAThiefCannotKeepAUser(t *testing.T) {
	n := newNode(t)
	n.do(n.login("ann"), "ALTER ROLE ann WITH PASSWORD = 'mine'", "dunlin user secret ann")

	n.do(n.login("root"), "CREATE USER bo WITH PASSWORD 'bo'", "")
	thief := n.login("bo")
	next, err := (&access.Change{Kind: access.AddSecret, Name: "bo", Secret: access.Quick("new")}).Apply(n.decided.Users)
	if err != nil {
		t.Fatal(err)
	}
	n.decided.Users = next
	n.do(thief, "ALTER ROLE bo WITH PASSWORD = 'mine'", "generated password")
}
