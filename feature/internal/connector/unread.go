package connector

import "datapunk/ext"

// unread has a session's last warning of WarnUnread.
type unread struct{ warning *ext.Error }

func (*unread) Close() {}

func unreadOf(s ext.Session) *unread {
	return s.State("connector.unread", func() ext.SessionState { return &unread{} }).(*unread)
}

// WarnUnread warns that a scan has ended before the rows of its source. It keeps the warning for a pipeline, which has no client.
func WarnUnread(s ext.Session, warning *ext.Error) {
	unreadOf(s).warning = warning
	s.Notice(warning)
}

// TakeUnread returns and forgets the last warning of WarnUnread, or nil.
func TakeUnread(s ext.Session) (warning *ext.Error) {
	u := unreadOf(s)
	warning, u.warning = u.warning, nil
	return warning
}
