package eventread

import (
	"context"
	"fmt"
	"io"
	"sync"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/text"
)

// CutoffWarning is a node's warning that a command asks for times that retention has deleted. A
// command prints it once, however many pages and streams repeat it. It is safe for concurrent use.
type CutoffWarning struct {
	mu      sync.Mutex // guards the fields
	warning string     // the first that has come
	printed bool
}

// Watch returns the context for the command's reads.
func (w *CutoffWarning) Watch(ctx context.Context) context.Context {
	return client.WithCutoffHandler(ctx, func(cutoff client.Cutoff) {
		w.mu.Lock()
		defer w.mu.Unlock()
		if w.warning == "" {
			w.warning = cutoff.Warning
		}
	})
}

// Print prints the warning, if one has come and was not printed yet.
func (w *CutoffWarning) Print(loud io.Writer) {
	if warning := w.take(); warning != "" {
		fmt.Fprintln(loud, "Warning:", text.Plain(warning))
	}
}

func (w *CutoffWarning) take() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.printed {
		return ""
	}
	w.printed = w.warning != ""
	return w.warning
}
