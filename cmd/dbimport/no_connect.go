//go:build no_connect

package dbimport

import "errors"

var errNoMySQL = errors.New("this binary was built with no_connect, and cannot import MySQL databases or dump files")

func (x *Import) importDump(string) error   { return errNoMySQL }
func (x *Import) importMySQL(address) error { return errNoMySQL }
