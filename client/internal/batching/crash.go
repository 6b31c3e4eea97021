package batching

// crashesMin holds however few attempts the policy allows. The first counted crash may be the work of
// another part's event, since only the later trials have the process to themselves.
const crashesMin = 2

// Crashed notes that the part's last owner has died during a batch of so many events. They come one by
// one: each step of a binary search could cost a process and a lease.
func (s *Sizer) Crashed(events int) { s.singles = events }

// AfterCrash reports whether the next event is among those of Crashed.
func (s *Sizer) AfterCrash() bool { return s.singles > 0 }

// Lethal reports whether an event is bad, after so many workers in a row have died with that event alone.
func (s *Sizer) Lethal(crashes int) bool { return crashes >= max(s.policy.Attempts, crashesMin) }
