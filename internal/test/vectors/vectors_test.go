package vectors

import "testing"

func TestNoPartOfAFileGoesUntested(t *testing.T) {
	const cases = `[{"name":"n","given":{},"want":1}]`
	kinds := map[string]Kind{"k": Of(func(*testing.T, struct{}) any { return 1 })}
	if _, err := parse([]byte(`{"k":`+cases+`}`), kinds); err != nil {
		t.Fatal(err)
	}
	for _, text := range []string{
		``,
		`{}`,
		`{"k":[]}`,
		`{"k":` + cases + `,"other":` + cases + `}`,
		`{"k":[{"name":"n","given":{}}]}`,
		`{"k":[{"name":"n","given":{},"want":1,"skip":true}]}`,
	} {
		if _, err := parse([]byte(text), kinds); err == nil {
			t.Errorf("%s is accepted", text)
		}
	}
}
