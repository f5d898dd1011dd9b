package txn

import (
	"flag"
	"testing"

	"datapunk/internal/invariant"
)

var long = flag.Bool("long", false, "play all rounds of the random tests, as make long does")

// howOften is the number of rounds that a random test plays.
func howOften(short, usual, all int) int {
	switch {
	case testing.Short() || invariant.Race:
		return short
	case *long:
		return all
	}
	return usual
}
