package sqlfuzz

import (
	"regexp"
	"testing"

	"datapunk/internal/testsize"
)

// TestWaysAccumulateNoArrays checks that no aggregate fails on a null array. Only some plans would raise that error.
func TestWaysAccumulateNoArrays(t *testing.T) {
	testsize.Slow(t)
	ofArrays := regexp.MustCompile(`array_agg\((DISTINCT )?\w+\.r[ )]`)
	w := NewWays(1)
	for range 2000 {
		if statement, _ := w.Statement(); ofArrays.MatchString(statement.String()) {
			t.Fatal(statement)
		}
	}
}

// TestWaysSameSeed checks that the statements of a seed do not depend on how often they are varied, which timing decides.
func TestWaysSameSeed(t *testing.T) {
	testsize.Slow(t)
	a, b := NewWays(7), NewWays(7)
	for i := range 100 {
		first, _ := a.Statement()
		second, _ := b.Statement()
		a.Vary()
		b.Vary()
		if first.String() != second.String() {
			t.Fatalf("statement %d:\n%s\n%s", i, first, second)
		}
		a.Vary()
	}
}
