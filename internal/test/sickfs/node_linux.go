package sickfs

import (
	"context"
	"maps"
	"path"
	"slices"
	"syscall"

	"github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
)

// node translates the requests of FUSE for one inode. Files are opened for direct I/O, because
// the kernel's cache would hide a read error.
type node struct {
	fs.Inode
	disk  *Disk
	inode *inode
}

// The library finds each method by its interface, and would pass over a wrong signature.
var _ interface {
	fs.NodeLookuper
	fs.NodeGetattrer
	fs.NodeSetattrer
	fs.NodeReaddirer
	fs.NodeOpener
	fs.NodeReader
	fs.NodeWriter
	fs.NodeAllocater
	fs.NodeFsyncer
	fs.NodeCreater
	fs.NodeMkdirer
	fs.NodeLinker
	fs.NodeRenamer
	fs.NodeUnlinker
	fs.NodeRmdirer
	fs.NodeStatfser
} = (*node)(nil)

// op describes an operation on the node itself, or on the entry with a name.
func (n *node) op(kind Kind, name string) Op {
	return Op{Kind: kind, Path: path.Join(n.Path(nil), name)}
}

func (i *inode) describe(out *fuse.Attr) {
	size := uint64(len(i.data))
	*out = fuse.Attr{Ino: i.number, Mode: i.mode, Nlink: 1, Size: size, Blocks: (size + sectorSize - 1) / sectorSize}
}

func (n *node) child(ctx context.Context, i *inode, out *fuse.EntryOut) *fs.Inode {
	i.describe(&out.Attr)
	return n.NewInode(ctx, &node{disk: n.disk, inode: i}, fs.StableAttr{Mode: i.mode & syscall.S_IFMT, Ino: i.number})
}

func (n *node) Lookup(ctx context.Context, name string, out *fuse.EntryOut) (found *fs.Inode, errno syscall.Errno) {
	errno = n.disk.do(n.op(Lookup, name), func() syscall.Errno {
		i := n.inode.entries[name]
		if i == nil {
			return syscall.ENOENT
		}
		found = n.child(ctx, i, out)
		return 0
	})
	return found, errno
}

func (n *node) Getattr(_ context.Context, _ fs.FileHandle, out *fuse.AttrOut) syscall.Errno {
	return n.disk.do(n.op(Lookup, ""), func() syscall.Errno {
		n.inode.describe(&out.Attr)
		return 0
	})
}

func (n *node) Setattr(_ context.Context, _ fs.FileHandle, in *fuse.SetAttrIn, out *fuse.AttrOut) syscall.Errno {
	return n.disk.do(n.op(Write, ""), func() syscall.Errno {
		if size, given := in.GetSize(); given {
			n.inode.write(write{offset: int(size)})
		}
		if mode, given := in.GetMode(); given {
			n.inode.mode = n.inode.mode&syscall.S_IFMT | mode
		}
		n.inode.describe(&out.Attr)
		return 0
	})
}

func (n *node) Readdir(context.Context) (fs.DirStream, syscall.Errno) {
	var list []fuse.DirEntry
	errno := n.disk.do(n.op(Lookup, ""), func() syscall.Errno {
		for _, name := range slices.Sorted(maps.Keys(n.inode.entries)) {
			i := n.inode.entries[name]
			list = append(list, fuse.DirEntry{Name: name, Ino: i.number, Mode: i.mode})
		}
		return 0
	})
	return fs.NewListDirStream(list), errno
}

func succeed() syscall.Errno { return 0 }

func (n *node) Open(context.Context, uint32) (fs.FileHandle, uint32, syscall.Errno) {
	return nil, fuse.FOPEN_DIRECT_IO, n.disk.do(n.op(Lookup, ""), succeed)
}

func (n *node) Read(_ context.Context, _ fs.FileHandle, into []byte, offset int64) (fuse.ReadResult, syscall.Errno) {
	op := n.op(Read, "")
	op.Offset, op.Size = offset, int64(len(into))
	read := 0
	errno := n.disk.do(op, func() syscall.Errno {
		read = copy(into, n.inode.data[min(int(offset), len(n.inode.data)):])
		return 0
	})
	return fuse.ReadResultData(into[:read]), errno
}

