package node

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"

	"datapunk/server/auth/hba"
	"datapunk/server/config"
	"datapunk/server/session"
	"datapunk/server/settings/guc"
)

// placed are the settings that say where a node is, for which there are options.
var placed = map[string]string{"config_file": "--config", "data_directory": "--data", "listen_addresses": "--listen", "port": "--listen", "unix_socket_directories": "--socket"}

// configure reads the settings and the rules of who may connect, and finds the addresses to listen on.
func configure(o config.Options, access *accessRules) (*guc.Configuration, *hba.Rules, []string, error) {
	for name, flag := range placed {
		if _, given := o.Settings[name]; given {
			return nil, nil, nil, fmt.Errorf("parameter %q cannot be set: give %s instead", name, flag)
		}
	}
	session.DefineSettings()
	c, err := guc.Configure(o.Settings, o.File, o.Data, sqlTime(clockOf(o)))
	if err != nil {
		return nil, nil, nil, err
	}
	ruled := c.Given("hba_file")
	// What PostgreSQL finds by itself, or reads from its configuration too.
	for name, value := range map[string]string{"hba_file": within(o.Data, "pg_hba.conf"), "ident_file": within(o.Data, "pg_ident.conf"), "ssl": "on", "log_timezone": localZone()} {
		if !c.Given(name) {
			c.Fix(name, value)
		}
	}
	rules, err := access.open(c, o.Data, ruled)
	if err != nil {
		return nil, nil, nil, err
	}
	if rules != nil && !c.Given("unix_socket_permissions") {
		c.Fix("unix_socket_permissions", strconv.Itoa(0o777)) // the rules say who may connect
	}
	_, err = os.Stat(within(o.Data, "FORMAT"))
	addresses, port, err := o.Addresses(rules != nil || err == nil) // an existing database may have a password: see checkExposure
	if err != nil {
		return nil, nil, nil, err
	}
	hosts, _, _ := net.SplitHostPort(o.Listen)
	if o.Local {
		hosts = ""
	}
	for name, value := range map[string]string{"config_file": c.File(), "data_directory": o.Data, "port": port, "unix_socket_directories": o.Socket, "listen_addresses": hosts} {
		c.Fix(name, value)
	}
	return c, rules, addresses, nil
}

// within is a file of the configuration, whose place counts from the data directory.
func within(data, file string) string {
	if filepath.IsAbs(file) {
		return file
	}
	return filepath.Join(data, file)
}
