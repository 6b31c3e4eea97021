package groupsync

import "slices"

// The methods here take nil for no dead letters, and never change their receiver: a request that is
// being encoded may point to it.

// Find returns the begun letter with a key.
func (d *DeadLetters) Find(key string) (letter Letter, found bool) {
	if d == nil {
		return Letter{}, false
	}
	i := slices.IndexFunc(d.Begun, func(l Letter) bool { return l.Key == key })
	if i < 0 {
		return Letter{}, false
	}
	return d.Begun[i], true
}

// Begin adds a letter, or replaces the one with its key. The oldest letter makes room: its event has
// been handled after all, or deleted.
func (d *DeadLetters) Begin(letter Letter) *DeadLetters {
	next := d.without(letter.Key)
	next.Begun = append(next.Begun, letter)
	next.Begun = next.Begun[max(len(next.Begun)-BegunMax, 0):]
	return next
}

// Appended notes that the cursor has passed a letter's event.
func (d *DeadLetters) Appended(key string) *DeadLetters {
	next := d.without(key)
	next.InARow++
	return next
}

// Handled notes that the handler has succeeded.
func (d *DeadLetters) Handled() *DeadLetters {
	if d == nil || d.InARow == 0 {
		return d
	}
	return &DeadLetters{Begun: d.Begun}
}

func (d *DeadLetters) without(key string) *DeadLetters {
	if d == nil {
		return new(DeadLetters)
	}
	others := slices.DeleteFunc(slices.Clone(d.Begun), func(l Letter) bool { return l.Key == key })
	return &DeadLetters{InARow: d.InARow, Begun: others}
}
