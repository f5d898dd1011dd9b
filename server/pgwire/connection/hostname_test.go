package connection

import (
	"context"
	"errors"
	"testing"

	"datapunk/internal/testsize"
)

type names map[string][]string

func (n names) LookupAddr(_ context.Context, address string) ([]string, error) {
	if list, ok := n[address]; ok {
		return list, nil
	}
	return nil, errors.New("no such host")
}

func TestHostname(t *testing.T) {
	testsize.Slow(t)
	known := names{"10.0.0.7": {"web.example.", "www.example."}, "10.0.0.8": {}}
	for address, want := range map[string]string{"10.0.0.7": "web.example", "10.0.0.8": "", "10.0.0.9": ""} {
		if got := hostname(t.Context(), known, address); got != want {
			t.Errorf("%s is %q, want %q", address, got, want)
		}
	}
}
