package statfile

import (
	"os"
	"slices"
	"testing"
)

func TestDamage(t *testing.T) {
	const text = "some counters"
	path := Path(t.TempDir(), "test.stat")
	if err := Save(path, text); err != nil {
		t.Fatal(err)
	}
	whole, _ := os.ReadFile(path)
	if got, err := Take[string](path); err != nil || *got != text {
		t.Fatal(got, err)
	}
	if got, err := Load[string](path); got != nil || err != nil {
		t.Fatalf("after Take: %v, %v", got, err)
	}
	for i := range whole {
		flipped := slices.Clone(whole)
		flipped[i] ^= 1
		for _, damaged := range [][]byte{flipped, whole[:i]} {
			if err := os.WriteFile(path, damaged, 0o600); err != nil {
				t.Fatal(err)
			}
			if got, err := Take[string](path); err == nil && *got != text {
				t.Errorf("damage at byte %d gives %q", i, *got)
			}
		}
	}
}
