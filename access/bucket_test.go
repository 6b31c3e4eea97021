package access

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

func TestBucketsAreWritten(t *testing.T) {
	for text, want := range map[string]Scope{
		"bucket:carts": Bucket("carts"), "bucket:shop/*": Buckets("shop/"), "bucket:*": Buckets(""),
		`bucket:a\*`: Bucket("a*"), `bucket:a\\*`: Buckets(`a\`), `bucket:a\b*c`: Bucket(`a\b*c`),
		"stream:bucket:carts": Stream("bucket:carts"), "prefix:bucket:": Streams("bucket:"), "bucket*": Streams("bucket"),
	} {
		if got, err := ParseScope(text); got != want || want.String() != text {
			t.Errorf("%s is read as %#v, and %#v is written %s: %v", text, got, want, want, err)
		}
	}
}

// TestStoredGrantsKeepTheirMeaning reads a user as release 0.8 has stored it.
func TestStoredGrantsKeepTheirMeaning(t *testing.T) {
	const stored = `{"name":"u","secrets":null,"grants":[{"right":"read","on":"bucket:carts"},{"right":"write","on":"bucket:*"},` +
		`{"right":"read","on":"bucket:"},{"right":"append","on":"bucket:a\\*"},{"right":"read","on":"*"}]}`
	want := StoredGrants{
		{Read, Stream("bucket:carts")}, {Write, Streams("bucket:")}, {Read, Stream("bucket:")}, {Append, Streams(`bucket:a\`)}, {Read, Streams("")},
	}
	var u User
	if err := json.Unmarshal([]byte(stored), &u); err != nil || !slices.Equal(u.Grants, want) {
		t.Fatalf("%s: %v", Flags(u.Grants), err)
	}
	role := NewPolicy(Users{u}, true).Role("u")
	for _, bucket := range []string{"carts", "bucket:carts", ""} {
		if role.May(&Grant{Read, Bucket(bucket)}) || role.May(&Grant{Write, Bucket(bucket)}) {
			t.Errorf("the bucket %q is open", bucket)
		}
	}
}

func TestGrantsAreReadAsStored(t *testing.T) {
	const frozen = `[{"right":"read","on":"table:dunlin.kv/bucket:carts*"}]`
	if text, err := json.Marshal(StoredGrants{{Read, Buckets("carts")}}); string(text) != frozen {
		t.Errorf("%s: %v", text, err)
	}
	rapid.Check(t, func(t *rapid.T) {
		grants := StoredGrants{{Write, scopes().Draw(t, "scope")}}
		text, _ := json.Marshal(User{Grants: grants})
		var read User
		if err := json.Unmarshal(text, &read); err != nil || !slices.Equal(read.Grants, grants) {
			t.Fatalf("%#v is stored as %s, and read as %#v: %v", grants, text, read.Grants, err)
		}
	})
}

func TestARoleGivesItsBucketsAndNoStream(t *testing.T) {
	member := NewPolicy(Users{{Name: "app", Roles: []string{"shop"}}, {Name: "shop", Grants: []Grant{{Write, Buckets("")}}}}, true).Role("app")
	names, prefixes := member.Streams(Write)
	if !member.May(&Grant{Write, Bucket("carts")}) || member.MaySome(Write) || len(names)+len(prefixes) > 0 {
		t.Errorf("it may write to the streams %q and %q, or not to the bucket", names, prefixes)
	}
}

func TestOnlyReadAndWriteApplyToBuckets(t *testing.T) {
	for right := Read; right <= Monitor; right++ {
		_, err := (&Change{Kind: AddUser, Name: "u", Grants: []Grant{{right, Buckets("")}}}).Apply(nil)
		if (err == nil) != (right == Read || right == Write) || err != nil && !strings.Contains(err.Error(), "only") {
			t.Errorf("%s: %v", right, err)
		}
	}
}
