package document

import (
	"slices"

	"github.com/dunlindb/dunlin/access"
	"github.com/dunlindb/dunlin/internal/model/schema"
)

// Revoked is a grant that a DROP has taken from a user, and that undoing the DROP gives back.
// It cannot stay with the user meanwhile, who would have rights on the next table of that name.
type Revoked struct {
	User   string       `json:"user"`
	Grant  access.Grant `json:"grant"`
	Tables []uint32     `json:"tables"` // the offline ones that it was about
}

// revokedMax limits the table ids in Document.Revoked, and so its entries. They are part of the
// root, which every version sends.
const revokedMax = 2048

// followGrants brings the grants in line with a schema that has changed. Grants on what is gone
// are revoked, and those on what is back are given again.
func (d *Document) followGrants(before *schema.Schema) {
	missing := d.missing()
	d.Revoked = slices.Clone(d.Revoked)
	for _, r := range d.Revoked {
		if !missing(r.Grant.On) && d.undoes(before, r) {
			grant := access.Change{Kind: access.AddGrants, Name: r.User, Grants: []access.Grant{r.Grant}}
			if users, err := grant.Apply(d.Users); err == nil { // else there is no room: the rows matter more
				d.Users = users
			}
		}
	}
	for _, u := range d.Users {
		for _, g := range u.Grants {
			if missing(g.On) {
				d.Revoked = append(d.Revoked, Revoked{User: u.Name, Grant: g, Tables: tablesIn(before, g.On)})
			}
		}
	}
	d.Users = d.Users.Forget(missing)
	d.pruneRevoked()
}

// undoes reports whether the change from a schema has brought back what a grant was about. A
// keyspace that somebody has created since under the same name is not that.
func (d *Document) undoes(before *schema.Schema, r Revoked) bool {
	if r.Grant.On.Table == "" && before.Keyspace(r.Grant.On.Keyspace) != nil {
		return false
	}
	back := tablesIn(&d.Schema, r.Grant.On)
	return slices.ContainsFunc(r.Tables, func(id uint32) bool { return slices.Contains(back, id) })
}

// tablesIn lists the online tables in the scope of a grant.
func tablesIn(s *schema.Schema, on access.Scope) (ids []uint32) {
	for _, t := range s.Tables {
		if t.Offline == nil && t.Keyspace == on.Keyspace && (on.Table == "" || on.Table == t.Name) {
			ids = append(ids, t.ID)
		}
	}
	return ids
}

// pruneRevoked removes the entries that can no longer be given back, and the oldest beyond the
// limit. A user who is dropped loses them at once, so another of that name inherits nothing.
func (d *Document) pruneRevoked() {
	var kept []Revoked
	ids := 0
	for _, r := range slices.Backward(d.Revoked) {
		r.Tables = slices.DeleteFunc(slices.Clone(r.Tables), func(id uint32) bool {
			t := d.Schema.Table(id)
			return t == nil || t.Offline == nil
		})
		_, exists := d.Users.Find(r.User)
		if exists && len(r.Tables) > 0 && ids+len(r.Tables) <= revokedMax {
			kept = append(kept, r)
			ids += len(r.Tables)
		}
	}
	slices.Reverse(kept)
	d.Revoked = kept
}
