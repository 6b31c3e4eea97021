//go:build linux

package e2e

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"regexp"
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
	Ulimits     map[string]any
	Healthcheck struct{ Test []string }
}

// composeProject runs the services of the archive's compose file as processes.
type composeProject struct {
	t          *testing.T
	net        *network
	image      *ociImage
	dir        string // has compose.yaml
	services   map[string]composeService
	volumes    map[string]bindMount
	containers map[string]*container
	servers    map[string]*containerProcess
}

var (
	composeNodes     = []string{"n1", "n2", "n3"}
	composeAddresses = map[string]int{"n1": 1, "n2": 2, "n3": 3, "app": 4}
)

const composeVariables = "DUNLIN_JOIN_TOKEN=00112233445566778899aabbccddeeff\nGRAFANA_PASSWORD=ffeeddcc\n"

// TestDeployCompose: Docker Compose accepts the archive's compose file, its nodes form a protected
// cluster, and the application of docs/install.md reaches them.
func TestDeployCompose(t *testing.T) {
	p := newComposeProject(t)
	p.checkFile()
	p.upNodes()
	p.bootstrap()
	p.addApplication()
	p.checkDriversAddresses()
	p.loseQuorum()
}

func newComposeProject(t *testing.T) *composeProject {
	image := unpackImage(t)
	dir := t.TempDir()
	stdoutOf(t, exec.Command("tar", "-xzf", artifact(t, "dunlin_*_linux_"+runtime.GOARCH+".tar.gz"), "--strip-components=1", "-C", dir))
	p := &composeProject{
		t: t, net: deployNetwork(t, len(composeAddresses)), image: image, dir: dir + "/deploy",
		volumes: map[string]bindMount{}, containers: map[string]*container{}, servers: map[string]*containerProcess{},
	}
	putFile(t, p.dir+"/.env", composeVariables)
	if err := os.Mkdir(p.dir+"/login", 0o700); err != nil {
		t.Fatal(err)
	}
	records := ""
	for name, address := range composeAddresses {
		records += p.net.host(address) + " " + name + "\n"
	}
	putFile(t, p.dir+"/hosts", records)
	p.readFiles()
	return p
}

// readFiles has Docker Compose merge the project's files, and fill in their variables.
func (p *composeProject) readFiles() {
	compose := exec.Command("docker-compose", "config", "--format", "json")
	compose.Dir = p.dir
	compose.Env = []string{"HOME=" + p.dir}
	var project struct{ Services map[string]composeService }
	if err := json.Unmarshal([]byte(stdoutOf(p.t, compose)), &project); err != nil {
		p.t.Fatal(err)
	}
	p.services = project.Services
}

func (p *composeProject) checkFile() {
	for name, service := range p.services {
		for _, v := range service.Volumes {
			if _, err := os.Stat(v.Source); v.Type == "bind" && err != nil {
				p.t.Errorf("%s: %v", name, err)
			}
		}
		if len(service.Ulimits) > 0 {
			p.t.Errorf("%s does not start if the engine's own limits are below %v", name, service.Ulimits)
		}
	}
	grafana := p.services["grafana"].Environment
	if grafana["GF_AUTH_ANONYMOUS_ENABLED"] != "" || grafana["GF_SECURITY_ADMIN_PASSWORD"] != "ffeeddcc" {
		p.t.Errorf("Grafana shows events without the operator's password: %v", grafana)
	}
	if ports := p.services["prometheus"].Ports; len(ports) > 0 {
		p.t.Errorf("Prometheus shows the protected cluster's metrics without a login, at %v", ports)
	}
}

// create makes a service's container, with the volumes of its earlier one. Every service gets Dunlin's image.
func (p *composeProject) create(name string) *container {
	c := &container{net: p.net, image: p.image, address: composeAddresses[name], hostname: "id-of-" + name}
	c.mounts = []bindMount{{p.dir + "/hosts", "/etc/hosts", "ro"}}
	for _, v := range p.services[name].Volumes {
		if v.Type == "bind" {
			c.mounts = append(c.mounts, bindMount{v.Source, v.Target, "ro"})
			continue
		}
		if _, exists := p.volumes[v.Source]; !exists {
			p.volumes[v.Source] = p.image.newVolume(p.t, v.Target)
		}
		c.mounts = append(c.mounts, p.volumes[v.Source])
	}
	for key, value := range p.services[name].Environment {
		c.env = append(c.env, key+"="+value)
	}
	p.containers[name] = c
	return c
}

// upNodes starts the nodes in new containers.
func (p *composeProject) upNodes() {
	for _, server := range p.servers {
		server.kill()
	}
	for _, name := range composeNodes {
		p.servers[name] = p.create(name).serve(p.services[name].Command)
	}
}

// health runs a node's health check.
func (p *composeProject) health(name string) (code int, output string) {
	test := p.services[name].Healthcheck.Test
	if len(test) < 2 || test[0] != "CMD" {
		p.t.Fatalf("%s has the health check %q, and the image has no shell", name, test)
	}
	check := p.containers[name].start(test[1:]...)
	code = check.wait(deployDeadline)
	return code, check.log.String()
}

