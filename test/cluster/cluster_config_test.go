package cluster

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"datapunk/internal/simulation"
	"datapunk/internal/testsize"
	"datapunk/server/nodetest"
	"datapunk/server/servertest"
)

func TestClusterSharesAlterSystem(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	simulation.Run(t, testClusterSharesAlterSystem)
}

func testClusterSharesAlterSystem(t *testing.T) {
	a := servertest.NewPeer(t, nil).Start()
	a.Writer().Do("ALTER SYSTEM SET TimeZone = 'Asia/Tokyo'", "ALTER SYSTEM SET cluster_name = 'first'", "SELECT pg_reload_conf()")
	b, c := a.AddMember(), a.AddMember()
	a.AwaitHealthy()
	const settings = "SELECT current_setting('TimeZone') = 'Asia/Tokyo', current_setting('lock_timeout'), current_setting('cluster_name')"
	b.Reader().Await(settings, "t|0|")
	c.Stop()
	a.Writer().Do("ALTER SYSTEM SET lock_timeout = '7s'", "ALTER SYSTEM SET max_replication_slots = 33")
	db := b.Lead()
	db.Await(settings, "t|7s|")
	db.Do("ALTER SYSTEM RESET TimeZone")
	a.Reader().Await("SELECT current_setting('TimeZone') = 'Asia/Tokyo'", "f")
	c.Start().Reader().Await(settings, "f|7s|")
	c.Stop()
	c.Start().Reader().Await("SHOW max_replication_slots", "33")
	c.Reader().Do("ALTER SYSTEM RESET ALL")
	db.Await("SHOW lock_timeout", "0")

	// As after an upgrade, only a follower has a value.
	a.Stop()
	nodetest.Must(t, os.Remove(filepath.Join(a.Options.Data, "cluster", "system-adopted")))
	nodetest.Must(t, os.WriteFile(filepath.Join(a.Options.Data, "postgresql.auto.conf"), []byte("work_mem = '9MB'\n"), 0o600))
	a.Start()
	db.Await("SHOW work_mem", "9MB")
}

func TestClusterSharesAccessRules(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	simulation.Run(t, testClusterSharesAccessRules)
}

func testClusterSharesAccessRules(t *testing.T) {
	reject := func(p *servertest.Peer, role string) {
		nodetest.Must(t, os.WriteFile(filepath.Join(p.Options.Data, "rejected"), []byte(role), 0o600))
		nodetest.Must(t, os.WriteFile(filepath.Join(p.Options.Data, "pg_hba.conf"), []byte("host all @rejected all reject\nhost all all all trust\n"), 0o600))
	}
	wantRejected := func(rejected string, peers ...*servertest.Peer) {
		t.Helper()
		for _, p := range peers {
			for _, role := range []string{"ann", "bob"} {
				conn, err := nodetest.Dial(t.Context(), p.URL()+"&user="+role)
				if err == nil {
					conn.Close(t.Context())
				}
				if (err != nil) != (role == rejected) {
					t.Errorf("%s at %s: %v", role, p.Options.Listen, err)
				}
			}
		}
	}
	a := servertest.NewPeer(t, nil).Start()
	a.Writer().Do("CREATE USER ann; CREATE USER bob")
	reject(a, "ann")
	nodetest.Must(t, a.Node.Reload())
	b, c := a.AddMember(), a.AddMember()
	wantRejected("ann", a, b, c)
	a.AwaitHealthy()
	b.Reader().Await("SELECT user_name FROM pg_hba_file_rules WHERE auth_method = 'reject'", "{ann}")

	reject(b, "bob")
	nodetest.Must(t, b.Node.Reload())
	wantRejected("bob", a, b, c)
	nodetest.Must(t, a.Node.Reload()) // its file has not changed
	c.Lead()
	a.Stop()
	wantRejected("bob", a.Start(), b, c)

	b.Stop()
	reject(b, "ann")
	wantRejected("ann", b.Start())
	time.Sleep(3 * time.Second)
	wantRejected("ann", a, c)

	const health = "SELECT count(*) FROM datapunk.health WHERE name = 'access rules' AND state = 'failing'"
	reject(b, "bob")
	nodetest.Must(t, b.Node.Reload())
	nodetest.Must(t, os.WriteFile(filepath.Join(a.Options.Data, "pg_ident.conf"), []byte("m alice ann\n"), 0o600))
	nodetest.Must(t, a.Node.Reload()) // its other file still rejects ann, and admits bob
	wantRejected("bob", a, b, c)
	a.Stop()
	wantRejected("bob", a.Start())
	a.Reader().Await(health, "1")
	reject(a, "bob")
	nodetest.Must(t, a.Node.Reload())
	a.Reader().Await(health, "0")
}
