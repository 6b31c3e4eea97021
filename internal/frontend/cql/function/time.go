package function

import (
	"time"

	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
	"github.com/dunlindb/dunlin/internal/model/types"
)

const (
	nanosAMilli  = 1_000_000
	millisADay   = 24 * 60 * 60 * 1000
	millisAMonth = 365.2425 / 12 * millisADay // on average
)

func (r registry) addClocks() {
	add := func(name string, t *types.Type, call func(env *Env) ([]byte, error)) {
		r.add(name, &Function{Returns: t, Volatile: true, Call: func(env *Env, _ [][]byte) ([]byte, error) { return call(env) }})
	}
	value := func(u [16]byte) ([]byte, error) { return u[:], nil }
	add("uuid", types.UUID, func(env *Env) ([]byte, error) { return value(env.UUID()) })
	add("now", types.TimeUUID, func(env *Env) ([]byte, error) { return value(env.TimeUUID()) })
	add("current_timeuuid", types.TimeUUID, func(env *Env) ([]byte, error) { return value(env.TimeUUID()) })
	add("current_timestamp", types.Timestamp, func(env *Env) ([]byte, error) { return types.FromInstant(types.Timestamp, env.Now()) })
	add("current_date", types.Date, func(env *Env) ([]byte, error) { return types.FromInstant(types.Date, env.Now()) })
	add("current_time", types.Time, func(env *Env) ([]byte, error) {
		return types.FromInt64(types.Time, env.Now().UnixMilli()%millisADay*nanosAMilli), nil
	})
}

func (r registry) addTimes() {
	for name, bound := range map[string]func(int64) []byte{"min_timeuuid": types.MinTimeUUID, "max_timeuuid": types.MaxTimeUUID} {
		r.add(name, unary(types.Timestamp, types.TimeUUID, func(v []byte) ([]byte, error) { return bound(types.Int64(v)), nil }))
	}
	r.add("dateof", timeAs(types.TimeUUID, types.Timestamp))
	r.add("unixtimestampof", timeAs(types.TimeUUID, types.Bigint))
	for _, t := range []*types.Type{types.Timestamp, types.TimeUUID, types.Date} {
		r.add("to_timestamp", timeAs(t, types.Timestamp))
		r.add("to_unix_timestamp", timeAs(t, types.Bigint))
		returns := types.Date
		if t.Kind != types.KindDate {
			r.add("to_date", timeAs(t, types.Date))
			returns = types.Timestamp
		}
		r.add("floor", strict([]*types.Type{t, types.Duration}, returns, func(v [][]byte) ([]byte, error) {
			return floor(returns, t.Instant(v[0]), types.PeriodOf(v[1]), time.UnixMilli(0).UTC())
		}))
		r.add("floor", strict([]*types.Type{t, types.Duration, returns}, returns, func(v [][]byte) ([]byte, error) {
			return floor(returns, t.Instant(v[0]), types.PeriodOf(v[1]), returns.Instant(v[2]))
		}))
	}
	r.add("floor", strict([]*types.Type{types.Time, types.Duration}, types.Time, floorOfTime))
}

func timeAs(from, to *types.Type) *Function {
	return unary(from, to, func(v []byte) ([]byte, error) { return types.FromInstant(to, from.Instant(v)) })
}

// shift adds a period so many times. A day that its month lacks becomes the last one of it.
func shift(at time.Time, p types.Period, times int64) time.Time {
	moved := at.AddDate(0, int(p.Months*times), 0)
	if moved.Day() != at.Day() {
		moved = moved.AddDate(0, 0, -moved.Day())
	}
	millis := p.Nanos / nanosAMilli * times
	return moved.AddDate(0, 0, int(p.Days*times+millis/millisADay)).Add(time.Duration(millis%millisADay) * time.Millisecond)
}

func move(op byte, t *types.Type, v []byte, p types.Period) ([]byte, error) {
	switch {
	case t.Kind == types.KindDate && p.Nanos != 0:
		return nil, fail("The duration must have a day precision. Was: %s", p)
	case p.Nanos%nanosAMilli != 0:
		return nil, fail("The duration must have a millisecond precision. Was: %s", p)
	case op == '-':
		return types.FromInstant(t, shift(t.Instant(v), p, -1))
	}
	return types.FromInstant(t, shift(t.Instant(v), p, 1))
}

const negativeFloor = "Negative durations are not supported by the floor function"

// floor returns the last time, up to at, that is a whole number of periods after start.
func floor(t *types.Type, at time.Time, p types.Period, start time.Time) ([]byte, error) {
	span := uint64(at.UnixMilli() - start.UnixMilli())
	switch {
	case t.Kind == types.KindDate && p.Nanos != 0:
		return nil, wire.Invalidf("The floor on date values cannot be computed for the %s duration as precision is below 1 day", p)
	case p.Nanos%nanosAMilli != 0:
		return nil, wire.Invalidf("The floor cannot be computed for the %s duration as precision is below 1 millisecond", p)
	case p.Negative():
		return nil, wire.Invalidf(negativeFloor)
	case at.Before(start):
		return nil, wire.Invalidf("The floor function starting time is greater than the provided time")
	case span > 1<<62:
		return nil, wire.Invalidf("The floor function starting time is too long before the provided time")
	case p == types.Period{}:
		return types.FromInstant(t, at)
	}
	// Months are never more than some days off their average, so this is at most two too many.
	times := int64(span)/(p.Months*millisAMonth+p.Days*millisADay+p.Nanos/nanosAMilli) + 1
	for shift(start, p, times).After(at) {
		times--
	}
	return types.FromInstant(t, shift(start, p, times))
}

func floorOfTime(v [][]byte) ([]byte, error) {
	nanos, p := types.Int64(v[0]), types.PeriodOf(v[1])
	switch {
	case p.Negative():
		return nil, wire.Invalidf(negativeFloor)
	case p.Months != 0 || p.Days != 0 || p.Nanos > millisADay*nanosAMilli:
		return nil, wire.Invalidf("For time values, the floor can only be computed for durations smaller that a day")
	}
	return types.FromInt64(types.Time, nanos-nanos%max(1, p.Nanos)), nil
}
