package rowchunk

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/model/types"
)

// Converter turns the rows of one table into records, and back. What it returns aliases its
// input and its own buffers, and is valid until its next call.
type Converter struct {
	table     *schema.Table
	shape     record.Shape
	partition []*schema.Column

	record Record
	row    Row
	paths  []byte   // of the cells of one row, one after the other
	only   [][]byte // the value of the only clustering column, if that has a fixed size
}

// Row is a row in the form that nodes store.
type Row struct {
	Partition []byte // the partition key, from which its token is computed
	Suffix    []byte // the encoded clustering columns; empty if Static
	Static    bool
	record.Row
}

// NewConverter returns a converter for a table.
func NewConverter(t *schema.Table) *Converter {
	c := &Converter{table: t, shape: t.Shape(), partition: t.ColumnsOf(schema.Partition)}
	if columns := c.shape.Clustering; len(columns) == 1 && columns[0].Type.Size() > 0 {
		c.only = [][]byte{make([]byte, columns[0].Type.Size())}
	}
	return c
}

// ToRecord converts a row that record.Row.Visible has reduced. It leaves out cells of columns
// that the table does not have, and returns nil if nothing remains.
func (c *Converter) ToRecord(row *Row) (*Record, error) {
	r := &c.record
	if err := c.splitKey(r, row); err != nil {
		return nil, err
	}
	r.HasMarker = !row.Liveness.IsZero()
	r.Marker = stamp(row.Liveness.Timestamp, row.Liveness.TTL, row.Liveness.Expiry)
	r.Cells = r.Cells[:0]
	c.paths = c.paths[:0]
	for i := range row.Cells {
		from := &row.Cells[i]
		column := c.table.Column(from.Column)
		if column == nil && from.Column != record.PlaceColumn {
			continue
		}
		if isCounter(column) {
			if i == 0 || row.Cells[i-1].Column != from.Column {
				r.Cells = append(r.Cells, exportCounter(row.CellsOf(from.Column)))
			}
			continue
		}
		r.Cells = append(r.Cells, Cell{})
		if err := c.exportCell(&r.Cells[len(r.Cells)-1], column, from); err != nil {
			return nil, err
		}
	}
	if !r.HasMarker && len(r.Cells) == 0 {
		return nil, nil
	}
	return r, nil
}

func stamp(timestamp int64, ttl uint32, expiry int64) Stamp {
	if ttl == 0 {
		return Stamp{Timestamp: timestamp}
	}
	return Stamp{Timestamp: timestamp, TTL: ttl, Expiry: expiry}
}

func (c *Converter) splitKey(r *Record, row *Row) (err error) {
	r.Static = row.Static
	r.Partition = append(r.Partition[:0], row.Partition)
	if len(c.partition) > 1 {
		r.Partition, err = record.DecodeCompositeKey(row.Partition)
	}
	r.Clustering = nil
	if err == nil && !row.Static {
		r.Clustering, err = c.decodeSuffix(row.Suffix)
	}
	return err
}

// decodeSuffix allocates nothing for events and most time series.
func (c *Converter) decodeSuffix(suffix []byte) ([][]byte, error) {
	if c.only == nil {
		return c.shape.DecodeSuffix(suffix)
	}
	if c.shape.DecodeOnly(c.only[0], suffix) != nil { // the value may be empty
		return c.shape.DecodeSuffix(suffix)
	}
	return c.only, nil
}

// exportCell fills an empty cell from that of a column, which is nil for an ingest time.
func (c *Converter) exportCell(cell *Cell, column *schema.Column, from *record.Cell) error {
	cell.Column = from.Column
	cell.Stamp = stamp(from.Timestamp, from.TTL, from.Expiry)
	cell.Value = from.Value
	switch {
	case from.Tombstone || from.Hashed:
		return errors.New("rowchunk: the row has a cell that is not visible")
	case column == nil && len(from.Path) != 8:
		return fmt.Errorf("an ingest time: %w", record.ErrCorrupt)
	case column == nil:
		cell.Ingested = int64(binary.BigEndian.Uint64(from.Path))
	case len(from.Path) == 0:
	case hasKeys(column.Type):
		start := len(c.paths)
		more, _, ok := column.Type.Of[0].TakeKey(c.paths, from.Path, false)
		if !ok {
			return fmt.Errorf("an element of column %q: %w", column.Name, record.ErrCorrupt)
		}
		c.paths = more
		cell.Element = more[start:len(more):len(more)]
	default:
		cell.Element = from.Path
	}
	return nil
}

