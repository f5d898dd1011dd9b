package session

import (
	"context"
	"fmt"

	"datapunk/server/session/message"
	"datapunk/server/session/sqlerror"
	"datapunk/types/vector"
)

// Text returns a portal's statement name, its SQL, and its parameters formatted for DETAIL.
func (s *Session) Text(portal string) (statement, sql, parameters string) {
	q := s.portals[portal]
	if q == nil {
		return "", "", ""
	}
	if list := message.Parameters(&s.format, q.params, s.Logging().Parameters); list != "" {
		parameters = "parameters: " + list
	}
	for name, p := range s.statements {
		if p == q.prepared {
			statement = name
		}
	}
	return statement, q.prepared.sql, parameters
}

// badParameter adds an invalid parameter's number to an error's context, with its value if that was sent as text.
func (s *Session) badParameter(ctx context.Context, err error, portal string, number int, text []byte) error {
	line := fmt.Sprintf("%s parameter $%d", message.Portal(portal), number)
	if text != nil {
		line += " = " + message.Quote(string(text), s.Logging().OnError)
	}
	return sqlerror.InContext(s.translate(ctx, err), line)
}

// withParameters adds a portal's parameters to an error's context, if the settings ask for that. err may be nil.
func (s *Session) withParameters(ctx context.Context, err error, portal string, params []*vector.Vector) error {
	if err == nil || len(params) == 0 || s.Logging().OnError == 0 {
		return err
	}
	return sqlerror.InContext(s.translate(ctx, err), message.Portal(portal)+" with parameters: "+message.Parameters(&s.format, params, s.Logging().OnError))
}
