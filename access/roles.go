package access

import (
	"cmp"
	"path"
	"slices"
)

// Permissions are the right's names in CQL. Admin has none: it makes a superuser. CQL does not know Monitor.
func (r Right) Permissions() []string {
	return [Monitor + 1][]string{Read: {"SELECT"}, Append: {"APPEND"}, Write: {"MODIFY"}, Define: {"CREATE", "ALTER", "DROP"}}[r]
}

// Resource is the scope as system_auth has it: data/keyspace/table, and behind that its streams or buckets.
func (s Scope) Resource() string {
	table := path.Join("data", s.Keyspace, s.Table)
	switch {
	case s == Everything():
		return "data"
	case s.Stream != "" || s.OfBuckets():
		return table + "/" + s.String()
	}
	return table
}

// Administrator reports whether the user is one by a grant of its own.
func (u User) Administrator() bool { return slices.Contains(u.Grants, Administer()) }

// Put returns the users with one more, or with one in the place of that of its name.
func (all Users) Put(u User) (Users, error) {
	all = slices.Clone(all)
	if at, found := all.Find(u.Name); found {
		all[at] = u
	} else {
		all = slices.Insert(all, at, u)
	}
	return all, cmp.Or((&Change{Kind: AddUser, Name: u.Name, Grants: u.Grants}).validate(), checkWriteRate(u.WriteRate), all.checkBounds())
}

// Without returns the users but one. Its members do not become those of the next of that name.
func (all Users) Without(name string) (rest Users) {
	for _, u := range all {
		if u.Name != name {
			u.Roles = slices.DeleteFunc(slices.Clone(u.Roles), func(role string) bool { return role == name })
			rest = append(rest, u)
		}
	}
	return rest
}

// Forget returns the users without their grants on what is gone: the very same, if they have none.
func (all Users) Forget(gone func(Scope) bool) Users {
	dead := func(g Grant) bool { return gone(g.On) }
	if !slices.ContainsFunc(all, func(u User) bool { return slices.ContainsFunc(u.Grants, dead) }) {
		return all
	}
	all = slices.Clone(all)
	for i := range all {
		all[i].Grants = slices.DeleteFunc(slices.Clone(all[i].Grants), dead)
	}
	return all
}

// inherit finds the roles that a user is a member of, however indirectly.
func (p *Policy) inherit(r *Role) {
	seen := map[string]bool{r.Name: true}
	r.all = []*Role{r}
	for i := 0; i < len(r.all); i++ {
		for _, name := range r.all[i].Roles {
			if !seen[name] && p.roles[name] != nil {
				seen[name] = true
				r.all = append(r.all, p.roles[name])
			}
		}
	}
}

// Is reports whether the user has a name, or the rights of the role that has it.
func (r *Role) Is(name string) bool {
	return slices.ContainsFunc(r.all, func(o *Role) bool { return o.Name == name })
}
