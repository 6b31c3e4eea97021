package access

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// scopes have few letters, so that they overlap, and names that look like other forms.
func scopes() *rapid.Generator[Scope] {
	name := rapid.StringMatching(`(table:|keyspace:|stream:|prefix:|bucket:)?[ab*.\\]{0,3}`)
	return rapid.OneOf(rapid.Map(name, Stream), rapid.Map(name, Streams), rapid.Map(name, Bucket), rapid.Map(name, Buckets), rapid.SampledFrom([]Scope{
		Everything(), {Keyspace: "dunlin"}, {Keyspace: "dun"}, {Keyspace: "dunlin", Table: "kv"}, {Keyspace: "dun", Table: "events"},
	}))
}

func TestScopesAreReadAsWritten(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := scopes().Draw(t, "scope")
		if read, err := ParseScope(s.String()); read != s {
			t.Fatalf("%#v is written %s, and read as %#v: %v", s, s, read, err)
		}
	})
	for _, text := range []string{"", "table:kv", "table:.kv", "table:*.kv", "bucket:", "\xff"} {
		if s, err := ParseScope(text); err == nil {
			t.Errorf("%q is read as %#v", text, s)
		}
	}
}

// TestRightsHoldBelow holds roles against paths: a right holds for all that begin with its own.
func TestRightsHoldBelow(t *testing.T) {
	path := func(s Scope) string {
		if s == Everything() {
			return ""
		}
		if s.OfBuckets() && s.Prefix {
			return "dunlin/kv/http/" + s.Bucket
		}
		if s.OfBuckets() {
			return "dunlin/kv/http/" + s.Bucket + "/"
		}
		if s.Prefix {
			return "dunlin/events/" + s.Stream
		}
		return strings.TrimRight(s.Keyspace+"/"+s.Table+"/"+s.Stream, "/") + "/"
	}
	grants := rapid.Custom(func(t *rapid.T) Grant {
		return Grant{rapid.SampledFrom([]Right{Read, Append, Write}).Draw(t, "right"), scopes().Draw(t, "on")}
	})
	rapid.Check(t, func(t *rapid.T) {
		has := rapid.SliceOfN(grants, 0, 12).Draw(t, "has")
		role := NewPolicy(Users{{Name: "u", Grants: has}}, true).Role("u")
		for _, asked := range append(rapid.SliceOfN(grants, 50, 50).Draw(t, "asked"), Administer(), Monitoring()) {
			want := slices.ContainsFunc(has, func(g Grant) bool {
				return (g.Right == asked.Right || g.Right == Write && asked.Right == Append) && strings.HasPrefix(path(asked.On), path(g.On))
			})
			if role.May(&asked) != want {
				t.Fatalf("with %s: %s is allowed: %v", Flags(has), asked, !want)
			}
		}
	})
}

func TestMonitorIncludesNoOtherRight(t *testing.T) {
	role := NewPolicy(Users{{Name: "u", Grants: []Grant{Monitoring()}}}, true).Role("u")
	for right := Read; right <= Monitor; right++ {
		if got := role.MaySome(right); got != (right == Monitor) {
			t.Errorf("%s is allowed: %v", right, got)
		}
	}
}

func TestRefusalsNameTheCommand(t *testing.T) {
	role := NewPolicy(Users{{Name: "tugs", Grants: []Grant{{Read, Streams("harbour/")}}}}, true).Role("tugs")
	for g, want := range map[Grant]string{
		{Read, Stream("weather/x")}: `tugs may not read stream "weather/x": dunlin user grant tugs --read 'weather/x'`,
		{Read, Streams("")}:         `tugs may not read all streams, only those with the prefix "harbour/": use only permitted streams, or grant those that are needed: dunlin user grant tugs --read 'PREFIX*'`,
		{Append, Streams("")}:       `tugs may not append to all streams: use only permitted streams, or grant those that are needed: dunlin user grant tugs --append 'PREFIX*'`,
		{Append, Stream("*")}:       `tugs may not append to stream "*": dunlin user grant tugs --append 'stream:*'`,
		{Write, Stream("';rm")}:     `tugs may not write to stream "';rm": dunlin user grant tugs --write ''\'';rm'`,
		{Write, Bucket("a*")}:       `tugs may not write to bucket "a*": dunlin user grant tugs --write 'bucket:a\*'`,
		{Read, Buckets("")}:         `tugs may not read all buckets: name a permitted bucket, or grant those that are needed: dunlin user grant tugs --read 'bucket:NAME'`,
		Administer():                `tugs is not an administrator: dunlin user grant tugs --administrator`,
		Monitoring():                `tugs may not read the metrics: dunlin user grant tugs --monitor`,
	} {
		if got := role.Deny(g).Error(); got != want {
			t.Errorf("%s\nwant %s", got, want)
		}
	}
}

