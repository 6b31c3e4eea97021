package function

import (
	"math"

	"github.com/dunlindb/dunlin/internal/model/types"
)

func (r registry) addAggregates() {
	r.addGeneric("count", "any", func(t *types.Type) *Function {
		return aggregate(t, types.Bigint, func(*types.Type) Aggregator { return new(counter) })
	})
	r.addGeneric("min", "any", func(t *types.Type) *Function { return aggregate(t, t, newMin) })
	r.addGeneric("max", "any", func(t *types.Type) *Function { return aggregate(t, t, newMax) })
	for _, t := range numbers {
		r.add("sum", aggregate(t, t, newSum))
		r.add("avg", aggregate(t, t, newAverage))
	}
}

func aggregate(t, returns *types.Type, begin func(*types.Type) Aggregator) *Function {
	return &Function{Args: []*types.Type{t}, Returns: returns, Aggregate: func() Aggregator { return begin(t) }}
}

func newMin(t *types.Type) Aggregator     { return &extreme{t: t, sign: -1} }
func newMax(t *types.Type) Aggregator     { return &extreme{t: t, sign: 1} }
func newSum(t *types.Type) Aggregator     { return newTotal(t, false) }
func newAverage(t *types.Type) Aggregator { return newTotal(t, true) }

func newTotal(t *types.Type, average bool) Aggregator {
	if t.IsFloat() {
		return &floatTotal{t: t, average: average}
	}
	return &exactTotal{t: t, average: average, sum: whole(0)}
}

type counter int64

// Add implements Aggregator.
func (c *counter) Add(v []byte) error {
	if v != nil {
		*c++
	}
	return nil
}

// Result implements Aggregator.
func (c *counter) Result() []byte { return types.FromInt64(types.Bigint, int64(*c)) }

type extreme struct {
	t    *types.Type
	sign int
	best []byte
}

// Add implements Aggregator.
func (e *extreme) Add(v []byte) error {
	if v != nil && (e.best == nil || e.t.Compare(v, e.best)*e.sign > 0) {
		e.best = append([]byte{}, v...)
	}
	return nil
}

// Result implements Aggregator.
func (e *extreme) Result() []byte { return e.best }

// exactTotal adds without overflow, so an average is right even where the sum wraps around.
type exactTotal struct {
	t       *types.Type
	average bool
	sum     decimal
	count   int64
}

// Add implements Aggregator.
func (s *exactTotal) Add(v []byte) error {
	if absent(s.t, v) {
		return nil
	}
	sum, err := s.sum.apply('+', decimalOf(s.t, v))
	if err == nil && isBig(s.t) {
		_, err = sum.value(s.t)
	}
	if err == nil {
		s.sum, s.count = sum, s.count+1
	}
	return err
}

// Result implements Aggregator. It cannot fail: Add has seen that the sum is a value.
func (s *exactTotal) Result() []byte {
	result, round := s.sum, halfEven
	if s.t.IsInteger() {
		round = down
	}
	if s.average && s.count > 0 {
		result, _ = result.over(whole(s.count), result.scale, round)
	}
	v, _ := result.value(s.t)
	return v
}

// floatTotal keeps what each addition rounds away (Neumaier's summation).
type floatTotal struct {
	t                *types.Type
	average          bool
	sum, lost, count float64
}

// Add implements Aggregator.
func (s *floatTotal) Add(v []byte) error {
	if absent(s.t, v) {
		return nil
	}
	large, small := s.sum, types.Float64(v)
	if math.Abs(large) < math.Abs(small) {
		large, small = small, large
	}
	if s.sum, s.count = large+small, s.count+1; !math.IsInf(s.sum, 0) {
		s.lost += (large - s.sum) + small
	}
	return nil
}

// Result implements Aggregator.
func (s *floatTotal) Result() []byte {
	result := s.sum + s.lost
	if s.average && s.count > 0 {
		result /= s.count
	}
	return types.FromFloat64(s.t, result)
}
