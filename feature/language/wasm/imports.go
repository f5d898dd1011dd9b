package wasm

import (
	"context"

	"github.com/tetratelabs/wazero"
	"github.com/tetratelabs/wazero/api"

	"datapunk/internal/pgerr"
)

// instantiateImports adds the module "datapunk". Each function takes the address and length of a buffer, and returns an i32.
func instantiateImports(ctx context.Context, r wazero.Runtime) error {
	const i32 = api.ValueTypeI32
	b := r.NewHostModuleBuilder("datapunk")
	for name, f := range map[string]hostFunction{
		"input": readInput, "emit": emit, "fail": fail, "notice": notice, "read_file": request(readFile), "http": request(callHTTP),
	} {
		b.NewFunctionBuilder().WithGoFunction(f, []api.ValueType{i32, i32}, []api.ValueType{i32}).Export(name)
	}
	_, err := b.Instantiate(ctx)
	return err
}

// hostFunction implements an import. Its error aborts the call.
type hostFunction func(in *instance, buffer []byte) (int, error)

// Call implements api.GoFunction.
func (f hostFunction) Call(ctx context.Context, stack []uint64) {
	in, result := ctx.Value(instanceKey{}).(*instance), 0
	start, length := uint64(api.DecodeU32(stack[0])), uint64(api.DecodeU32(stack[1]))
	if ctx.Err() != nil {
		in.call.aborted = ctx.Err()
	} else if start+length > uint64(len(in.memory)) {
		in.call.aborted = in.misuse("passed a buffer outside its memory")
	} else {
		result, in.call.aborted = f(in, in.memory[start:start+length])
	}
	if in.call.aborted != nil {
		panic(in.call.aborted) // wazero unwinds the guest
	}
	stack[0] = uint64(result)
}

func (in *instance) misuse(what string) error {
	return pgerr.Newf(pgerr.ExternalRoutineInvocationException, "plugin %q %s", in.plugin.name, what)
}

func readInput(in *instance, buffer []byte) (int, error) {
	copy(buffer, in.call.input)
	return len(in.call.input), nil
}

func emit(in *instance, json []byte) (int, error) {
	if in.call.emit == nil {
		return 0, in.misuse("emitted a result where none is expected")
	}
	return 0, in.call.emit(json)
}

func fail(_ *instance, message []byte) (int, error) {
	return 0, pgerr.New(pgerr.RaiseException, printable(message))
}

func notice(in *instance, message []byte) (int, error) {
	in.call.session.Notice(&pgerr.Error{Severity: "NOTICE", Code: pgerr.SuccessfulCompletion, Message: printable(message)})
	return 0, nil
}

// request makes an import that replaces the input by a response and returns 0, or by an error message and returns 1.
// A missing privilege aborts the call.
func request(serve func(*instance, []byte) ([]byte, error)) hostFunction {
	return func(in *instance, buffer []byte) (_ int, err error) {
		if in.call.input, err = serve(in, buffer); err == nil || pgerr.Is(err, pgerr.InsufficientPrivilege) {
			return 0, err
		}
		in.call.input = []byte(pgerr.Of(err).Message)
		return 1, nil
	}
}
