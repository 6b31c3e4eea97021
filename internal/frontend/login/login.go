package login

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"log/slog"
	"net"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/access"
	"github.com/dunlindb/dunlin/internal/frontend/usage"
	"github.com/dunlindb/dunlin/internal/process/bounds"
	"github.com/dunlindb/dunlin/internal/process/metric"
)

// Why a caller is not known. One that is known and lacks a right gets an *access.DeniedError.
var (
	ErrMissing = errors.New(`authentication is required: send a user name and password (curl -u, or DUNLIN_USER and DUNLIN_PASSWORD); "dunlin user add" creates them`)
	ErrWrong   = errors.New(`wrong user name or password: "dunlin user list" shows the users, "dunlin user secret NAME" generates a new password`)
	ErrPlain   = errors.New(`this cluster needs TLS: use https, and trust the CA certificate that "dunlin ca" prints`)
)

// ErrNotJoined says that a node cannot judge credentials yet. They may be right.
var ErrNotJoined = errors.New("this node has not joined a cluster yet, so it knows no users: try again later, or use another node")

// Env is what Logins uses of the node around it.
type Env struct {
	Policy func() *access.Policy // of the present catalog; never nil
	// Joined reports whether Policy has the users of a cluster. It may be nil, which means yes.
	Joined func() bool
	// Plain allows logins without TLS from other machines: a proxy has ended it.
	Plain      bool
	Audit      *slog.Logger
	Registerer prometheus.Registerer
}

// Logins checks callers. It is safe for concurrent use.
type Logins struct {
	env      Env
	turns    *bounds.Turns
	proven   sync.Map // by chosen: the quick access.Hash of its secret
	flood    flood
	refusals *prometheus.CounterVec
	slow     prometheus.Counter
	usage    *usage.Meter

	ticketKey []byte    // never leaves the process
	started   time.Time // tickets count their expiry from here
	logouts   sync.Map  // by user: the key that has replaced ticketKey at the last logout
}

// chosen is a slow hash of a user.
type chosen struct{ user, hash string }

// New registers metrics.
func New(env Env) (*Logins, error) {
	set := metric.NewSet(env.Registerer, "dunlin_login_")
	l := &Logins{
		env: env, turns: bounds.NewTurns("password checks", runtime.GOMAXPROCS(0)),
		ticketKey: []byte(rand.Text()), started: time.Now(),
		refusals: set.Counters("refusals_total",
			"Requests refused by authentication or authorization, by reason: missing or wrong credentials, plain (sent without TLS), denied (no permission) or busy (too many password checks queued).", "reason"),
		slow: set.Counter("slow_hashes_total", "Checks of user-chosen passwords with bcrypt."),
	}
	for _, reason := range []string{"missing", "wrong", "plain", "denied", "busy"} {
		l.refusals.WithLabelValues(reason)
	}
	var err error
	l.usage, err = usage.NewMeter(env.Registerer, l.writeRate)
	return l, cmp.Or(set.Err(), err)
}

// Protected reports whether clients have to log in.
func (l *Logins) Protected() bool { return l.env.Policy().Protected }

// Caller is who has made a request. It belongs to one goroutine at a time.
type Caller struct {
	Name string // empty: it has not logged in
	From string // its address

	logins *Logins
	secret *access.Hash   // by which it has logged in
	policy *access.Policy // that role is of
	role   *access.Role   // nil: it is nobody, or no more

	byTicket bool // it has shown a ticket in place of the secret
}

// HasUser reports whether a user or role exists.
func (l *Logins) HasUser(name string) bool { return l.env.Policy().Role(name) != nil }

// Anonymous is a caller that has not logged in.
func (l *Logins) Anonymous(from string) Caller { return Caller{From: from, logins: l} }

// CheckChannel refuses a login without TLS by ErrPlain, unless it crosses no network, or Env.Plain allows it.
func (c *Caller) CheckChannel(encrypted bool) error {
	loopback := strings.HasPrefix(c.From, "127.") || strings.HasPrefix(c.From, "[::1]:")
	if !loopback && !c.logins.env.Plain && !encrypted {
		return c.Refuse("login", "", ErrPlain)
	}
	return nil
}

// Welcome reports whether the caller's login still holds, or none is needed.
func (c *Caller) Welcome() bool {
	c.refresh()
	return !c.policy.Protected || c.role != nil
}

