// Package labelset maps Loki's streams and lines to Dunlin's streams and events. It does no I/O.
//
// A set of labels is a stream whose name holds the tenant and the sorted labels:
//
//	loki/TENANT/GROUP/{app="cart",namespace="prod"}
//
// GROUP repeats one label, so that permissions, retention, erasure and tails, which all work on
// prefixes, can address a namespace. Names and data are stored, so their forms must never change.
package labelset

import (
	"bytes"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/dunlindb/dunlin/internal/format/jsonwalk"
)

// Header names the tenant of a request. In this package, the tenant "" is a request without it.
const Header = "X-Scope-OrgID"

// Root begins the name of every label set.
const Root = "loki/"

const (
	defaultTenant = "default"
	noGroup       = "-"
)

// GroupLabel is the label that decides a stream's group whenever the stream has that label.
const GroupLabel = "namespace"

// groupLabels are the candidates for GROUP, in order. They are no setting: two nodes with
// different lists would store a retried line in two streams.
var groupLabels = [...]string{GroupLabel, "k8s_namespace_name", "job"}

// Label is a name and a value.
type Label struct{ Name, Value string }

// RawLabel is a label that aliases the name of its stream, unless the value has an escape.
type RawLabel struct{ Name, Value []byte }

// UsualLabels is the room for a stream's labels that spares most calls of AppendLabels an allocation.
const UsualLabels = 24

// Set is the meaning of a stream's name.
type Set struct {
	Tenant string
	Labels []Label // sorted by name, and no value is empty
}

// maxTenant is the length that Loki allows. It leaves most of a name to the labels.
const maxTenant = 150

// CheckTenant checks the value of Header. The error reads on from the header's name.
func CheckTenant(tenant string) error {
	if len(tenant) > maxTenant {
		return fmt.Errorf("has %d bytes: use at most %d", len(tenant), maxTenant)
	}
	// Loki reads a|b as two tenants. As one name it would match nothing, and look like an empty result.
	if strings.Contains(tenant, "|") {
		return errors.New(`has a "|", which lists several tenants: send one request for each tenant`)
	}
	return nil
}

// Prefix returns the start of the names of a tenant's streams.
func Prefix(tenant string) string {
	if tenant == "" {
		tenant = defaultTenant
	}
	return Root + string(appendSegment(nil, tenant)) + "/"
}

// refusedStream is rows.RefusedStream, which has the refused lines of all tenants.
const refusedStream = "dunlin/refused"

// IsForeign reports whether a stream may have the lines of a tenant whose Prefix is not ownPrefix.
func IsForeign[Text string | []byte](ownPrefix string, name Text) bool {
	if string(name) == refusedStream {
		return true
	}
	startsWith := func(prefix string) bool { return len(name) >= len(prefix) && string(name[:len(prefix)]) == prefix }
	return startsWith(Root) && !startsWith(ownPrefix) && strings.Contains(string(name[len(Root):]), "/")
}

// GroupPrefix returns the start of the names of the streams whose GroupLabel has a value.
func GroupPrefix(tenant, value string) string {
	return Prefix(tenant) + string(appendGroup(nil, value)) + "/"
}

// Name returns the stream of some labels, in any order. A label with an empty value does not exist.
// The error says that a label's name is invalid or repeated, or that no label is left.
func Name(tenant string, labels []Label) (string, error) {
	labels = slices.DeleteFunc(slices.Clone(labels), func(l Label) bool { return l.Value == "" })
	slices.SortFunc(labels, compareNames)
	if len(labels) == 0 {
		return "", errors.New("a stream needs a label with a value")
	}
	for i, l := range labels {
		if !IsName(l.Name) {
			return "", fmt.Errorf("the name of the label %.64q is invalid: use ASCII letters, digits and _, and no digit first", l.Name)
		}
		if i > 0 && l.Name == labels[i-1].Name {
			return "", fmt.Errorf("the label %.64q is given twice", l.Name)
		}
		labels[i].Value = strings.ToValidUTF8(l.Value, "\uFFFD")
	}
	name := []byte(GroupPrefix(tenant, groupLabelOf(labels).Value))
	separator := byte('{')
	for _, l := range labels {
		name = append(append(name, separator), l.Name...)
		name = appendString(append(name, '='), l.Value)
		separator = ','
	}
	return string(append(name, '}')), nil
}

// groupLabelOf returns the label that decides the group, or the zero label.
func groupLabelOf(labels []Label) Label {
	for _, candidate := range groupLabels {
		if i := slices.IndexFunc(labels, func(l Label) bool { return l.Name == candidate }); i >= 0 {
			return labels[i]
		}
	}
	return Label{}
}

