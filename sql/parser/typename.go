package parser

import (
	"regexp"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/internal/pgerr"
)

// ParseTypeName parses a type name, for regtype and to_regtype. Locations, including those in errors, refer to text.
func ParseTypeName(text string) (*pg.TypeName, error) {
	const before, blanks = "CREATE DOMAIN d AS ", " \t\n\r\f\v"
	none := func() *pgerr.Error {
		return pgerr.Newf(pgerr.SyntaxError, "invalid type name \"%s\"", text)
	}
	if strings.Trim(text, blanks) == "" {
		return nil, none()
	}
	var fault *pgerr.Error
	read := text
	statements, err := Parse(before + text)
	if err != nil {
		fault = pgerr.Of(err)
		fault.Position = max(fault.Position-len(before), 0)
		if fault.Position > 0 { // perhaps what stands before it is more than a type, too
			read = string([]rune(text)[:fault.Position-1])
			statements, _ = Parse(before + read)
		}
	}
	var domain *pg.CreateDomainStmt
	if len(statements) > 0 {
		domain = statements[0].Node.GetCreateDomainStmt()
		end := len(statements[0].Text)
		if domain.CollClause != nil {
			end = int(domain.CollClause.Location)
		} else if len(domain.Constraints) > 0 {
			end = int(domain.Constraints[0].GetConstraint().GetLocation())
		}
		if rest := strings.TrimLeft((before + read)[end:], blanks); rest != "" {
			fault = pgerr.Newf(pgerr.SyntaxError, "syntax error at or near \"%s\"", firstWord.FindString(rest))
			fault.Position = Position(read, len(read)-len(rest))
		}
	}
	if fault != nil {
		return nil, fault.WithWhere("invalid type name \"%s\"", text)
	}
	if domain.TypeName.Setof {
		return nil, none()
	}
	domain.TypeName.Location -= int32(len(before))
	return domain.TypeName, nil
}

var firstWord = regexp.MustCompile(`^(\w+|.)`)
