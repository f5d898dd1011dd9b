package datetime

import (
	"datapunk/sql/builtin/loop"
	"datapunk/sql/function"
	"datapunk/types/datetime"
	"datapunk/types/vector"
)

// templates adds the functions that print and read times by a format.
func templates(t function.Table) {
	t["timestamp_to_char"] = toChar(func(c *function.Call, s *templateState, u timestamp) ([]byte, bool, error) {
		return s.AppendTimestamp(s.text[:0], u, nil, style(c).Names())
	})
	t["timestamptz_to_char"] = toChar(func(c *function.Call, s *templateState, u timestamp) ([]byte, bool, error) {
		return s.AppendTimestamp(s.text[:0], u, c.Env.Zone(), style(c).Names())
	})
	t["interval_to_char"] = toChar(func(_ *function.Call, s *templateState, v interval) ([]byte, bool, error) {
		return s.AppendInterval(s.text[:0], v)
	})
	t["to_date"], t["to_timestamp"] = fromChar(datetime.ToDate), fromChar(datetime.ToTimestampTemplate)
}

// templateState is the format that a call has used last, and the memory of its result.
type templateState struct {
	datetime.Template
	text []byte
}

// templateOf returns the state for a format. The call keeps it unless the format is long.
func templateOf(c *function.Call, format string) (*templateState, error) {
	const maxKept = 1 << 10
	if s, ok := c.State.(*templateState); ok && s.String() == format {
		return s, nil
	} else if err := loop.ReserveTemplate(len(format)); err != nil {
		return nil, err
	}
	s := &templateState{Template: datetime.NewTemplate(format)}
	if len(format) <= maxKept {
		c.State = s
	}
	return s, nil
}

func toChar[T any](render func(*function.Call, *templateState, T) (text []byte, ok bool, err error)) function.Impl {
	return function.Row(func(c *function.Call, args []*vector.Vector, i int, out *vector.Vector) error {
		s, err := templateOf(c, args[1].String(i))
		if err != nil {
			return err
		}
		ok := false
		if s.text, ok, err = render(c, s, loop.At[T](args[0], i)); ok {
			out.SetBytes(i, s.text)
		} else {
			out.SetNull(i)
		}
		return err
	})
}

func fromChar[T any](read func(string, *datetime.Template, *datetime.Style) (T, error)) function.Impl {
	return function.Map2C(func(c *function.Call, text, format string) (value T, err error) {
		s, err := templateOf(c, format)
		if err != nil {
			return value, err
		}
		return read(text, &s.Template, style(c))
	})
}
