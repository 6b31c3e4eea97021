package target

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"

	"github.com/dunlindb/dunlin/access"
	"github.com/dunlindb/dunlin/internal/cluster/document"
	"github.com/dunlindb/dunlin/internal/model/schema"
)

// addedUsers is what addUsers has done.
type addedUsers struct {
	added, kept, notes []string
}

// addUsers adds the users that a document lacks, and changes none that it has. It leaves out
// grants on missing tables, as DROP does: they would apply to whatever gets the name next.
func addUsers(d document.Document, users []access.User) (_ document.Document, did addedUsers, err error) {
	for _, u := range users {
		if _, exists := d.Users.Find(u.Name); exists {
			did.kept = append(did.kept, u.Name)
			continue
		}
		var granted, omitted []access.Grant
		for _, g := range u.Grants {
			if d.Has(g.On) {
				granted = append(granted, g)
			} else {
				omitted = append(omitted, g)
			}
		}
		if len(omitted) > 0 {
			did.notes = append(did.notes, fmt.Sprintf("user %s does not get permissions on what the cluster lacks: %s", u.Name, access.Flags(omitted)))
		}
		u.Grants = granted
		if err = checkUser(&u, users, d.FeatureLevel()); err == nil {
			d.Users, err = d.Users.Put(u)
		}
		if err != nil {
			return d, did, fmt.Errorf("user %q: %w", u.Name, err)
		}
		did.added = append(did.added, u.Name)
	}
	if len(did.added) > 0 && !d.Protected() {
		did.notes = append(did.notes, `authentication is off in this cluster: turn it on with "dunlin auth on"`)
	}
	return d, did, nil
}

func checkUser(u *access.User, all []access.User, level schema.FeatureLevel) error {
	const maxSecrets = 2
	if len(u.Secrets) > maxSecrets {
		return errors.New("it has more than two passwords")
	}
	for _, h := range u.Secrets {
		_, isBcrypt := access.Import(h.Bcrypt)
		if h.Slow() && !isBcrypt || !h.Slow() && len(h.SHA256) != sha256.Size {
			return errors.New("the hash of its password is malformed")
		}
	}
	for _, role := range u.Roles {
		if !slices.ContainsFunc(all, func(o access.User) bool { return o.Name == role }) {
			return fmt.Errorf("its role %q is not among the users", role)
		}
	}
	return document.CheckGrants(level, u.Grants)
}
