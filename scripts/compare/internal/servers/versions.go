package servers

import (
	"debug/buildinfo"
	"path/filepath"
	"slices"
	"strings"
)

// Binaries are the servers of a comparison that are written in Go.
type Binaries struct {
	Dunlin, Baseline string
	Dir              string // has nats-server and etcd
}

// Versions names the binaries that some systems use. A system's name begins with that of its server.
func (b Binaries) Versions(systems []string) (versions []string) {
	uses := func(server string) bool {
		return slices.ContainsFunc(systems, func(system string) bool { return strings.HasPrefix(system, server) })
	}
	if version, err := DunlinVersion(b.Dunlin); err == nil && uses("Dunlin") {
		versions = append(versions, version)
	}
	if version, err := DunlinVersion(b.Baseline); err == nil && uses("Baseline") {
		versions = append(versions, version+" as the baseline")
	}
	for _, server := range []struct{ name, binary string }{{"JetStream", "nats-server"}, {"etcd", "etcd"}} {
		if info, err := buildinfo.ReadFile(filepath.Join(b.Dir, server.binary)); err == nil && uses(server.name) {
			versions = append(versions, server.binary+" "+info.Main.Version)
		}
	}
	return versions
}
