package timescaledb

import (
	"testing"

	"datapunk/internal/testsize"
)

func TestAlterJobByPosition(t *testing.T) {
	testsize.Slow(t)
	_, c := start(t)
	c.Run(`CREATE PROCEDURE p(int, jsonb) LANGUAGE sql AS ''; CREATE PROCEDURE verify(jsonb) LANGUAGE sql AS '';
		SELECT add_job('p', '1 day', initial_start => '2100-01-01', job_name => 'a'); GRANT EXECUTE ON FUNCTION alter_job TO alice`)
	for arguments, want := range map[string]string{
		"NULL, NULL":                             "2100|a|NULL|t",
		"'verify'":                               "2100|a|public.verify|t",
		"'verify'::regproc, job_name => 'b'":     "2100|b|public.verify|t",
		"'verify', 'off'":                        "2100|a|public.verify|f",
		"NULL, false":                            "2100|a|NULL|f",
		"NULL, 'false'":                          "2100|a|NULL|f",
		"NULL, false, '2101-01-01', 'UTC', 'on'": "2101|on|NULL|f",
	} {
		c.Want(`BEGIN; SELECT extract(year FROM initial_start), application_name, check_config, fixed_schedule
			FROM alter_job(1000, NULL, NULL, NULL, NULL, NULL, NULL, NULL, false, `+arguments+")", want)
		c.Run("ROLLBACK")
	}
}
