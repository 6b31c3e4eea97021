package access

import (
	"fmt"
	"slices"
	"strings"
)

// Policy is the users of one version of the catalog, ready to be asked.
type Policy struct {
	// Protected: clients have to log in. Else the cluster is open.
	Protected bool
	roles     map[string]*Role
}

// NewPolicy makes one.
func NewPolicy(users Users, protected bool) *Policy {
	p := &Policy{Protected: protected, roles: make(map[string]*Role, len(users))}
	for _, u := range users {
		role := &Role{User: u}
		for right := Read; right <= Monitor; right++ {
			role.reach[right] = reachOf(u.Grants, right)
		}
		p.roles[u.Name] = role
	}
	for _, role := range p.roles {
		p.inherit(role)
	}
	return p
}

// Role finds a user; nil if there is none.
func (p *Policy) Role(name string) *Role { return p.roles[name] }

// Role is a user, ready to be asked.
type Role struct {
	User
	reach [Monitor + 1]reach // by right
	all   []*Role            // whose rights it has: itself first
}

// reach is where a user has a right.
type reach struct {
	whole            []Scope // tables and more
	streams, buckets nameSet
}

func reachOf(grants []Grant, right Right) (r reach) {
	for _, g := range grants {
		switch {
		case !g.Right.includes(right):
		case g.On.OfBuckets():
			r.buckets.add(g.On.Bucket, g.On.Prefix)
		case g.On.Stream == "":
			r.whole = append(r.whole, g.On)
		default:
			r.streams.add(g.On.Stream, g.On.Prefix)
		}
	}
	r.streams.finish()
	r.buckets.finish()
	return r
}

// nameSet is names of one kind, and prefixes of such names.
type nameSet struct {
	prefixes []string // in order; none begins with another
	tree     tree     // of them, if there are any
	exact    map[string]bool
}

func (s *nameSet) add(name string, isPrefix bool) {
	switch {
	case isPrefix:
		s.prefixes = append(s.prefixes, name)
	case s.exact == nil:
		s.exact = map[string]bool{name: true}
	default:
		s.exact[name] = true
	}
}

// finish follows the last add.
func (s *nameSet) finish() {
	var shortest []string
	slices.Sort(s.prefixes)
	for _, p := range s.prefixes {
		if n := len(shortest); n == 0 || !strings.HasPrefix(p, shortest[n-1]) {
			shortest = append(shortest, p)
		}
	}
	s.prefixes = shortest
	if len(shortest) > 0 {
		s.tree = treeOf(shortest, 0)
	}
}

func (s *nameSet) covers(name string, isPrefix bool) bool {
	return len(s.prefixes) > 0 && s.tree.covers(name) || !isPrefix && s.exact[name]
}

// May reports whether the user has a right on all of a scope.
func (r *Role) May(g *Grant) bool {
	for _, role := range r.all {
		if role.reach[g.Right].covers(&g.On) {
			return true
		}
	}
	return false
}

func (reach *reach) covers(on *Scope) bool {
	for i := range reach.whole {
		if w := &reach.whole[i]; w.Keyspace == "*" || w.Keyspace == on.Keyspace && (w.Table == "" || w.Table == on.Table) {
			return true
		}
	}
	if on.OfBuckets() {
		return reach.buckets.covers(on.Bucket, on.Prefix)
	}
	return reach.streams.covers(on.Stream, on.Prefix)
}

// MaySome reports whether the user has a right on any stream.
func (r *Role) MaySome(right Right) bool {
	some := func(o *Role) bool { return len(o.reach[right].streams.prefixes)+len(o.reach[right].streams.exact) > 0 }
	return slices.ContainsFunc(r.all, some) || r.May(&Grant{right, Streams("")})
}

// Streams returns the names and the prefixes of streams on which the user has a right, in any
// order. A right on all streams is not among them: ask May for that.
func (r *Role) Streams(right Right) (names, prefixes []string) {
	for _, role := range r.all {
		for name := range role.reach[right].streams.exact {
			names = append(names, name)
		}
		prefixes = append(prefixes, role.reach[right].streams.prefixes...)
	}
	return names, prefixes
}

// DeniedError says which right a user lacks.
type DeniedError struct {
	User  string
	Lacks Grant
	Part  string // a prefix within that on which it has the right; empty: there is none
}

// Deny is the error for a right that the user lacks.
func (r *Role) Deny(g Grant) *DeniedError {
	e := &DeniedError{User: r.Name, Lacks: g}
	prefixes := r.reach[g.Right].streams.prefixes
	if at, _ := slices.BinarySearch(prefixes, g.On.Stream); g.On == Streams(g.On.Stream) && at < len(prefixes) && strings.HasPrefix(prefixes[at], g.On.Stream) {
		e.Part = prefixes[at]
	}
	return e
}

// Error names the command that helps. People paste it, so it never grants all streams or buckets: a request
// that names none seldom needs them all.
func (e *DeniedError) Error() string {
	var what string
	switch e.Lacks.Right {
	case Admin:
		what = "is not an administrator"
	case Monitor:
		what = "may not read the metrics"
	default:
		what = "may not " + [...]string{Read: "read ", Append: "append to ", Write: "write to ", Define: "define "}[e.Lacks.Right] + e.Lacks.On.words()
	}
	if e.Part != "" {
		what += fmt.Sprintf(", only those with the prefix %q", e.Part)
	}
	if e.Lacks.On == Streams("") {
		some := Grant{Right: e.Lacks.Right, On: Streams("PREFIX")}
		return fmt.Sprintf("%[1]s %[2]s: use only permitted streams, or grant those that are needed: dunlin user grant %[1]s %[3]s", e.User, what, some)
	}
	if e.Lacks.On == Buckets("") {
		one := Grant{Right: e.Lacks.Right, On: Bucket("NAME")}
		return fmt.Sprintf("%[1]s %[2]s: name a permitted bucket, or grant those that are needed: dunlin user grant %[1]s %[3]s", e.User, what, one)
	}
	return fmt.Sprintf("%[1]s %[2]s: dunlin user grant %[1]s %[3]s", e.User, what, e.Lacks)
}
