package serve

import (
	"os"
	"os/signal"
	"sync"
	"syscall"
)

// watchSignals calls reload for each SIGHUP, until stop is called. It closes second at the second
// SIGINT or SIGTERM; the first has ended the command's context.
func watchSignals(reload func()) (second <-chan struct{}, stop func()) {
	hangups := make(chan os.Signal, 1)
	signal.Notify(hangups, syscall.SIGHUP)
	stops := make(chan os.Signal, 2)
	signal.Notify(stops, os.Interrupt, syscall.SIGTERM)

	repeated := make(chan struct{})
	done := make(chan struct{})
	var watcher sync.WaitGroup
	watcher.Go(func() {
		count := 0
		for {
			select {
			case <-done:
				return
			case <-hangups:
				reload()
			case <-stops:
				count++
				if count == 2 {
					close(repeated)
				}
			}
		}
	})
	// The channels stay registered, or a SIGHUP would kill the process before it has exited.
	return repeated, func() {
		close(done)
		watcher.Wait()
	}
}
