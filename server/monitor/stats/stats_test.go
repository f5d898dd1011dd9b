package stats

import (
	"testing"

	"datapunk/catalog/desc"
	"datapunk/internal/testsize"
	"datapunk/sql/stmtenv/envtest"
)

func TestActivity(t *testing.T) {
	testsize.Slow(t)
	s := envtest.New(t)
	b := &Backend{PID: 7, Role: desc.Superuser}
	backends := func() []*Backend { return []*Backend{b} }
	r := NewReader(&Env{Env: s.Env, Backends: backends, ClusterBackends: backends, ClusterLocks: s.DB.Locks, Peers: func() []Peer { return nil }}, &Node{DB: s.DB})
	b.ReportActive(10, "active", "BEGIN", "app", false)
	b.ReportIdle(13, "app", 'T', false)
	s.Equal("[app idle in transaction BEGIN Client ClientRead]", r.Activity(nil)[0][3:8])
	b.ReportActive(20, "active", "COMMIT", "app", true)
	s.Equal("3 7", b.Times(20).Active, b.Times(20).Waiting)
	s.User = envtest.Guest
	s.Equal("[app <nil> <insufficient privilege>]", r.Activity(nil)[0][3:6])
}
