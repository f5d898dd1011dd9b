package wasm

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"

	"github.com/tetratelabs/wazero"
	"github.com/tetratelabs/wazero/imports/wasi_snapshot_preview1"

	"datapunk/ext"
	"datapunk/internal/budget"
	"datapunk/internal/pgerr"
)

// engine is a node's cache of compiled modules, and its counters.
type engine struct {
	host      ext.Host
	compiling chan struct{} // a lock: one module is compiled at a time

	mu      sync.Mutex
	modules []*compiled // the least recently used first

	calls, failures, compilations, instances, memory, cached atomic.Int64
}

// compiled is a module in a runtime of its own, so that closing it frees everything.
type compiled struct {
	ctx    context.Context // never ends
	digest string
	size   int64
	users  int // instances, waiting sessions and the compiler; guarded by engine.mu

	ready   chan struct{} // closed when the following are set
	runtime wazero.Runtime
	module  wazero.CompiledModule
	err     error
}

func newEngine(h ext.Host) *engine { return &engine{host: h, compiling: make(chan struct{}, 1)} }

func engineOf(s ext.Session) (*engine, error) {
	state, err := s.Host().State(extension)
	e, _ := state.(*engine)
	return e, err
}

// acquire returns a plugin's compiled module, which the caller has to release. If ctx ends, a compilation that has begun goes on aside.
// wazero heeds a context only with several workers, whose panics would end the process.
func (e *engine) acquire(ctx context.Context, p *plugin, aside func(func())) (*compiled, error) {
	c := e.use(p)
	if c == nil {
		select {
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		case e.compiling <- struct{}{}:
			c = e.start(context.WithoutCancel(ctx), p, aside)
		}
	}
	select {
	case <-ctx.Done():
		e.release(c)
		return nil, context.Cause(ctx)
	case <-c.ready:
	}
	if c.err == nil {
		return c, nil
	}
	e.release(c)
	return nil, p.compileError(c.err)
}

func (p *plugin) compileError(err error) error {
	if pgerr.Is(err, pgerr.OutOfMemory) {
		return pgerr.Newf(pgerr.OutOfMemory, "out of memory while compiling plugin %q", p.name)
	}
	return pgerr.Newf(pgerr.InvalidBinaryRepresentation, "invalid module of plugin %q: %s", p.name,
		printable(err.Error()))
}

// use returns a module that is compiled or being compiled, or nil.
func (e *engine) use(p *plugin) *compiled {
	e.mu.Lock()
	defer e.mu.Unlock()
	at := slices.IndexFunc(e.modules, func(c *compiled) bool { return c.digest == p.Digest })
	if at < 0 {
		return nil
	}
	c := e.modules[at]
	c.users++
	e.modules = append(slices.Delete(e.modules, at, at+1), c)
	return c
}

// start compiles a module aside, unless another session has done so meanwhile. It takes over the lock e.compiling.
func (e *engine) start(ctx context.Context, p *plugin, aside func(func())) *compiled {
	if c := e.use(p); c != nil {
		<-e.compiling
		return c
	}
	c := &compiled{ctx: ctx, digest: p.Digest, size: max(p.Size, pageSize), users: 2, ready: make(chan struct{})}
	e.mu.Lock()
	e.cached.Add(c.size)
	e.modules = append(e.modules, c)
	e.mu.Unlock()
	aside(func() {
		c.err = guarded(func() error { return c.compile(p) })
		e.compilations.Add(1)
		e.release(c)
		<-e.compiling
		close(c.ready)
	})
	return c
}

// release ends a use, and evicts unused modules that have failed or exceed the cache's size.
func (e *engine) release(used *compiled) {
	megabytes, _ := strconv.ParseInt(e.host.Setting(cacheSize), 10, 64)
	e.mu.Lock()
	defer e.mu.Unlock()
	used.users--
	e.modules = slices.DeleteFunc(e.modules, func(c *compiled) bool {
		if c.users > 0 || c.err == nil && e.cached.Load() <= megabytes<<20 {
			return false
		}
		if e.cached.Add(-c.size); c.runtime != nil {
			_ = c.runtime.Close(c.ctx) // it has no files that could fail to close
		}
		return true
	})
}

func (c *compiled) compile(p *plugin) error {
	const workPerByte = 32 // an estimate of the compiler's memory
	if err := budget.Check(workPerByte * p.Size); err != nil {
		return err
	}
	module, err := p.unpack()
	if err != nil {
		return err
	}
	if module, err = hardenStored(module); err != nil {
		return err
	}
	ctx := c.ctx
	c.runtime = wazero.NewRuntimeWithConfig(ctx, wazero.NewRuntimeConfig().WithCloseOnContextDone(true))
	if c.module, err = c.runtime.CompileModule(ctx, module); err != nil {
		return err
	}
	if _, err := wasi_snapshot_preview1.Instantiate(ctx, c.runtime); err != nil {
		return err
	}
	return instantiateImports(ctx, c.runtime)
}

// guarded turns a panic of wazero into an error.
func guarded(work func() error) (err error) {
	defer func() {
		if x := recover(); x != nil {
			err = fmt.Errorf("%v", x)
		}
	}()
	return work()
}
