package logql

import (
	"net/url"
	"strings"
)

// versionPrefix starts an encoded program, and names the version of the language. The escaped tenant
// and a space follow.
//
// Replicas that disagree on a match send different digests, so the round is repeated until they list their
// candidates, and the coordinator judges those. A replica's own verdict counts only where none is compared.
// So a wrong match can be corrected under the same prefix. Any other change of which events match and count
// needs a new prefix, which a node sends only at a new feature level. New syntax needs only the level.
const versionPrefix = "@3"

// metadataMark precedes the versionPrefix after SearchMetadata. It needs schema.FeatureRelease09.
const metadataMark = "+"

// Encode returns the text from which Compile makes the same program, with the same tenant.
func (p *Program) Encode() string {
	encoded := versionPrefix + url.QueryEscape(p.tenant) + " " + p.text
	if p.searchesMetadata {
		return metadataMark + encoded
	}
	return encoded
}

// decode is the inverse of Program.Encode, without the metadataMark.
func decode(encoded string) (tenant, text string, err error) {
	rest, found := strings.CutPrefix(encoded, versionPrefix)
	if !found {
		return "", "", &Error{Line: 1, Column: 1, Message: "the program is in another version of the language: finish the upgrade of all nodes"}
	}
	escaped, text, _ := strings.Cut(rest, " ")
	tenant, err = url.QueryUnescape(escaped)
	return tenant, text, err
}