// Login checks a name and a secret. The errors are ErrWrong, ErrNotJoined, *bounds.FullError, and why ctx ended.
func (c *Caller) Login(ctx context.Context, name, secret string) (err error) {
	if joined := c.logins.env.Joined; joined != nil && !joined() {
		c.AuditFailure("login", "", ErrNotJoined) // and no refusal is counted: the credentials were not judged
		return ErrNotJoined
	}
	policy := c.logins.env.Policy()
	role := policy.Role(name)
	if role == nil || role.NoLogin {
		return c.Refuse("login", "", ErrWrong)
	}
	hash, open := c.logins.recall(role, secret)
	if hash == nil && len(open) > 0 {
		hash, err = c.logins.prove(ctx, role, secret, c.From)
	}
	if hash == nil {
		tried := Caller{Name: role.Name, From: c.From, logins: c.logins}
		return tried.Refuse("login", "", cmp.Or(err, ErrWrong))
	}
	c.Name, c.secret, c.policy, c.role = role.Name, hash, policy, role
	return nil
}

// recall finds the hash of a secret, as far as that is quick. open are those that it cannot tell of.
func (l *Logins) recall(role *access.Role, secret string) (found *access.Hash, open []*access.Hash) {
	for i, quick := range role.Secrets {
		if quick.Slow() {
			known, ok := l.proven.Load(chosen{role.Name, quick.Bcrypt})
			if !ok {
				open = append(open, &role.Secrets[i])
				continue
			}
			quick = known.(access.Hash)
		}
		if quick.Matches(secret) {
			return &role.Secrets[i], nil
		}
	}
	return nil, open
}

// prove tries the slow hashes. Of a crowd with the same secret only the first has to.
func (l *Logins) prove(ctx context.Context, role *access.Role, secret, from string) (found *access.Hash, err error) {
	host, _, _ := net.SplitHostPort(from)
	err = l.turns.Do(ctx, role.Name+" "+host, func() time.Duration {
		var open []*access.Hash
		found, open = l.recall(role, secret)
		began := time.Now()
		for _, h := range open {
			if l.slow.Inc(); h.Matches(secret) {
				found = h
				l.remember(chosen{role.Name, h.Bcrypt}, secret)
				break
			}
		}
		return time.Since(began)
	})
	return found, err
}

// remember keeps a secret that was proven, and forgets those that are nobody's any more.
func (l *Logins) remember(c chosen, secret string) {
	l.proven.Store(c, access.Quick(secret))
	policy := l.env.Policy()
	for key := range l.proven.Range {
		if c := key.(chosen); roleBy(policy, c.user, &access.Hash{Bcrypt: c.hash}) == nil {
			l.proven.Delete(key)
		}
	}
}

// roleBy finds a user that still has a secret.
func roleBy(p *access.Policy, name string, secret *access.Hash) *access.Role {
	if role := p.Role(name); role != nil && !role.NoLogin && secret != nil && slices.ContainsFunc(role.Secrets, secret.Equal) {
		return role
	}
	return nil
}

// refresh finds out who the caller is by the present catalog.
func (c *Caller) refresh() {
	if p := c.logins.env.Policy(); p != c.policy {
		c.policy, c.role = p, roleBy(p, c.Name, c.secret)
	}
}

// Check returns why the caller does not have a right now: ErrMissing, ErrWrong or an
// *access.DeniedError. In an open cluster everybody has all rights but access.Admin.
func (c *Caller) Check(g *access.Grant) error {
	if c.May(g) {
		return nil
	}
	why := ErrMissing
	if c.role != nil {
		why = c.role.Deny(*g)
	} else if c.Name != "" {
		why = ErrWrong
	}
	return c.Refuse(g.Right.String(), g.On.String(), why)
}

// May is Check for a right that the request can do without: it counts and logs no refusal.
func (c *Caller) May(g *access.Grant) bool {
	c.refresh()
	return (!c.policy.Protected && g.Right != access.Admin) || (c.role != nil && c.role.May(g))
}

// CheckSome is Check, but content with the right on any stream.
func (c *Caller) CheckSome(g *access.Grant) error {
	if c.refresh(); c.role != nil && c.role.MaySome(g.Right) {
		return nil
	}
	return c.Check(g)
}
