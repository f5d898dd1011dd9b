package plv8

import (
	"github.com/dop251/goja"
	jsparser "github.com/dop251/goja/parser"

	"datapunk/executor/procedure"
	"datapunk/ext"
	"datapunk/ext/language"
	"datapunk/internal/pgerr"
	"datapunk/types"
	"datapunk/types/format"
)

const maxCallDepth = 10_000

// realm is the JavaScript runtime of one role in one session.
type realm struct {
	vm       *goja.Runtime
	session  ext.Session
	sql      procedure.Session
	style    *format.Context
	counters *counters
	builtins map[string]goja.Value // as they were before users' code could replace them
	routines map[types.OID]*routine
	call     *language.Call // the innermost, or nil in a trigger
	depth    int
	scalars  int // converted from SQL
}

// realms are those of a session, by role.
type realms map[types.OID]*realm

func (all realms) Close() { clear(all) }

func realmsOf(s ext.Session) realms {
	return s.State(extension, func() ext.SessionState { return realms{} }).(realms)
}

// realmOf returns the realm of the current role, which it creates and initializes on first use.
func realmOf(sql procedure.Session) (*realm, error) {
	s, err := ext.SessionOf(sql.Env())
	if err != nil {
		return nil, err
	}
	all, role := realmsOf(s), s.User().OID
	if r := all[role]; r != nil {
		return r, nil
	}
	r := &realm{vm: goja.New(), session: s, sql: sql, style: s.Env().Format, builtins: map[string]goja.Value{}, routines: map[types.OID]*routine{}}
	if r.counters, err = countersOf(s); err != nil {
		return nil, err
	}
	r.vm.SetFieldNameMapper(opaqueGoValues{})
	r.vm.SetMaxCallStackSize(maxCallDepth)
	r.vm.SetParserOptions(jsparser.WithDisableSourceMaps, onSource[jsparser.Option](r.checkSource)) // source maps would be read from files
	all[role] = r
	if err := r.enter(nil, r.initialize); err != nil {
		delete(all, role)
		return nil, err
	}
	return r, nil
}

func (r *realm) initialize() error {
	for _, name := range []string{"Error", "RangeError", "Date", "Uint8Array", "Int16Array", "Int32Array", "BigInt64Array", "Float32Array", "Float64Array"} {
		r.builtins[name] = r.vm.Get(name)
	}
	for method, owner := range map[string]string{"parse": "JSON", "stringify": "JSON", "isView": "ArrayBuffer"} {
		r.builtins[method] = r.vm.Get(owner).ToObject(r.vm).Get(method)
	}
	r.guardBuiltins()
	r.defineGlobals()
	name := r.session.Setting(startProc)
	if name == "" {
		return nil
	}
	if f, err := r.lookup(name); err != nil {
		r.notify("WARNING", "failed to find js function "+pgerr.Of(err).Message)
	} else {
		r.invoke(r.load(f), r.vm.GlobalObject())
	}
	return nil
}

// enter runs work for a call from SQL, and turns exceptions into SQL errors.
func (r *realm) enter(call *language.Call, work func() error) (err error) {
	if r.depth == 0 {
		defer r.watch()()
	}
	outer, sound := r.call, false
	r.call = call
	r.depth++
	defer func() {
		r.call = outer
		if r.depth--; !sound { // its globals may hold the memory, or a panic has left it inconsistent
			delete(realmsOf(r.session), r.session.User().OID)
		}
	}()
	if thrown := r.protect(func() { r.countCall(); err = work() }); thrown != nil {
		err = r.sqlError(thrown)
	}
	if sound = !pgerr.Is(err, pgerr.OutOfMemory); err != nil {
		r.counters.failures.Add(1)
	}
	return err
}

// protect returns what work throws, interrupts included.
func (r *realm) protect(work func()) error {
	run, _ := goja.AssertFunction(r.vm.ToValue(func(goja.FunctionCall) goja.Value {
		work()
		return goja.Undefined()
	}))
	_, err := run(goja.Undefined())
	return err
}

// invoke calls a JavaScript function, and passes its exception on.
func (r *realm) invoke(f, this goja.Value, args ...goja.Value) goja.Value {
	call, ok := goja.AssertFunction(f)
	if !ok {
		panic(r.vm.NewTypeError("not a function"))
	}
	result, err := call(this, args...)
	r.check(err)
	return result
}

// construct calls a built-in constructor.
func (r *realm) construct(class string, arg any) *goja.Object {
	o, err := r.vm.New(r.builtins[class], r.vm.ToValue(arg))
	r.check(err)
	return o
}

// define sets an own property, whatever setters the prototypes have.
func (r *realm) define(o *goja.Object, name string, x any) {
	r.check(o.DefineDataProperty(name, r.vm.ToValue(x), goja.FLAG_TRUE, goja.FLAG_TRUE, goja.FLAG_TRUE))
}
