package logicalrep

import (
	"testing"

	"datapunk/internal/pgerr"
)

// FuzzMessage reads what a publisher might send. It is refused as a violation, or has no more values than it has bytes.
func FuzzMessage(f *testing.F) {
	f.Add([]byte("U\x00\x00\x40\x00K\x00\x01t\x00\x00\x00\x011N\x00\x02un"))
	f.Add([]byte("R\x00\x00\x40\x00\x00t\x00d\x00\x01\x01id\x00\x00\x00\x00\x17\xff\xff\xff\xff"))
	f.Add([]byte("T\xff\xff\xff\xff\x00"))
	f.Add([]byte("I\x00\x00\x40\x00N\xff\xfft\xff\xff\xff\xff"))
	f.Fuzz(func(t *testing.T, data []byte) {
		var m Message
		if err := m.Read(data); err != nil && !pgerr.Is(err, pgerr.ProtocolViolation) {
			t.Fatal(err)
		}
		if len(m.Old)+len(m.New)+len(m.Tables) > len(data) {
			t.Fatalf("%d bytes give %+v", len(data), m)
		}
	})
}
