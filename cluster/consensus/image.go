package consensus

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"net"
	"sync/atomic"
	"time"

	"datapunk/cluster/consensus/core"
	"datapunk/internal/clock"
)

const (
	pieceBytes   = 256 << 10
	imageSilence = 5  // election timeouts after which an image's connection is given up
	imageStall   = 60 // the same, while its sender is heard otherwise
	restFactor   = 7  // the sender rests for so many times as long as it has worked, while records are proposed
)

var (
	errUnwanted = errors.New("it is not wanted any more")
	errSilent   = errors.New("the other member is silent")
)

func (h host) SendImage(to Member, m *core.Message) {
	g := h.Group
	ctx, end := context.WithCancelCause(g.life)
	g.outgoing[m] = end
	g.running.Go(func() {
		err := g.sendImage(ctx, end, to, m)
		if end(err); err != nil {
			err = context.Cause(ctx)
		}
		g.mu.Lock()
		delete(g.outgoing, m)
		g.core.ImageSent(g.now(), m, err)
		g.unlock()
	})
}

// watchImages ends those whose tenure is over, or whose receiver was removed.
func (g *Group) watchImages() {
	for m, end := range g.outgoing {
		if !g.core.Sending(m) {
			end(errUnwanted)
		}
	}
}

// every calls a function twice in an election timeout, until it is false or the context ends.
func (g *Group) every(ctx context.Context, fn func() bool) {
	g.running.Go(func() {
		for clock.Sleep(ctx, g.o.Clock, g.o.Election/2) == nil && fn() {
		}
	})
}

// sendImage sends the message, and the image if the other wants it. That one gives signs of life until it has kept it.
func (g *Group) sendImage(ctx context.Context, end context.CancelCauseFunc, to Member, m *core.Message) error {
	var silence atomic.Int32
	g.every(ctx, func() bool {
		if silence.Add(1) > 2*imageSilence {
			end(errSilent)
		}
		return true
	})
	conn, err := g.o.Dial(ctx, to)
	if err != nil {
		return err
	}
	g.closeAtEnd(ctx, conn)
	wanted, kept := newSignal(), newSignal()
	g.running.Go(func() {
		for b := make([]byte, 1); ; silence.Store(0) {
			switch _, err := io.ReadFull(conn, b); {
			case err != nil:
				end(err)
				return
			case b[0] == replyWanted:
				wanted.raise()
			case b[0] == replyKept:
				kept.raise()
				return
			case b[0] != replyAlive:
				end(errors.New("the other member refused it"))
				return
			}
		}
	})
	if _, err := conn.Write(appendFrame(appendGreeting(nil, laneImage), m)); err != nil {
		return err
	}
	select {
	case <-wanted:
	case <-kept: // it needs none
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
	w := &imageWriter{conn: conn, piece: make([]byte, frameHead, frameHead+pieceBytes), rest: g.pacer(ctx)}
	if err := g.o.SendImage(ctx, w); err != nil {
		return err
	}
	if err := w.finish(); err != nil {
		return err
	}
	if !kept.wait(ctx) {
		return ctx.Err()
	}
	return nil
}

// pacer gives a function to call between pieces. It rests while records are being proposed.
func (g *Group) pacer(ctx context.Context) func() error {
	since, proposed := g.now(), g.proposed.Load()
	return func() error {
		worked := g.now() - since
		if worked < 2*time.Millisecond {
			return nil
		}
		var err error
		if n := g.proposed.Load(); n != proposed {
			proposed, err = n, clock.Sleep(ctx, g.o.Clock, min(restFactor*worked, g.o.Election))
		}
		since = g.now()
		return err
	}
}

// imageWriter cuts an image into frames. An empty frame is its end mark, and one with its length and checksum follows.
type imageWriter struct {
	conn  io.Writer
	rest  func() error
	piece []byte
	total tally
	err   error
}

type tally struct {
	bytes uint64
	sum   uint32
}

func (t *tally) add(b []byte) {
	t.bytes, t.sum = t.bytes+uint64(len(b)), crc32.Update(t.sum, castagnoli, b)
}

func (t *tally) append(b []byte) []byte {
	return binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint64(b, t.bytes), t.sum)
}

func (w *imageWriter) Write(b []byte) (n int, err error) {
	for n < len(b) && w.err == nil {
		part := b[n:min(len(b), n+cap(w.piece)-len(w.piece))]
		w.total.add(part)
		if w.piece, n = append(w.piece, part...), n+len(part); len(w.piece) == cap(w.piece) {
			if w.flush(); w.err == nil {
				w.err = w.rest()
			}
		}
	}
	return n, w.err
}

func (w *imageWriter) flush() {
	if w.err == nil {
		sealFrame(w.piece)
		_, w.err = w.conn.Write(w.piece)
	}
	w.piece = w.piece[:frameHead]
}

func (w *imageWriter) finish() error {
	if len(w.piece) > frameHead {
		w.flush()
	}
	w.flush()
	w.piece = w.total.append(w.piece)
	w.flush()
	return w.err
}

// imageReader gives io.EOF only at the end of an image that is whole.
type imageReader struct {
	r         *bufio.Reader
	buf, rest []byte
	total     tally
	err       error
	waited    atomic.Int32 // counted up by a watcher while it is above 0
}

func (r *imageReader) Read(b []byte) (int, error) {
	if len(r.rest) == 0 && r.err == nil {
		r.waited.Store(1)
		r.err = r.next()
		r.waited.Store(0)
	}
	if len(r.rest) == 0 {
		return 0, r.err
	}
	n := copy(b, r.rest)
	r.rest = r.rest[n:]
	return n, nil
}

func (r *imageReader) next() (err error) {
	if r.buf, err = readFrame(r.r, r.buf); err == nil && len(r.buf) > 0 {
		r.rest = r.buf
		r.total.add(r.buf)
		return nil
	}
	if err == nil {
		r.buf, err = readFrame(r.r, r.buf)
	}
	if err != nil {
		return fmt.Errorf("the image was cut off: %v", err) // not wrapped: it may be io.EOF
	}
	if string(r.buf) != string(r.total.append(nil)) {
		return errors.New("the image has a wrong checksum")
	}
	return io.EOF
}

func (g *Group) receiveImage(ctx context.Context, end context.CancelFunc, from ID, r *bufio.Reader, conn net.Conn) error {
	m, err := readMessage(r, from)
	if err != nil || m == nil {
		return err
	}
	reply := func(b byte) error {
		_, err := conn.Write([]byte{b})
		return err
	}
	g.mu.Lock()
	wanted, refused := g.core.WantsImage(m)
	g.mu.Unlock()
	if refused {
		return reply(replyRefused)
	} else if !wanted {
		return reply(replyKept)
	}
	if err := reply(replyWanted); err != nil {
		return err
	}
	image := &imageReader{r: r}
	g.every(ctx, func() bool { return reply(replyAlive) == nil })
	g.every(ctx, func() bool { // a sender that still leads may take long to make the next piece
		if n := image.waited.Load(); n > 0 && image.waited.CompareAndSwap(n, n+1) {
			if n > 2*imageStall || n > 2*imageSilence && g.Status().Leader != from {
				end()
			}
		}
		return true
	})
	if err = g.o.ReceiveImage(ctx, image); err == nil {
		_, err = io.Copy(io.Discard, image)
	}
	if err != nil {
		g.log("the image from member %d failed: %v", from, err)
		return reply(replyRefused)
	}
	g.mu.Lock()
	g.core.ImageReceived(g.now(), m)
	g.unlock()
	return reply(replyKept)
}
