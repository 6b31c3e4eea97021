package coordinator

import (
	"bytes"
	"slices"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/peer/sieve"
	"github.com/dunlindb/dunlin/internal/peer/wire"
)

// scanPage puts filtered parts together, in order, until it is full.
type scanPage struct {
	ScanResult
	counts      bool // it has no rows, only their number
	encoded     bool // its rows stay encoded
	rows, bytes int  // that it has room for

	decoded      record.Row
	cells        []record.Cell // blocks that rows and partitions share
	block        []Row
	encodedBlock []EncodedRow
}

func (p *scanPage) full() bool { return p.rows <= 0 || p.bytes <= 0 }

// add adds a part to a page that is not full. It returns how far it has come, and whether that
// is the end of the part.
func (p *scanPage) add(part *wire.ScanPart) (end wire.ScanPosition, whole bool, err error) {
	if p.counts {
		p.Count += int64(part.Cost.Rows)
		return part.End, true, nil
	}
	e := sieve.Read(part)
	for e.Kind != sieve.End && !p.full() && err == nil {
		if e.Kind == sieve.Partition {
			end = wire.ScanPosition{Partition: e.Key}
			err = p.addPartition(e.Key, e.Value)
			e.Next()
		}
		if e.Kind == sieve.Row && err == nil { // else the partition stands for a row
			end.Suffix = e.Key
			err = p.addRow(e.Key, e.Value)
			e.Next()
		}
		p.rows--
		p.Count++
	}
	switch {
	case err != nil || e.Kind == sieve.Row:
		return end, false, err
	case e.Kind == sieve.Partition:
		return wire.ScanPosition{Partition: end.Partition}, false, nil
	}
	return part.End, true, e.Err
}

// last returns the last partition, if it has that key.
func (p *scanPage) last(key []byte) *Partition {
	if n := len(p.Partitions); n > 0 && bytes.Equal(p.Partitions[n-1].Key, key) {
		return &p.Partitions[n-1]
	}
	return nil
}

func (p *scanPage) addPartition(key, fragment []byte) error {
	if p.last(key) != nil {
		return nil
	}
	static, err := p.decode(key, fragment)
	p.Partitions = append(slices.Grow(p.Partitions, 4), Partition{Key: key, Static: static})
	p.block = p.block[len(p.block):]
	p.encodedBlock = p.encodedBlock[len(p.encodedBlock):]
	return err
}

func (p *scanPage) addRow(suffix, fragment []byte) error {
	if p.encoded {
		return p.addEncodedRow(suffix, fragment)
	}
	row, err := p.decode(suffix, fragment)
	if len(p.block) == cap(p.block) {
		p.block = slices.Grow(p.block, p.ahead())
	}
	p.block = append(p.block, Row{Suffix: suffix, Row: row})
	p.Partitions[len(p.Partitions)-1].Rows = slices.Clip(p.block)
	return err
}

func (p *scanPage) addEncodedRow(suffix, fragment []byte) error {
	if len(fragment) == 0 { // the row has none of the wanted columns
		fragment = new(record.Row).Append(nil)
	}
	err := record.DecodeRow(fragment, &p.decoded)
	row := EncodedRow{Suffix: suffix, Fragment: fragment, Newest: p.decoded.Newest(), size: sieve.Size(suffix, &p.decoded)}
	p.bytes -= row.size
	if len(p.encodedBlock) == cap(p.encodedBlock) {
		p.encodedBlock = slices.Grow(p.encodedBlock, p.ahead())
	}
	p.encodedBlock = append(p.encodedBlock, row)
	p.Partitions[len(p.Partitions)-1].Encoded = slices.Clip(p.encodedBlock)
	return err
}

// ahead is for how many rows memory is taken at once.
func (p *scanPage) ahead() int { return min(int(p.Count)+4, p.rows, 256) }

func (p *scanPage) decode(key, fragment []byte) (row record.Row, err error) {
	if len(fragment) > 0 {
		err = record.DecodeRow(fragment, &p.decoded)
		n := len(p.decoded.Cells)
		if len(p.cells) < n {
			p.cells = make([]record.Cell, n+min(n, 8)*p.ahead())
		}
		row = p.decoded
		row.Cells, p.cells = append(p.cells[:0:n], row.Cells...), p.cells[n:]
	}
	p.bytes -= sieve.Size(key, &row)
	return row, err
}

// takeBack removes what the page has of the partition that it has ended in.
func (p *scanPage) takeBack(end *wire.ScanPosition) {
	p.Count -= int64(end.Taken)
	last := p.last(end.Partition)
	if last == nil {
		return
	}
	p.rows += len(last.Rows) + len(last.Encoded)
	p.bytes += sieve.Size(last.Key, &last.Static)
	for i := range last.Rows {
		p.bytes += sieve.Size(last.Rows[i].Suffix, &last.Rows[i].Row)
	}
	for i := range last.Encoded {
		p.bytes += last.Encoded[i].size
	}
	p.Partitions = p.Partitions[:len(p.Partitions)-1]
}
