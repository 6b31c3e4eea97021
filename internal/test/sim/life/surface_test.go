package life

import (
	"cmp"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/dunlindb/dunlin/internal/test/sim"
)

// surface is what the product offers, by names such as "http GET /v1/keys ?prefix".
type surface struct {
	pending map[string]bool
	driven  map[string]bool
	routes  map[string]*http.ServeMux // by port
}

func readFile(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	must(t, err)
	return string(text)
}

func (s *surface) addRoute(port, pattern string) {
	s.pending[port+" "+pattern] = true
	s.routes[port].Handle(pattern, http.NotFoundHandler())
}

type parameter struct {
	Ref      string `yaml:"$ref"`
	Name, In string
}

type requestBody struct {
	Ref     string `yaml:"$ref"`
	Content map[string]any
}

// addOpenAPI adds each operation, with its parameters and the media types of its body.
func (s *surface) addOpenAPI(t *testing.T) {
	var api struct {
		Paths      map[string]map[string]yaml.Node
		Components struct {
			Parameters    map[string]parameter
			RequestBodies map[string]requestBody `yaml:"requestBodies"`
		}
	}
	must(t, yaml.Unmarshal([]byte(readFile(t, "../../../frontend/httpapi/openapi.yaml")), &api))
	for path, item := range api.Paths {
		delete(item, "parameters") // the names of streams and keys, without which no request succeeds
		if path == "/" {
			path = "/{$}"
		}
		for method, node := range item {
			var operation struct {
				Parameters  []parameter
				RequestBody requestBody `yaml:"requestBody"`
			}
			must(t, node.Decode(&operation))
			pattern := strings.ToUpper(method) + " " + path
			s.addRoute("http", pattern)
			for _, p := range operation.Parameters {
				p = cmp.Or(api.Components.Parameters[strings.TrimPrefix(p.Ref, "#/components/parameters/")], p)
				if p.In == "header" {
					s.pending["http "+pattern+" +"+http.CanonicalHeaderKey(p.Name)] = true
				} else {
					s.pending["http "+pattern+" ?"+p.Name] = true
				}
			}
			body := operation.RequestBody
			if name, shared := strings.CutPrefix(body.Ref, "#/components/requestBodies/"); shared {
				body = api.Components.RequestBodies[name]
			}
			for media := range body.Content {
				if media != "*/*" {
					s.pending["http "+pattern+" <"+media] = true
				}
			}
		}
	}
}

// addAdminRoutes takes the routes from the listing that the compatibility check uses.
func (s *surface) addAdminRoutes(t *testing.T) {
	list := exec.Command("go", "test", "-vet=off", "-tags", "surface,pebblegozstd", "-run", "^TestListSurface$", "-v", "./internal/frontend/admin", "./internal/frontend/console")
	list.Dir = "../../../.."
	out, err := list.CombinedOutput()
	routes := regexp.MustCompile(`(?m)^surface: route \w+ (\w+ /\S*)$`).FindAllStringSubmatch(string(out), -1)
	if err != nil || len(routes) == 0 {
		t.Fatalf("list the admin routes: %v\n%s", err, out)
	}
	for _, route := range routes {
		s.addRoute("admin", route[1])
	}
}

// addCommands adds the commands of the generated reference that have no subcommands.
func (s *surface) addCommands(t *testing.T) {
	headings := regexp.MustCompile(`(?m)^## (dunlin.*)$`).FindAllStringSubmatch(readFile(t, "../../../../docs/reference/cli.md"), -1)
	for i, heading := range headings {
		if i+1 == len(headings) || !strings.HasPrefix(headings[i+1][1], heading[1]+" ") {
			s.pending[heading[1]] = true
		}
	}
}

// applyExceptions removes what surface.txt lists, and returns the routes that stand for commands.
func (s *surface) applyExceptions(t *testing.T) (standIns map[string]string) {
	standIns = map[string]string{}
	for line := range strings.Lines(readFile(t, "surface.txt")) {
		line = strings.TrimSpace(line)
		if line == "" || line[0] == '#' {
			continue
		}
		name, route, isCommand := strings.Cut(line, " = ")
		if isCommand {
			standIns[name] = route
		} else {
			name, _, _ = strings.Cut(line, ": ")
		}
		if !s.pending[name] {
			t.Errorf("surface.txt lists %q, which does not exist or has no reason", name)
		}
		delete(s.pending, name)
	}
	return standIns
}

