package link

import (
	"bytes"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"testing"

	"datapunk/cluster/trust"
)

// ends makes a cluster, and the ends of its members 1 and 2.
func ends(t *testing.T) (list [3]End) {
	a, err := trust.New(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	list[0].Cluster = a.Fingerprint() // of a node that wants to join
	for id := 1; id < len(list); id++ {
		own, err := a.Issue(uint64(id), rand.Reader)
		if err != nil {
			t.Fatal(err)
		}
		list[id] = End{Cluster: a.Fingerprint(), Own: []tls.Certificate{own}}
	}
	return list
}

// meet lets one end dial another. A link is nil where it was refused.
func meet(t *testing.T, from, to End, peer uint64, p Purpose) (dialed, accepted *Conn, err error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	done := make(chan struct{})
	go func() {
		defer close(done)
		raw, err := l.Accept()
		if err != nil {
			return
		}
		t.Cleanup(func() { raw.Close() })
		_, _ = io.ReadFull(raw, make([]byte, 8))
		if to.Own == nil {
			Refuse(raw)
		} else if c, err := to.Accept(t.Context(), raw); err == nil {
			accepted = c
		}
	}()
	if dialed, err = from.Dial(t.Context(), l.Addr().String(), peer, p); err == nil {
		t.Cleanup(func() { dialed.Close() })
	}
	<-done
	return dialed, accepted, err
}

func TestLink(t *testing.T) {
	ours := ends(t)
	dialed, accepted, err := meet(t, ours[1], ours[2], 2, Log)
	if err != nil || accepted == nil || dialed.Peer != 2 || accepted.Peer != 1 || accepted.Purpose != Log {
		t.Fatalf("%+v and %+v: %v", dialed, accepted, err)
	}
	var got string
	if err := errors.Join(Send(dialed, "word"), Receive(accepted, &got)); err != nil || got != "word" {
		t.Errorf("%q: %v", got, err)
	}
	if _, accepted, err := meet(t, ours[0], ours[2], 0, Join); err != nil || accepted == nil || accepted.Peer != 0 {
		t.Errorf("a node that wants to join is %+v: %v", accepted, err)
	}
}

func TestStrangers(t *testing.T) {
	ours, theirs := ends(t), ends(t)
	for _, p := range purposes[1:] {
		for name, from := range map[string]End{"without a certificate": ours[0], "of another cluster": {Cluster: ours[0].Cluster, Own: theirs[1].Own}} {
			if _, accepted, _ := meet(t, from, ours[2], 2, Purpose(p)); accepted != nil {
				t.Errorf("a node %s gets a link for %s", name, p)
			}
		}
	}
	if _, _, err := meet(t, ours[0], theirs[2], 0, Join); !errors.Is(err, trust.ErrStranger) {
		t.Errorf("another cluster is joined: %v", err)
	}
	if _, _, err := meet(t, ours[1], ours[2], 3, Log); err == nil {
		t.Error("one member is taken for another")
	}
	if _, _, err := meet(t, ours[1], End{}, 2, Log); !errors.Is(err, ErrAlone) {
		t.Errorf("a node by itself: %v", err)
	}
}

// tapped records what a connection receives.
type tapped struct {
	net.Conn
	received bytes.Buffer
}

func (c *tapped) Read(p []byte) (int, error) { return io.TeeReader(c.Conn, &c.received).Read(p) }

func TestProofIsEncrypted(t *testing.T) {
	member := ends(t)[1]
	member.System, member.Prove = func() string { return "" }, func(challenge string) string { return "secret " + challenge }
	seen := map[string]bool{}
	for range 2 {
		ours, theirs := net.Pipe()
		defer ours.Close()
		go member.expect(theirs, 2)
		wire := &tapped{Conn: ours}
		if err := Receive(wire, new(Expectation)); err != nil {
			t.Fatal(err)
		}
		challenge, proof, err := Challenge(wire)
		if err != nil || proof != "secret "+challenge || seen[challenge] {
			t.Fatalf("the proof of %q is %q: %v", challenge, proof, err)
		}
		if seen[challenge] = true; bytes.Contains(wire.received.Bytes(), []byte("secret")) {
			t.Error("the proof is readable on the wire")
		}
	}
}

func TestLongMessage(t *testing.T) {
	var b bytes.Buffer
	if err := Write(&b, make([]byte, mostMessage+1)); err != nil {
		t.Fatal(err)
	}
	if _, err := Read(&b); err == nil {
		t.Error("it is read")
	}
}
