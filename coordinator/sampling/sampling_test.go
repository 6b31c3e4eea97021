package sampling

import (
	"math"
	"testing"
	"time"
)

func TestSamplerFollowsTheLoad(t *testing.T) {
	s := NewSampler()
	now := s.epoch
	second := func(requests int) (picked int, estimate float64) {
		for i := range requests {
			if weight := s.Pick(now.Add(time.Duration(i)*time.Second/time.Duration(requests)), 0); weight > 0 {
				picked++
				estimate += weight
			}
		}
		now = now.Add(time.Second)
		return picked, estimate
	}
	if picked, estimate := second(100); picked != 100 || estimate != 100 {
		t.Errorf("of a light load %d were picked, and stand for %v", picked, estimate)
	}
	if picked, estimate := second(200_000); picked > 5*Rate || estimate < 70_000 || estimate > 500_000 {
		t.Errorf("of a burst %d were picked, and stand for %v", picked, estimate)
	}
	var picked int
	var estimate float64
	for range 10 {
		p, e := second(200_000)
		picked += p
		estimate += e
	}
	if picked < 7*Rate || picked > 13*Rate || math.Abs(estimate/2e6-1) > 0.15 {
		t.Errorf("of ten busy seconds %d were picked, and stand for %v", picked, estimate)
	}
	now = now.Add(time.Hour)
	if picked, _ := second(100); picked != 100 {
		t.Errorf("after a pause %d of 100 were picked", picked)
	}
}
