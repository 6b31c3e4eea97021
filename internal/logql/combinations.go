package logql

import (
	"slices"

	"github.com/dunlindb/dunlin/internal/format/columns"
)

// maxCombinations limits the tables that have an entry for each number, and are cleared for each batch.
const maxCombinations = 2048

// combinations numbers the rows of a batch, so that rows with one number have the same values in some
// columns. A number has a digit for each column: with 4 types and 10 statuses, it is 10 × type + status.
// If that needs too many numbers, each row has a number of its own.
type combinations struct {
	rows    []uint16
	count   int      // of the numbers; above maxCombinations, numbers is not kept
	numbers []uint16 // by row: the codes of the only column with several values, or own
	own     []uint16
}

func (c *combinations) reset(rows []uint16) { c.rows, c.count, c.numbers = rows, 1, nil }

// room returns own, with an entry for each row. It keeps the entries.
func (c *combinations) room() []uint16 {
	size := int(c.rows[len(c.rows)-1]) + 1
	c.own = slices.Grow(c.own[:0], size)[:size]
	return c.own
}

func (c *combinations) add(column columns.Dictionary) {
	base := len(column.Values)
	if base <= 1 || c.count > maxCombinations {
		return
	}
	c.count *= base
	if c.numbers == nil {
		c.numbers = column.Codes
		return
	}
	earlier, numbers := c.numbers, c.room()
	for _, row := range c.rows {
		numbers[row] = earlier[row]*uint16(base) + column.Codes[row]
	}
	c.numbers = numbers
}

func (c *combinations) result() (numbers []uint16, count int) {
	if c.count > maxCombinations {
		numbers = c.room()
		for i, row := range c.rows {
			numbers[row] = uint16(i)
		}
		return numbers, len(c.rows)
	}
	if c.numbers == nil {
		c.numbers = c.room()
		clear(c.numbers)
	}
	return c.numbers, c.count
}
