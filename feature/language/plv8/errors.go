package plv8

import (
	"context"
	"strconv"
	"strings"

	"github.com/dop251/goja"

	"datapunk/internal/pgerr"
	"datapunk/types"
)

// errorFields returns the fields of an SQL error by the names of an exception's properties.
func errorFields(e *pgerr.Error) map[string]*string {
	return map[string]*string{"detail": &e.Detail, "hint": &e.Hint, "context": &e.Where, "schema_name": &e.Schema, "table_name": &e.Table,
		"column_name": &e.Column, "datatype_name": &e.DataType, "constraint_name": &e.Constraint}
}

// check throws an error, unless it is nil. The end of the statement or session cannot be caught.
func (r *realm) check(err error) {
	switch err.(type) {
	case nil:
		return
	case *goja.Exception, *goja.InterruptedError, *goja.StackOverflowError:
		panic(err)
	}
	e := r.sql.Error(err)
	thrown := r.construct("Error", e.Message)
	r.define(thrown, "sqlerrcode", string(e.Code))
	for name, field := range errorFields(e) {
		if *field != "" {
			r.define(thrown, name, *field)
		}
	}
	if r.session.Context().Err() != nil || e.Severity == "FATAL" {
		r.vm.Interrupt(e)
	}
	panic(thrown)
}

// sqlError converts what JavaScript has thrown.
func (r *realm) sqlError(err error) error {
	if ctx := r.session.Context(); ctx.Err() != nil {
		return context.Cause(ctx)
	}
	switch thrown := err.(type) {
	case *goja.InterruptedError:
		return thrown.Unwrap()
	case *goja.StackOverflowError:
		return pgerr.TooDeep()
	case *goja.Exception:
		e := pgerr.New(pgerr.InternalError, "JavaScript exception")
		// A value whose toString throws keeps that message.
		if interrupted, ok := r.protect(func() { describe(e, thrown.Value()) }).(*goja.InterruptedError); ok {
			return interrupted.Unwrap()
		}
		for _, frame := range thrown.Stack() {
			if oid, err := strconv.Atoi(frame.SrcName()); err == nil && r.routines[types.OID(oid)] != nil {
				return located(e, r.routines[types.OID(oid)].definition, frame.Position().Line)
			}
		}
		return e
	}
	return err
}

// describe copies the message and the properties of an exception.
func describe(e *pgerr.Error, thrown goja.Value) {
	e.Message = strings.TrimPrefix(messageText(thrown), "Error: ")
	o, ok := thrown.(*goja.Object)
	if !ok {
		return
	}
	fields := errorFields(e)
	if o.ClassName() != "Error" {
		fields["message"] = &e.Message
	}
	for name, field := range fields {
		if x := o.Get(name); !isNull(x) {
			*field = messageText(x)
		}
	}
	for _, name := range []string{"sqlerrcode", "code"} {
		if x := o.Get(name); !isNull(x) {
			if code := x.String(); len(code) == 5 && strings.Trim(code, "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZ") == "" {
				e.Code = pgerr.Code(code)
			}
		}
	}
}

// messageText returns a value as text without zero bytes, which would end a field of the wire protocol.
func messageText(x goja.Value) string { return strings.ReplaceAll(x.String(), "\x00", `\0`) }
