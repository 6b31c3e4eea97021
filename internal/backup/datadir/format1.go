package datadir

import (
	"encoding/binary"
	"encoding/json"
	"fmt"

	"github.com/google/uuid"

	"github.com/dunlindb/dunlin/coordinator/rows"
	"github.com/dunlindb/dunlin/internal/cluster/catalog"
	"github.com/dunlindb/dunlin/internal/cluster/document"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

// This file is all that differs in format 1. Keys, rows, partition headers, hints and the write
// fence are encoded as today. It has no users, no batchlog, and only the two built-in tables.

const (
	keyCatalog1    = "catalog/document"
	keyHorizons1   = "antientropy/points/" + schema.BuiltinKeyspace
	keyQuarantine1 = "replica/quarantine"

	// contentTypeColumn1 is where dunlin.kv kept the Content-Type, apart from the value.
	contentTypeColumn1 uint16 = 4
)

// catalog1 is the catalog as one JSON document.
type catalog1 struct {
	Cluster uuid.UUID `json:"cluster"`
	Name    string    `json:"name"`
	schema.Version
	Settings document.Settings `json:"settings"`
	Schema   schema.Schema     `json:"schema"`
	Layout   struct {
		ring.Layout
		Change *struct {
			ring.Change
			Target     []uint16         `json:"target"`     // Change.Next
			Placements []ring.Placement `json:"placements"` // Placement.Next of each keyspace
		} `json:"change"`
	} `json:"layout"`
}

func (d *directory) loadFormat1(meta *storage.Meta) error {
	for _, part := range []struct {
		key    string
		decode func([]byte) error
	}{
		{keyCatalog1, d.decodeCatalog1},
		{keyHorizons1, d.decodeHorizons1},
		{keyQuarantine1, d.decodeQuarantine1},
	} {
		value, _, err := meta.Get(part.key)
		if err != nil {
			return err
		}
		if err := part.decode(value); err != nil {
			return fmt.Errorf("%s: %w", part.key, err)
		}
	}
	return nil
}

func (d *directory) decodeCatalog1(text []byte) error {
	if text == nil {
		return catalog.ErrNoCatalog
	}
	var old catalog1
	if err := json.Unmarshal(text, &old); err != nil {
		return err
	}
	d.catalog = &document.Document{
		Cluster:  old.Cluster,
		Name:     old.Name,
		Version:  old.Version,
		Settings: old.Settings,
		Layout:   old.Layout.Layout,
		Schema:   old.Schema,
	}
	if change := old.Layout.Change; change != nil {
		change.Next = change.Target
		d.catalog.Layout.Change = &change.Change
		for i := range min(len(change.Placements), len(old.Schema.Keyspaces)) {
			d.catalog.Schema.Keyspaces[i].Replication.Next = &change.Placements[i]
		}
	}
	if values := d.catalog.Schema.Table(schema.KVTable); values != nil {
		builtin := schema.Builtin(1, "")
		current := builtin.Table(schema.KVTable)
		values.Columns = current.Columns
		values.NextColumn = current.NextColumn
	}
	return nil
}

// decodeHorizons1 reads a version byte, and the Unix seconds of each range.
func (d *directory) decodeHorizons1(b []byte) error {
	d.horizons = new([token.Ranges]int64)
	if b == nil {
		return nil
	}
	if len(b) != 1+8*token.Ranges || b[0] != 1 {
		return storage.ErrCorrupt
	}
	_, err := binary.Decode(b[1:], binary.BigEndian, d.horizons)
	return err
}

// decodeQuarantine1 reads a list of ranges, each of which was in quarantine in all tables.
func (d *directory) decodeQuarantine1(text []byte) error {
	if text == nil {
		return nil
	}
	var quarantined []struct {
		Range       token.RangeID `json:"range"`
		Undecodable bool          `json:"undecodable"`
	}
	if err := json.Unmarshal(text, &quarantined); err != nil {
		return err
	}
	gap := storage.Gap{Span: storage.Span{Upper: []byte{0xff}}}
	for _, q := range quarantined {
		if !q.Undecodable { // nothing of those was dropped, and a scan finds them by itself
			gap.Ranges = append(gap.Ranges, q.Range)
		}
	}
	d.gaps = []storage.Gap{gap}
	return nil
}

// convertValue1 joins the two cells of a visible row of dunlin.kv. Every write set both, with one
// timestamp and one TTL.
func convertValue1(row *record.Row) {
	value := row.Cell(schema.KVValue)
	if value == nil {
		return
	}
	joined := *value
	joined.Value = rows.EncodeValue(string(rows.Cell(row, contentTypeColumn1)), value.Value)
	row.Cells = append(row.Cells[:0], joined)
}
