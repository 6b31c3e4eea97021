package pack

import "github.com/dunlindb/dunlin/internal/format/words"

// MayHave reports whether a value may satisfy a set of words. It builds no row. If the values
// cannot be decoded it returns true, and leaves the error to Value.
func (p *Pack) MayHave(w *words.Set) bool {
	if p.searched != w {
		p.searched = w
		p.hit = p.open() != nil || w.MayOccurIn(p.values.text) || p.values.mayHaveInNumbers(w)
	}
	return p.hit
}

// mayHaveInNumbers searches the short strings that are stored as numbers.
func (t *tableReader) mayHaveInNumbers(w *words.Set) bool {
	var space [widthMax]byte
	for i := range t.groups {
		g := &t.groups[i]
		for field, form := range g.forms {
			if form.inText() || int(form.width) < w.Shortest() {
				continue
			}
			column := g.column(g.numbers + field)
			for row, n := range column {
				if (row == 0 || n != column[row-1]) && w.MayOccurIn(form.restore(&space, n)) {
					return true
				}
			}
		}
	}
	return false
}
