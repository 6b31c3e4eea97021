//go:build linux

package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
)

// composeService is a service in the output of "docker compose config".
type composeService struct {
	Command     []string
	Environment map[string]string
	Ports       []struct{ Target int }
	Volumes     []struct{ Type, Source, Target string }
}

// TestDeployCompose: Docker Compose accepts the archive's compose file, the files that it mounts
// are in the archive, and its nodes' commands and environment form a protected cluster.
func TestDeployCompose(t *testing.T) {
	image := unpackImage(t)
	dir := t.TempDir()
	stdoutOf(t, exec.Command("tar", "-xzf", artifact(t, "dunlin_*_linux_"+runtime.GOARCH+".tar.gz"), "--strip-components=1", "-C", dir))
	putFile(t, dir+"/deploy/.env", "DUNLIN_JOIN_TOKEN=00112233445566778899aabbccddeeff\nGRAFANA_PASSWORD=ffeeddcc\n")
	if err := os.Mkdir(dir+"/deploy/login", 0o700); err != nil {
		t.Fatal(err)
	}
	compose := exec.Command("docker-compose", "config", "--format", "json")
	compose.Dir = dir + "/deploy"
	compose.Env = []string{"HOME=" + dir}
	var project struct{ Services map[string]composeService }
	if err := json.Unmarshal([]byte(stdoutOf(t, compose)), &project); err != nil {
		t.Fatal(err)
	}
	for name, service := range project.Services {
		for _, v := range service.Volumes {
			if _, err := os.Stat(v.Source); v.Type == "bind" && err != nil {
				t.Errorf("%s: %v", name, err)
			}
		}
	}
	grafana := project.Services["grafana"].Environment
	if grafana["GF_AUTH_ANONYMOUS_ENABLED"] != "" || grafana["GF_SECURITY_ADMIN_PASSWORD"] != "ffeeddcc" {
		t.Errorf("Grafana shows events without the operator's password: %v", grafana)
	}
	if ports := project.Services["prometheus"].Ports; len(ports) > 0 {
		t.Errorf("Prometheus shows the protected cluster's metrics without a login, at %v", ports)
	}

	w := deployNetwork(t, 3)
	hosts := filepath.Join(dir, "hosts")
	putFile(t, hosts, "10.0.0.1 n1\n10.0.0.2 n2\n10.0.0.3 n3\n")
	var nodes []*container
	for i := 1; i <= 3; i++ {
		name := fmt.Sprint("n", i)
		service := project.Services[name]
		c := &container{net: w, image: image, address: i, hostname: name, mounts: []bindMount{{hosts, "/etc/hosts", "ro"}}}
		for _, v := range service.Volumes {
			c.mounts = append(c.mounts, image.newVolume(t, v.Target))
		}
		for key, value := range service.Environment {
			c.env = append(c.env, key+"="+value)
		}
		c.serve(service.Command)
		nodes = append(nodes, c)
	}
	var first *containerProcess
	await(t, deployDeadline, "dunlin init", func() bool {
		first = nodes[0].start("dunlin", "init")
		return first.wait(deployDeadline) == 0
	})
	if !strings.Contains(first.log.String(), "Authentication is on") {
		t.Errorf("dunlin init: %s", first.log.String())
	}
	awaitNormalMembers(nodes[2], 3)
}
