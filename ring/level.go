package ring

import "math/rand/v2"

// levelTries is how many ranges level tries to give to another owner.
const levelTries = 2 * refineTries

// level evens out the shares after several members have joined at once. Their ranges get in
// each other's way, so separating them takes many moves back: some joiners are left short, and
// the members that got those ranges back hold too much.
//
// It gives single ranges to other members, mostly joiners, wherever that lowers the
// cost and replaces no second replica of a range.
func (s *search) level(random *rand.Rand) {
	joiners := len(s.share) - s.old
	for range levelTries {
		if s.cost <= len(s.share)*unit*unit {
			return
		}
		rng := random.IntN(len(s.owners))
		from := s.owners[rng]
		to := uint16(s.old + random.IntN(joiners))
		if random.IntN(2) == 0 {
			to = uint16(random.IntN(len(s.share)))
		}
		// Keyspaces with other replication go by the same owners, so those stay near their quotas.
		if from == to || s.owns[from] <= max(1, s.quota[from]/2) || s.owns[to] >= s.quota[to]*3/2 {
			continue
		}
		cost := s.cost
		s.owners[rng] = to
		s.rewalk(rng)
		if s.cost >= cost || s.excess(rng) > 0 {
			s.owners[rng] = from
			s.rewalk(rng)
			continue
		}
		s.owns[from]--
		s.owns[to]++
	}
}
