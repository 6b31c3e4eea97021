package cli

import (
	"os"
	"os/signal"
	"sync"
	"syscall"
)

// WatchSecondInterrupt closes second at a SIGINT that follows a SIGINT or a SIGTERM, until stop is
// called. A second SIGTERM does not count, because programs such as timeout send two for one stop.
func WatchSecondInterrupt() (second <-chan struct{}, stop func()) {
	stops := make(chan os.Signal, 2)
	signal.Notify(stops, os.Interrupt, syscall.SIGTERM)
	repeated := make(chan struct{})
	var watcher sync.WaitGroup
	watcher.Go(func() {
		<-stops
		for s := range stops {
			if s == os.Interrupt {
				close(repeated)
				return
			}
		}
	})
	return repeated, func() {
		signal.Stop(stops)
		close(stops)
		watcher.Wait()
	}
}

// IgnoreBrokenPipes makes a write to a closed standard output fail, where SIGPIPE would kill the
// process. Unlike signal.Ignore, it leaves the signal's default to child processes.
func IgnoreBrokenPipes() { signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE) }
