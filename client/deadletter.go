package client

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"strings"

	"github.com/dunlindb/dunlin/client/groupsync"
	"github.com/dunlindb/dunlin/event"
)

// This file has the form of a dead letter, which workers and replays share.

// The types of the events in a dead-letter stream end in the group's name.
const (
	deadLetterType     = groupsync.LetterType
	deadLetterDataType = groupsync.DataType
	replayRecordType   = groupsync.RecordType
)

// deadLetterOf returns the group that has written an event as a dead letter, or as the data of one.
func deadLetterOf(ev *Event) (group string, is bool) {
	if group, is = strings.CutPrefix(ev.Type, deadLetterType); is {
		return group, true
	}
	return strings.CutPrefix(ev.Type, deadLetterDataType)
}

// hopsMax ends the copies of two groups that read each other's dead letters.
const hopsMax = 3

// hopsOf returns the hops of a failed event's dead letter.
func hopsOf(failed *Event) int {
	if _, is := deadLetterOf(failed); !is {
		return 0
	}
	var inner struct {
		Hops int `json:"hops"`
	}
	if !strings.HasPrefix(failed.Type, deadLetterType) || json.Unmarshal(failed.Data, &inner) != nil {
		return 1
	}
	return min(max(inner.Hops, 0), hopsMax) + 1
}

func letterKey(group string, ev *Event) string { return groupsync.LetterKey(group, ev.Stream, ev.ID) }

// letterID is the id of a dead letter (0), of the event with its data (1), or of that data's origin (2).
func letterID(l groupsync.Letter, place uint32) string {
	return event.KeySeqID(l.Time, []byte(l.Key), place).String()
}

// deadLetter is the data of a dead letter, without its field "event".
type deadLetter struct {
	Group    string `json:"group"`
	Part     int    `json:"part"`
	Attempts int    `json:"attempts"`
	Error    string `json:"error"`
	// Hops counts the dead letters that are nested in this one.
	Hops int `json:"hops,omitempty"`
	// Replaces has the ids of the letters whose replay has failed with this letter's error.
	Replaces []string `json:"replaces,omitempty"`
	// DataID is the id of the event in the same stream that has the bad event's data.
	DataID string `json:"data_id,omitempty"`
}

// appendDeadLetter writes three events if the data is as large, or as deeply nested, as a node accepts.
// The origin comes first, so that an erasure finds the data even without the letter. The letter comes
// last, so that it never lacks its data. All expire with the failed event.
func (c *Client) appendDeadLetter(ctx context.Context, stream string, l groupsync.Letter, d deadLetter, bad Event) error {
	put := func(place uint32, kind string, data []byte) error {
		_, err := c.Append(ctx, stream, Event{ID: letterID(l, place), Type: kind + d.Group, Data: data, Expires: bad.Expires}, "quorum")
		return err
	}
	err := put(0, deadLetterType, d.encode(&bad))
	p, refused := errors.AsType[*Problem](err)
	if !refused || !slices.Contains([]int{http.StatusRequestEntityTooLarge, http.StatusBadRequest}, p.Status) {
		return err
	}
	d.DataID = letterID(l, 1)
	withoutData := bad
	withoutData.Data = []byte("null")
	origin := d
	origin.Error = "" // it may quote the data
	if err := put(2, deadLetterDataType, origin.encode(&withoutData)); err != nil {
		return err
	}
	if err := put(1, deadLetterDataType, bad.Data); err != nil {
		return err
	}
	return put(0, deadLetterType, d.encode(&withoutData))
}

// encode keeps the event's data byte for byte, which encoding/json would not.
func (d deadLetter) encode(bad *Event) []byte {
	text, _ := json.Marshal(d) // strings and numbers cannot fail
	text = append(text[:len(text)-1], `,"event":`...)
	return append(encodeEvent(text, bad), '}')
}

// cutError is as much of an error as is stored.
func cutError(err error) string {
	text := strings.ToValidUTF8(err.Error(), "\uFFFD")
	if len(text) <= groupsync.ErrorMax {
		return text
	}
	const cut = "…"
	return strings.ToValidUTF8(text[:groupsync.ErrorMax-len(cut)], "") + cut
}

// checkAppendRight appends no events to a stream, and returns only a refusal for a missing right.
func (c *Client) checkAppendRight(ctx context.Context, stream string) error {
	path, query := streamPath("/events", stream)
	_, err := c.do(ctx, &request{method: http.MethodPost, path: path, query: query, header: contentType("application/x-ndjson")})
	if p, ok := errors.AsType[*Problem](err); ok && p.Status == http.StatusForbidden {
		return err
	}
	return nil
}
