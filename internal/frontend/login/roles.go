package login

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/access"
)

// Role returns who the caller is now; nil if it has not logged in, or its login is void.
func (c *Caller) Role() *access.Role {
	c.refresh()
	return c.role
}

// RoleIn is Role by another version of the catalog.
func (c *Caller) RoleIn(p *access.Policy) *access.Role { return roleBy(p, c.Name, c.secret) }

// Choose hashes the password that a user is to have, when it is the caller's turn. If the user
// has it already it keeps its hash, so that those who have logged in by it stay so.
func (c *Caller) Choose(ctx context.Context, user, password string) (hash access.Hash, err error) {
	var has []access.Hash
	if role := c.logins.env.Policy().Role(user); role != nil {
		has = role.Secrets
	}
	busy := c.logins.turns.Do(ctx, c.Name, func() time.Duration {
		began := time.Now()
		if i := slices.IndexFunc(has, func(h access.Hash) bool { return h.Matches(password) }); i >= 0 {
			hash = has[i]
		} else {
			hash, err = access.Choose(password)
		}
		return time.Since(began)
	})
	return hash, cmp.Or(busy, err)
}
