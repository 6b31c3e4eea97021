package timeparse

import (
	"errors"
	"iter"
	"regexp"
	"strings"
	"time"
)

// errNotFound says that no time begins at a place in a line.
var errNotFound = errors.New("has no time")

// Kubernetes' klog begins a line with a level, a month and a day, as in "I0301 10:00:00.000000".
var klogHeader = regexp.MustCompile(`^[IWEF]\d{4} \d\d:\d\d:\d\d\.\d{6} `)

const klogLayout = "%m%d %H:%M:%S"

// Stamp is a time in a line of a log.
type Stamp struct {
	Offset int
	// Shape is the same for times that are spelled alike, such as "9-9-9a9" for 2026-01-02T03:04:05Z.
	Shape string
	Time  time.Time
	Err   error // as for Parse

	reader Parser // has read this time
}

// Stamps returns the times in a line of a log. It looks for the parser's layout, or for a number of the
// parser's form that is a time from 2000 to 2100. Otherwise it looks for any spelling that has a date and a clock.
// It does not change the parser: see Accept.
func (p *Parser) Stamps(line string) iter.Seq[Stamp] {
	return func(yield func(Stamp) bool) {
		reader := p.fork()
		if p.layout == "" && p.form == detect && klogHeader.MatchString(line) {
			reader.layout = klogLayout
			t, _, err := reader.leadingTime(line[1:])
			reader.layout = ""
			yield(Stamp{Shape: klogLayout, Time: t, Err: err, reader: reader})
			return
		}
		for i := 0; i < len(line); i++ {
			if !beginsToken(line, i) {
				continue
			}
			t, written, err := reader.leadingTime(line[i:])
			if err == errNotFound {
				continue
			}
			if !yield(Stamp{Offset: i, Shape: shapeOf(written), Time: t, Err: err, reader: reader}) {
				return
			}
			reader = p.fork()
			i += len(written) - 1
		}
	}
}

// StampOf reads the value of a field that may have a line's time. A number counts only if it is a recent time,
// since a field such as "time" may also have a duration.
func (p *Parser) StampOf(value string) (Stamp, bool) {
	s := Stamp{reader: p.fork()}
	s.Time, s.Err = s.reader.Parse(value)
	if s.Err != nil {
		return s, errors.Is(s.Err, ErrAmbiguousOrder)
	}
	_, isNumber := splitDecimal(value)
	return s, !isNumber || isRecent(s.Time)
}

// Accept takes a stamp of the latest line as that line's own time, from which the parser learns. For example,
// a log's first time shows whether a zone follows the clock.
func (p *Parser) Accept(s Stamp) {
	sequence := p.Sequence
	*p = s.reader
	if sequence != nil {
		*sequence = *p.Sequence
		p.Sequence = sequence
	}
}

// fork returns a parser that learns by itself.
func (p *Parser) fork() Parser {
	fork := *p
	if p.Sequence != nil {
		fork.Sequence = new(*p.Sequence)
	}
	return fork
}

// shapeOf leaves out all that follows the hour, since fractions and zones vary within a log.
func shapeOf(written string) string {
	var shape []byte
	for i := 0; i < len(written) && written[i] != ':'; i++ {
		c := written[i]
		switch {
		case isDigit(c):
			c = '9'
		case isLetter(c):
			c = 'a'
		case c == '.':
			continue // it may begin a fraction
		}
		if len(shape) == 0 || shape[len(shape)-1] != c {
			shape = append(shape, c)
		}
	}
	return string(shape)
}

// beginsToken reports whether a byte is neither white space, nor inside a number or a word.
func beginsToken(line string, i int) bool {
	switch c := line[i]; {
	case c == ' ' || c == '\t':
		return false
	case i > 0 && isDigit(c):
		return !isDigit(line[i-1])
	case i > 0 && isLetter(c):
		return !isLetter(line[i-1])
	}
	return true
}

// leadingTime reads the time that a text begins with, and returns it as it is written.
func (p *Parser) leadingTime(text string) (t time.Time, written string, err error) {
	s := scanner{rest: text}
	var f fields
	var found bool
	switch {
	case p.layout != "":
		found = s.match(p.layout, &f) && digitRun(s.rest) == 0
	case p.form == detect || p.form == dateDigits:
		found = s.dateAndClock(&f, p.order)
	}
	if !found {
		return p.leadingNumber(text)
	}
	isCtime := p.layout == "" && !f.hasYear && (&scanner{rest: text}).weekday()
	if isCtime && zoneBeforeYear.MatchString(s.rest) {
		s.spaces()
		s.zone(&f)
	}
	if p.layout == "" || strings.Contains(p.layout, "%H") {
		s.meridiemAfterClock(&f)
		p.zoneAfterClock(&s, &f)
	}
	if isCtime {
		s.optionalYear(&f)
	}
	written = text[:len(text)-len(s.rest)]
	t, err = p.resolve(&f, written)
	if err != nil {
		return time.Time{}, written, err
	}
	if !f.hasOffset && f.zoneName == "" {
		t = p.inRepeatedHour(t)
	}
	p.lastFound = t
	t, err = checkRange(t, written)
	return t, written, err
}

