package cursorfile

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// inspect returns about how many bytes wait in a pipe or socket, and whether its reader has closed it.
func inspect(pipe *os.File) (unread int, closed bool, err error) {
	raw, err := pipe.SyscallConn()
	if err != nil {
		return 0, false, err
	}
	var failed error
	err = raw.Control(func(fd uintptr) {
		unread, failed = unreadBytes(int(fd))
		// The reader is checked last: a closed socket discards what was not read.
		events := []unix.PollFd{{Fd: int32(fd)}}
		_, polled := unix.Poll(events, 0)
		for errors.Is(polled, unix.EINTR) {
			_, polled = unix.Poll(events, 0)
		}
		closed = events[0].Revents&(unix.POLLERR|unix.POLLHUP) != 0
		failed = errors.Join(failed, polled)
	})
	return unread, closed, errors.Join(err, failed)
}

func unreadBytes(fd int) (int, error) {
	// Some programs, such as Node.js, give a child process a socket in place of a pipe.
	if n, err := unix.IoctlGetUint32(fd, unix.SIOCOUTQ); err == nil {
		return int(n), nil
	}
	n, err := unix.IoctlGetUint32(fd, unix.TIOCINQ) // FIONREAD
	return int(n), err
}
