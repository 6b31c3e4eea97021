package runs

import "bytes"

// EachFragment shows what each source has of the present key, which must be Scattered. A fragment is
// valid during its call. The result of ValueAndErr stays valid.
func (it *Iter) EachFragment(visit func(fragment []byte) error) error {
	for _, c := range it.heap {
		if !bytes.Equal(c.key, it.Key()) {
			continue
		}
		fragment, err := it.value(c)
		if err != nil {
			return err
		}
		if err := visit(fragment); err != nil {
			return err
		}
	}
	return nil
}
