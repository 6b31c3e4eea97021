package console

import (
	"encoding/base64"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/access"
	"github.com/dunlindb/dunlin/internal/frontend/login"
	"github.com/dunlindb/dunlin/internal/test/kit"
)

// ticketFor logs in, and returns the header with which a reloaded page goes on.
func (f *fixture) ticketFor(t *testing.T, password string) string {
	t.Helper()
	ticket := f.do(local, "GET /v1/session", "", password).Header().Get(ticketHeader)
	if ticket == "" {
		t.Fatal("a login has given no ticket")
	}
	return "Authorization: " + ticket
}

func TestATicketStandsInForItsPassword(t *testing.T) {
	f := newFixture(t)
	ticket := f.ticketFor(t, f.users.Add("ali", "read a/*"))
	if w := f.do(local, "POST /v1/cql", query, ticket); !f.reached || f.caller != "ali" {
		t.Errorf("the statement ran as %q: %d %s", f.caller, w.Code, w.Body)
	}
	if w := f.do(local, "GET /v1/session", "", ticket); w.Code != http.StatusOK || w.Header().Get(ticketHeader) != "" {
		t.Errorf("a ticket must be accepted and not renewed: %d %v", w.Code, w.Header())
	}
	if w := f.do(remote, "GET /v1/session", "", ticket); w.Code != http.StatusForbidden {
		t.Errorf("without TLS: %d %s", w.Code, w.Body)
	}
}

func TestATicketEnds(t *testing.T) {
	drop := access.Change{Kind: access.DropUser, Name: "ali"}
	for name, end := range map[string]func(*fixture){
		"after an hour": func(*fixture) { time.Sleep(time.Minute) },
		"with its user": func(f *fixture) { f.users.Change(drop) },
		"with its user, whose name is used again": func(f *fixture) {
			f.users.Change(drop)
			f.users.Add("ali", "read a/*")
		},
		"with its password": func(f *fixture) {
			_, hash := access.Generate()
			f.users.Change(access.Change{Kind: access.AddSecret, Name: "ali", Secret: hash})
			f.users.Change(access.Change{Kind: access.DropOldSecret, Name: "ali"})
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFixture(t)
				ticket := f.ticketFor(t, f.users.Add("ali", "read a/*"))
				// One connection, which remembers its last login.
				r := newRequest(local, "GET /v1/session", nil, ticket)
				r = r.WithContext(login.ConnContext(r.Context()))
				time.Sleep(59 * time.Minute)
				if w := f.serve(r); w.Code != http.StatusOK {
					t.Fatalf("before the end: %d %s", w.Code, w.Body)
				}
				end(f)
				if w := f.serve(r); w.Code != http.StatusUnauthorized {
					t.Errorf("after the end: %d %s", w.Code, w.Body)
				}
			})
		})
	}
}

func TestOnlyTheIssuerAcceptsATicketAndOnlyUnchanged(t *testing.T) {
	secret, hash := access.Generate()
	f, other := newFixture(t), newFixture(t)
	for _, name := range []string{"ali", "alh"} { // one bit apart, with the same password
		f.users.Change(access.Change{Kind: access.AddUser, Name: name, Secret: hash})
		other.users.Change(access.Change{Kind: access.AddUser, Name: name, Secret: hash})
	}
	ticket := f.ticketFor(t, kit.Basic("ali", secret))
	if w := other.do(local, "GET /v1/session", "", ticket); w.Code != http.StatusUnauthorized {
		t.Errorf("another node: %d %s", w.Code, w.Body)
	}

	const prefix = "Authorization: Ticket "
	decoded, err := base64.RawURLEncoding.DecodeString(strings.TrimPrefix(ticket, prefix))
	if err != nil {
		t.Fatal(err)
	}
	damaged := []string{"?"}
	for i := range decoded {
		decoded[i] ^= 1
		damaged = append(damaged, base64.RawURLEncoding.EncodeToString(decoded), base64.RawURLEncoding.EncodeToString(decoded[:i]))
		decoded[i] ^= 1
	}
	for _, text := range damaged {
		if w := f.do(local, "GET /v1/session", "", prefix+text); w.Code != http.StatusUnauthorized {
			t.Errorf("%q: %d %s", text, w.Code, w.Body)
		}
	}
}

func TestALogoutEndsAllEarlierTicketsOfItsUser(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		password := f.users.Add("ali", "read a/*")
		bystander := f.ticketFor(t, f.users.Add("bo", "read b/*"))
		expect := func(what, request string, want int, headers ...string) {
			t.Helper()
			if w := f.do(local, request, "", headers...); w.Code != want {
				t.Errorf("%s: %d %s, want %d", what, w.Code, w.Body, want)
			}
		}
		for _, byTicket := range []bool{false, true} {
			copied := f.ticketFor(t, password)
			time.Sleep(time.Minute)
			renewed := f.ticketFor(t, password)
			expect("a logout with a wrong password", "POST /v1/logout", http.StatusUnauthorized, kit.Basic("ali", "wrong"))
			expect("a logout by another site", "POST /v1/logout", http.StatusForbidden, password, "Sec-Fetch-Site: cross-site")
			expect("the copy before the logout", "GET /v1/session", http.StatusOK, copied)

			credentials := password
			if byTicket {
				credentials = renewed
			}
			expect("the logout", "POST /v1/logout", http.StatusNoContent, credentials)
			expect("the copy", "GET /v1/session", http.StatusUnauthorized, copied)
			expect("the renewed ticket", "GET /v1/session", http.StatusUnauthorized, renewed)
			expect("another user's ticket", "GET /v1/session", http.StatusOK, bystander)
			expect("the next login's ticket", "GET /v1/session", http.StatusOK, f.ticketFor(t, password))
		}
	})
}
