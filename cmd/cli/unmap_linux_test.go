package cli

import (
	"slices"
	"testing"
)

func TestCleanMappings(t *testing.T) {
	mapping := func(head, anonymous, swap string) string {
		return head + "\nAnonymous: " + anonymous + " kB\nSwap: " + swap + " kB\n"
	}
	smaps := mapping("1000-2000 r-xp 0 fe:00 7  /a b", "0", "0") + mapping("2000-3000 r--p 0 fe:00 7  /a b", "4", "0") +
		mapping("3000-4000 r--p 0 fe:00 7  /a b", "0", "4") + mapping("4000-5000 rw-p 0 fe:00 7  /a b", "0", "0") + mapping("5000-6000 r--p 0 00:00 0 ", "0", "0")
	if got := cleanMappings(smaps, "/a b"); !slices.Equal(got, []part{{0x1000, 0x2000}}) {
		t.Errorf("got %x", got)
	}
}
