package main

import (
	"datapunk/ext"
	"datapunk/types/safesql"
)

// addGuestLists is a migration: databases that have the extension get it when the server starts.
const addGuestLists = `
CREATE SCHEMA greet_state;
CREATE TABLE greet_state.guest_lists (name text PRIMARY KEY, owner regrole NOT NULL, relation regclass NOT NULL, name_column text NOT NULL);
CREATE FUNCTION add_guest_list(name text, relation regclass, name_column text) RETURNS void STRICT LANGUAGE C AS 'MODULE_PATHNAME';
CREATE FUNCTION greet_guests(list text) RETURNS SETOF text STRICT LANGUAGE C AS 'MODULE_PATHNAME'`

// guestList is all that the server needs to carry guest lists through renames, drops, dumps and merges.
var guestList = ext.ObjectKind{
	Name:    "guest list",
	Creator: ".add_guest_list",
	Root: ext.ObjectTable{Name: "greet_state.guest_lists", Owner: "owner", References: []ext.Reference{
		{Column: "relation", OnDrop: ext.Automatic},
		{Column: "name_column", Form: ext.ColumnName, Context: "relation"},
	}},
}

func addGuestList(s ext.Session, args ext.Row) (any, error) {
	table, _, err := ext.Relation(s, args.Text(1))
	if err != nil {
		return nil, err
	} else if _, column := table.Column(args.Text(2)); column == nil {
		return nil, ext.Errorf("42703", "column %q does not exist", args.Text(2))
	}
	return s.System("INSERT INTO greet_state.guest_lists VALUES ($1, $2::oid, $3::oid, $4)", args[0], s.User().OID, table.OID, args[2])
}

// greetGuests greets everyone on a list of the current role.
func greetGuests(s ext.Session, args ext.Row) (greetings []ext.Row, err error) {
	found, err := s.System(`SELECT format('SELECT %I::text FROM %s', name_column, relation) FROM greet_state.guest_lists
		WHERE name = $1 AND owner = $2::oid`, args[0], s.User().OID)
	if err != nil {
		return nil, err
	} else if found == nil {
		return nil, ext.Errorf("42704", "you have no guest list %q", args.Text(0))
	}
	_, err = s.Run(ext.Query{SQL: safesql.Unchecked(found[0].Text(0)).String(), Each: func(guest ext.Row) error {
		greeting, err := greet(s, guest)
		greetings = append(greetings, ext.Row{greeting})
		return err
	}})
	return greetings, err
}
