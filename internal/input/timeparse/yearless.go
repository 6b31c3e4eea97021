package timeparse

import "time"

// LacksYear reports whether ParseParameter chooses the year of a time by the clock.
func (p *Parser) LacksYear(s string) bool {
	const leapCycle = 4 // years, so that a 29 February exists for both clocks
	later := *p
	later.Now = func() time.Time { return p.now().AddDate(leapCycle, 0, 0) }
	t, err := p.ParseParameter(s)
	other, otherErr := later.ParseParameter(s)
	return err == nil && otherErr == nil && !t.Equal(other)
}
