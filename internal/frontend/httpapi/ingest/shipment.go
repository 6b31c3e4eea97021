package ingest

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/dunlindb/dunlin/coordinator/rows"
	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/problem"
)

// shipment is what a request with Request.Refuse holds back until it is known to succeed.
//
// A shipper repeats a request that gets 503, perhaps for hours. If each try wrote its invalid records to
// RefusedStream, they would fill the user's room or the disks. So they are written last, and only if all
// else is stored.
//
// Times are a wrong setting if a request has several records, and each lacks a usable time. That too is
// known only at the end. Until a record disproves it, those without the field for the time wait as well,
// since each try would store them again, with its arrival time.
type shipment struct {
	refused      spool     // the events for RefusedStream
	refusedSince time.Time // when the first of them arrived
	claim        claim

	doubtsTimes   bool // each record so far has lacked a usable time
	badTimes      int  // the number of those records
	lastTimeError error
	timeless      spool // those of them that lack the field
}

// refusalDelay is how long a body of unknown length holds back its refusals. Such a body may last for
// days, and its sender could not repeat it.
const refusalDelay = time.Minute

func (s *shipment) close() {
	s.refused.reset()
	s.timeless.reset()
}

// timeError returns why the current record has no usable time. It is nil if the record has one, or is
// invalid for another reason. A time before the retention cutoff is usable: no parameter would cure it,
// and a shipper with a backlog must get on to its newer records.
func (b *bulk) timeError(l *line) error {
	switch {
	case errors.As(l.err, new(*rows.TimeError)):
		return l.err
	case l.err == nil && l.notes.TimeMissing && b.request.TimeField != "":
		return &event.FieldError{Field: b.request.TimeField, Reason: "is missing"}
	}
	return nil
}

// judgeTime is called for each record while the request's times are in doubt. It reports whether it has
// dealt with the record. The error ends the request.
func (b *bulk) judgeTime(r Record, l *line) (isDone bool, err error) {
	s := &b.shipment
	timeErr := b.timeError(l)
	if timeErr != nil {
		s.badTimes++
		s.lastTimeError = timeErr
		if l.err != nil {
			return false, nil
		}
		return true, b.holdTimeless(r, l)
	}
	s.doubtsTimes = false
	if s.timeless.isEmpty() {
		return false, nil
	}
	// The earlier records go first. They replace the current event, so this record is read again.
	r.Text = bytes.Clone(r.Text)
	if err := s.timeless.drain(b.putTimeless); err != nil {
		return true, err
	}
	return true, b.put(r, l.number)
}

func (b *bulk) holdTimeless(r Record, l *line) error {
	s := &b.shipment
	b.suggestArray(r, l)
	err := s.timeless.add(b.g.env.Space, spooled{number: l.number, data: r.Text})
	b.giveHeld()
	if s.timeless.bytes > refusedBytes {
		return b.wrongTimes()
	}
	return err
}

func (b *bulk) putTimeless(r spooled) error { return b.put(Record{Text: r.data}, r.number) }

func (b *bulk) wrongTimes() error {
	s := &b.shipment
	setting := "the parameters time, time_format and tz"
	if b.request.TimeField == "" { // as in Loki's pushes and OTLP, which have no such parameters
		setting = "the format of its times"
	}
	return problem.BadInput("time", fmt.Sprintf("is unusable in all %d records, so none was stored: correct the sender's clock, "+
		"or %s. In the last record, %s", s.badTimes, setting, problem.Of(s.lastTimeError).Detail))
}

// endShipment writes what was held back, unless the sender will repeat the request. stopped is why the
// body was not read to its end, and the result takes its place.
func (b *bulk) endShipment(stopped error) error {
	s := &b.shipment
	damaged, isDamaged := errors.AsType[*problem.DamagedError](stopped)
	switch {
	case isDamaged:
		if err := b.refuseRest(damaged); err != nil {
			return err
		}
	case stopped != nil:
		return stopped
	case s.doubtsTimes && s.badTimes > 1:
		return b.wrongTimes()
	}
	s.doubtsTimes = false
	if err := s.timeless.drain(b.putTimeless); err != nil {
		return err
	}
	if s.refused.isEmpty() || b.awaitFailures() > 0 {
		return stopped
	}
	err := s.refused.drain(b.addRefusal)
	return cmp.Or(err, stopped)
}

// awaitFailures returns the number of failed lines, once all lines so far are answered.
func (b *bulk) awaitFailures() int {
	b.send()
	for range cap(b.pipeline) { // a batch gives its place back after its answer
		b.pipeline <- struct{}{}
	}
	for range cap(b.pipeline) {
		<-b.pipeline
	}
	return b.report.summary.Failed
}

// addOverdueRefusals writes the refusals that have waited for refusalDelay. They keep their room, whatever
// becomes of the request.
func (b *bulk) addOverdueRefusals() error {
	s := &b.shipment
	if s.doubtsTimes || b.contentLength >= 0 || b.arrived.Sub(s.refusedSince) < refusalDelay {
		return nil
	}
	s.claim.bytes = 0
	return s.refused.drain(b.addRefusal)
}

// settleClaim gives back the room of a request that its sender will repeat. All lines must be answered.
func (b *bulk) settleClaim(stopped error) {
	isInterrupted := stopped != nil && problem.ForShipper(stopped) == problem.Again
	if isInterrupted || b.report.summary.Failed > 0 {
		b.g.rooms.giveBack(&b.shipment.claim)
	}
}
