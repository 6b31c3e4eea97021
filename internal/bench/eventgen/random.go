package eventgen

// random is SplitMix64. Unlike the generators of math/rand it costs nothing to seed, and
// each event needs several of its own.
type random uint64

// Each purpose has its own sequence, so that equal numbers do not give related values.
const (
	forStream = iota + 1
	forHost
	forRequest
	forEvent
	forPool
	forSensor
	forDrift
)

func newRandom(seed, purpose, n uint64) random {
	r := random(seed ^ purpose<<56)
	r = random(r.next() ^ n)
	return random(r.next())
}

func (r *random) next() uint64 {
	*r += 0x9e3779b97f4a7c15
	z := uint64(*r)
	z = (z ^ z>>30) * 0xbf58476d1ce4e5b9
	z = (z ^ z>>27) * 0x94d049bb133111eb
	return z ^ z>>31
}

// below returns a uniform number in [0, n), for n up to 2³².
func (r *random) below(n int) int { return int((r.next() >> 32) * uint64(n) >> 32) }

// fraction returns a uniform number in [0, 1).
func (r *random) fraction() float64 { return float64(r.next()>>11) / (1 << 53) }

// skewed returns a number in [0, n). Two thirds of the results are in the first fifth.
func (r *random) skewed(n int) int {
	f := r.fraction()
	return int(f * f * f * f * float64(n))
}
