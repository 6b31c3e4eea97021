package logql

// sampleKind says which number an event contributes.
type sampleKind uint8

const (
	sampleOne sampleKind = iota
	sampleBytes
	sampleLabel
)

// reducer says how two values merge. For reduceFirst and reduceLast, the earlier value is the first argument.
type reducer uint8

const (
	reduceSum reducer = iota
	reduceMin
	reduceMax
	reduceFirst
	reduceLast
)

// partial summarizes some samples.
type partial struct {
	count uint64
	value float64 // their sum, or the one that the reducer chooses
}

func (r reducer) merge(a, b partial) partial {
	switch {
	case a.count == 0:
		return b
	case b.count == 0:
		return a
	case r == reduceSum:
		a.value += b.value
	case r == reduceFirst:
	case r == reduceLast:
		a.value = b.value
	// As in PromQL, any number replaces NaN in a minimum or maximum.
	case r == reduceMin && b.value < a.value, r == reduceMax && b.value > a.value, a.value != a.value:
		a.value = b.value
	}
	a.count += b.count
	return a
}

// rangeFunction turns the samples of a window into a point.
type rangeFunction struct {
	sample    sampleKind
	reducer   reducer
	perSecond bool
	average   bool
	quantile  bool   // the cells have histograms
	distinct  bool   // the cells have sets, and the samples are hashes of a label
	absent    bool   // the result has the points without samples
	groups    bool   // it takes by and without itself
	mergedBy  string // the outer aggregation that equals a coarser grouping of the samples

	ofLabel *rangeFunction // what the function is after unwrap, if unwrap is optional
}

var rangeFunctions = map[string]*rangeFunction{
	"count_over_time": {sample: sampleOne, mergedBy: "sum"},
	"bytes_over_time": {sample: sampleBytes, mergedBy: "sum"},
	"bytes_rate":      {sample: sampleBytes, mergedBy: "sum", perSecond: true},
	"sum_over_time":   {sample: sampleLabel, mergedBy: "sum"},
	"avg_over_time":   {sample: sampleLabel, groups: true, average: true},
	"min_over_time":   {sample: sampleLabel, groups: true, mergedBy: "min", reducer: reduceMin},
	"max_over_time":   {sample: sampleLabel, groups: true, mergedBy: "max", reducer: reduceMax},

	"first_over_time": {sample: sampleLabel, groups: true, reducer: reduceFirst},
	"last_over_time":  {sample: sampleLabel, groups: true, reducer: reduceLast},

	"quantile_over_time":    {sample: sampleLabel, groups: true, quantile: true},
	"approx_count_distinct": {sample: sampleLabel, groups: true, distinct: true},
	"rate": {
		sample: sampleOne, mergedBy: "sum", perSecond: true,
		ofLabel: &rangeFunction{sample: sampleLabel, perSecond: true},
	},
	"absent_over_time": {
		sample: sampleOne, absent: true,
		ofLabel: &rangeFunction{sample: sampleLabel, absent: true},
	},
}

// exampleParameter returns what precedes the log query in an example of a call.
func (f *rangeFunction) exampleParameter() string {
	switch {
	case f.quantile:
		return "0.99, "
	case f.distinct:
		return "user, "
	}
	return ""
}

// ordered reports whether the result depends on the order of the events.
func (f *rangeFunction) ordered() bool { return f.reducer == reduceFirst || f.reducer == reduceLast }

func (f *rangeFunction) result(p partial, window int64) float64 {
	switch {
	case f.perSecond:
		return p.value / (float64(window) / 1e9)
	case f.average:
		return p.value / float64(p.count)
	}
	return p.value
}