func (n *node) Write(_ context.Context, _ fs.FileHandle, data []byte, offset int64) (uint32, syscall.Errno) {
	op := n.op(Write, "")
	op.Offset, op.Size = offset, int64(len(data))
	return uint32(len(data)), n.disk.do(op, func() syscall.Errno {
		n.inode.write(write{int(offset), slices.Clone(data)})
		return 0
	})
}

// Allocate supports only what Pebble asks for: to reserve space, and keep the file's length.
func (n *node) Allocate(_ context.Context, _ fs.FileHandle, _, _ uint64, mode uint32) syscall.Errno {
	const keepSize = 1
	if mode != keepSize {
		return syscall.EOPNOTSUPP
	}
	return n.disk.do(n.op(Write, ""), succeed)
}

func (n *node) Fsync(context.Context, fs.FileHandle, uint32) syscall.Errno {
	return n.disk.do(n.op(Sync, ""), func() syscall.Errno {
		if !n.disk.lying {
			n.inode.sync()
		}
		return 0
	})
}

// add makes an entry. The kernel has checked that the name is free.
func (n *node) add(ctx context.Context, name string, target func() *inode, out *fuse.EntryOut) (added *fs.Inode, errno syscall.Errno) {
	errno = n.disk.do(n.op(Create, name), func() syscall.Errno {
		i := target()
		n.inode.link(link{name: i})
		added = n.child(ctx, i, out)
		return 0
	})
	return added, errno
}

func (n *node) Create(ctx context.Context, name string, _, mode uint32, out *fuse.EntryOut) (*fs.Inode, fs.FileHandle, uint32, syscall.Errno) {
	added, errno := n.add(ctx, name, func() *inode { return n.disk.newInode(syscall.S_IFREG | mode) }, out)
	return added, nil, fuse.FOPEN_DIRECT_IO, errno
}

func (n *node) Mkdir(ctx context.Context, name string, mode uint32, out *fuse.EntryOut) (*fs.Inode, syscall.Errno) {
	return n.add(ctx, name, func() *inode { return n.disk.newInode(syscall.S_IFDIR | mode) }, out)
}

func (n *node) Link(ctx context.Context, target fs.InodeEmbedder, name string, out *fuse.EntryOut) (*fs.Inode, syscall.Errno) {
	return n.add(ctx, name, func() *inode { return target.(*node).inode }, out)
}

func (n *node) Rename(_ context.Context, name string, newParent fs.InodeEmbedder, newName string, flags uint32) syscall.Errno {
	if flags != 0 {
		return syscall.EINVAL
	}
	return n.disk.do(n.op(Rename, name), func() syscall.Errno {
		from, to := n.inode, newParent.(*node).inode
		moved := from.entries[name]
		if from == to {
			from.link(link{name: nil, newName: moved})
			return 0
		}
		from.link(link{name: nil})
		to.link(link{newName: moved})
		return 0
	})
}

func (n *node) Unlink(_ context.Context, name string) syscall.Errno {
	return n.disk.do(n.op(Remove, name), func() syscall.Errno {
		if len(n.inode.entries[name].entries) > 0 {
			return syscall.ENOTEMPTY
		}
		n.inode.link(link{name: nil})
		return 0
	})
}

func (n *node) Rmdir(ctx context.Context, name string) syscall.Errno { return n.Unlink(ctx, name) }

// Statfs describes a disk of 64 GiB that is half full.
func (n *node) Statfs(_ context.Context, out *fuse.StatfsOut) syscall.Errno {
	const blocks = 64 << 30 / pageSize
	*out = fuse.StatfsOut{
		Bsize: pageSize, Frsize: pageSize, Blocks: blocks, Bfree: blocks / 2, Bavail: blocks / 2,
		Files: blocks, Ffree: blocks / 2, NameLen: 255,
	}
	return n.disk.do(n.op(Statfs, ""), succeed)
}
