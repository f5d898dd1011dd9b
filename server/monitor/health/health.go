// Package health reports whether a node works: the rows of datapunk.health that describe the node itself, the HTTP probes (/livez,
// /readyz and Patroni's), and the load for datapunk_scaling. It only reads the state of the other parts, apart from probing the disk.
package health

import (
	"context"
	"crypto/tls"
	"sync/atomic"

	"datapunk/internal/clock"
	"datapunk/kv"
	"datapunk/kv/txn"
	"datapunk/server/backup"
	"datapunk/server/cluster/member"
	"datapunk/server/cluster/raftgroup"
	"datapunk/server/cluster/standby"
	"datapunk/server/extension/extscript"
	"datapunk/server/maintenance"
	"datapunk/server/maintenance/scrub"
	"datapunk/server/maintenance/tablespace"
	"datapunk/server/node/identity"
	"datapunk/server/settings/clusterconf"
	"datapunk/server/settings/guc"
	"datapunk/server/web/acmecert"
)

// AskTime is a follower's request for the leader's clock.
const AskTime = "report its time"

// Store has the parts of an open store that the checks and probes examine.
type Store struct {
	Data          string // the data directory
	DB            *txn.DB
	Routed        kv.DB
	Engine        Engine
	Clock         clock.Clock
	Wall          clock.Clock // by which certificates expire
	Configuration *guc.Configuration
	Certificate   *tls.Certificate // nil without TLS
	Member        func() *member.Member
	Groups        *raftgroup.Manager
	Standby       *standby.Replay // may be nil
	Shared        clusterconf.Store
	Fence         *identity.Fence
	Maintenance   *maintenance.Node
	Scrubber      *scrub.Scrubber
	Tablespaces   *tablespace.Mover
	Migrator      *extscript.Migrator
	Damage        func() []kv.CorruptionError
	ArchiveStatus func(context.Context) backup.Status
	Public        func() Public
}

// Engine reports whether the node is the leader. *session.Engine implements it.
type Engine interface {
	Follows() bool
	VerifyLeadership(context.Context) error
}

// Public is the state of the public listener.
type Public struct {
	Listening    bool
	Site         string // datapunk.public_site, unless SiteError refuses it
	SiteError    error
	Domains      []string
	Certificates *acmecert.Manager
}

// Probes answers the HTTP probes of load balancers and orchestrators, also while no store is open.
type Probes struct {
	Living context.Context // ends when the node stops
	Clock  clock.Clock
	Disk   *DiskProbe
	Member func() *member.Member
	// Starting returns an error until the directory is open.
	Starting func() error
	// Store returns nil while none is open.
	Store func() *Store

	diskChecked atomic.Pointer[diskCheck]
}
