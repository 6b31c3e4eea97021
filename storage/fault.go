package storage

import "sync/atomic"

// fault holds the first fatal error of an engine, after which nothing is acknowledged. It is safe for
// concurrent use.
type fault struct {
	first atomic.Pointer[error]
	fatal func(error) // Env.Fatal
}

// raise stops all acknowledgements and passes the error on. It may return.
func (f *fault) raise(err error) {
	f.first.CompareAndSwap(nil, &err)
	f.fatal(err)
}

// err is the fatal error, if there was one.
func (f *fault) err() error {
	if p := f.first.Load(); p != nil {
		return *p
	}
	return nil
}
