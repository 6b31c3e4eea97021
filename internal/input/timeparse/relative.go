package timeparse

import (
	"fmt"
	"regexp"
	"strings"
	"time"
)

// ParseArgument is Parse for a time on a command line, which may also be relative: now, now-1h or
// now+1h. 1h, -1h and "1h ago" all mean now-1h. parseDuration reads the length of time.
func (p *Parser) ParseArgument(s string, parseDuration func(string) (time.Duration, error)) (time.Time, error) {
	t, err := p.parseBound(s)
	if err == nil {
		return t, nil
	}
	length, sign, relative := splitRelative(s)
	if !relative && !strings.ContainsAny(s, "0123456789") { // a word, such as "yesterday"
		return t, fmt.Errorf("%w. A duration such as 24h counts back from now", err)
	}
	if !relative {
		return t, err
	}
	d, err := parseDuration(length)
	if err != nil {
		return time.Time{}, fmt.Errorf("is no time: %s; %w", quote(s), err)
	}
	return checkRange(p.now().Add(sign*d), s)
}

// splitRelative returns the length of a relative time, and -1 if that leads into the past.
func splitRelative(s string) (length string, sign time.Duration, ok bool) {
	s = strings.TrimSpace(s)
	if strings.EqualFold(s, "now") {
		return "0s", 1, true
	}
	match := relativeTime.FindStringSubmatch(s)
	if match == nil {
		return "", 0, false
	}
	operator, length, ago := match[1]+match[2], match[3], match[4]
	switch {
	case operator != "" && ago != "":
		return "", 0, false
	case operator == "+":
		return length, 1, true
	}
	return length, -1, true
}

// relativeTime has numbers that each have a unit, so that a mistyped date keeps its own error.
var relativeTime = regexp.MustCompile(`(?i)^(?:now *([-+]) *|([-+]))?((?:[\d.]+ ?\pL+ ?)+?)( ago)?$`)
