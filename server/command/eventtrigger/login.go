package eventtrigger

import (
	"context"

	"datapunk/catalog"
	"datapunk/catalog/desc"
)

// HasLogin reports whether a database has a login trigger that is not disabled.
func HasLogin(snapshot catalog.Snapshot) bool {
	if snapshot.Count(desc.ClassEventTrigger) == 0 {
		return false
	}
	for o := range snapshot.All(desc.ClassEventTrigger) {
		if t := o.(*desc.EventTrigger); t.Event == "login" && t.Enabled != 'D' {
			return true
		}
	}
	return false
}

// Login fires the login triggers in a transaction that the caller ends.
func (ev *State) Login(ctx context.Context) error {
	ev.env.Begin()
	return ev.fire(ctx, &command{tag: "LOGIN"}, "login")
}
