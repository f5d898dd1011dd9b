package nbd

import (
	"cmp"
	"errors"
	"io"
	"iter"
	"time"
)

const (
	requestMagic, replyMagic uint32 = 0x25609513, 0x67446698

	cmdRead, cmdWrite, cmdDisconnect, cmdFlush, cmdTrim, cmdWriteZeroes uint16 = 0, 1, 2, 3, 4, 6

	// Every write is durable, and the device reserves no space, so these flags change nothing.
	flagFUA, flagNoHole uint16 = 1, 2
)

type request struct {
	Magic          uint32
	Flags, Command uint16
	Cookie         uint64
	Offset         int64
	Length         uint32
}

// transmit answers requests in their order.
func (c *conn) transmit() error {
	c.buffer = make([]byte, chunkBytes)
	for {
		var r request
		_ = c.SetDeadline(time.Time{})
		if err := c.receive(&r); err != nil || r.Magic != requestMagic {
			return cmp.Or(err, errProtocol)
		}
		if r.Command == cmdDisconnect {
			return nil
		}
		if err := c.answer(r); err != nil {
			return err
		}
	}
}

func (c *conn) check(r request) error {
	writes, outside := r.Command == cmdWrite || r.Command == cmdWriteZeroes, r.Offset < 0 || r.Offset > c.device.Size()-int64(r.Length)
	switch changes := writes || r.Command == cmdTrim; {
	case changes && c.device.ReadOnly():
		return ErrPermission
	case writes && outside:
		return ErrNoSpace
	case outside, r.Flags&^(flagFUA|flagNoHole) != 0, !changes && r.Command != cmdRead && r.Command != cmdFlush:
		return ErrInvalid
	case r.Flags&flagNoHole != 0 && r.Command != cmdWriteZeroes:
		return ErrInvalid
	}
	return nil
}

func (c *conn) answer(r request) error {
	switch refusal := c.check(r); {
	case r.Command == cmdWrite:
		return c.write(r, refusal)
	case refusal != nil || r.Length == 0 || r.Command == cmdFlush:
		return c.reply(r, refusal)
	case r.Command == cmdRead:
		return c.read(r)
	}
	return c.reply(r, c.device.Zero(r.Offset, int64(r.Length)))
}

func (c *conn) reply(r request, result error) error {
	code, reportable := errors.AsType[Errno](result)
	if result != nil && !reportable {
		return result
	}
	c.extendDeadline()
	return c.send(replyMagic, uint32(code), r.Cookie)
}

// chunks yields the offsets and buffers of a request's parts. They end at block boundaries, so that no block is torn.
func (c *conn) chunks(r request) iter.Seq2[int64, []byte] {
	return func(yield func(int64, []byte) bool) {
		for offset, left := r.Offset, int64(r.Length); left > 0; {
			n := min(left, chunkBytes-offset&(BlockSize-1))
			if !yield(offset, c.buffer[:n]) {
				return
			}
			offset, left = offset+n, left-n
		}
	}
}

// write consumes the payload even after an error.
func (c *conn) write(r request, result error) error {
	for offset, chunk := range c.chunks(r) {
		c.extendDeadline()
		if _, err := io.ReadFull(c.Conn, chunk); err != nil {
			return err
		}
		if result == nil {
			result = c.device.Write(chunk, offset)
		}
	}
	return c.reply(r, result)
}

// read can report an error only for the first chunk. A later one ends the connection.
func (c *conn) read(r request) error {
	for offset, chunk := range c.chunks(r) {
		result := c.device.Read(chunk, offset)
		if offset == r.Offset {
			if err := c.reply(r, result); err != nil || result != nil {
				return err
			}
		} else if result != nil {
			return result
		}
		c.extendDeadline()
		if _, err := c.Conn.Write(chunk); err != nil {
			return err
		}
	}
	return nil
}
