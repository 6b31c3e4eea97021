package page

import "github.com/dunlindb/dunlin/internal/model/record"

// Memory is what pages are made of, for one after another.
type Memory struct {
	page    Page
	taken   []Row // of the first response that is decoded
	merged  []Row
	cells   []record.Cell
	sources []source

	digester record.Digester
	lent     []Row // taken, while the page has it
}

// The most that a page leaves to the next one: rows, and cells in a block.
const (
	rowsMax  = 1024
	blockMax = 512
)

// takeRows returns room for about so many rows.
func (m *Memory) takeRows(n int) []Row {
	rows := m.taken
	m.taken = nil
	if cap(rows) < n {
		rows = make([]Row, 0, n)
	}
	if cap(rows) > cap(m.lent) {
		m.lent = rows
	}
	return rows[:0]
}

// Free ends the page, and the rows that it has returned. Its memory is for another one.
func (p *Page) Free() *Memory {
	m := p.memory
	m.taken = emptied(m.lent[:cap(m.lent)], rowsMax)
	m.merged = emptied(p.rows, rowsMax)
	m.cells = emptied(p.cells, blockMax)
	m.lent = nil
	clear(p.sources)
	m.sources = p.sources[:0]
	*p = Page{}
	return m
}

// emptied returns an array for other values, unless it is too large to be kept.
func emptied[T any](s []T, most int) []T {
	if cap(s) > most {
		return nil
	}
	clear(s) // what it points to can go
	return s[:0]
}
