package login

import "github.com/dunlindb/dunlin/internal/frontend/usage"

// Usage returns the account that counts and limits the caller's use of this node.
func (c *Caller) Usage() *usage.Account { return c.logins.usage.Account(c.Name) }

// writeRate is a usage.Lookup.
func (l *Logins) writeRate(user string) (bytesPerSecond int64, exists bool) {
	role := l.env.Policy().Role(user)
	if role == nil {
		return 0, false
	}
	return role.WriteRate, true
}
