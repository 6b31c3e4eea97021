//go:build linux

package e2e

import (
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"
)

// kubeObject has the fields of Kubernetes objects that decide what runs.
type kubeObject struct {
	Kind     string
	Metadata struct {
		Name        string
		Annotations map[string]string
	}
	Data map[string]string
	Spec struct {
		ServiceName string `yaml:"serviceName"`
		Unready     bool   `yaml:"publishNotReadyAddresses"`
		Template    podTemplate
		JobTemplate struct {
			Spec struct{ Template podTemplate }
		} `yaml:"jobTemplate"`
	}
}

type podTemplate struct {
	Metadata struct{ Labels, Annotations map[string]string }
	Spec     struct {
		Security struct {
			User    int `yaml:"runAsUser"`
			Group   int `yaml:"runAsGroup"`
			FSGroup int `yaml:"fsGroup"`
		} `yaml:"securityContext"`
		GraceSeconds   int             `yaml:"terminationGracePeriodSeconds"`
		InitContainers []containerSpec `yaml:"initContainers"`
		Containers     []containerSpec
		Volumes        []struct {
			Name      string
			ConfigMap struct{ Name string } `yaml:"configMap"`
			Secret    struct {
				Name string `yaml:"secretName"`
			}
		}
	}
}

type containerSpec struct {
	Args []string
	Env  []struct {
		Name, Value string
		From        struct {
			Field struct {
				Path string `yaml:"fieldPath"`
			} `yaml:"fieldRef"`
			ConfigMap struct{ Name, Key string } `yaml:"configMapKeyRef"`
		} `yaml:"valueFrom"`
	}
	EnvFrom []struct {
		Secret struct{ Name string } `yaml:"secretRef"`
	} `yaml:"envFrom"`
	Ports []struct {
		Name   string
		Number int `yaml:"containerPort"`
	}
	Mounts []struct {
		Name     string
		Path     string `yaml:"mountPath"`
		ReadOnly bool   `yaml:"readOnly"`
	} `yaml:"volumeMounts"`
	Startup   probeSpec `yaml:"startupProbe"`
	Readiness probeSpec `yaml:"readinessProbe"`
	Liveness  probeSpec `yaml:"livenessProbe"`
}

type probeSpec struct {
	Exec           struct{ Command []string }
	HTTP           struct{ Path, Port string } `yaml:"httpGet"`
	PeriodSeconds  int                         `yaml:"periodSeconds"`
	TimeoutSeconds int                         `yaml:"timeoutSeconds"`
}

const chartDomain = ".harbour.svc.cluster.local"

// kubelet runs the pods of the rendered chart as processes. It restarts none by itself.
type kubelet struct {
	t       *testing.T
	net     *network
	image   *ociImage
	dir     string
	objects map[string]kubeObject // by "Kind/name"
	pods    map[int]*pod          // by ordinal
}

type pod struct {
	*container
	spec   containerSpec
	server *containerProcess
}

func newKubelet(t *testing.T, addresses int) *kubelet {
	image := unpackImage(t)
	return &kubelet{t: t, image: image, net: deployNetwork(t, addresses), dir: t.TempDir(), objects: map[string]kubeObject{}, pods: map[int]*pod{}}
}

// render renders the chart as the release "dunlin" in the namespace "harbour".
func (k *kubelet) render(values ...string) (all []kubeObject) {
	k.t.Helper()
	values = append(values, "image.repository=registry.example/dunlin")
	helm := exec.Command("helm", "template", "dunlin", artifact(k.t, "dunlin-*.tgz"), "--namespace", "harbour", "--set", strings.Join(values, ","))
	decoder := yaml.NewDecoder(strings.NewReader(stdoutOf(k.t, helm)))
	for {
		var o kubeObject
		err := decoder.Decode(&o)
		if errors.Is(err, io.EOF) {
			return all
		}
		if err != nil {
			k.t.Fatal(err)
		}
		all = append(all, o)
	}
}

// apply stores the chart's objects.
func (k *kubelet) apply(values ...string) {
	k.t.Helper()
	for _, o := range k.render(values...) {
		if o.Kind == "Secret" {
			for key, encoded := range o.Data {
				plain, _ := base64.StdEncoding.DecodeString(encoded) // the node refuses what is no token
				o.Data[key] = string(plain)
			}
		}
		k.store(o.Kind+"/"+o.Metadata.Name, o)
	}
}

