package session

import (
	"context"
	"slices"
	"unsafe"

	"datapunk/internal/budget"
	"datapunk/internal/optimization"
	"datapunk/internal/pgerr"
	"datapunk/server/auth/login"
	"datapunk/server/session/sqlerror"
	"datapunk/sql/parser"
	"datapunk/sql/stmt"
	"datapunk/types"
	"datapunk/types/format"
	"datapunk/types/vector"
)

// Bind makes a portal. formats are 0 for text and 1 for binary: none for all text, one for all, or one each; a nil value is
// null. It keeps no reference to statement, formats or values.
func (s *Session) Bind(ctx context.Context, portal, statement string, formats []int16, values [][]byte) error {
	s.reconfigure()
	p, err := s.named(statement)
	if err == nil && portal == "" && s.bindsDirectly(ctx, p, values) {
		if err := s.bindPortal(ctx, p, portal, statement, formats, values, true); err != nil {
			return s.fail(ctx, err)
		}
		return nil
	}
	return s.step(ctx, func(ctx context.Context) error {
		if err != nil {
			return err
		}
		s.borrowColumns(p)
		return s.bindPortal(ctx, p, portal, statement, formats, values, false)
	})
}

// bindKind classifies a statement for Bind.
type bindKind uint8

const (
	unclassified bindKind = iota
	plainQuery            // a query whose parameters all have plain types
	plainControl          // transaction control without parameters
	otherStatement
)

// plainType reports whether the input functions of a type read no catalog and raise no notice.
func plainType(t *types.Type) bool {
	switch t.OID {
	case types.OIDBool, types.OIDInt2, types.OIDInt4, types.OIDInt8, types.OIDFloat4, types.OIDFloat8, types.OIDNumeric, types.OIDText,
		types.OIDVarchar, types.OIDBPChar, types.OIDBytea, types.OIDUUID, types.OIDDate, types.OIDTimestamp, types.OIDTimestamptz, types.OIDJSON,
		types.OIDJSONB:
		return true
	}
	return false
}

// bindsDirectly reports whether a Bind only has to convert a few short values, and nothing measures it. It then needs no statement
// context with its timeout and checks, which the Execute message is going to set up.
func (s *Session) bindsDirectly(ctx context.Context, p *Prepared, values [][]byte) bool {
	if p.kind == unclassified {
		switch p.kind = otherStatement; {
		case p.statement == nil || slices.ContainsFunc(p.Params, func(t *types.Type) bool { return !plainType(t) }):
		case parser.IsQuery(p.statement.Node):
			p.kind = plainQuery
		case p.statement.Node.GetTransactionStmt() != nil:
			p.kind = plainControl
		}
	}
	const short = 8 << 10
	size := 0
	for _, value := range values {
		size += len(value)
	}
	c := s.current()
	return p.kind != otherStatement && p.mods == nil && size <= short && s.kind == login.ClientBackend && s.env.Eval.Uses(optimization.DirectBind) &&
		s.mu.running == nil && // only this goroutine sets it
		s.interrupt.Below(ctx) && s.interrupt.Err() == nil && !s.engine.Follows() && s.task() == nil && !s.engine.Governor.Active() &&
		!c.logging.Times() && c.trace.Enabled == nil && s.log.trace.Trace == nil
}

// bindPortal is the work of Bind. direct is the result of bindsDirectly.
func (s *Session) bindPortal(ctx context.Context, p *Prepared, portal, statement string, formats []int16, values [][]byte, direct bool) error {
	s.log.sql, s.log.phase = p.sql, "BIND"
	s.tracePrepared(p)
	if len(values) != len(p.Params) {
		return pgerr.Newf(pgerr.ProtocolViolation, "bind message supplies %d parameters, but prepared statement \"%s\" requires %d", len(values), statement, len(p.Params))
	}
	if len(formats) > 1 && len(formats) != len(values) {
		return pgerr.Newf(pgerr.ProtocolViolation, "bind message has %d parameter formats but %d parameters", len(formats), len(values))
	}
	if s.failed && (p.statement == nil || !stmt.EndsBlock(p.statement.Node)) {
		return sqlerror.Aborted()
	}
	old := s.portals[portal]
	if portal != "" && old != nil {
		return pgerr.Newf(pgerr.DuplicateCursor, "cursor \"%s\" already exists", portal)
	}
	recycles := direct && old != nil && old.over && old.cursor == nil
	if recycles && old.run != nil { // first, since it may have the statement's parameter vectors
		old.run.close()
		old.run = nil
	}
	s.binding = true
	params, err := s.parseParameters(ctx, p, portal, formats, values, direct)
	if s.binding = false; err != nil {
		return err
	}
	q := old
	if !recycles {
		s.closePortal(portal)
		if q = s.sparePortal; direct && q != nil {
			s.sparePortal = nil
		} else {
			q = new(Portal)
		}
		s.portals[portal] = q
	}
	*q = Portal{prepared: p, depth: len(s.savepoints), params: params, formats: q.formats[:0], direct: direct}
	s.countRun(p)
	return nil
}

// parseParameters converts the values of a Bind message. If plain is set, all have plain types.
func (s *Session) parseParameters(ctx context.Context, p *Prepared, portal string, formats []int16, values [][]byte, plain bool) ([]*vector.Vector, error) {
	params := p.spare
	if p.spare = nil; params == nil {
		params = make([]*vector.Vector, len(p.Params))
		all := make([]vector.Vector, len(p.Params))
		for i := range all {
			params[i] = &all[i]
		}
	}
	for i, t := range p.Params {
		t = s.now(t)
		v := params[i]
		v.Init(t, 1)
		v.Const = true
		binary := len(formats) == 1 && formats[0] == 1 || len(formats) > 1 && formats[i] == 1
		var err error
		var text []byte // set if the value is in text format
		mod := int32(-1)
		if p.mods != nil {
			mod = p.mods[i]
		}
		if err := budget.Check(int64(len(values[i])) * parsing); err != nil {
			return nil, err
		}
		switch {
		case values[i] == nil:
			err = format.SetNull(&s.format, t, v, 0)
		case binary:
			err = format.ParseBinary(&s.format, t, mod, values[i], v, 0)
		default:
			if text, err = s.env.Encoding.Decode(values[i]); err != nil {
				break
			}
			if plain && (t.Category == 'N' || t.Category == 'S') { // these keep no reference to the text
				err = format.ParseText(&s.format, t, mod, unsafe.String(unsafe.SliceData(text), len(text)), v, 0)
			} else {
				err = format.ParseText(&s.format, t, mod, string(text), v, 0)
			}
		}
		if err != nil {
			return nil, s.badParameter(ctx, err, portal, i+1, text)
		}
	}
	return params, nil
}
