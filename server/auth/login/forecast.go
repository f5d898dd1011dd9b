package login

import (
	"strings"
	"time"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/store"
	"datapunk/internal/setting"
	"datapunk/kv/shard/placement"
	"datapunk/server/pgwire/client"
)

// Forecast answers questions about a session before it is opened, so that it can be routed to a node.
type Forecast struct {
	Catalog       *store.Store
	Configuration setting.Source
	Placement     *placement.Map
}

// OnlyReads reports whether a session would be read-only by default, and the staleness that it would accept. A negative
// staleness means no limit.
func (e Forecast) OnlyReads(user, database string, options map[string]string) (reads bool, staleness time.Duration) {
	would, err := e.StartupSettings(user, database, options)
	if _, replicates := options[client.Replication]; err != nil || replicates {
		return false, 0
	}
	return setting.DefaultTransactionReadOnly.In(would), time.Duration(setting.MaxStaleness.In(would)) * time.Millisecond
}

// Unlimited reports whether a role and a database exist, and no CONNECTION LIMIT applies to the role's sessions there.
func (e Forecast) Unlimited(user, database string) bool {
	shared, err := e.Catalog.Latest(0)
	if err != nil {
		return false
	}
	role, _ := shared.Find(desc.Lookup{Class: desc.ClassRole, Name: user}).(*desc.Role)
	db := catalog.DatabaseNamed(shared, database)
	return role != nil && db != nil && unlimited(role, db)
}

// StartupSettings returns the settings that a session would begin with.
func (e Forecast) StartupSettings(user, database string, options map[string]string) (setting.Source, error) {
	shared, err := e.Catalog.Latest(0)
	if err != nil {
		return nil, err
	}
	var lists [][]string // later lists take precedence
	role, _ := shared.Find(desc.Lookup{Class: desc.ClassRole, Name: user}).(*desc.Role)
	if db := catalog.DatabaseNamed(shared, database); role != nil && db != nil {
		lists = configsOf(shared, role, db)
	}
	for name, value := range options {
		lists = append(lists, []string{name + "=" + value})
	}
	return layered{e.Configuration, lists}, nil
}

// layered is a setting.Source of the node's settings, overridden by lists of name=value. Later lists take precedence.
type layered struct {
	below setting.Source
	lists [][]string
}

func (l layered) Setting(wanted string) string {
	found := l.below.Setting(wanted)
	for _, list := range l.lists {
		for _, c := range list {
			if name, text, _ := strings.Cut(c, "="); strings.EqualFold(name, wanted) {
				found, _ = setting.Find(wanted).Normalize(text) // the session refuses a wrong one
			}
		}
	}
	return found
}

// CoordinatesLocally reports whether a session that is about to be opened writes from this node, instead of being proxied.
func (e Forecast) CoordinatesLocally(user, database string, options map[string]string) bool {
	if _, replicates := options[client.Replication]; replicates || !e.SpansGroups(database) {
		return false
	}
	settings, err := e.StartupSettings(user, database, options)
	return err == nil && setting.Coordinator.In(settings) == "local"
}

// SpansGroups reports whether a database has placed storages.
func (e Forecast) SpansGroups(database string) bool {
	shared, err := e.Catalog.Latest(0)
	if err != nil || e.Placement.Empty() {
		return false
	}
	db := catalog.DatabaseNamed(shared, database)
	return db != nil && e.Placement.Has(uint32(db.OID))
}
