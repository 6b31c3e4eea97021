package eventfile

import (
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/input/loosejson"
	"github.com/dunlindb/dunlin/internal/input/textfile"
	"github.com/dunlindb/dunlin/internal/input/timeparse"
)

// This file has the passes over a regular file that precede the one that stores it. A pipe has none.

// storedYearsMax is how many years back an earlier append of a log is looked for.
const storedYearsMax = 10

// prepare learns what it can of the input before any of it is stored.
func (s *Source) prepare() error {
	file, ok := s.in.(*os.File)
	if !ok {
		return nil
	}
	info, err := file.Stat()
	if err != nil || !info.Mode().IsRegular() {
		return nil
	}
	from, err := file.Seek(0, io.SeekCurrent)
	if err != nil {
		return err
	}
	whole := func() *io.SectionReader { return io.NewSectionReader(file, from, info.Size()-from) }
	// An archive's checksum comes last, and until then damage looks like text. Reading meets any other
	// error again, after the lines before it.
	if broken, ok := errors.AsType[*textfile.ArchiveError](textfile.Verify(whole())); ok && !broken.Cut() {
		return &UnreadableError{Reason: broken.Error()}
	}
	if err := s.noteFile(file, whole); err != nil {
		return err
	}
	if s.o.Format == Lines {
		if err := s.readOpening(whole()); err != nil || !s.o.FindTimes {
			return err
		}
	}
	var doubts []string
	if s.table != nil {
		if doubts, err = s.surveyTable(whole); err != nil {
			return err
		}
	}
	err = s.survey(whole(), lastChange(info.ModTime()))
	if len(doubts) == 0 {
		return err
	}
	if aboutTimes, ok := errors.AsType[*UnreadableError](err); ok {
		doubts = append(doubts, aboutTimes.Reason)
	}
	return s.refuseDoubts(doubts)
}

// pass returns a source that reads the input again, with what is known of it.
func (s *Source) pass(file io.Reader) *Source {
	pass, _ := New(file, s.o) // the options have been checked
	pass.log = s.log
	if s.table != nil {
		pass.table = s.table.Reopen(pass.tableLine, pass.isGarbled)
	}
	return pass
}

// lastChange is the time by which a file's last line was written.
func lastChange(modified time.Time) time.Time {
	now := time.Now()
	// Archives and images that are reproducible date their files 1970, 1980 or 2000.
	if modified.Year() <= 2000 || modified.After(now) {
		return now
	}
	return modified
}

// readOpening learns from the first lines of a text whether its first date is only that of a banner or a message.
// If an earlier append has stored that line at its date, the line keeps it.
func (s *Source) readOpening(file io.Reader) error {
	pass := s.pass(file)
	var found findings
	lines := 0
	// A later change of the format must not apply to the first lines.
	for ; lines < openingMax && (pass.log.shown < establishedLines || pass.log.usual.rank < inHeader); lines++ {
		record, err := pass.record()
		if err != nil {
			break // the pass that stores the file reports it
		}
		found.addLine(pass, record)
	}
	if wrapper := pass.Counts().Wrapper; wrapper != "" && lines == 1 {
		return &UnreadableError{Reason: wrapper}
	}
	usual, shown := pass.log.usual, pass.log.shown
	if shown == 1 && pass.log.rivalShown >= 2 {
		usual, shown = pass.log.rival, pass.log.rivalShown
	}
	if usual.rank == inSentence && 2*shown < lines && s.o.FindTimes && !s.o.Times.HasLayout() {
		return &UnreadableError{Reason: fmt.Sprintf("only %d of the first %d lines have a date, and those have it inside a message. "+
			"Give the layout of the lines' own time with --time-format, or omit --time-format and --key to store them at the present time", shown, lines)}
	}
	if usual == found.first.position {
		return nil
	}
	i, err := s.firstStored(found.first.id(0))
	if i < 0 {
		s.log = logTimes{usual: usual, shown: max(shown, establishedLines)}
	}
	return err
}

