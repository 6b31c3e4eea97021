package roles

import (
	"fmt"
	"strings"
	"testing"

	"github.com/dunlindb/dunlin/access"
)

func TestALimitOutlastsOtherChanges(t *testing.T) {
	n := newNode(t)
	change := func(c access.Change, want string) {
		t.Helper()
		next, err := n.known.ChangeUser(&c)
		if (err == nil) != (want == "") || !strings.Contains(fmt.Sprint(err), want) {
			t.Fatalf("%+v: %v, want %q", c, err, want)
		}
		if err == nil {
			n.known, n.decided = next, next
		}
	}
	limit := access.Change{Kind: access.SetLimit, Name: "ann", WriteRate: 5e6}
	change(limit, "")

	n.do(n.login("root"), "CREATE ROLE team", "")
	change(access.Change{Kind: access.SetLimit, Name: "team", WriteRate: 5e6}, "do not inherit")
	change(access.Change{Kind: access.SetLimit, Name: "ann", WriteRate: 5}, "at least 1KB")
	change(access.Change{Kind: access.SetLimit, Name: "ann", WriteRate: -1}, "at least 1KB")
	change(access.Change{Kind: access.AddUser, Name: "bob", WriteRate: 5e6}, "cannot be combined")
	change(access.Change{Kind: access.AddSecret, Name: "ann", Secret: access.Quick("second")}, "")
	change(access.Change{Kind: access.DropOldSecret, Name: "ann"}, "")
	for _, statement := range []string{"ALTER ROLE ann WITH PASSWORD = 'third'", "GRANT team TO ann", "GRANT SELECT ON ALL KEYSPACES TO ann", "DROP ROLE team"} {
		n.do(n.login("root"), statement, "")
	}
	if ann := n.known.Users[0]; ann.WriteRate != limit.WriteRate {
		t.Errorf("the limit is lost: %+v", ann)
	}
}
