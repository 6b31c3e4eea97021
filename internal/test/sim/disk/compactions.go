package disk

// DeferCompactions makes the row stores that open on this disk compact as late as real ones do. Other
// simulated stores compact each flush at once. Deleted bytes then leave their files without help, and
// no check can notice that an erasure has missed them.
func (d *Disk) DeferCompactions() { d.lazy.Store(true) }

// DefersCompactions is what a store asks when it opens.
func (f fileSystem) DefersCompactions() bool { return f.disk.lazy.Load() }
