package kv

import (
	"bytes"
	"errors"
	"testing"
)

// FuzzSteps reads any bytes as steps. They are refused as corrupt, or say again what they were read from.
func FuzzSteps(f *testing.F) {
	f.Add(AppendStep(AppendStep(nil, StepPut, []byte("key"), make([]byte, 300)), StepNote, nil, []byte("I")))
	f.Add([]byte{byte(StepLoad), 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x01, 0x01})
	f.Add([]byte{byte(StepPut)})
	f.Fuzz(func(t *testing.T, data []byte) {
		var steps StepReader
		steps.Reset(&Entry{Start: 100, End: 100 + Position(len(data)) + CommitLen, Steps: bytes.NewReader(data)})
		for {
			s, err := steps.Next()
			if s == nil {
				if err != nil && !errors.Is(err, ErrCorrupt) {
					t.Fatal(err)
				}
				return
			}
			if rest := data[s.Position-100:]; rest[0] != byte(s.Kind) || !bytes.Contains(rest, append(bytes.Clone(s.Key), s.Value...)) {
				t.Fatalf("step %+v is not in %x", s, rest)
			}
		}
	})
}
