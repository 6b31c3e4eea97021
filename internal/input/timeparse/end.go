package timeparse

import (
	"fmt"
	"regexp"
	"strings"
	"time"
)

// This file decides where a time ends in a line, and the message begins. The expressions match what the
// grammar has read as a part, with the rest of the line.

const (
	quarterHour = `(?:00|15|30|45)`
	// wordsAndZones are abbreviations of zones that may well begin a message, or name a host.
	wordsAndZones = `(?:AFT|ART|BOT|CAT|COT|EAT|FET|HAST|MET|MUT|PET|SBT|SRT|WAST|WES?T|WIT)`
)

var (
	// plainOffset is no amount, since it has a leading zero or a colon.
	plainOffset = regexp.MustCompile(`^\pZ*[-+−](?:0\d|(?:0\d|\d\d?:)` + quarterHour + `)(?:$|[^\d:]|:\D)`)
	// plainPart is hardly the beginning of a message or of a table's next cell, unless it is an ordinaryWord.
	plainPart = regexp.MustCompile(`^(?:,(?:\d{3}|\d{6,7}|\d{9})[^\d,.]|,\d+[Z+\]"]` + // a fraction of the usual length, or before a zone
		`|\pZ*(?:[AP]M|[ap]m(?:\.?$|[^-:_.]|\.\W)|[aApP]\.)` + // "pm:" names a program, and "pm-web" a host
		`|[Zz\[]|\pZ*(?:[A-Z]{3}|[A-Z]\w+/)` + // a zone's name
		`|(?:[-+−]1\d` + quarterHour + `?|\pZ+\+1\d` + quarterHour + `)(?:$|[^\d:]|:\D)` + // after a space, -1000 may be an amount
		`|\pZ+[-+]1\d(?:(?:00)?[\]"]| \[\d))`) // but not at the end of a field, or before PostgreSQL's process id
	ordinaryWord = regexp.MustCompile(`^\pZ+` + wordsAndZones + `(?:$|[^A-Z \]"]| [^\[\d])`)
	wordOrZone   = regexp.MustCompile(`^` + wordsAndZones + `$`)
	// zoneBeforeYear is the end of the output of date(1), in which even an unknown word is a zone.
	zoneBeforeYear = regexp.MustCompile(`^ (?:[A-Z]{3,5}|[-+]\d{4}) \d{4}\b`)
)

// readParts reads the parts after a stamp's clock. Some could also begin the message: "10:00:00 CAT scan",
// or "10:00:00 -12 dBm". A log writes a part in all its times or in none, so its first time decides.
// If that has two readings, only a layout can.
func (p *Parser) readParts(stamp *Stamp, s scanner, f *fields) error {
	usual, isKnown := p.usualParts[stamp.Shape]
	stamp.isExample = !isKnown
	for {
		text, longer := s.rest, *f
		read := s.part(&longer)
		written := text[:len(text)-len(s.rest)]
		isSpaced := strings.TrimLeft(written, blanks) != written
		endsInWord := isSpaced && s.rest != "" && (isLetter(s.rest[0]) || isDigit(s.rest[0]))
		isInDate := f.hasWeekday && !f.hasYear && (read == yearPart || zoneBeforeYear.MatchString(text))
		isUnusualName := isKnown && usual&read == 0 && isSpaced && longer.zoneName != f.zoneName
		if read == 0 || endsInWord || (!isInDate && (isUnusualName || !p.knowsZone(&longer))) {
			return nil
		}
		if longer.hour > 12 {
			longer.meridiem = 0 // it adds nothing
		}
		isPlain := usual&read != 0 || isInDate || plainOffset.MatchString(text) || (plainPart.MatchString(text) && !ordinaryWord.MatchString(text))
		contradicts := isPlain && (read == meridiemPart || plainOffset.MatchString(text))
		switch {
		case isPlain && (usual&read != 0 || isInDate || !isKnown || !isSpaced):
		case p.layout != "" || (isKnown && !contradicts):
			return nil
		default:
			stamp.isExample = false
			if same, err := p.compareReadings(*f, longer, stamp.Text, written); !same {
				return err
			}
		}
		*f = longer
		stamp.Text += written
		stamp.parts |= read
	}
}

// knowsZone reports false if the fields have any other word in place of a zone.
func (p *Parser) knowsZone(f *fields) bool {
	capitals := strings.ToUpper(f.zoneName)
	if f.zoneName != capitals && wordOrZone.MatchString(capitals) {
		return false
	}
	_, resolves := inNamedZone(f.wall(), f.zoneName, p.zone)
	return resolves || f.zoneName == "" || abbreviations[capitals] != nil
}

// compareReadings refuses a text that is one time without its end, and another with it.
func (p *Parser) compareReadings(short, long fields, text, end string) (same bool, _ error) {
	without, shortErr := p.fork().resolve(&short, text)
	with, longErr := p.fork().resolve(&long, text)
	if shortErr != nil || longErr != nil || !inRange(with) || with.Equal(without) {
		return with.Equal(without), nil
	}
	return false, fmt.Errorf("is ambiguous: %s is %s, but %s is %s; give its layout, such as %s'%%Y-%%m-%%d %%H:%%M:%%S', "+
		"and end that with ,%%f or %%p, %%z or %%Y only if %s is part of the time", quote(text), without.UTC().Format(time.RFC3339Nano),
		quote(text+end), with.UTC().Format(time.RFC3339Nano), p.option("time_format"), quote(strings.TrimSpace(end)))
}
