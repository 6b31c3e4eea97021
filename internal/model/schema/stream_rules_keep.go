package schema

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/internal/input/units"
)

// This file has the promises of the rules that keep events, and what conflicts with them (ADR 109).

// Keeps reports whether nothing but the rule itself may remove its events. Any other rule only sets an upper limit.
func (r StreamRule) Keeps() bool { return r.Forever || r.KeepInArchive }

// Keep reports whether some rule keeps its events.
func (rules StreamRules) Keep() bool { return slices.ContainsFunc(rules, StreamRule.Keeps) }

// Forever returns a rule that keeps a stream forever. A longer prefix cannot end that promise.
func (rules StreamRules) Forever(stream string) (_ StreamRule, found bool) {
	for _, r := range rules {
		if r.Forever && strings.HasPrefix(stream, r.Prefix) {
			return r, true
		}
	}
	return StreamRule{}, false
}

// ShortenedRules returns the rules whose events the table's period or size limit can delete before the rule would.
func (t *Table) ShortenedRules() (shortened StreamRules) {
	least := t.Retention.Duration()
	if t.SizeLimit.InForce() {
		least = t.SizeLimit.MinRetention.Duration()
	}
	for _, r := range t.StreamRules {
		if least > 0 && (r.Days == 0 || time.Duration(r.Days)*day > least) {
			shortened = append(shortened, r)
		}
	}
	return shortened
}

// validateStreamRules refuses whatever would delete the events that a rule keeps. It judges the table and
// not a change, so the order of two changes does not matter. What is suspended deletes nothing, and is
// refused when it is set again.
func (t *Table) validateStreamRules() error {
	if err := t.StreamRules.validate(); err != nil {
		return err
	}
	for _, r := range t.StreamRules {
		if wider, found := t.StreamRules.Forever(r.Prefix); found && r.Deletes() {
			return fmt.Errorf("the rule %q %s would delete events that the rule %q keeps forever: set forever only on prefixes whose streams must all stay",
				r.Pattern(), r.Period(), wider.Pattern())
		}
		if !r.Keeps() {
			continue
		}
		if t.Retention > 0 {
			period := t.Retention.Duration()
			return t.refuseOverride(r, "a retention of "+units.FormatDuration(period), "--retention unlimited", period)
		}
		if limit := t.SizeLimit; limit.InForce() {
			return t.refuseOverride(r, "a size limit", "--max-disk off", limit.MinRetention.Duration())
		}
	}
	return nil
}

// refuseOverride names the setting of the table that conflicts with a rule, and the rule to set in its place.
func (t *Table) refuseOverride(r StreamRule, setting, off string, period time.Duration) error {
	promise := "forever"
	if r.KeepInArchive { // however long the table's period is, backups can stop for longer
		promise = "until a backup has archived them"
	}
	conflict := fmt.Sprintf(`%s would delete events that the rule %q keeps %s. The table must have none ("dunlin table set %s %s")`,
		setting, r.Pattern(), promise, t.FullName(), off)
	instead := StreamRule{Days: int((period + day - 1) / day)}
	if all := t.StreamRules[0]; all.Prefix == "" && all.Keeps() {
		instead.KeepInArchive = all.KeepInArchive
		return fmt.Errorf("%s. To limit all streams, change their rule instead: %s", conflict, instead.Command())
	}
	return fmt.Errorf("%s. Once the exceptions are set, limit the other streams with a rule instead: %s", conflict, instead.Command())
}

// MissingKeepers returns those of a backup's rules that keep events, and whose prefixes have no rule here.
func (rules StreamRules) MissingKeepers(backup StreamRules) (missing StreamRules) {
	for _, r := range backup {
		if _, found := rules.search(r.Prefix); r.Keeps() && !found {
			missing = append(missing, r)
		}
	}
	return missing
}

// AdoptKeepers gives dunlin.events the MissingKeepers of a backup, in a state in which they delete nothing.
func AdoptKeepers(backup StreamRules) Change {
	return changeStreamRules(func(t *Table) error {
		for _, r := range t.StreamRules.MissingKeepers(backup).suspended() {
			at, _ := t.StreamRules.search(r.Prefix)
			t.StreamRules = slices.Insert(t.StreamRules, at, r)
		}
		return t.validateStreamRules()
	})
}
