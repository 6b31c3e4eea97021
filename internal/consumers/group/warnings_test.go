package group

import (
	"strings"
	"testing"

	"github.com/dunlindb/dunlin/access"
	"github.com/dunlindb/dunlin/client"
)

func TestPrefixWarnings(t *testing.T) {
	for prefix, want := range map[string]string{
		"orders/*/1": "no wildcard", "orders/*,debug/": "comma", " orders/": "space", "orders/\u00a0": "space",
		"": "", "orders/": "", "new orders/": "",
	} {
		got := strings.Join(PrefixWarnings(prefix), "")
		if !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%q: got %q, want %q", prefix, got, want)
		}
	}
}

func TestUserWarningsNameOnlyUnknownUsers(t *testing.T) {
	got := UserWarnings([]string{"biler", "biller", "biler"}, func(user string) bool { return user == "biller" })
	if len(got) != 1 || !strings.Contains(got[0], `"biler"`) || strings.Contains(got[0], "biller") {
		t.Errorf("got %q", got)
	}
}

func TestRefusalsAdviseTheGroupsPrefix(t *testing.T) {
	member := access.NewPolicy(access.Users{{Name: "shop"}}, true).Role("shop")
	for prefix, want := range map[string]string{"shop/": "grant shop --read 'shop/*'", "": "grant shop --read '*'"} {
		s := State{Config: client.GroupConfig{Prefix: prefix, Users: []string{"shop"}}}
		if err := s.Admit(member); err == nil || !strings.HasSuffix(err.Error(), want) {
			t.Errorf("%q: got %v, want %s", prefix, err, want)
		}
	}
}
