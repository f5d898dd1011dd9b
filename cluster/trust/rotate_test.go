package trust

import (
	"bytes"
	"crypto/ed25519"
	"crypto/rand"
	"testing"
)

func TestRotate(t *testing.T) {
	public, key, _ := ed25519.GenerateKey(nil)
	first, _ := authority(t, 1).Succeed(1, rand.Reader, key)
	all := Epoch{Members: []uint64{1, 2, 3}, Next: 4}
	left, _ := first.Rotate(all, rand.Reader)
	right, _ := first.Rotate(all, rand.Reader)
	smaller, _ := first.Rotate(Epoch{Members: []uint64{1, 3}, Next: 4}, rand.Reader)
	if left.Compare(first) <= 0 || left.Compare(right)*right.Compare(left) != -1 || smaller.Compare(left.Advance(all)) <= 0 {
		t.Error("wrong order")
	}
	if e := smaller.Epoch(); !e.Excludes(2) || e.Excludes(3) || e.Excludes(4) || smaller.Retirements().SignedBy(public) != 1 {
		t.Errorf("wrong epoch %v, or lost retirements", e)
	}
	text, _ := smaller.PEM()
	if again, err := Parse(text); err != nil || again.Compare(smaller) != 0 {
		t.Fatalf("not read back: %v", err)
	}
	for i := range text {
		damaged := bytes.Clone(text)
		damaged[i] ^= 1
		if a, err := Parse(damaged); err == nil && (a.epoch.Number != 1 || a.epoch.Removed() != 1) {
			t.Errorf("damage at %d changes the epoch", i)
		}
	}
}
