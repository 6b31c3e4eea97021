package eventfile

import (
	"errors"
	"io"
	"os"
	"time"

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
	whole := func() io.Reader { return io.NewSectionReader(file, from, info.Size()-from) }
	// An archive's checksum comes last, and until then damage looks like text. Reading meets any other
	// error again, after the lines before it.
	if broken, ok := errors.AsType[*textfile.ArchiveError](textfile.Verify(whole())); ok && !broken.Cut() {
		return &UnreadableError{Reason: broken.Error()}
	}
	if s.o.Format == Lines && !s.o.FindTimes {
		return nil
	}
	return s.survey(whole(), lastChange(info.ModTime()))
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

// survey reads the times of a file. It ends after the opening, unless later times say more of earlier ones.
func (s *Source) survey(file io.Reader, changed time.Time) error {
	pass, err := New(file, s.o)
	if err != nil {
		return err
	}
	sequence := pass.o.Times.Sequence
	var found findings
	for records := 0; records < openingMax || sequence.Learns(); records++ {
		record, err := pass.record()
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
	s.log.usual = pass.log.usual
	s.log.shown = pass.log.shown
	next := sequence.Restart(changed)
	if s.o.Year == 0 && s.o.Format != Lines && !found.followsOneLog(sequence, s.o) {
		next.Year = 0
	}
	s.o.Times.Sequence = next
	return nil
}

// findings are those of a survey, beside what its parser learns.
type findings struct {
	ambiguous error // of the first line whose date may have its day or its month first

	stream      string
	last        time.Time
	interrupted bool // the times step far where the stream changes
}

func (f *findings) addLine(pass *Source, record loosejson.Record) {
	text, err := pass.plainText(record)
	if err != nil {
		return
	}
	stamp, found := pass.log.find(&pass.o.Times, text)
	switch {
	case found && stamp.Err == nil:
		pass.log.last = stamp.Time
	case errors.Is(stamp.Err, timeparse.ErrAmbiguousOrder) && f.ambiguous == nil:
		f.ambiguous = unreadableTime(record.Line, stamp.Err)
	}
}

func (f *findings) addEvent(pass *Source, record loosejson.Record) {
	var ev event.Event
	if _, err := pass.scan(record.Text, &ev); err != nil || !ev.HasTime {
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

// storedYear takes the first time without a year, and returns the year in which an earlier append has stored
// that record, or 0. A file that was cut short or copied may suggest other years than it did then.
func (s *Source) storedYear(at time.Time, idAt func(time.Time) event.ID) int {
	years := s.o.Times.Sequence.Years()
	if s.o.FirstStored == nil || s.o.Year != 0 || years.Times == 0 {
		return 0
	}
	var ids []event.ID
	var offsets []int
	for offset := -storedYearsMax; offset <= storedYearsMax; offset++ {
		if other := at.AddDate(offset, 0, 0); other.Unix() > 0 && other.Before(time.Now()) {
			ids = append(ids, idAt(other))
			offsets = append(offsets, offset)
		}
	}
	if i := s.o.FirstStored(ids); i >= 0 {
		return years.First + offsets[i]
	}
	return 0
}
