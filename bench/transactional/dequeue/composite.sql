-- Like db-scheduler: a recurring task is claimed by a key of two columns, and rescheduled.
UPDATE composite SET taken = true, version = version + 1
WHERE (kind, name) IN (SELECT kind, name FROM composite WHERE NOT taken AND due <= now() ORDER BY due FOR UPDATE SKIP LOCKED LIMIT 1)
RETURNING extract(epoch FROM due)::bigint AS due \gset
UPDATE composite SET taken = false, due = due + interval '720 hours' WHERE due = to_timestamp(:due) AND taken;
