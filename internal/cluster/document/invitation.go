package document

import (
	"slices"
	"time"

	"github.com/dunlindb/dunlin/internal/cluster/invite"
)

// Invitation lets nodes join that know its token, until it expires.
type Invitation struct {
	Secret  invite.Secret `json:"secret"` // of the token
	Expires time.Time     `json:"expires"`
}

const (
	// invitationsMax bounds the invitations of a document.
	invitationsMax = 64
	// explained is for how long an invitation is kept that has expired: who comes too late
	// is told so.
	explained = 7 * 24 * time.Hour
)

// Invite adds an invitation at a time.
func (d Document) Invite(i Invitation, now time.Time) (Document, error) {
	all := slices.Clone(d.Invitations)
	if slices.ContainsFunc(all, func(o Invitation) bool { return slices.Equal(o.Secret, i.Secret) }) {
		return d, ErrUnchanged // an earlier try was decided
	}
	all = slices.DeleteFunc(all, func(o Invitation) bool { return now.After(o.Expires.Add(explained)) })
	for len(all) >= invitationsMax {
		first := slices.MinFunc(all, func(a, b Invitation) int { return a.Expires.Compare(b.Expires) })
		if !now.After(first.Expires) {
			return d, Conflictf("there are already %d valid join tokens: use one of them, or wait until one expires at %s", len(all), first.Expires.UTC().Format(time.RFC3339))
		}
		all = slices.DeleteFunc(all, func(o Invitation) bool { return o.Expires.Equal(first.Expires) })
	}
	d.Invitations = append(all, i)
	return d, nil
}
