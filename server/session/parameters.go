package session

import (
	"context"
	"fmt"

	"datapunk/server/session/message"
	"datapunk/server/session/sqlerror"
	"datapunk/types/vector"
)

// Text gives what a portal runs: the name of its statement, the text, and the parameters as DETAIL shows them.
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

// badParameter says which parameter of a portal could not be read, and its text if it came as such.
func (s *Session) badParameter(ctx context.Context, err error, portal string, number int, text []byte) error {
	line := fmt.Sprintf("%s parameter $%d", message.Portal(portal), number)
	if text != nil {
		line += " = " + message.Quote(string(text), s.Logging().OnError)
	}
	return sqlerror.InContext(s.translate(ctx, err), line)
}

// withParameters adds those of a portal to the context of an error, if there is one and the settings want them there.
func (s *Session) withParameters(ctx context.Context, err error, portal string, params []*vector.Vector) error {
	if err == nil || len(params) == 0 || s.Logging().OnError == 0 {
		return err
	}
	return sqlerror.InContext(s.translate(ctx, err), message.Portal(portal)+" with parameters: "+message.Parameters(&s.format, params, s.Logging().OnError))
}
