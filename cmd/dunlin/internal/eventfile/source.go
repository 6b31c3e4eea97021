// Package eventfile turns the input of "event load" and "event append" into lines
// that a node stores: one event each, with an id or a key, so that it can be sent
// again.
//
// A record that is no event is one refusal, with the file's line number, and costs
// no other record. Input without any event is refused as a whole, by what it is.
package eventfile

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"sync"
	"time"

	"golang.org/x/text/encoding"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/eventfile/table"
	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/input/loosejson"
	"github.com/dunlindb/dunlin/internal/input/textfile"
	"github.com/dunlindb/dunlin/internal/input/timeparse"
)

const (
	// recordMax is the longest record that is read. Nodes have a lower limit of their own.
	recordMax  = 18 << 20
	chunkBytes = 64 << 10
)

// The formats of input.
const (
	NDJSON = "ndjson" // events in JSON, in any layout; data keeps its spaces if it is on one line
	JSON   = "json"   // the same, but data is compacted, and there must be an event
	Lines  = "lines"  // each line of text is the data of an event
	CSV    = "csv"    // each row of a table is the data of an event
	TSV    = "tsv"    // the same, with tabs
)

// isText reports whether a format has lines that do not show by themselves that they are whole.
func isText(format string) bool { return format == Lines || IsTable(format) }

// Options say how input becomes events.
type Options struct {
	Format   string
	Name     string            // of the file; may be empty
	Table    table.Options     // those that the user gives
	Stream   string            // of all events; empty: each names its own
	Type     string            // of events that name none
	Key      string            // how ids are made: empty, "line", or the field of data that is the key
	Encoding encoding.Encoding // nil: as is evident
	Times    timeparse.Parser
	Year     int // of the first time without a year; 0: as is evident
	// FindTimes gives each event of the format Lines the time in its line, and not the present.
	FindTimes bool
	NewID     func(time.Time) event.ID // nil: without Key, events that have no id or key get none
	// FirstStored, which may be nil, returns the index of the first id that the stream has, or -1.
	FirstStored func([]event.ID) (int, error)
	Ending      Ending
	// NeedsText refuses empty input. It is for a standard input that the user has not named.
	NeedsText bool
}

// Counts tell of records that were passed on, but not quite as the user may expect.
type Counts struct {
	Repaired          int // had invalid bytes, or values that JSON forbids
	FirstRepaired     int // the line of the first of them
	Repeated          int // equal an earlier one in id and content, so they are one event
	Expired           int // were left out, because their TTL had ended
	Unchecked         int // could not be compared with all earlier ones that may have their id
	Untimed           int // with FindTimes: lines without a time, which got a neighbour's
	PassedOver        int // the first of those that has a date, which was taken for a part of its message
	RepeatedHour      int // have a time in the hour that their zone repeats
	FirstRepeatedHour int // the line of the first of them
	Jumps             int // with FindTimes: large steps between the times of two lines
	FirstJump         Jump
	Zeros             int64 // NUL bytes that were skipped
	Years             timeparse.Years
	FirstTime         time.Time // zero until a record has had a time
	FirstTimeText     string    // as the input has written it
	// Unterminated says that the last line of text was passed on without a line end.
	Unterminated bool
	// HeldBack is the number of a last line that was left out, because it may not be whole; else 0.
	HeldBack int
	// FirstTied is the first line of a table whose row has a key, and the time of the row before it; else 0.
	FirstTied int
	// Wrapper is the advice for a first line of text that is an array of records inside an object.
	Wrapper string
}

// Jump is a step in a log's times.
type Jump struct {
	Line     int
	From, To time.Time
}

// Source reads events. Counts may be called while another goroutine is in Next.
type Source struct {
	o       Options
	in      io.Reader
	text    *textfile.Reader // nil until the first Next
	split   loosejson.Splitter
	table   *table.Reader // nil for other formats
	chunk   []byte
	file    *os.File // in, if that is a file which can grow
	hasText bool
	ended   bool  // endText was called
	inLine  bool  // the text so far ends inside a line
	err     error // why the text has ended

	line    int // where the last record began
	onLine  int // records that began on that line before it
	opening opening
	ids     idTable
	log     logTimes

	keyedRows map[string]keyedRow // by stream

	mu     sync.Mutex // guards the fields below
	counts Counts
	// tableRemarks are the notes and warnings of a table's reader.
	tableRemarks []string
}

// New returns a source that has not read anything yet. The error is an unknown format.
func New(in io.Reader, o Options) (*Source, error) {
	o.Times.Sequence = &timeparse.Sequence{Year: o.Year}
	s := &Source{o: o, in: in, chunk: make([]byte, chunkBytes), ids: idTable{generationMax: loadGeneration}}
	if o.Stream != "" {
		s.ids.generationMax = appendGeneration
	}
	switch o.Format {
	case NDJSON, JSON:
		s.split = loosejson.Values(recordMax)
	case Lines:
		s.split = loosejson.Lines(recordMax)
	case CSV, TSV:
		s.split = loosejson.Lines(recordMax)
		s.table = table.NewReader(s.tableLine, s.tableOptions())
	default:
		return nil, fmt.Errorf("--format is %q: give ndjson, json, csv, tsv or lines", o.Format)
	}
	if o.Format == Lines && o.Key != "" && o.Key != "line" {
		return nil, fmt.Errorf("--key is %q, but lines of text have no fields: give --key line", o.Key)
	}
	return s, nil
}

