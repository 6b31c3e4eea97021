package document

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/google/uuid"

	"github.com/dunlindb/dunlin/access"
	"github.com/dunlindb/dunlin/internal/cluster/certs"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/ring"
)

// GossipKeyBytes is the length of the key that encrypts gossip (AES-256).
const GossipKeyBytes = 32

// Hash identifies a document by its encoded bytes.
type Hash [sha256.Size]byte

// MarshalText writes a hash in hexadecimal.
func (h Hash) MarshalText() ([]byte, error) { return []byte(hex.EncodeToString(h[:])), nil }

// UnmarshalText reads what MarshalText writes.
func (h *Hash) UnmarshalText(text []byte) error {
	if len(text) != hex.EncodedLen(len(h)) {
		return fmt.Errorf("catalog: a hash must have %d characters, not %d", hex.EncodedLen(len(h)), len(text))
	}
	_, err := hex.Decode(h[:], text)
	return err
}

// String is the hash's first characters, for logs.
func (h Hash) String() string { return hex.EncodeToString(h[:6]) }

// Settings are what was chosen when the cluster was made.
type Settings struct {
	ReplicationFactor int `json:"replication_factor"` // of the built-in keyspace
}

// Document is one version of the catalog.
type Document struct {
	Format  int       `json:"format"`
	Cluster uuid.UUID `json:"cluster"`
	Name    string    `json:"name"`
	schema.Version
	Previous  Hash          `json:"previous"`          // of the document before
	Proposal  uuid.UUID     `json:"proposal"`          // distinguishes proposals of equal content
	Earlier   []uuid.UUID   `json:"earlier,omitempty"` // proposals of the versions before, EarlierMax at most, the last one last
	Settings  Settings      `json:"settings"`
	GossipKey []byte        `json:"gossip_key"`
	Layout    ring.Layout   `json:"layout"`
	Schema    schema.Schema `json:"schema"`
	// Removed are the nodes that may not come back, Replacing a dead one whose ranges
	// the next node that joins takes.
	Removed    []Removed    `json:"removed,omitempty"`
	Replacing  *ring.NodeID `json:"replacing,omitempty"`
	Recoveries []Recovery   `json:"recoveries,omitempty"`
	// ReplacingLoses are the keyspaces whose loss of ranges was accepted with Replacing.
	ReplacingLoses []string `json:"replacing_loses,omitempty"`
	// Invitations are for nodes that want to join.
	Invitations []Invitation `json:"invitations,omitempty"`
	// Users may log in, and Authorities sign what nodes show to them. Both are only ever replaced whole.
	Users       access.Users      `json:"users,omitempty"`
	Authorities certs.Authorities `json:"authorities,omitempty"`
	// Revoked are the grants that come back if a DROP is undone. It is only ever replaced whole.
	Revoked []Revoked `json:"revoked,omitempty"`
	// Events is kept by TrackCompleteness.
	Events schema.Completeness `json:"events_complete,omitzero"`
	// LastBackup is nil until a backup is reported. It is only ever replaced whole.
	LastBackup *Backup `json:"last_backup,omitempty"`
	// RecoveryLoss is nil unless a recovery has lost ranges. It is only ever replaced whole. It is not
	// a field of Recovery, because release 0.5 keeps unknown fields only in list elements that have an id.
	RecoveryLoss *RecoveryLoss `json:"recovery_loss,omitempty"`
}

// EarlierMax is how many versions back a document tells whose proposals they were.
const EarlierMax = 32

// Precede makes next the document after d, which has a hash, and stamps the tables that it changes.
func (d *Document) Precede(next *Document, hash Hash) {
	next.Version, next.Previous = d.Version.Next(), hash
	next.Schema.Stamp(&d.Schema, next.Number)
	next.pruneRevoked()
	next.Earlier = append(slices.Clone(d.Earlier[max(0, len(d.Earlier)-EarlierMax+1):]), d.Proposal)
}

// Removed is a node that was a member.
type Removed struct {
	ID      ring.NodeID `json:"id"`
	Kind    string      `json:"kind"` // of the change that removed it
	Version uint64      `json:"version"`
}

