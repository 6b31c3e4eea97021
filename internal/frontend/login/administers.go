package login

import "github.com/dunlindb/dunlin/access"

// Administers reports whether the caller may make an administrator's change by CQL, as everybody may
// in an open cluster.
func (c *Caller) Administers() bool {
	c.refresh()
	return !c.policy.Protected || (c.role != nil && c.role.May(new(access.Administer())))
}