func (p *composeProject) awaitHealthy() {
	for _, name := range composeNodes {
		await(p.t, deployDeadline, name+" to be healthy", func() bool {
			if p.servers[name].ended() {
				p.t.Fatalf("%s has exited", name)
			}
			code, _ := p.health(name)
			return code == 0
		})
	}
}

// exec runs a line such as "docker compose exec -T n1 dunlin ca > ca.pem", which must succeed.
func (p *composeProject) exec(line string) string {
	p.t.Helper()
	command, file, redirected := strings.Cut(line, " > ")
	words := wordsAfter(p.t, "docker compose exec ", command)
	if words[0] == "-T" {
		words = words[1:]
	}
	output := p.containers[words[0]].exec(words[1:]...)
	if redirected {
		putFile(p.t, p.dir+"/"+file, output)
	}
	return output
}

// bootstrap follows the top of the file. The nodes are unhealthy until then, and admin gets one password.
func (p *composeProject) bootstrap() {
	for _, name := range composeNodes {
		await(p.t, deployDeadline, name+" to say why it is unhealthy", func() bool {
			code, output := p.health(name)
			return code == 1 && strings.Contains(output, "has not joined a cluster")
		})
	}
	file := contents(p.dir + "/compose.yaml")
	if strings.Contains(file, "user secret admin") {
		p.t.Error("the file has its user make a second password for admin")
	}
	output := p.exec(regexp.MustCompile(`docker compose exec \w+ dunlin init`).FindString(file))
	password := regexp.MustCompile(`administrator +admin +(\S+)`).FindStringSubmatch(output)
	if password == nil {
		p.t.Fatalf("dunlin init prints no password:\n%s", output)
	}
	p.awaitHealthy()
	awaitNormalMembers(p.containers["n3"], 3)

	operator := *p.containers["n1"]
	operator.env = []string{"DUNLIN_USER=admin", "DUNLIN_PASSWORD=" + password[1]}
	operator.exec("dunlin", "user", "list")
}

// addApplication follows docs/install.md. Dunlin's commands stand in for the application.
func (p *composeProject) addApplication() {
	section := installSection(p.t, "### An application beside the nodes")
	output := ""
	for _, line := range consoleCommands(section) {
		output += p.exec(line)
	}
	putFile(p.t, p.dir+"/.env", composeVariables+"APP_PASSWORD="+shownPassword.FindStringSubmatch(output)[1]+"\n")
	_, override, _ := strings.Cut(section, "```yaml")
	override, _, _ = strings.Cut(override, "```")
	putFile(p.t, p.dir+"/compose.override.yaml", strings.ReplaceAll(override, "\n   ", "\n"))
	p.readFiles()
	p.upNodes()
	p.awaitHealthy()

	app := p.create("app")
	app.exec("dunlin", "kv", "put", "harbour", "tug", "Knot")
	for _, name := range composeNodes {
		if got := app.exec("dunlin", "kv", "get", "harbour", "tug", "--http", "https://"+name+":7480"); !strings.Contains(got, "Knot") {
			p.t.Errorf("the application reads %q through %s", got, name)
		}
	}
}

// checkDriversAddresses: a driver is given the containers' own addresses, and not the published ones.
func (p *composeProject) checkDriversAddresses() {
	for _, asked := range composeNodes {
		peers := p.containers["app"].exec("dunlin", "cql", "--host", asked+":9042", "-e",
			"SELECT JSON native_address, native_port, data_center FROM system.peers_v2")
		for _, peer := range composeNodes {
			want := fmt.Sprintf(`{"native_address": %q, "native_port": 9042, "data_center": "datacenter1"}`, p.net.host(composeAddresses[peer]))
			if peer != asked && !strings.Contains(peers, want) {
				p.t.Errorf("%s does not list %s:\n%s", asked, want, peers)
			}
		}
	}
}

// loseQuorum: the last node stays healthy, and takes the application's writes.
func (p *composeProject) loseQuorum() {
	p.servers["n2"].kill()
	p.servers["n3"].kill()
	p.containers["n1"].awaitNoQuorum()
	if code, output := p.health("n1"); code != 0 {
		p.t.Errorf("the last node is unhealthy: %s", output)
	}
	p.containers["app"].exec("dunlin", "kv", "put", "harbour", "tug", "Stint", "--w", "one")
}

// awaitNoQuorum waits until the container's node fails the strict probe.
func (c *container) awaitNoQuorum() {
	h := c.net.http(c.address)
	await(c.net.t, deployDeadline, c.hostname+" to lose its quorum", func() bool {
		resp, err := h.Get("http://" + c.net.host(c.address) + ":7483/readyz")
		return err == nil && resp.Body.Close() == nil && resp.StatusCode == http.StatusServiceUnavailable
	})
}