// Recovery is a time when somebody gave up a majority for lost.
type Recovery struct {
	Generation uint64        `json:"generation"`
	At         time.Time     `json:"at"`
	By         ring.NodeID   `json:"by"`
	Survivors  []ring.NodeID `json:"survivors"`
	Reason     string        `json:"reason"`
}

// WasRemoved finds a node among those that may not come back.
func (d *Document) WasRemoved(id ring.NodeID) (Removed, bool) {
	i := slices.IndexFunc(d.Removed, func(r Removed) bool { return r.ID == id })
	if i < 0 {
		return Removed{}, false
	}
	return d.Removed[i], true
}

// GaveUp reports whether a recovery has given up a member that has heard of generations
// up to one: for good, unlike a change that may be aborted.
func (d *Document) GaveUp(id ring.NodeID, generation uint64) bool {
	m, ok := d.Member(id)
	return ok && m.State == ring.Dead && slices.ContainsFunc(d.Recoveries, func(r Recovery) bool { return r.Generation > generation && !slices.Contains(r.Survivors, id) })
}

// Replaces reports whether a member is to be replaced by the next node that joins.
func (d *Document) Replaces(id ring.NodeID) bool { return d.Replacing != nil && *d.Replacing == id }

// Clone copies a document, so that a change cannot reach the original.
func (d Document) Clone() Document {
	d.GossipKey = slices.Clone(d.GossipKey)
	d.Layout = d.Layout.Clone()
	d.Schema = d.Schema.Clone()
	d.Removed, d.Recoveries, d.Invitations = slices.Clone(d.Removed), slices.Clone(d.Recoveries), slices.Clone(d.Invitations)
	d.ReplacingLoses = slices.Clone(d.ReplacingLoses)
	return d
}

// Member finds a member.
func (d *Document) Member(id ring.NodeID) (ring.Member, bool) {
	i, ok := d.Layout.Index(id)
	if !ok {
		return ring.Member{}, false
	}
	return d.Layout.Members[i], true
}

// MemberOf finds the member that a key belongs to.
func (d *Document) MemberOf(key ring.Key) (ring.Member, bool) {
	i := slices.IndexFunc(d.Layout.Members, func(m ring.Member) bool { return m.Key == key })
	if i < 0 {
		return ring.Member{}, false
	}
	return d.Layout.Members[i], true
}

// TookOut reports whether this version has taken a member out. That one had a vote on it, and
// so knows the gossip key in it.
func (d *Document) TookOut() bool {
	n := len(d.Removed)
	return n > 0 && d.Removed[n-1].Version >= d.Number
}

// Rekeys reports whether the document that follows has to have another gossip key, because
// somebody knows the present one who is no member by it.
func (d *Document) Rekeys(next *Document) bool {
	return d.TookOut() || slices.ContainsFunc(d.Layout.Members, func(m ring.Member) bool {
		_, stays := next.Member(m.ID)
		return !stays
	})
}

// OnlyJoins reports whether a member is joining and nothing counts yet that it holds: it
// may be dropped as if it had never come.
func (d *Document) OnlyJoins(id ring.NodeID) bool {
	m, ok := d.Member(id)
	return ok && m.State == ring.Joining && d.Layout.Change.Phase != ring.Flipped
}

