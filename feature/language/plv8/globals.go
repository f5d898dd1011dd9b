package plv8

import (
	"cmp"
	"errors"
	"strings"

	"github.com/dop251/goja"

	"datapunk/internal/pgerr"
	"datapunk/internal/textutil"
	"datapunk/types/format"
)

// method is a function that JavaScript can call.
type method = func(goja.FunctionCall) goja.Value

// levels are those of plv8.elog, numbered from firstLevel.
var levels = []string{"DEBUG5", "DEBUG4", "DEBUG3", "DEBUG2", "DEBUG1", "LOG", "", "INFO", "NOTICE", "WARNING", "ERROR"}

const firstLevel = 10

// object makes an object of a class with methods.
func (r *realm) object(class string, methods map[string]method) *goja.Object {
	o := r.vm.NewObject()
	r.check(o.SetSymbol(goja.SymToStringTag, class))
	for name, m := range methods {
		r.define(o, name, m)
	}
	return o
}

func (r *realm) defineGlobals() {
	for i, name := range levels {
		if name != "" {
			r.define(r.vm.GlobalObject(), name, firstLevel+i)
		}
	}
	plv8 := r.object("Object", map[string]method{
		"elog": r.elog, "execute": r.execute, "prepare": r.prepare, "subtransaction": r.subtransaction,
		"return_next": r.returnNext, "find_function": r.findFunction,
		"quote_literal": r.quote(format.QuoteLiteral), "quote_ident": r.quote(r.style.Quoting().Ident), "quote_nullable": r.quoteNullable,
		"commit":   r.endTransaction(false),
		"rollback": r.endTransaction(true),
	})
	for _, name := range []string{"get_window_object", "memory_usage", "run_script"} {
		r.define(plv8, name, r.action(func() error { return pgerr.Unsupported("plv8.%s", name) }))
	}
	r.define(plv8, "version", version)
	r.define(r.vm.GlobalObject(), "plv8", plv8)
}

// action makes a method without arguments and result.
func (r *realm) action(act func() error) method {
	return func(goja.FunctionCall) goja.Value {
		r.check(act())
		return goja.Undefined()
	}
}

func (r *realm) quote(quoted func(string) string) method {
	return func(call goja.FunctionCall) goja.Value { return r.vm.ToValue(quoted(call.Argument(0).String())) }
}

func (r *realm) quoteNullable(call goja.FunctionCall) goja.Value {
	if isNull(call.Argument(0)) {
		return r.vm.ToValue("NULL")
	}
	return r.quote(format.QuoteLiteral)(call)
}

func (r *realm) notify(severity, message string) {
	code := pgerr.SuccessfulCompletion
	if severity == "WARNING" {
		code = pgerr.Warning
	}
	r.sql.Notice(&pgerr.Error{Severity: severity, Code: code, Message: message})
}

func (r *realm) elog(call goja.FunctionCall) goja.Value {
	level := call.Argument(0).ToInteger() - firstLevel
	if level < 0 || level >= int64(len(levels)) || levels[level] == "" {
		r.check(pgerr.New(pgerr.InvalidParameterValue, "invalid error level"))
	}
	message := textutil.Join(call.Arguments[1:], " ", messageText)
	if levels[level] == "ERROR" {
		r.check(pgerr.New(pgerr.InternalError, message))
	}
	r.notify(strings.TrimRight(levels[level], "12345"), message)
	return goja.Undefined()
}

func (r *realm) returnNext(call goja.FunctionCall) goja.Value {
	if r.call == nil || !r.call.Func.ReturnsSet {
		r.check(pgerr.New(pgerr.FeatureNotSupported, "return_next called in context that cannot accept a set"))
	}
	r.check(r.emit(call.Argument(0)))
	return goja.Undefined()
}

func (r *realm) findFunction(call goja.FunctionCall) goja.Value {
	name := messageText(call.Argument(0))
	f, err := r.lookup(name)
	if pgerr.Is(err, pgerr.InsufficientPrivilege) {
		r.notify("WARNING", "failed to find or no permission for js function "+name)
		return goja.Undefined()
	}
	r.check(err)
	return r.load(f)
}

func (r *realm) subtransaction(call goja.FunctionCall) (result goja.Value) {
	var thrown error
	err := r.sql.Within(func() error {
		if thrown = r.protect(func() { result = r.invoke(call.Argument(0), goja.Undefined()) }); thrown != nil {
			return errors.New("JavaScript exception")
		}
		return nil
	})
	r.check(cmp.Or(thrown, err))
	return result
}

// endTransaction makes plv8.commit or plv8.rollback. A failed commit cannot be caught, since it leaves no transaction to go on in.
func (r *realm) endTransaction(rollback bool) method {
	return r.action(func() error {
		err := r.sql.End(rollback, false)
		if err != nil && !pgerr.Is(err, pgerr.InvalidTransactionTermination) {
			r.vm.Interrupt(err)
		}
		return err
	})
}
