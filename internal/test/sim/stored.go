package sim

import (
	"errors"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/node"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

// stored shows what a node has on disk of a range of a table: heads, and then the rows that
// are not retired. It ends when see returns false.
func stored(h *node.Node, t *schema.TableView, id token.RangeID, see func(k record.Key, key, fragment []byte) (bool, error)) error {
	engine, leaf := h.Replica().Engine(), record.Leaf{Range: id, Table: t.ID}
	if more, err := storedIn(engine, leaf, see); !more || err != nil {
		return err
	}
	leaf.Space = t.Shape.Space()
	if leaf.Space == record.SpaceRows {
		_, err := storedIn(engine, leaf, see)
		return err
	}
	for _, leaf.Window = range engine.Windows(t.ID) {
		if leaf.Window < t.Floor {
			continue
		}
		if more, err := storedIn(engine, leaf, see); !more || err != nil {
			return err
		}
	}
	return nil
}

func storedIn(engine *storage.Engine, first record.Leaf, see func(k record.Key, key, fragment []byte) (bool, error)) (more bool, err error) {
	last := first
	if last.Space != record.SpaceWindows {
		last.Part = record.Parts - 1
	}
	lower, _ := first.Bounds()
	_, upper := last.Bounds()
	cursor, err := engine.Cursor(lower, upper)
	if err != nil {
		return false, err
	}
	more = true
	for ok := cursor.Seek(lower); ok && more && err == nil; ok = more && cursor.Next() {
		var k record.Key
		var fragment []byte
		if fragment, err = cursor.Value(); err == nil {
			k, err = record.ParseKey(cursor.Key())
		}
		if err == nil {
			more, err = see(k, cursor.Key(), fragment)
		}
	}
	return more, errors.Join(err, cursor.Err(), cursor.Close())
}
