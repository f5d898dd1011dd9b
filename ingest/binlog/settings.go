package binlog

import (
	"slices"
	"strings"

	"datapunk/ingest/mysqllex"
	"datapunk/internal/pgerr"
)

// settings are global variables by name. One that the server lacks is "".
type settings map[string]string

func (c *Conn) readSettings() error {
	rows, err := c.Query(`SHOW GLOBAL VARIABLES WHERE Variable_name IN ('log_bin', 'binlog_format', 'binlog_row_image', 'log_slave_updates',
		'log_replica_updates', 'wsrep_on', 'binlog_row_value_options', 'lower_case_table_names', 'innodb_native_foreign_keys')`)
	c.settings = settings{}
	for _, row := range rows {
		c.settings[row[0]] = row[1]
	}
	return err
}

// logsCascades reports whether the log has the changes that foreign keys cause, as it does from MySQL 9.6 on.
func (s settings) logsCascades() bool { return s["innodb_native_foreign_keys"] == "OFF" }

// fold returns the form in which the server compares a name.
func (s settings) fold(name mysqllex.Name) mysqllex.Name {
	if s["lower_case_table_names"] != "0" {
		return mysqllex.Name{Database: strings.ToLower(name.Database), Table: strings.ToLower(name.Table)}
	}
	return name
}

func unsuitable(format string, args ...any) *pgerr.Error {
	return pgerr.Newf(pgerr.ObjectNotInPrerequisiteState, format, args...)
}

// checkSettings fails unless the server logs all changes as whole rows. A session's own settings show in its events.
func (c *Conn) checkSettings() error {
	if err := c.readSettings(); err != nil {
		return err
	}
	s := c.settings
	if have := s["log_bin"] + ", " + s["binlog_format"] + ", " + s["binlog_row_image"]; have != "ON, ROW, FULL" {
		return unsuitable("the source needs log_bin = ON, binlog_format = ROW and binlog_row_image = FULL, but has %s", have)
	}
	if s["log_slave_updates"] == "ON" || s["log_replica_updates"] == "ON" {
		return nil
	}
	replica, err := c.isReplica()
	if replica || s["wsrep_on"] == "ON" {
		return unsuitable("the source is a replica, and its binary log omits replicated changes since log_slave_updates is OFF").
			WithHint("Turn log_slave_updates (log_replica_updates) on or use the primary, and copy the tables again. " +
				"On a former replica, run RESET REPLICA ALL.")
	}
	return err
}

// isReplica reports whether replication is configured or, if the user may not see that, whether it is running.
func (c *Conn) isReplica() (bool, error) {
	for _, sql := range []string{"SHOW ALL SLAVES STATUS", "SHOW REPLICA STATUS", "SHOW SLAVE STATUS"} {
		if rows, err := c.Query(sql); !pgerr.Is(err, pgerr.FdwError) {
			return rows != nil, err
		}
	}
	rows, err := c.Query("SHOW GLOBAL STATUS WHERE Variable_name IN ('Slave_running', 'Slaves_running') AND Value NOT IN ('OFF', '0')")
	return rows != nil, err
}

// Head returns the end of the log. It fails unless the log has all changes of the tables.
func (c *Conn) Head(tables []mysqllex.Name) (Position, error) {
	if err := c.checkSettings(); err != nil {
		return Position{}, err
	}
	rows, err := c.Query("SHOW MASTER STATUS")
	if err != nil && strings.Contains(err.Error(), "MASTER STATUS") { // MySQL 8.4
		rows, err = c.Query("SHOW BINARY LOG STATUS")
	}
	if err != nil {
		return Position{}, err
	} else if rows == nil {
		return Position{}, lost("the source has stopped writing its binary log")
	}
	only, ignored := strings.Split(rows[0][2], ","), strings.Split(rows[0][3], ",")
	for _, t := range tables {
		if database := c.settings.fold(t).Database; only[0] != "" && !slices.Contains(only, database) || slices.Contains(ignored, database) {
			return Position{}, unsuitable("binlog_do_db or binlog_ignore_db excludes %s from the log", t)
		}
	}
	return positionOf(rows[0][0], rows[0][1]), nil
}
