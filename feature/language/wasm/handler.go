package wasm

import (
	"bytes"
	"context"
	"encoding/json"
	"slices"

	"github.com/tetratelabs/wazero/api"

	"datapunk/executor/procedure"
	"datapunk/ext"
	"datapunk/ext/language"
	"datapunk/ext/language/value"
	"datapunk/internal/budget"
	"datapunk/internal/pgerr"
	"datapunk/sql/function"
	"datapunk/types"
	"datapunk/types/vector"
)

// handler implements LANGUAGE wasm.
type handler struct{}

func errTrigger() error { return pgerr.Unsupported("a trigger function in language wasm") }

func (handler) Fire(procedure.Session, *function.Func, *procedure.Trigger) ([]*vector.Vector, error) {
	return nil, errTrigger()
}

func (handler) Validate(caller procedure.Session, f *function.Func) error {
	if f.Return == types.Trigger {
		return errTrigger()
	}
	if storesPlugin(f.Source) {
		_, err := parsePlugin(f.Name, f.Source)
		return err
	}
	s, err := ext.SessionOf(caller.Env())
	if err != nil {
		return err
	}
	name, _ := target(f.Source, f.Name)
	if _, err := lock(s, name); err != nil {
		return err
	}
	return withExport(s, f, func(*instance, api.Function) error { return nil })
}

func (handler) Call(caller procedure.Session, c *language.Call) error {
	switch {
	case c.Func.OID == 0:
		return pgerr.New(pgerr.FeatureNotSupported, `language "wasm" does not support inline code execution`)
	case storesPlugin(c.Func.Source):
		return pgerr.Newf(pgerr.WrongObjectType, "function %s stores a plugin and cannot be called", c.Func.Name)
	}
	s, err := ext.SessionOf(caller.Env())
	if err != nil {
		return err
	}
	return withExport(s, c.Func, func(in *instance, export api.Function) error {
		call := in.callNumeric
		if usesJSON(export.Definition()) {
			call = in.callJSON
		}
		in.engine.calls.Add(1)
		if err := call(s, export, c); err != nil {
			in.engine.failures.Add(1)
			return caller.Error(err).WithWhere("wasm function %s", c.Func.Name)
		}
		return nil
	})
}

func withExport(s ext.Session, f *function.Func, use func(*instance, api.Function) error) error {
	snapshot, err := s.Catalog()
	if err != nil {
		return err
	}
	name, _ := target(f.Source, f.Name)
	p, err := inventoryOf(snapshot).find(name)
	if err != nil {
		return err
	}
	return withInstance(s, p, func(in *instance) error {
		export, err := in.export(f)
		if err != nil {
			return err
		}
		return use(in, export)
	})
}

func usesJSON(d api.FunctionDefinition) bool { return len(d.ParamTypes())+len(d.ResultTypes()) == 0 }

// export finds the export behind a function, and checks its signature.
func (in *instance) export(f *function.Func) (api.Function, error) {
	_, name := target(f.Source, f.Name)
	export := in.exports[name]
	if export == nil {
		if export = in.module.ExportedFunction(name); export == nil {
			return nil, pgerr.Newf(pgerr.UndefinedFunction, "plugin %q does not export %q, which function %s needs", in.plugin.name, name, f.Name)
		}
		in.exports[name] = export
	}
	d := export.Definition()
	if usesJSON(d) || !f.ReturnsSet && slices.EqualFunc(f.Args, d.ParamTypes(), sameNumber) &&
		slices.EqualFunc([]*types.Type{f.Return}, d.ResultTypes(), sameNumber) {
		return export, nil
	}
	return nil, pgerr.Newf(pgerr.InvalidFunctionDefinition, "export %q of plugin %q does not match the signature of function %s", name, in.plugin.name, f.Name)
}

func sameNumber(t *types.Type, w api.ValueType) bool {
	return t.OID == types.OIDInt4 && w == api.ValueTypeI32 || t.OID == types.OIDInt8 && w == api.ValueTypeI64 ||
		t.OID == types.OIDFloat4 && w == api.ValueTypeF32 || t.OID == types.OIDFloat8 && w == api.ValueTypeF64
}

// callNumeric passes numbers as WebAssembly's own parameters and result.
func (in *instance) callNumeric(s ext.Session, export api.Function, c *language.Call) error {
	stack := make([]uint64, len(c.Args)+1)
	for k, v := range c.Args {
		if v.Null(c.Row) {
			return nil
		}
		switch i := v.Index(c.Row); c.Func.Args[k].OID {
		case types.OIDInt4:
			stack[k] = api.EncodeI32(vector.Of[int32](v)[i])
		case types.OIDInt8:
			stack[k] = api.EncodeI64(vector.Of[int64](v)[i])
		case types.OIDFloat4:
			stack[k] = api.EncodeF32(vector.Of[float32](v)[i])
		default:
			stack[k] = api.EncodeF64(vector.Of[float64](v)[i])
		}
	}
	if err := in.run(invocation{session: s}, func(ctx context.Context) error { return export.CallWithStack(ctx, stack) }); err != nil {
		return err
	}
	out := vector.New(c.Func.Return, 1)
	switch out.Type.OID {
	case types.OIDInt4:
		vector.Of[int32](out)[0] = api.DecodeI32(stack[0])
	case types.OIDInt8:
		vector.Of[int64](out)[0] = int64(stack[0])
	case types.OIDFloat4:
		vector.Of[float32](out)[0] = api.DecodeF32(stack[0])
	default:
		vector.Of[float64](out)[0] = api.DecodeF64(stack[0])
	}
	return c.Emit([]*vector.Vector{out})
}

// callJSON passes arguments and results through the imports.
func (in *instance) callJSON(s ext.Session, export api.Function, c *language.Call) (err error) {
	style, args := s.Env().Format, make([]any, len(c.Args))
	for k, v := range c.Args {
		if args[k], err = value.Export(style, encoder{style}, v, c.Row); err != nil {
			return err
		}
	}
	input, err := json.Marshal(args)
	if err != nil {
		return invalid("an argument cannot be passed as JSON: %v", err)
	}
	call := invocation{session: s, input: input, emit: func(text []byte) error { return in.emitResult(c, bytes.TrimSpace(text)) }}
	return in.run(call, func(ctx context.Context) error { return export.CallWithStack(ctx, nil) })
}

func (in *instance) emitResult(c *language.Call, text json.RawMessage) error {
	const workPerByte = 16 // an estimate of the decoder's memory
	if err := budget.Check(workPerByte * int64(len(text))); err != nil {
		return err
	}
	if !json.Valid(text) {
		return in.misuse("emitted invalid JSON")
	}
	if !c.Func.ReturnsSet {
		if in.call.emit = nil; c.Func.Return == types.VoidType || (decoder{}).IsNull(text) {
			return nil
		}
	}
	row, err := value.ImportRow(in.call.session.Env().Format, decoder{}, text, c.Columns, c.Composite)
	if err != nil {
		return err
	}
	return c.Emit(row)
}
