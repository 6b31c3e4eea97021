//go:build linux

package e2e

import (
	"flag"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/mattn/go-shellwords"
)

// installSection is the text of docs/install.md from a heading to the next one.
func installSection(t *testing.T, heading string) string {
	t.Helper()
	_, section, found := strings.Cut(contents("../../../docs/install.md"), "\n"+heading+"\n")
	if !found {
		t.Fatalf("docs/install.md lacks the heading %q", heading)
	}
	section, _, _ = strings.Cut(section, "\n##")
	return section
}

// consoleCommands are the lines of a text that follow a prompt, with their continuations.
func consoleCommands(text string) (lines []string) {
	joined := strings.ReplaceAll(text, "\\\n", "")
	for _, match := range regexp.MustCompile(`(?m)^ *\$ (.*)$`).FindAllStringSubmatch(joined, -1) {
		lines = append(lines, match[1])
	}
	return lines
}

// wordsAfter splits the rest of a command line, which must begin with a prefix.
func wordsAfter(t *testing.T, prefix, line string) []string {
	t.Helper()
	rest, found := strings.CutPrefix(line, prefix)
	words, err := shellwords.Parse(rest)
	if !found || err != nil || len(words) == 0 {
		t.Fatalf("%q is no command that begins with %q (%v)", line, prefix, err)
	}
	return words
}

// dockerNetwork stands in for a network of Docker, in which containers find each other by name.
type dockerNetwork struct {
	*network
	name    string
	image   *ociImage
	hosts   string // the file
	created int
}

// create makes the container of a "docker run", and returns the arguments of its entry point.
func (d *dockerNetwork) create(line string) (c *container, name string, args []string) {
	d.t.Helper()
	d.created++
	c = &container{net: d.network, image: d.image, address: d.created, hostname: "id-of-container"}
	flags := flag.NewFlagSet("docker run", flag.ContinueOnError)
	flags.Bool("detach", false, "")
	flags.Bool("rm", false, "")
	flags.StringVar(&name, "name", "", "")
	joins := flags.String("network", "", "")
	flags.Func("env", "", func(setting string) error {
		c.env = append(c.env, setting)
		return nil
	})
	err := flags.Parse(wordsAfter(d.t, "docker run ", line))
	if err != nil || *joins != d.name || flags.Arg(0) != "dunlin:local" {
		d.t.Fatalf("%q does not run Dunlin's image in the network %s (%v)", line, d.name, err)
	}
	if name != "" {
		putFile(d.t, d.hosts, contents(d.hosts)+d.host(c.address)+" "+name+"\n")
	}
	c.mounts = []bindMount{{d.hosts, "/etc/hosts", "ro"}}
	for path := range d.image.Config.Volumes {
		c.mounts = append(c.mounts, d.image.newVolume(d.t, path))
	}
	return c, name, flags.Args()[1:]
}

// TestDeployOneContainer: the commands of docs/install.md start a node that another container reaches.
func TestDeployOneContainer(t *testing.T) {
	image := unpackImage(t)
	lines := consoleCommands(installSection(t, "## One container for a test"))
	if len(lines) != 4 {
		t.Fatalf("the page has the commands %q", lines)
	}
	createNetwork, runNode, waitForNode, runClient := lines[0], lines[1], lines[2], lines[3]
	d := &dockerNetwork{network: deployNetwork(t, 2), image: image, hosts: t.TempDir() + "/hosts"}
	d.name = wordsAfter(t, "docker network create ", createNetwork)[0]

	node, name, args := d.create(runNode)
	server := node.serve(args)
	check := wordsAfter(t, "until docker exec "+name+" ", waitForNode)
	await(t, deployDeadline, "the node to be ready", func() bool {
		return server.ended() || node.start(check...).wait(deployDeadline) == 0
	})

	client, _, args := d.create(runClient)
	client.exec(slices.Concat(image.Config.Entrypoint, args)...)
	if got := client.exec("dunlin", "kv", "get", "harbour", "tug", "--http", "http://"+name+":7480"); !strings.Contains(got, "Knot") {
		t.Errorf("read %q", got)
	}
	got := client.exec("dunlin", "cql", "--host", name+":9042", "-e", "SELECT rpc_address FROM system.local")
	if !strings.Contains(got, d.host(node.address)) {
		t.Errorf("drivers are given another address than the container's:\n%s", got)
	}
}
