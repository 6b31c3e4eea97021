package record

import "fmt"

// A suffix is the keys of its values (types.AppendKey). A whole one ends with terminator,
// and a bound with below or above.
const (
	above      = 0x60
	terminator = 0x38
	below      = 0x20
)

// AppendSuffix appends clustering values in their byte-comparable form,
// so that byte order is CQL's order, ASC and DESC. Values of
// all columns make a whole suffix; fewer make a prefix for AppendBoundBelow and
// AppendBoundAbove. The error names the column whose value is wrong.
func (s *Shape) AppendSuffix(dst []byte, values ...[]byte) ([]byte, error) {
	if len(values) > len(s.Clustering) {
		return dst, fmt.Errorf("record: %d clustering values for %d columns", len(values), len(s.Clustering))
	}
	for i, value := range values {
		c, value := s.Clustering[i], notNull(value)
		if err := c.Type.Check(value); err != nil {
			return dst, fmt.Errorf("clustering column %d: %w", i+1, err)
		}
		dst = c.Type.AppendKey(dst, value, c.Desc)
	}
	if len(values) == len(s.Clustering) && len(values) > 0 {
		dst = append(dst, terminator)
	}
	return dst, nil
}

// AppendBoundBelow turns the suffix that AppendSuffix made of some of the columns
// into the inclusive start of all rows that begin with them.
func AppendBoundBelow(prefix []byte) []byte { return append(prefix, below) }

// AppendBoundAbove turns the suffix that AppendSuffix made of some of the columns
// into the exclusive end of all rows that begin with them.
func AppendBoundAbove(prefix []byte) []byte { return append(prefix, above) }

// DecodeSuffix is the inverse of AppendSuffix for a whole suffix.
func (s *Shape) DecodeSuffix(suffix []byte) ([][]byte, error) {
	values := make([][]byte, 0, len(s.Clustering))
	for i, c := range s.Clustering {
		value, rest, ok := c.Type.TakeKey(nil, suffix, c.Desc)
		if !ok {
			return nil, fmt.Errorf("record: clustering column %d: %w", i+1, ErrCorrupt)
		}
		values, suffix = append(values, value), rest
	}
	if len(s.Clustering) > 0 {
		if len(suffix) != 1 || suffix[0] != terminator {
			return nil, fmt.Errorf("record: clustering suffix has a wrong end: %w", ErrCorrupt)
		}
	} else if len(suffix) > 0 {
		return nil, fmt.Errorf("record: clustering suffix without clustering columns: %w", ErrCorrupt)
	}
	return values, nil
}

// DecodeOnly is DecodeSuffix for tables with one clustering column, of a fixed size: it goes
// into value, which has that size.
func (s *Shape) DecodeOnly(value, suffix []byte) error {
	if len(s.Clustering) != 1 || s.Clustering[0].Type.Size() != len(value) {
		return fmt.Errorf("record: the only clustering column: %w", ErrCorrupt)
	}
	c := s.Clustering[0]
	taken, rest, ok := c.Type.TakeKey(value[:0], suffix, c.Desc)
	if !ok || len(taken) != len(value) || len(rest) != 1 || rest[0] != terminator {
		return fmt.Errorf("record: the only clustering column: %w", ErrCorrupt)
	}
	return nil
}
