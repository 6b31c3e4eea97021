package servers

import (
	"fmt"
	"path/filepath"
	"strings"
)

// LaunchEtcd adds three members of etcd to the group, and returns their URLs. They sync each write.
func (g *Group) LaunchEtcd(binary, dir string) ([]string, error) {
	ports, err := FreePorts(6)
	if err != nil {
		return nil, err
	}
	url := func(i int) string { return fmt.Sprintf("http://127.0.0.1:%d", ports[i]) }
	var members, endpoints []string
	for i := range 3 {
		members = append(members, fmt.Sprintf("e%d=%s", i+1, url(3+i)))
		endpoints = append(endpoints, url(i))
	}
	for i := range 3 {
		name := fmt.Sprintf("e%d", i+1)
		err := g.Launch(dir, name, binary, "--name", name, "--data-dir", filepath.Join(dir, name),
			"--listen-client-urls", url(i), "--advertise-client-urls", url(i), "--listen-peer-urls", url(3+i), "--initial-advertise-peer-urls", url(3+i),
			"--initial-cluster", strings.Join(members, ","), "--quota-backend-bytes", fmt.Sprint(8<<30), "--log-level", "error")
		if err != nil {
			return nil, err
		}
	}
	return endpoints, nil
}
