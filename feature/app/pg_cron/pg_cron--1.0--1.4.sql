CREATE FUNCTION cron.schedule(job_name text, schedule text, command text) RETURNS bigint LANGUAGE C AS 'MODULE_PATHNAME', 'cron_schedule_named';
CREATE FUNCTION cron.unschedule(job_name text) RETURNS boolean STRICT LANGUAGE C AS 'MODULE_PATHNAME', 'cron_unschedule_named';

CREATE FUNCTION cron.schedule_in_database(job_name text, schedule text, command text, database text, username text = NULL, active boolean = true)
  RETURNS bigint LANGUAGE C AS 'MODULE_PATHNAME', 'cron_schedule_named';
CREATE FUNCTION cron.alter_job(job_id bigint, schedule text = NULL, command text = NULL, database text = NULL, username text = NULL, active boolean = NULL)
  RETURNS void LANGUAGE C AS 'MODULE_PATHNAME', 'cron_alter_job';
REVOKE ALL ON FUNCTION cron.schedule_in_database, cron.alter_job FROM PUBLIC;
