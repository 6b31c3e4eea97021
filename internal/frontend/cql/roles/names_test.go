package roles

import (
	"strings"
	"testing"

	"github.com/dunlindb/dunlin/access"
)

func TestLongNames(t *testing.T) {
	for _, c := range []struct {
		length int
		want   string
	}{
		{128, ""},
		{129, "up to 128"},
	} {
		n, name := newNode(t), strings.Repeat("v", c.length)
		_, err := n.known.ChangeUser(&access.Change{Kind: access.AddUser, Name: name})
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%+v, by the admin API: %v", c, err)
		}
		n.do(n.login("root"), "CREATE ROLE "+name, c.want)
		if !strings.Contains(n.audit.String(), "on="+name) {
			t.Errorf("%+v: the audit log lacks the whole name: %s", c, &n.audit)
		}
	}
}
