// Package credcheck enforces rules for role names and passwords, under the setting names of the PostgreSQL extension credcheck.
package credcheck

import (
	"cmp"
	"math"
	"strings"
	"time"

	pg "github.com/pganalyze/pg_query_go/v6"

	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/sql/parser"
	"datapunk/types/safesql"
)

const extension = "credcheck"

func init() { ext.Register(ext.Extension{Name: extension, Settings: settings(), DDL: checkDDL}) }

func violation(format string, args ...any) *pgerr.Error {
	return pgerr.Newf(pgerr.InvalidAuthorizationSpecification, format, args...)
}

func checkDDL(s ext.Session, c *ext.DDLCommand) (err error) {
	if !strings.HasSuffix(c.Tag, " ROLE") {
		return nil
	}
	for _, id := range c.Changed {
		if id.Class != desc.ClassRole {
			continue
		}
		if p, after := (policy{s}), c.After.Role(id.OID); after == nil {
			err = forgetHistory(s, id.OID)
		} else if p.applies(after.Name) {
			err = p.checkRole(cmp.Or(c.Before.Role(id.OID), &desc.Role{}), after, c)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// roleOptions returns the options of CREATE ROLE or ALTER ROLE that have a string value.
func roleOptions(text string) (map[string]string, error) {
	list, err := parser.Parse(text)
	options := map[string]string{}
	for _, s := range list {
		for _, nodes := range [][]*pg.Node{s.Node.GetCreateRoleStmt().GetOptions(), s.Node.GetAlterRoleStmt().GetOptions()} {
			for _, n := range nodes {
				options[n.GetDefElem().GetDefname()] = n.GetDefElem().GetArg().GetString_().GetSval()
			}
		}
	}
	return options, err
}

func (p policy) checkRole(before, after *desc.Role, c *ext.DDLCommand) error {
	if c.Tag != "ALTER ROLE" && before.OID != 0 { // only its memberships have changed
		return nil
	}
	options, err := roleOptions(c.Text)
	if err != nil {
		return err
	}
	password := options["password"]
	if after.Name != before.Name {
		if err := p.checkText("username", after.Name, "password", password); err != nil {
			return err
		}
	}
	isSet := after.Password != "" && (password != "" || after.Password != before.Password)
	if isSet {
		if err := p.checkPassword(after, password); err != nil {
			return err
		}
	}
	if _, given := options["validUntil"]; given {
		return p.checkExpiry(after)
	} else if isSet {
		return p.renew(after)
	}
	return nil
}

func (p policy) checkPassword(role *desc.Role, password string) error {
	if password == role.Password { // the client has hashed it
		if p.on("encrypted_password_allowed") {
			return nil
		}
		return violation("password type is not a plain text").WithHint("Use ALTER ROLE with the password itself, or set credcheck.encrypted_password_allowed.")
	}
	if err := p.checkText("password", password, "username", role.Name); err != nil {
		return err
	}
	return p.checkHistory(role.OID, password)
}

func (p policy) checkExpiry(role *desc.Role) error {
	days := math.Inf(1)
	if role.ValidUntil != nil {
		now := p.Host().Now().Sub(time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC))
		days = float64(*role.ValidUntil)/86400e6 - now.Hours()/24
	}
	if least := p.number("password_valid_until"); least > 0 && math.Ceil(days) < float64(least) {
		return violation("VALID UNTIL must be at least %d days from now (credcheck.password_valid_until)", least)
	}
	if most := p.number("password_valid_max"); most > 0 && math.Floor(days) > float64(most) {
		return violation("VALID UNTIL must be at most %d days from now (credcheck.password_valid_max)", most)
	}
	return nil
}

// renew gives a new password its expiry, which a role cannot set for itself.
func (p policy) renew(role *desc.Role) error {
	days := cmp.Or(p.number("password_valid_until"), p.number("password_valid_max"))
	if days == 0 {
		return nil
	}
	until := p.Host().Now().UTC().AddDate(0, 0, days).Format(time.RFC3339)
	return p.As(desc.Superuser, func() error {
		_, err := p.Run(ext.Query{SQL: safesql.Format("ALTER ROLE %s VALID UNTIL %s", safesql.Ident(role.Name), safesql.Literal(until)).String()})
		return err
	})
}
