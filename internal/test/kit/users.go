package kit

import (
	"encoding/base64"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/access"
	"github.com/dunlindb/dunlin/internal/frontend/login"
)

// Users stands for the users in a catalog. The cluster is open until they are changed.
type Users struct {
	Logins  *login.Logins
	Metrics *prometheus.Registry

	tb     testing.TB
	all    access.Users
	policy atomic.Pointer[access.Policy]
	mu     sync.Mutex // guards audit
	audit  []string
}

// NewUsers makes them.
func NewUsers(tb testing.TB) *Users {
	tb.Helper()
	u := &Users{tb: tb, Metrics: prometheus.NewPedanticRegistry()}
	u.policy.Store(access.NewPolicy(nil, false))
	var err error
	if u.Logins, err = login.New(login.Env{Policy: u.policy.Load, Audit: slog.New(slog.NewTextHandler(u, nil)), Registerer: u.Metrics}); err != nil {
		tb.Fatal(err)
	}
	return u
}

// Add adds a user with grants such as "read harbour/*", and returns the header that logs it in.
func (u *Users) Add(name string, grants ...string) (header string) {
	u.tb.Helper()
	secret, hash := access.Generate()
	u.Change(access.Change{Kind: access.AddUser, Name: name, Grants: Grants(u.tb, grants...), Secret: hash})
	return Basic(name, secret)
}

// Change changes a user.
func (u *Users) Change(c access.Change) {
	u.tb.Helper()
	var err error
	if u.all, err = c.Apply(u.all); err != nil {
		u.tb.Fatal(err)
	}
	u.policy.Store(access.NewPolicy(u.all, true))
}

// Write takes a line of the audit log.
func (u *Users) Write(line []byte) (int, error) {
	u.mu.Lock()
	defer u.mu.Unlock()
	_, rest, _ := strings.Cut(strings.TrimSpace(string(line)), "msg=audit ")
	u.audit = append(u.audit, rest)
	return len(line), nil
}

// Audited returns the lines since it was last called.
func (u *Users) Audited() (lines []string) {
	u.mu.Lock()
	defer u.mu.Unlock()
	lines, u.audit = u.audit, nil
	return lines
}

// Basic is the header of a login.
func Basic(name, secret string) string {
	return "Authorization: Basic " + base64.StdEncoding.EncodeToString([]byte(name+":"+secret))
}

// Grants reads such as "read harbour/*".
func Grants(tb testing.TB, texts ...string) []access.Grant {
	tb.Helper()
	all := make([]access.Grant, len(texts))
	for i, text := range texts {
		right, on, _ := strings.Cut(text, " ")
		if all[i].Right.UnmarshalText([]byte(right)) != nil || all[i].On.UnmarshalText([]byte(on)) != nil {
			tb.Fatalf("%q is no grant", text)
		}
	}
	return all
}
