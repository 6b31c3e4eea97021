package servers

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

const natsConfig = `server_name: n%d
listen: 127.0.0.1:%d
cluster { name: compare, listen: 127.0.0.1:%d, routes: [%s] }
jetstream { store_dir: %q%s, limits { batch { max_inflight_per_stream: 1000 } } }
`

// LaunchNATS adds three NATS servers with JetStream to the group, and returns their URLs. With sync,
// they sync each write.
func (g *Group) LaunchNATS(binary, dir string, sync bool) ([]string, error) {
	ports, err := FreePorts(6)
	if err != nil {
		return nil, err
	}
	var urls, routes []string
	for i := range 3 {
		urls = append(urls, fmt.Sprintf("nats://127.0.0.1:%d", ports[i]))
		routes = append(routes, fmt.Sprintf("nats://127.0.0.1:%d", ports[3+i]))
	}
	synced := ""
	if sync {
		synced = ", sync_interval: always"
	}
	for i := range 3 {
		name := fmt.Sprintf("nats%d", i+1)
		file := filepath.Join(dir, name+".conf")
		text := fmt.Sprintf(natsConfig, i+1, ports[i], ports[3+i], strings.Join(routes, ", "), filepath.Join(dir, name), synced)
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			return nil, err
		}
		if err := g.Launch(dir, name, binary, "-c", file); err != nil {
			return nil, err
		}
	}
	return urls, nil
}
