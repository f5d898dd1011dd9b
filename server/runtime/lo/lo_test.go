package lo

import (
	"testing"

	"datapunk/internal/pgerr"
	"datapunk/internal/testsize"
	"datapunk/sql/stmtenv/envtest"
)

func TestDescriptorsFollowSavepoints(t *testing.T) {
	testsize.Slow(t)
	s := envtest.New(t)
	l := New(s.Env)
	oid, err := l.Create(500)
	s.Must(err)
	s.Savepoints = 1
	writer, err := l.Open(oid, openWrite)
	s.Must(err)
	s.Must(l.Write(writer, []byte("old")))
	l.Release(0)
	reader, err := l.Open(oid, openRead)
	s.Must(err)
	s.Must(l.Write(writer, []byte("new")))
	data, err := l.Read(reader, 10)
	s.Equal("old <nil>", string(data), err)
	l.RollbackTo(0)
	s.Fails(l.Close(reader), pgerr.UndefinedObject)
	s.Must(l.Close(writer))
}
