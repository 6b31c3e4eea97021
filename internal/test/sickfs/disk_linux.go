package sickfs

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"syscall"

	"github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
)

// Kind is a kind of operation.
type Kind string

// The kinds of operations.
const (
	Lookup Kind = "lookup" // also reads of attributes and of directories, and opens
	Read   Kind = "read"
	Write  Kind = "write" // also changes of a file's length
	Sync   Kind = "sync"
	Create Kind = "create" // of a file, a directory or a second name
	Rename Kind = "rename"
	Remove Kind = "remove"
	Statfs Kind = "statfs"
)

// Op is an operation that is about to run.
type Op struct {
	Kind         Kind
	Path         string // below the mount, such as "rows/000007.sst"
	Offset, Size int64  // of a read or write
}

// Covers reports whether a read or write includes the byte at an offset.
func (op Op) Covers(offset int64) bool { return op.Offset <= offset && offset < op.Offset+op.Size }

// Fault is called before each operation, also concurrently. It returns the operation's error, or 0
// to let the operation run. To hang, it waits for ctx, which ends when the fault is replaced.
type Fault func(ctx context.Context, op Op) syscall.Errno

// Disk is one mounted file system.
type Disk struct {
	dir    string
	server *fuse.Server

	mu       sync.Mutex // guards the fields below, and all inodes
	root     *inode
	numbers  uint64
	off      bool
	lying    bool
	fault    Fault
	faultCtx context.Context
	endFault context.CancelFunc
}

// Mount mounts an empty file system on a directory.
func Mount(dir string) (*Disk, error) {
	d := &Disk{dir: dir}
	d.root = d.newInode(syscall.S_IFDIR | 0o700)
	d.faultCtx, d.endFault = context.WithCancel(context.Background())
	return d, d.mount()
}

func (d *Disk) mount() (err error) {
	// go-fuse briefly opens a file on the new mount, without O_CLOEXEC. A node that another test started
	// at that moment would inherit the file, and keep the mount busy for as long as it runs.
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	options := &fs.Options{MountOptions: fuse.MountOptions{Name: "sickfs", DirectMountStrict: true, DisableXAttrs: true}}
	d.server, err = fs.Mount(d.dir, &node{disk: d, inode: d.root}, options)
	if err != nil {
		return fmt.Errorf("sickfs: mount %s, which needs root and /dev/fuse: %w", d.dir, err)
	}
	return nil
}

// Unmount ends the file system. No process may still use it.
func (d *Disk) Unmount() error {
	d.SetFault(nil)
	// The kernel releases the files of a dead process in the background, and the mount is busy until then.
	// One call waits a third of a second for that, which is too little on a busy machine.
	const attempts = 30
	err := d.server.Unmount()
	for attempt := 1; err != nil && attempt < attempts; attempt++ {
		err = d.server.Unmount()
	}
	if err != nil {
		_ = syscall.Unmount(d.dir, syscall.MNT_DETACH) // so that no dead mount outlives the test
		return fmt.Errorf("sickfs: unmount %s: %w", d.dir, err)
	}
	return nil
}

// SetFault replaces the fault, and lets the operations continue that hang in the old one. Nil is no fault.
func (d *Disk) SetFault(f Fault) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.endFault()
	d.fault = f
	d.faultCtx, d.endFault = context.WithCancel(context.Background())
}

// Lie has the disk report syncs without making them, as one with a volatile cache does, until PowerOn.
func (d *Disk) Lie() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.lying = true
}

// PowerOff fails every later operation with EIO. A fault may call it, so that the power fails just
// before a certain operation.
func (d *Disk) PowerOff() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.off = true
}

// PowerOn mounts what has survived, without a fault. The processes that used the disk must have ended.
func (d *Disk) PowerOn(loss Loss, r *rand.Rand) error {
	if err := d.Unmount(); err != nil {
		return err
	}
	d.mu.Lock()
	d.root.losePower(loss, r)
	d.off = false
	d.lying = false
	d.mu.Unlock()
	return d.mount()
}

// do runs an operation under the mutex, unless the fault or a power loss fails it.
func (d *Disk) do(op Op, run func() syscall.Errno) syscall.Errno {
	d.mu.Lock()
	fault, ctx := d.fault, d.faultCtx
	d.mu.Unlock()
	if fault != nil {
		if errno := fault(ctx, op); errno != 0 {
			return errno
		}
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.off {
		return syscall.EIO
	}
	return run()
}

func (d *Disk) newInode(mode uint32) *inode {
	d.numbers++
	i := &inode{number: d.numbers, mode: mode}
	if mode&syscall.S_IFMT == syscall.S_IFDIR {
		i.entries = map[string]*inode{}
		i.sync()
	}
	return i
}
