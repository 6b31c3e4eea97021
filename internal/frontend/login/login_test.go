package login_test

import (
	"errors"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/access"
	"github.com/dunlindb/dunlin/internal/frontend/login"
	"github.com/dunlindb/dunlin/internal/test/kit"
)

func try(t *testing.T, u *kit.Users, name, secret string) (*login.Caller, error) {
	c := u.Logins.Anonymous("10.0.0.7:1")
	return &c, c.Login(t.Context(), name, secret)
}

// TestACrowdCostsOneHash, and what is remembered ends with its secret.
func TestACrowdCostsOneHash(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		u := kit.NewUsers(t)
		hash, _ := access.Choose("sesame")
		u.Change(access.Change{Kind: access.AddUser, Name: "ali", Secret: hash})
		var crowd sync.WaitGroup
		for range 1000 {
			crowd.Go(func() {
				if _, err := try(t, u, "ali", "sesame"); err != nil {
					t.Error(err)
				}
			})
		}
		crowd.Wait()
		if _, err := try(t, u, "ali", "barley"); !errors.Is(err, login.ErrWrong) {
			t.Errorf("another secret: %v", err)
		}
		if n := kit.Metric(t, u.Metrics, "dunlin_login_slow_hashes_total"); n != 1 {
			t.Errorf("%v slow hashes", n)
		}
		hash, _ = access.Choose("barley")
		u.Change(access.Change{Kind: access.DropUser, Name: "ali"})
		u.Change(access.Change{Kind: access.AddUser, Name: "ali", Secret: hash})
		if _, err := try(t, u, "ali", "sesame"); !errors.Is(err, login.ErrWrong) {
			t.Errorf("the secret of before: %v", err)
		}
	})
}

// TestALoginEndsWithItsSecret, though its user goes on.
func TestALoginEndsWithItsSecret(t *testing.T) {
	u, read := kit.NewUsers(t), kit.Grants(t, "read *")
	u.Change(access.Change{Kind: access.AddUser, Name: "tugs", Grants: read, Secret: access.Quick("old")})
	u.Change(access.Change{Kind: access.AddSecret, Name: "tugs", Secret: access.Quick("new")})
	old, _ := try(t, u, "tugs", "old")
	next, _ := try(t, u, "tugs", "new")
	if err := errors.Join(old.Check(&read[0]), next.Check(&read[0])); err != nil {
		t.Fatal(err)
	}
	u.Change(access.Change{Kind: access.DropOldSecret, Name: "tugs"})
	if byOld, byNew := old.Check(&read[0]), next.Check(&read[0]); !errors.Is(byOld, login.ErrWrong) || byNew != nil {
		t.Errorf("by the old secret: %v; by the new one: %v", byOld, byNew)
	}
}

// TestAFloodOfRefusals is counted whole, fills no disk, and hides no change.
func TestAFloodOfRefusals(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		u := kit.NewUsers(t)
		u.Add("tugs")
		var c *login.Caller
		for range 3000 {
			c, _ = try(t, u, "a-secret-in-the-wrong-field", "tugs")
		}
		c.Audit("user drop", "x", nil)
		time.Sleep(time.Second)
		_, _ = try(t, u, "tugs", "wrong")
		lines := u.Audited()
		if len(lines) != 1002 || strings.Contains(lines[0], "wrong-field") || !strings.HasPrefix(lines[1001], "who=tugs") || !strings.HasSuffix(lines[1001], "left_out=2000") {
			t.Errorf("%d lines, from %s\nto %s", len(lines), lines[0], lines[len(lines)-1])
		}
		if n := kit.Metric(t, u.Metrics, "dunlin_login_refusals_total", "wrong"); n != 3001 {
			t.Errorf("%v are counted", n)
		}
	})
}
