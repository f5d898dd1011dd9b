package api

import (
	"io"

	"datapunk/ext"
	"datapunk/ext/engine"
	"datapunk/internal/budget"
	"datapunk/internal/pgerr"
)

// nodeMemory is the API's part of the memory for statements.
type nodeMemory struct {
	statements *budget.Account
	buffers    *budget.Account // at most half of statements, so that slow clients cannot starve SQL
}

func newNodeMemory(h ext.Host) *nodeMemory {
	statements := engine.HostOf(h).Memory()
	return &nodeMemory{statements, statements.Child()}
}

// Memory is an account in the node's memory budget. Close releases all that it holds.
type Memory struct{ *budget.Account }

// Buffers opens an account for data that is held for as long as a client takes to send or receive it.
func Buffers(h ext.Host) Memory {
	m := gatewayOf(h).memory
	m.buffers.SetLimit(m.statements.Limit() / 2) // datapunk.memory can change
	return Memory{m.buffers.Child()}
}

// WorkMemory opens an account for the copies that parsing a request makes. It should be closed before the response is written.
func WorkMemory(h ext.Host) Memory { return Memory{gatewayOf(h).memory.statements.Child()} }

// Charge counts n bytes, or fails with SQLSTATE 53200.
func (m Memory) Charge(n int) error {
	if m.Reserve(int64(n)) != nil {
		return pgerr.New(pgerr.OutOfMemory, "out of memory").WithDetail("The requests and responses of the data API exceed their share of datapunk.memory.")
	}
	return nil
}

// Grow returns b with room for n more bytes, and charges the added capacity.
func (m Memory) Grow(b []byte, n int) ([]byte, error) {
	if cap(b)-len(b) >= n {
		return b, nil
	}
	size := len(b) + n + max(512, min(len(b), 256<<10), len(b)/4)
	if err := m.Charge(size - cap(b)); err != nil {
		return b, err
	}
	return append(make([]byte, 0, size), b...), nil
}

// ReadAll is io.ReadAll. It charges bytes as they arrive, since a declared length costs a client nothing.
func (m Memory) ReadAll(r io.Reader) (data []byte, err error) {
	for {
		if data, err = m.Grow(data, 1); err != nil {
			return nil, err
		}
		n, err := r.Read(data[len(data):cap(data)])
		if data = data[:len(data)+n]; err == io.EOF {
			return data, nil
		} else if err != nil {
			return nil, err
		}
	}
}
