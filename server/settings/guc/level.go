package guc

import (
	"datapunk/internal/compat"
	"datapunk/internal/pgerr"
	"datapunk/internal/setting"
)

// LevelSetting names the compatibility level. Clients cache the server's version, so it is fixed once a session has started.
const LevelSetting = "datapunk.compatibility"

// Level returns the compatibility level in the settings of a session or a node.
func Level(settings setting.Source) compat.Level {
	level, _ := compat.Parse(setting.Compatibility.In(settings))
	return level
}

// reports reports whether a setting's value is sent to the client in ParameterStatus.
func (g *Values) reports(d *setting.Setting) bool {
	return d.Report || d.Name == "search_path" && compat.SearchPathReported.In(Level(g))
}

const coordinatorSetting = "datapunk.coordinator"

// choosesLeader reports whether a client declines a local coordinator, which needs no privilege.
func choosesLeader(d *setting.Setting, value string) bool {
	return d.Name == coordinatorSetting && value == "leader"
}

// assignedAtStart reports whether a setting is fixed for a session, but may differ by role, database and connection.
func assignedAtStart(d *setting.Setting) bool {
	return d.Context == setting.SuperuserBackend && (d.Extension != "" || d.Name == coordinatorSetting)
}

// settableAtStart checks that the user may choose the value with which sessions start.
func (g *Values) settableAtStart(d *setting.Setting) error {
	if d.Name == LevelSetting || assignedAtStart(d) {
		return g.privileged(d)
	}
	return g.settable(d)
}

// errAfterStart is the error for changing a setting that is fixed for a session.
func errAfterStart(d *setting.Setting) error {
	e := pgerr.Newf(pgerr.CantChangeRuntimeParam, "parameter \"%s\" cannot be set after connection start", d.Name)
	if d.Name == LevelSetting {
		e.WithHint("Use ALTER DATABASE ... SET and reconnect, or pass -c %s=17 in the connection's options.", d.Name)
	} else if assignedAtStart(d) {
		e.WithHint("A superuser can use ALTER ROLE ... SET or ALTER DATABASE ... SET.")
	}
	return e
}

// resettable rejects RESET of a setting that has no value to return to.
func (g *Values) resettable(d *setting.Setting) error {
	switch d.Name {
	case "transaction_isolation", "transaction_read_only", "transaction_deferrable", "seed":
		if level := Level(g); compat.NoResetOfTxnModes.In(level) {
			return compat.NoResetOfTxnModes.Hint(pgerr.Newf(pgerr.FeatureNotSupported, "parameter \"%s\" cannot be reset", d.Name), level)
		}
	}
	return nil
}
