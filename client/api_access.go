package client

import (
	"time"

	"github.com/dunlindb/dunlin/access"
)

// The variables that LoginFromEnvironment reads, beside DUNLIN_INSECURE. The last one names a file.
const (
	UserVariable     = "DUNLIN_USER"
	PasswordVariable = "DUNLIN_PASSWORD"
	CAVariable       = "DUNLIN_CA"
)

// NodeVariable gives the addresses of nodes to the dunlin command.
const NodeVariable = "DUNLIN_NODE"

// Files that a node writes into its data directory.
const (
	KeyFile        = "admin.key"   // makes its reader the node's administrator, until the node stops
	URLFile        = "admin.url"   // where the key is good
	CAFile         = "ca.pem"      // what clients trust
	FirstLoginFile = "first-login" // what the founder of a protected cluster has shown
)

// User is what administrators see of one.
type User struct {
	Name    string         `json:"name"`
	Secrets []string       `json:"secrets"` // "generated" or "chosen"; the newest last
	Grants  []access.Grant `json:"grants"`
	Roles   []string       `json:"roles,omitempty"` // whose rights it has too
	NoLogin bool           `json:"no_login,omitempty"`
	// WriteRate limits the bytes per second that the user writes through each node; 0 is no limit.
	WriteRate int64 `json:"write_rate,omitempty"`
}

// UserChange asks for a change of a user.
type UserChange struct {
	access.Change
	Password string `json:"password,omitempty"` // the new secret; empty: one is generated
}

// AccessChanged is what has come of a change of who may do what.
type AccessChanged struct {
	User      *User  `json:"user,omitempty"`   // as it is now
	Secret    string `json:"secret,omitempty"` // that was generated; it is shown once
	Protected bool   `json:"protected"`        // false: anybody may read and write all the same
	// Unreached are members that go on as before until they hear of it.
	Unreached []string `json:"unreached,omitempty"`
}

// Authority is what clients of a cluster trust.
type Authority struct {
	PEM       string    `json:"pem"`           // the current one, and the next
	Next      time.Time `json:"next,omitzero"` // when that takes over
	Unreached []string  `json:"unreached,omitempty"`
}

// RotateRequest asks for a new authority.
type RotateRequest struct {
	Seconds float64 `json:"seconds"` // until it takes over
}

// RotateAfter is how long clients have to trust a new authority, unless the request says otherwise.
const RotateAfter = 7 * 24 * time.Hour
