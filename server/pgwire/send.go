package pgwire

import (
	"cmp"
	"encoding/binary"
	"slices"
	"strconv"
	"time"
	"unicode/utf8"

	"datapunk/internal/pgerr"
	"datapunk/internal/wait"
	"datapunk/server/pgwire/client"
	"datapunk/types/format"
	"datapunk/types/vector"
)

// describe writes RowDescription.
func (c *Conn) describe(cols []client.Column) {
	c.begin('T')
	c.int16(int16(len(cols)))
	for i, col := range cols {
		c.text(col.Name)
		c.int32(int32(col.Table))
		c.int16(col.Number)
		c.int32(int32(col.Type.OID))
		c.int16(col.Type.Len)
		c.int32(col.Mod)
		b := len(c.current) == 1 && c.current[0] == 1 || len(c.current) > 1 && i < len(c.current) && c.current[i] == 1
		if b {
			c.int16(1)
		} else {
			c.int16(0)
		}
	}
	c.end()
}

// Columns begins a result (client.Results). Execute never describes it: that is what the
// Describe message is for.
func (c *Conn) Columns(cols []client.Column) error {
	if !c.executing {
		if c.current = nil; len(cols) > 0 && cols[0].Binary {
			c.current = []int16{1}
		}
		if c.answer.sent.Description = true; !c.answer.skip.Description {
			c.describe(cols)
		}
	}
	return c.setFormats(cols)
}

// Batch writes rows, encoded straight into the write buffer.
func (c *Conn) Batch(b *vector.Batch) error {
	if !c.answer.hasRows {
		c.answer.hasRows, c.answer.rowsAt = true, len(c.out)
	}
	ctx, encoding := c.session.Format(), c.session.Encoding()
	for k := range b.Rows() {
		i := b.Row(k)
		if c.calling {
			c.begin('V')
		} else {
			c.begin('D')
			c.int16(int16(len(c.columns)))
		}
		for n := range c.columns {
			v := b.Cols[n]
			if v.Null(i) {
				c.int32(-1)
				continue
			}
			at := len(c.out)
			c.int32(0)
			if c.binary[n] {
				out, err := format.AppendBinary(c.out, ctx, v, i)
				if err != nil {
					c.out = c.out[:c.start]
					return err
				}
				c.out = out
			} else {
				out, err := format.Text(c.out, ctx, v, i)
				if err != nil {
					c.out = c.out[:c.start]
					return err
				}
				c.out = out
				if !encoding.Plain() {
					text, err := encoding.Encode(c.out[at+4:])
					if err != nil {
						c.out = c.out[:c.start]
						return err
					}
					c.out = append(c.out[:at+4], text...)
				}
			}
			binary.BigEndian.PutUint32(c.out[at:], uint32(len(c.out)-at-4))
		}
		c.end()
		if len(c.out) > flushAt {
			c.flush()
			if c.err != nil {
				return c.err
			}
		}
	}
	return nil
}

// Complete ends a statement.
func (c *Conn) Complete(tag string) error {
	c.answer = answer{}
	if c.calling {
		return c.err
	}
	c.begin('C')
	c.string(tag)
	c.end()
	return c.err
}

// Empty answers a text without a statement.
func (c *Conn) Empty() error {
	c.empty('I')
	return c.err
}

// Notice sends a NoticeResponse. As in PostgreSQL it is flushed at once, since a statement may report progress for hours.
func (c *Conn) Notice(e *pgerr.Error) {
	if c.answer.sent.Notices++; c.answer.sent.Notices <= c.answer.skip.Notices {
		return
	}
	c.report('N', e)
	c.flush()
}

// Parameter records a setting's new value. It is reported before the next ReadyForQuery, unless it has reverted by then.
func (c *Conn) Parameter(name, value string) {
	if at := slices.IndexFunc(c.changed, func(p [2]string) bool { return p[0] == name }); at >= 0 {
		c.changed[at][1] = value
		return
	}
	c.changed = append(c.changed, [2]string{name, value})
}