func (s *surface) observe(r *http.Request) {
	port := "http"
	if r.URL.Port() == strconv.Itoa(sim.AdminPort) {
		port = "admin"
	}
	_, pattern := s.routes[port].Handler(r)
	options := []string{"", " <" + r.Header.Get("Content-Type")}
	for name := range r.URL.Query() {
		options = append(options, " ?"+name)
	}
	for name := range r.Header {
		options = append(options, " +"+name)
	}
	for _, option := range options {
		delete(s.pending, port+" "+pattern+option)
		s.driven[port+" "+pattern+option] = true
	}
}

// TestEverythingIsDriven makes later features join the simulation. Users and the operator work with a
// cluster that has no faults, until each route, form and option has been part of a request that succeeded.
func TestEverythingIsDriven(t *testing.T) {
	if testing.Short() {
		t.Skip("long: make test-all runs it")
	}
	s := &surface{pending: map[string]bool{}, driven: map[string]bool{}, routes: map[string]*http.ServeMux{"http": {}, "admin": {}}}
	s.addOpenAPI(t)
	s.addAdminRoutes(t)
	s.addCommands(t)
	standIns := s.applyExceptions(t)
	var observing sync.Mutex // a backup sends requests side by side
	o := Options{Seed: 1, Observe: func(r *http.Request) {
		observing.Lock()
		defer observing.Unlock()
		s.observe(r)
	}}
	simulate(t, o, func(o Options) Report {
		w := newWorld(o)
		w.settings.Protected = true
		w.settings.Hints = true
		w.settings.UndoWindow = day
		return w.live(func() {
			w.liveClockEpisode(clockEpisode{machines: w.members()[:1], off: year, how: byStep, lasts: 20 * time.Second})
			w.tour(func() bool {
				if len(s.pending) < 10 {
					t.Logf("not driven yet: %q", slices.Sorted(maps.Keys(s.pending)))
				}
				return len(s.pending) == 0
			})
		})
	})
	for _, name := range slices.Sorted(maps.Keys(s.pending)) {
		t.Errorf("%s is neither driven nor listed in surface.txt", name)
	}
	for command, route := range standIns {
		if !s.driven[route] {
			t.Errorf("surface.txt has %s for %s, and that route was not driven", route, command)
		}
	}
}

// tour takes the operator's long actions a few times, and repeats the short actions until it is done.
func (w *world) tour(done func() bool) {
	const rounds = 1000
	for round := 0; round < rounds && !done() && !w.failed(); round++ {
		for _, a := range slices.Concat(userActions(), sideActions()) {
			w.step(a)
		}
		w.aside(w.tendSynopses)
		w.aside(w.writeMany)
		w.aside(w.keepExpiry)
		w.inspect()
		w.manageAccess()
		w.hurry()
		for range 8 { // these actions serve ten routes, so some of their options would take hundreds of rounds
			w.aside(w.listLabels)
			w.aside(w.measureVolume)
			w.aside(w.fillPicker)
		}
		switch {
		case round == 0:
			for range 60 { // once retention has a cutoff, most scrapes are refused
				w.aside(w.scrapeEvents)
			}
			for _, change := range []func(){w.alterKeyspaces, w.resize} {
				change()
				w.await(time.Hour, time.Second, func() string {
					w.tend()
					return w.unfinishedChores()
				})
			}
			w.resize()
		case round < 4:
			w.changeRetention()
			w.setRule("web/", round)
			w.backUp()
			w.restore()
			w.empty(valuesTable)
			w.merge()
			w.await(time.Minute, time.Second, w.unfinishedMerges)
			w.undrop()
			w.forget()
		case round%20 == 0:
			w.erasures = nil
			w.erasePrefix()
			w.aside(w.tourErasureByQuery)
			w.empty(eventsTable) // keeps reads short
			w.erase()
			for _, e := range w.erasures { // as --wait does: the truncated tables keep them from ending
				for range 4 {
					w.isErased(e)
				}
			}
		}
	}
}
