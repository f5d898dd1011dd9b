package wasm

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/tetratelabs/wazero"
	"github.com/tetratelabs/wazero/api"
	"github.com/tetratelabs/wazero/experimental"

	"datapunk/ext"
	"datapunk/internal/budget"
	"datapunk/internal/pgerr"
	"datapunk/sql/function"
	"datapunk/types"
)

const (
	maxIdleInstances = 8    // of a session
	maxMessage       = 2000 // bytes of a plugin's text in an error or notice
)

// instance is a running plugin, which belongs to one role in one session.
type instance struct {
	engine  *engine
	plugin  *plugin
	role    types.OID
	code    *compiled
	module  api.Module
	exports map[string]api.Function
	memory  []byte
	call    invocation
}

// invocation is the state of the running call.
type invocation struct {
	ctx     context.Context
	session ext.Session
	input   []byte
	emit    func(json []byte) error // nil if the call has no JSON result
	stderr  []byte
	aborted error // by an import
	refused error // why the memory could not grow
}

type instanceKey struct{}

// pool has the idle instances of a session, the least recently used first.
type pool struct{ idle []*instance }

func (l *pool) Close() {
	for _, in := range l.idle {
		in.close()
	}
}

func (l *pool) take(p *plugin, role types.OID) *instance {
	at := slices.IndexFunc(l.idle, func(in *instance) bool { return in.plugin.name == p.name && in.role == role })
	if at < 0 {
		return nil
	}
	in := l.idle[at]
	if l.idle = slices.Delete(l.idle, at, at+1); in.plugin.manifest != p.manifest || in.module.IsClosed() {
		in.close()
		return nil
	}
	return in
}

func (l *pool) put(in *instance) {
	if l.idle = append(l.idle, in); len(l.idle) > maxIdleInstances {
		l.idle[0].close()
		l.idle = slices.Delete(l.idle, 0, 1)
	}
}

// withInstance lends an instance of the current role. One that fails is discarded, since its state may be inconsistent.
func withInstance(s ext.Session, p *plugin, use func(*instance) error) (err error) {
	l := s.State(extension, func() ext.SessionState { return &pool{} }).(*pool)
	in := l.take(p, s.User().OID)
	if in == nil {
		if in, err = instantiate(s, p); err != nil {
			return err
		}
	}
	if err := use(in); err != nil {
		in.close()
		return err
	}
	l.put(in)
	return nil
}

func instantiate(s ext.Session, p *plugin) (*instance, error) {
	e, err := engineOf(s)
	if err != nil {
		return nil, err
	}
	code, err := e.acquire(function.Pinned(s.Context()), p, s.Env().Aside)
	if err != nil {
		return nil, err
	}
	e.instances.Add(1)
	in := &instance{engine: e, plugin: p, role: s.User().OID, code: code, exports: map[string]api.Function{}}
	config := wazero.NewModuleConfig().WithName("").WithStartFunctions("_initialize").WithStderr(&in.call).
		WithRandSource(entropy{s.Env().Random}).WithSysWalltime().WithSysNanotime().WithNanosleep(in.call.sleep)
	err = in.run(invocation{session: s}, func(ctx context.Context) error {
		module, err := code.runtime.InstantiateModule(experimental.WithMemoryAllocator(ctx, in), code.module, config)
		if err == nil {
			in.module = module
		}
		return err
	})
	if err != nil {
		in.close()
		return nil, err
	}
	return in, nil
}

func (in *instance) close() {
	if in.module != nil {
		_ = in.module.Close(in.code.ctx) // it has no files that could fail to close
	}
	in.engine.memory.Add(-int64(cap(in.memory)))
	in.engine.instances.Add(-1)
	in.engine.release(in.code)
}

// run runs guest code under the time limit, and explains its failure.
func (in *instance) run(call invocation, guest func(context.Context) error) error {
	statement := function.Pinned(call.session.Context())
	// wazero ignores a context that ends with an error of its own, as those of statements and their children do.
	ctx, cancel := context.WithTimeout(context.WithValue(context.WithoutCancel(statement), instanceKey{}, in), in.plugin.Time)
	defer cancel()
	defer context.AfterFunc(statement, cancel)()
	call.ctx = ctx
	in.call = call
	err := guarded(func() error { return guest(ctx) })
	call, in.call = in.call, invocation{}
	switch {
	case statement.Err() != nil:
		return context.Cause(statement)
	case ctx.Err() != nil:
		return pgerr.Newf(pgerr.ConfigurationLimitExceeded, "plugin %q exceeded its time limit of %s", in.plugin.name, in.plugin.Time)
	case err == nil:
		return nil
	case call.aborted != nil:
		return call.aborted
	case call.refused != nil:
		return call.refused
	}
	reason, _, _ := strings.Cut(err.Error(), "\n")
	return pgerr.Newf(pgerr.ExternalRoutineException, "plugin %q failed: %s", in.plugin.name, printable(reason)).WithDetail("%s", printable(call.stderr))
}

// Allocate implements experimental.MemoryAllocator. A module has at most one memory.
func (in *instance) Allocate(_, _ uint64) experimental.LinearMemory { return in }

// Free implements experimental.LinearMemory. The memory is on Go's heap, where it counts against the node's limit.
func (in *instance) Free() {}

// Reallocate implements experimental.LinearMemory.
func (in *instance) Reallocate(size uint64) []byte {
	limit, have := in.plugin.Memory, int64(cap(in.memory))
	if int64(size) > limit {
		in.call.refused = pgerr.Newf(pgerr.OutOfMemory, "plugin %q exceeded its memory limit of %d kB", in.plugin.name, limit>>10)
		return nil
	}
	if int64(size) > have {
		capacity := min(max(int64(size), have+have/2), limit)
		taken, err := budget.NewClaim(capacity)
		if err != nil {
			in.call.refused = err
			return nil
		}
		defer taken.Release()
		in.memory = append(make([]byte, 0, capacity), in.memory...)
		in.engine.memory.Add(capacity - have)
	}
	in.memory = in.memory[:size]
	return in.memory
}

// Write keeps the beginning of the standard error, where language runtimes explain a crash.
func (c *invocation) Write(b []byte) (int, error) {
	c.stderr = append(c.stderr, b[:min(len(b), maxMessage-len(c.stderr))]...)
	return len(b), nil
}

func (c *invocation) sleep(nanoseconds int64) {
	select {
	case <-c.ctx.Done():
	case <-time.After(time.Duration(nanoseconds)):
	}
}

// printable makes a plugin's text fit for a message.
func printable[T string | []byte](text T) string {
	return strings.ReplaceAll(strings.ToValidUTF8(string(text[:min(len(text), maxMessage)]), "?"), "\x00", "?")
}

// entropy reads the operating system's random numbers.
type entropy struct{ source function.Random }

func (e entropy) Read(b []byte) (int, error) {
	e.source.Bytes(b)
	return len(b), nil
}
