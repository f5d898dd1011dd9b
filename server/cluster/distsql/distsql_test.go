package distsql

import (
	"bytes"
	"context"
	"strconv"
	"testing"

	"datapunk/internal/pgerr"
	"datapunk/internal/testsize"
	"datapunk/sql/stmtenv/envtest"
	"datapunk/types/datetime"
)

func TestWorkerErrorReachesLeader(t *testing.T) {
	testsize.Slow(t)
	s := envtest.New(t)
	n := &Node{RunWorker: func(context.Context, string, map[string]string, datetime.Timestamp, func(context.Context, Worker) error) error {
		return pgerr.New(pgerr.DivisionByZero, "division by zero")
	}}
	var wire bytes.Buffer
	n.Serve(t.Context(), []byte(`{"Database":"postgres"}`), &wire)
	truncated := new(response).readAll(bytes.NewReader(wire.Bytes()[:wire.Len()-1]))
	err := new(response).readAll(&wire)
	s.Fails(err, pgerr.DivisionByZero)
	s.Equal("true unexpected EOF", MayPassLocally(err), truncated)
}

func TestCacheIsBoundedAndExpires(t *testing.T) {
	testsize.Slow(t)
	s := envtest.New(t)
	c := cacheOf[int](s.CatalogChanges.Snapshot())
	c.put("a", cacheEntry[int]{1, 0})
	c.put("b", cacheEntry[int]{2, 0})
	s.Equal("1 0 0", c.take("a", 1).value, c.take("a", 1).value, c.take("b", cacheTTL+1).value)
	for i := range 2 * maxCached {
		c.put(strconv.Itoa(i), cacheEntry[int]{})
	}
	s.Equal("true", len(c.by) == maxCached)
}