// tell sends a ParameterStatus, unless the client has that value.
func (c *Conn) tell(name, value string) {
	if old, ok := c.told[name]; ok && old == value {
		return
	}
	c.told[name] = value
	c.begin('S')
	c.string(name)
	c.string(value)
	c.end()
}

func (c *Conn) fail(err error) {
	e := pgerr.Of(err)
	if c.session != nil {
		c.session.OnErrorSent(e)
	} else {
		c.backend.Refused(c.user, c.database, e)
	}
	if e.Severity == "FATAL" && c.session != nil {
		c.dismissed = true
		if c.session.Ended() != nil { // restart the deadline, since the statement may have been slow to stop
			c.net.SetWriteDeadline(time.Now().Add(finalWriteTimeout))
		}
	}
	c.report('E', e)
}

// report writes an error or notice with all its fields.
func (c *Conn) report(kind byte, e *pgerr.Error) {
	c.begin(kind)
	field := func(letter byte, value string) {
		if value != "" {
			c.out = append(c.out, letter)
			c.text(value)
		}
	}
	severity := cmp.Or(e.Severity, "ERROR")
	field('S', severity)
	field('V', severity)
	field('C', string(e.Code))
	field('M', e.Message)
	field('D', e.Detail)
	field('H', e.Hint)
	if e.Position > 0 {
		field('P', strconv.Itoa(e.Position))
	}
	if e.InternalPosition > 0 {
		field('p', strconv.Itoa(e.InternalPosition))
	}
	field('q', e.InternalQuery)
	field('W', e.Where)
	field('s', e.Schema)
	field('t', e.Table)
	field('c', e.Column)
	field('d', e.DataType)
	field('n', e.Constraint)
	file, line, routine := e.Source()
	field('F', file)
	if line > 0 {
		field('L', strconv.Itoa(line))
	}
	field('R', routine)
	c.out = append(c.out, 0)
	c.end()
}

// ready sends ReadyForQuery.
func (c *Conn) ready() {
	if c.dismissed || c.session.Ended() != nil {
		return // Serve sends the final error
	}
	if c.midway = false; c.serving { // the greeting of a moved session does not reach its client
		c.notify()
	}
	for _, p := range c.changed {
		c.tell(p[0], p[1])
	}
	c.changed = c.changed[:0]
	c.begin('Z')
	c.out = append(c.out, c.session.Status())
	c.end()
	c.flush()
}

func (c *Conn) empty(kind byte) {
	c.begin(kind)
	c.end()
}

func (c *Conn) begin(kind byte) {
	c.start = len(c.out)
	c.out = append(c.out, kind, 0, 0, 0, 0)
}

func (c *Conn) end() { binary.BigEndian.PutUint32(c.out[c.start+1:], uint32(len(c.out)-c.start-1)) }

func (c *Conn) int16(v int16) { c.out = binary.BigEndian.AppendUint16(c.out, uint16(v)) }
func (c *Conn) int32(v int32) { c.out = binary.BigEndian.AppendUint32(c.out, uint32(v)) }

func (c *Conn) string(s string) { c.out = append(append(c.out, s...), 0) }

// text writes names and messages in the client's encoding, with ? for the characters that it lacks.
func (c *Conn) text(s string) {
	if c.session == nil || c.session.Encoding().Plain() {
		c.string(s)
		return
	}
	for _, letter := range s {
		encoded, err := c.session.Encoding().Encode(utf8.AppendRune(nil, letter))
		if err != nil {
			encoded = []byte{'?'}
		}
		c.out = append(c.out, encoded...)
	}
	c.out = append(c.out, 0)
}

func (c *Conn) flush() {
	if len(c.out) == 0 || c.err != nil {
		return
	}
	defer c.waits.Begin(wait.ClientWrite).End()
	c.answer.irrevocable = c.answer.irrevocable || c.answer.hasRows
	_, c.err = c.wire.Write(c.out)
	if c.out = c.out[:0]; cap(c.out) > 1<<20 {
		c.out = nil
	}
}
