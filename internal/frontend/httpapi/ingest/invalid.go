package ingest

import (
	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/input/loosejson"
)

// parseRecord is parse for a record that may have invalid bytes. It also returns the text from which an id is derived.
func (b *bulk) parseRecord(r Record, l *line) (stream, text []byte, err error) {
	text = r.Text
	hasInvalidBytes := false
	if r.Repaired || (b.request.Transcoded != nil && b.request.Transcoded()) {
		text, hasInvalidBytes = loosejson.ReplaceInvalid(r.Text)
	}
	if stream, err = b.parse(text, l); err == nil && hasInvalidBytes {
		l.notes.Repaired = true
		err = b.keepBytes(r.Text)
	}
	return stream, text, err
}

// keepBytes puts the invalid bytes of a record back into the type and the data of the current event, as
// escapes. That event was read from the record with U+FFFD in their place. The error is the line's.
func (b *bulk) keepBytes(text []byte) error {
	if b.request.Mapping != nil {
		repaired, _ := loosejson.Repair(nil, text)
		b.request.Mapping.KeepBytes(repaired, &b.event)
		if len(b.event.Data) > b.g.limits.EventBytes {
			return b.tooLarge()
		}
		return nil
	}
	var exact event.Event
	if err := b.g.limits.Scan(loosejson.EscapeInvalidJSON(text), &exact, &b.request.Times); err != nil {
		return err
	}
	b.event.Type = exact.Type
	b.event.Data = exact.Data
	return nil
}
