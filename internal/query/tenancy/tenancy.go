// Package tenancy decides which streams a request with the header X-Scope-OrgID may reach. It does no I/O.
//
// The header hides the streams of other tenants, and dunlin/refused, which has lines of all tenants.
// Ordinary streams belong to no tenant, and stay visible. The header grants nothing.
//
// Each decision depends only on names, and not on what is stored. So a refusal does not tell whether
// a tenant or a stream exists.
package tenancy

import (
	"bytes"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/dunlindb/dunlin/internal/format/labelset"
)

// refusedStream is rows.RefusedStream.
const refusedStream = "dunlin/refused"

// headerKey spares each request the allocation that Header.Get needs for this spelling.
var headerKey = http.CanonicalHeaderKey(labelset.Header)

// Error is a request that its header does not allow.
type Error struct{ reason string }

func (e *Error) Error() string { return labelset.Header + " " + e.reason }

// ErrUnconfined is the error of a route that cannot keep to one tenant.
var ErrUnconfined error = &Error{"is set, but this route cannot be confined to a tenant: send the request without that header"}

var errSeveral = &Error{"is given with different values: send one tenant in a request"}

// Scope is what a request may reach. The zero Scope is that of a request without the header, and hides nothing.
type Scope struct{ name, prefix string }

// Of reads the header. It refuses different values, because a gateway may have added its value after a client's.
func Of(h http.Header) (Scope, error) {
	values := h[headerKey]
	if slices.ContainsFunc(values, func(value string) bool { return value != values[0] }) {
		return Scope{}, errSeveral
	}
	if len(values) == 0 {
		return Scope{}, nil
	}
	return Named(values[0]), nil
}

// Named returns the Scope of a tenant, or for "" the zero Scope.
func Named(tenant string) Scope {
	if tenant == "" {
		return Scope{}
	}
	return Scope{name: tenant, prefix: labelset.Prefix(tenant)}
}

// Refuse returns ErrUnconfined if a request names a tenant.
func Refuse(h http.Header) error {
	if s, err := Of(h); err != nil || s.name != "" {
		return ErrUnconfined
	}
	return nil
}

// Name returns the tenant, or "" for the zero Scope.
func (s Scope) Name() string { return s.name }

// Hides reports whether a stream is out of reach.
func (s Scope) Hides(stream []byte) bool { return s.name != "" && labelset.IsForeign(s.prefix, stream) }

// CheckStream refuses a hidden stream.
func (s Scope) CheckStream(stream []byte) error {
	if !s.Hides(stream) {
		return nil
	}
	return s.Refusal(fmt.Sprintf("the stream %.100q", stream))
}

// CheckAppend refuses another tenant's label set. A shipper that names streams by namespace and pod
// may write loki/loki-0/app. That line is no tenant's, and a refusal would block all lines behind it.
func (s Scope) CheckAppend(stream []byte) error {
	if s.Hides(stream) && labelset.IsSet(stream) {
		return s.CheckStream(stream)
	}
	return nil
}

// CheckPrefix refuses a prefix with which the name of a hidden stream could begin. For the tenant shop,
// it accepts orders/ and loki/shop/, but not loki/shop, which also begins loki/shop2/.
// The error has the subject in place of the prefix, which the caller may not know.
func (s Scope) CheckPrefix(prefix, subject string) error {
	if s.name == "" || strings.HasPrefix(prefix, s.prefix) {
		return nil
	}
	if strings.HasPrefix(prefix, labelset.Root) || strings.HasPrefix(labelset.Root, prefix) || strings.HasPrefix(refusedStream, prefix) {
		return s.Refusal(subject)
	}
	return nil
}

// Refusal returns the error for a subject that the scope hides.
func (s Scope) Refusal(subject string) error {
	return &Error{fmt.Sprintf("is %.150q, but %s may have other tenants' lines: stay under %.460s, or send the request without that header",
		s.name, subject, s.prefix)}
}

// Past returns the position after a hidden stream and all other streams of its tenant.
func Past(hidden []byte) []byte {
	rest, pushed := bytes.CutPrefix(hidden, []byte(labelset.Root))
	if !pushed {
		return hidden
	}
	tenant, _, _ := bytes.Cut(rest, []byte("/"))
	// UTF-8 has no byte 0xff. If a name had that byte all the same, a listing must not move backward.
	return []byte(max(labelset.Root+string(tenant)+"/\xff", string(hidden)))
}
