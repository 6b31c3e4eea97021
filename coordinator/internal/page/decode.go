package page

import (
	"errors"
	"fmt"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/peer/wire"
)

// decoded is the header and rows of a response.
type decoded struct {
	of   *wire.ReadAnswer
	head record.Head
	rows []Row
}

// last is the suffix of the last row; nil: there is none.
func (d *decoded) last() []byte {
	if len(d.rows) == 0 {
		return nil
	}
	return d.rows[len(d.rows)-1].Suffix
}

// Digest returns what wire.ReadAnswer.DigestAt does, for a response that Take may get next:
// then it is decoded once. One that cannot be decoded equals none.
func (p *Page) Digest(i int, a *wire.ReadAnswer) record.Digest {
	d, err := p.decode(a, p.digester)
	if err != nil {
		return record.Digest{}
	}
	p.sources[i].decoded = d
	if a.More {
		p.digester.AddEnd(d.last())
	}
	return p.digester.Sum()
}

// rowMin is less than an entry of any visible row has.
const rowMin = 8

// decode decodes a response, and adds it to the digest unless that is nil.
func (p *Page) decode(a *wire.ReadAnswer, digest *record.Digester) (d decoded, err error) {
	d.of = a
	if len(a.Head) > 0 {
		if err := record.DecodeHead(a.Head, &d.head); err != nil {
			return d, fmt.Errorf("page: a replica's partition header: %w", err)
		}
	}
	if digest != nil {
		digest.Reset()
		if err := digest.AddHead(a.Head); err != nil {
			return d, fmt.Errorf("page: a replica's partition header: %w", err)
		}
	}
	d.rows = p.memory.takeRows(min(a.Live, len(a.Rows)/rowMin) + 1) // a replica says what it likes of Live
	for rest := a.Rows; len(rest) > 0; {
		suffix, fragment, next, err := record.NextEntry(rest)
		if err != nil {
			return d, fmt.Errorf("page: a replica's response: %w", err)
		}
		if last := d.last(); last != nil && p.compare(last, suffix) >= 0 {
			return d, errors.New("page: a replica's response: rows are not in order")
		}
		if suffix == nil {
			suffix = []byte{} // nil means none here
		}
		d.rows = append(d.rows, Row{Suffix: suffix})
		row := &d.rows[len(d.rows)-1].Row
		if err := p.decodeRow(fragment, row); err != nil {
			return d, fmt.Errorf("page: a replica's row: %w", err)
		}
		if digest != nil {
			digest.AddDecoded(suffix, fragment, row)
		}
		rest = next
	}
	if a.More && len(d.rows) == 0 {
		return d, errors.New("page: a replica's response: announces more rows, but has no row to resume from")
	}
	return d, nil
}

// decodeRow decodes a row with its cells in a block that many rows share.
func (p *Page) decodeRow(fragment []byte, row *record.Row) error {
	const least, first = 8, 16
	if cap(p.cells)-len(p.cells) < least {
		p.cells = make([]record.Cell, 0, min(max(first, 2*cap(p.cells)), blockMax))
	}
	free := p.cells[len(p.cells):len(p.cells):cap(p.cells)]
	row.Cells = free
	if err := record.DecodeRow(fragment, row); err != nil {
		return err
	}
	if n := len(row.Cells); n <= cap(free) { // else append has moved them to an array of their own
		p.cells = p.cells[:len(p.cells)+n]
		row.Cells = row.Cells[:n:n]
	}
	return nil
}
