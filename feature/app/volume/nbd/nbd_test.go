package nbd

import (
	"bytes"
	"errors"
	"net"
	"testing"
	"time"
)

// memory panics on a range beyond its size.
type memory []byte

func (m memory) Size() int64                    { return int64(len(m)) }
func (memory) ReadOnly() bool                   { return false }
func (m memory) Read(p []byte, at int64) error  { copy(p, m[at:][:len(p)]); return nil }
func (m memory) Write(p []byte, at int64) error { copy(m[at:][:len(p)], p); return nil }
func (m memory) Zero(at, n int64) error         { clear(m[at:][:n]); return nil }
func (memory) Close()                           {}

type scripted struct {
	net.Conn
	in, out bytes.Buffer
}

func (s *scripted) Read(p []byte) (int, error)  { return s.in.Read(p) }
func (s *scripted) Write(p []byte) (int, error) { return s.out.Write(p) }
func (*scripted) SetDeadline(time.Time) error   { return nil }

func play(input []byte, requireTLS bool) (output []byte, opened bool) {
	c := &scripted{in: *bytes.NewBuffer(input)}
	_ = (&Server{Now: time.Now, RequireTLS: requireTLS, Open: func(name string) (Device, error) {
		if opened = true; name != "v" {
			return nil, errors.New("unknown")
		}
		return make(memory, 100), nil
	}}).Serve(c)
	return c.out.Bytes(), opened
}

var conversation = encode(uint32(3), optionMagic, optGo, uint32(7), uint32(1), []byte("v\x00\x00"),
	request{requestMagic, 0, cmdWrite, 1, 98, 3}, []byte("xyz"), request{requestMagic, flagFUA, cmdWrite, 2, 97, 3}, []byte("abc"),
	request{requestMagic, 0, cmdTrim, 3, 98, 1}, request{requestMagic, 0, cmdRead, 4, -1, 3}, request{requestMagic, 0, cmdRead, 5, 97, 3})

func TestConversation(t *testing.T) {
	var want []byte
	for i, code := range []Errno{ErrNoSpace, 0, 0, ErrInvalid, 0} {
		want = encode(want, replyMagic, code, uint64(i+1))
	}
	if got, _ := play(conversation, false); !bytes.HasSuffix(got, append(want, "a\x00c"...)) {
		t.Errorf("got %x", got)
	}
}

func TestRefusalKeepsNegotiating(t *testing.T) {
	got, _ := play(encode(uint32(3), optionMagic, optGo, uint32(7), uint32(1), []byte("x\x00\x00"), optionMagic, optAbort, uint32(0)), false)
	if !bytes.HasSuffix(got, encode(repUnknown, uint32(7), []byte("unknown"), optionReplyMagic, optAbort, repAck, uint32(0))) {
		t.Errorf("got %x", got)
	}
}

func FuzzServe(f *testing.F) {
	f.Add(conversation)
	f.Add(encode(uint32(1), optionMagic, optExportName, uint32(1), []byte("v")))
	f.Fuzz(func(t *testing.T, input []byte) {
		play(input, false)
		if _, opened := play(input, true); opened {
			t.Error("an export was opened without TLS")
		}
	})
}