func (d *Document) validate() error {
	switch {
	case d.Format < formatOpen:
		return Invalidf("the catalog has format %d, which this release cannot read: keep the directory, run the release that wrote it, and see docs/upgrade.md", d.Format)
	case d.Cluster == uuid.Nil || d.Name == "" || len(d.Name) > NameMax:
		return Invalidf("the catalog has no cluster id")
	case d.Number == 0:
		return Invalidf("the catalog has no version")
	case len(d.GossipKey) != GossipKeyBytes:
		return Invalidf("catalog version %s has a gossip key of %d bytes", d.Version, len(d.GossipKey))
	case len(d.Invitations) > invitationsMax:
		return Invalidf("catalog version %s has too many join tokens: %d", d.Version, len(d.Invitations))
	}
	for _, m := range d.Layout.Members {
		if holder, _ := d.MemberOf(m.Key); m.Key == (ring.Key{}) || holder.ID != m.ID {
			return Invalidf("catalog version %s: member %s has no key of its own", d.Version, m.ID)
		}
		if err := CheckAddresses(m.Addresses); err != nil {
			return Invalidf("catalog version %s: member %s: %v", d.Version, m.ID, err)
		}
	}
	for _, k := range d.Schema.Keyspaces {
		if k.Replication.Next != nil && d.Layout.Change == nil {
			return Invalidf("catalog version %s: the replication of keyspace %s is changing without a topology change", d.Version, k.Name)
		}
		if k.Queued != nil && k.Offline() {
			return Invalidf("catalog version %s: keyspace %s cannot have a queued change of its replication", d.Version, k.Name)
		}
	}
	for rng, at := range d.Layout.ChangedAt {
		if at > d.Number {
			return Invalidf("catalog version %s: range %d claims to have changed at version %d", d.Version, rng, at)
		}
	}
	return nil
}

// CheckSuccessor reports what forbids next to follow d. Whether next is valid by
// itself is decode's question.
func (d *Document) CheckSuccessor(next *Document) error {
	switch {
	case next.Cluster != d.Cluster || next.Version != d.Version.Next():
		return Invalidf("catalog version %s of cluster %s does not follow version %s of %s", next.Version, next.Cluster, d.Version, d.Cluster)
	case d.Protected() && !next.Protected():
		return Invalidf("authentication cannot be turned off once it is on")
	case next.FeatureLevel() < d.FeatureLevel():
		return Invalidf("an upgrade cannot be rolled back")
	}
	if err := d.checkLayout(next); err != nil {
		return err
	}
	if d.Rekeys(next) && slices.Equal(next.GossipKey, d.GossipKey) {
		return Invalidf("catalog version %s keeps a gossip key that a removed node knows", next.Version)
	}
	if len(next.Removed) < len(d.Removed) || !slices.Equal(next.Removed[:len(d.Removed)], d.Removed) || len(next.Recoveries) != len(d.Recoveries) {
		return Invalidf("records of removals and recoveries cannot be deleted")
	}
	if err := d.Schema.CheckChange(&next.Schema, next.Number); err != nil {
		return Invalidf("%v", err)
	}
	return nil
}

// checkLayout is CheckSuccessor for who holds what. Keyspaces may come and go at any time.
func (d *Document) checkLayout(next *Document) error {
	before, then := d.Schema.Placements(), make([]ring.Placement, len(d.Schema.Keyspaces))
	for _, k := range next.Schema.Keyspaces {
		i := slices.IndexFunc(d.Schema.Keyspaces, func(o schema.Keyspace) bool { return o.Name == k.Name })
		if i >= 0 { // a new keyspace may begin a change, or share the one in progress
			then[i] = k.Replication
		}
	}
	if err := ring.CheckStep(&d.Layout, &next.Layout, next.Number, before, then); err != nil {
		return Invalidf("%v", err)
	}
	for _, m := range d.Layout.Members {
		now, stays := next.Member(m.ID)
		_, removed := next.WasRemoved(m.ID)
		if stays && now.Key != m.Key {
			return Invalidf("the key of member %s cannot change", m.ID)
		}
		if !stays && !removed && m.State != ring.Joining {
			return Invalidf("member %s is missing, but is not recorded as removed", m.ID)
		}
	}
	return nil
}

// NameMax bounds the names of clusters, zones and datacenters, in bytes.
const NameMax = 255

// CheckAddresses wants host:port in each address. That for CQL may be missing.
func CheckAddresses(a ring.Addresses) error {
	for _, s := range []struct{ what, address string }{
		{"internode", a.Internode}, {"gossip", a.Gossip}, {"http", a.HTTP}, {"admin", a.Admin}, {"cql", a.CQL},
	} {
		if s.what == "cql" && s.address == "" {
			continue
		}
		host, port, err := net.SplitHostPort(s.address)
		if err != nil || host == "" || port == "" || len(s.address) > NameMax {
			return fmt.Errorf("%s address is %q: give host:port", s.what, s.address)
		}
	}
	return nil
}
