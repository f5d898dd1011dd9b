package follower

import (
	"context"
	"strconv"
	"time"

	"datapunk/internal/pgerr"
	"datapunk/sql/function"
)

// Promote is pg_promote.
func Promote(ctx context.Context, env *Env, wait bool, seconds int64) (bool, error) {
	if !env.Superuser() {
		return false, pgerr.New(pgerr.InsufficientPrivilege, "permission denied for function pg_promote")
	}
	if !env.Follows() {
		refusal := pgerr.New(pgerr.ObjectNotInPrerequisiteState, "recovery is not in progress")
		if env.Member() != nil {
			return false, refusal.WithDetail("This session runs on the leader.").WithHint("Connect to the node that is to lead, and make SELECT pg_promote() the first statement.")
		}
		return false, refusal.WithHint("Recovery control functions can only be executed during recovery.")
	}
	if seconds <= 0 {
		return false, pgerr.New(pgerr.NumericValueOutOfRange, "\"wait_seconds\" must not be negative or zero")
	}
	patient, cancel := context.WithTimeout(function.Pinned(ctx), time.Duration(seconds)*time.Second)
	defer cancel()
	var err error
	if archive := env.ArchiveStandby(); archive != nil {
		err = archive.Promote(patient, wait)
	} else {
		err = env.Member().Promote(patient, wait)
	}
	if patient.Err() != nil && ctx.Err() == nil {
		env.Notice(&pgerr.Error{Severity: "WARNING", Message: "server did not promote within " + strconv.FormatInt(seconds, 10) + " seconds"})
		return false, nil
	}
	return err == nil, err
}