// inRepeatedHour moves a time to the second run of the hour that the clocks repeat in autumn, if the
// log would otherwise go back: 02:01 after 02:59 is two minutes later.
func (p *Parser) inRepeatedHour(t time.Time) time.Time {
	const disorder = time.Minute // threads write their lines slightly out of order
	later := t.Add(time.Hour)
	isRepeated := p.zone != nil && offsetAt(t, p.zone)-offsetAt(later, p.zone) == int(time.Hour/time.Second)
	wasInHour := t.Add(disorder).Before(p.lastFound) && p.lastFound.Before(later.Add(time.Hour))
	if isRepeated && wasInHour {
		return later
	}
	return t
}

// leadingNumber reads a number of the parser's form. A line has many numbers, such as a process id
// or a port, so only a recent time counts.
func (p *Parser) leadingNumber(text string) (t time.Time, written string, err error) {
	end := digitRun(text)
	if p.form == detect || end == 0 || p.form == dateDigits && end < len("yyyyMMdd") {
		return time.Time{}, "", errNotFound
	}
	if fraction, ok := strings.CutPrefix(text[end:], "."); ok && digitRun(fraction) > 0 {
		end += 1 + digitRun(fraction)
	}
	t, err = p.Parse(text[:end])
	if err != nil || !isRecent(t) {
		return time.Time{}, "", errNotFound
	}
	return t, text[:end], nil
}

func isRecent(t time.Time) bool { return t.Unix() >= recentFromUnix && t.Unix() < recentEndUnix }

// dateAndClock reads a date and the clock after it. Without a colon, only a T tells a clock from
// any other number.
func (s *scanner) dateAndClock(f *fields, order dateOrder) bool {
	if !s.date(f, order) {
		return false
	}
	afterDate := s.rest
	if !s.clockAfterDate(f) || digitRun(s.rest) > 0 {
		return false
	}
	return strings.ContainsAny(afterDate[:len(afterDate)-len(s.rest)], "T:")
}

// meridiemWord leaves out "pm:" and "pm2", which name programs.
var meridiemWord = regexp.MustCompile(`^(?:[AP]M\b|[ap]m(?:$|[^\w:])|[aApP]\.[mM]\.)`)

// zoneBeforeYear is the end of the output of date(1), in which even an unknown word is a zone.
var zoneBeforeYear = regexp.MustCompile(`^ [A-Z]{3,5} \d{4}\b`)

// meridiemAfterClock takes the AM or PM that follows a clock, even if a layout does not name it.
func (s *scanner) meridiemAfterClock(f *fields) {
	ahead := *s
	ahead.spaces()
	if f.meridiem == 0 && f.hour <= 12 && meridiemWord.MatchString(ahead.rest) {
		ahead.meridiem(f)
		*s = ahead
	}
}

// zoneAfterClock takes the zone that follows a clock, even if a layout does not name it.
//
// After a space, the line's message may have begun: "10:00:00 CAT scan", or "10:00:00 -1200 balance".
// A log writes a zone after all its times or after none, so its first time decides.
func (p *Parser) zoneAfterClock(s *scanner, f *fields) {
	if f.hasOffset || f.zoneName != "" {
		return
	}
	ahead := *s
	spaced := ahead.spaces()
	if spaced && p.logHasNoZones {
		return
	}
	if ahead.atZone(spaced) && ahead.zone(f) {
		*s = ahead
		p.logHasZones = true
	}
	p.logHasNoZones = !p.logHasZones
}

// atZone reports whether a zone comes next that is unlikely to be a word or a number of a message.
func (s *scanner) atZone(spaced bool) bool {
	word := s.word()
	if word == "UTC" || word == "GMT" || word == "Z" && !spaced || abbreviations[word] != nil {
		return true
	}
	ahead := *s
	var f fields
	if word != "" && ahead.zone(&f) && strings.Contains(f.zoneName, "/") {
		_, exists := loadLocation(f.zoneName)
		return exists
	}
	return s.atOffset(spaced)
}

// atOffset reports whether ±hhmm or ±hh:mm comes next, or ±hh. After a space, ±hh needs a leading
// zero, or PostgreSQL's process id after it: +03 and "+10 [77]" are offsets, and -12 is any number.
func (s *scanner) atOffset(spaced bool) bool {
	ahead := *s
	if !ahead.oneOf("+-") {
		return false
	}
	run := digitRun(ahead.rest)
	if run != 2 {
		return run == 4
	}
	after := ahead.rest[2:]
	return !spaced || ahead.rest[0] == '0' || strings.HasPrefix(after, ":") || strings.HasPrefix(after, " [")
}