// survey reads the times of a file. It ends after the opening, unless later times say more of earlier ones.
func (s *Source) survey(file io.Reader, changed time.Time) (err error) {
	pass := s.pass(file)
	sequence := pass.o.Times.Sequence
	var found findings
	for records := 0; records < openingMax || sequence.Learns(); records++ {
		record, _, err := pass.eventRecord()
		if _, ok := errors.AsType[*client.BadLine](err); ok {
			continue
		}
		if err != nil {
			break // the pass that stores the file reports it
		}
		if s.o.Format == Lines {
			found.addLine(pass, record)
		} else {
			found.addEvent(pass, record)
		}
	}
	if found.ambiguous != nil && !sequence.KnowsOrder() {
		return found.ambiguous
	}
	next := sequence.Restart(changed)
	if s.o.Year == 0 && s.o.Format != Lines && !found.followsOneLog(sequence, s.o) {
		next.Year = 0
	}
	s.o.Times.Sequence = next
	if s.o.Year != 0 || next.Year == 0 || len(found.lastLines) < 2 {
		return nil
	}
	next.Year, err = s.storedYear(found.lastLines, next.Year)
	return err
}

// findings are those of a survey, beside what its parser learns.
type findings struct {
	ambiguous error // of the first line whose date may have its day or its month first

	first     timedLine
	lastLines []timedLine // two at most, since the very last may have been cut

	stream      string
	last        time.Time
	interrupted bool // the times step far where the stream changes
}

func (f *findings) addLine(pass *Source, record loosejson.Record) {
	text, _, err := pass.plainText(record)
	if err != nil {
		return
	}
	stamp, found := pass.log.find(&pass.o.Times, text)
	line := timedLine{candidate: stamp, number: record.Line, hash: event.LineHash(text), firstYear: pass.o.Times.Sequence.Years().ImpliedFirst}
	if found && f.first.number == 0 {
		f.first = line
	}
	switch {
	case found && stamp.Err == nil:
		pass.log.last = stamp.Time
		f.lastLines = append(f.lastLines[max(len(f.lastLines)-1, 0):], line)
	case found && errors.Is(stamp.Err, timeparse.ErrAmbiguousOrder) && f.ambiguous == nil:
		f.ambiguous = unreadableTime(record.Line, stamp.Err)
	}
}

func (f *findings) addEvent(pass *Source, record loosejson.Record) {
	var ev event.Event
	_, err := pass.scan(record.Text, &ev)
	if err != nil && pass.table != nil && f.ambiguous == nil { // the rows of a table have one order
		written, _ := field(record.Text, "time")
		if _, err := pass.o.Times.Parse(string(written)); errors.Is(err, timeparse.ErrAmbiguousOrder) {
			f.ambiguous = unreadableTime(record.Line, err)
		}
	}
	if err != nil || !ev.HasTime {
		return
	}
	if !f.last.IsZero() && string(ev.Stream) != f.stream && ev.Time.Sub(f.last).Abs() > stepBackMax {
		f.interrupted = true
	}
	f.stream = string(ev.Stream)
	f.last = ev.Time
}

// followsOneLog reports whether events in JSON are to get their years as the lines of a log do. Such a file
// may as well be sorted by stream, or not at all. The ids of "event load --key" contain the year, and a
// load that is repeated in a later release must make the same ids.
func (f *findings) followsOneLog(s *timeparse.Sequence, o Options) bool {
	const timesPerYearMin = 4
	isShuffled := s.NewYears() > 2 && s.NewYears()*timesPerYearMin > s.Years().Times
	isKeyedLoad := o.Stream == "" && o.Key != ""
	return !f.interrupted && !isShuffled && !isKeyedLoad
}

// timedLine has what makes a line's id.
type timedLine struct {
	candidate
	number    int
	hash      uint32
	firstYear int // of the file, if the line's year is right
}

// id is the line's with --key line, if its time were so many years later.
func (l *timedLine) id(years int) event.ID {
	return event.LineID(l.Time.AddDate(years, 0, 0), uint32(l.number), l.hash)
}

// firstStored returns the index of the first id that an earlier append has stored, or -1.
func (s *Source) firstStored(ids ...event.ID) (int, error) {
	if s.o.FirstStored == nil {
		return -1, nil
	}
	i, err := s.o.FirstStored(ids)
	if err != nil {
		return -1, &UnreadableError{Reason: fmt.Sprintf("the file's times depend on an earlier append, and the search for one has failed: %v. Try again", err)}
	}
	return i, nil
}

// storedYear returns the first year with which an earlier append has stored a file's last lines, or else the
// year that the file suggests. A file that was cut short or copied may suggest other years than it did then.
// The first line would prove nothing: a log that is rotated at midnight may begin alike every year.
func (s *Source) storedYear(lines []timedLine, suggested int) (int, error) {
	var ids []event.ID
	for back := range storedYearsMax + 1 {
		for _, l := range lines {
			ids = append(ids, l.id(suggested-back-l.firstYear))
		}
	}
	i, err := s.firstStored(ids...)
	return suggested - max(i, 0)/len(lines), err
}
