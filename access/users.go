package access

import (
	"cmp"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// User is somebody who may log in, or a role that gives its rights to others. CQL calls both roles.
type User struct {
	Name    string       `json:"name"`
	Secrets []Hash       `json:"secrets"` // at most two; the newest last
	Grants  StoredGrants `json:"grants,omitempty"`
	Roles   []string     `json:"roles,omitempty"` // whose rights it has too, in order
	NoLogin bool         `json:"no_login,omitempty"`
	// WriteRate limits the bytes per second that the user writes through each node; 0 is no limit.
	WriteRate int64 `json:"write_rate,omitempty"`
}

// Users are all of a cluster, in the order of their names.
type Users []User

// The bounds of Users, which travel whole.
const (
	usersMax  = 1000
	grantsMax = 10_000
	bytesMax  = 1 << 20
)

// Find returns where a user is, or would be.
func (all Users) Find(name string) (at int, found bool) {
	return slices.BinarySearchFunc(all, name, func(u User, name string) int { return strings.Compare(u.Name, name) })
}

// Kind is what a Change does.
type Kind string

// The kinds of changes.
const (
	AddUser       Kind = "add"
	AddGrants     Kind = "grant"
	RevokeGrants  Kind = "revoke"
	AddSecret     Kind = "secret"
	DropOldSecret Kind = "drop-old-secret"
	DropUser      Kind = "drop"
	SetLimit      Kind = "limit"
)

// Change is one change of one user.
type Change struct {
	Kind   Kind    `json:"kind"`
	Name   string  `json:"name"`
	Grants []Grant `json:"grants,omitempty"`
	Secret Hash    `json:"-"` // if it NeedsSecret
	// WriteRate is the new User.WriteRate of SetLimit; 0 lifts the limit.
	WriteRate int64 `json:"write_rate,omitempty"`
}

// NeedsSecret reports whether the user gets a secret by the change.
func (c *Change) NeedsSecret() bool { return c.Kind == AddUser || c.Kind == AddSecret }

// ConflictError is a change that does not fit the users as they are.
type ConflictError struct{ Reason string }

// Error is the reason.
func (e *ConflictError) Error() string { return e.Reason }

// Conflict tells it from a change that is wrong in itself.
func (e *ConflictError) Conflict() bool { return true }

func conflictf(format string, args ...any) error { return &ConflictError{fmt.Sprintf(format, args...)} }

var userName = regexp.MustCompile(`^[A-Za-z0-9_][A-Za-z0-9_.@-]{0,127}$`)

func (c *Change) validate() error {
	ofGrants := c.Kind == AddGrants || c.Kind == RevokeGrants
	switch {
	case !userName.MatchString(c.Name):
		return fmt.Errorf("%.130q is not a valid user name: use up to 128 letters, digits and _ . @ -", c.Name)
	case ofGrants && len(c.Grants) == 0:
		return fmt.Errorf("there is nothing to %s: pass --read, --append, --write, --ddl, --monitor or --administrator", c.Kind)
	case !ofGrants && c.Kind != AddUser && len(c.Grants) > 0:
		return fmt.Errorf("permissions cannot be combined with %q", c.Kind)
	case c.Kind != SetLimit && c.WriteRate != 0:
		return fmt.Errorf("a write rate cannot be combined with %.70q: set it with %q", c.Kind, SetLimit)
	}
	for _, g := range c.Grants {
		if g.Right == 0 || g.On == (Scope{}) || g.Right == Admin && g != Administer() {
			return fmt.Errorf("a grant needs a permission and a resource; admin applies only to %s", Everything())
		}
		if g.Right == Monitor && g != Monitoring() {
			return fmt.Errorf("monitor applies only to %s: the metrics cannot be granted in part", Everything())
		}
		if g.On.OfBuckets() && g.Right != Read && g.Right != Write {
			return fmt.Errorf("only read and write apply to buckets, such as %.70q", g.On)
		}
		if g.Right == Define && g.On.Stream != "" {
			return fmt.Errorf("%.70q is a stream: define applies only to table:KEYSPACE.TABLE or keyspace:KEYSPACE", g.On)
		}
	}
	return checkWriteRate(c.WriteRate)
}

// Apply returns the users after the change.
func (c *Change) Apply(before Users) (Users, error) {
	if err := c.validate(); err != nil {
		return nil, err
	}
	all := slices.Clone(before)
	at, found := all.Find(c.Name)
	switch {
	case found && c.Kind == AddUser:
		return nil, conflictf(`user %[1]s already exists: "dunlin user secret %[1]s" generates a new password for it`, c.Name)
	case c.Kind == AddUser:
		all = slices.Insert(all, at, User{Name: c.Name, Secrets: []Hash{c.Secret}})
	case !found:
		return nil, conflictf(`there is no user %s: "dunlin user list" shows all users`, c.Name)
	case c.Kind == DropUser:
		return all.Without(c.Name), nil
	}
	if err := c.edit(&all[at]); err != nil {
		return nil, err
	}
	return all, all.checkBounds()
}

// edit changes a user, and none of the slices that it shares with the one before.
func (c *Change) edit(u *User) error {
	u.Grants = slices.Clone(u.Grants)
	switch c.Kind {
	case AddUser, AddGrants:
		for _, g := range c.Grants {
			if !slices.Contains(u.Grants, g) {
				u.Grants = append(u.Grants, g)
			}
		}
	case RevokeGrants:
		for _, g := range c.Grants {
			if !slices.Contains(u.Grants, g) {
				return conflictf("%s was not granted %s, but %.500s: revoke a permission exactly as it was granted", u.Name, g, cmp.Or(Flags(u.Grants), "nothing"))
			}
		}
		u.Grants = slices.DeleteFunc(u.Grants, func(g Grant) bool { return slices.Contains(c.Grants, g) })
	case AddSecret:
		if len(u.Secrets) > 1 {
			return conflictf(`%[1]s already has two passwords: "dunlin user secret %[1]s --drop-old" revokes the older one`, u.Name)
		}
		u.Secrets = append(slices.Clone(u.Secrets), c.Secret)
	case DropOldSecret:
		if len(u.Secrets) < 2 {
			return conflictf(`%[1]s has only one password, which stays valid: first generate a new one with "dunlin user secret %[1]s"`, u.Name)
		}
		u.Secrets = u.Secrets[1:]
	case SetLimit:
		return u.setWriteRate(c.WriteRate)
	default:
		return fmt.Errorf("%.70q is not a user operation: use add, grant, revoke, secret, drop-old-secret, limit or drop", c.Kind)
	}
	return nil
}

// checkBounds leaves secrets out, so that there is always room for a new one.
func (all Users) checkBounds() error {
	var grants []Grant
	roles := 0
	for _, u := range all {
		grants = append(grants, u.Grants...)
		roles += len(u.Roles)
	}
	text, err := json.Marshal(grants)
	if len(all) > usersMax || len(grants)+roles > grantsMax || len(text) > bytesMax {
		return conflictf("a cluster has at most %d users, and %d grants of %d KiB in total: drop some, or grant a prefix instead of single streams", usersMax, grantsMax, bytesMax>>10)
	}
	return err
}
