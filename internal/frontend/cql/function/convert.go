package function

import (
	"math"

	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
	"github.com/dunlindb/dunlin/internal/model/types"
)

func (r registry) addConversions() {
	for _, t := range types.Scalars() {
		if t.Kind != types.KindBlob {
			r.addBlobs(t.String(), t)
		}
	}
	r.addBlobs("varchar", types.Text)
	r.addBlobs("counter", types.Counter)
	r.addGeneric("to_json", "any", func(t *types.Type) *Function {
		return &Function{Args: []*types.Type{t}, Returns: types.Text, Call: func(_ *Env, v [][]byte) ([]byte, error) {
			if text := t.AppendJSON(nil, v[0]); len(text) <= types.TextMax {
				return text, nil
			}
			return nil, types.ErrTextMax
		}}
	})
	r.family("from_json").generic = func(_, receiver *types.Type) *Function {
		if receiver == nil {
			return nil
		}
		return unary(types.Text, receiver, receiver.ParseJSON)
	}
}

func (r registry) addBlobs(name string, t *types.Type) {
	r.add(name+"_as_blob", &Function{Args: []*types.Type{t}, Returns: types.Blob,
		Call: func(_ *Env, v [][]byte) ([]byte, error) { return v[0], nil }})
	r.add("blob_as_"+name, unary(types.Blob, t, func(v []byte) ([]byte, error) {
		if t.Check(v) != nil {
			return nil, wire.Invalidf("In call to function system.blob_as_%s, value 0x%.40x is not a valid binary representation for type %s", name, v, t)
		}
		return v, nil
	}))
}

// Cast returns the function of CAST(from AS to), or nil if there is none.
func Cast(from, to *types.Type) *Function {
	var call func(v []byte) ([]byte, error)
	switch {
	case from.Equal(to):
		call = func(v []byte) ([]byte, error) { return v, nil }
	case to.Kind == types.KindCounter:
		return nil
	case from.Kind == types.KindTimestamp && (to.Kind == types.KindBigint || to.Kind == types.KindVarint):
		call = func(v []byte) ([]byte, error) { return convert(types.Bigint, to, v) }
	case from.IsNumber() && to.IsNumber():
		call = func(v []byte) ([]byte, error) { return convert(from, to, v) }
	case (from.IsCalendar() || from.Kind == types.KindTimeUUID) && to.IsCalendar():
		return timeAs(from, to).named("cast_as_" + to.String())
	case to.IsText() && from.IsScalar() && from.Kind != types.KindText && from.Kind != types.KindBlob:
		call = func(v []byte) ([]byte, error) { return from.AppendPlain([]byte{}, v), nil }
	default:
		return nil
	}
	return unary(from, to, call).named("cast_as_" + to.String())
}

// isBig reports whether a type of numbers is varint or decimal.
func isBig(t *types.Type) bool { return t.Size() == 0 }

// convert gives a number another type.
func convert(from, to *types.Type, v []byte) ([]byte, error) {
	switch {
	case from.Kind == to.Kind:
		return v, nil
	case from.IsFloat() && !isBig(to):
		return fromFloat(to, types.Float64(v)), nil
	case to.IsFloat(): // by its digits, so that it is rounded once
		return to.Parse(string(from.AppendPlain(nil, v)))
	case from.IsFloat(): // 0.1 is to stay 0.1
		d, err := types.Decimal.Parse(string(from.AppendPlain(nil, v)))
		if err != nil {
			return nil, fail("A %s cannot be %s", to, from.AppendPlain(nil, v))
		}
		return convert(types.Decimal, to, d)
	case from.IsInteger() && !isBig(to):
		return types.FromInt64(to, types.Int64(v)), nil
	default:
		return decimalOf(from, v).value(to)
	}
}

// fromFloat makes a number of a fixed size.
func fromFloat(to *types.Type, f float64) []byte {
	most := int64(math.MaxInt32) // smaller integers are cut from an int
	if to.Kind == types.KindBigint || to.Kind == types.KindCounter {
		most = math.MaxInt64
	}
	switch {
	case to.IsFloat():
		return types.FromFloat64(to, f)
	case math.IsNaN(f):
		return types.FromInt64(to, 0)
	case f >= float64(most):
		return types.FromInt64(to, most)
	default:
		return types.FromInt64(to, int64(max(f, float64(-most-1))))
	}
}
