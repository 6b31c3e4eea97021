package cursor

import (
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/input/units"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/ring/token"
)

// What follows the ~ is, in URL-safe base64, version u8 | flags u8 | the part, if flagged:
// number, of | the History, if flagged | number of spans | spans | CRC-32C of the time before the ~ and of all this. A
// span is the time since the one before | the kind of its Half, or 0 | its ranges, unless it is
// the last: it has all others | if half: time to its end | key. Numbers are uvarints,
// times microseconds. Version 2 differs only in that it has more than spansOfVersion1 spans.
const (
	version  = 1
	version2 = 2

	flagPart    = 1
	flagHistory = 2
	flagByTime  = 4
)

// The kinds of a Half.
const (
	halfByKey = 1
	halfByID  = 2
)

func (h *Half) kind() byte {
	switch {
	case h == nil:
		return 0
	case h.ByID:
		return halfByID
	}
	return halfByKey
}

// textMax bounds the text: a half slice has a key.
const textMax = 256 << 10

var (
	errText    = errors.New("is not a valid position: use the `after` of the last watermark, a time such as 2026-01-02T03:04:05Z, start, or now")
	errDamaged = errors.New("is a damaged cursor: pass it unchanged, or pass only the time before the ~, which repeats some events")
)

// String writes the cursor exactly. Parse reads that if the cursor came from Parse or Continue. The
// cursor of a reader can gain any number of spans, so clients get it from Bounded.
func (c *Cursor) String() string {
	mark := event.AppendTime(nil, c.Low().Time())
	if c.isTime() && !c.ByTime {
		return string(mark)
	}
	more := []byte{version, 0}
	if len(c.Spans) > spansOfVersion1 {
		more[0] = version2
	}
	if c.Part.Of > 0 {
		more[1] = flagPart
		more = binary.AppendUvarint(binary.AppendUvarint(more, uint64(c.Part.Number)), uint64(c.Part.Of))
	}
	if c.ByTime {
		more[1] |= flagByTime
	}
	if c.History.Table.ID != 0 {
		more[1] |= flagHistory
		more = c.History.append(more)
	}
	more = binary.AppendUvarint(more, uint64(len(c.Spans)))
	at := c.Low()
	for i, s := range c.Spans {
		more = binary.AppendUvarint(more, uint64(s.At-at))
		at = s.At
		more = append(more, s.Half.kind())
		if i < len(c.Spans)-1 {
			for _, word := range s.Ranges {
				more = binary.BigEndian.AppendUint64(more, word)
			}
		}
		if s.Half != nil {
			more = binary.AppendUvarint(more, uint64(s.Half.To-s.At))
			more = wire.AppendBytes(more, s.Half.Key)
		}
	}
	more = binary.BigEndian.AppendUint32(more, checksum(mark, more))
	return string(mark) + "~" + base64.RawURLEncoding.EncodeToString(more)
}

// isTime reports whether a bare time says the cursor's position.
func (c *Cursor) isTime() bool {
	return len(c.Spans) == 1 && c.Spans[0].Half == nil && c.Part.Of == 0 && c.History.Table.ID == 0
}

// Coarse reads a stored cursor, and sets all its ranges back to the earliest of their times. The
// result keeps the history, has a short text, and fits any table.
func Coarse(text string) (Cursor, error) {
	c, err := Parse(text, hlc.FromTime(event.MaxTime))
	if err == nil {
		c.Spans = At(c.Low(), c.Part).Spans
	}
	return c, err
}

func checksum(mark, more []byte) uint32 {
	table := crc32.MakeTable(crc32.Castagnoli)
	return crc32.Update(crc32.Checksum(mark, table), table, more)
}

// aheadMax is how far ahead a place may lie: clocks differ.
const aheadMax = time.Minute

// Parse reads where a client wants to go on: what String wrote, any time, start, or now. The
// error goes on from the name of a parameter.
func Parse(text string, now hlc.Timestamp) (Cursor, error) {
	switch text {
	case "start":
		return At(0, Part{}), nil
	case "now":
		return Begin(now, Part{}), nil
	}
	mark, more, long := strings.Cut(text, "~")
	t, err := event.ParseTime(mark)
	if err != nil || len(text) > textMax {
		return Cursor{}, errText
	}
	at := hlc.FromTime(t)
	if ahead := at.Time().Sub(now.Time()); ahead > aheadMax {
		return Cursor{}, fmt.Errorf("is %s in the future: tailing goes by ingest time, so no event can be there yet", units.FormatDuration(ahead.Round(time.Second)))
	}
	if !long {
		return At(at, Part{}), nil
	}
	body, err := base64.RawURLEncoding.Strict().DecodeString(more)
	if err != nil || len(body) < 4 {
		return Cursor{}, errDamaged
	}
	body, sum := body[:len(body)-4], binary.BigEndian.Uint32(body[len(body)-4:])
	if checksum([]byte(mark), body) != sum {
		return Cursor{}, errDamaged
	}
	return parseMore(at, body)
}

// parseMore reads what follows a time.
func parseMore(at hlc.Timestamp, body []byte) (Cursor, error) {
	d := wire.Decoder{B: body}
	if v := d.Uint8(); v != version && v != version2 {
		return Cursor{}, errors.New("is a cursor from another version of Dunlin: pass only the time before the ~, which repeats some events")
	}
	var c Cursor
	flags := d.Flags(flagPart | flagHistory | flagByTime)
	c.ByTime = flags&flagByTime != 0
	if flags&flagPart != 0 {
		c.Part = Part{Number: int(d.UpTo(token.Ranges)), Of: int(d.UpTo(token.Ranges))}
		if !c.Part.valid() {
			return Cursor{}, errDamaged
		}
	}
	if flags&flagHistory != 0 {
		c.History = decodeHistory(&d)
	}
	others := c.Part.Ranges()
	latest := hlc.FromTime(event.MaxTime)
	spans := int(d.UpTo(spansMax))
	for i := range spans {
		at += hlc.Timestamp(d.UpTo(uint64(latest - at)))
		s := Span{At: at, Ranges: others}
		kind := d.Uint8()
		d.Require(kind <= halfByID)
		if i < spans-1 {
			for w := range s.Ranges {
				s.Ranges[w] = d.Uint64()
			}
			d.Require(s.Ranges.Without(others).Empty())
		}
		if kind != 0 {
			s.Half = &Half{To: at + hlc.Timestamp(d.UpTo(uint64(latest-at))), Key: d.Bytes(), ByID: kind == halfByID}
		}
		d.Require(!s.Ranges.Empty())
		others = others.Without(s.Ranges)
		c.Spans = append(c.Spans, s)
	}
	if !d.Whole() || spans == 0 {
		return Cursor{}, errDamaged
	}
	return c, nil
}
