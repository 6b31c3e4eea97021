package slot

import (
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// modelled is a request as a simple model keeps it.
type modelled struct {
	id       uint32
	start    int64
	deadline int64
	bytes    int
	caller   int
	kind     uint8
	open     bool
}

// byKind returns the callers that wait, as the table gives them.
func byKind(model []modelled, which func(*modelled) bool) (callers []int) {
	for kind := range uint8(Kinds) {
		for i := range model {
			if m := &model[i]; m.kind == kind && m.open && which(m) {
				callers = append(callers, m.caller)
			}
		}
	}
	return callers
}

// TestTableAgainstModel drives a table and a plain list by the same steps.
func TestTableAgainstModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		const limit, bytesLimit = 6, 100
		table := New[int](limit, bytesLimit)
		var model []modelled // oldest first
		var past []uint32    // ids that were answered
		now, caller := int64(1), 0
		find := func(id uint32) int { return slices.IndexFunc(model, func(m modelled) bool { return m.id == id }) }
		t.Repeat(map[string]func(*rapid.T){
			"add": func(t *rapid.T) {
				now += rapid.Int64Range(0, 5).Draw(t, "pass")
				caller++
				m := modelled{
					start: now, deadline: now + rapid.Int64Range(1, 20).Draw(t, "budget"),
					bytes: rapid.IntRange(1, 40).Draw(t, "bytes"), caller: caller, open: true,
					kind: uint8(rapid.IntRange(0, Kinds-1).Draw(t, "kind")),
				}
				sum := m.bytes
				for _, o := range model {
					sum += o.bytes
				}
				var ok bool
				m.id, ok = table.Add(m.start, m.deadline, m.bytes, m.kind, m.caller)
				if want := len(model) < limit && sum <= bytesLimit; ok != want {
					t.Fatalf("added: %v, want %v", ok, want)
				}
				if !ok {
					return
				}
				if find(m.id) >= 0 || slices.Contains(past, m.id) || Index(m.id) >= limit {
					t.Fatalf("id %#x was given before, or is beyond the limit", m.id)
				}
				model = append(model, m)
			},
			"answer": func(t *rapid.T) {
				if len(model) == 0 {
					t.Skip("nothing is unanswered")
				}
				i := rapid.IntRange(0, len(model)-1).Draw(t, "which")
				m := model[i]
				e, known := table.Get(m.id)
				if !known || e.Start != m.start || e.Kind != m.kind || (e.State == Open) != m.open || m.open && e.Caller != m.caller || !m.open && e.Caller != 0 {
					t.Fatalf("slot %+v, model %+v", e, m)
				}
				table.Release(m.id)
				model = slices.Delete(model, i, i+1)
				past = append(past, m.id)
			},
			"repeated answer": func(t *rapid.T) {
				if len(past) == 0 {
					t.Skip("nothing was answered")
				}
				if _, known := table.Get(rapid.SampledFrom(past).Draw(t, "id")); known {
					t.Fatal("an id that was answered is known")
				}
			},
			"abandon": func(t *rapid.T) {
				if len(model) == 0 {
					t.Skip("nothing is unanswered")
				}
				m := &model[rapid.IntRange(0, len(model)-1).Draw(t, "which")]
				table.Abandon(m.id)
				m.open = false
			},
			"expire": func(t *rapid.T) {
				now += rapid.Int64Range(0, 10).Draw(t, "pass")
				late := func(m *modelled) bool { return m.deadline <= now }
				want := byKind(model, late)
				for i := range model {
					model[i].open = model[i].open && !late(&model[i])
				}
				if got := table.Expire(now, nil); !slices.Equal(got, want) {
					t.Fatalf("expired %v, want %v", got, want)
				}
			},
			"clear": func(t *rapid.T) {
				want := byKind(model, func(*modelled) bool { return true })
				for _, m := range model {
					past = append(past, m.id)
				}
				if got := table.Clear(nil); !slices.Equal(got, want) {
					t.Fatalf("cleared %v, want %v", got, want)
				}
				model = nil
			},
			"": func(t *rapid.T) {
				open, bytes := 0, 0
				var oldest, got [Kinds]int64
				for _, m := range model {
					if m.open {
						open++
					}
					if oldest[m.kind] == 0 {
						oldest[m.kind] = m.start
					}
					bytes += m.bytes
				}
				for kind := range got {
					got[kind] = table.OldestStart(uint8(kind))
				}
				if table.Used() != len(model) || table.Open() != open || table.Bytes() != bytes || got != oldest {
					t.Fatalf("used %d open %d bytes %d oldest %v; want %d %d %d %v", table.Used(), table.Open(), table.Bytes(),
						got, len(model), open, bytes, oldest)
				}
			},
		})
	})
}

func TestGenerationWrapsWithoutLeavingTheIndex(t *testing.T) {
	table := New[int](1, 1)
	for range 1<<(32-IndexBits) + 3 {
		id, ok := table.Add(1, 2, 1, 0, 1)
		if !ok || Index(id) != 0 {
			t.Fatalf("id %#x, %v", id, ok)
		}
		table.Release(id)
	}
}

func BenchmarkAddRelease(b *testing.B) {
	table := New[int](8192, 1<<30)
	b.ReportAllocs()
	for range b.N {
		id, _ := table.Add(1, 2, 300, 1, 7)
		if _, ok := table.Get(id); ok {
			table.Release(id)
		}
	}
}
