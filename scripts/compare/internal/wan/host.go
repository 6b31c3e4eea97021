package wan

import (
	"errors"
	"net"
	"net/netip"
	"os"
	"runtime"
	"sync/atomic"

	"golang.org/x/sys/unix"
)

const (
	ownNamespace = "/proc/thread-self/ns/net"
	deviceName   = "wan0"
	// devicePackets is the length of the device's queue. The default of 500 overflows while the relay
	// waits for a processor.
	devicePackets = 20_000

	// A packet begins with a virtio header. With it, TCP passes up to 64 KiB at once, as it does to a
	// network card, and still counts its window in segments of an ordinary MTU.
	virtioBytes   = 10
	packetMax     = virtioBytes + 64<<10
	destinationAt = virtioBytes + 16 // in an IPv4 header
)

// host is a network namespace, and its device.
type host struct {
	address   netip.Addr
	namespace *os.File
	device    *os.File
	links     map[netip.Addr]*link // by destination
}

func newHost(address netip.Addr) (*host, error) {
	h := &host{address: address, links: map[netip.Addr]*link{}}
	unshare := func() error { return os.NewSyscallError("unshare", unix.Unshare(unix.CLONE_NEWNET)) }
	err := onThread(unshare, func() (err error) {
		if h.namespace, err = os.Open(ownNamespace); err != nil {
			return err
		}
		if h.device, err = openDevice(); err != nil {
			return err
		}
		return configure(address)
	})
	if err != nil {
		h.close()
		return nil, err
	}
	return h, nil
}

func (h *host) close() {
	_, _ = h.device.Close(), h.namespace.Close() // either may be nil
}

func (h *host) enter() error { return setNamespace(h.namespace) }

func setNamespace(namespace *os.File) error {
	return os.NewSyscallError("setns", unix.Setns(int(namespace.Fd()), unix.CLONE_NEWNET))
}

// onThread calls do on a thread that enter has moved to another namespace. The thread then returns
// and lives on: its end would kill the servers that it has started.
func onThread(enter, do func() error) error {
	runtime.LockOSThread()
	home, err := os.Open(ownNamespace)
	if err == nil {
		defer func() { _ = home.Close() }()
		err = enter()
	}
	if err != nil {
		runtime.UnlockOSThread()
		return err
	}
	err = do()
	if stuck := setNamespace(home); stuck != nil {
		return errors.Join(err, stuck) // the thread stays locked, so that no other goroutine runs there
	}
	runtime.UnlockOSThread()
	return err
}

func openDevice() (*os.File, error) {
	const path = "/dev/net/tun"
	fd, err := unix.Open(path, unix.O_RDWR|unix.O_CLOEXEC|unix.O_NONBLOCK, 0)
	if err != nil {
		return nil, &os.PathError{Op: "open", Path: path, Err: err}
	}
	err = control(fd, deviceName, unix.TUNSETIFF, flags(unix.IFF_TUN|unix.IFF_NO_PI|unix.IFF_VNET_HDR))
	if err == nil {
		err = unix.IoctlSetInt(fd, unix.TUNSETOFFLOAD, unix.TUN_F_CSUM|unix.TUN_F_TSO4)
	}
	if err != nil {
		return nil, errors.Join(err, unix.Close(fd))
	}
	return os.NewFile(uintptr(fd), path), nil
}

// configure brings up the devices of the thread's namespace.
func configure(address netip.Addr) error {
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return err
	}
	defer func() { _ = unix.Close(fd) }()
	return errors.Join(
		control(fd, "lo", unix.SIOCSIFFLAGS, flags(unix.IFF_UP)),
		control(fd, deviceName, unix.SIOCSIFADDR, func(r *unix.Ifreq) error { return r.SetInet4Addr(address.AsSlice()) }),
		control(fd, deviceName, unix.SIOCSIFNETMASK, func(r *unix.Ifreq) error { return r.SetInet4Addr(net.CIDRMask(24, 32)) }),
		control(fd, deviceName, unix.SIOCSIFTXQLEN, func(r *unix.Ifreq) error { r.SetUint32(devicePackets); return nil }),
		control(fd, deviceName, unix.SIOCSIFFLAGS, flags(unix.IFF_UP)),
	)
}

func flags(bits uint16) func(*unix.Ifreq) error {
	return func(r *unix.Ifreq) error { r.SetUint16(bits); return nil }
}

// control makes an ioctl about a device.
func control(fd int, device string, request uint, fill func(*unix.Ifreq) error) error {
	r, err := unix.NewIfreq(device)
	if err != nil {
		return err
	}
	if err := fill(r); err != nil {
		return err
	}
	return os.NewSyscallError("ioctl on "+device, unix.IoctlIfreq(fd, request, r))
}

// forward puts what the host sends on its links, until the device is closed.
func (h *host) forward(dropped *atomic.Int64) {
	buffer := make([]byte, packetMax)
	for {
		size, err := h.device.Read(buffer)
		if err != nil {
			return
		}
		if isIPv4 := size >= destinationAt+4 && buffer[virtioBytes]>>4 == 4; !isIPv4 {
			continue
		}
		l := h.links[netip.AddrFrom4([4]byte(buffer[destinationAt:]))]
		if l != nil && !l.send(buffer[:size]) {
			dropped.Add(1)
		}
	}
}
