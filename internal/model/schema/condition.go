package schema

import (
	"slices"

	"github.com/dunlindb/dunlin/internal/model/types"
)

// Op is how a Condition compares. The numbers travel between nodes.
type Op uint8

// The operators.
const (
	Equal Op = iota
	Less
	LessOrEqual
	Greater
	GreaterOrEqual
	In          // equal to one of the values
	Contains    // an element of a list or set, or a value of a map
	ContainsKey // a key of a map
	Entry       // the value that a map has for Key
)

// Condition is what a filter asks of one column, which may be part of the key.
type Condition struct {
	Column uint16
	Op     Op
	Key    []byte   // of Entry
	Values [][]byte // what is compared with: one, or any number for In
}

// Holds reports whether a value of the column, whose type is t, meets the condition. Null
// meets none, on either side.
func (c Condition) Holds(t *types.Type, value []byte) bool {
	var stored types.Operand
	if c.Op < Contains {
		stored = t.Against(value)
	}
	return value != nil && slices.ContainsFunc(c.Values, func(operand []byte) bool {
		switch {
		case operand == nil:
			return false
		case c.Op >= Contains:
			return c.finds(t, value, operand)
		}
		return c.Op.accepts(-stored.Order(operand))
	})
}

// Narrow returns a condition that holds of a value if c does, and has at most one operand.
// The operands of an In have to be sorted by compare, which is the order of the column's type.
func (c Condition) Narrow(value []byte, compare func(operand, value []byte) int) Condition {
	if c.Op == In && value != nil {
		at, _ := slices.BinarySearchFunc(c.Values, value, compare)
		c.Values = c.Values[at:]
	}
	c.Values = c.Values[:min(1, len(c.Values))]
	return c
}

// Bytes is the size of the operands.
func (c Condition) Bytes() int {
	n := len(c.Key) + len(c.Values)
	for _, v := range c.Values {
		n += len(v)
	}
	return n
}

// accepts reports whether the result of a comparison is what the operator asks for.
func (o Op) accepts(order int) bool {
	switch o {
	case Less:
		return order < 0
	case LessOrEqual:
		return order <= 0
	case Greater:
		return order > 0
	case GreaterOrEqual:
		return order >= 0
	}
	return order == 0
}

// finds looks for the operand in a collection.
func (c Condition) finds(t *types.Type, collection, operand []byte) bool {
	if !t.IsCollection() || c.Op != Contains && t.Kind != types.KindMap {
		return false
	}
	parts, err := t.Split(collection)
	if err != nil {
		return false
	}
	width := len(t.Of) // parts of an element: a map has a key and a value
	at := width - 1
	if c.Op == ContainsKey {
		at = 0
	}
	key, wanted := t.Of[0].Against(c.Key), t.Of[at].Against(operand)
	for element := range slices.Chunk(parts, width) {
		if c.Op == Entry && (c.Key == nil || key.Order(element[0]) != 0) {
			continue
		}
		if wanted.Order(element[at]) == 0 {
			return true
		}
	}
	return false
}
