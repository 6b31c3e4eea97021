package bounds

import (
	"errors"
	"io"
)

// ErrLong means that there is more to be read than the limit.
var ErrLong = errors.New("bounds: the input exceeds the size limit")

// ReadAll reads what must be there whole, up to about twice the limit. hold takes memory for
// so many bytes more, before they are used.
func ReadAll(from io.Reader, limit int, hold func(bytes int) error) ([]byte, error) {
	all := make([]byte, 0, 4<<10)
	for {
		if len(all) == cap(all) {
			if len(all) >= limit {
				return nil, ErrLong
			}
			if err := hold(cap(all)); err != nil {
				return nil, err
			}
			all = append(make([]byte, 0, 2*cap(all)), all...)
		}
		n, err := from.Read(all[len(all):cap(all)])
		all = all[:len(all)+n]
		if err == io.EOF {
			return all, nil
		}
		if err != nil {
			return nil, err
		}
	}
}