// runHooks runs the Jobs that Helm runs before it applies an upgrade, with further arguments. It
// returns the log of one that fails.
func (k *kubelet) runHooks(address int, args []string, values ...string) error {
	k.t.Helper()
	for _, o := range k.render(values...) {
		if !strings.Contains(o.Metadata.Annotations["helm.sh/hook"], "pre-upgrade") {
			continue
		}
		putFile(k.t, k.hostsFile(o.Metadata.Name), contents(k.hostsFile("dns")))
		spec := o.Spec.Template.Spec.Containers[0]
		c := k.container(o.Spec.Template, spec, o.Metadata.Name, "", address)
		if p := c.start(slices.Concat(k.image.Config.Entrypoint, spec.Args, args)...); p.wait(deployDeadline) != 0 {
			return errors.New(p.log.String())
		}
	}
	return nil
}

// store keeps an object, and updates the volumes that show its data.
func (k *kubelet) store(name string, o kubeObject) {
	k.objects[name] = o
	for key, text := range o.Data {
		putFile(k.t, filepath.Join(k.dir, name, key), text)
	}
}

func (k *kubelet) statefulSet() kubeObject { return k.objects["StatefulSet/dunlin"] }

// environment resolves references and $(NAME), as Kubernetes does.
func (k *kubelet) environment(spec containerSpec, fields map[string]string) []string {
	values := map[string]string{}
	for _, from := range spec.EnvFrom {
		maps.Copy(values, k.objects["Secret/"+from.Secret.Name].Data)
	}
	for _, e := range spec.Env {
		value := e.Value
		for name, earlier := range values {
			value = strings.ReplaceAll(value, "$("+name+")", earlier)
		}
		switch {
		case e.From.Field.Path != "":
			value = fields[e.From.Field.Path]
		case e.From.ConfigMap.Name != "":
			value = k.objects["ConfigMap/"+e.From.ConfigMap.Name].Data[e.From.ConfigMap.Key]
		}
		values[e.Name] = value
	}
	var env []string
	for name, value := range values {
		env = append(env, name+"="+value)
	}
	return env
}

// volume is the directory of a pod's volume. A new writable one is as fsGroup leaves it.
func (k *kubelet) volume(template podTemplate, podName, name string) string {
	for _, v := range template.Spec.Volumes {
		switch {
		case v.Name != name:
		case v.ConfigMap.Name != "":
			return filepath.Join(k.dir, "ConfigMap", v.ConfigMap.Name)
		case v.Secret.Name != "":
			return filepath.Join(k.dir, "Secret", v.Secret.Name)
		}
	}
	dir := filepath.Join(k.dir, name+"-"+podName)
	if _, err := os.Stat(dir); err != nil {
		stdoutOf(k.t, exec.Command("install", "-d", "-m", "2775", "-g", fmt.Sprint(template.Spec.Security.FSGroup), dir))
	}
	return dir
}

func (k *kubelet) container(template podTemplate, spec containerSpec, name, zone string, address int) *container {
	if s := template.Spec.Security; fmt.Sprintf("%d:%d", s.User, s.Group) != k.image.Config.User {
		k.t.Fatalf("the pod runs as %+v, and the image as %s", s, k.image.Config.User)
	}
	c := &container{net: k.net, image: k.image, address: address, hostname: name}
	c.env = k.environment(spec, map[string]string{"metadata.name": name, "metadata.labels['topology.kubernetes.io/zone']": zone})
	c.mounts = []bindMount{{k.hostsFile(name), "/etc/hosts", "ro"}}
	for _, m := range spec.Mounts {
		mode := "rw"
		if m.ReadOnly {
			mode = "ro"
		}
		c.mounts = append(c.mounts, bindMount{k.volume(template, name, m.Name), m.Path, mode})
	}
	return c
}

func (k *kubelet) hostsFile(podName string) string { return filepath.Join(k.dir, "hosts", podName) }