func hasKeys(t *types.Type) bool { return t.Kind == types.KindSet || t.Kind == types.KindMap }

// ToRow converts a record, and checks its keys and values against the table's types. It leaves
// out cells of columns that the table does not have, since those were dropped, and cells that
// have expired at now, in Unix seconds. It returns nil if nothing remains.
func (c *Converter) ToRow(r *Record, now int64) (*Row, error) {
	row := &c.row
	if err := c.joinKey(row, r); err != nil {
		return nil, err
	}
	row.Liveness = record.Liveness{}
	if r.HasMarker && !r.Marker.Expired(now) {
		row.Liveness = record.Live(r.Marker.Timestamp, r.Marker.TTL, r.Marker.Expiry)
	}
	row.Cells = row.Cells[:0]
	c.paths = c.paths[:0]
	for i := range r.Cells {
		from := &r.Cells[i]
		column := c.table.Column(from.Column)
		if from.Expired(now) || column == nil && from.Column != IngestColumn {
			continue
		}
		if column != nil {
			if err := checkCell(column, from, r.Static); err != nil {
				return nil, fmt.Errorf("column %q: %w", column.Name, err)
			}
		}
		row.Cells = append(row.Cells, c.importCell(column, from))
	}
	if !row.LiveAt(record.NoShadow, now) {
		return nil, nil
	}
	return row, nil
}

func (c *Converter) joinKey(row *Row, r *Record) (err error) {
	if len(r.Partition) != len(c.partition) || !r.Static && len(r.Clustering) != len(c.shape.Clustering) {
		return fmt.Errorf("a row's key does not fit the primary key of %s", c.table.FullName())
	}
	for i, value := range r.Partition {
		if err := errors.Join(c.partition[i].Type.Check(value), record.CheckPartition(value)); err != nil {
			return fmt.Errorf("column %q: %w", c.partition[i].Name, err)
		}
	}
	if len(r.Partition) == 1 {
		row.Partition = append(row.Partition[:0], r.Partition[0]...)
	} else {
		row.Partition = record.AppendCompositeKey(row.Partition[:0], r.Partition...)
	}
	row.Static = r.Static
	row.Suffix = row.Suffix[:0]
	if !r.Static {
		row.Suffix, err = c.shape.AppendSuffix(row.Suffix, r.Clustering...)
	}
	return errors.Join(err, record.CheckPartition(row.Partition))
}

// importCell converts a cell of a column, which is nil for an ingest time.
func (c *Converter) importCell(column *schema.Column, from *Cell) record.Cell {
	start := len(c.paths)
	switch {
	case isCounter(column):
		return importCounter(from)
	case column == nil:
		c.paths = binary.BigEndian.AppendUint64(c.paths, uint64(from.Ingested))
	case from.Element != nil && hasKeys(column.Type):
		c.paths = record.AppendPath(c.paths, column.Type.Of[0], from.Element)
	default:
		c.paths = append(c.paths, from.Element...)
	}
	cell := record.Cell{Column: from.Column, Timestamp: from.Timestamp, TTL: from.TTL, Expiry: from.Expiry, Value: from.Value}
	if end := len(c.paths); end > start {
		cell.Path = c.paths[start:end:end]
	}
	return cell
}

func checkCell(column *schema.Column, cell *Cell, static bool) error {
	t := column.Type
	switch {
	case column.IsKey() || (column.Role == schema.Static) != static:
		return errors.New("the cell is in the wrong kind of row")
	case t.MultiCell() != (cell.Element != nil):
		return fmt.Errorf("the cell does not fit the type %s", t)
	case isCounter(column) && (len(cell.Value) != t.Size() || cell.TTL > 0 || cell.Timestamp < 0):
		return errors.New("a counter has eight bytes, no TTL and no negative timestamp")
	case !t.MultiCell():
		return t.Check(cell.Value)
	case t.Kind == types.KindSet:
		return t.Of[0].Check(cell.Element)
	case t.Kind == types.KindMap:
		return errors.Join(t.Of[0].Check(cell.Element), t.Of[1].Check(cell.Value))
	case t.Kind == types.KindList && len(cell.Element) > 0:
		return t.Of[0].Check(cell.Value)
	case t.Kind == types.KindUDT && len(cell.Element) == 2 && int(binary.BigEndian.Uint16(cell.Element)) < len(t.Of):
		return t.Of[binary.BigEndian.Uint16(cell.Element)].Check(cell.Value)
	}
	return fmt.Errorf("an element does not fit the type %s", t)
}
