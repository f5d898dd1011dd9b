package exthost

import (
	"cmp"
	"context"
	"net"

	"datapunk/ext"
	"datapunk/kv"
	"datapunk/server/pgwire/client"
	"datapunk/types"
	"datapunk/types/format"
	"datapunk/types/vector"
)

// Session is the part of a SQL session that an ext.Conn drives, in the way a protocol connection does.
type Session interface {
	Attach(client.Results)
	Simple(ctx context.Context, sql string) error
	Parse(ctx context.Context, name, sql string, params []types.OID) error
	Bind(ctx context.Context, portal, statement string, formats []int16, values [][]byte) error
	Execute(ctx context.Context, portal string, limit int64) (suspended bool, err error)
	Sync(ctx context.Context) error
	Do(context.Context, func(ext.Session) error) error
	BeginReadOnly(context.Context) error
	CommitReadOnly(context.Context) error
	Recycle() bool
	SetAuthenticator(name string)
	Format() *format.Context
	Status() byte
	Ended() error
	PID() int32
	Txn() (kv.Txn, error)
	WrapStore(func(kv.Session) kv.Session)
	SetLocal(name, value string) error
	Current(name string) string
	SetAddress(remote, local net.Addr)
	OnTerminate(func())
	Close()
}

// Connect implements ext.Host.
func (h *Host) Connect(login ext.Login) (ext.Conn, error) {
	s, err := h.options.Open(login)
	if err != nil {
		return nil, err
	}
	return conn{s}, nil
}

// ConnectClient implements ext.Host.
func (h *Host) ConnectClient(database string, role ext.Name, application string) (ext.ClientConn, error) {
	s, err := h.options.OpenClient(database, role, application)
	if err != nil {
		return nil, err
	}
	return conn{s}, nil
}

// conn implements ext.ClientConn and jobs.Transactional.
type conn struct{ Session }

func (c conn) InTransaction() bool { return c.Status() != 'I' }

func (c conn) Exec(ctx context.Context, sql string, args ...any) (string, error) {
	results := &client.Local{}
	err := c.run(ctx, results, sql, args, len(args) == 0)
	return results.Tag, err
}

func (c conn) Query(ctx context.Context, sql string, each func(ext.Row) error, args ...any) error {
	return c.run(ctx, c.rowsTo(each), sql, args, len(args) == 0)
}

func (c conn) QueryOne(ctx context.Context, sql string, each func(ext.Row) error, args ...any) error {
	return c.run(ctx, c.rowsTo(each), sql, args, false)
}

func (c conn) rowsTo(each func(ext.Row) error) client.Results {
	return &client.Local{OnBatch: func(b *vector.Batch) error {
		for k := range b.Rows() {
			if err := each(ext.RowOf(c.Format(), b.Cols, b.Row(k))); err != nil {
				return err
			}
		}
		return nil
	}}
}

func (c conn) Do(ctx context.Context, fn func(ext.Session) error) error {
	if err := cmp.Or(c.Ended(), context.Cause(ctx)); err != nil {
		return err
	}
	c.Attach(&client.Local{})
	defer c.Status()
	return c.Session.Do(ctx, fn)
}

func (c conn) run(ctx context.Context, results client.Results, sql string, args []any, simple bool) error {
	if err := cmp.Or(c.Ended(), context.Cause(ctx)); err != nil {
		return err
	}
	c.Attach(results)
	defer c.Status() // publishes the idle state
	if simple {
		return c.Simple(ctx, sql)
	}
	values := make([][]byte, len(args))
	for i, arg := range args {
		if text, _, ok := ext.TextOf(arg); ok {
			values[i] = append([]byte{}, text...)
		}
	}
	if err := c.Parse(ctx, "", sql, nil); err != nil {
		return err
	}
	if err := c.Bind(ctx, "", "", nil, values); err != nil {
		return err
	}
	if _, err := c.Execute(ctx, "", 0); err != nil {
		return err
	}
	return c.Sync(ctx)
}
