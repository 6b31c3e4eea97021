package httpapi

import (
	"cmp"
	"net/http"
	"slices"
	"strings"

	"github.com/dunlindb/dunlin/internal/frontend/httpapi/problem"
)

const (
	headerIfMatch     = "If-Match"
	headerIfNoneMatch = "If-None-Match"
)

// entityTag quotes a version. The empty version says that nothing is stored, and has no tag.
func entityTag(version string) string { return `"` + version + `"` }

// condition is one If-Match or If-None-Match header (RFC 9110, 13.1).
type condition struct {
	header   string
	wildcard bool
	versions []string
	// malformed is for writes, which refuse the header. For a read, what is malformed matches nothing.
	malformed error
}

// precondition has a request's conditions, in the order in which they are evaluated (RFC 9110, 13.2.2).
// Conditions by date are not among them, because no response has a Last-Modified.
type precondition []condition

// parsePrecondition also takes an empty header for a condition: it may come from a variable that was not set.
func parsePrecondition(h http.Header) (p precondition) {
	for _, header := range [...]string{headerIfMatch, headerIfNoneMatch} {
		if lines := h[header]; lines != nil {
			p = append(p, parseCondition(header, strings.Join(lines, ",")))
		}
	}
	return p
}

func parseCondition(header, text string) condition {
	c := condition{header: header, wildcard: text == "*"}
	if c.wildcard {
		return c
	}
	var reason string
	noVersions := "is empty: use * or a version in double quotes"
	for _, element := range splitTags(text) {
		tag, weak := strings.CutPrefix(element, "W/")
		version := strings.Trim(tag, `"`)
		switch {
		case version == "" || version == "*":
			reason = cmp.Or(reason, "must be * alone and without quotes, or versions in double quotes")
		case tag != entityTag(version):
			reason = cmp.Or(reason, "has a version that is not in double quotes: send "+problem.Quoted(version))
		case weak && header == headerIfMatch: // it compares strongly, so a weak tag never matches
			noVersions = "has a weak ETag, as from a proxy that compresses responses: remove the W/"
		default:
			c.versions = append(c.versions, version)
		}
	}
	if len(c.versions) == 0 {
		reason = cmp.Or(reason, noVersions)
	}
	if reason != "" {
		c.malformed = problem.BadInput(header, reason)
	}
	return c
}

// splitTags splits a list at the commas outside quotes, and drops empty elements (RFC 9110, 5.6.1).
func splitTags(list string) (tags []string) {
	add := func(element string) {
		if element = strings.TrimSpace(element); element != "" {
			tags = append(tags, element)
		}
	}
	start, quoted := 0, false
	for i, c := range list {
		switch {
		case c == '"':
			quoted = !quoted
		case c == ',' && !quoted:
			add(list[start:i])
			start = i + 1
		}
	}
	add(list[start:])
	return tags
}

// failing names the first header that does not hold for the current version; empty: all hold.
func (p precondition) failing(current string) string {
	for _, c := range p {
		matches := current != "" && (c.wildcard || slices.Contains(c.versions, current))
		if matches != (c.header == headerIfMatch) {
			return c.header
		}
	}
	return ""
}

func (p precondition) holds(current string) bool { return p.failing(current) == "" }

// checkForWrite refuses conditions that are malformed, or that no version meets. After a 412 a client
// reads again and retries, which would never end.
func (p precondition) checkForWrite() error {
	if len(p) == 0 {
		return problem.BadInput("conditional", "is set, but the request has no If-Match or If-None-Match header: check whether a proxy removes them")
	}
	for _, c := range p {
		if c.malformed != nil {
			return c.malformed
		}
	}
	if len(p) == 2 && p[1].wildcard {
		return problem.BadInput(headerIfNoneMatch, "is *, which contradicts If-Match: send only one of them")
	}
	return nil
}
