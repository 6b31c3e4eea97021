package config

import (
	"errors"
	"fmt"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"

	"github.com/dunlindb/dunlin/internal/input/literal"
	"github.com/dunlindb/dunlin/internal/node"
)

// keptByNode has the settings with which a node that has data still starts, and the way to correct
// each. A refusal could do harm: with a corrected data_dir, the node would start without its data.
var keptByNode = map[string]string{
	"data_dir":     "Before you correct the setting, stop the node and move the directory",
	"zone":         `A member keeps its zone if you remove the setting, and "dunlin node zone" moves it to another`,
	"datacenter":   "A member keeps its datacenter if you remove the setting",
	"cluster_name": "A member does not need the setting",
	"join":         "Correct the setting",
	"http.hosts":   "Correct the setting",
}

// checkLiterals refuses text that was not meant literally, such as an unexpanded variable. For a
// node that an earlier release has set up with such text, it adds a warning instead.
func (c *Config) checkLiterals() error {
	hasData := exists(filepath.Join(c.Node.DataDir, "meta"))
	var errs []error
	for _, s := range settings() {
		err := s.checkLiteral(c)
		if err == nil {
			continue
		}
		reason := fmt.Sprintf("is %q, which %v", s.render(c), err)
		if remedy, kept := keptByNode[s.key]; kept && hasData {
			c.Warnings = append(c.Warnings, fmt.Sprintf("%s %s. The node already has data, so the value is taken literally. %s", s.key, reason, remedy))
			continue
		}
		errs = append(errs, &node.FieldError{Field: s.key, Reason: reason})
	}
	return errors.Join(errs...)
}

func (s setting) checkLiteral(c *Config) error {
	switch {
	case s.secret: // an error would show the secret, which has a check of its own
		return nil
	case s.kind == kindList:
		return checkHosts(parseList(s.render(c)))
	case s.kind != kindText:
		return nil
	case (s.key == "zone" || s.key == "datacenter") && s.render(c) == strings.ToUpper(s.key):
		return fmt.Errorf(`is the placeholder that "dunlin node invite" prints: replace it with the name of this node's %s`, s.key)
	case s.key == "data_dir", s.key == "log.audit_file": // the node would create these
		return literal.CheckPath(s.render(c))
	case strings.HasSuffix(s.key, "_file"):
		return literal.CheckSource(s.render(c))
	}
	return literal.CheckValue(s.render(c))
}

func checkHosts(hosts []string) error {
	for _, host := range hosts {
		if err := literal.CheckValue(host); err != nil {
			return err
		}
	}
	if slices.ContainsFunc(hosts, hasListSyntax) {
		return errors.New("is a list in another syntax: write a,b without brackets, quotes or semicolons")
	}
	return nil
}

// hasListSyntax reports whether a host is a piece of a list such as ["a","b"], (a b) or a;b.
func hasListSyntax(host string) bool {
	inner, port, closed := strings.Cut(strings.TrimPrefix(host, "["), "]")
	if _, err := netip.ParseAddr(inner); err == nil && closed && strings.Contains(inner, ":") {
		host = port // the brackets belong to an IPv6 address
	}
	return strings.ContainsAny(host, `[](){};"'`)
}
