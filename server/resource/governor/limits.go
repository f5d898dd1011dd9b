package governor

import (
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/internal/pgerr"
)

// The settings of roles and databases. Package resource defines them.
const (
	ResourceGroup  = "datapunk.resource_group"
	CPUShare       = "datapunk.cpu_share"
	MaxMemory      = "datapunk.max_memory"
	MaxConcurrency = "datapunk.max_concurrency"
	MaxQueued      = "datapunk.max_queued"
	QueueTimeout   = "datapunk.queue_timeout"
	Runaway        = "datapunk.runaway"
	RunawayAction  = "datapunk.runaway_action"
	MaxQPS         = "datapunk.max_qps"
	MaxIngestBytes = "datapunk.max_ingest_bytes"
	MaxStorage     = "datapunk.max_storage"
)

// The settings of the node, and Priority, which is a session's.
const (
	LoadControl      = "datapunk.load_control_sessions"
	MaxActive        = "datapunk.max_active_statements"
	AdmissionTimeout = "datapunk.admission_timeout"
	BackgroundShare  = "datapunk.background_cpu_share"
	ResourceControl  = "datapunk.resource_control"
	Priority         = "datapunk.priority"
)

var quotaSettings = []string{ResourceGroup, CPUShare, MaxMemory, MaxConcurrency, MaxQueued, QueueTimeout, Runaway, RunawayAction, MaxQPS,
	MaxIngestBytes, MaxStorage}

// IsQuota reports whether a setting is read from roles and databases, so that a session's own value would have no effect.
func IsQuota(name string) bool { return slices.Contains(quotaSettings, strings.ToLower(name)) }

// Unbounded is a Limits.MaxQueued that is never reached.
const Unbounded = math.MaxInt32

// Limits are those of one pool. Zero is no limit, except in MaxQueued, QueueTimeout and MaxStorage.
type Limits struct {
	Group                     string // that a role or database is assigned to
	CPUShare                  int64  // percent
	MaxMemory                 int64
	MaxConcurrency, MaxQueued int64
	QueueTimeout, Runaway     time.Duration
	RunawayAction             string
	MaxQPS                    float64
	MaxIngestBytes            int64
	MaxStorage                int64 // negative for no limit
}

func (l *Limits) restricts() bool {
	return l.CPUShare > 0 || l.MaxMemory > 0 || l.MaxConcurrency > 0 || l.Runaway > 0 || l.MaxQPS > 0 || l.MaxIngestBytes > 0 || l.MaxStorage >= 0
}

// set assigns a normalized value.
func (l *Limits) set(name, value string) {
	n, _ := strconv.ParseInt(value, 10, 64)
	switch name {
	case ResourceGroup:
		l.Group = value
	case CPUShare:
		l.CPUShare = n
	case MaxMemory:
		l.MaxMemory = n << 10
	case MaxConcurrency:
		l.MaxConcurrency = n
	case MaxQueued:
		l.MaxQueued = n
	case QueueTimeout:
		l.QueueTimeout = time.Duration(n) * time.Millisecond
	case Runaway:
		l.Runaway = time.Duration(n) * time.Millisecond
	case RunawayAction:
		l.RunawayAction = value
	case MaxQPS:
		l.MaxQPS, _ = strconv.ParseFloat(value, 64)
	case MaxIngestBytes:
		l.MaxIngestBytes = n
	case MaxStorage:
		l.MaxStorage = n << 20
	}
}

// overlay returns l with the valid quota settings of a list of name=value.
func (g *Governor) overlay(l Limits, config []string) Limits {
	for _, entry := range config {
		if name, value, _ := strings.Cut(entry, "="); IsQuota(name) {
			if normal, err := g.Normalize(name, value); err == nil {
				l.set(strings.ToLower(name), normal)
			}
		}
	}
	return l
}

// defaults returns the limits of roles that have none of their own, and the part of them that is a default for every pool.
func (g *Governor) defaults(shared catalog.Snapshot) (roles, all Limits) {
	for _, name := range quotaSettings {
		roles.set(name, g.Setting(name))
	}
	roles = g.overlay(roles, shared.Role(desc.Superuser).AllConfig)
	return roles, Limits{MaxQueued: roles.MaxQueued, QueueTimeout: roles.QueueTimeout, RunawayAction: roles.RunawayAction, MaxStorage: -1}
}

// GroupPrefix and a group's name are the setting of a superuser that stores the group. Its value is Group.Config, joined by spaces.
const GroupPrefix = "datapunk_group."

// DescribeGroup names the group that a role's name=value stores, or returns "".
func DescribeGroup(entry string) string {
	rest, isGroup := strings.CutPrefix(entry, GroupPrefix)
	if !isGroup {
		return ""
	}
	name, _, _ := strings.Cut(rest, "=")
	return `resource group "` + name + `"`
}

// CheckHoldsNoGroup fails if a group would vanish with a superuser.
func CheckHoldsNoGroup(role *desc.Role) error {
	for _, entry := range role.Config {
		if group := DescribeGroup(entry); group != "" && role.Superuser {
			name, value, _ := strings.Cut(entry, "=")
			return pgerr.Newf(pgerr.DependentObjectsStillExist, `role "%s" must remain a superuser because it stores %s`, role.Name, group).
				WithHint("Drop the group, or move it: ALTER ROLE another superuser SET %s = '%s', and RESET that for this role.", name, value)
		}
	}
	return nil
}

// Group is the definition of a resource group.
type Group struct {
	Name   string
	Holder string   // the role that stores it: the bootstrap superuser, or that of the cluster which it was dumped from
	Config []string // name=value
	Limits
}

// Groups returns the groups of a catalog, ordered by name.
func (g *Governor) Groups(snapshot catalog.Snapshot) []Group {
	_, base := g.defaults(snapshot)
	groups := map[string]Group{}
	for o := range snapshot.All(desc.ClassRole) {
		role := o.(*desc.Role)
		for _, entry := range role.Config {
			rest, isGroup := strings.CutPrefix(entry, GroupPrefix)
			if name, value, _ := strings.Cut(rest, "="); isGroup && role.Superuser && groups[name].Name == "" {
				config := strings.Fields(value)
				groups[name] = Group{name, role.Name, config, g.overlay(base, config)}
			}
		}
	}
	return slices.SortedFunc(maps.Values(groups), func(a, b Group) int { return strings.Compare(a.Name, b.Name) })
}

// Group returns the group of a name, or nil.
func (g *Governor) Group(snapshot catalog.Snapshot, name string) *Group {
	for _, group := range g.Groups(snapshot) {
		if group.Name == name {
			return &group
		}
	}
	return nil
}

// UndefinedGroup returns the error for a missing group.
func UndefinedGroup(name string) *pgerr.Error {
	return pgerr.Newf(pgerr.UndefinedObject, `resource group "%s" does not exist`, name)
}
