package client

import (
	"bufio"
	"cmp"
	"errors"
	"io"
	"sync"

	"datapunk/internal/pgerr"
	"datapunk/types/vector"
)

// Local implements Results for statements that the node runs itself. It discards output for which no field is set.
type Local struct {
	OnBatch  func(*vector.Batch) error
	OnNotice func(*pgerr.Error)
	Tag      string    // of the last statement that was completed
	Out      io.Writer // takes the data of a COPY TO STDOUT

	in     *io.PipeReader // has the data of a COPY FROM STDIN
	buffer []byte
}

// pipeBytes is how many bytes of a COPY are handed over at once.
const pipeBytes = 256 << 10

// Pipe runs produce concurrently with consume, whose COPY FROM STDIN reads what produce writes. An error from produce fails
// that COPY. Once consume returns, further writes fail, and Pipe waits for produce to return.
func (l *Local) Pipe(produce func(io.Writer) error, consume func() error) error {
	rows, to := io.Pipe()
	var beside sync.WaitGroup
	beside.Go(func() {
		w := bufio.NewWriterSize(to, pipeBytes)
		to.CloseWithError(cmp.Or(pgerr.Guard(func() error { return produce(w) }), w.Flush()))
	})
	l.in, l.buffer = rows, make([]byte, pipeBytes)
	defer func() {
		rows.Close()
		beside.Wait()
		l.in, l.buffer = nil, nil
	}()
	return consume()
}

var errNoClient = errors.New("there is no client to copy with")

func (*Local) Columns([]Column) error   { return nil }
func (*Local) Empty() error             { return nil }
func (*Local) Parameter(string, string) {}
func (*Local) CopyDone() error          { return nil }

func (l *Local) Complete(tag string) error {
	l.Tag = tag
	return nil
}

func (l *Local) Batch(b *vector.Batch) error {
	if l.OnBatch == nil {
		return nil
	}
	return l.OnBatch(b)
}

func (l *Local) Notice(e *pgerr.Error) {
	if l.OnNotice != nil {
		l.OnNotice(e)
	}
}

func (l *Local) CopyOut(int, bool) error {
	if l.Out == nil {
		return errNoClient
	}
	return nil
}

func (l *Local) CopyData(data []byte) error {
	_, err := l.Out.Write(data)
	return err
}

func (l *Local) CopyIn(int, bool) (CopySource, error) {
	if l.in == nil {
		return nil, errNoClient
	}
	return piped{l.in, l.buffer}, nil
}

type piped struct {
	in     *io.PipeReader
	buffer []byte
}

func (p piped) Next() ([]byte, error) {
	n, err := p.in.Read(p.buffer)
	return p.buffer[:n], err
}

func (p piped) Interrupt(now bool) {
	if now {
		p.in.Close()
	}
}
