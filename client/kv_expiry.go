package client

import (
	"errors"
	"math"
	"time"
)

// KeepExpiry, as the ttl of a put, stores a value until its Expires, or for ever if that is zero. So a
// value that was read keeps its expiry. Nodes refuse a time that has passed.
const KeepExpiry time.Duration = math.MinInt64 + 1 // Time.Sub returns the smallest duration when it overflows

// ErrExpiryUnknown refuses KeepExpiry for a value that has ExpiryUnknown. Nothing was written.
var ErrExpiryUnknown = errors.New("client: the value was read from a node that tells no expiries: give a ttl, or upgrade the nodes")

var errExpiresUnused = errors.New("client: the value has Expires, but the ttl 0 would keep it for ever: give KeepExpiry as the ttl")

// readExpires takes a time, or "never". Nodes of release 0.8 tell neither.
func (v *Value) readExpires(text string) {
	expires, err := time.Parse(time.RFC3339, text)
	v.Expires, v.ExpiryUnknown = expires, err != nil && text != "never"
}

// lifetime returns the parameter, or the field, that makes a value expire. Its name is empty for a permanent one.
func (v *Value) lifetime(ttl time.Duration) (name, text string, err error) {
	wasRead := v.Version != ""
	switch {
	case ttl == KeepExpiry && v.ExpiryUnknown && v.Expires.IsZero():
		return "", "", ErrExpiryUnknown
	case ttl != KeepExpiry && ttl != 0:
		return "ttl", ttl.String(), nil
	case v.Expires.IsZero(), ttl == 0 && wasRead:
		return "", "", nil
	case ttl == 0:
		return "", "", errExpiresUnused
	}
	return "expires", v.Expires.UTC().Format(time.RFC3339Nano), nil
}
