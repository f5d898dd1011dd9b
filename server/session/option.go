package session

import (
	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/internal/pgerr"
	"datapunk/sql/parser"
)

// flags reads the options of a statement that has only those that are on or off.
func (s *Session) flags(sql, statement string, list []*pg.Node, known map[string]*bool) error {
	for _, o := range list {
		d := o.GetDefElem()
		flag := known[d.Defname]
		if flag == nil {
			e := pgerr.Newf(pgerr.SyntaxError, "unrecognized %s option \"%s\"", statement, d.Defname)
			return e.At(parser.Position(sql, int(d.Location)))
		}
		var err error
		if *flag, err = parser.OptionOn(d); err != nil {
			return err
		}
	}
	return nil
}