func (k *kubelet) record(name string, address int) string {
	return fmt.Sprintf("%s %s.%s%s\n", k.net.host(address), name, k.statefulSet().Spec.ServiceName, chartDomain)
}

// publishDNS gives all pods the current addresses. The client Service leads to pod 0.
func (k *kubelet) publishDNS() {
	records := k.net.host(k.pods[0].address) + " dunlin dunlin.harbour dunlin.harbour.svc dunlin" + chartDomain + "\n"
	for _, p := range k.pods {
		records += k.record(p.hostname, p.address)
	}
	putFile(k.t, k.hostsFile("dns"), records)
	for _, p := range k.pods {
		putFile(k.t, k.hostsFile(p.hostname), records)
	}
}

// run starts a pod. Until publishDNS, only the pod itself knows its new address, as in Kubernetes,
// which writes that into its /etc/hosts.
func (k *kubelet) run(ordinal, address int, zone string) {
	name := fmt.Sprint("dunlin-", ordinal)
	records := k.record(name, address)
	for line := range strings.Lines(contents(k.hostsFile("dns"))) {
		if !strings.Contains(line, " "+name+".") {
			records += line
		}
	}
	putFile(k.t, k.hostsFile(name), records)
	template := k.statefulSet().Spec.Template
	spec := template.Spec.Containers[0]
	c := k.container(template, spec, name, zone, address)
	k.pods[ordinal] = &pod{container: c, spec: spec, server: c.serve(spec.Args)}
}

// runJob runs the containers of a CronJob in order. Each must succeed.
func (k *kubelet) runJob(name string, address int) (last *container) {
	k.t.Helper()
	putFile(k.t, k.hostsFile(name), contents(k.hostsFile("dns")))
	template := k.objects["CronJob/"+name].Spec.JobTemplate.Spec.Template
	for _, spec := range slices.Concat(template.Spec.InitContainers, template.Spec.Containers) {
		last = k.container(template, spec, name, "", address)
		last.exec(slices.Concat(k.image.Config.Entrypoint, spec.Args)...)
	}
	return last
}

// probe returns why a probe fails, or nil.
func (p *pod) probe(spec probeSpec) error {
	timeout := time.Duration(spec.TimeoutSeconds) * time.Second
	if spec.Exec.Command != nil {
		if process := p.start(spec.Exec.Command...); process.wait(timeout) != 0 {
			return errors.New(process.log.String())
		}
		return nil
	}
	for _, port := range p.spec.Ports {
		if port.Name != spec.HTTP.Port {
			continue
		}
		h := p.net.http(p.address)
		h.Timeout = timeout
		resp, err := h.Get(fmt.Sprintf("http://%s:%d%s", p.net.host(p.address), port.Number, spec.HTTP.Path))
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		if resp.StatusCode != http.StatusOK {
			body, _ := io.ReadAll(resp.Body) // only for the message
			return fmt.Errorf("%s: %s", resp.Status, body)
		}
		return nil
	}
	return fmt.Errorf("the probe's port %q is not one of the container's", spec.HTTP.Port)
}

// awaitProbe repeats a probe at its period until it passes.
func (p *pod) awaitProbe(spec probeSpec) error {
	ticker := time.NewTicker(time.Duration(spec.PeriodSeconds) * time.Second)
	defer ticker.Stop()
	deadline := time.After(deployDeadline)
	for {
		err := p.probe(spec)
		if err == nil {
			return nil
		}
		select {
		case <-ticker.C:
		case <-p.server.done:
			return fmt.Errorf("%s exited", p.hostname)
		case <-deadline:
			return fmt.Errorf("%s: %w", p.hostname, err)
		}
	}
}

// awaitReady probes some pods at the same time, which is the hardest case for "dunlin init".
func (k *kubelet) awaitReady(ordinals ...int) {
	k.t.Helper()
	var probes sync.WaitGroup
	for _, ordinal := range ordinals {
		p := k.pods[ordinal]
		probes.Go(func() {
			for _, spec := range []probeSpec{p.spec.Startup, p.spec.Liveness, p.spec.Readiness} {
				if err := p.awaitProbe(spec); err != nil {
					k.t.Error(err)
					return
				}
			}
		})
	}
	probes.Wait()
	if k.t.Failed() {
		k.t.FailNow()
	}
}
