package plan

import "testing"

func TestUnrepeatableStatements(t *testing.T) {
	v := viewOf(t, "CREATE TABLE r (k timeuuid PRIMARY KEY, l list<int>, s set<int>, m map<int, int>, u uuid)")
	for text, want := range map[string]bool{
		"INSERT INTO r (k, l) VALUES (?, [1])":                         false,
		"UPDATE r SET s = s + {1}, m[1] = 2, l = l - [1] WHERE k = ?":  false,
		"DELETE m[1] FROM r WHERE k = ?":                               false,
		"INSERT INTO r (k) VALUES (now())":                             true,
		"UPDATE r SET u = uuid() WHERE k = ?":                          true,
		"UPDATE r SET l = l + [1] WHERE k = ?":                         true,
		"UPDATE r SET l = [1] + l WHERE k = ?":                         true,
		"DELETE l[0] FROM r WHERE k = ?":                               true,
		"BEGIN BATCH UPDATE r SET l = l + [1] WHERE k = ? APPLY BATCH": true,
	} {
		p, err := planOf(v, text)
		if err != nil {
			t.Fatalf("%s: %v", text, err)
		}
		if p.Unrepeatable != want {
			t.Errorf("%s: unrepeatable is %t", text, p.Unrepeatable)
		}
	}
}