// Parse is the inverse of Name. It returns false for an ordinary stream.
func Parse(name string) (Set, bool) {
	raw, ok := AppendLabels(nil, []byte(name))
	if !ok {
		return Set{}, false
	}
	segment, _, _ := strings.Cut(name[len(Root):], "/")
	tenant, err := url.PathUnescape(segment)
	if err != nil || !strings.HasPrefix(name, Prefix(tenant)) {
		return Set{}, false
	}
	set := Set{Tenant: tenant, Labels: make([]Label, len(raw))}
	for i, l := range raw {
		set.Labels[i] = Label{string(l.Name), string(l.Value)}
	}
	return set, true
}

// AppendLabels appends the labels in a stream's name, and returns false for an ordinary stream.
// It allocates only for an escape. The caller checks the tenant, by Prefix.
//
// A name whose group does not follow from its labels is no label set. A user who may write only
// loki/shop/dev/ could otherwise add lines to the results of {namespace="prod"}.
func AppendLabels(dst []RawLabel, name []byte) ([]RawLabel, bool) {
	rest, found := bytes.CutPrefix(name, []byte(Root))
	_, rest, _ = bytes.Cut(rest, []byte("/"))
	group, rest, _ := bytes.Cut(rest, []byte("/"))
	if !found || len(rest) == 0 || rest[0] != '{' {
		return dst, false
	}
	all := dst
	var previous []byte
	for more := true; more; more = len(rest) > 0 && rest[0] == ',' {
		var l RawLabel
		l, rest, found = cutLabel(rest[1:])
		if !found || bytes.Compare(previous, l.Name) >= 0 {
			return dst, false
		}
		all, previous = append(all, l), l.Name
	}
	var buffer [128]byte
	if string(rest) != "}" || !bytes.Equal(group, appendGroup(buffer[:0], groupOf(all[len(dst):]))) {
		return dst, false
	}
	return all, true
}

// IsSet reports whether a stream is a label set.
func IsSet(name []byte) bool {
	var room [UsualLabels]RawLabel
	_, isSet := AppendLabels(room[:0], name)
	return isSet
}

// cutLabel reads name="value" from the start of text.
func cutLabel(text []byte) (l RawLabel, rest []byte, ok bool) {
	n := nameLength(text)
	quoted, found := bytes.CutPrefix(text[n:], []byte(`="`))
	if n == 0 || !found {
		return l, nil, false
	}
	escaped := false
	for i := 0; i < len(quoted); i++ {
		switch quoted[i] {
		case '\\':
			escaped = true
			i++
		case '"':
			l = RawLabel{text[:n], quoted[:i]}
			if escaped {
				l.Value = jsonwalk.Unescaped(l.Value, new([]byte))
			}
			return l, quoted[i+1:], i > 0
		}
	}
	return l, nil, false
}

// Value returns the value of a label, or nil.
func Value(labels []RawLabel, name string) []byte {
	for _, l := range labels {
		if string(l.Name) == name {
			return l.Value
		}
	}
	return nil
}

func groupOf(labels []RawLabel) []byte {
	for _, candidate := range groupLabels {
		if value := Value(labels, candidate); value != nil {
			return value
		}
	}
	return nil
}

// IsName reports whether a label may have a name.
func IsName(name string) bool { return name != "" && nameLength(name) == len(name) }

// nameLength returns the length of the label's name that starts text.
func nameLength[Text string | []byte](text Text) int {
	for i := range len(text) {
		if b := text[i]; !isLetter(b) && b != '_' && (i == 0 || !isDigit(b)) {
			return i
		}
	}
	return len(text)
}

func appendGroup[Text string | []byte](dst []byte, value Text) []byte {
	switch string(value) {
	case "":
		return append(dst, noGroup...)
	case noGroup:
		return append(dst, "%2D"...)
	}
	return appendSegment(dst, value)
}

// appendSegment percent-encodes all but the unreserved characters of RFC 3986.
func appendSegment[Text string | []byte](dst []byte, text Text) []byte {
	const hex = "0123456789ABCDEF"
	for i := range len(text) {
		if b := text[i]; isLetter(b) || isDigit(b) || b == '-' || b == '.' || b == '_' || b == '~' {
			dst = append(dst, b)
		} else {
			dst = append(dst, '%', hex[b>>4], hex[b&0xf])
		}
	}
	return dst
}

func isLetter(b byte) bool { return b|0x20 >= 'a' && b|0x20 <= 'z' }
func isDigit(b byte) bool  { return b >= '0' && b <= '9' }
