package config

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"

	"github.com/dunlindb/dunlin/internal/input/units"
	"github.com/dunlindb/dunlin/internal/process/machine"
)

// Check looks at what a valid configuration names on this machine. It changes nothing and takes
// none of the node's ports, so it can run beside the node. The error is about files that the node
// could not use. The warnings, which include c.Warnings, are about what may be intended.
func (c Config) Check() (warnings []string, err error) {
	warnings = append(warnings, c.Warnings...)
	if entries, err := os.ReadDir(c.Node.DataDir); (err == nil || errors.Is(err, fs.ErrNotExist)) && len(entries) == 0 {
		if need := c.missingForFirstStart(); need != "" {
			warnings = append(warnings, fmt.Sprintf("data_dir %s holds no data yet: the first start needs %s", c.Node.DataDir, need))
		}
	}
	if _, free, err := machine.Volume(c.Node.DataDir); err == nil && c.Node.Storage.DiskReserve > free {
		warnings = append(warnings, fmt.Sprintf("storage.disk_reserve is more than the %s that are free in data_dir, so the node would refuse all writes: lower it", units.FormatSize(free>>20<<20)))
	}
	if err := checkListenHost(c.Node.Listen.Host); err != nil {
		warnings = append(warnings, fmt.Sprintf("listen.host is not an address of this machine: %v", err))
	}
	if peer := c.peerThatCannotConnect(); peer != "" {
		warnings = append(warnings, fmt.Sprintf("listen.host is %s, which the node at %s cannot reach: set it to this machine's address", c.Node.Listen.Host, peer))
	}
	if available, err := availableMemory(); err == nil && c.Node.Storage.MemoryBudget > available {
		warnings = append(warnings, fmt.Sprintf("memory.budget is more than the %s of this machine or cgroup: lower it, for example to 50%%", units.FormatSize(available>>20<<20)))
	}
	return warnings, errors.Join(c.Node.CheckFiles(), checkDataDir(c.Node.DataDir), checkAuditFile(c.Log.AuditFile))
}

// missingForFirstStart names what a node without data lacks to become a member; empty: nothing.
func (c Config) missingForFirstStart() string {
	switch n := c.Node; {
	case n.Bootstrap:
		return ""
	case len(n.Join) == 0:
		return "bootstrap or join"
	case n.JoinToken == "" && n.JoinTokenFile == "":
		return "a token to join: set DUNLIN_JOIN_TOKEN or join_token_file"
	}
	return ""
}

// peerThatCannotConnect returns an IP address in join that is on the network while this node has
// only a loopback address; empty: there is none. Names are not resolved.
func (c Config) peerThatCannotConnect() string {
	if !net.ParseIP(c.Node.Listen.Host).IsLoopback() || c.Node.Advertise.Host != "" {
		return ""
	}
	for _, address := range c.Node.Join {
		host, _, err := net.SplitHostPort(address)
		if err != nil { // it has no port
			host = address
		}
		if net.ParseIP(host).IsGlobalUnicast() {
			return address
		}
	}
	return ""
}

func checkListenHost(host string) error {
	listener, err := net.Listen("tcp", net.JoinHostPort(host, "0"))
	if err != nil {
		return err
	}
	return listener.Close()
}

func checkDataDir(dir string) error {
	info, err := os.Stat(dir)
	switch {
	case errors.Is(err, fs.ErrNotExist): // the node creates it
		return nil
	case err != nil:
		return fmt.Errorf("data_dir: %w", err)
	case !info.IsDir():
		return fmt.Errorf("data_dir: %s is not a directory", dir)
	}
	return nil
}

// checkAuditFile does not create the file, which would then belong to whoever runs the check.
func checkAuditFile(path string) error {
	if path == "" {
		return nil
	}
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_APPEND, 0)
	switch {
	case err == nil:
		return file.Close()
	case errors.Is(err, fs.ErrNotExist):
		_, err = os.Stat(filepath.Dir(path))
	}
	if err != nil {
		return fmt.Errorf("log.audit_file: %w", err)
	}
	return nil
}
