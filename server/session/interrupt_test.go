package session

import (
	"testing"
	"time"

	"datapunk/internal/testsize"
	"datapunk/server/session/interrupt"
)

// Once a timeout is stopped, it has cancelled its statement or never will: else it would hit the next one.
// The statements here end at all moments around the timeout.
func TestTimeoutStaysWithItsStatement(t *testing.T) {
	testsize.Slow(t)
	s := &Session{engine: &Engine{}, settingsNow: current{sets: 1, statementTimeout: 1}}
	var spared []*interrupt.Context
	for n := range 600 {
		i := interrupt.New(t.Context(), nil)
		stop := s.limit(i)
		for end := time.Now().Add(time.Duration(900+2*n) * time.Microsecond); time.Now().Before(end); {
		}
		if stop(); i.Err() == nil {
			spared = append(spared, i)
		}
	}
	for _, i := range spared {
		if i.Err() != nil {
			t.Fatal("a timeout has come after its statement")
		}
	}
}
