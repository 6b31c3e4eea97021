package staleness

import "github.com/dunlindb/dunlin/internal/quorum"

// Measurements sum up the samples of one placement. They add up over time and over nodes.
type Measurements struct {
	Samples    int     `json:"samples"` // of writes
	Rows       float64 `json:"rows"`
	MissedRows float64 `json:"missed_rows"` // that some replica did not confirm
	Writes     float64 `json:"writes"`      // requests
	Reads      float64 `json:"reads"`

	Levels map[quorum.Level]*levelMeasurements `json:"levels"`
}

type levelMeasurements struct {
	// Write is the time to the acknowledgement. Its missed rows would not have been acknowledged
	// at this level, and are not in Lags.
	Write histogram `json:"write"`
	Read  histogram `json:"read"`
	// Lags are those of writes at this level, by the level of the read.
	Lags map[quorum.Level]*lags `json:"lags"`
}

type lags struct {
	Bound  histogram `json:"bound"`
	Likely histogram `json:"likely"`
}

// entry returns a map's value, and adds an empty one if there is none.
func entry[K comparable, V any](m *map[K]*V, key K) *V {
	if *m == nil {
		*m = map[K]*V{}
	}
	v := (*m)[key]
	if v == nil {
		v = new(V)
		(*m)[key] = v
	}
	return v
}

func (m *Measurements) level(l quorum.Level) *levelMeasurements { return entry(&m.Levels, l) }

func (m *levelMeasurements) lags(read quorum.Level) *lags { return entry(&m.Lags, read) }

func (m *Measurements) add(other *Measurements) {
	m.Samples += other.Samples
	m.Rows += other.Rows
	m.MissedRows += other.MissedRows
	m.Writes += other.Writes
	m.Reads += other.Reads
	for level := range other.Levels {
		from, to := other.level(level), m.level(level)
		to.Write.add(&from.Write)
		to.Read.add(&from.Read)
		for read := range from.Lags {
			to.lags(read).Bound.add(&from.lags(read).Bound)
			to.lags(read).Likely.add(&from.lags(read).Likely)
		}
	}
}

// reset keeps the memory, so that recording allocates nothing once the load is steady.
func (m *Measurements) reset() {
	*m = Measurements{Levels: m.Levels}
	for _, level := range m.Levels {
		level.Write.reset()
		level.Read.reset()
		for _, l := range level.Lags {
			l.Bound.reset()
			l.Likely.reset()
		}
	}
}
