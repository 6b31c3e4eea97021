package survey

import "context"

// oldWindows asks for the sizes of a table's windows below one.
type oldWindows struct {
	Table uint32 `json:"table"`
	Below uint32 `json:"below"`
}

// WindowSizes adds up what all members store of each window of a table below one, all replicas
// counted. missing is how many members are not in the sums, because they have not responded.
func (k *Surveyor) WindowSizes(ctx context.Context, table, below uint32) (sizes map[uint32]uint64, missing int, err error) {
	replies, err := ask[map[uint32]uint64](ctx, k, question{Windows: &oldWindows{Table: table, Below: below}})
	if err != nil {
		return nil, 0, err
	}
	sizes = map[uint32]uint64{}
	for _, r := range replies {
		stored, err := r.Get()
		if err != nil {
			missing++
			continue
		}
		for window, bytes := range stored {
			sizes[window] += bytes
		}
	}
	return sizes, missing, nil
}