// Line is where the record of the last Next begins.
func (s *Source) Line() int { return s.line }

// Counts returns the counts so far.
func (s *Source) Counts() Counts {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.counts
}

func (s *Source) count(change func(*Counts)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	change(&s.counts)
}

// Next returns the next event, as client.Load wants it. After a *client.BadLine it
// goes on. It ends with io.EOF, with an *UnreadableError before any event, or with
// the reason why the rest of the input cannot be read.
func (s *Source) Next() ([]byte, error) {
	line, err := s.next()
	for errors.Is(err, errExpired) {
		line, err = s.next()
	}
	s.count(func(c *Counts) {
		c.Zeros = s.text.Zeros()
		c.Years = s.o.Times.Sequence.Years()
	})
	return line, err
}

func (s *Source) next() ([]byte, error) {
	if s.o.Format == Lines && s.o.FindTimes {
		return s.nextLogLine()
	}
	record, written, err := s.eventRecord()
	if s.table != nil && len(s.table.Doubts()) > 0 {
		err = s.refuseDoubts(s.table.Doubts())
	}
	if bad, ok := errors.AsType[*client.BadLine](err); ok {
		return nil, bad
	}
	if err != nil {
		return nil, s.end(err)
	}
	var line []byte
	switch {
	case s.o.Format == Lines:
		line, err = s.plainEvent(record)
	case record.Long:
		err = tooLong(record)
	default:
		line, err = s.jsonEvent(record.Text, written)
	}
	if err == nil {
		s.opening.hasEvent = true
		return line, nil
	}
	if errors.Is(err, errExpired) {
		s.opening.hasEvent = true
		s.count(func(c *Counts) { c.Expired++ })
		return nil, err
	}
	if !isText(s.o.Format) && s.opening.refuse(record.Text) {
		return nil, s.opening.diagnose(s.o.Name)
	}
	return nil, &client.BadLine{Line: s.line, Reason: err.Error()}
}

// open precedes the first record. The next record has its error.
func (s *Source) open() {
	if s.text != nil {
		return
	}
	s.text = textfile.NewReader(s.in, s.o.Encoding)
	s.text.HolesEndLines = s.o.Stream != "" || s.o.Format == Lines || s.o.Key != "line" // the ids of a load have line numbers
	s.err = s.prepare()
}

// record returns the next record of the text. What a read error has cut off is no record.
func (s *Source) record() (loosejson.Record, error) {
	s.open()
	for {
		if record, ok := s.split.Next(); ok {
			s.onLine++
			if record.Line != s.line {
				s.line = record.Line
				s.onLine = 0
			}
			return record, nil
		}
		if s.err == io.EOF && !s.ended {
			s.endText()
			continue
		}
		if s.err != nil {
			return loosejson.Record{}, s.err
		}
		var n int
		n, s.err = s.text.Read(s.chunk)
		s.split.Feed(s.chunk[:n])
		if n > 0 {
			s.inLine = s.chunk[n-1] != '\n'
			s.hasText = true
		}
	}
}

// end says why the input has ended.
func (s *Source) end(err error) error {
	if _, ok := errors.AsType[*UnreadableError](err); ok {
		return err
	}
	if binary, ok := errors.AsType[*textfile.NotTextError](err); ok {
		if binary.Kind == textfile.KindBinary {
			return &UnreadableError{Reason: fmt.Sprintf(`%v: name its encoding, such as --encoding %s, or store it as a value with "dunlin kv put"`,
				binary, binary.LikelyEncoding())}
		}
		return &UnreadableError{Reason: binary.Error()}
	}
	switch {
	case err != io.EOF:
		return fmt.Errorf("the rest is not stored: %w", err)
	case s.o.NeedsText && !s.hasText:
		return &UnreadableError{Reason: "standard input is empty. Name the file after the stream, or give - to accept empty input"}
	case s.opening.foreign():
		return s.opening.diagnose(s.o.Name)
	case s.split.InArray() && s.o.Ending != Growing:
		return errors.New("the input is cut off: an array lacks its closing bracket")
	case s.o.Format == JSON && s.line == 0 && s.Counts().HeldBack == 0:
		return &UnreadableError{Reason: "the input has no event"}
	}
	return io.EOF
}

func (s *Source) noteTime(text string, at time.Time) {
	s.count(func(c *Counts) { c.FirstTime, c.FirstTimeText = cmp.Or(c.FirstTime, at), cmp.Or(c.FirstTimeText, text) })
}

func (s *Source) countRepeatedHour() {
	s.count(func(c *Counts) {
		c.FirstRepeatedHour = cmp.Or(c.FirstRepeatedHour, s.line)
		c.RepeatedHour++
	})
}

func (s *Source) countRepair() {
	s.count(func(c *Counts) {
		if c.Repaired == 0 {
			c.FirstRepaired = s.line
		}
		c.Repaired++
	})
}