func TestTheLifeOfAUser(t *testing.T) {
	harbour, tugs := []Grant{{Read, Streams("harbour/")}}, []Grant{{Read, Stream("harbour/tugs")}}
	var all Users
	for _, step := range []struct {
		Change
		want string // the user's salts and grants, or the error
	}{
		{Change{Kind: AddUser, Name: "a:b"}, "not a valid user name"},
		{Change{Kind: AddGrants, Name: "u", Grants: harbour}, "there is no user u"},
		{Change{Kind: AddUser, Name: "u", Grants: harbour, Secret: Hash{Salt: "1"}}, "[1 --read 'harbour/*']"},
		{Change{Kind: AddUser, Name: "u"}, "already"},
		{Change{Kind: AddGrants, Name: "u", Grants: []Grant{{Admin, Stream("x")}}}, "admin applies only to keyspace:*"},
		{Change{Kind: AddGrants, Name: "u", Grants: []Grant{{Monitor, Stream("x")}}}, "monitor applies only to keyspace:*"},
		{Change{Kind: AddGrants, Name: "u", Grants: []Grant{{Right: Read}}}, "a permission and a resource"},
		{Change{Kind: AddGrants, Name: "u", Grants: harbour}, "[1 --read 'harbour/*']"},
		{Change{Kind: RevokeGrants, Name: "u", Grants: tugs}, "exactly as it was granted"},
		{Change{Kind: RevokeGrants, Name: "u", Grants: harbour}, "[1 ]"},
		{Change{Kind: DropOldSecret, Name: "u"}, "which stays valid"},
		{Change{Kind: AddSecret, Name: "u", Secret: Hash{Salt: "2"}}, "[12 ]"},
		{Change{Kind: AddSecret, Name: "u", Secret: Hash{Salt: "3"}}, "already has two passwords"},
		{Change{Kind: DropOldSecret, Name: "u"}, "[2 ]"},
		{Change{Kind: AddGrants, Name: "u", Grants: []Grant{{Read, Stream(strings.Repeat("<", bytesMax/5))}}}, "at most"},
		{Change{Kind: DropUser, Name: "u"}, "[]"},
	} {
		before, _ := json.Marshal(all)
		next, err := step.Apply(all)
		if after, _ := json.Marshal(all); string(after) != string(before) {
			t.Errorf("%s has changed the version before", step.Kind)
		}
		got := fmt.Sprint(err)
		if err == nil {
			all, got = next, ""
			for _, u := range all {
				for _, h := range u.Secrets {
					got += h.Salt
				}
				got += " " + Flags(u.Grants)
			}
		}
		if !strings.Contains("["+got+"]", step.want) {
			t.Errorf("%s: %s, want %s", step.Kind, got, step.want)
		}
	}
}

func TestOnlyItsSecretMatchesAHash(t *testing.T) {
	generated, quick := Generate()
	long := strings.Repeat("x", secretMax)
	slow, err := Choose(long)
	if err != nil {
		t.Fatal(err)
	}
	for secret, h := range map[string]Hash{generated: quick, long: slow} {
		if !h.Matches(secret) || h.Matches(secret+"x") || h.Matches(secret[1:]) || h.Matches("") || (Hash{}).Matches("") {
			t.Errorf("%+v", h)
		}
	}
}

func BenchmarkMay(b *testing.B) {
	for _, grants := range []int{1, 10, grantsMax} {
		u := User{Name: "u"}
		for i := range grants {
			u.Grants = append(u.Grants, Grant{Append, Streams(fmt.Sprint("harbour/", i, "/"))})
		}
		role, asked := NewPolicy(Users{u}, true).Role("u"), Grant{Append, Stream(fmt.Sprint("harbour/", grants/2, "/tugs"))}
		b.Run(fmt.Sprint(grants, " grants"), func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				role.May(&asked)
			}
		})
	}
}

func TestTreesCoverWhatTheirPrefixesDo(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		prefixes := rapid.SliceOfN(rapid.StringMatching(`[abäö]{2,5}`), 1, 40).Draw(t, "prefixes")
		var grants []Grant
		for _, p := range prefixes {
			grants = append(grants, Grant{Read, Streams(p)})
		}
		r := reachOf(grants, Read)
		for _, name := range rapid.SliceOfN(rapid.StringMatching(`[abäö]{0,6}`), 50, 50).Draw(t, "names") {
			if want := slices.ContainsFunc(prefixes, func(p string) bool { return strings.HasPrefix(name, p) }); r.streams.tree.covers(name) != want {
				t.Fatalf("%q is covered: %v", name, !want)
			}
		}
	})
}
