package pgwire

import (
	"context"

	"datapunk/internal/pgerr"
	"datapunk/types"
)

// call handles a FunctionCall message, which client libraries use for large objects (PostgreSQL manual, 55.2.6). It runs a
// query that calls the function, and sends the value in a FunctionCallResponse.
func (c *Conn) call(ctx context.Context, r *reader) error {
	oid, ok1 := r.int32()
	formats, ok2 := r.formats(nil)
	if !ok1 || !ok2 {
		return c.session.Refuse(ctx, errMalformed)
	}
	values, ok := r.values(nil)
	result, ok1 := r.int16()
	if !ok || !ok1 {
		return c.session.Refuse(ctx, errMalformed)
	}
	sql, params, err := c.session.Function(types.OID(uint32(oid)))
	if err != nil {
		return c.session.Refuse(ctx, err)
	}
	if len(formats) > 1 && len(formats) != len(values) {
		return c.session.Refuse(ctx, pgerr.Newf(pgerr.ProtocolViolation, "function call message contains %d argument formats but %d arguments", len(formats), len(values)))
	}
	if len(values) != len(params) {
		return c.session.Refuse(ctx, pgerr.Newf(pgerr.ProtocolViolation, "function call message contains %d arguments but function requires %d", len(values), len(params)))
	}
	if err := c.session.Parse(ctx, "", sql, params); err != nil {
		return err
	}
	if err := c.session.Bind(ctx, "", "", formats, values); err != nil {
		return err
	}
	cols, _, err := c.session.Portal(ctx, "")
	if err != nil {
		return err
	}
	c.current = []int16{int16(result)}
	if err := c.setFormats(cols); err != nil {
		return err
	}
	c.executing, c.calling = true, true
	defer func() { c.executing, c.calling = false, false }()
	if _, err := c.session.Execute(ctx, "", 0); err != nil {
		return err
	}
	return c.session.Sync(ctx)
}
