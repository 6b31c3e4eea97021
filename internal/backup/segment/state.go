package segment

// State is what the index keeps of a segment besides its chunks. The segment's key in the index is
// the beginning of its span, in hexadecimal.
type State struct {
	Until  Key     `json:"until,omitempty"`
	Layers []Layer `json:"layers"` // one for each chunk
}
